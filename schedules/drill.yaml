# Every Sunday: recover the newest snapshot in a temporary Docker Engine.
# The manager needs the identity: see drill in the configuration.
# To start the services on their restored data too, use run: [drill, --services].
# A drill without that takes some seconds. For its memory use, see swarmdr drill --help.
schedules:
  - name: drill
    cron: "40 4 * * 0"
    jitter: 10m
    catch_up: 48h
    once: true
    run: [drill]
    timeout: 1h
