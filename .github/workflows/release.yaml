# Pushes the image and the chart, and creates a draft release for a version tag.
#
# Set the repository variable IMAGE_REPOSITORY to HOST/OWNER/NAME. The chart is pushed below
# HOST/OWNER/charts, which Docker Hub does not allow. A registry other than GitHub's also needs the
# secrets REGISTRY_USERNAME and REGISTRY_PASSWORD.
name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/test.yaml

  release:
    needs: test
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    permissions:
      attestations: write
      contents: write
      id-token: write
      packages: write
    env:
      VERSION: ${{ github.ref_name }}
      IMG: ${{ vars.IMAGE_REPOSITORY }}:${{ github.ref_name }}
    steps:
    - if: vars.IMAGE_REPOSITORY == ''
      run: echo "::error::Set the repository variable IMAGE_REPOSITORY." && exit 1
    - uses: actions/checkout@v5
      with:
        persist-credentials: false
    - uses: actions/setup-go@v6
      with:
        go-version: 1.26.x
        check-latest: true
        cache: false
    - uses: mamba-org/setup-micromamba@v2
    - run: make release
    - run: make test-release
    - uses: actions/attest-build-provenance@v3
      with:
        subject-checksums: dist/release/SHA256SUMS
    # The build is reproducible, so this pushes the image that was just tested.
    - name: Push the image and the chart
      id: push
      run: |
        docker login "${IMG%%/*}" --username "$REGISTRY_USERNAME" --password-stdin <<<"$REGISTRY_PASSWORD"
        make image
        cmp dist/image.tar dist/release/image.tar
        make image PUSH=1
        hack/tool helm push dist/release/*.tgz "oci://${IMG%/*}/charts" --registry-config ~/.docker/config.json
        digest=$(tar -xOf dist/release/image.tar index.json | jq -er '.manifests[0].digest')
        echo "digest=$digest" >>"$GITHUB_OUTPUT"
      env:
        REGISTRY_USERNAME: ${{ secrets.REGISTRY_USERNAME || github.actor }}
        REGISTRY_PASSWORD: ${{ secrets.REGISTRY_PASSWORD || github.token }}
    - name: Attest the image
      uses: actions/attest-build-provenance@v3
      with:
        subject-name: ${{ vars.IMAGE_REPOSITORY }}
        subject-digest: ${{ steps.push.outputs.digest }}
        push-to-registry: true
    - name: Create the draft release
      run: |
        gh release create "$VERSION" dist/release/* --draft --verify-tag --title "$VERSION" \
          --notes-file dist/release/NOTES.md --prerelease="$PRERELEASE"
      env:
        GH_TOKEN: ${{ github.token }}
        PRERELEASE: ${{ contains(github.ref_name, '-') }}
