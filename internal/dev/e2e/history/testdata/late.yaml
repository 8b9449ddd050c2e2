# Fields that Compose 3.13 added.
version: "3.13"
services:
  late:
    image: swarmdr/task:1
    oom_score_adj: -500
    healthcheck: {test: [CMD, /swarmdr, version], start_interval: 500ms}
    networks:
      default: {driver_opts: {com.docker.network.endpoint.ifname: eth7}}
    volumes:
      - {type: volume, source: data, target: /data, volume: {subpath: a/b}}
    deploy: {replicas: 0}
volumes:
  data: {}
