# `make help` lists the main targets, and docs/internals/hacking.md explains them.
GO      ?= go
BIN     := bin/weir
VERSION := $(shell sh packaging/version)
LDFLAGS := -s -w -X main.version=$(VERSION)
GOLANGCI_LINT ?= golangci-lint
PREFIX  ?= /usr/local
TARGETS ?= linux/amd64 linux/arm64 darwin/arm64

# Not every shell expands the tilde in PREFIX=~/.local.
prefix  := $(patsubst ~/%,$(HOME)/%,$(PREFIX))
DEST    := $(DESTDIR)$(prefix)
SAMPLES := $(notdir $(wildcard packaging/config/*.properties))
# Where each shell looks for its completion script, below share/.
COMPLETIONS := bash:bash-completion/completions/weir zsh:zsh/site-functions/_weir fish:fish/vendor_completions.d/weir.fish

# Every target compiles with the same flags, so that all share one build cache. No binary here keeps debug information, and
# the compiler is faster when it collects garbage less often.
export CGO_ENABLED := 0
export GOFLAGS += -trimpath -gcflags=all=-dwarf=false '-toolexec=env GOGC=400 GOMEMLIMIT=1GiB'
# Unlike abspath, this allows spaces.
absolute = $(if $(filter-out /%,$(firstword $1)),$(CURDIR)/)$1
override WEIR_ORACLE := $(call absolute,$(or $(WEIR_ORACLE),test/kafka/run))
export WEIR_ORACLE
# Tests that need an outside program fail without it, unless their target passes -short. A plain go test skips them.
export WEIR_INTEROP := 1

# go test, ending with every skipped test and its reason. `make lint` does the vetting.
CACHED_TEST := $(GO) tool -modfile=test/harness/tools.mod gotestsum --format pkgname --format-hide-empty-pkg -- -vet=off
# Go's test cache does not notice when another program, such as Java, changes.
TEST := $(CACHED_TEST) -count=1
# Links, routes and mounts of these tests end with the test process.
IN_NAMESPACES := WEIR_NAMESPACES=1 $(GO) test -exec 'unshare --net --mount' -count=1 -vet=off -v -timeout 180m
UNITS := ./cmd/... ./internal/... ./weirtest ./test/lint/... ./test/sim
PKG   := ./test/quick $(UNITS) ./test/harness/load
# Many tests wait, so more of them run at a time than there are cores.
JOBS  ?= $(shell expr $$(getconf _NPROCESSORS_ONLN) + 2)
TAGS  := interop,mutations

.PHONY: build help run install uninstall dist test-server test test-process test-nodes test-sweeps test-seeds lint race kafka interop-deps interop-short generate clean
.NOTPARALLEL:

build: ## build the static binary bin/weir
	@test -e $(BIN) || echo 'Compiling Weir. The first build takes two to four minutes on two cores.' >&2
	$(GO) build -ldflags '$(LDFLAGS)' -o $(BIN) ./cmd/weir

help:
	@awk -F ':.* ## ' '/^[a-z-]+:.* ## / { printf "make %-13s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)
	@echo 'Run .ci/run before you send a change. docs/internals/hacking.md has the other targets.'

run: build ## run a node on 127.0.0.1:9092, with its data in ./weir-data
	$(BIN) server

# Under sudo, Go is often not in PATH. The binary of an earlier `make` is installed then.
install: $(if $(shell command -v $(GO)),build) ## install the binary, samples, man pages and completions below PREFIX
	@test -x $(BIN) || { echo 'there is no $(BIN), and $(GO) is not in PATH: run make first'; exit 1; }
	umask 022 && mkdir -p "$(DEST)/bin" "$(DEST)/share/weir/config" "$(DEST)/lib/systemd/system"
	install -m 755 $(BIN) "$(DEST)/bin/weir"
	install -m 644 LICENSE NOTICE "$(DEST)/share/weir"
	install -m 644 $(SAMPLES:%=packaging/config/%) "$(DEST)/share/weir/config"
	umask 022 && sed 's|=/usr/bin/weir |="$(prefix)/bin/weir" |' packaging/systemd/weir.service > "$(DEST)/lib/systemd/system/weir.service"
	umask 022 && $(BIN) man-pages "$(DEST)/share/man/man1"
	umask 022 && for c in $(COMPLETIONS); do f="$(DEST)/share/$${c#*:}"; mkdir -p "$${f%/*}" && $(BIN) completion $${c%:*} > "$$f" || exit; done

# Removes only what install wrote.
uninstall:
	rm -f "$(DEST)/bin/weir" "$(DEST)/lib/systemd/system/weir.service" $(foreach f,LICENSE NOTICE $(SAMPLES:%=config/%),"$(DEST)/share/weir/$(f)")
	rm -f "$(DEST)/share/man/man1/weir.1" "$(DEST)/share/man/man1/"weir-*.1
	for c in $(COMPLETIONS); do rm -f "$(DEST)/share/$${c#*:}"; done
	@for d in "$(DEST)/share/weir/config" "$(DEST)/share/weir"; do test ! -d "$$d" || test -n "$$(ls -A "$$d")" || rmdir "$$d"; done

# Archives, deb, rpm, container images and checksums for TARGETS, in dist/.
dist: build
	rm -rf dist
	$(GO) -C packaging run . -version '$(VERSION)' -weir '$(abspath $(BIN))' $(if $(MAINTAINER),-maintainer '$(MAINTAINER)') $(TARGETS)

# test/harness/testnode runs the same command, and then finds the binary up to date.
test-server:
	$(GO) build -buildvcs=false -tags faults -ldflags=-w -o bin/weir-under-test ./cmd/weir

# Most unit tests have tiny heaps, and would spend up to half of their time in the garbage collector.
test test-sweeps: export GOGC ?= 400
test: $(if $(filter file,$(origin PKG)),test-server) ## run the unit tests, a short simulation and a failover; PKG=./internal/node/storage runs one package
	$(CACHED_TEST) -short -p $(JOBS) -parallel 4 $(PKG)

test-process: test-nodes test-sweeps test-seeds ## run the other tests that need only Go: real nodes, and more seeds
test-process: SHORT :=
test-process test-sweeps: export WEIR_INTEROP :=

# By itself, as in CI, this target leaves out the slow tests. The longest packages begin first.
SHORT := -short
NODE_TESTS := ./test/process/cluster ./test/kafka/interop ./test/process/wire ./bench ./test/process/... \
	./test/kafka/... ./test/harness/testnode ./test/long/... ./test/root/packaging ./test/root/compare
test-nodes: test-server
	$(TEST) $(SHORT) -timeout 40m -p 3 -parallel 6 $(NODE_TESTS)

# The unit tests of which `make test` runs only a sample.
test-sweeps:
	$(CACHED_TEST) -timeout 60m -skip '^Test(Mirror)?Seeds$$' \
	  $$(grep -rlE --include='*_test.go' 'testseed\.Scale|SkipIfShort' $(UNITS:/...=) | xargs dirname | sort -u)

# With -v, the simulation prints how many seeds of each kind it ran.
test-seeds:
	$(GO) test -vet=off -timeout 60m -v -run 'Seeds$$' ./test/sim

# Beyond its limit on renames, git shows moved files as new, and the linter would check old code.
FOLLOW_RENAMES := n=$${GIT_CONFIG_COUNT:-0}; env GIT_CONFIG_COUNT=$$((n + 1)) GIT_CONFIG_KEY_$$n=diff.renameLimit GIT_CONFIG_VALUE_$$n=0

# The linters judge the lines that have changed since the commit at which each began to apply.
# For the length of lines, that is the last move of the folders: across it, git takes much-changed old files for new.
lint: ## check the formatting, and run go vet and golangci-lint
	@files=$$($$($(GO) env GOROOT)/bin/gofmt -l cmd internal weirtest test bench packaging) && test -z "$$files" || { echo run: gofmt -w $$files; exit 1; }
	$(GO) vet -tags $(TAGS) ./...
	@command -v $(GOLANGCI_LINT) >/dev/null || { echo "install golangci-lint $$(sed -n 's/^lint_version=//p' .ci/run)"; exit 1; }
	@test "$$(git rev-parse --is-shallow-repository)" = false || { echo 'lint needs the whole history: git fetch --unshallow'; exit 1; }
	$(FOLLOW_RENAMES) $(GOLANGCI_LINT) run --build-tags $(TAGS) --new-from-rev c9d7cba6 ./...
	$(FOLLOW_RENAMES) $(GOLANGCI_LINT) run --build-tags $(TAGS),faults --enable-only lll --new-from-rev ed1c74f9 ./...

# Every package that starts goroutines, under the race detector; needs a C compiler.
# Large records, the simulation and the SWEEPS take minutes there. The part race-faults of the release check has the last two.
CONCURRENT = $$(grep -rlE --include='*.go' '^\s*go \w|\.(Go|AfterFunc)\(' ./cmd ./internal ./weirtest | xargs dirname | sort -u)
# The ZooKeeper client library races with itself when a new session sets a watch, so its own code is not checked.
RACE := -race '-gcflags=github.com/go-zookeeper/zk=-race=false -dwarf=false'
# Unchecked code would call allocators that do not tell the detector about reused memory, which then reports false races.
race race-faults: export GOEXPERIMENT := nosizespecializedmalloc
# These tests repeat one scenario for each bit, write, seed, setting or tick. `make test` runs them without the detector.
SWEEPS := PowerCut|FlippedB|CrashAtEvery|NodeOfAnotherHistory|EmptyVoters|ManyAppends|Restarted.*Clock
SWEEPS := $(SWEEPS)|EqualsFullRecovery|ResumeIsRecovery|ResumeTornTail|LongSearch|HolesStopOnly|LargeFencing
SWEEPS := $(SWEEPS)|DynamicKeysTakeEffect|NoSettingDeletes|MovesOfEveryOrigin|AllOriginsGive|UntilAgreesWithAModel
SWEEPS := $(SWEEPS)|WaitingVoterSays|StartsWithAWrongClock|SwappedAddresses|RetryIsRecognizedBehind|DamagedIndexOfAClosed
SWEEPS := $(SWEEPS)|NoOldCopyLeaves|InterruptedRewrite|TestSchemas/a_crowd
# Go's test cache leaves out the packages that a change cannot affect.
race:
	CGO_ENABLED=1 WEIR_SEEDS=5 $(CACHED_TEST) -p $(JOBS) -short $(RACE) -skip '^TestLargeRecord|$(SWEEPS)' $(CONCURRENT)

# Downloads Apache Kafka; needs Java 25 and Maven. The lock is for parts of the release check that begin together.
kafka:
	@flock test/kafka sh -c '"$$WEIR_ORACLE" install && "$$WEIR_ORACLE" fast' || \
	  { echo 'the Kafka runner $(WEIR_ORACLE) (WEIR_ORACLE) failed; the default, test/kafka/run, needs Java 25, Maven and unzip'; exit 1; }

# Also downloads the client libraries and older Kafka releases.
interop-deps: kafka
	flock test/kafka $(GO) test -count=1 -vet=off -timeout 30m ./test/kafka/clients -run '^TestDownload$$' -download $(RELEASES)

# The comparisons with Apache Kafka that do not depend on other projects' timing; needs kcat.
SHORT_INTEROP := JavaProducer|KcatLines|KcatKeysAndHeaders|ClientLoginsShort|(Tour|Concepts|FirstCluster|SecuredCluster)Page
interop-short: kafka
	$(TEST) -tags interop -run Interop ./internal/common/protocol/records
	$(TEST) ./test/kafka/migration ./test/kafka/interop ./test/process/security ./test/kafka/clients \
	  -run '^TestToolsOfStaticVoters$$/kafka-on-weir|^TestDataDirectory$$/from_Weir|^Test($(SHORT_INTEROP))$$'

include test/long/targets.mk bench/targets.mk

generate: ## regenerate code and the references of keys, commands and APIs
	$(GO) generate ./internal/... ./cmd/... ./test/lint/...

clean:
	rm -rf bin dist test/out
