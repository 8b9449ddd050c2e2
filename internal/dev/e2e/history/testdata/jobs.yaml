# Jobs that wait for a nonexistent node. Docker 20.10 does not support jobs.
version: "3.10"
services:
  ten:
    image: swarmdr/task:1
    deploy: {mode: replicated-job, replicas: 10, placement: {constraints: ["node.labels.none == x"]}}
  all:
    image: swarmdr/task:1
    deploy: {mode: global-job, placement: {constraints: ["node.labels.none == x"]}}
