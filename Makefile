SHELL := /bin/bash -o pipefail
.DEFAULT_GOAL := help

# "make docker-image" needs no Go, so a missing go command is no error while make reads this file.
go_env = $(shell go env $(1) 2>/dev/null || true)

# Builds, tests and tools use the same flags, so that Go compiles each dependency once.
# "make lint" runs go vet. In "go test", it would also analyze every dependency.
# The binaries are stripped, so debug information would be wasted. For a debugger, use plain "go build".
SHARED_FLAGS = -trimpath -vet=off -gcflags=all=-dwarf=false
export CGO_ENABLED := 0
export GOFLAGS := $(filter-out $(SHARED_FLAGS),$(call go_env,GOFLAGS)) $(SHARED_FLAGS)
# GOGC trades memory for CPU time, mostly in the compiler. It is set per target, because the
# memory tests of test-extended need the default.
build demo test: export GOGC ?= 400
bin/image/%/inbox: export GOGC ?= 400
# With -trimpath, a shared cache would replay the findings of another checkout under its paths.
export GOLANGCI_LINT_CACHE := $(CURDIR)/bin/lint-cache

VERSION  ?= $(shell git describe --tags --always --dirty 2>/dev/null || echo unknown)
REVISION ?= $(shell git rev-parse HEAD 2>/dev/null || echo unknown)
IMG      ?= messaging-inbox-operator:$(VERSION)
CONTAINER_TOOL ?= docker
COMPONENTS ?=
comma := ,
space := $(subst ,, )
KUBECTL  ?= kubectl

tool           = $(CURDIR)/hack/tool $(1)
CONTROLLER_GEN = $(call tool,controller-gen)
GOLANGCI_LINT  = $(call tool,golangci-lint)
KUSTOMIZE      = $(call tool,kustomize)
# The demo passes "kubectl kustomize", which needs no compilation.
KUSTOMIZE_BUILD = $(KUSTOMIZE) build

VERSION_PACKAGE = github.com/messaginginbox/operator/internal/version
build   = go build -buildvcs=false -ldflags "$(LDFLAGS)"
LDFLAGS = -s -w -X $(VERSION_PACKAGE).version=$(VERSION) -X $(VERSION_PACKAGE).revision=$(REVISION)

# Using the commit time makes builds reproducible.
SOURCE_DATE_EPOCH ?= $(shell git log -1 --format=%ct 2>/dev/null || echo 0)
release = go -C hack/release run . $(1) -version $(VERSION) -revision $(REVISION) -created $(SOURCE_DATE_EPOCH) -image $(IMG)

# The modules that are linted and tested. The others only pin third-party binaries.
MODULES = . hack/cluster hack/release test/alerts test/gitops
in_each_module = @set -e; for module in $(MODULES); do (cd $$module && set -x && $(1)); done

# The chart has copies of these files, because packaged charts and Flux do not support symlinks.
CHART        = charts/messaging-inbox-operator
CHART_COPIES = config/rbac/own_namespace_role.yaml config/rbac/aggregated/viewer_role.yaml config/rbac/aggregated/editor_role.yaml \
	config/components/job-admission/policy.yaml config/prometheus/alerts.yaml

# generate_into writes the generated files below a directory. The API comes first, because the
# controllers may not compile without its deepcopy code. The CRD's file name omits the API group, so
# that replacing text is enough to rename the group.
GENERATED     = api/v1alpha1/zz_generated.deepcopy.go config/crd/bases config/rbac/role.yaml $(CHART)/files \
	docs/reference/{api,inbox,inbox-operator,lint}.md
generate_into = $(CONTROLLER_GEN) object crd paths=./api/... \
		output:object:dir=$(1)/api/v1alpha1 output:crd:dir=$(1)/config/crd/bases && \
	mv $(1)/config/crd/bases/*_messaginginboxes.yaml $(1)/config/crd/bases/messaginginboxes.yaml && \
	$(CONTROLLER_GEN) rbac:roleName=manager paths=./controllers/... output:rbac:dir=$(1)/config/rbac && \
	mkdir -p $(1)/$(CHART)/files && cp $(1)/config/crd/bases/*.yaml $(1)/config/rbac/role.yaml $(CHART_COPIES) $(1)/$(CHART)/files && \
	env -u WATCH_NAMESPACE go run ./hack/reference $(1)/docs/reference

.PHONY: help
help: ## Show this help.
	@awk 'BEGIN {FS = ":.*## "} /^## / {printf "\n%s\n", substr($$0, 4)} \
		/^[a-z0-9-]+:.*## / {printf "  %-18s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

## Try and test

# The demo is built first because "go run" reports Ctrl-C as an error.
# It installs the node's packages itself, once it knows that the node can run.
.PHONY: demo
demo: PURPOSE = cli
demo: dependencies build ## Run the demo on a local cluster. KEEP=1 keeps it running; CLI=1 uses no cluster.
	@hack/with-progress "Still compiling the demo" go build -o bin/demo ./hack/demo
	@bin/demo $(if $(KEEP),-keep) $(if $(CLI),-cli)

# The tests have two tiers, which build tags select. CONTRIBUTING.md says which tier a test belongs to.
FIRST_TIER = -tags integration -timeout 30m
# Many tests of the second tier wait for a timeout, so two per package would leave two cores idle at times.
BOTH_TIERS = -tags integration,extended -parallel 4 -timeout 30m
with_api_server = assets=$$(go -C hack/cluster run ./envtest) && KUBEBUILDER_ASSETS="$$assets"
# gotestsum prints each package's result as it arrives, and ends with the number of tests.
GOTESTSUM = $(call tool,gotestsum) --format pkgname --format-hide-empty-pkg --format-icons text --

.PHONY: test
test: PURPOSE = test
test: dependencies ## Run the unit tests, and the integration tests against PostgreSQL, Redis and an API server.
	@echo "With a cold build cache, it takes a few minutes before the first result appears."
	@for module in . hack/cluster; do hack/with-progress "Still downloading Go modules" go -C $$module mod download || exit; done
	@$(with_api_server) $(GOTESTSUM) $(FIRST_TIER) ./...

# The end-to-end tests mostly wait, so the parts without timeouts run meanwhile.
# .github/workflows/test.yaml lists the same parts.
.PHONY: test-all
test-all: ## Run make test and every other check, including the end-to-end tests.
	@hack/run-parts test dependencies test-extended test-symfony test-race test-model test-faults test-chart \
		test-versions test-node test-e2e \
		--meanwhile fmt-check check-generated lint coverage test-tools test-alerts test-site

.PHONY: check
check: fmt-check check-generated lint coverage ## Run the checks and tests that need no server.
	go test ./...

# Nested modules need -count=1, because the test cache ignores files outside a module.
.PHONY: test-tools
test-tools: ## Run the unit tests of the nested modules.
	@for module in $(filter-out . test/alerts,$(MODULES)); do (set -x; go -C $$module test -count=1 ./...) || exit; done
	GOOS=darwin go -C hack/cluster build -o /dev/null ./envtest # "make test" needs it on macOS too

.PHONY: coverage
coverage: ## Fail unless the tests cover every statement of the redelivery window.
	@result=$$(go test -cover ./internal/redelivery); echo "$$result"; grep -q '^ok .*coverage: 100.0% ' <<<"$$result"

# FUZZTIME is a count, because Go's fuzzer can fail at a time limit on a busy machine.
FUZZTIME ?= 50000x

# The fuzzer's inputs differ between runs even with a fixed seed, so this is part of soak, not of test-all.
.PHONY: fuzz
fuzz: ## Run every fuzz test with FUZZTIME random inputs (default: 50000x).
	hack/fuzz $(FUZZTIME)

.PHONY: test-extended
test-extended: ## Run the tests with other servers, faults and large inputs.
	@selection=$$(hack/select-extended) && $(with_api_server) $(GOTESTSUM) $(BOTH_TIERS) $$selection

# Each test runs in its package's directory, so the path must be absolute.
# -count=1 is needed, because the test cache does not see the files that PHP reads.
# The last lines name the Symfony version and the inbox, even after a failure.
.PHONY: test-symfony
test-symfony: override export SYMFONY_AUTOLOAD := $(abspath $(SYMFONY_AUTOLOAD))
test-symfony: ## Run the tests that use PHP, with Debian's Symfony or the autoloader SYMFONY_AUTOLOAD.
	@[ -z "$$SYMFONY_AUTOLOAD" ] || [ -f "$$SYMFONY_AUTOLOAD" ] || { echo "SYMFONY_AUTOLOAD names no file: $$SYMFONY_AUTOLOAD"; exit 1; }
	@selection=$$(hack/select-extended --php) && $(GOTESTSUM) -count=1 $(BOTH_TIERS) $$selection; \
		result=$$?; php test/e2e/testdata/shop/console.php about && exit $$result

# The packages that share memory between goroutines. The pruner does so only to cancel a statement.
# The histories start one run at a time, so they are left out.
RACE = ./controllers ./internal/broker/queuescan ./internal/dbschema ./internal/egress ./internal/postgres \
	./internal/telemetry/metrics ./internal/inbox/drill
PRUNER_RACE = TestPrune_FinishesBatchWhenInterrupted TestPrune_CancelsSlowBatchWhenInterrupted \
	TestPrune_AbandonsFrozenBackendWhenInterrupted TestPrune_TimesOutOnUnresponsiveServer

.PHONY: test-race
test-race: ## Run the tests of concurrent code with the race detector.
	$(with_api_server) CGO_ENABLED=1 go test -race $(BOTH_TIERS) -skip TestHistory_ $(RACE)
	tests=$$(hack/select-tests internal/pruner -- $(PRUNER_RACE)) && \
		CGO_ENABLED=1 go test -race $(BOTH_TIERS) -run "$$tests" ./internal/pruner

OTHER_PROPERTIES = ./internal/redelivery ./internal/postgres
PRUNER_MODEL     = -run 'Episodes|KeepsExactlyTheNeededRecords' ./test/prunermodel

.PHONY: test-model
test-model: ## Run the simulator, the property tests and the pruner model with more fixed seeds.
	go test -count=1 -run 'Window|Renewal' ./test/simulation -rapid.seed=2 -rapid.checks=2000
	go test -count=1 $(OTHER_PROPERTIES) -rapid.seed=2
	PRUNER_SEED=100 PRUNER_EPISODES=50 go test -count=1 $(BOTH_TIERS) $(PRUNER_MODEL)

.PHONY: test-faults
test-faults: ## Run a short version of make faults, and the tests of its brokers.
	go test -count=1 $(BOTH_TIERS) ./test/faults/...

.PHONY: test-chart
test-chart: ## Test the Helm chart and the kustomize manifests.
	$(with_api_server) go test -count=1 $(BOTH_TIERS) ./test/chart

.PHONY: test-site
test-site: ## Build the documentation site and check its links.
	go test -count=1 -tags site -run '^TestSite_' ./test/docs

.PHONY: test-versions
test-versions: ## Run selected tests on the oldest and newest PostgreSQL, Valkey and the oldest Kubernetes.
	hack/test-matrix --short
	hack/test-kubernetes --short

.PHONY: test-matrix
test-matrix: ## Test other PostgreSQL and broker versions (VERSIONS="postgresql=13 valkey"; default: all).
	hack/test-matrix $(VERSIONS)

.PHONY: test-kubernetes
test-kubernetes: ## Test other API server versions (KUBERNETES_VERSIONS="1.32"; default: 1.31 to 1.34).
	hack/test-kubernetes $(KUBERNETES_VERSIONS)

.PHONY: test-alerts
test-alerts: ## Test the alerts and the dashboard with Prometheus' own promtool and query engine.
	cd test/alerts && go test -count=1 -tags integration -timeout 30m ./...

.PHONY: test-node
test-node: ## Test the local node itself: pods, crashes, and that it leaves the host unchanged.
	@go -C hack/cluster run . check || { echo "NOT TESTED: the local node, because this host cannot run it"; exit 1; }
	go -C hack/cluster test -tags e2e -count=1 -timeout 20m -v .

.PHONY: test-e2e
test-e2e: ## Run the end-to-end tests on a local node, or in the kubeconfig context INBOX_TEST_CONTEXT.
	@[ -n "$$INBOX_TEST_CONTEXT" ] || go -C hack/cluster run . check || \
		{ echo "NOT TESTED: end-to-end tests, because this host cannot run a Kubernetes node"; exit 1; }
	go test -tags e2e -count=1 -parallel 8 -timeout 40m -v ./test/e2e
	go test -tags e2e -count=1 -timeout 40m -v -run 'Tutorial|Setup' ./test/docs # not in parallel: all write dist/install.yaml

# Random kills per fault and broker; 200 take about four minutes.
SOAK ?= 10

.PHONY: faults
faults: ## Test deduplication under faults on RabbitMQ, Redis and Doctrine (SOAK=200 runs longer).
	go run ./test/faults --soak $(SOAK)

# Random transport topologies per soak test. Each takes about 0.1 CPU seconds for all tests together.
SOAK_TOPOLOGIES ?= 5000

# Random pruner episodes per soak, at about one CPU second each.
SOAK_EPISODES ?= 500

# Random histories of an installation per soak, at about 25 CPU seconds each. They run in parallel.
SOAK_HISTORIES ?= 40

# The limit for each of these three models, which should need about ten minutes on two cores.
# All three limits, the compilation and the fuzz tests must fit the timeout of .github/workflows/soak.yaml.
SOAK_TIMEOUT ?= 45m

# -rapid.seed=0 selects a random seed. The other models do so unless PRUNER_SEED or HISTORY_SEED is set.
.PHONY: soak
soak: ## Run the models and the fuzz tests with random seeds (SOAK_TOPOLOGIES, SOAK_EPISODES, SOAK_HISTORIES).
	go test -count=1 -timeout $(SOAK_TIMEOUT) -run 'Window|Renewal' ./test/simulation -rapid.seed=0 -rapid.checks=$(SOAK_TOPOLOGIES)
	go test -count=1 $(OTHER_PROPERTIES) -rapid.seed=0
	PRUNER_EPISODES=$(SOAK_EPISODES) go test -count=1 -tags integration,extended -timeout $(SOAK_TIMEOUT) $(PRUNER_MODEL)
	$(with_api_server) HISTORY_COUNT=$(SOAK_HISTORIES) \
		go test -count=1 -tags integration,extended -timeout $(SOAK_TIMEOUT) -run TestHistory_RandomLeavesNoTrace ./controllers
	hack/fuzz $(FUZZTIME)

.PHONY: bench
bench: ## Run the benchmarks of docs/reference/benchmarks.md.
	go run ./test/benchmarks/deletion -parts gc -records 2000000
	go run ./test/benchmarks/deletion -parts burst
	go run ./test/benchmarks/deletion -parts alone,load -rounds 5
	go test -tags integration,extended -run '^$$' -bench Renewal -benchtime 4x ./internal/pruner
	go test -tags integration,extended -run '^$$' -bench Scan -benchtime 7x ./internal/broker/queuescan
	$(with_api_server) go test -tags bench -run '^$$' -bench . -benchtime 1x -timeout 60m -v ./test/benchmarks/scale

## Develop

.PHONY: dependencies
dependencies: ## Install missing system packages, unless SKIP_DEPENDENCIES=1.
	@[ -n "$(SKIP_DEPENDENCIES)" ] || hack/install-dependencies $(PURPOSE)

.PHONY: generate
generate: ## Generate the deepcopy code, the CRD, the manager's role and docs/reference.
	$(call generate_into,.)

.PHONY: picture
picture: ## Generate the picture of kubectl inbox status. make test fails when it is not current.
	$(with_api_server) go test -count=1 -tags integration -run TestInstallGuide_PictureShowsRealStatus ./test/docs -update

.PHONY: check-generated
check-generated: ## Fail when a generated file is not current.
	@scratch=$$(mktemp -d) && trap 'rm -rf "$$scratch"' EXIT && $(call generate_into,$$scratch) && \
	for file in $(GENERATED); do \
		diff -ru "$$file" "$$scratch/$$file" || { echo "$$file is not current: run make generate"; exit 1; }; \
	done

.PHONY: fmt
fmt: ## Format the code.
	$(GOLANGCI_LINT) fmt

.PHONY: fmt-check
fmt-check: ## Fail when a file is not formatted.
	$(GOLANGCI_LINT) fmt --diff

.PHONY: lint
lint: ## Run golangci-lint, which includes go vet, on every module.
	$(call in_each_module,$(GOLANGCI_LINT) run --config $(CURDIR)/.golangci.yml ./...)

.PHONY: build
build: ## Build the CLI, bin/inbox.
	@[ -e bin/inbox ] || echo "Compiling bin/inbox. The first build takes a few minutes."
	@hack/with-progress "Still compiling bin/inbox" $(build) -o bin/inbox ./cmd/inbox

# The operator binary. The Dockerfile uses this target too, so both images are built with the same flags.
ARCHITECTURE = $(call go_env,GOARCH)

bin/image/%/inbox: FORCE
	GOOS=linux GOARCH=$* $(build) -o $@ .

.PRECIOUS: bin/image/%/inbox
.PHONY: FORCE
FORCE:

# The SBOM includes the checksum of cyclonedx-gomod itself, so the tool needs reproducible flags too.
# It needs the module proxy. Its warning that our own module cannot be downloaded is harmless.
dist/sbom-%.cdx.json: bin/image/%/inbox
	@mkdir -p dist
	GOFLAGS=-trimpath $(call tool,cyclonedx-gomod) bin -licenses -json -noserial -notimestamp \
		-version $(VERSION) -output $@ $<

.PHONY: sbom
sbom: dist/sbom-$(ARCHITECTURE).cdx.json ## Write the operator's CycloneDX SBOM to dist/.

.PHONY: licenses
licenses: sbom ## Check the licenses of the operator's dependencies and list them in dist/licenses.md.
	go run ./hack/licenses < dist/sbom-$(ARCHITECTURE).cdx.json > dist/licenses.md

# The site has README.md and docs. Links from there to other files lead to the repository.
SOURCE = https://github.com/messaginginbox/operator/blob/main/

.PHONY: site
site: ## Build the documentation site in dist/site (needs mkdocs-material).
	rm -rf dist/site-pages && mkdir -p dist/site-pages
	cp -r README.md docs hack/site/site.css dist/site-pages/
	sed -E -i 's,\]\(([^):]+)\),](SOURCE/\1),g; s,SOURCE/(docs/|#),\1,g; s,SOURCE/,$(SOURCE),g' dist/site-pages/README.md
	sed -E -i 's,\]\(\.\./\.\./,](SOURCE/,g; s,SOURCE/README,../../README,g; s,SOURCE/,$(SOURCE),g' dist/site-pages/docs/*/*.md
	mkdocs build --quiet --config-file hack/site/mkdocs.yml

.PHONY: clean
clean: ## Remove build output.
	rm -rf bin dist

## Install

ARCHITECTURES ?= amd64 arm64
IMAGE_ARCHIVE ?= dist/image.tar

.PHONY: image
image: $(ARCHITECTURES:%=bin/image/%/inbox) ## Write the image IMG for ARCHITECTURES to dist/image.tar, without Docker. PUSH=1 pushes it.
	@mkdir -p $(dir $(IMAGE_ARCHIVE))
	$(call release,image) $(if $(PUSH),-push) -output $(abspath $(IMAGE_ARCHIVE)) $(ARCHITECTURES)

.PHONY: docker-image
docker-image: ## Build the image IMG for this machine with Docker's buildx (or CONTAINER_TOOL). Needs no Go.
	$(CONTAINER_TOOL) buildx build --load --build-arg VERSION=$(VERSION) --build-arg REVISION=$(REVISION) -t $(IMG) .

GORELEASER ?= $(or $(shell command -v goreleaser),go run github.com/goreleaser/goreleaser/v2@v2.15.1)
SBOMS = $(ARCHITECTURES:%=dist/sbom-%.cdx.json)

# The notes and the chart come first, because they validate VERSION and IMG.
.PHONY: release
release: ## Write the manifests, chart, image, CLI archives and checksums of VERSION to dist/release.
	rm -rf dist/release && mkdir -p dist/release
	$(call release,notes) -output $(CURDIR)/dist/release/NOTES.md
	$(call release,chart) -output $(CURDIR)/dist/release/$(notdir $(CHART))-$(VERSION:v%=%).tgz
	$(MAKE) --no-print-directory $(SBOMS) licenses install-manifest image IMAGE_ARCHIVE=dist/release/image.tar
	cp $(SBOMS) dist/licenses.md dist/install.yaml dist/release/
	$(KUSTOMIZE_BUILD) config/api > dist/release/crd.yaml
	$(call release,license-texts) -output $(CURDIR)/dist/LICENSES.txt
	VERSION=$(VERSION) GO_LDFLAGS="$(LDFLAGS)" SOURCE_DATE_EPOCH=$(SOURCE_DATE_EPOCH) COMMIT_DATE=$$(git log -1 --format=%cI) \
		$(GORELEASER) release --snapshot --clean --parallelism 1 $(GORELEASER_FLAGS)
	cp dist/goreleaser/*.tar.gz dist/goreleaser/SHA256SUMS dist/release/
	cp dist/goreleaser/krew/inbox.yaml dist/release/krew.yaml

.PHONY: test-release
test-release: dependencies ## Install the manifest, chart and image in dist/release on a real node.
	go test -tags e2e -count=1 -timeout 30m -v -run TestRelease ./test/chart

.PHONY: test-gitops
test-gitops: PURPOSE = demo
test-gitops: dependencies ## Deploy with real Flux controllers on a real node. Not part of make test-all.
	go -C test/gitops build -buildvcs=false -ldflags '-s -w' -o $(CURDIR)/bin/flux/ tool
	cd test/gitops && go test -tags e2e -count=1 -timeout 40m -v -run TestFlux .

# The shards component copies the Deployment, so it must come last.
ordered_components = $(filter-out shards,$(COMPONENTS)) $(filter shards,$(COMPONENTS))

.PHONY: install-manifest
install-manifest: ## Write dist/install.yaml, which installs the operator with the image IMG and COMPONENTS of config/components.
	$(foreach name,$(COMPONENTS),$(if $(wildcard config/components/$(name)),,$(error config/components/$(name) does not exist)))
	@mkdir -p dist/overlay && printf 'resources: [../../config/default]\ncomponents: [%s]\n' \
		'$(subst $(space),$(comma),$(addprefix ../../config/components/,$(ordered_components)))' > dist/overlay/kustomization.yaml
	$(KUSTOMIZE_BUILD) dist/overlay | sed 's|messaging-inbox-operator:dev|$(IMG)|' > dist/overlay/install
	@grep -q 'image: $(IMG)$$' dist/overlay/install || { echo "config/manager must use messaging-inbox-operator:dev"; exit 1; }
	@mv dist/overlay/install dist/install.yaml && echo "dist/install.yaml installs the image $(IMG)"

.PHONY: install
install: ## Install only the CRD and the user roles in the current cluster.
	$(KUSTOMIZE_BUILD) config/api | $(KUBECTL) apply --server-side -f -

.PHONY: deploy
deploy: install-manifest ## Install the operator in the current cluster.
	$(KUBECTL) apply --server-side -f dist/install.yaml

# Also remove optional components: a leftover admission policy would reject another version's Jobs.
.PHONY: uninstall
uninstall: override COMPONENTS = high-availability job-admission network-policy secrets-per-namespace
uninstall: install-manifest ## Remove the operator, its CRD and every MessagingInbox. Databases are not changed.
	$(KUBECTL) delete --ignore-not-found -f dist/install.yaml
