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
        # An error from a close after reading, or on an error path, adds no information.
        - (*os.File).Close
        - github.com/swarmdr/swarmdr/internal/sys/durable.Unlock
        - (github.com/swarmdr/swarmdr/internal/sys/terminal.ErrorFile).Close
        - (io.Closer).Close
        - (io.ReadCloser).Close
        - (io/fs.File).Close
        - (*github.com/swarmdr/swarmdr/internal/docker/engine.Client).Close
        - (*github.com/swarmdr/swarmdr/pkg/snapshot.Opened).Close
        - (*github.com/swarmdr/swarmdr/internal/store/pitr.Opened).Close
    errorlint:
      errorf: false # a wrapped error is part of the API: use %w only where a caller may branch on it
    importas:
      no-unaliased: true
      alias:
        - pkg: github.com/swarmdr/swarmdr/pkg/recover
          alias: recovery
        - pkg: github.com/swarmdr/swarmdr/internal/ops/volume/backup
          alias: volumebackup
        - pkg: github.com/swarmdr/swarmdr/internal/ops/volume/restore
          alias: volumerestore
    misspell:
      ignore-rules: [exportfs] # a program
    nolintlint:
      require-explanation: true
      require-specific: true
    staticcheck:
      checks: [all, "-QF*", -ST1000, -ST1003, -ST1016, -ST1020, -ST1021, -ST1022]
    predeclared:
      ignore:
        - recover
    # One rule for each layer; docs/architecture.md shows them. Tests may import any layer.
    depguard:
      rules:
        cli:
          files: ["**/internal/cli/**", "**/cmd/swarmdr/**", "**/docs/**", "**/schedules/**", "!$test"]
          deny:
            - pkg: github.com/swarmdr/swarmdr/internal/dev
              desc: internal/dev is not part of the binary
        agent:
          list-mode: lax
          files: ["**/internal/agent/**", "!$test"]
          allow:
            - github.com/swarmdr/swarmdr/internal/agent
            - github.com/swarmdr/swarmdr/internal/ops
            - github.com/swarmdr/swarmdr/internal/report
            - github.com/swarmdr/swarmdr/internal/cluster
            - github.com/swarmdr/swarmdr/internal/host
            - github.com/swarmdr/swarmdr/internal/docker
            - github.com/swarmdr/swarmdr/internal/store
            - github.com/swarmdr/swarmdr/pkg
            - github.com/swarmdr/swarmdr/internal/rules
            - github.com/swarmdr/swarmdr/internal/config
            - github.com/swarmdr/swarmdr/internal/sys
          deny:
            - pkg: github.com/swarmdr/swarmdr
              desc: only the command line is above the agent
        ops:
          list-mode: lax
          files: ["**/internal/ops/**", "!$test"]
          allow:
            - github.com/swarmdr/swarmdr/internal/ops
            - github.com/swarmdr/swarmdr/internal/cluster
            - github.com/swarmdr/swarmdr/internal/host
            - github.com/swarmdr/swarmdr/internal/docker
            - github.com/swarmdr/swarmdr/internal/store
            - github.com/swarmdr/swarmdr/pkg
            - github.com/swarmdr/swarmdr/internal/rules
            - github.com/swarmdr/swarmdr/internal/config
            - github.com/swarmdr/swarmdr/internal/sys
            - github.com/swarmdr/swarmdr/schedules
          deny:
            - pkg: github.com/swarmdr/swarmdr
              desc: a procedure knows neither who runs it nor how its result is shown
        audit:
          files: ["**/internal/ops/volume/audit/**", "!$test"]
          deny:
            - pkg: github.com/swarmdr/swarmdr/pkg/recover
              desc: the audit does not believe the planner
            - pkg: github.com/swarmdr/swarmdr/internal/ops/volume/restore
              desc: the audit does not believe the planner
        report:
          list-mode: lax
          files: ["**/internal/report/**", "!$test"]
          allow:
            - github.com/swarmdr/swarmdr/internal/report
            - github.com/swarmdr/swarmdr/internal/cluster
            - github.com/swarmdr/swarmdr/internal/host
            - github.com/swarmdr/swarmdr/internal/docker
            - github.com/swarmdr/swarmdr/internal/store
            - github.com/swarmdr/swarmdr/pkg
            - github.com/swarmdr/swarmdr/internal/rules
            - github.com/swarmdr/swarmdr/internal/config
            - github.com/swarmdr/swarmdr/internal/sys
            - github.com/swarmdr/swarmdr/docs/runbooks
          deny:
            - pkg: github.com/swarmdr/swarmdr
              desc: a report shows facts and runs no procedure
        cluster:
          list-mode: lax
          files: ["**/internal/cluster/**", "!$test"]
          allow:
            - github.com/swarmdr/swarmdr/internal/cluster
            - github.com/swarmdr/swarmdr/internal/host
            - github.com/swarmdr/swarmdr/internal/docker
            - github.com/swarmdr/swarmdr/internal/store
            - github.com/swarmdr/swarmdr/pkg
            - github.com/swarmdr/swarmdr/internal/rules
            - github.com/swarmdr/swarmdr/internal/config
            - github.com/swarmdr/swarmdr/internal/sys
          deny:
            - pkg: github.com/swarmdr/swarmdr
              desc: procedures and reports use what the managers know, not the reverse
        host:
          list-mode: lax
          files: ["**/internal/host/**", "!$test"]
          allow:
            - github.com/swarmdr/swarmdr/internal/docker
            - github.com/swarmdr/swarmdr/internal/store
            - github.com/swarmdr/swarmdr/pkg
            - github.com/swarmdr/swarmdr/internal/rules
            - github.com/swarmdr/swarmdr/internal/config
            - github.com/swarmdr/swarmdr/internal/sys
          deny:
            - pkg: github.com/swarmdr/swarmdr
              desc: host opens only what belongs to this machine
        docker:
          list-mode: lax
          files: ["**/internal/docker/**", "!$test"]
          allow:
            - github.com/swarmdr/swarmdr/internal/docker
            - github.com/swarmdr/swarmdr/pkg
            - github.com/swarmdr/swarmdr/internal/rules
            - github.com/swarmdr/swarmdr/internal/sys
          deny:
            - pkg: github.com/swarmdr/swarmdr
              desc: docker knows neither stores nor the configuration
        store:
          list-mode: lax
          files: ["**/internal/store/**", "!$test"]
          allow:
            - github.com/swarmdr/swarmdr/internal/store
            - github.com/swarmdr/swarmdr/pkg/delta
            - github.com/swarmdr/swarmdr/pkg/raftlog
            - github.com/swarmdr/swarmdr/pkg/snapshot
            - github.com/swarmdr/swarmdr/pkg/unlock
            - github.com/swarmdr/swarmdr/internal/rules/quorum
            - github.com/swarmdr/swarmdr/internal/rules/successor
            - github.com/swarmdr/swarmdr/internal/rules/workload
            - github.com/swarmdr/swarmdr/internal/config/document
            - github.com/swarmdr/swarmdr/internal/sys
          deny:
            - pkg: github.com/swarmdr/swarmdr
              desc: a store knows neither Docker nor recoveries
        pkg:
          list-mode: lax
          files: ["**/pkg/**", "!$test"]
          allow:
            - github.com/swarmdr/swarmdr/pkg
            - github.com/swarmdr/swarmdr/internal/rules
            - github.com/swarmdr/swarmdr/internal/sys
          deny:
            - pkg: github.com/swarmdr/swarmdr
              desc: engines and stores are passed in as interfaces
        rules:
          list-mode: lax
          files: ["**/internal/rules/**", "!$test"]
          allow:
            - github.com/swarmdr/swarmdr/internal/rules
            - github.com/swarmdr/swarmdr/internal/sys/errkind
            - github.com/swarmdr/swarmdr/internal/sys/remedy
            - github.com/swarmdr/swarmdr/internal/sys/sanitize
            - github.com/swarmdr/swarmdr/internal/sys/units
            - github.com/swarmdr/swarmdr/internal/sys/words
          deny:
            - pkg: github.com/swarmdr/swarmdr
              desc: rules are pure functions
        config:
          list-mode: lax
          files: ["**/internal/config/**", "!$test"]
          allow:
            - github.com/swarmdr/swarmdr/internal/config
            - github.com/swarmdr/swarmdr/internal/sys
          deny:
            - pkg: github.com/swarmdr/swarmdr
              desc: the configuration knows nothing of what it configures
        sys:
          list-mode: lax
          files: ["**/internal/sys/**", "!$test"]
          allow:
            - github.com/swarmdr/swarmdr/internal/sys
          deny:
            - pkg: github.com/swarmdr/swarmdr
              desc: sys knows nothing of the layers above it
        dev:
          files: ["**/internal/dev/**", "!**/internal/dev/packaging/**"]
          deny:
            - pkg: github.com/swarmdr/swarmdr/internal/cli
              desc: tests run the binary; only packaging needs the commands, for man pages
        unknown-layer:
          files: ["**/internal/**", "!**/pkg/**", "!**/internal/cli/**", "!**/internal/agent/**", "!**/internal/ops/**", "!**/internal/report/**", "!**/internal/cluster/**", "!**/internal/host/**", "!**/internal/docker/**", "!**/internal/store/**", "!**/internal/rules/**", "!**/internal/config/**", "!**/internal/sys/**", "!**/internal/dev/**"]
          deny:
            - pkg: github.com/swarmdr/swarmdr
              desc: put the package into one of the layers

        # Within a layer.
        keys-and-log:
          list-mode: lax
          files: ["**/pkg/raftlog/**", "**/pkg/unlock/**", "!$test"]
          allow:
            - github.com/swarmdr/swarmdr/pkg/raftlog/internal
            - github.com/swarmdr/swarmdr/internal/sys/agekey
            - github.com/swarmdr/swarmdr/internal/sys/textfile
            - github.com/swarmdr/swarmdr/internal/sys/units
            - github.com/swarmdr/swarmdr/internal/sys/words
          deny:
            - pkg: github.com/swarmdr/swarmdr
              desc: raftlog and unlock import only the parsers of key files and units; the caller gives the log a decrypter
        snapshot:
          files: ["**/pkg/snapshot/**", "**/pkg/delta/**", "!$test"]
          deny:
            - pkg: github.com/swarmdr/swarmdr/pkg/recover
              desc: a snapshot knows nothing of recoveries
        volume:
          files: ["**/internal/ops/volume/**", "!$test"]
          deny:
            - pkg: github.com/swarmdr/swarmdr/internal/ops/volume/backup
              desc: what backups and restores share belongs in ops/volume
            - pkg: github.com/swarmdr/swarmdr/internal/ops/volume/restore
              desc: what backups and restores share belongs in ops/volume
        no-output:
          files: ["**/pkg/**", "**/internal/ops/**", "**/internal/cluster/**", "**/internal/host/**", "**/internal/docker/**", "**/internal/store/**", "!$test"]
          deny:
            - pkg: github.com/swarmdr/swarmdr/internal/sys/terminal
              desc: return the result, and let the caller print it
        pkg-logs:
          files: ["**/pkg/**", "!$test"]
          deny:
            - pkg: log
              desc: pkg/ prints nothing
            - pkg: flag
              desc: pkg/ reads no flag
        pure:
          files: ["**/internal/rules/**", "**/internal/store/inventory/**", "!$test"]
          deny:
            - pkg: net$
              desc: rules and the inventory do no I/O
            - pkg: net/http
              desc: rules and the inventory do no I/O
            - pkg: os
              desc: rules and the inventory do no I/O
            - pkg: log
              desc: rules and the inventory do no I/O
        passive-reports:
          files: ["**/internal/report/metrics/**", "**/internal/report/web/**", "**/internal/report/notify/**", "**/internal/report/status/**", "!$test"]
          deny:
            - pkg: github.com/swarmdr/swarmdr/internal/docker
              desc: these show a health.Report, and collect nothing
            - pkg: github.com/swarmdr/swarmdr/internal/store
              desc: these show a health.Report, and collect nothing
            - pkg: github.com/swarmdr/swarmdr/pkg
              desc: these show a health.Report, and collect nothing
        labs:
          files: ["**/internal/agent/**", "**/internal/cluster/**", "**/internal/host/**", "!$test"]
          deny:
            - pkg: github.com/swarmdr/swarmdr/internal/docker/lab
              desc: only commands and tests know labs

        # Each of these libraries is used in one place.
        cobra:
          files: ["!**/internal/cli/**", "!**/internal/dev/packaging/**"]
          deny:
            - pkg: github.com/spf13
              desc: only internal/cli parses the command line; packaging writes its man pages
        swarmkit:
          list-mode: lax
          allow:
            - github.com/moby/swarmkit/v2/manager/constraint
          files: ["!$test", "!**/internal/dev/test/swarmgen/**", "!**/testfixtures/**"]
          deny:
            - pkg: github.com/moby/swarmkit/v2/manager
              desc: it opens logs read-write and can change the evidence; only tests compare with it
            - pkg: github.com/moby/swarmkit/v2/ca$
              desc: it renames and removes files when it reads
        minio:
          files: ["!**/internal/store/s3/**", "!**/s3test/**", "!$test"]
          deny:
            - pkg: github.com/minio
              desc: use internal/store/s3
        prometheus:
          files: ["!**/internal/report/metrics/**", "!$test"]
          deny:
            - pkg: github.com/prometheus
              desc: use internal/report/metrics
        shoutrrr:
          files: ["!**/internal/report/notify/**", "!$test"]
          deny:
            - pkg: github.com/nicholas-fedor/shoutrrr
              desc: use internal/report/notify
            - pkg: github.com/wneessen/go-mail
              desc: use internal/report/notify
        cron:
          files: ["!**/internal/agent/schedule/**", "!$test"]
          deny:
            - pkg: github.com/robfig/cron
              desc: use internal/agent/schedule
  exclusions:
    rules:
      - path: _test\.go|internal/dev/e2e/
        linters: [errcheck] # cleanups; tests assign the errors that they check
      - linters: [staticcheck] # existing backups use these keys, and Debian 12's age reads no others
        text: 'SA1019: filippo.io/age.* not post-quantum'

formatters:
  enable:
    - gofmt
