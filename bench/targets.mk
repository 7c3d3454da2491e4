# The benchmarks, and the tests that hold durations to limits. All need an idle machine. The Makefile includes this file.
.PHONY: bench bench-limits bench-groups bench-chart bench-console bench-registry bench-apply bench-add-broker bench-rebalance bench-rush bench-slow-syncs bench-top bench-plan bench-backup bench-backup-age bench-scale bench-faults bench-slow-machine bench-clients soak-detector bench-go

# make bench-faults bench-clients ROUNDS=10 repeats most faults more often.
RUNS = $(if $(ROUNDS),-runs '$(ROUNDS)')

# $(call publish,NAMES,COMMAND) runs a command that writes test/out/NAME-pauses.json, and puts these results into the manual and the
# READMEs. It does so also when a promise was missed, and then fails.
publish = rm -f $(1:%=test/out/%-pauses.json); $2 || failed=1; \
  cp $(1:%=test/out/%-pauses.json) bench/results/ || failed=1; \
  $(GO) test -count=1 -vet=off ./bench -run '^TestPage$$' -page && test -z "$$failed"

# make bench ONLY=latency,syncs BASELINE=FILE SYSTEM=weir ROUNDS=9 SET=KEY=VALUE SMALL=1 CAP=0.4 WARM=15m
bench: build $(if $(BASELINE)$(filter weir,$(SYSTEM)),,kafka) ## run the same loads on Weir and Apache Kafka (up to 100 minutes)
	@mkdir -p bin && $(GO) test -c -o bin/weir-bench ./bench
	@data=$$(mktemp -d) && trap 'rm -rf "$$data"' EXIT && trap 'exit 130' INT TERM HUP && cd bench && \
	  TMPDIR=$$data WEIR_BIN='$(abspath $(BIN))' $(if $(findstring site,$(ONLY)),WEIR_TIMED=1 WEIR_NAMESPACES=1 unshare --net --mount) \
	  ../bin/weir-bench -test.run '^TestBench$$' -test.v -test.timeout 240m -full \
	  -only '$(ONLY)' -system '$(SYSTEM)' -baseline '$(abspath $(BASELINE))' -set '$(SET)' \
	  $(if $(SMALL),-small='$(SMALL)') $(if $(ROUNDS),-rounds '$(ROUNDS)') \
	  $(if $(CAP),-cap '$(CAP)') $(if $(WARM),-warm '$(WARM)')

# These tests also run without their limits, in the other targets of their packages.
TIMED_NODES := ^TestThreeNodes$$/(C3|C5_unclean)|^Test(QuorumLeader.*|SecuredClusterFailsOver|Frozen.*FencedEarly|KilledAndBack)$$
TIMED_NODES := $(TIMED_NODES)|^Test(RestartedContainers.*|SlowFsyncs.*|CoordinatorFaults|Gaps|BitRot.*)$$
TIMED_NODES := $(TIMED_NODES)|^Test(StopUnderLoad|StopDuringLongPoll|StopDuringAFailover.*|LastNodeSees.*|BusyBrokerWaits.*)$$
TIMED_PAGES := ^Test(PagesAndIdleLoad|OverviewShowsKilledLeader|OverviewWithFrozenBroker)$$
TIMED_CHART := ^TestChart$$/(secured|addresses)
TIMED_TEST  := WEIR_TIMED=1 $(GO) test -count=1 -vet=off -v -timeout 60m -p 1 -parallel 1

# Failovers, stops, repairs and a conversion against their limits, and the pauses of clients after a kill beside Apache Kafka's.
bench-limits: export WEIR_BIN = $(abspath $(BIN))
bench-limits: build interop-deps
	WEIR_FULL=1 $(TIMED_TEST) ./test/process/damage -run '$(TIMED_NODES)' || failed=1; \
	$(TIMED_TEST) ./bench -run '^TestConversion$$' -conversion || failed=1; \
	$(call publish,kill,$(TIMED_TEST) ./test/process/cluster ./test/kafka/clients -run '$(TIMED_NODES)')

# The pauses of clients while the Helm chart is updated and scaled; needs what test-kubernetes needs.
bench-chart: release-modules build interop-deps
	WEIR_TIMED=1 WEIR_BIN='$(abspath $(BIN))' $(IN_NAMESPACES) -parallel 3 ./test/root/kubernetes -run '$(TIMED_CHART)'

# The loading of a large group, against Apache Kafka's.
bench-groups: kafka
	$(GO) test -count=1 -v -timeout 30m ./bench -run '^TestGroupLoad$$' -group-load

# The web console's pages with 10,000 partitions and 1,000 groups, its idle load, and how soon it shows a fault; needs Chromium and an idle machine.
bench-console: build
	WEIR_BIN='$(abspath $(BIN))' $(TIMED_TEST) ./test/browser/console -run '$(TIMED_PAGES)' -partitions 10000 -groups 1000

# The schema registry's failover, its loading of 100,000 schemas beside the last release's, and its lookups beside a bare HTTP server's.
bench-registry: build
	WEIR_TIMED=1 WEIR_BIN='$(abspath $(BIN))' $(GO) test -count=1 -vet=off -v ./bench -run '^TestRegistry' -registry

# The time and memory of weir apply for 5,000 unchanged topics and ACLs.
bench-apply: build
	WEIR_TIMED=1 WEIR_BIN='$(abspath $(BIN))' $(GO) test -count=1 -vet=off -v ./bench -run '^TestApplyUnchanged$$' -apply

# The bytes and time that a new broker needs for a tiered partition; needs 4 GB of disk. See docs/operate/balancing.md.
bench-add-broker: build
	WEIR_BIN='$(abspath $(BIN))' $(GO) test -count=1 -vet=off -v ./bench -run '^TestAddBroker$$' -add-broker

# How much of a rebalance is copied before a fourth broker carries most of its share of skewed traffic.
bench-rebalance: build
	WEIR_BIN='$(abspath $(BIN))' $(GO) test -count=1 -vet=off -v ./bench -run '^TestNewBrokerRelief$$' -rebalance

# weir top with 5,000 connections, and a neighbour's writes beside a loop, before and after the doctor's quota.
bench-top: export WEIR_BIN = $(abspath $(BIN))
bench-top: build
	WEIR_FULL=1 $(TIMED_TEST) ./test/process/quota ./test/long/fixes -run '^Test(TopWith5000Connections|QuotaProtectsTheNeighbourOfALoop)$$'

# The time of weir plan for 100,000 partitions, on few and on many brokers and zones.
bench-plan:
	$(TIMED_TEST) ./internal/ops/admin/sizing -run '^$$' -bench '^BenchmarkJudge$$' -benchtime 1x

# 6,000 TLS clients, or CLIENTS, connect at once to Weir and to Apache Kafka, beside an established producer.
bench-rush: build kafka
	WEIR_TIMED=1 WEIR_BIN='$(abspath $(BIN))' $(GO) test -count=1 -vet=off -v ./bench -run '^TestLoginRush$$' -rush $(or $(CLIENTS),6000)

# Small records over 1,000 partitions on disks with slow syncs, for ten minutes or FOR=30s.
bench-slow-syncs: build
	$(if $(SMALL),,WEIR_TIMED=1) WEIR_BIN='$(abspath $(BIN))' $(GO) test -count=1 -vet=off -v -timeout 0 ./bench -run '^TestSlowSyncs$$' \
	  -slow-syncs '$(or $(FOR),10m)' $(if $(SMALL),-small)

# Restores after 10,000 runs of a backup against those after one; needs 3 GB of memory.
bench-backup-age: build
	WEIR_BIN='$(abspath $(BIN))' $(GO) test -count=1 -vet=off -v -timeout 30m ./bench -run '^TestBackupAge$$' -backup $(if $(SMALL),-small)

# Backups and restores beside a plain consumer; needs kcat and 13 GB of disk. It updates docs/reference/performance.md, unless SMALL=1.
bench-backup: build
	WEIR_BIN='$(abspath $(BIN))' $(GO) test -count=1 -vet=off -v -timeout 30m ./bench -run '^TestBackup$$' -backup $(if $(SMALL),-small)
	$(if $(SMALL),,cp test/out/backup.json bench/results/ && $(GO) test -count=1 -vet=off ./bench -run '^TestPage$$' -page)

# Three controllers with 100 stand-in brokers; needs about 10 GB of memory. WEIR_BIN selects another binary.
# make bench-scale PARTITIONS=200000 PER_TOPIC=2 OUTAGE=1
bench-scale: $(if $(WEIR_BIN),,build)
	WEIR_BIN='$(abspath $(or $(WEIR_BIN),$(BIN)))' $(GO) test -count=1 -vet=off -v -timeout 60m ./bench -run '^TestScale$$' \
	  -scale-partitions $(or $(PARTITIONS),1000000) -scale-per-topic $(or $(PER_TOPIC),100) -scale-outage=$(or $(OUTAGE),0)

# Write gaps after silent faults, beside Apache Kafka's; needs root, iproute2, nftables and an idle machine.
# With more than two clusters at a time, Apache Kafka's nodes do not always start in time on two cores.
bench-faults: build kafka release-modules
	$(call publish,fault slow-disk slow-machine site,WEIR_TIMED=1 WEIR_BIN='$(abspath $(BIN))' $(IN_NAMESPACES) -parallel 2 ./bench \
	  -run '^Test(Faults|SlowDisk|SlowMachine|Sites|IdleCPU)$$' $(RUNS))

# Only the rows of bench-faults for a slow machine. ONLY selects rows, such as weir/far, and then nothing is published.
SLOW_MACHINE = WEIR_TIMED=1 WEIR_BIN='$(abspath $(BIN))' $(IN_NAMESPACES) ./bench -run '^TestSlowMachine$$/$(value ONLY)'
bench-slow-machine: build kafka
	$(if $(ONLY),$(SLOW_MACHINE),$(call publish,slow-machine,$(SLOW_MACHINE)))

# The pauses of client libraries when a machine dies: directly, behind HAProxy, and with short timeouts. It needs the same.
bench-clients: build interop-deps
	$(call publish,client short-timeout,WEIR_TIMED=1 WEIR_BIN='$(abspath $(BIN))' $(IN_NAMESPACES) ./test/kafka/clients \
	  -run '^Test(ClientPauses|DeadMachine)$$' $(RUNS))

# No failover under overload, pauses or delays; 90 minutes, and needs the same.
soak-detector: build
	$(IN_NAMESPACES) ./bench -run '^TestNoFalseAlarms$$'

# Benchmarks beside the code.
bench-go:
	$(GO) test -run '^$$' -bench . -benchmem ./internal/... ./weirtest
