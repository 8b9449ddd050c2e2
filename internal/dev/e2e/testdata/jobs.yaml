# Jobs, which wait for a node that there is not. Docker 20.10 does not know them.
version: "3.10"
services:
  ten:
    image: swarmdr/task:1
    deploy: {mode: replicated-job, replicas: 10, placement: {constraints: ["node.labels.none == x"]}}
  all:
    image: swarmdr/task:1
    deploy: {mode: global-job, placement: {constraints: ["node.labels.none == x"]}}
