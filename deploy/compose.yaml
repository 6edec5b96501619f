# Three nodes on one machine, for development: docker compose -f deploy/compose.yaml up --wait
# Load the image first, or build it: docker build -t localhost/tierkv:0.10.0 .
# They have no TLS and no users, so their ports are published on loopback only. See docs/operating/kubernetes.md.
name: tierkv

x-node: &node
  image: ${TIERKV_IMAGE:-localhost/tierkv:0.10.0}
  environment:
    TIERKV_DATA_DIR: /data
    TIERKV_COLD_DIR: /cold
    TIERKV_HTTP_LISTEN: 0.0.0.0:8091
    TIERKV_RAFT_LISTEN: 0.0.0.0:8089
    TIERKV_ETCD_LISTEN: 0.0.0.0:2379
    TIERKV_INITIAL_CLUSTER: node1:8091,node2:8091,node3:8091
    TIERKV_REJOIN: "true"
    TIERKV_FORWARD: "true" # The host cannot follow a redirect to a container's name
    TIERKV_INSECURE: "true"
  healthcheck:
    test: [CMD, /usr/bin/tierkv, list, healthcheck/] # Any consistent read needs a quorum
    interval: 5s
    start_period: 1m
  restart: unless-stopped
  stop_grace_period: 65s
  mem_limit: 512m
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

services:
  node1:
    <<: *node
    command: --node-id node1 --http-address node1:8091 --raft-address node1:8089
    ports: ["127.0.0.1:8091:8091", "127.0.0.1:2379:2379"]
    volumes: ["data1:/data", "cold1:/cold"]
  node2:
    <<: *node
    command: --node-id node2 --http-address node2:8091 --raft-address node2:8089
    ports: ["127.0.0.1:8101:8091", "127.0.0.1:2389:2379"]
    volumes: ["data2:/data", "cold2:/cold"]
  node3:
    <<: *node
    command: --node-id node3 --http-address node3:8091 --raft-address node3:8089
    ports: ["127.0.0.1:8111:8091", "127.0.0.1:2399:2379"]
    volumes: ["data3:/data", "cold3:/cold"]

volumes: {data1: {}, cold1: {}, data2: {}, cold2: {}, data3: {}, cold3: {}}
