# The gate, the long check, their parts, and their exhaustive forms. The Makefile includes this file.

# For each package test/GROUP/NAME, test-NAME runs its usual form with all outside programs, and full-NAME its exhaustive form.
# Those in test/root have only the first, except for slowness.
PACKAGES := $(patsubst %/,./%,$(sort $(dir $(wildcard test/*/*/*_test.go))))
AS_ROOT  := $(notdir $(filter ./test/root/%,$(PACKAGES)))
NAMES    := $(filter-out $(AS_ROOT),$(notdir $(PACKAGES)))
# These need neither Apache Kafka nor its clients.
ONLY_GO  := arm64 compat cutover damage endurance fixes fuzz kube load overload telemetry
# These need Apache Kafka, and download their few clients themselves.
ONLY_KAFKA := backup restore security wire
# These have parts of their own in the long check. Every other package, also a new one, runs there in its exhaustive form.
SHORTENED := clients cluster endurance fuzz interop migration overload suites

# The timed parts run alone, after the lanes. In a whole run, the lanes leave the tests of these parts out.
TIMED := test-compare bench-faults bench-clients bench-limits test-resume test-addresses test-badapps bench-chart bench-console bench-registry bench-apply bench-rush bench-slow-syncs bench-top bench-plan
TIMED_LATER = $(if $(TIMED_APART),$(TIMED_NODES)|$(TIMED_PAGES)|$(TIMED_CHART))

# The lanes of the long check run side by side. The third mostly computes, in the processor time that the others leave.
LANE_1 := release-cluster $(addprefix full-,$(filter-out $(SHORTENED),$(NAMES))) full-internal release-endurance
LANE_2 := kafka-diff $(filter-out $(TIMED),$(AS_ROOT:%=test-%)) release-interop test-clients test-migration \
	release-overload release-fuzz portable $(if $(WEIR_SUITES),test-suites)
LANE_3 := release-sim release-sim-mirror fuzz race-faults release-mutations
IDLE   := nice -n 19

# The lanes of the gate, which follow .ci/run and the slow tests that it leaves out. None of their parts may need root or an idle machine.
GATE_LANES := 'newest-clients release-cluster full-security' 'full-compat full-wire' 'full-backup' 'release-sim full-restore'

LAST_RELEASE = $(shell sed -n 's/^const Last = "\(.*\)"/\1/p' test/harness/released/released.go)

FUZZTIME ?= 10000x
SIM := $(IDLE) $(GO) test -count=1 -vet=off -timeout 240m -v ./test/sim
override WEIR_SUITES := $(call absolute,$(WEIR_SUITES))
export WEIR_SUITES

.PHONY: gate ci test-long $(sort $(LANE_1) $(LANE_2) $(LANE_3) $(TIMED) $(NAMES:%=test-%) $(NAMES:%=full-%)) \
	sim sim-tiered sim-mirror sim-sites sim-mutations full-slowness newest-clients newest-librdkafka release-modules needs-root

# A recipe that names MAKE itself would run even under `make -n`.
PART_MAKE := $(MAKE)

gate: ## run or continue what a release must pass; needs Java, but not root
	@MAKE='$(PART_MAKE)' TABLE=gate WHOLE_CHECK=1 test/long/run --first 'ci test-process' $(GATE_LANES)

# With the seeds that CI uses.
ci:
	env -u WEIR_SEED .ci/run

test-long: ## run or continue the long check, which needs root and Java; PARTS="A B" runs only some parts
	@test -n '$(PARTS)$(WEIR_SUITES)' || echo "other projects' suites do not run, because WEIR_SUITES is not set (go doc ./test/kafka/suites)"
	@MAKE='$(PART_MAKE)' ALL_PARTS='$(LANE_1) $(LANE_2) $(LANE_3) $(TIMED)' TABLE=after-$(LAST_RELEASE) \
	  WHOLE_CHECK=$(if $(PARTS),,1) TIMED_APART=$(if $(PARTS),,1) \
	  test/long/run $(if $(PARTS),'$(PARTS)',--last '$(TIMED)' '$(LANE_1)' '$(LANE_2)' '$(LANE_3)')

$(foreach name,$(filter-out $(ONLY_GO) $(ONLY_KAFKA),$(NAMES)),test-$(name) full-$(name)): interop-deps
$(ONLY_KAFKA:%=test-%) $(ONLY_KAFKA:%=full-%): kafka

# These report their progress and their measurements.
full-endurance full-overload: TEST := $(GO) test -count=1 -vet=off -v

$(NAMES:%=test-%): test-%:
	$(TEST) -timeout 120m $(filter %/$*,$(PACKAGES)) -skip '$(TIMED_LATER)'

$(NAMES:%=full-%): full-%:
	WEIR_FULL=1 $(TEST) -timeout 240m $(filter %/$*,$(PACKAGES)) -skip '$(TIMED_LATER)'

# The packages whose tests do more than in make test. The simulation has its own parts.
full-internal: kafka
	WEIR_FULL=1 $(TEST) -tags interop -timeout 60m $$(grep -rlE --include='*_test.go' \
	  '^//go:build interop|WEIR_FULL|testing\.Short|test/harness/test' $(UNITS:/...=) | xargs dirname | sort -u | grep -vx ./test/sim)

RANDOM_FAULTS := '^Test(FaultRounds|PowerCuts|.*WithRaceDetector)$$'
release-cluster: kafka
	$(TEST) -timeout 60m -parallel 4 ./test/process/cluster -skip $(RANDOM_FAULTS)'$(TIMED_LATER:%=|%)'
	WEIR_FULL=1 $(TEST) -timeout 60m ./test/process/cluster -run $(RANDOM_FAULTS)

# Kafka's tools are slow to start, so they run a sample of their scenarios, and only on Weir. full-interop runs all pairings.
release-interop: kafka
	$(TEST) -timeout 60m ./test/kafka/interop
	WEIR_FULL=1 $(TEST) -timeout 60m ./test/kafka/interop -run '^TestTools(OfClusters|OfStaticVoters)?$$/weir-on-kafka'

release-endurance: export WEIR_ENDURANCE_MINUTES ?= 30
release-endurance: full-endurance
release-overload: export WEIR_OVERLOAD_MINUTES ?= 4
release-overload: full-overload
release-fuzz: export WEIR_FUZZ_TIME ?= 2m
release-fuzz: full-fuzz

release-sim:
	$(SIM) -run 'TestSeeds$$' -seeds 1000
release-sim-mirror:
	$(SIM) -run 'TestMirrorSeeds$$' -seeds 200
release-mutations:
	$(SIM) -tags mutations -run 'TestMutations$$' -since $(LAST_RELEASE)

# Comes first among a target's prerequisites, because the builds and downloads take minutes.
needs-root:
	@unshare --net --mount true || \
	  { echo 'these tests create namespaces: run them as root, and give a container --privileged' >&2; exit 1; }

# Installs and runs the archive, rpm, image, samples and chart; needs root (go doc ./test/root/packaging).
test-packaging: needs-root build
	$(GO) -C packaging vet ./...
	WEIR_PACKAGING=1 WEIR_BIN='$(abspath $(BIN))' $(IN_NAMESPACES) ./test/root/packaging

# The deb under systemd and the images under Docker, in emulated machines; needs root (go doc ./test/root/deploy).
test-deploy: build
	WEIR_GUEST=1 WEIR_BIN='$(abspath $(BIN))' $(GO) test -count=1 -vet=off -v -timeout 90m -parallel 3 ./test/root/deploy -run '$(ONLY)'

# Tests in a network namespace build the last release, but cannot download its modules.
release-modules:
	@dir=$$(mktemp -d) && trap 'rm -rf "$$dir"' EXIT && \
	  git archive $(LAST_RELEASE) go.mod go.sum | tar -x -C "$$dir" && $(GO) -C "$$dir" mod download

# Groups and transactions after power cuts of ext4 on loop devices; needs root and the git history.
test-powercut: needs-root build kafka release-modules
	WEIR_BIN='$(abspath $(BIN))' $(IN_NAMESPACES) ./test/root/powercut

# Flink, Streams, Connect and librdkafka through routine work and crashes; needs root (go doc ./test/root/applications).
test-applications: needs-root release-modules build
	$(TEST) -timeout 30m ./test/root/applications -run '^TestInstall$$'
	WEIR_BIN='$(abspath $(BIN))' $(IN_NAMESPACES) -parallel 2 ./test/root/applications -run '$(ONLY)'

# Nodes in network namespaces that swap addresses under late DNS; needs root, iproute2 and nftables.
test-addresses: needs-root build
	WEIR_TIMED=1 WEIR_BIN='$(abspath $(BIN))' $(IN_NAMESPACES) -parallel 13 ./test/root/addresses

# No broker is called slow where none is sick; needs root (go doc ./test/root/slowness).
full-slowness: OVERLOAD := -overload 1h
test-slowness full-slowness: needs-root build
	WEIR_BIN='$(abspath $(BIN))' $(IN_NAMESPACES) ./test/root/slowness -run '/($(ONLY))' $(OVERLOAD)

# The Helm chart on Kubernetes' control plane; needs root (go doc ./test/root/kubernetes).
test-kubernetes: needs-root release-modules build interop-deps
	WEIR_BIN='$(abspath $(BIN))' $(IN_NAMESPACES) -parallel 4 ./test/root/kubernetes -skip '$(TIMED_LATER)'

# Clients on a cluster whose machines die, with prompts and behind HAProxy, and the printed settings beside trouble;
# needs root (go doc ./test/kafka/clients).
test-resume: needs-root build interop-deps
	WEIR_TIMED=1 WEIR_BIN='$(abspath $(BIN))' $(IN_NAMESPACES) ./test/kafka/clients \
	  -run '^Test(Resume|Printed)' $(RELEASES)

# Stock clients through the same days on this tree, the last release and Apache Kafka (go doc ./test/root/compare).
test-compare: needs-root $(if $(WEIR_BIN),,build) kafka release-modules ## compare with Apache Kafka under faults
	flock test/kafka $(GO) test -count=1 -vet=off -timeout 30m ./test/root/compare -run '^TestDownload$$' -download
	WEIR_BIN='$(call absolute,$(or $(WEIR_BIN),$(BIN)))' $(IN_NAMESPACES) ./test/root/compare -run '^TestCompare$$' \
	  -only '$(value ONLY)' $(COMPARE_FLAGS)

# Full ext4 and XFS file systems on loop devices; needs root and xfsprogs.
test-fulldisk: needs-root build kafka
	WEIR_BIN='$(abspath $(BIN))' $(IN_NAMESPACES) ./test/root/fulldisk

# Bad applications beside a bystander, on nodes with 512 MiB; needs root and xfsprogs (go doc ./test/root/badapps).
test-badapps: needs-root build
	WEIR_TIMED=1 WEIR_BIN='$(abspath $(BIN))' $(IN_NAMESPACES) ./test/root/badapps -run '/($(ONLY))'

# What the Kafka release KAFKA_VERSION has and Weir lacks; prints nothing if only documented differences remain.
kafka-diff:
	@$(PART_MAKE) -s --no-print-directory build && flock test/kafka "$$WEIR_ORACLE" install
	@KAFKA_FAST=1 $(GO) run ./test/lint/kafkadiff "$$WEIR_ORACLE" $(BIN)

# Fails if a client library has a newer release than the tested one; asks the package registries.
newest-clients:
	$(GO) test -count=1 -vet=off ./test/kafka/clients -run '^TestNewestReleases$$' -download

# Transactions of the librdkafka release that can hang when a coordinator dies (docs/use/clients.md).
newest-librdkafka: interop-deps
	$(TEST) ./test/kafka/clients -run '^TestConfluentTransactions$$' -newest-librdkafka

# The code that macOS uses instead of Linux's fast paths, with real nodes; needs ps.
portable:
	$(TEST) -short -tags portable ./internal/common/base/platform ./internal/common/base/vfs ./internal/node/network ./weirtest

race-faults:
	CGO_ENABLED=1 WEIR_SEEDS=5 $(IDLE) $(TEST) -short $(RACE) -timeout 120m ./test/sim
	CGO_ENABLED=1 WEIR_SEEDS=5 WEIR_INTEROP= $(TEST) $(RACE) -timeout 60m -run '$(SWEEPS)' $(CONCURRENT)
	CGO_ENABLED=1 $(TEST) -short $(RACE) -timeout 30m ./test/process/damage

# Each fuzz target for FUZZTIME: a number of inputs, or a duration such as 30s.
fuzz:
	@grep -roE --include='*_test.go' '^func Fuzz\w+' $(UNITS:/...=) | sort | while IFS=': ' read -r file _ name; do \
	  echo "== $$file $$name"; \
	  $(IDLE) $(GO) test -vet=off -run '^$$' -fuzz "^$$name\$$" -fuzztime $(FUZZTIME) -fuzzminimizetime 100x "$${file%/*}" || failed=1; \
	  test -z "$$failed"; done

# 2,000 seeds of a whole cluster, 10,000 of one node's journals, and 200 of the power-cut and scenario tests.
sim:
	WEIR_SEEDS=2000 $(SIM) -run 'TestSeeds$$'
	WEIR_SEEDS=10000 $(TEST) -timeout 60m -run TestJournalSimulation ./internal/node/storage/dirs
	WEIR_SEEDS=200 $(TEST) -timeout 60m -run 'PowerCut|Scenario|Random|Simulation' ./internal/...

# 10,000 seeds with tiered storage on a store that fails.
sim-tiered:
	$(SIM) -run 'TestSeeds$$' -only Tiered:true -seeds 160000

# 5,000 seeds with two clusters, of which one mirrors the other and takes over.
sim-mirror:
	$(SIM) -run 'TestMirrorSeeds$$' -seeds 5000

# 1,000 seeds of a cluster that spans sites, and loses one.
sim-sites:
	$(SIM) -run 'TestSeeds$$' -only Sites:a -seeds 16000

# Plants each bug of test/sim/mutations.txt, or those that match ONLY, and lets the simulation find it.
sim-mutations:
	$(SIM) -tags mutations -run 'TestMutations$$/($(or $(ONLY),.))'
