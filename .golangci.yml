version: "2"

linters:
  default: none
  enable:
    - depguard
    - errcheck
    - errorlint
    - gochecknoinits
    - govet
    - importas
    - ineffassign
    - misspell
    - nilerr
    - nolintlint
    - predeclared
    - staticcheck
    - unconvert
    - unparam
    - unused
    - usestdlibvars
  settings:
    errcheck:
      exclude-functions:
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
        # A close after reading, or on the way out of an error, has nothing left to say.
        - (*os.File).Close
        - (io.Closer).Close
        - (io.ReadCloser).Close
        - (io/fs.File).Close
        - (*github.com/swarmdr/swarmdr/internal/docker/engine.Client).Close
        - (*github.com/swarmdr/swarmdr/pkg/snapshot.Opened).Close
        - (*github.com/swarmdr/swarmdr/internal/store/pitr.Opened).Close
    errorlint:
      errorf: false # a wrapped cause is a promise: %w only where a caller may branch on it
    importas:
      no-unaliased: true
      alias:
        - pkg: github.com/swarmdr/swarmdr/pkg/recover
          alias: recovery
    nolintlint:
      require-explanation: true
      require-specific: true
    staticcheck:
      checks: [all, "-QF*", -ST1000, -ST1003, -ST1016, -ST1020, -ST1021, -ST1022]
    predeclared:
      ignore:
        - recover
    # The layers. A package imports only what stands below it:
    #   cli > agent > engine, store > recover > snapshot > raftlog, unlock > durable
    #   cli > setup > engine, store, swarmdir; cli > logview > swarmdir, terminal
    # internal/docker/lab stands beside engine and is known to cli and tests alone.
    depguard:
      rules:
        cobra:
          files: ["!**/internal/cli/**", "!**/internal/dev/packaging/**"]
          deny:
            - pkg: github.com/spf13
              desc: the command line is internal/cli's alone; packaging writes its man pages
        cli:
          files: ["!**/cmd/**", "!**/internal/cli/**", "!**/internal/dev/packaging/*_test.go"]
          deny:
            - pkg: github.com/swarmdr/swarmdr/internal/cli
              desc: nothing is above the command line but main
        terminal:
          list-mode: lax
          files: ["**/internal/sys/terminal/**", "!$test"]
          allow:
            - github.com/swarmdr/swarmdr/internal/sys/sanitize
          deny:
            - pkg: github.com/swarmdr/swarmdr
              desc: the terminal knows nothing of swarms
        setup:
          files: ["**/internal/host/**", "!$test"]
          deny:
            - pkg: github.com/swarmdr/swarmdr/internal/agent
              desc: it opens what a command or an agent works with
            - pkg: github.com/swarmdr/swarmdr/internal/sys/terminal
              desc: it prints nothing
            - pkg: github.com/swarmdr/swarmdr/pkg/recover
              desc: it knows no recovery
        views:
          files: ["**/internal/report/logview/**", "**/internal/docker/swarmdir/**", "!$test"]
          deny:
            - pkg: github.com/swarmdr/swarmdr/internal/docker/engine
              desc: they read files, and ask no engine
            - pkg: github.com/swarmdr/swarmdr/internal/store
              desc: the command line opens snapshots
            - pkg: github.com/swarmdr/swarmdr/internal/config
              desc: the command line hands in what was configured
            - pkg: github.com/swarmdr/swarmdr/pkg/recover
              desc: they know no recovery
        keys-and-log:
          list-mode: lax
          files: ["**/pkg/raftlog/**", "**/pkg/unlock/**", "!$test"]
          allow:
            - github.com/swarmdr/swarmdr/pkg/raftlog/internal
            - github.com/swarmdr/swarmdr/pkg/unlock/internal
            - github.com/swarmdr/swarmdr/internal/sys/agekey
            - github.com/swarmdr/swarmdr/internal/sys/textfile
          deny:
            - pkg: github.com/swarmdr/swarmdr
              desc: raftlog and unlock import nothing of ours but the parsers of key files; the caller hands the log a decrypter
        snapshot:
          files: ["**/pkg/snapshot/**", "**/pkg/delta/**", "**/internal/store/pitr/**", "!$test"]
          deny:
            - pkg: github.com/swarmdr/swarmdr/pkg/recover
              desc: a snapshot knows nothing of recoveries
            - pkg: github.com/swarmdr/swarmdr/internal/docker/engine
              desc: the engine is handed in by its interface
            - pkg: github.com/swarmdr/swarmdr/internal/store
              desc: stores implement snapshot.Store
        recover:
          files: ["**/pkg/recover/**", "!$test"]
          deny:
            - pkg: github.com/swarmdr/swarmdr/internal/docker/engine
              desc: the engine is handed in by its interface
            - pkg: github.com/swarmdr/swarmdr/internal/store
              desc: stores are handed in
            - pkg: github.com/swarmdr/swarmdr/internal/docker/lab
              desc: labs are for cli and tests
        engine:
          files: ["**/internal/docker/engine/**", "!$test"]
          deny:
            - pkg: github.com/swarmdr/swarmdr/internal/store
              desc: the engine knows no stores
            - pkg: github.com/swarmdr/swarmdr/internal/docker/lab
              desc: labs are for cli and tests
            - pkg: github.com/swarmdr/swarmdr/internal/config
              desc: the command line hands in what was configured
        store:
          files: ["**/internal/store/**"]
          deny:
            - pkg: github.com/swarmdr/swarmdr/internal/docker/engine
              desc: stores know no engine
            - pkg: github.com/swarmdr/swarmdr/pkg/recover
              desc: stores know no recovery
        fleet:
          files: ["**/internal/cluster/rpc/**", "!$test"]
          deny:
            - pkg: github.com/swarmdr/swarmdr/internal/store
              desc: what agents tell each other is in no store
        labs:
          files: ["**/internal/agent/**", "**/internal/cluster/rpc/**", "**/internal/docker/lease/**", "**/internal/ops/backup/*.go", "!$test"]
          deny:
            - pkg: github.com/swarmdr/swarmdr/internal/docker/lab
              desc: labs are for cli and tests
        quorum:
          files: ["**/internal/rules/quorum/*.go", "!$test"]
          deny:
            - pkg: net
              desc: quorum is pure; package probe does the network
            - pkg: os
              desc: quorum is pure
            - pkg: log
              desc: quorum is pure
        autopilot:
          files: ["**/internal/rules/membership/*.go", "!$test"]
          deny:
            - pkg: os
              desc: the decision is pure; packages pilot and standby act
            - pkg: github.com/swarmdr/swarmdr/internal/docker/engine
              desc: the decision is pure; packages pilot and standby act
        bottom:
          list-mode: lax
          files: ["**/internal/sys/durable/**", "**/internal/config/**", "**/internal/sys/textfile/**", "**/internal/sys/agekey/**", "!$test"]
          allow:
            - github.com/swarmdr/swarmdr/internal/sys/await
            - github.com/swarmdr/swarmdr/internal/sys/textfile
            - github.com/swarmdr/swarmdr/internal/sys/textfile
          deny:
            - pkg: github.com/swarmdr/swarmdr
              desc: the lowest layer imports nothing of ours but what waits and reads files
        generator:
          files: ["!$test", "!**/testfixtures/**"]
          deny:
            - pkg: github.com/swarmdr/swarmdr/internal/dev/test/swarmgen
              desc: for tests alone
            - pkg: github.com/swarmdr/swarmdr/internal/dev/test/scenario
              desc: for tests alone
        tests:
          files: ["!$test", "!**/labtest/**", "!**/s3test/**"]
          deny:
            - pkg: github.com/swarmdr/swarmdr/internal/dev/test/tier
              desc: for tests alone
        swarmkit:
          files: ["!$test", "!**/internal/dev/test/swarmgen/**", "!**/testfixtures/**"]
          deny:
            - pkg: github.com/moby/swarmkit/v2/manager
              desc: opens logs read-write and can change the evidence; a test's oracle at most
            - pkg: github.com/moby/swarmkit/v2/ca$
              desc: renames and removes files when it reads
        minio:
          files: ["!**/internal/store/s3/**", "!**/s3test/**", "!$test"]
          deny:
            - pkg: github.com/minio
              desc: S3 is internal/store/s3's alone
        agent:
          files: ["!**/internal/agent/**", "!**/internal/cli/**", "!$test"]
          deny:
            - pkg: github.com/swarmdr/swarmdr/internal/agent
              desc: nothing is above the agent but the command line
        words:
          files: ["**/internal/report/metrics/**", "**/internal/report/web/**", "**/internal/report/notify/**", "**/internal/agent/schedule/**", "!$test"]
          deny:
            - pkg: github.com/swarmdr/swarmdr/internal/docker/engine
              desc: they tell what a health.Report says, and ask nobody
            - pkg: github.com/swarmdr/swarmdr/internal/store
              desc: they tell what a health.Report says, and ask nobody
            - pkg: github.com/swarmdr/swarmdr/pkg
              desc: they tell what a health.Report says, and ask nobody
        prometheus:
          files: ["!**/internal/report/metrics/**", "!$test"]
          deny:
            - pkg: github.com/prometheus
              desc: metrics are internal/report/metrics's alone
        shoutrrr:
          files: ["!**/internal/report/notify/**", "!$test"]
          deny:
            - pkg: github.com/nicholas-fedor/shoutrrr
              desc: notifications are internal/report/notify's alone
        cron:
          files: ["!**/internal/agent/schedule/**", "!$test"]
          deny:
            - pkg: github.com/robfig/cron
              desc: cron lines are internal/agent/schedule's alone
        pkg-logs:
          files: ["**/pkg/**", "!$test"]
          deny:
            - pkg: log
              desc: pkg/ prints nothing
            - pkg: log/slog
              desc: pkg/ prints nothing
            - pkg: flag
              desc: pkg/ reads no flag
  exclusions:
    rules:
      - path: _test\.go
        linters: [errcheck] # clean-ups; what a test asserts on is assigned

formatters:
  enable:
    - gofmt
