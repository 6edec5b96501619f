# The settings of this TierKV node. `man tierkvd` explains all of them; write _ for - here.
# Lines such as "#name: value" are examples. Without them, the node runs alone and listens on loopback.
#
#   systemctl enable --now tierkv   starts the node. Set its cluster first, or it creates its own.
#   systemctl reload tierkv         checks this file and applies it. The log names changes that need a restart.
#   tierkvd --config /etc/tierkv.yaml --print-config   shows all settings that result.

# The Raft log and the warm tier. Use an SSD: each write waits for an fsync here.
# Create another directory with: install -d -o tierkv -g tierkv -m 700 DIRECTORY
# On a disk of its own, use a directory below the mount point: without the disk, the node then cannot start empty.
# To change a directory later, stop the node and move its contents.
data_dir: /var/lib/tierkv

# The cold tier, by default in data_dir. A large, slow disk is enough.
#cold_dir: /hdd/tierkv

# Memory of the whole process, by default a quarter of the machine's.
#memory_bytes: 2GiB

# SSD space above which values move to the cold tier. By default 4 GiB, or less on a small SSD.
#warm_bytes: 4GiB

# Which values stay on the SSD: a policy that `tierbench tiers` names, or a library such as /etc/tierkv/mine.so.
#placement: default

# This node's name, and its addresses for clients and for other nodes.
#node_id: node1
#http_listen: 10.0.0.1:8091
#raft_listen: 10.0.0.1:8089

# The client addresses of the first nodes: the same list, in the same order, on every node.
#initial_cluster: [10.0.0.1:8091, 10.0.0.2:8091, 10.0.0.3:8091]

# Addresses other than loopback need TLS. `tierkv certificates` makes the files. Copy them with:
#   install -D -m 640 -g tierkv -t /etc/tierkv ca.pem node1.pem node1.key
#tls_authority: /etc/tierkv/ca.pem
#tls_certificate: /etc/tierkv/node1.pem
#tls_key: /etc/tierkv/node1.key

# Ports for clients of etcd and Consul, and for DNS queries.
#etcd_listen: 127.0.0.1:2379
#consul_listen: 127.0.0.1:8500
#dns_listen: 127.0.0.1:8600

# A port for Prometheus and probes, without TLS and authentication.
#metrics_listen: 127.0.0.1:8093

# The log goes to the journal: journalctl -u tierkv
#log_level: info
#audit_log: /var/log/tierkv/audit.jsonl
