# The targets need Go. build, lint, unit, demo and test run on any Linux, and the others need root and Debian 12.
# Each target installs its other dependencies.

GO       ?= go
BIN      := $(CURDIR)/bin
VERSION  ?= $(shell git describe --tags --always --dirty 2>/dev/null || echo dev)
LDFLAGS  := -s -w -X github.com/swarmdr/swarmdr/internal/cli.version=$(VERSION)
ENGINES  ?= /var/cache/swarmdr/engines
SERVERS  ?= /var/cache/swarmdr/servers
LINT     := $(BIN)/golangci-lint-2.15.0
NFPM     := $(BIN)/nfpm-2.45.2

# Where make setup installs the tests' dependencies.
RUN      := SWARMDR_ENGINES=$(ENGINES) SWARMDR_SERVERS=$(SERVERS)

# Keep temporary files in memory if there is enough space and programs may run from there.
# Otherwise dozens of dockerds wait for the disk.
TMPDIR   ?= $(shell grep -q '^[^ ]* /dev/shm [^ ]* [^ ]*noexec' /proc/mounts || df --output=avail --block-size=G /dev/shm 2>/dev/null | awk 'NR == 2 && $$1 + 0 >= 12 { print "/dev/shm" }')

export TMPDIR
export CGO_ENABLED = 0
# Tests must not request credentials from a cloud metadata service.
export AWS_EC2_METADATA_DISABLED = true

.PHONY: build packages demo unit test race losses e2e guest lint suite matrix matrix-only soak fuzz bench pgo setup clean

# grpcnotrace leaves out gRPC's debug pages, which swarmdr does not serve.
build:
	$(GO) build -trimpath -tags grpcnotrace -ldflags '$(LDFLAGS)' -o $(BIN)/swarmdr ./cmd/swarmdr

# dist/: deb, rpm and tar.gz for amd64 and arm64, with SBOMs and checksums. The
# same commit and the same Go give the same bytes.
packages: $(NFPM)
	rm -rf dist
	$(GO) run ./internal/dev/packaging/cmd --version '$(VERSION)' --epoch "$${SOURCE_DATE_EPOCH:-$$(git log -1 --format=%ct)}" --nfpm $(NFPM)

# nfpm runs as a separate program: as a library it would add forty modules. Later releases
# need modules that the Go module proxy does not have.
$(NFPM):
	GOBIN=$(BIN) $(GO) install github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.45.2
	mv $(BIN)/nfpm $@

# A demonstration on a real swarm: three autolocked managers, a
# backup, the loss of the quorum, the recovery. Where no swarm can run, it backs up a recorded manager.
demo: build
	@docs/demo.sh $(BIN)

# For make unit, e2e and matrix: ONLY selects tests by a regular expression, and IN selects packages.
ONLY ?= .
IN   ?= ./...
ALL_PACKAGES = $(filter ./...,$(IN))

# The tests that need no root, no Docker and no installed server, without those that take seconds. It installs nothing.
unit:
	SWARMDR_TIER=unit $(GO) test -vet=off -p 4 -run '$(ONLY)' $(if $(ALL_PACKAGES),$$($(GO) list ./... | grep -v /internal/dev/),$(IN))

# Each feature once: unit tests, command-line scripts, documents, and about
# twenty swarms, three at a time. make lint runs go vet.
test:
	@$(RUN) GO=$(GO) testfixtures/setup.sh engine test
	$(RUN) testfixtures/test.sh $(GO) test -vet=off -parallel 3 -timeout 60m ./...

# The packages that start goroutines and whose quick tests need no real dockerd, under
# the race detector. It needs cgo, so the first run compiles everything again. The
# detector distorts allocation counts, and slows scrypt and the long simulations down, so those tests are skipped.
RACE := ./internal/agent/... ./internal/ops/... ./internal/cluster/... \
	./internal/docker/lease ./internal/docker/portforward ./internal/docker/probe ./internal/report/notify ./internal/store/relay \
	./pkg/delta ./pkg/raftlog ./pkg/recover/... ./pkg/snapshot/...
race:
	@$(RUN) GO=$(GO) testfixtures/setup.sh test race
	$(RUN) CGO_ENABLED=1 $(GO) test -race -vet=off -timeout 20m -skip 'TestSimulation|TestPairsOfTroubles|Allocates|Passphrase|EncryptedIdentities' $(RACE)

# Three rows of TestLosses, on systemd hosts. The return of the old hosts is left to make e2e.
losses:
	@$(RUN) GO=$(GO) testfixtures/setup.sh engine test losses
	$(RUN) SWARMDR_TIER=e2e testfixtures/test.sh $(GO) test -vet=off -v -timeout 40m \
		-run 'TestLosses/(a_worker|two_managers|everything)' -skip 'TestLosses/./return' ./internal/dev/e2e/systemd

# The runner of make e2e and make matrix skips the tests that have passed on this tree. With SINCE=COMMIT, it also
# counts the results from that commit on. With AGAIN=1, it counts no earlier result.
RESULTS ?= $(or $(XDG_CACHE_HOME),$(HOME)/.cache)/swarmdr/results
SUITE    = exec $(BIN)/suite -go $(GO) -results '$(RESULTS)' -run '$(ONLY)' $(if $(SINCE),-since '$(SINCE)') $(if $(AGAIN),-again)
suite:
	$(GO) build -buildvcs=false -o $(BIN)/suite ./internal/dev/suite

# Every end-to-end test, or those that ONLY and IN select. The subject systemd runs first and alone, with up to three swarms.
# Then two subjects run at a time, with up to four swarms each.
# The subject data uses a current restic, and the rest uses Debian's. Then the quick tests of WITH_RESTIC run again with
# the other one, even after a failure.
DATA        := ./internal/dev/e2e/data
WITH_RESTIC := ./internal/ops/volume/... ./internal/store/volumes $(DATA)
e2e: suite setup $(NFPM)
	$(RUN) SWARMDR_TIER=e2e $(SUITE) -p 2 -parallel 4 -timeout 300m \
		-restic-dir $(SERVERS) -restic-packages '$(WITH_RESTIC)' -current-restic $(DATA) $(IN)

# On Debian's own kernel in QEMU: the pause and the priority of a backup, a drill under AppArmor and cgroup v2,
# data and a store on NFS and SMB, and requests through the routing mesh after two recoveries.
# Each subject gets a guest of its own. It is FOLDER[:TEST[/SUBTEST]], such as data:TestGuestNAS/outage.
SUBJECTS ?= systemd drills data data:TestGuestNAS data:TestGuestReadme recovery
guest: build
	@testfixtures/setup.sh guest
	set -e; for subject in $(SUBJECTS); do \
		$(GO) test -c -o $(BIN)/e2e.test ./internal/dev/e2e/$${subject%%:*}; \
		testfixtures/guest.sh $(BIN)/swarmdr $(BIN)/e2e.test $$(echo $$subject | cut -s -d: -f2); \
	done

# Every Docker Engine version and method, with and without autolock; kills at every step; packages for
# each architecture.
MATRIX = $(if $(ALL_PACKAGES),./internal/dev/e2e/... ./internal/dev/packaging,$(IN))
matrix: suite setup $(NFPM)
	$(RUN) SWARMDR_TIER=matrix $(SUITE) -p 1 -parallel 1 -timeout 600m $(MATRIX)

# The top-level tests that only make matrix has, each on one Docker Engine version.
matrix-only: ONLY = ^($(shell grep -rh -B1 'tier.Need(t, tier.Matrix)' internal/dev/e2e | sed -En 's/^func (Test\w+).*/\1/p' | paste -sd '|'))$$
matrix-only: suite setup
	$(RUN) SWARMDR_TIER=matrix SWARMDR_ONE_CASE=1 $(SUITE) -p 1 -parallel 2 -timeout 600m $(MATRIX)

soak: build setup
	SWARMDR_TIER=soak $(GO) test -count=1 -timeout 600m -run TestSimulation ./internal/dev/sim ./internal/agent/autopilot
	$(RUN) SWARMDR_TIER=soak $(GO) test -count=1 -timeout 600m -v -run 'TestHot|TestDataLoss|TestRecordedPointsInTime|TestSoakAgents|TestVerdictUnderFaults|TestAutopilotUnderFaults|TestDayOfSchedules|TestQuiet' ./internal/dev/e2e/...
	SWARMDR_TIER=soak $(GO) test -count=1 -timeout 120m -v -run TestCostOfHistory ./internal/ops/volume/backup

# The benchmarks of docs/performance.md, for benchstat. They need 5 GB in /var/tmp: in memory, a sync
# would cost nothing.
PAIRS ?= 5
bench: TMPDIR = /var/tmp
bench: build setup
	$(GO) test -run '^$$' -bench . -benchtime $(PAIRS)x -timeout 0 ./internal/dev/bench
	$(GO) test -run '^$$' -bench . ./internal/report/web

# The profile for profile-guided optimization: cmd/swarmdr/default.pgo.
pgo:
	$(GO) test -run '^$$' -bench 'Verify$$|State$$' -benchtime 5x -cpuprofile $(BIN)/verify.prof -o $(BIN)/bench.test ./internal/dev/bench
	$(GO) test -run '^$$' -bench 'Show$$' -benchtime 8x -cpuprofile $(BIN)/show.prof -o $(BIN)/cli.test ./internal/cli
	$(GO) tool pprof -proto $(BIN)/show.prof $(BIN)/verify.prof > cmd/swarmdr/default.pgo

FUZZTIME ?= 60s
fuzz:
	@for pkg in $$($(GO) list ./...); do \
		for f in $$($(GO) test -list '^Fuzz' $$pkg | grep ^Fuzz); do \
			echo "== $$pkg $$f"; $(GO) test -run '^$$' -fuzz "^$$f$$" -fuzztime $(FUZZTIME) -fuzzminimizetime 10x $$pkg || exit 1; \
		done; \
	done

lint: $(LINT)
	$(LINT) run ./...

$(LINT):
	GOBIN=$(BIN) $(GO) install github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.15.0
	mv $(BIN)/golangci-lint $@

# The dependencies of all tests: Debian packages, other Docker Engine versions, S3 servers.
setup:
	@$(RUN) GO=$(GO) testfixtures/setup.sh engine test losses e2e

clean:
	rm -rf $(BIN) dist
