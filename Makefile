# Run make without arguments for the list of targets.
.DEFAULT_GOAL := help
.PHONY: help packages build test test-all test-macos test-macos-all test-long test-packages test-alerts test-programs race race-packages race-all lint lint-tools lint-modules lint-scripts fuzz mutants test-tools e2e upgrade soak overload simulation scale model crash faults disk console screenshots databases interop conformance kafka kafka-long s3 chart containers docs site bench compare-loads breadth compare compare-java test-compare

GO ?= go
PROMTOOL ?= promtool
WEED ?= $(CURDIR)/bin/seaweedfs/bin/weed
KUBERNETES ?= $(CURDIR)/bin/kubernetes/bin
DOCKER_TOOLS ?= $(CURDIR)/bin/docker/bin
SITE_TOOLS ?= $(CURDIR)/bin/mdbook/bin
FUZZTIME ?= 10s
SOAKTIME ?= 150s
OVERLOADTIME ?= 1m
SIMULATIONTIME ?= 5m
SERVERS ?= 50
TOPICS ?= 5000
KILLS ?= 300
DURATION ?= 1h
# With MAJORITY=1, the clusters of simulation and faults have allAckInSyncStateSet=false.
MAJORITY ?=
SEEDS ?= 1000
PACKAGES ?= ./...

DAILY := build|test|test-all|lint|docs
TARGETS = sed -n 's/^\([a-z0-9-]*\):.*\#\# /\1\t/p' $(MAKEFILE_LIST) | expand -t 16

help: ## list the targets
	@echo "For daily use:"
	@$(TARGETS) | grep -E '^($(DAILY)) '
	@echo
	@echo "Other targets:"
	@$(TARGETS) | grep -vE '^($(DAILY)) '

build: ## build bin/goddard, a static binary like that of the packages
	CGO_ENABLED=0 $(GO) build -o bin/goddard ./cmd/goddard

packages: ## build binaries, Debian packages, the container image and SBOMs into dist, see docs/start/install.md
	cd tools/package && $(GO) run . -root ../.. -out ../../dist $(if $(VERSION),-version $(VERSION))

test: ## run the first level of tests: the packages' own tests, and test/smoke
	$(GO) test $(PACKAGES)

test-all: ## run the second level of tests: whole servers, the built program, the simulation, and slow cases
	GO=$(GO) tools/scripts/test-all $(PACKAGES)

# These tags select both levels without their slow cases, whose files have the build constraint "testall && !quick".
# The tag synctests lets the Kafka client franz-go run in virtual time.
QUICK = -tags testall,synctests,quick
# This filter drops the packages that test the built program.
WITHOUT_BUILT_PROGRAM = grep -vE '/test/(e2e|containers|kubernetes)$$'

# The overlay is in GOFLAGS, so that the program which the tests build has it, too.
MACOS = dir=$$(mktemp -d) && trap 'rm -rf "$$dir"' EXIT && overlay=$$(GO=$(GO) tools/scripts/macos-overlay "$$dir") && \
	E2E_BINARY= GOFLAGS="-overlay=$$overlay $$($(GO) env GOFLAGS)" $(GO) test $(QUICK) -short -timeout 30m

test-macos: ## on Linux, test the packages that differ on macOS with its files, and also the store and whole brokers
	GOOS=darwin $(GO) vet ./internal/disk/provenance
	$(MACOS) $$(cat "$$dir/packages") ./internal/store ./test/servers/broker

test-macos-all: ## like test-macos for all packages
	GOOS=darwin $(GO) vet ./internal/disk/provenance
	$(MACOS) $$($(GO) list $(QUICK) $(PACKAGES) | $(WITHOUT_BUILT_PROGRAM))

test-long: export GODDARD_LONG = 1
test-long: ## run what is too long for CI: all random cases, soak and overload, new simulation seeds and all Java scenarios
	$(GO) test -tags testall,synctests -timeout 60m $(PACKAGES)
	GODDARD_LONG=0 $(MAKE) race-all
	GODDARD_LONG=0 $(MAKE) test-macos-all
	$(MAKE) soak
	$(MAKE) overload
	$(MAKE) simulation
	$(MAKE) conformance
	$(MAKE) interop
	$(MAKE) kafka-long
	$(MAKE) chart

test-packages: ## test what make packages builds: the Debian package with its manual page and completion, and the SBOM
	cd tools/package && $(GO) vet . && $(GO) test .

test-alerts: ## test the alert rules, and the queries of the dashboard and for autoscaling; needs promtool of Prometheus 2.42 or later
	$(PROMTOOL) check rules deploy/prometheus/alerts.yml
	$(PROMTOOL) test rules deploy/prometheus/alerts_test.yml deploy/prometheus/autoscaling_test.yml deploy/grafana/goddard_test.yml

test-programs: $(WEED) $(KUBERNETES)/helm $(DOCKER_TOOLS)/docker-compose $(SITE_TOOLS)/mdbook ## install the programs that s3, chart, containers and site need into bin

# The tests of the built program are left out, because it is built without the race detector.
RACE = CGO_ENABLED=1 GORACE="atexit_sleep_ms=0 $$GORACE" $(GO) test -race -short -parallel 4 -timeout 30m
RACE_PACKAGES = $$(GO=$(GO) tools/scripts/concurrent-packages $(PACKAGES) | $(WITHOUT_BUILT_PROGRAM))

race: ## run both levels without their slow cases under the race detector, in the packages with concurrent tests
	$(RACE) $(QUICK) $(RACE_PACKAGES)

race-packages: ## list the packages that make race tests
	@echo $(RACE_PACKAGES)

race-all: ## run both levels of tests with the race detector, with fewer random cases
	$(RACE) -tags testall,synctests $(RACE_PACKAGES)

LINTER = $(GO) tool -modfile="$(CURDIR)/tools/go.mod"
STATICCHECK = $(LINTER) staticcheck -tags testall,synctests -checks inherit,-SA5008,-ST1005
ERRCHECK = $(LINTER) errcheck -ignoretests -exclude "$(CURDIR)/tools/errcheck.txt"

lint: ## run gofmt, go vet and the linters in tools/ (see tools/README.md)
	@unformatted=$$(git ls-files --cached --others --exclude-standard '*.go' | xargs gofmt -l); test -z "$$unformatted" || { echo "gofmt would change: $$unformatted" >&2; exit 1; }
	$(GO) vet -tags testall $(PACKAGES)
	$(GO) vet $(QUICK) $(PACKAGES)
	GOOS=windows $(GO) vet ./client/... ./cmd/goddard
	$(STATICCHECK) $(PACKAGES)
	$(ERRCHECK) $(PACKAGES)

lint-tools: ## run go vet and the linters on the programs of tools/go.mod
	cd tools && $(GO) vet ./... && $(STATICCHECK) ./... && $(ERRCHECK) ./...

lint-modules: lint-tools ## run lint-tools, and go vet on the tests that are modules of their own
	cd test/interop && $(GO) vet ./...
	cd test/console && $(GO) vet ./...

lint-scripts: ## check Python with ruff and mypy, and JavaScript with eslint; needs Python 3 and npm
	tools/scripts/lint

fuzz: ## run each fuzz target for FUZZTIME
	@$(GO) list -tags testall -f '{{range .TestGoFiles}}{{$$.Dir}}/{{.}} {{$$.ImportPath}}{{"\n"}}{{end}}{{range .XTestGoFiles}}{{$$.Dir}}/{{.}} {{$$.ImportPath}}{{"\n"}}{{end}}' $(PACKAGES) | \
	while read -r file package; do \
		for target in $$(sed -n 's/^func \(Fuzz[A-Za-z0-9_]*\)(.*/\1/p' "$$file" </dev/null); do \
			echo "$$package $$target"; \
			$(GO) test -tags testall -run '^$$' -fuzz "^$$target\$$" -fuzztime $(FUZZTIME) "$$package" </dev/null || exit 1; \
		done; \
	done

mutants: ## plant mistakes in PACKAGES, and list those that the package's tests miss; FILES=names, MUTANTS=flags, see tools/README.md
	@test "$(origin PACKAGES)" != file || { echo "name the packages, such as PACKAGES=./internal/access/router" >&2; exit 1; }
	@$(GO) build -C tools -o $(CURDIR)/bin/mutants ./mutants
	@bin/mutants -files "$(FILES)" $(MUTANTS) $(PACKAGES)

test-tools: ## test the programs behind make mutants and .ci/run
	cd tools && $(GO) test ./mutants ./cisteps

e2e: build ## run the end-to-end tests against bin/goddard
	E2E_BINARY=$(CURDIR)/bin/goddard $(GO) test -tags testall -count=1 ./test/e2e/...

# The commit of the last release.
RELEASE_BUILD := 86a3dcf25
OLD ?= $(CURDIR)/bin/goddard-$(RELEASE_BUILD)

$(CURDIR)/bin/goddard-%:
	dir=$$(mktemp -d) && trap 'rm -rf "$$dir"' EXIT && git archive $* | tar -x -C "$$dir" && CGO_ENABLED=0 $(GO) build -C "$$dir" -o $@ ./cmd/goddard

upgrade: build $(OLD) ## upgrade from the last release and go back, under load; OLD=its program, by default built from git
	E2E_BINARY=$(CURDIR)/bin/goddard E2E_RELEASE_BINARY=$(abspath $(OLD)) $(GO) test -tags testall -count=1 -run '^Test(WayBack|DoctorBeside)' -v ./test/e2e

soak: build ## put load on a server for SOAKTIME, then check for leaked files, goroutines, memory and directories
	E2E_BINARY=$(CURDIR)/bin/goddard E2E_SOAK=$(SOAKTIME) $(GO) test -tags testall -count=1 -run '^TestSoak$$' -v ./test/e2e

overload: build ## offer three servers of 512 MiB ten times the load that they can serve, within OVERLOADTIME; needs Linux and a quiet machine
	E2E_BINARY=$(CURDIR)/bin/goddard $(GO) test -tags testall -count=1 -timeout 0 -run '^TestOverload$$' -v ./test/e2e -overload $(OVERLOADTIME)

simulation: ## simulate whole clusters, the rules of failover, and moves of replicas, each with new seeds for SIMULATIONTIME
	$(GO) test -tags testall,synctests -count=1 -timeout 0 -cpu 1 -run '^TestSeeds$$' -v ./test/simulation/cluster -duration $(SIMULATIONTIME) $(if $(MAJORITY),-with majority)
	$(GO) test -count=1 -timeout 0 -parallel 1 -run '^TestHistories(ByMajority)$(if $(MAJORITY),,?)(WithMoves)?$$' -v ./test/simulation -duration $(SIMULATIONTIME)

scale: ## simulate SERVERS servers with TOPICS topics that lose a server and a rack, and print sizes and costs
	$(GO) test -tags testall,synctests -count=1 -timeout 0 -run '^TestScale$$' -v ./test/simulation/cluster -servers $(SERVERS) -topics $(TOPICS)

model: ## check the safety rules of replication with SPIN; needs spin and a C compiler
	test/model/check

crash: build ## kill a server under load KILLS times, then look for lost, repeated and unexpected messages
	E2E_BINARY=$(CURDIR)/bin/goddard GODDARD_LONG=1 E2E_KILLS=$(KILLS) $(GO) test -tags testall -count=1 -timeout 60m -run '^TestKill(UnderMixedLoad|DuringTransactions|WithTimedMessages)$$' -v ./test/e2e

faults: build ## kill, freeze, cut off and restart three servers, and damage their logs, for DURATION while Java clients use them; needs Linux, a JDK and Maven
	cd test/interop && E2E_BINARY=$(CURDIR)/bin/goddard GODDARD_LONG=1 INTEROP_FAULTS=$(DURATION) INTEROP_MAJORITY=$(MAJORITY) $(GO) test -count=1 -timeout 0 -run '^Test(Faults|DuplicatesDuringFaults|BacklogDuringFaults|BrokerFailures|ClientsLeaveIsolatedServer|ConsumersDuringLongFaults|DefaultClientsDuringKills)$$' -v .

disk: ## power failures, damaged files and full disks: SEEDS simulated disks in each test
	GODDARD_SEEDS=$(SEEDS) $(GO) test -tags testall -count=1 -timeout 0 -run 'PowerCuts|Damage|DiskFull|OpenOnFullDisk' -v ./internal/store
	GODDARD_LONG=1 $(GO) test -tags testall -count=1 -timeout 0 -run '^TestMovesSurvivePowerCuts$$' ./test/servers/broker

console: build ## test the web console in Chromium
	cd test/console && E2E_BINARY=$(CURDIR)/bin/goddard $(GO) test -count=1 -timeout 25m .

screenshots: build ## write pictures of all pages of the web console to /tmp/goddard-screenshots
	mkdir -p /tmp/goddard-screenshots
	cd test/console && SCREENSHOTS=/tmp/goddard-screenshots E2E_BINARY=$(CURDIR)/bin/goddard $(GO) test -count=1 -run '^TestScreenshots$$' .

databases: ## test client/clientsql with real databases; needs PostgreSQL, MariaDB and a C compiler
	cd test/interop && CGO_ENABLED=1 $(GO) test -count=1 ./databases

interop: build ## test with the official Java and Go clients and mqadmin, and run the examples; needs a JDK, Maven, Python 3 and npm
	cd test/interop && E2E_BINARY=$(CURDIR)/bin/goddard $(GO) test -count=1 -timeout 25m .

conformance: build ## compare answers and stored bytes with the Java server, exchange stores; needs a JDK, Maven and Python 3
	cd test/interop && E2E_BINARY=$(CURDIR)/bin/goddard $(GO) test -count=1 -timeout 60m -v ./conformance

kafka: build bin/kafka-tools ## test with librdkafka, and Kafka's Java client and its tools; needs a JDK, Maven and Python 3
	cd test/interop && E2E_BINARY=$(CURDIR)/bin/goddard KAFKA_TOOLS=$(CURDIR)/bin/kafka-tools $(GO) test -count=1 -timeout 20m ./kafka

kafka-long: build bin/kafka-pipelines ## run Kafka Streams, and the manual's recipes with ClickHouse and Debezium; also needs PostgreSQL and curl
	cd test/interop && E2E_BINARY=$(CURDIR)/bin/goddard KAFKA_PIPELINES=$(CURDIR)/bin/kafka-pipelines $(GO) test -count=1 -timeout 30m -v ./kafka

# The folder can have its own .python-version.
bin/kafka-%: test/interop/kafka/%/pom.xml test/interop/kafka/%/requirements.txt
	rm -rf $@ $@.new
	mvn --quiet --batch-mode --file $< dependency:copy-dependencies -DoutputDirectory=$(CURDIR)/$@.new/jars
	cd $(<D) && python3 -m venv $(CURDIR)/$@.new/venv
	$@.new/venv/bin/pip install --quiet --disable-pip-version-check --requirement $(word 2,$^)
	mv $@.new $@

s3: build $(WEED) ## test backups and tiered storage with SeaweedFS on loopback; needs micromamba, or WEED=path of the program
	E2E_BINARY=$(CURDIR)/bin/goddard E2E_WEED=$(WEED) $(GO) test -tags testall -count=1 -parallel 3 -run '^TestS3$$' ./test/e2e

$(CURDIR)/bin/seaweedfs/bin/weed:
	@command -v micromamba >/dev/null || { echo "micromamba is missing: install it, or install SeaweedFS 4.18 or later and set WEED=path of its program weed" >&2; exit 1; }
	micromamba create --yes --quiet --prefix $(CURDIR)/bin/seaweedfs --channel conda-forge seaweedfs=4.18

chart: build $(OLD) $(KUBERNETES)/helm ## run the Helm chart under Kubernetes' controllers; needs Linux, root, ip, and micromamba or KUBERNETES
	$(KUBERNETES)/helm lint --quiet deploy/helm/goddard --set auth=false
	E2E_BINARY=$(CURDIR)/bin/goddard E2E_HELM=$(KUBERNETES)/helm $(GO) test -tags testall -count=1 -run '^TestChart' ./test/e2e
	rm -rf bin/chart && mkdir bin/chart
	$(GO) run -C tools/package . -root ../.. -out ../../bin/chart/image -image-of $(CURDIR)/bin/goddard
	$(GO) run -C tools/package . -root ../.. -out ../../bin/chart/release-image -image-of $(abspath $(OLD))
	git archive $(RELEASE_BUILD):deploy/helm | tar -x -C bin/chart
	E2E_KUBERNETES=$(KUBERNETES) E2E_IMAGE=$(CURDIR)/bin/chart/image E2E_RELEASE_IMAGE=$(CURDIR)/bin/chart/release-image \
		E2E_RELEASE_CHART=$(CURDIR)/bin/chart/goddard $(GO) test -tags testall -count=1 -parallel 3 -timeout 20m -v ./test/kubernetes

$(CURDIR)/bin/kubernetes/bin/helm:
	@command -v micromamba >/dev/null || { echo "micromamba is missing: install it, or set KUBERNETES=absolute path of a folder that has helm, kubectl, etcd, kube-apiserver and kube-controller-manager" >&2; exit 1; }
	micromamba create --yes --quiet --prefix $(CURDIR)/bin/kubernetes --channel conda-forge kubernetes-server=1.34 kubernetes-client=1.34 kubernetes-helm=4 etcd

# The tests have no network, so Maven first downloads its libraries in a run that selects no test.
containers: build $(DOCKER_TOOLS)/docker-compose ## run the image, the Compose files and the Testcontainers example in Podman; needs Linux and root, see CONTRIBUTING.md
	rm -rf bin/containers
	$(GO) run -C tools/package . -root ../.. -out ../../bin/containers -image-of $(CURDIR)/bin/goddard
	mvn --quiet --batch-mode --file examples/testcontainers test -Dgroups=download
	E2E_BINARY=$(CURDIR)/bin/goddard E2E_DOCKER=$(DOCKER_TOOLS) E2E_IMAGE=$(CURDIR)/bin/containers \
		$(GO) test -tags testall -count=1 -parallel 5 -timeout 20m -v ./test/containers

$(CURDIR)/bin/docker/bin/docker-compose:
	@command -v micromamba >/dev/null || { echo "micromamba is missing: install it, or set DOCKER_TOOLS=absolute path of a folder that has docker and docker-compose" >&2; exit 1; }
	micromamba create --yes --quiet --prefix $(CURDIR)/bin/docker --channel conda-forge docker-cli=29 docker-compose=5

docs: ## write the generated pages and charts of the manual
	$(GO) test -tags testall -count=1 ./test/servers/manual -run 'Page|Chart' -update

site: $(SITE_TOOLS)/mdbook ## build the manual as a web site in bin/site/book, and check its links; needs micromamba, or SITE_TOOLS
	cd tools && $(GO) vet ./site && $(GO) test ./site
	rm -rf bin/site
	$(GO) run -C tools ./site $(CURDIR)/docs $(CURDIR)/bin/site/src
	cp tools/site/book.toml bin/site
	$(SITE_TOOLS)/mdbook-mermaid install bin/site
	PATH="$(SITE_TOOLS):$$PATH" mdbook build bin/site
	$(SITE_TOOLS)/lychee --offline --include-fragments --no-progress --root-dir $(CURDIR)/bin/site/book bin/site/book

$(CURDIR)/bin/mdbook/bin/mdbook:
	@command -v micromamba >/dev/null || { echo "micromamba is missing: install it, or set SITE_TOOLS=folder that has mdbook, mdbook-mermaid and lychee" >&2; exit 1; }
	micromamba create --yes --quiet --prefix $(CURDIR)/bin/mdbook --channel conda-forge mdbook=0.5 mdbook-mermaid=0.17 lychee=0.23

compare: build bin/kafka ## measure Goddard next to Kafka and NATS; COMPARE=arguments, such as -help; needs Linux, a JDK and Maven
	CGO_ENABLED=0 $(GO) build -C tools/compare -o $(CURDIR)/bin/ . github.com/nats-io/nats-server/v2
	bin/compare -plot bin/latency.svg $(COMPARE)

compare-java: compare-loads ## measure Goddard next to RocketMQ; COMPARE=arguments, such as -help; needs Linux, a JDK and Maven
	bin/compare java $(COMPARE)

breadth: compare-loads ## measure many features, each next to its reference; BREADTH=arguments, such as -help; needs Linux
	bin/compare breadth $(BREADTH)

compare-loads: build
	CGO_ENABLED=0 $(GO) build -C tools/compare -o $(CURDIR)/bin/ .
	CGO_ENABLED=0 $(GO) build -C tools -o $(CURDIR)/bin/ ./grpcload

bin/kafka: tools/compare/pom.xml
	rm -rf $@ $@.new
	mvn --quiet --batch-mode --file $< dependency:copy-dependencies -DoutputDirectory=$(CURDIR)/$@.new
	mv $@.new $@

test-compare: ## test how make compare measures and draws
	cd tools/compare && $(GO) vet . && $(GO) test .

bench: ## run the benchmarks and report allocations
	$(GO) test -tags testall -run '^$$' -bench . -benchmem $(PACKAGES)
