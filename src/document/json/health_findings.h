/* The findings that a health report can have, with the advice for each. health_report.c decides
 * which of them apply, and defines the weights. */
#ifndef TIERKV_DOCUMENT_JSON_HEALTH_FINDINGS_H
#define TIERKV_DOCUMENT_JSON_HEALTH_FINDINGS_H

#include "document/json/health_report.h"

#define HEALTH_REPLACE "tierkv members replace NAME"
#define HEALTH_REFILL                                                                              \
    "empty its data-dir and cold-dir, start it with --join, and run: " HEALTH_REPLACE

/* All kinds of findings: X(identifier, code in JSON, weight, advice). NAME in the advice is replaced by the member's name. */
#define HEALTH_FINDINGS(X)                                                                         \
    X(NO_ANSWER, "no_answer", NOTICE,                                                              \
      "Check the endpoints and your credentials, and that the nodes run.")                         \
    X(NO_LEADER, "no_leader", CAUTION,                                                             \
      "Start the missing voters, and check the network between them. If a majority is lost for "   \
      "good, see tierkvd --force-new-cluster.")                                                    \
    X(UNREACHABLE, "unreachable", OUTAGE,                                                          \
      "Start it, or check the network. If it is lost for good, start an empty node in its "        \
      "place and run: " HEALTH_REPLACE)                                                            \
    X(NO_ACCESS, "no_access", OUTAGE,                                                              \
      "Check its certificate and its log. A node that lost its data knows no users; then "         \
      "run: " HEALTH_REPLACE)                                                                      \
    X(LOST_DATA, "lost_data", OUTAGE, "Run: " HEALTH_REPLACE)                                      \
    X(WRONG_DATA, "wrong_data", OUTAGE, "Stop it, " HEALTH_REFILL)                                 \
    X(FOREIGN, "foreign", OUTAGE,                                                                  \
      "Check the address, node-id and data-dir of that server. If it is the member and lost its "  \
      "data, " HEALTH_REFILL)                                                                      \
    X(WRONG_CLUSTER, "wrong_cluster", OUTAGE,                                                      \
      "It serves nobody until you act. Decide which cluster is the right one.")                    \
    X(CUT_OFF, "cut_off", OUTAGE,                                                                  \
      "Check the network and the certificates between it and the leader's raft-address.")          \
    X(NOT_READY, "not_ready", OUTAGE, "Wait a moment. If this lasts, read its log.")               \
    X(FAR_BEHIND, "too_far_behind", OUTAGE, "Wait: the leader sends it a full copy.")              \
    X(LAGGING, "lagging", CAUTION, "If this lasts, check its disk, processor and network.")        \
    X(DISK_FULL, "disk_full", OUTAGE,                                                              \
      "Add space, delete keys, or lower warm-bytes. Deletes need about 16 MiB, and free nothing "  \
      "until a running backup ends.")                                                              \
    X(DISK_SHORT, "disk_short", NOTICE, "Add space, or delete keys.")                              \
    X(DISK_HANGS, "disk_hangs", OUTAGE,                                                            \
      "Check the disk of data-dir and the load. Replace the node if this lasts.")                  \
    X(COLD_DISK, "cold_disk", CAUTION, "Check the disk of cold-dir, and the node's log.")          \
    X(HISTORY, "history_incomplete", CAUTION,                                                      \
      "Wait until it has the history before you replace or remove another member.")                \
    X(DISK_CORRUPT, "disk_corrupt", CAUTION, "Replace the disk, " HEALTH_REFILL)                   \
    X(REPAIRING, "disk_corrupt", CAUTION,                                                          \
      "Wait for the repair, and check the disk. Replace it if damage keeps coming.")               \
    X(REPAIR_WAITS, "disk_corrupt", CAUTION,                                                       \
      "That member may have the only good copy: start it, or check its disks. If it is gone for "  \
      "good, remove or replace it: the values then count as lost.")                                \
    X(LOST, "disk_corrupt", CAUTION,                                                               \
      "The node keeps asking the others. "                                                         \
      "Write or delete a key only if every member names it. Check the disk.")                      \
    X(LOST_ALONE, "disk_corrupt", NOTICE,                                                          \
      "Write these keys again, delete them, or run: tierkv rollback KEY REVISION. But first "      \
      "check the disk: after read errors the values return by themselves.")                        \
    X(RECORD_LOST, "disk_corrupt", CAUTION,                                                        \
      "Check the disk. With other members the node keeps asking them. A single node needs a "      \
      "backup, or tierkvd --salvage=preview.")                                                     \
    X(INDEX_CORRUPT, "disk_corrupt", CAUTION,                                                      \
      "Check the disk. With other members the node fetches their state. On a single node, run "    \
      "tierkv backup --skip-damaged at once, then restart it with tierkvd --salvage=preview.")     \
    X(HISTORY_CORRUPT, "history_damaged", CAUTION,                                                 \
      "Wait while it copies them from another member, and check the disk of cold-dir. Without a "  \
      "copy, those changes are gone.")                                                             \
    X(HISTORY_LOST_ALONE, "history_damaged", NOTICE,                                               \
      "Check the disk of cold-dir. The present values are not affected, but some earlier "         \
      "versions "                                                                                  \
      "are gone. The warning ends by itself as the history moves on, after up to twice "           \
      "history-age.")                                                                              \
    X(LOG_CORRUPT, "disk_corrupt", CAUTION,                                                        \
      "Check the disk of data-dir. The node removes a file that stays damaged, once its state "    \
      "has the entries.")                                                                          \
    X(CHECKING, "checking", OUTAGE,                                                                \
      "Wait, and check the disk of data-dir. The node returns by itself once it can read its "     \
      "index and its log.")                                                                        \
    X(REBUILDING, "rebuilding", OUTAGE,                                                            \
      "Wait: it fetches the whole state from a member. It votes meanwhile, but is not counted "    \
      "here. Keep the others running. Check its disks, which need room for a second state.")       \
    X(ERASURES, "erasures_waiting", NOTICE,                                                        \
      "Let a running backup or state transfer end, and check the node's disks and log. Beyond "    \
      "2,048, new erasures get 429.")                                                              \
    X(INDEX, "index_over_budget", NOTICE,                                                          \
      "Set warm-bytes to twice the size of the index or more, and reload the node. Or delete "     \
      "keys.")                                                                                     \
    X(MEMORY, "memory_short", NOTICE,                                                              \
      "Raise memory-bytes, or the container's limit, and restart the node. Its metrics "           \
      "tierkv_memory_* show what takes the memory.")                                               \
    X(QUOTA, "quota_nearly_used", NOTICE,                                                          \
      "Delete keys under that prefix, or raise the limit with: tierkv rule set")                   \
    X(THROTTLED, "quota_refuses_writes", NOTICE,                                                   \
      "Find the client that writes so much, or raise the limit with: tierkv rule set")             \
    X(CERTIFICATE, "certificate_expires", NOTICE,                                                  \
      "Give the node a new one: tierkv certificates node NAME --renew")                            \
    X(REVOKED, "certificate_revoked", OUTAGE,                                                      \
      "Give the node a new one: tierkv certificates node NAME --renew")                            \
    X(AUTHORITY, "authority_expires", NOTICE,                                                      \
      "Add a new authority to the file on all nodes, renew all certificates with it, then remove " \
      "the old one.")                                                                              \
    X(VERSIONS, "mixed_versions", NOTICE, "Finish the upgrade, one node at a time.")               \
    X(UNREPORTED, "release_unreported", NOTICE, HEALTH_REPORT_RELEASE_ADVICE)                      \
    X(IMPORT, "importing", NOTICE,                                                                 \
      "End the import, or repeat its command if it has failed. To give it up: tierkv import "      \
      "--abort")                                                                                   \
    X(CLOCK, "clock_skew", NOTICE,                                                                 \
      "Check the time and its synchronization (NTP) on all members, and first on NAME.")           \
    X(TWO_CLUSTERS, "two_clusters", CAUTION,                                                       \
      "Choose the cluster that goes on, and stop all nodes of the other. Keep the directories of " \
      "both: each may have writes that the other lacks.")                                          \
    X(HASH, "state_differs", CAUTION,                                                              \
      "Start all members: a majority stops the one that differs. Otherwise copy the directories "  \
      "of both, and see \"A member's state differs\" in the manual.")                              \
    X(OUTVOTED, "state_differs", OUTAGE,                                                           \
      "Stop it, and copy its directories: they may have writes that no other member has. Its "     \
      "file node.wrong has the cause and the next steps.")

#endif
