# Runs on a schedule, because a new Symfony release can fail the tests without any change here.
name: symfony

on:
  schedule:
  - cron: "17 3 * * 2"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  symfony:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
    - uses: actions/checkout@v5
      with:
        persist-credentials: false
    - uses: actions/setup-go@v6
      with:
        go-version: 1.26.x
        check-latest: true
        cache-dependency-path: "**/go.sum"
    # This installs Ubuntu's PHP too, so it must precede the step that selects a newer one.
    - run: make dependencies
    - uses: shivammathur/setup-php@v2
      with:
        php-version: "8.4"
        extensions: amqp, pdo_pgsql, redis
        coverage: none
    - run: composer update --working-dir=test/symfony/testdata
    - run: make test-symfony SYMFONY_AUTOLOAD=bin/symfony/autoload.php
