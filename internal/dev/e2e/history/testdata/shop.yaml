# Every service option that docker stack deploy 20.10 supports. The services
# without replicas have the options that no task could run with in a lab.
version: "3.9"
services:
  web:
    image: swarmdr/task:1
    entrypoint: ["/swarmdr"]
    command: ["lab", "task"]
    environment:
      PLAIN: one
      DOLLAR: a$$b$${c}
      QUOTES: "\"x\" 'y' # z"
      LINES: "one\ntwo"
      TEMPLATE: "{{.Node.Hostname}}"
      NUMBER: "0x10"
      WORD: "yes"
      EQUALS: a=b=c
      SWARMDR_EMPTY: ""
    labels: {container: "1", "with.dots/and-slash": "$$x"}
    hostname: "{{.Service.Name}}-{{.Task.Slot}}"
    working_dir: /
    user: "0:0"
    init: false
    tty: true
    stdin_open: true
    read_only: true
    stop_signal: SIGINT
    stop_grace_period: 3s
    healthcheck:
      test: [CMD, /swarmdr, version]
      interval: 1m30s
      timeout: 10s
      retries: 3
      start_period: 40s
    extra_hosts: ["db:10.1.2.3", "six:::1"]
    dns: [127.0.0.11]
    dns_search: [example.org]
    sysctls: {net.ipv4.ip_unprivileged_port_start: "0"}
    cap_add: [CAP_NET_ADMIN]
    cap_drop: [CAP_CHOWN]
    ulimits:
      nofile: {soft: 1000, hard: 2000}
      nproc: 500
    volumes:
      - {type: bind, source: /usr/share, target: /host, read_only: true, bind: {propagation: private}}
      - {type: volume, source: data, target: /data, volume: {nocopy: true}}
      - {type: volume, source: named, target: /named}
      - {type: volume, source: outside, target: /outside}
      - {type: volume, target: /anonymous}
      - {type: tmpfs, target: /scratch, tmpfs: {size: 1048576}}
    secrets:
      - {source: bytes, target: bytes, uid: "0", gid: "0", mode: 0400}
      - {source: shared, target: /etc/shared, uid: "33", gid: "33", mode: 0440}
    configs:
      - {source: page, target: /etc/page, uid: "1", gid: "2", mode: 0444}
    networks:
      default: {aliases: [www, second]}
      back: {}
      proxy: {}
    ports:
      - {target: 80, published: 8080, protocol: tcp, mode: host}
      - {target: 53, published: 5353, protocol: udp, mode: ingress}
    logging: {driver: json-file, options: {max-size: 1m, max-file: "2"}}
    deploy:
      mode: replicated
      replicas: 1
      labels: {service: "Host(`a`) && $$b", "on": "off"}
      update_config: {parallelism: 0, delay: 1m30s, failure_action: rollback, monitor: 20s, max_failure_ratio: 0.3, order: start-first}
      rollback_config: {parallelism: 2, delay: 1s, failure_action: continue, monitor: 5s, max_failure_ratio: 0.1, order: stop-first}
      restart_policy: {condition: on-failure, delay: 7s, max_attempts: 4, window: 2m}
      resources:
        limits: {cpus: "0.75", memory: 256M, pids: 200}
        reservations: {cpus: "0.001000001", memory: 16M}
      placement:
        constraints: ["node.role == manager", "node.labels.none != $$x"]
        preferences: [{spread: node.labels.zone}]
        max_replicas_per_node: 1
  odd:
    image: swarmdr/task:1
    isolation: hyperv
    credential_spec: {config: page}
    volumes:
      - {type: npipe, source: '\\.\pipe\a', target: '\\.\pipe\b'}
      - {type: bind, source: /tmp, target: /host, bind: {propagation: rslave}}
      - {type: volume, source: nfs, target: /nfs, read_only: true}
    networks: [default]
    deploy:
      replicas: 0
      endpoint_mode: dnsrr
      resources:
        reservations:
          generic_resources: [{discrete_resource_spec: {kind: GPU, value: 2}}]
      restart_policy: {condition: none}
  every:
    image: swarmdr/task:1
    healthcheck: {disable: true}
    networks: [host]
    deploy: {mode: global, placement: {constraints: ["node.labels.none == x"]}}
  bare:
    image: swarmdr/task:1
    deploy: {replicas: 0}
networks:
  default:
    labels: {tier: front}
  back:
    name: behind
    driver: overlay
    driver_opts: {com.docker.network.driver.mtu: "1400", encrypted: ""}
    attachable: true
    internal: true
    ipam: {config: [{subnet: 10.77.0.0/24}]}
    labels: {dollar: "$$1"}
  proxy: {external: true}
  host: {external: true, name: host}
volumes:
  data: {driver: local, driver_opts: {type: tmpfs, device: tmpfs, o: size=1m}, labels: {v: "1"}}
  named: {name: own-name}
  nfs: {name: "{{.Service.Name}}-nfs", driver: local, driver_opts: {type: nfs, o: "addr=10.0.0.1,password=$$p", device: ":/x"}}
  outside: {external: true}
secrets:
  bytes: {file: ./bytes, labels: {kind: binary}}
  unused: {file: ./bytes}
  shared: {external: true}
configs:
  page: {file: ./page, template_driver: golang}
