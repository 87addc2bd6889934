# Remora's tasks. `make help` lists them.

# Go is taken from PATH, else from where its own archive puts it.
export PATH := $(PATH):/usr/local/go/bin

VERSION ?= $(shell git describe --tags --always --dirty 2>/dev/null || echo unknown)

# Tests start real servers: three packages at a time, so that time-outs mean something on two cores.
TESTFLAGS ?= -p 3 -timeout 25m
# Which tests: make test PKG=./failover RUN=Switchover
PKG ?= ./...
RUN ?=
# The packages whose tests take longest begin first.
LONGEST = ./test/fleet ./test/world
# Which measurements, how often, on which servers, and where the report goes: make bench WHAT=kill,freeze N=5 FLAVOR=mariadb,mysql OUT=file
# (each has its own N otherwise); ARGS=-compare-tls plays each with and without encryption between the sidecars
WHAT ?=
N ?=
OUT ?= bench-report
# WHAT=watch, rack or both is what large fleets cost, on simulated servers: make bench WHAT=watch ARGS='-clusters 200 -instances 600'
ARGS ?=
APPLICATIONS = $(findstring applications,$(WHAT))
# On whose servers the demo, scenario files and the measurements run: FLAVOR=mysql for MySQL
ON_FLAVOR = $(if $(FLAVOR),REMORA_FLAVOR=$(FLAVOR))
# How long each parser is fuzzed: make fuzz T=5m
T ?= 30s
# The first seed of `make sim` and `make explore`
SEED ?=
# A scenario file, or a directory of them, instead of generated scenarios; how many run at the same time; whether failed
# ones are reduced; another remora program to test
FILE ?=
JOBS ?= 2
REDUCE ?= $(if $(FILE),false,true)
REMORA ?= bin/remora
EXPLORE = bin/explore -remora '$(REMORA)' -jobs $(JOBS) $(ARGS)
SCENARIOS = test/explore/scenarios
WRITTEN = $(EXPLORE) -known $(SCENARIOS)/known-failures.txt
# `go test`, but a test that only missed a deadline is repeated once
GOTEST = go run ./test/cmd/gotest
# Which versions `make test-versions` tests: make test-versions VERSIONS='mysql-8.4 proxysql-3.0'
VERSIONS ?=
# Which faults of a simulated schedule to keep, as a shrunk one says; which sabotages: make sabotage S=lease
KEEP ?=
S ?=

# Which platforms `make release` builds, separated by commas; empty for all
PLATFORMS ?=

# Where the client library of Node.js is put
NODE_MODULES = $(or $(XDG_CACHE_HOME),$(HOME)/.cache)/remora/node/node_modules

# The programs that the demo starts
DEMO = ./test/demo ./cmd/remora ./test/standin/cmd/standin
# Most of the first demo is compilation. So it omits debug information, and does not inline in two large libraries.
DEMO_FLAGS = -ldflags=-w -gcflags=all=-dwarf=false $(foreach library,modernc.org github.com/goccy,'-gcflags=$(library)/...=-dwarf=false -l')
DEMO_ENV = $(ON_FLAVOR) GOFLAGS="$$(go env GOFLAGS 2>/dev/null) $(DEMO_FLAGS)"

.DEFAULT_GOAL := help
.PHONY: help help-all generate release test-release build test test-mysql test-zookeeper test-versions check race race-quick lint vulncheck demo incidents explore scenarios failures explorer bench walk sim model sabotage fuzz cover web clean

# The targets that a contributor needs first
FIRST = build|demo|check|test|generate|bench|help-all

help:
	@$(MAKE) --no-print-directory help-all | grep -E '^  make ($(FIRST)) '

help-all: ## List all targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / {printf "  make %-15s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

build: ## Build bin/remora, a static binary
	@scripts/deps build
	CGO_ENABLED=0 go build -trimpath -ldflags '-s -w -X main.version=$(VERSION)' -o bin/remora ./cmd/remora

test: ## Run all tests on MariaDB, and the basic ones on MySQL (PKG=./internal/mysql RUN=Name for some, REMORA_FLAVOR=mysql for MySQL)
	@scripts/deps test ./...
	REMORA_LAB=required $(GOTEST) $(TESTFLAGS) $(if $(RUN),-run '$(RUN)') -- $(if $(filter ./...,$(PKG)),$(LONGEST)) $(PKG)
	$(if $(RUN)$(filter-out ./...,$(PKG))$(REMORA_FLAVOR),,scripts/test-mysql basics $(TESTFLAGS))
	@scripts/which-proxysql

test-mysql: ## Run the other tests on MySQL
	@scripts/deps test ./...
	scripts/test-mysql rest $(TESTFLAGS)
	@scripts/which-proxysql

test-zookeeper: ## Run the test that needs ZooKeeper, which it installs with Java
	@scripts/deps zookeeper ./test/fleet
	REMORA_LAB=required REMORA_ZOOKEEPER=/usr/share/java/zookeeper.jar $(GOTEST) -count 1 -run WithoutProxySQL -- ./test/fleet

test-versions: ## Run the basic tests on each available version of MariaDB, MySQL and ProxySQL, and name the others
	@scripts/deps test ./...
	scripts/test-versions '$(VERSIONS)' $(TESTFLAGS)

# The packages whose tests start no servers
WITHOUT_SERVERS = $(shell go list -f '{{.ImportPath}} {{join .TestImports " "}} {{join .XTestImports " "}}' ./... | \
	grep -Ev '/test/(lab|fleet|fakeserver|endpoints|explore|incidents|bench|scale|hostile|applications|walker|cmd)' | cut -d ' ' -f 1)

check: ## Run the linters, the tests that start no servers, and a short simulation
	@scripts/deps build
	go test -short $(WITHOUT_SERVERS)
	@scripts/lint

race: ## Run all tests with the race detector, which needs a C compiler
	@CGO_ENABLED=1 scripts/deps race ./...
	CGO_ENABLED=1 REMORA_LAB=required $(GOTEST) -race $(TESTFLAGS) $(if $(RUN),-run '$(RUN)') -- $(PKG)
	@scripts/which-proxysql

# The pure packages start no goroutines. The simulation reads its state between two steps of virtual time, without locks.
# The race detector makes tests several times slower, so at most two packages run at a time.
WITHOUT_RACES = %/failover %/decision %/test/schemas %/ledger %/topology %/policy %/doctor %/test/archtest %/test/world

race-quick: ## Run the tests that start no servers with the race detector
	@CGO_ENABLED=1 scripts/deps race
	CGO_ENABLED=1 $(GOTEST) -race -short $(TESTFLAGS) -p 2 -- $(filter-out $(WITHOUT_RACES),$(WITHOUT_SERVERS))

lint: ## Run the linters; builds the pinned golangci-lint on first use
	@scripts/deps build
	@scripts/lint $(PKG)

vulncheck: ## Report known vulnerabilities in the code that Remora calls
	@scripts/deps build
	@scripts/vulncheck

demo: ## Start three of each, switch over, kill the primary, and show what clients saw (FLAVOR=mysql, galera or group_replication)
	@$(DEMO_ENV) scripts/deps demo $(DEMO)
	@$(DEMO_ENV) PROXYSQL_BIN=$$(scripts/proxysql) go run ./test/demo

incidents: explorer ## Replay failures that real deployments reported, on MariaDB and MySQL (RUN=Name for some, FLAVOR=mysql for one kind)
	$(if $(RUN),,$(foreach flavor,$(or $(FLAVOR),mariadb mysql),REMORA_FLAVOR=$(flavor) $(WRITTEN) $(SCENARIOS)/incidents &&) true)
	$(foreach flavor,$(or $(FLAVOR),mariadb mysql),REMORA_FLAVOR=$(flavor) REMORA_LAB=required REMORA_INCIDENTS=all \
		$(GOTEST) -count 1 -timeout 2h $(if $(RUN),-run '$(RUN)') -- ./test/incidents &&) scripts/which-proxysql

explore: explorer ## Run generated scenarios on real servers, and reduce those that fail (N=20 SEED=100, or FILE=scenario.yaml)
	@$(ON_FLAVOR) $(EXPLORE) -reduce=$(REDUCE) $(if $(FILE),-known $(SCENARIOS)/known-failures.txt $(FILE),$(if $(N),-n $(N)) $(if $(SEED),-seed $(SEED)))

scenarios: explorer ## Run the fixed set of scenarios of CI, and compare the results with the known failures
	$(ON_FLAVOR) $(WRITTEN) $(addprefix $(SCENARIOS)/,$(shell sed '/^\#/d' $(SCENARIOS)/ci.txt))

failures: explorer ## Run the scenarios of the known failures
	$(WRITTEN) $(SCENARIOS)/found

explorer:
	@scripts/deps test ./cmd/remora ./test/explore/... >&2
	@$(MAKE) --no-print-directory --silent build >&2
	@go build -o bin/explore ./test/explore/cmd/explore

bench: ## Measure outages, or run long tests (ARGS=-list names all; WHAT=kill,hostile N=5 FLAVOR=mariadb,mysql OUT=file)
	@scripts/deps $(if $(APPLICATIONS),applications,bench) ./...
	$(if $(APPLICATIONS),@test -e $(NODE_MODULES)/mysql2 || npm install --silent --no-save --prefix $(dir $(NODE_MODULES)) mysql2@3.11.5)
	NODE_PATH=$(NODE_MODULES) go run ./test/cmd/bench -what '$(WHAT)' $(if $(N),-n $(N)) -flavor '$(FLAVOR)' -out '$(OUT)' $(ARGS)
	@scripts/which-proxysql

walk: ## Kill the leader at every step of every kind of recovery, on real servers (FLAVOR=mysql for MySQL)
	@$(MAKE) --no-print-directory bench WHAT=walk

sim: ## Play schedules of faults in the simulated world (N=20000 SEED=1 FLAVOR=mysql); SEED=7 alone plays one and shows it
	@scripts/deps build
	SIM_FLAVOR=$(FLAVOR) SIM_N=$(N) SIM_SEED=$(SEED) SIM_KEEP=$(KEEP) go test -count 1 -timeout 6h -run '^TestSchedules$$' $(if $(N),,-v) ./test/world

model: ## Check the protocol of leases and fences with Spin, and find deliberate mistakes in it (RUN=LATE for some)
	@scripts/deps model
	REMORA_MODEL=all REMORA_LAB=required go test -count 1 -timeout 1h -v -run 'TestModel/$(RUN)' ./test/model

sabotage: ## Prove that the simulation finds mistakes: each within 10,000 schedules (S=lease for some)
	@scripts/deps build
	SIM_SABOTAGE='$(or $(S),all)' go test -count 1 -timeout 2h -v -run '^TestSabotages$$' ./test/world

fuzz: ## Fuzz every parser for a while (T=30s each)
	@scripts/deps build
	@scripts/fuzz $(T)

cover: ## Measure coverage; bin/cover.html shows it line by line
	@scripts/deps test ./...
	@mkdir -p bin
	REMORA_LAB=required go test $(TESTFLAGS) -coverprofile bin/cover.out $(PKG)
	@go tool cover -html bin/cover.out -o bin/cover.html
	@go tool cover -func bin/cover.out | tail -n 1

generate: ## Update the reference, the OpenAPI document, the schema of the configuration, and the web UI
	@scripts/deps build
	go run ./test/schemas/cmd/schemas
	go test ./sidecar -run TestEveryMetricIsDocumented -update
	@$(MAKE) --no-print-directory web

release: ## Build packages, archives, the OCI image, SBOMs and checksums into dist/ (VERSION=1.0.0 PLATFORMS=linux/amd64)
	@scripts/deps build
	go -C packaging/release run . -version '$(VERSION)' -platforms '$(PLATFORMS)'

test-release: ## Build the release for this machine, and test it and the Kubernetes manifests
	@scripts/deps release
	go -C packaging/release test -count 1 -timeout 20m ./...

web: ## Build the web UI from web/src into web/dist, which is committed (needs Node.js)
	@scripts/deps web
	cd web && npm ci --silent --no-audit --no-fund && npm run --silent types && npm run --silent format && npm run --silent build

clean: ## Remove what the other targets made in this directory
	rm -rf bin dist bench-report.json bench-report.svg demo-report.json
