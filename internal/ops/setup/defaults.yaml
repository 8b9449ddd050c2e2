# What `snapshot expire` keeps of each manager.
retention: {last: 12, hourly: 48, daily: 30, weekly: 12, monthly: 12}
agent:
  http: 127.0.0.1:23780 # status page and metrics
  share_settings: true # with `swarmdr setup` on the other managers
# Also trust the signers of managers that are set up later.
trust_managers: true
