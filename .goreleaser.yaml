# Builds the CLI archives, the krew manifest and the checksums. Run it through "make release", which
# sets the environment and uses snapshot mode, so that neither a tag nor a remote is required.
version: 2
project_name: inbox
dist: dist/goreleaser

snapshot:
  version_template: '{{ trimprefix .Env.VERSION "v" }}'

builds:
- main: ./cmd/inbox
  # hack/release/licenses.go lists the same targets.
  targets: [linux_amd64, linux_arm64, darwin_amd64, darwin_arm64, windows_amd64]
  env: [CGO_ENABLED=0]
  flags: [-trimpath, -buildvcs=false]
  ldflags: ["{{ .Env.GO_LDFLAGS }}"]
  mod_timestamp: "{{ .Env.SOURCE_DATE_EPOCH }}"

archives:
- name_template: "inbox_v{{ .Version }}_{{ .Os }}_{{ .Arch }}"
  builds_info: {owner: root, group: root, mode: 0755}
  files:
  - src: LICENSE
    info: {owner: root, group: root, mode: 0644, mtime: "{{ .Env.COMMIT_DATE }}"}
  - src: dist/LICENSES.txt
    strip_parent: true
    info: {owner: root, group: root, mode: 0644, mtime: "{{ .Env.COMMIT_DATE }}"}

checksum:
  name_template: SHA256SUMS
  extra_files:
  - glob: dist/release/*

krews:
- homepage: https://github.com/messaginginbox/operator
  url_template: "https://github.com/messaginginbox/operator/releases/download/v{{ .Version }}/{{ .ArtifactName }}"
  short_description: Manage Symfony Messenger inboxes
  description: Shows the status of MessagingInbox resources, and prunes, suspends or resumes them.
  skip_upload: true

# The release workflow publishes dist/release.
release:
  disable: true
