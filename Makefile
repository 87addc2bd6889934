# Remora's tasks. `make help` lists them.

# Go is taken from PATH, else from where its own archive puts it.
export PATH := $(PATH):/usr/local/go/bin

VERSION ?= $(shell git describe --tags --always --dirty 2>/dev/null || echo unknown)

# Which tests: some stages (ONLY=adapters,main-job), or some packages (PKG=./failover/...), and of these some names (RUN=Switchover)
ONLY ?=
PKG ?=
RUN ?=
# The seed of the random choices, and the number of schedules, scenarios or measurements
SEED ?=
N ?=
# Any value gives the long tests their full sizes, which take many hours
export REMORA_NIGHTLY := $(NIGHTLY)
# The servers of the demo, of PKG, of scenarios and of measurements: mariadb or mysql
FLAVOR ?=
ON_FLAVOR = $(if $(FLAVOR),REMORA_FLAVOR=$(FLAVOR))
# More flags for the program of a target. ARGS=-list names the stages of a suite, or the measurements.
ARGS ?=
DEPS = $(ON_FLAVOR) scripts/deps $(if $(filter -list,$(ARGS)),build,$@)
SUITE = go build -o bin/suites ./test/cmd/suites && $(ON_FLAVOR) REMORA_N=$(N) bin/suites -only '$(ONLY)' -pkg '$(PKG)' -run '$(value RUN)' \
	$(if $(SEED),-seed $(SEED)) $(ARGS)

# Which measurements, and where their report goes: make bench WHAT=kill,freeze N=5 FLAVOR=mariadb,mysql OUT=file
WHAT ?=
OUT ?= bench-report
APPLICATIONS = $(findstring applications,$(WHAT))
# A scenario file, or a directory of them, instead of generated scenarios; how many run at the same time; whether failed
# ones are reduced; another remora program to test
FILE ?=
JOBS ?= 2
REDUCE ?= $(if $(FILE),false,true)
REMORA ?= bin/remora
# Which faults of a simulated schedule to keep, as a shrunk one says
KEEP ?=

# Which platforms `make release` builds, separated by commas; empty for all
PLATFORMS ?=

# Where the client library of Node.js is put
NODE_MODULES = $(or $(XDG_CACHE_HOME),$(HOME)/.cache)/remora/node/node_modules

# The programs that the demo starts
DEMO = ./test/demo ./cmd/remora ./test/standin/cmd/standin

# All targets compile with the same flags, so that they share Go's cache. To compile faster, they omit the information
# for debuggers, and do not inline in two large libraries. `make release` does not use these flags.
FAST = -ldflags=-w -gcflags=all=-dwarf=false $(foreach library,modernc.org github.com/goccy,'-gcflags=$(library)/...=-dwarf=false -l')
export GOFLAGS := $(shell PATH='$(PATH)' go env GOFLAGS 2>/dev/null) $(FAST)
export CGO_ENABLED := 0

.DEFAULT_GOAL := help
.PHONY: help build demo test test-all test-long lint generate web site docs sim explore soak model sabotage bench release test-release test-kubernetes clean

help:
	@awk -F ':.*## ' '/^[a-z-]+:.*## / {printf "  make %-15s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

build: ## Build bin/remora, a static binary
	@scripts/deps build
	go build -ldflags '-s -w -X main.version=$(VERSION)' -o bin/remora ./cmd/remora

demo: ## Start three of each, switch over, kill the primary, and show what clients saw (FLAVOR=mysql for MySQL)
	@$(ON_FLAVOR) scripts/deps demo $(DEMO)
	@$(ON_FLAVOR) PROXYSQL_BIN=$$(scripts/proxysql) go run ./test/demo

test: ## Run the unit tests, and the main job on real servers, in about three minutes (PKG=./mysql RUN=Name for some)
	@$(DEPS)
	@$(SUITE) test

test-all: ## Run all other repeatable tests, on MariaDB and MySQL (ONLY=stage for some; ARGS=-list names them)
	@$(DEPS)
	@$(SUITE) test-all

test-long: ## Run the tests with random seeds and limits on time, for about three hours (ONLY=stage for some; ARGS=-list names them)
	@$(DEPS)
	@$(SUITE) test-long

lint: ## Run the linters, and look for known vulnerabilities; builds the pinned tools on first use
	@scripts/deps build
	@scripts/lint $(PKG)
	@scripts/vulncheck

soak: ## Run one fleet through everyday events, and count the pages (FOR=1h SEED=1 SERVERS=2 FLAVOR=mysql ARGS=-v)
	@$(MAKE) --no-print-directory explore REDUCE=false ARGS='-soak $(or $(FOR),1h) -servers $(or $(SERVERS),3) $(ARGS)'

explore: ## Run generated scenarios on real servers, and reduce those that fail (N=20 SEED=100, or FILE=scenario.yaml)
	@scripts/deps test-all >&2
	@go build -o bin/ ./cmd/remora ./test/explore/cmd/explore
	@$(ON_FLAVOR) bin/explore -remora '$(REMORA)' -jobs $(JOBS) -reduce=$(REDUCE) $(ARGS) \
		$(if $(FILE),-known test/explore/scenarios/known-failures.txt $(FILE),$(if $(N),-n $(N)) $(if $(SEED),-seed $(SEED)))

bench: ## Measure outages and large fleets (ARGS=-list names all; WHAT=kill,hostile N=5 FLAVOR=mariadb,mysql OUT=file)
	@scripts/deps $(if $(APPLICATIONS),applications,bench) ./...
	$(if $(APPLICATIONS),@test -e $(NODE_MODULES)/mysql2 || npm install --silent --no-save --prefix $(dir $(NODE_MODULES)) mysql2@3.11.5)
	NODE_PATH=$(NODE_MODULES) go run ./test/cmd/bench -what '$(WHAT)' $(if $(N),-n $(N)) -flavor '$(FLAVOR)' -out '$(OUT)' $(ARGS)

sim: ## Play schedules of faults in the simulated world (N=20000 SEED=1 FLAVOR=mysql RUN=Statements); SEED=7 alone plays one and shows it
	@scripts/deps build
	SIM_FLAVOR=$(FLAVOR) SIM_N=$(N) SIM_SEED=$(SEED) SIM_KEEP=$(KEEP) go test -count 1 -timeout 6h -run '^Test$(or $(RUN),Schedules)$$' -v ./test/world

model: ## Check the protocol of leases and fences with Spin; a stage of test-long (RUN=LATE for some configurations)
	@scripts/deps model
	@$(SUITE) -only model -run 'TestModel/$(RUN)' test-long

sabotage: ## Prove that the simulation finds deliberate mistakes; a stage of test-long (RUN=lease for some)
	@scripts/deps build
	@$(SUITE) -only sabotage -run 'TestSabotages/$(RUN)' test-long

generate: ## Update the reference, the OpenAPI document, the schema of the configuration, and the web UI
	@scripts/deps build
	go run ./tools/generate/cmd/generate
	go test ./sidecar -run TestEveryMetricIsDocumented -update
	@$(MAKE) --no-print-directory web

release: ## Build packages, archives, the OCI image, the Helm chart, SBOMs and checksums into dist/ (VERSION=1.0.0 PLATFORMS=linux/amd64)
	@scripts/deps build
	go -C packaging/release run . -version '$(VERSION)' -platforms '$(PLATFORMS)'

test-release: ## Build the release for this machine, and test it
	@scripts/deps release
	go -C packaging/release test -count 1 -timeout 20m ./...

test-kubernetes: ## Test the Helm chart under load in the cluster of KUBECONFIG (REMORA_IMAGE=name:tag; FLAVOR=mysql; RUN=proxies for some events)
	@scripts/deps build
	$(ON_FLAVOR) go test -tags kubernetes -count 1 -timeout 90m -v -run 'TestInACluster/$(value RUN)' ./test/kubernetes

web: ## Build the web UI from web/src into web/dist, which is committed (needs Node.js)
	@scripts/deps web
	cd web && npm ci --silent --no-audit --no-fund && npm run --silent types && npm run --silent format && npm run --silent build

site: ## Build the documentation site into packaging/site/.vitepress/dist; fails if a link is broken
	@scripts/deps web
	cd packaging/site && npm ci --silent --no-audit --no-fund && npm run --silent build

docs: site ## Serve the documentation with search at http://127.0.0.1:4173
	@cd packaging/site && npm run --silent serve

clean: ## Remove what the other targets made in this directory
	rm -rf bin dist bench-report.json bench-report.svg demo-report.json
