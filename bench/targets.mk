# The benchmarks, and the tests that hold durations to limits. All need an idle machine. The Makefile includes this file.
.PHONY: bench bench-limits bench-console bench-registry bench-backup bench-scale bench-faults bench-clients soak-detector bench-go

# make bench ONLY=java,durable BASELINE=FILE SYSTEM=weir ROUNDS=9 SET=KEY=VALUE SMALL=1
bench: build $(if $(BASELINE)$(filter weir,$(SYSTEM)),,kafka) ## run the same loads on Weir and Apache Kafka (about 35 minutes)
	@mkdir -p bin && $(GO) test -c -o bin/weir-bench ./bench
	@data=$$(mktemp -d) && trap 'rm -rf "$$data"' EXIT && trap 'exit 130' INT TERM HUP && cd bench && \
	  TMPDIR=$$data WEIR_BIN='$(abspath $(BIN))' $(if $(findstring site,$(ONLY)),WEIR_NAMESPACES=1 unshare --net --mount) \
	  ../bin/weir-bench -test.run '^TestBench$$' -test.v -test.timeout 120m -full \
	  -only '$(ONLY)' -system '$(SYSTEM)' -baseline '$(abspath $(BASELINE))' -set '$(SET)' \
	  $(if $(SMALL),-small='$(SMALL)') $(if $(ROUNDS),-rounds '$(ROUNDS)')

# Failover and stop times against their promised values, and a group's load against Apache Kafka's; wants an idle machine.
bench-limits: interop-deps
	WEIR_TIMED=1 $(GO) test -count=1 -v -timeout 60m -p 1 -parallel 1 ./test/process/cluster ./test/kafka/clients \
	  -run '^TestThreeNodes$$/(C3|C5_unclean)|^Test(QuorumLeader.*|SecuredClusterFailsOver|Frozen.*|RestartedContainers.*|SlowFsyncs.*|KilledAndBack|CoordinatorFaults|StopUnderLoad|StopDuringLongPoll|Gaps)$$'
	WEIR_TIMED=1 WEIR_FULL=1 $(GO) test -count=1 -v ./test/process/damage -run '^TestBitRot$$'
	WEIR_TIMED=1 $(GO) test -count=1 -v ./bench -run '^TestConversion$$' -conversion
	WEIR_TIMED=1 $(GO) test -count=1 -v ./test/browser/console -run '^TestOverviewShowsKilledLeader$$'
	$(GO) test -count=1 -v -timeout 30m ./bench -run '^TestGroupLoad$$' -group-load

# The web console's pages with 10,000 partitions and 1,000 groups, and its idle load; needs Chromium and an idle machine.
bench-console: build
	WEIR_TIMED=1 WEIR_BIN='$(abspath $(BIN))' $(GO) test -count=1 -v -timeout 30m ./test/browser/console -run '^TestPagesAndIdleLoad$$' -partitions 10000 -groups 1000

# The schema registry's failover, its loading of 100,000 schemas, and its lookups beside a bare HTTP server's.
bench-registry: build
	WEIR_TIMED=1 WEIR_BIN='$(abspath $(BIN))' $(GO) test -count=1 -vet=off -v ./bench -run '^TestRegistry' -registry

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
bench-faults: interop-deps
	$(IN_NAMESPACES) -parallel 2 ./bench -run '^Test(Faults|SlowDisk|IdleCPU)$$'
	$(IN_NAMESPACES) ./test/kafka/clients -run '^TestDeadMachine$$'

# The pauses of seven client libraries, directly and behind HAProxy. It needs the same, and updates docs/reference/pauses.md.
bench-clients: build interop-deps
	WEIR_BIN='$(abspath $(BIN))' $(IN_NAMESPACES) ./test/kafka/clients -run '^TestClientPauses$$'
	cp test/out/client-pauses.json bench/results/
	$(GO) test -count=1 -vet=off ./bench -run '^TestPage$$' -page

# No failover under overload, pauses or delays; 90 minutes, and needs the same.
soak-detector: build
	$(IN_NAMESPACES) ./bench -run '^TestNoFalseAlarms$$'

# Benchmarks beside the code.
bench-go:
	$(GO) test -run '^$$' -bench . -benchmem ./internal/... ./weirtest
