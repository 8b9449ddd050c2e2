# Every field of /etc/swarmdr/config.yaml. What is not in a comment is the default;
# what is in one is an example.

# host is the Docker host URL of this manager.
host: unix:///var/run/docker.sock

# swarm_dir is the manager's swarm directory; default: the data root that
# dockerd at host reports (or the one in /etc/docker/daemon.json if dockerd is
# not running), plus /swarm.
# swarm_dir: /var/lib/docker/swarm

# state_dir holds swarmdr's own state, such as journals, the record of a
# stopped dockerd, the signing key and the state of the schedules. Do not lose
# it. Mode 0700.
state_dir: /var/lib/swarmdr/state

# unlock_key_file holds the unlock key. Use credential:NAME for a systemd
# credential (LoadCredential= in the unit). Set either this or
# unlock_key_command, not both.
# unlock_key_file: credential:unlock-key

# unlock_key_command prints the unlock key. It is run without a shell.
# unlock_key_command: [pass, show, swarm/unlock-key]

# follow_unlock_key lets the agent and backups update unlock_key_file when the
# key is rotated. The old key stays in a file beside it. It has no effect on a
# credential or a command. `swarmdr setup` sets it for the file that it writes.
# follow_unlock_key: true

# unlock_at_start lets the agent unlock this manager after its dockerd starts
# locked, once a majority is available. Every manager needs an agent for this.
# Anyone who can boot these hosts then controls the swarm; see the threat
# model.
# unlock_at_start: true

# stores are the destinations of every backup. Commands that read use the first
# store. Each store is a URL, or a map as below.
stores:
  - file:///var/lib/swarmdr/snapshots
  #   # url is file:///DIRECTORY, s3://BUCKET/PREFIX or
  #   # https://HOST/BUCKET/PREFIX. The fields below apply only to buckets.
  # - url: s3://swarm-backups/prod
  #   # endpoint is HOST[:PORT] or a URL; default: AWS_ENDPOINT_URL, then AWS.
  #   endpoint: minio.example.net:9000
  #   # region defaults to the one that the server reports.
  #   region: eu-central-1
  #   # path_style is auto, on or off.
  #   path_style: auto
  #   # ca_file holds PEM certificates to trust in addition to the system's.
  #   ca_file: /etc/swarmdr/ca.pem
  #   # proxy is a URL; default: the usual environment variables.
  #   proxy: http://proxy.example.net:3128
  #   # credentials_file holds AWS profiles or AWS_ACCESS_KEY_ID= lines. Use
  #   # credential:NAME for a systemd credential. The defaults are the
  #   # environment, ~/.aws/credentials and the machine's role.
  #   credentials_file: /etc/swarmdr/aws
  #   # profile is the section of credentials_file.
  #   profile: default
  #   # sse selects server-side encryption, s3 or kms, on top of swarmdr's own
  #   # encryption.
  #   sse: kms
  #   # kms_key is the key that the server uses with kms.
  #   kms_key: alias/swarm-backups
  #   # storage_class is the storage class, as the server names it. If it bills a
  #   # minimum size or duration, small deltas and objects below 128 KiB go to
  #   # STANDARD.
  #   storage_class: STANDARD_IA
  #   # lock_mode is governance or compliance; new objects are locked for
  #   # lock_for.
  #   lock_mode: compliance
  #   # lock_for is how long new objects cannot be removed. It does not lock the
  #   # data of volumes, which only the bucket's versioning protects.
  #   lock_for: 30d
  #   # upload_limit is a size per second; 0 means no limit.
  #   upload_limit: 10MiB
  #   # download_limit is a size per second; 0 means no limit.
  #   download_limit: 10MiB
  #   # checksum is sha256, which is sent where the server accepts it, or none.
  #   checksum: sha256
  #   # part_size is the size of each part of a multipart upload.
  #   part_size: 16MiB

# spool keeps snapshots on this machine until every store has them. It is used
# if a store is not a local directory.
spool:
  # dir is created when needed; default: spool below the state directory.
  # dir: /var/lib/swarmdr/spool
  # max is the size at which the spool drops its oldest snapshots; 0 turns the
  # spool off. A larger snapshot goes straight to a store.
  max: 1GiB

# retention sets how many snapshots of each manager `snapshot expire` keeps.
retention:
  # last keeps this many of the newest snapshots.
  # last: 12
  # hourly keeps the newest snapshot of each hour, for this many hours that
  # have one.
  # hourly: 48
  # daily is the same for days.
  # daily: 30
  # weekly is the same for ISO weeks.
  # weekly: 12
  # monthly is the same for months.
  # monthly: 12
  # yearly is the same for years.
  # yearly: 3
  # within keeps every snapshot that is at most this much older than the newest
  # verified one.
  # within: 36h

# shipping makes the agents send the raft log to the stores as it grows.
shipping:
  # every enables shipping. It is the minimum time between two uploads to a
  # store, 100ms to 1h, and roughly the window of changes that is lost if all
  # managers are lost (the RPO).
  # every: 1s
  # keep is how far back `snapshot expire` keeps the log for point-in-time
  # recovery; default: 30d.
  # keep: 30d

# volumes configures the backups of the services' data.
volumes:
  # bind_paths are the directories of this host below which bind mounts may be
  # backed up and restored. If it is empty and task_binds is off, only named
  # volumes are backed up.
  # bind_paths: [/srv]
  # task_binds also allows the paths that containers on this host mount, so
  # that a new service needs no entry in bind_paths. It never allows system
  # paths or shares that the policy omits.
  # task_binds: true
  # restic is the path of the restic program; default: restic in PATH.
  # restic: /usr/local/bin/restic
  # retention sets how many backups `volume backup` keeps for each service and
  # node; default: the retention of snapshots.
  retention:
    # last keeps this many of the newest snapshots.
    # last: 12
    # hourly keeps the newest snapshot of each hour, for this many hours that
    # have one.
    # hourly: 48
    # daily is the same for days.
    # daily: 30
    # weekly is the same for ISO weeks.
    # weekly: 12
    # monthly is the same for months.
    # monthly: 12
    # yearly is the same for years.
    # yearly: 3
    # within keeps every snapshot that is at most this much older than the
    # newest verified one.
    # within: 36h
  # expire_removed is how long the backups of a removed service stay; default:
  # until `volume remove`.
  # expire_removed: 90d
  # read_period is the time in which this node reads all its stored data once,
  # to find damage; default: 30 days. A provider may charge for these
  # downloads.
  # read_period: 180d

# recipients are the age public keys that snapshots are encrypted to.
# recipients: [age1qqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqq]

# trusted_signers are note verifier keys: signing.pub of each manager, from its
# state directory. Without any, signatures are not checked.
# trusted_signers: [swarmdr/m1+1d8a3c2f+AaVdJ5FqfVmRR3vNjCwXZsTUZ7qvhCqgV0vJbZkM5m5A]

# trust_managers adds the signers that the agent learns from the other managers
# to trusted_signers, unless that is empty. They are stored as files in the
# signers subdirectory of the state directory.
# trust_managers: true

# single_manager declares that this swarm is intended to have one manager, and
# suppresses the warning about it. `swarmdr setup` sets it. Once the swarm has
# had more managers, it has no effect until you run `swarmdr setup
# --single-manager`.
# single_manager: true

# kit keeps a recovery kit current.
kit:
  # anchor is the public key of the kit. If it is set, backups and the agent
  # keep the signers, the settings and the managers' addresses in every store,
  # so that the kit finds them.
  # anchor: swarmdr-kit+1d8a3c2f+AaVdJ5FqfVmRR3vNjCwXZsTUZ7qvhCqgV0vJbZkM5m5A
  # store_unlock_key also keeps each unlock key there, encrypted to the
  # recipients. The kit alone then recovers the swarm. Otherwise a recovery
  # needs the unlock key as a second secret.
  # store_unlock_key: true
  # stores are digests of the stores and access keys in the kit. The agent
  # warns if none of them matches a configured store any more.
  # stores: [5f0c2a9be1d4]

# engine configures how to stop and start dockerd. The default is systemd.
engine:
  # stop stops dockerd and returns once it has exited. It requires start.
  # stop: [service, docker, stop]
  # start starts dockerd. It requires stop.
  # start: [service, docker, start]
  # stop_timeout is the timeout for stop; default: 2m, at most 10m. Set it
  # above the longest stop timeout of a container. Under systemd, the unit's
  # TimeoutStopSec= applies instead.
  # stop_timeout: 5m

# patched_engine declares that your build of Docker 29.1 to 29.4 can send a
# raft snapshot above 4 MiB (swarmkit#3232). Recoveries and the autopilot then
# add managers to a swarm of that size, and the finding join-unsafe ends.
# patched_engine: true

# zone_label is the node label that names a manager's zone. swarmdr uses it to
# check whether the quorum survives the loss of a zone.
zone_label: zone

# agent configures the service `swarmdr agent`.
agent:
  # listen is the HOST:PORT for the agents of other managers, which
  # authenticate with the swarm's own certificates. Use the same port on all
  # managers. The value "", with the quotes, turns it off.
  listen: :2378
  # socket is a local unix socket with mode 0600. It serves the report, metrics
  # and status page, and accepts commands for the agent.
  socket: /run/swarmdr/agent.sock
  # http is a loopback HOST:PORT for metrics and the status page, without TLS.
  # If it is empty, only the socket serves them.
  # http: 127.0.0.1:23780
  # interval is how often the agent checks this manager and the swarm.
  interval: 15s
  # peers_limit is the timeout for requests to the other agents.
  peers_limit: 1.5s
  # share_settings provides this configuration, with the credentials of stores
  # and notifications, to `swarmdr setup` on other managers of this swarm.
  # share_settings: true
  # debug serves profiles of the agent itself below /debug on the socket.
  # debug: true

# autopilot replaces lost managers with spare workers. Give all managers and
# spares the same settings.
autopilot:
  # mode is advise, which only reports what the autopilot would do, or act.
  # With act, the autopilot may restart dockerd, and therefore the containers,
  # on a spare that it is about to promote.
  mode: advise
  # managers is the desired number of managers: 3, 5 or 7. If it is not set,
  # the autopilot is off.
  # managers: 3
  # replace_after is how long a manager must be continuously unreachable before
  # it is replaced. Make it longer than a reboot.
  replace_after: 15m
  # cooldown is the minimum time between two replacements.
  cooldown: 1h
  # spares is the node label, KEY=VALUE, of the workers that may be promoted.
  # Each spare must run an agent. The label swarmdr.spare=true always counts
  # too.
  spares: role=spare

# schedules are the commands that the agent runs regularly. `config reference
# --schedules` prints ready-made ones.
schedules:
  #   # name consists of lower case letters, digits and hyphens.
  # - name: hot
  #   # cron is a line of five fields (minute, hour, day of the month, month, day
  #   # of the week, where 0 and 7 are Sunday), a word such as @daily, or "@every
  #   # 90s".
  #   cron: "*/15 * * * *"
  #   # zone is the time zone of cron, such as Europe/Berlin; default: UTC.
  #   zone: UTC
  #   # jitter is the longest delay between a slot and its run. The delay differs
  #   # on each manager.
  #   jitter: 3m
  #   # catch_up is how late the newest missed slot may still run after downtime.
  #   catch_up: 10m
  #   # once runs each slot on only one agent of the swarm instead of on all.
  #   once: false
  #   # run is a command line without the word swarmdr: backup, volume backup,
  #   # snapshot verify, snapshot expire, log verify, store check or drill. It
  #   # must not contain secrets.
  #   run: [backup, --mode, hot]
  #   # timeout is how long a run may take; default: 6h.
  #   timeout: 10m

# notify configures which notifications the agent sends, and where.
notify:
  # urls name services in the format of https://shoutrrr.nickfedor.com and are
  # plain text here. If a URL holds a token, use one of the next two fields.
  # For Teams, put teams+ before the URL of a Workflows webhook.
  # urls: ["smtp://mail.example.net:25/?from=swarmdr@example.net&to=ops@example.net"]
  # urls_file holds one URL per line. Use credential:NAME for a systemd
  # credential.
  # urls_file: credential:notify-urls
  # urls_command prints one URL per line. It runs without a shell.
  # urls_command: [pass, show, swarm/notify]
  # on selects the events to report. They are failure (a schedule fails),
  # missed (a slot had no run, or data is not backed up), quorum (a critical
  # finding), warning (any other warning that lasts for ten minutes) and
  # recovery or its alias resolved (the problem has ended). The list must not
  # be empty. To send nothing, set no URLs.
  on: [failure, recovery, missed, quorum, warning]
  # heartbeats are URLs that the agent requests after each successful run of a
  # schedule, so that an outside service notices when the runs stop.
  heartbeats:
    #   # schedule is the name of the schedule.
    # - schedule: hot
    #   # url_file holds the URL. Use credential:NAME for a systemd credential.
    #   url_file: credential:ping-hot

# metrics adds outputs for the metrics, which the agent always serves.
metrics:
  # textfile is the file to write for the textfile collector of node_exporter.
  # textfile: /var/lib/prometheus/node-exporter/swarmdr.prom

# drill rehearses a recovery in a throwaway dockerd.
drill:
  # identity_file holds the age identity that decrypts the snapshots. Use
  # credential:NAME for a systemd credential.
  # identity_file: credential:drill-identity
