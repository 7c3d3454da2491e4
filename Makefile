# docs/internals/hacking.md describes the targets. `make test` needs only Go; .ci/run calls it and `make lint race interop-short`.
GO      ?= go
BIN     := bin/weir
VERSION := $(shell sh packaging/version)
LDFLAGS := -s -w -X main.version=$(VERSION)
FUZZTIME ?= 10s
GOLANGCI_LINT ?= golangci-lint
PREFIX  ?= /usr/local
TARGETS ?= linux/amd64 linux/arm64 darwin/arm64

# Not every shell expands the tilde in PREFIX=~/.local.
prefix  := $(patsubst ~/%,$(HOME)/%,$(PREFIX))
DEST    := $(DESTDIR)$(prefix)
SAMPLES := $(notdir $(wildcard packaging/config/*.properties))
# Where each shell looks for its completion script, below share/.
COMPLETIONS := bash:bash-completion/completions/weir zsh:zsh/site-functions/_weir fish:fish/vendor_completions.d/weir.fish

# go test, ending with every skipped test and its reason. `make vet` does the vetting.
TEST := $(GO) tool -modfile=test/harness/tools.mod gotestsum --format standard-quiet -- -count=1 -vet=off
# Tests that start processes mostly wait, so several run at a time.
PROCESSES := -p 2 -parallel 4
# Links, routes and mounts of these tests end with the test process.
IN_NAMESPACES := WEIR_NAMESPACES=1 $(GO) test -exec 'unshare --net --mount' -count=1 -v -timeout 180m
# The tests of test/process/cluster that use Apache Kafka or its tools.
CLUSTER_INTEROP := '^Test(Growing|BalancingApacheKafka|VotersChange|CompactedTopics|RecoveryComparesApacheKafkaReplicas|SecuredClusterWithApacheKafka|PeerIdentityOfApacheKafka)$$'

# Tests are compiled like the binary that ships, and share its build cache.
export CGO_ENABLED := 0
export GOFLAGS += -trimpath
override WEIR_ORACLE := $(abspath $(or $(WEIR_ORACLE),test/kafka/run))
export WEIR_ORACLE

.PHONY: build install uninstall dist test-addresses test-packaging vet check test race lint kafka kafka-diff interop-deps interop-short interop interop-full suites soak \
	sim sim-tiered sim-mirror sim-sites sim-mutations fuzz bench bench-console bench-limits bench-faults soak-detector bench-go generate clean portable test-long newest-librdkafka race-faults full-internal full-overload full-endurance
.NOTPARALLEL:

build: ## one static binary in bin/
	$(GO) build -ldflags '$(LDFLAGS)' -o $(BIN) ./cmd/weir

# Under sudo, Go is often not in PATH. The binary of an earlier `make` is installed then.
install: $(if $(shell command -v $(GO)),build) ## the binary, samples, systemd unit, man pages and completions, below DESTDIR and PREFIX
	@test -x $(BIN) || { echo 'there is no $(BIN), and $(GO) is not in PATH: run make first'; exit 1; }
	umask 022 && mkdir -p "$(DEST)/bin" "$(DEST)/share/weir/config" "$(DEST)/lib/systemd/system"
	install -m 755 $(BIN) "$(DEST)/bin/weir"
	install -m 644 LICENSE NOTICE "$(DEST)/share/weir"
	install -m 644 $(SAMPLES:%=packaging/config/%) "$(DEST)/share/weir/config"
	umask 022 && sed 's|=/usr/bin/weir |="$(prefix)/bin/weir" |' packaging/systemd/weir.service > "$(DEST)/lib/systemd/system/weir.service"
	umask 022 && $(BIN) man-pages "$(DEST)/share/man/man1"
	umask 022 && for c in $(COMPLETIONS); do f="$(DEST)/share/$${c#*:}"; mkdir -p "$${f%/*}" && $(BIN) completion $${c%:*} > "$$f" || exit; done

uninstall: ## removes only what install wrote
	rm -f "$(DEST)/bin/weir" "$(DEST)/lib/systemd/system/weir.service" $(foreach f,LICENSE NOTICE $(SAMPLES:%=config/%),"$(DEST)/share/weir/$(f)")
	rm -f "$(DEST)/share/man/man1/weir.1" "$(DEST)/share/man/man1/"weir-*.1
	for c in $(COMPLETIONS); do rm -f "$(DEST)/share/$${c#*:}"; done
	@for d in "$(DEST)/share/weir/config" "$(DEST)/share/weir"; do test ! -d "$$d" || test -n "$$(ls -A "$$d")" || rmdir "$$d"; done

dist: build ## archives, deb, rpm, container images and checksums for TARGETS, in dist/
	rm -rf dist
	$(GO) -C packaging run . -version '$(VERSION)' -weir '$(abspath $(BIN))' $(if $(MAINTAINER),-maintainer '$(MAINTAINER)') $(TARGETS)

test-packaging: build ## installs and runs the packages, image, samples, compose file and chart; needs root (go doc ./test/root/packaging)
	$(GO) -C packaging vet ./...
	$(GO) -C packaging test -vet=off ./shell
	WEIR_PACKAGING=1 WEIR_BIN=$(abspath $(BIN)) $(IN_NAMESPACES) ./test/root/packaging

test-addresses: build ## nodes in network namespaces that swap addresses under late DNS; needs root, iproute2 and nftables
	WEIR_BIN=$(abspath $(BIN)) $(IN_NAMESPACES) -parallel 13 ./test/root/addresses

vet: ## formatting and go vet
	@files=$$($$($(GO) env GOROOT)/bin/gofmt -l cmd internal weirtest test bench packaging) && test -z "$$files" || { echo run: gofmt -w $$files; exit 1; }
	$(GO) vet -tags interop ./...

check: ## the quick one: architecture rules, unit, scenario and simulation tests
	$(TEST) -short ./cmd/... ./internal/... ./weirtest

test: build check ## and recorded transcripts, and clusters of real processes
	$(TEST) -short -timeout 20m $(PROCESSES) ./test/... ./bench

# Large records, the simulation and test/process/damage take minutes under the race detector; `make soak` races the last two.
race: ## every package that starts goroutines, under the race detector; needs a C compiler
	CGO_ENABLED=1 WEIR_SEEDS=5 $(TEST) -short -race -skip '^TestLargeRecord' \
	  $$(grep -rlE --include='*.go' '^\s*go \w|\.(Go|AfterFunc)\(' ./cmd ./internal ./weirtest | xargs dirname | sort -u | grep -vx ./internal/sim)

portable: ## the code that macOS uses instead of Linux's fast paths, with real nodes; needs ps
	$(TEST) -short -tags portable ./internal/base/platform ./internal/base/vfs ./internal/network ./weirtest

lint: ## golangci-lint on the code that is newer than the folder internal/base
	@command -v $(GOLANGCI_LINT) >/dev/null || { echo "install golangci-lint $$(sed -n 's/^lint_version=//p' .ci/run)"; exit 1; }
	@test "$$(git rev-parse --is-shallow-repository)" = false || { echo 'lint needs the whole history: git fetch --unshallow'; exit 1; }
	$(GOLANGCI_LINT) run --build-tags interop --new-from-rev "$$(git log --format=%H -- internal/base | tail -1)" ./...

kafka: ## downloads Apache Kafka; needs Java 17 and Maven
	@$(WEIR_ORACLE) install && $(WEIR_ORACLE) fast || \
	  { echo 'the Kafka runner $(WEIR_ORACLE) (WEIR_ORACLE) failed; the default, test/kafka/run, needs Java 17, Maven and unzip'; exit 1; }

kafka-diff: ## what the Kafka release KAFKA_VERSION has and Weir lacks; prints nothing if only documented differences remain
	@$(MAKE) -s --no-print-directory build && $(WEIR_ORACLE) install
	@KAFKA_FAST=1 $(GO) run ./internal/lint/kafkadiff $(WEIR_ORACLE) $(BIN)

interop-deps: kafka ## and the client libraries and older Kafka releases
	$(GO) test -count=1 -timeout 30m ./test/kafka/clients -run '^TestDownload$$' -download

interop-short: kafka ## the part of interop that does not depend on other projects' timing; needs kcat
	$(TEST) -tags interop -run Interop ./internal/protocol/records
	$(TEST) ./test/kafka/interop ./test/kafka/clients \
	  -run '^TestToolsOfStaticVoters$$/kafka-on-weir|^Test(DataDirectory|JavaProducer|KcatLines|KcatKeysAndHeaders)$$'
	$(TEST) ./test/process/security ./test/kafka/migration -run '^Test(ClientLoginsShort|TenSteps|(Tour|Concepts|FirstCluster)Page)$$'

interop: interop-deps ## comparisons with the real Apache Kafka, its tools and real clients
	$(TEST) -tags interop -run Interop ./internal/protocol/records ./internal/tool/storage
	$(TEST) ./internal/security/... ./weirtest ./test/harness/seaweed ./test/process/restore
	$(TEST) -timeout 40m -p 1 ./test/harness/testnode ./test/process/wire ./test/kafka/interop ./test/kafka/clients ./test/process/quota ./test/process/security ./test/process/zookeeper ./test/process/monitoring ./test/process/sharestate ./test/process/tiering
	$(TEST) -timeout 40m ./test/kafka/migration
	$(TEST) -timeout 30m ./test/kafka/mirroring
	$(TEST) -timeout 30m ./test/browser/console
	$(TEST) ./test/process/cluster -run $(CLUSTER_INTEROP)

interop-full: interop-deps ## their long form, and the third-party suites if WEIR_SUITES is set
	$(TEST) -tags interop -run Interop ./internal/protocol/records ./internal/tool/storage ./internal/tool/dumplog
	WEIR_FULL=1 $(TEST) -timeout 180m -p 1 ./test/process/wire ./test/kafka/interop ./test/kafka/clients ./test/process/quota ./test/process/security ./test/process/zookeeper ./test/kafka/suites
	$(TEST) ./test/process/cluster -run $(CLUSTER_INTEROP)

newest-librdkafka: interop-deps ## transactions of the librdkafka release that can hang when a coordinator dies (docs/use/clients.md)
	$(TEST) ./test/kafka/clients -run '^TestConfluentTransactions$$' -newest-librdkafka

suites: ## third-party suites, from the folder WEIR_SUITES
	@test -d "$(WEIR_SUITES)" || { echo 'set WEIR_SUITES to the folder of the suites (go doc ./test/kafka/suites)'; exit 1; }
	@$(MAKE) --no-print-directory kafka
	WEIR_SUITES=$(abspath $(WEIR_SUITES)) $(TEST) -timeout 120m ./test/kafka/suites

soak: race-faults full-cluster full-compat full-damage full-fuzz full-internal ## the long fault runs

race-faults:
	CGO_ENABLED=1 WEIR_SEEDS=5 $(TEST) -short -race -timeout 30m ./internal/sim ./test/process/damage

full-internal: kafka
	WEIR_FULL=1 $(TEST) -tags interop -timeout 60m ./cmd/... ./internal/... ./weirtest

# The fault runs need no client libraries.
full-cluster full-compat full-damage full-fuzz: full-%: kafka
	WEIR_FULL=1 CGO_ENABLED=1 $(TEST) -timeout 240m ./test/$*

full-overload: ## one small node under every load that clients can cause, for WEIR_OVERLOAD_MINUTES (20)
	WEIR_FULL=1 $(GO) test -count=1 -vet=off -v -timeout 180m ./test/long/overload

full-endurance: ## eight secured nodes and a mirror under every load and overlapping faults, for WEIR_ENDURANCE_MINUTES (60)
	WEIR_FULL=1 $(GO) test -count=1 -vet=off -v -timeout 180m ./test/long/endurance

full-%: interop-deps ## the long form of one folder of test/
	WEIR_FULL=1 $(TEST) -timeout 180m ./test/$*

# Every folder of test/ with tests is a part, so a new one cannot be forgotten. Without WEIR_SUITES, full-suites skips its tests.
FOLDERS := $(filter-out addresses long packaging,$(sort $(patsubst test/%/,%,$(dir $(wildcard test/*/*_test.go)))))
ALL_PARTS := kafka-diff sim sim-tiered sim-mirror sim-sites sim-mutations fuzz race-faults full-internal $(FOLDERS:%=full-%) test-addresses test-packaging
PARTS ?= $(ALL_PARTS)
# A recipe that names MAKE itself would run even under `make -n`.
PART_MAKE := $(MAKE)

test-long: ## everything that CI leaves out, for hours; continues after a failure, resumes, and ends with a table; PARTS="A B" runs some
	@MAKE='$(PART_MAKE)' ALL_PARTS='$(ALL_PARTS)' $(if $(WEIR_SUITES),WEIR_SUITES='$(abspath $(WEIR_SUITES))') test/long/run $(PARTS)

sim: ## 2,000 seeds of a whole cluster in one goroutine; seeds of the power-cut and scenario runs beyond the fixed ones
	WEIR_SEEDS=2000 $(GO) test -count=1 -timeout 60m -run 'TestSeeds$$' -v ./internal/sim
	WEIR_SEEDS=200 $(GO) test -count=1 -timeout 60m -run 'PowerCut|Scenario|Random' ./internal/...

sim-tiered: ## 10,000 seeds with tiered storage on a store that fails
	$(GO) test -count=1 -timeout 240m -run 'TestSeeds$$' -v ./internal/sim -only Tiered:true -seeds 160000

sim-mirror: ## 5,000 seeds with two clusters, of which one mirrors the other and takes over
	$(GO) test -count=1 -timeout 240m -run 'TestMirrorSeeds$$' -v ./internal/sim -seeds 5000

sim-sites: ## 1,000 seeds of a cluster that spans sites, and loses one
	$(GO) test -count=1 -timeout 60m -run 'TestSeeds$$' -v ./internal/sim -only Sites:a -seeds 16000

sim-mutations: ## plants each bug of internal/sim/mutations.txt and lets the simulation find it
	WEIR_MUTATIONS=. $(GO) test -count=1 -timeout 240m -run 'TestMutations$$' -v ./internal/sim

fuzz: ## each fuzz target for FUZZTIME
	@for p in $$($(GO) list ./internal/...); do \
	  list=$$($(GO) test -list '^Fuzz' $$p) || exit 1; \
	  for f in $$(echo "$$list" | grep '^Fuzz'); do echo "== $$p $$f"; $(GO) test -run '^$$' -fuzz "^$$f\$$" -fuzztime $(FUZZTIME) $$p || exit 1; done; done

# make bench QUICK=1 ONLY=franz,commits REPLACE=1 BASELINE=FILE SYSTEM=weir ROUNDS=9 SET=KEY=VALUE SMALL=1 LOCK=FILE
bench: build $(if $(BASELINE)$(filter weir,$(SYSTEM)),,kafka) ## the same loads on Weir and Apache Kafka (45 minutes, QUICK=1 five); needs kcat; writes docs/reference/performance.md
	@mkdir -p bin && $(GO) test -c -o bin/weir-bench ./bench
	@data=$$(mktemp -d) && trap 'rm -rf "$$data"' EXIT && trap 'exit 130' INT TERM HUP && cd bench && \
	  TMPDIR=$$data WEIR_BIN=$(abspath $(BIN)) $(if $(findstring site,$(ONLY)),WEIR_NAMESPACES=1 unshare --net --mount) \
	  ../bin/weir-bench -test.run '^TestBench$$' -test.timeout 120m -full \
	  -only '$(ONLY)' -system '$(SYSTEM)' -lock '$(LOCK)' -baseline '$(abspath $(BASELINE))' -set '$(SET)' \
	  $(if $(SMALL),-small='$(SMALL)') $(if $(QUICK),-quick='$(QUICK)') $(if $(REPLACE),-replace='$(REPLACE)') $(if $(ROUNDS),-rounds '$(ROUNDS)')

bench-limits: interop-deps ## failover and stop times against their promised values, and a group's load against Apache Kafka's; wants an idle machine
	WEIR_TIMED=1 $(GO) test -count=1 -v -timeout 60m -p 1 -parallel 1 ./test/process/cluster ./test/kafka/clients \
	  -run '^TestThreeNodes$$/(C3|C5_unclean)|^Test(QuorumLeader.*|SecuredClusterFailsOver|Frozen.*|RestartedContainers.*|SlowFsyncs.*|KilledAndBack|CoordinatorFaults|StopUnderLoad|StopDuringLongPoll|Gaps)$$'
	WEIR_TIMED=1 WEIR_FULL=1 $(GO) test -count=1 -v ./test/process/damage -run '^TestBitRot$$'
	WEIR_TIMED=1 $(GO) test -count=1 -v ./bench -run '^TestConversion$$' -conversion
	WEIR_TIMED=1 $(GO) test -count=1 -v ./test/browser/console -run '^TestOverviewShowsKilledLeader$$'
	$(GO) test -count=1 -v -timeout 30m ./bench -run '^TestGroupLoad$$' -group-load

bench-console: build ## the web console's pages with 10,000 partitions and 1,000 groups, and its idle load; needs Chromium and an idle machine
	WEIR_TIMED=1 WEIR_BIN=$(abspath $(BIN)) $(GO) test -count=1 -v -timeout 30m ./test/browser/console -run '^TestPagesAndIdleLoad$$' -partitions 10000 -groups 1000

bench-faults: interop-deps ## write gaps after silent faults, beside Apache Kafka's; needs root, iproute2, nftables and an idle machine
	$(IN_NAMESPACES) -parallel 4 ./bench -run '^Test(Faults|SlowDisk|IdleCPU)$$'
	$(IN_NAMESPACES) ./test/kafka/clients -run '^TestDeadMachine$$'

soak-detector: build ## no failover under overload, pauses or delays; 90 minutes, and needs the same
	$(IN_NAMESPACES) ./bench -run '^TestNoFalseAlarms$$'

bench-go: ## benchmarks beside the code
	$(GO) test -run '^$$' -bench . -benchmem ./internal/... ./weirtest

generate: ## code generated from our schema text, and the references of keys, commands and APIs
	$(GO) generate ./internal/... ./cmd/...

clean:
	rm -rf bin dist test/out
