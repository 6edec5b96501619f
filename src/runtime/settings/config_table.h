/* The table of settings: what there is, its default and range, and what users read about it. Flags,
 * environment, YAML, checks, --help and docs/reference/settings.md come from here.
 *
 * X(type, field, default as text, least, most, group, audience, help, advice)
 *
 * type      text, list (of words with commas between them) and figures (three decimal numbers):
 *           least and most bound the length.
 *           prefixes: a list of key prefixes, as config_prefixes.h describes it.
 *           u64: a plain number. bytes: takes KiB, MiB, GiB, TiB. ms: takes ms, s, m, h, d.
 *           A number whose default is auto also takes that word, and is then 0.
 *           fraction: 0.01 or 1%; least and most are millionths.
 *           flag: true or false. choice: the help begins with the choices in braces.
 * group     One of CONFIG_GROUPS. Settings of one group stand together.
 * audience  MAIN: --help shows it. MORE: only --help-all does.
 * help      One sentence: what the setting is.
 * advice    When to change it. */
#ifndef TIERKV_RUNTIME_SETTINGS_CONFIG_TABLE_H
#define TIERKV_RUNTIME_SETTINGS_CONFIG_TABLE_H

/* The groups of settings as X(group, title), in the order of CONFIG_TABLE. */
#define CONFIG_GROUPS(X)                                                                           \
    X(BASICS, "Basics")                                                                            \
    X(NETWORK, "Network")                                                                          \
    X(SECURITY, "Security")                                                                        \
    X(CLUSTER, "Cluster")                                                                          \
    X(MEMORY, "Memory and tiers")                                                                  \
    X(DISKS, "Disks")                                                                              \
    X(LIMITS, "Limits")                                                                            \
    X(LOGGING, "Logging")                                                                          \
    X(EXPERT, "Expert")

#define CONFIG_TABLE(X)                                                                            \
    X(text, data_dir, "", 0, 4096, BASICS, MAIN,                                                   \
      "Directory of the Raft log and the warm tier; required.",                                    \
      "Put it on an SSD: each write waits for an fsync here.")                                     \
    X(text, cold_dir, "", 0, 4096, BASICS, MAIN,                                                   \
      "Directory of the cold tier; if empty, DATA_DIR/cold.",                                      \
      "Set it to use a large, slow disk for values that are rarely read.")                         \
    X(bytes, memory_bytes, "0", 0, 1125899906842624, BASICS, MAIN,                                 \
      "Memory of the whole process; 0 means the container's limit, else a quarter of the "         \
      "machine's memory.",                                                                         \
      "Raise it on a machine that runs nothing else.")                                             \
    X(text, node_id, "", 0, 64, BASICS, MAIN,                                                      \
      "Name of this node; if empty, the name stored in data-dir, else that of its certificate, "   \
      "else node1.",                                                                               \
      "Give each node of a cluster its own name.")                                                 \
    X(text, http_listen, "127.0.0.1:8091", 1, 255, NETWORK, MAIN,                                  \
      "HOST:PORT where clients connect; port 0 picks a free port.",                                \
      "Set it to serve clients on other machines.")                                                \
    X(text, http_address, "", 0, 255, NETWORK, MAIN,                                               \
      "HOST:PORT that this node advertises to clients; if empty, http-listen.",                    \
      "Set it if http-listen is 0.0.0.0, or if clients reach this node by another address.")       \
    X(text, raft_listen, "127.0.0.1:8089", 1, 255, NETWORK, MAIN,                                  \
      "HOST:PORT where other nodes connect; port 0 picks a free port.",                            \
      "Set it for a cluster on several machines.")                                                 \
    X(text, raft_address, "", 0, 255, NETWORK, MAIN,                                               \
      "HOST:PORT that this node advertises to other nodes; if empty, raft-listen.",                \
      "Set it if raft-listen is 0.0.0.0, or if other nodes reach this node by another address.")   \
    X(text, etcd_listen, "", 0, 255, NETWORK, MAIN,                                                \
      "HOST:PORT where etcd clients connect, by gRPC or JSON; if empty, there is no gRPC.",        \
      "Set it, for example to 127.0.0.1:2379, for etcdctl and Kubernetes.")                        \
    X(text, etcd_address, "", 0, 255, NETWORK, MORE,                                               \
      "HOST:PORT that this node advertises to etcd clients; if empty, etcd-listen.",               \
      "Set it if clients reach etcd-listen by another address. Instead of 0.0.0.0, the node "      \
      "advertises the host of http-address.")                                                      \
    X(text, etcd_version, "3.7.1", 5, 15, NETWORK, MORE,                                           \
      "Version of etcd that this node reports to clients. It changes no behaviour.",               \
      "Raise it if kubeadm or another client requires a later version.")                           \
    X(text, dns_listen, "", 0, 255, NETWORK, MORE,                                                 \
      "HOST:PORT for DNS queries about services; if empty, DNS is off.",                           \
      "Set it, for example to 127.0.0.1:8600, if programs find services by names such as "         \
      "web.service.consul.")                                                                       \
    X(text, consul_listen, "", 0, 255, NETWORK, MORE,                                              \
      "A second HOST:PORT with the same APIs as http-listen.",                                     \
      "Set it, for example to 127.0.0.1:8500, if Consul clients expect that port.")                \
    X(text, metrics_listen, "", 0, 255, NETWORK, MAIN,                                             \
      "HOST:PORT that serves only /metrics and health probes, without TLS or authentication.",     \
      "Set it, for example to 0.0.0.0:8093, so that Prometheus needs no credentials.")             \
    X(text, datacenter, "dc1", 1, 63, NETWORK, MORE,                                               \
      "Datacenter name for Consul clients and DNS. It must be the same on all nodes.",             \
      "If this cluster replaces Consul, keep Consul's datacenter name.")                           \
    X(list, http_allowed_origins, "", 0, 4096, NETWORK, MORE,                                      \
      "Origins that CORS allows, such as https://ui.example; * allows all.",                       \
      "Set it if a web page from another server calls the API.")                                   \
    X(flag, console, "true", 0, 0, NETWORK, MORE, "Serves the web console at /ui/.",               \
      "Turn it off if nobody needs the console.")                                                  \
    X(list, http_allowed_hosts, "", 0, 4096, NETWORK, MORE,                                        \
      "Extra names that browsers may send in the Host header without TLS; * allows all.",          \
      "Set it if a browser gets status 421. IP addresses, localhost and the node's own names are " \
      "always allowed.")                                                                           \
    X(text, tls_certificate, "", 0, 4096, SECURITY, MAIN,                                          \
      "PEM file with this node's certificate and its chain; if empty, there is no TLS.",           \
      "Set it if the node listens beyond loopback. Changes of the file need no restart.")          \
    X(text, tls_key, "", 0, 4096, SECURITY, MAIN, "PEM file with the key of tls-certificate.",     \
      "Set it with tls-certificate.")                                                              \
    X(text, tls_authority, "", 0, 4096, SECURITY, MAIN,                                            \
      "PEM file with the CAs that sign the certificates of nodes and clients.",                    \
      "Set it with tls-certificate. It may also hold revocation lists (CRLs).")                    \
    X(choice, tls_clients, "required", 0, 0, SECURITY, MORE,                                       \
      "{required,optional,off} Whether clients must use TLS, once tls-certificate is set.",        \
      "Use optional while clients move to TLS: each port then also accepts plain connections.")    \
    X(choice, tls_peers, "required", 0, 0, SECURITY, MORE,                                         \
      "{required,optional,off} Whether nodes must use TLS with each other, once tls-certificate "  \
      "is set.",                                                                                   \
      "Use optional while a running cluster moves to TLS, node by node.")                          \
    X(text, peer_certificate, "", 0, 4096, SECURITY, MORE,                                         \
      "Certificate that this node presents to other nodes; if empty, tls-certificate.",            \
      "Set it, with peer-key, if tls-certificate comes from a public CA.")                         \
    X(text, peer_key, "", 0, 4096, SECURITY, MORE, "PEM file with the key of peer-certificate.",   \
      "Set it with peer-certificate.")                                                             \
    X(text, peer_authority, "", 0, 4096, SECURITY, MORE,                                           \
      "CAs that sign the certificates of nodes; if empty, tls-authority.",                         \
      "Set it so that the clients' CA cannot issue node certificates.")                            \
    X(u64, handshakes_per_second_max, "1000", 0, 1000000, SECURITY, MORE,                          \
      "TLS connections that one address may open in a second; 0 means no limit.",                  \
      "Raise it if many clients come through one proxy.")                                          \
    X(flag, insecure, "false", 0, 0, SECURITY, MAIN,                                               \
      "Allows listening beyond loopback without TLS, and remote clients without authentication.",  \
      "Set it only in a network where everybody may read and change everything.")                  \
    X(list, check_networks, "", 0, 4096, SECURITY, MORE,                                           \
      "Networks that health checks of services may connect to, such as 10.0.0.0/8. It must be "    \
      "the same on all nodes.",                                                                    \
      "Set it if clients register checks for addresses other than their own.")                     \
    X(ms, login_ttl, "15m", 1000, 86400000, SECURITY, MORE, "Lifetime of a session token.",        \
      "Raise it if clients cannot log in again by themselves.")                                    \
    X(text, join_token_file, "", 0, 4096, SECURITY, MORE,                                          \
      "File with the token that this node uses to join, and to read other nodes' status.",         \
      "Set it if the cluster has users but its nodes have no certificates.")                       \
    X(text, audit_log, "", 0, 4096, SECURITY, MORE,                                                \
      "File that gets a line of JSON for each change, login and refusal; - is standard output.",   \
      "Set it to know who changed what. To rotate the file, rename it.")                           \
    X(list, join, "", 0, 4096, CLUSTER, MAIN,                                                      \
      "HTTP addresses of members of the cluster to join; if empty, a new node bootstraps its own " \
      "cluster.",                                                                                  \
      "Set it on each new node but the first. After joining, it matters only if all members "      \
      "change their addresses.")                                                                   \
    X(list, initial_cluster, "", 0, 4096, CLUSTER, MAIN,                                           \
      "HTTP addresses of all nodes of a new cluster.",                                             \
      "Use it instead of join if all nodes start with the same settings. The first listed node "   \
      "bootstraps the cluster once all others are up and have no data.")                           \
    X(flag, rejoin, "false", 0, 0, CLUSTER, MORE,                                                  \
      "Rejoins the cluster at the start if this node has lost a disk or was removed.",             \
      "Set it if volumes may get lost. It needs node-id, and join or initial-cluster. Once a "     \
      "quorum agrees, the node deletes its remaining data and joins empty.")                       \
    X(flag, leave_on_stop, "false", 0, 0, CLUSTER, MORE,                                           \
      "Leaves the cluster at a graceful shutdown, and joins again at the next start.",             \
      "Set it on nodes that scaling down may remove. Nodes listed in initial-cluster never "       \
      "leave, nor do the last three voters.")                                                      \
    X(flag, observer, "false", 0, 0, CLUSTER, MAIN,                                                \
      "Joins as an observer: a member that holds all data but has no vote.",                       \
      "Set it on nodes that answer stale reads for many clients. It applies only when a node "     \
      "joins. Later, use tierkv members promote or demote.")                                       \
    X(flag, forward, "false", 0, 0, CLUSTER, MORE,                                                 \
      "Forwards requests to the leader, instead of redirecting the clients.",                      \
      "Turn it on if clients cannot follow redirects or cannot reach all nodes.")                  \
    X(u64, leader_priority, "0", 0, 1000, CLUSTER, MORE,                                           \
      "The healthy voter with the highest priority becomes the leader.",                           \
      "Raise it on the nodes nearest to writing clients.")                                         \
    X(ms, election_timeout, "auto", 50, 60000, CLUSTER, MORE,                                      \
      "How long the leader may be silent before an election; auto adapts to the network, from "    \
      "250ms to 1s.",                                                                              \
      "Set more than 1s if elections happen without a failure. Timeouts that are multiples of "    \
      "this setting count auto as 1s.")                                                            \
    X(ms, heartbeat, "100ms", 5, 10000, CLUSTER, MORE, "Interval of the leader's heartbeats.",     \
      "Keep it at a tenth of election-timeout, if you set that. More than half is refused.")       \
    X(bytes, log_retained_bytes, "1GiB", 0, 1099511627776, CLUSTER, MORE,                          \
      "Disk space for log entries kept for members that are down.",                                \
      "Raise it for longer outages. A member that needs older entries must copy all data again.")  \
    X(bytes, transfer_log_bytes_max, "16GiB", 0, 1099511627776, CLUSTER, MORE,                     \
      "Disk space for log entries kept while a node copies all data from the leader.",             \
      "Raise it if heavy writes make such a copy start over.")                                     \
    X(bytes, transfer_bytes_per_second_max, "128MiB", 0, 1099511627776, CLUSTER, MORE,             \
      "Rate at which a node copies all data from the leader; 0 means no limit. Earlier versions "  \
      "are copied at an eighth of this rate.",                                                     \
      "Lower it if such a copy slows clients down. Raise it to add nodes faster.")                 \
    X(flag, force_new_cluster, "false", 0, 0, CLUSTER, MORE,                                       \
      "Starts a new cluster of one node with this node's data.",                                   \
      "Use it only if the quorum is permanently lost, or on a copy of a data directory.")          \
    X(text, restore, "", 0, 4096, CLUSTER, MAIN,                                                   \
      "Backup from which this node bootstraps a new cluster; - reads standard input.",             \
      "The node must have no data. With initial-cluster, only the first listed node reads the "    \
      "backup. Remove the setting afterwards.")                                                    \
    X(flag, restore_damaged, "false", 0, 0, CLUSTER, MORE,                                         \
      "Restores a backup even if some of its values are damaged. Reads of their keys then fail.",  \
      "Use it only if no good backup is left. tierkv backup --check names the keys.")              \
    X(choice, salvage, "off", 0, 0, CLUSTER, MORE,                                                 \
      "{off,preview,on} Lets the only node of a cluster start with a damaged index, by dropping "  \
      "the unreadable keys.",                                                                      \
      "Use preview first: it logs what would be lost, and exits. Remove the setting afterwards.")  \
    X(ms, backup_keep, "5m", 0, 86400000, CLUSTER, MORE,                                           \
      "How long an interrupted download of a backup can be resumed.",                              \
      "Raise it if the backup client may be disconnected for longer.")                             \
    X(bytes, hot_bytes, "auto", 1048576, 1125899906842624, MEMORY, MORE,                           \
      "Memory of the hot tier; auto takes the part of memory-bytes that nothing else needs.",      \
      "Set it for a fixed size. GET /tiers/curve predicts the hit rate for other sizes.")          \
    X(bytes, warm_bytes, "4GiB", 1048576, 1125899906842624, MEMORY, MAIN,                          \
      "Disk space of the warm tier; beyond it, values move to the cold tier. The default is "      \
      "lower on a small disk.",                                                                    \
      "Raise it to the space that the SSD has for values.")                                        \
    X(prefixes, keep_warm, "", 0, 16384, MEMORY, MORE,                                             \
      "Key prefixes whose values never move to the cold tier, such as config/,/registry/leases/.", \
      "Set it on all nodes for rarely read keys that must answer quickly. Prefixes are "           \
      "percent-encoded: write %2C for a comma, and %25 for a percent sign.")                       \
    X(choice, policy, "lru", 0, 0, MEMORY, MAIN,                                                   \
      "{lru,clock,slru,twoq,arc,s3fifo,sieve,wtinylfu,auto} Eviction policy of the hot tier; "     \
      "auto picks the best one for the load.",                                                     \
      "GET /tiers/curve predicts the hit rate of each policy.")                                    \
    X(text, placement, "default", 0, 4096, MEMORY, MORE,                                           \
      "Policy that decides which values stay in the warm tier: default, density, frequency, "      \
      "scan, balanced, recency, or the path of a library.",                                        \
      "Record an access-trace, and compare the policies with tierbench tiers.")                    \
    X(flag, curve, "true", 0, 0, MEMORY, MORE,                                                     \
      "Samples keys to predict hit rates for GET /tiers/curve.",                                   \
      "Turn it off to save processor time. It must be on if policy is auto.")                      \
    X(figures, tier_prices, "4,0.1,0.02", 5, 64, MEMORY, MORE,                                     \
      "Prices of memory, SSD and HDD per GB and month for GET /tiers/cost.",                       \
      "Set them to what you pay.")                                                                 \
    X(figures, tier_latencies, "1,100,8000", 5, 64, MEMORY, MORE,                                  \
      "Latencies of a read from memory, SSD and HDD in microseconds for GET /tiers/cost.",         \
      "Set them to your disks' measured latencies.")                                               \
    X(bytes, disk_free_bytes_min, "128MiB", 0, 1099511627776, DISKS, MORE,                         \
      "Writes are refused if the disk of data-dir has less free space. Values below 48 MiB count " \
      "as 48 MiB.",                                                                                \
      "Raise it if other programs need space on that disk.")                                       \
    X(bytes, cold_write_bytes_per_second_max, "0", 0, 1125899906842624, DISKS, MORE,               \
      "Limit on writes to the cold disk; 0 means no limit.",                                       \
      "Set it if reads from the cold disk get slow. It is suspended while the warm tier is over "  \
      "112.5 % of warm-bytes.")                                                                    \
    X(bytes, compact_bytes_per_second_max, "0", 0, 1125899906842624, DISKS, MORE,                  \
      "Limit on the I/O that reclaims space in cold files (compaction); 0 means no limit.",        \
      "Set it if reads from the cold disk get slow during compaction.")                            \
    X(bytes, history_bytes, "1GiB", 0, 1125899906842624, DISKS, MORE,                              \
      "Space on the cold disk for earlier versions of all keys; 0 means no history.",              \
      "Raise it if earlier versions are gone too soon.")                                           \
    X(flag, history_remove, "false", 0, 0, DISKS, MORE,                                            \
      "Deletes the history's files at the start, if history-bytes is 0.",                          \
      "Set it to free their space. Otherwise they stay until you run tierkv erase.")               \
    X(ms, history_age, "168h", 1000, 3153600000000, DISKS, MORE,                                   \
      "Age at which earlier versions are removed.",                                                \
      "Raise it, together with history-bytes, to keep them for longer.")                           \
    X(ms, scrub_interval, "168h", 0, 31536000000, DISKS, MORE,                                     \
      "How often a background scrub checks all stored data for damage; 0 means never.",            \
      "Shorten it to find damaged data earlier.")                                                  \
    X(bytes, scrub_bytes_per_second_max, "16MiB", 0, 1125899906842624, DISKS, MORE,                \
      "Read rate of the scrub; 0 means no limit. Half is for the tiers, half for the history and " \
      "the Raft log.",                                                                             \
      "Raise it if the disks hold more than can be verified in scrub-interval.")                   \
    X(ms, cold_disk_timeout, "8s", 100, 3600000, DISKS, MORE,                                      \
      "Time without an answer after which the disk of cold-dir counts as hanging.",                \
      "Raise it if a slow but working disk makes /readyz fail.")                                   \
    X(flag, direct_io, "true", 0, 0, DISKS, MORE,                                                  \
      "Bypasses the page cache for the cold tier where the file system allows it.",                \
      "Turn it off if the machine has memory to spare for the page cache.")                        \
    X(bytes, max_value_bytes, "1536KiB", 1, 16777216, LIMITS, MAIN, "Largest size of a value.",    \
      "Raise it together with memory-bytes. Larger values are refused with 413.")                  \
    X(bytes, max_body_bytes, "4MiB", 64, 67108864, LIMITS, MORE,                                   \
      "Largest size of the body of POST /key and POST /txn.",                                      \
      "Raise it to set more keys in one request. A larger body is refused with 413.")              \
    X(u64, connections_max, "10000", 1, 1000000, LIMITS, MORE, "Client connections at one time.",  \
      "Raise it, and the limit of open files, for more clients.")                                  \
    X(ms, request_timeout, "10s", 10, 600000, LIMITS, MORE,                                        \
      "Time after which a waiting write or consistent read is answered with 503.",                 \
      "Set it below the timeout of your clients, so that they get the answer.")                    \
    X(ms, idle_timeout, "60s", 100, 86400000, LIMITS, MORE,                                        \
      "Time after which an idle connection is closed. If unset, a keep-alive connection may idle " \
      "for 75s between requests.",                                                                 \
      "Raise it if clients reconnect too often.")                                                  \
    X(ms, drain_timeout, "5s", 0, 600000, LIMITS, MORE,                                            \
      "Time that running requests have to finish at shutdown.",                                    \
      "Keep it below the time that your service manager allows for a stop.")                       \
    X(u64, requests_in_flight_max, "16384", 1, 1000000, LIMITS, MORE,                              \
      "Requests per thread that may wait for a disk or for other nodes; further ones get 503.",    \
      "Lower it to refuse an overload earlier.")                                                   \
    X(u64, http2_streams_max, "2048", 100, 65536, LIMITS, MORE,                                    \
      "Requests that one HTTP/2 connection may have open, watches included.",                      \
      "Raise it if one client or proxy has more watches. gRPC always allows 4,096.")               \
    X(u64, watches_max, "10000", 1, 1000000, LIMITS, MORE,                                         \
      "Watches that may be open at one time; further ones get 429.",                               \
      "Raise it, and connections-max, for more waiting clients.")                                  \
    X(u64, operations_max, "65536", 1, 10000000, LIMITS, MORE,                                     \
      "Writes and consistent reads that may wait in the whole node; further ones get 503.",        \
      "Lower it to refuse an overload earlier.")                                                   \
    X(bytes, operations_bytes_max, "auto", 1048576, 1099511627776, LIMITS, MORE,                   \
      "Memory for waiting writes; further writes get 503.",                                        \
      "Keep it above the size of your largest write.")                                             \
    X(bytes, buffers_bytes_max, "auto", 1048576, 1099511627776, LIMITS, MORE,                      \
      "Memory that all requests share: bodies, responses and watch events.",                       \
      "Raise it if requests wait for memory, or if large responses get 413.")                      \
    X(choice, log_level, "info", 0, 0, LOGGING, MAIN,                                              \
      "{debug,info,warning,error} Least severe level that is logged.",                             \
      "Use debug to investigate a problem.")                                                       \
    X(choice, log_format, "logfmt", 0, 0, LOGGING, MAIN, "{logfmt,json} Format of log lines.",     \
      "Use json if your log system reads JSON.")                                                   \
    X(text, access_trace, "", 0, 4096, LOGGING, MORE,                                              \
      "File that records this node's reads and writes with hashed keys, for tierbench.",           \
      "Set it to compare policies and sizes of tiers on your own load.")                           \
    X(fraction, access_trace_sample, "1", 1, 1000000, LOGGING, MORE,                               \
      "Share of the keys that access-trace records, such as 0.01 or 1%.",                          \
      "Lower it on a busy node, so that the file covers more time.")                               \
    X(bytes, access_trace_bytes_max, "1GiB", 4096, 1125899906842624, LOGGING, MORE,                \
      "File size at which access-trace pauses. Rename or remove the file to continue.",            \
      "Raise it for a longer trace: a request takes about 42 bytes.")                              \
    X(u64, http_loops, "0", 0, 256, EXPERT, MORE,                                                  \
      "Threads that serve clients; 0 means one for each core, or fewer if CPU or memory is "       \
      "limited.",                                                                                  \
      "Lower it if other programs share the machine.")                                             \
    X(bytes, entry_bytes_max, "1MiB", 4096, 8388608, EXPERT, MORE,                                 \
      "Size up to which writes are batched in one log entry.",                                     \
      "Lower it if a slow network delays small writes behind large entries.")                      \
    X(u64, entries_in_flight_max, "8", 1, 1024, EXPERT, MORE,                                      \
      "Uncommitted log entries that the leader may have at one time.",                             \
      "Raise it if the nodes are far apart and writes wait for the network.")                      \
    X(flag, log_compression, "true", 0, 0, EXPERT, MORE,                                           \
      "Whether the leader compresses values and log entries for all nodes.",                       \
      "Turn it off if values are already compressed.")                                             \
    X(bytes, log_cache_bytes, "auto", 1048576, 1099511627776, EXPERT, MORE,                        \
      "Memory for log entries that are not yet in the warm tier, or that followers may need. "     \
      "Under heavy load the log takes up to twice as much.",                                       \
      "Raise it for larger flushes. A restart then replays more of the log.")                      \
    X(bytes, warm_map_bytes, "1TiB", 16777216, 17592186044416, EXPERT, MORE,                       \
      "Largest size of the warm tier's file, reserved as address space.",                          \
      "Raise it for a larger warm-bytes. Lower it where address space is limited.")                \
    X(bytes, cold_segment_bytes, "256MiB", 1048576, 4294967296, EXPERT, MORE,                      \
      "Size at which the cold tier starts a new file.",                                            \
      "Lower it to let compaction work in smaller steps.")                                         \
    X(ms, flush_interval, "1s", 10, 600000, EXPERT, MORE,                                          \
      "Age at which writes are flushed from memory to the warm tier. If unset, it grows to at "    \
      "most 8s under heavy writes.",                                                               \
      "Raise it so that frequently changed keys are flushed less often. A restart then replays "   \
      "more of the log.")                                                                          \
    X(bytes, flush_bytes, "32MiB", 65536, 1099511627776, EXPERT, MORE,                             \
      "Unflushed bytes that trigger a flush. The default is capped at a third of "                 \
      "dirty-bytes-max.",                                                                          \
      "Lower it if a flush delays other reads and writes of the SSD.")                             \
    X(bytes, dirty_bytes_max, "0", 0, 1125899906842624, EXPERT, MORE,                              \
      "Memory for writes that are not yet in the warm tier. Writes are throttled once it is half " \
      "full. 0 means half of hot-bytes, at most 128 MiB.",                                         \
      "Lower it for a faster restart after a crash. Raise it to absorb longer bursts of writes.")  \
    X(u64, disk_reads_in_flight_max, "256", 1, 4096, EXPERT, MORE,                                 \
      "Concurrent reads per disk, for each thread that serves clients.",                           \
      "Lower it if a slow disk has long queues.")                                                  \
    X(u64, warm_reader_threads, "32", 1, 256, EXPERT, MORE,                                        \
      "Threads that read from the warm tier's disk.",                                              \
      "Raise it if reads queue up while the SSD has spare capacity.")                              \
    X(u64, cold_read_percent_max, "5", 1, 100, EXPERT, MORE,                                       \
      "Target for the percentage of reads that reach the cold disk. Above the target, cold "       \
      "values need fewer reads to return to the SSD.",                                             \
      "Lower it if too many reads wait for the cold disk.")

#endif
