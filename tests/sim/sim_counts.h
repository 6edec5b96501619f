/* Counts what happens in stories, to show what the seeds reach and what they never do. */
#ifndef TIERKV_TESTS_SIM_COUNTS_H
#define TIERKV_TESTS_SIM_COUNTS_H

#define SIM_COUNTS(X)                                                                              \
    X(COMMITTED, "entries committed")                                                              \
    X(WRITES, "writes acknowledged")                                                               \
    X(READS_CONSISTENT, "consistent reads")                                                        \
    X(READS_DEFAULT, "default reads")                                                              \
    X(READS_STALE, "stale reads")                                                                  \
    X(FORWARDED, "requests passed on to the leader")                                               \
    X(REPEATED, "commands that were in the log twice")                                             \
    X(REFUSED, "requests refused")                                                                 \
    X(OUTCOME_UNKNOWN, "requests without an answer")                                               \
    X(LEASES_RENEWED, "leases renewed")                                                            \
    X(LEASES_REVOKED, "leases revoked")                                                            \
    X(LEASES_ENDED, "leases ended")                                                                \
    X(TXNS, "transactions carried out")                                                            \
    X(TXNS_REFUSED, "transactions whose guards do not hold")                                       \
    X(TXNS_REPEATED, "transactions sent again with their id")                                      \
    X(BRANCHES_THEN, "etcd transactions whose compares hold")                                      \
    X(BRANCHES_ELSE, "etcd transactions whose compares do not hold")                               \
    X(CONSUL_TXNS, "Consul transactions carried out")                                              \
    X(CONSUL_TXNS_FAILED, "Consul transactions in which an operation fails")                       \
    X(TXNS_RETRIED, "transactions decided again after a refusal")                                  \
    X(TXNS_REBASED, "the same, with reads rebased after the commit")                               \
    X(RANGES, "ranges of several pages")                                                           \
    X(RANGES_PAST, "the same, at a past revision")                                                 \
    X(RANGES_FOLDED, "the same, with a separator")                                                 \
    X(READS_LOST, "reads for which the history was too short")                                     \
    X(WAITS_WOKEN, "waits ended by a change")                                                      \
    X(WAITS_OVER, "waits whose time was over")                                                     \
    X(KEYS_ENDED, "keys whose time was over")                                                      \
    X(WATCHED, "pages of changes for watchers")                                                    \
    X(WATCH_READINGS, "pages that came from the history")                                          \
    X(WATCHES_ERASED, "watchers that were told of an erasure")                                     \
    X(RULES_CONFIRMED, "quotas confirmed by all members")                                          \
    X(QUOTA_WRITES, "writes within a quota")                                                       \
    X(QUOTA_REFUSALS, "writes refused for a quota")                                                \
    X(ERASURES, "erasures")                                                                        \
    X(VALUES_KEPT, "values that erasures have left in the files")                                  \
    X(ELECTIONS, "elections won")                                                                  \
    X(MESSAGES_LOST, "messages lost")                                                              \
    X(MESSAGES_DOUBLED, "messages doubled")                                                        \
    X(MESSAGES_OVERTAKEN, "messages overtaken")                                                    \
    X(MESSAGES_CUT, "messages into a cut link")                                                    \
    X(CONNECTIONS_ENDED, "connections ended")                                                      \
    X(CONNECTIONS_REFUSED, "connections refused")                                                  \
    X(REJECTIONS, "rejections by a firewall or a proxy")                                           \
    X(PARTITIONS_HALF, "partitions in two")                                                        \
    X(PARTITIONS_ONE, "partitions of one node")                                                    \
    X(PARTITIONS_RING, "partitions to a ring")                                                     \
    X(PARTITIONS_ONE_WAY, "partitions one way")                                                    \
    X(CRASHES, "crashes")                                                                          \
    X(CRASHES_SILENT, "crashes of a machine")                                                      \
    X(CRASHES_ALL, "crashes of all at once")                                                       \
    X(CRASHES_IN_A_WRITE, "crashes in the middle of the tiers' I/O")                               \
    X(ENTRIES_LOST, "unsynced entries lost by a crash")                                            \
    X(APPENDS_TORN, "appends torn by a crash")                                                     \
    X(STOPS, "orderly stops")                                                                      \
    X(PAUSES, "pauses of a process")                                                               \
    X(HANGS, "hangs of a Raft thread")                                                             \
    X(READS_OF_HUNG, "default reads of a leader whose Raft thread hangs")                          \
    X(CLOCK_JUMPS, "jumps of a monotonic clock")                                                   \
    X(WALL_CLOCK_JUMPS, "jumps of a wall clock")                                                   \
    X(DISKS_SLOW, "slow disks")                                                                    \
    X(DISKS_STALLED, "stalled disks")                                                              \
    X(DISKS_FAILED, "disks whose writes fail")                                                     \
    X(APPENDS_NO_SPACE, "log segments refused by a full disk")                                     \
    X(WRITES_NO_SPACE, "writes refused for a full disk")                                           \
    X(TIERS_NO_SPACE, "tier writes to a full disk")                                                \
    X(LOGS_CUT, "log truncations by a snapshot")                                                   \
    X(LOGS_TAKEN_BACK, "log truncations by another leader")                                        \
    X(TRANSFERS_BEGUN, "state transfers begun")                                                    \
    X(TRANSFERS_BROKEN, "state transfers broken off")                                              \
    X(TRANSFERS_DONE, "states installed")                                                          \
    X(JOINS, "nodes joined")                                                                       \
    X(REMOVALS, "members removed")                                                                 \
    X(REPLACEMENTS, "members replaced")                                                            \
    X(DISKS_REPLACED, "members replaced by themselves, with an empty disk")                        \
    X(ADDRESSES_CHANGED, "addresses changed")                                                      \
    X(OBSERVED, "members made observers")                                                          \
    X(PROMOTED, "observers given a vote")                                                          \
    X(UPGRADES, "members upgraded from the previous release")                                      \
    X(HANDOVERS, "leadership transfers")                                                           \
    X(SUCCESSIONS_SHORT, "successors of a leader whose disk was short")                            \
    X(SUCCESSIONS_HANG, "successors of a leader whose disk hung")                                  \
    X(TRIALS_KILL, "trials with a killed leader")                                                  \
    X(TRIALS_SILENCE, "trials with a silent leader")                                               \
    X(TRIALS_FIREWALL, "trials with a firewall")                                                   \
    X(TRIALS_UNNOTICED, "the same, unnoticed by the leader")                                       \
    X(TRIALS_PROXY, "trials with a restarting proxy")                                              \
    X(TRIALS_RESETS, "trials with resetting links")                                                \
    X(TRIALS_ONE_FOLLOWER, "trials with one rejected follower")                                    \
    X(TRIALS_FAR, "trials with a round trip of 100 ms")                                            \
    X(TRIALS_OF_FIVE, "trials with five voters")                                                   \
    X(RENEWALS_AT_DEPOSED, "renewals that a deposed leader has refused")                           \
    X(CHANGES_REFUSED, "membership changes refused")                                               \
    X(DAMAGED_WARM, "warm values damaged")                                                         \
    X(DAMAGED_COLD, "cold values damaged")                                                         \
    X(REPAIRED, "damaged values that could be read again")                                         \
    X(COPIES_TAKEN, "good copies taken by a repair")                                               \
    X(READS_FAILED, "failed reads of warm files")                                                  \
    X(COLD_READS_FAILED, "failed reads of cold files")                                             \
    X(ENGINES_STOPPED, "engines stopped by read errors")                                           \
    X(CHECKS_REPEATED, "checks that could not read the index")                                     \
    X(DAMAGED_INDEXES, "indexes damaged")                                                          \
    X(DAMAGED_ENTRIES, "last log entries damaged")                                                 \
    X(REBUILDS, "states rebuilt")                                                                  \
    X(STATES_BEFORE_JOIN, "states from before the rebuilding node joined")                         \
    X(DISKS_REVERTED, "disks reverted to a snapshot")                                              \
    X(DEMOTED, "values in the cold tier at the end")

enum sim_count {
#define X(name, text) SIM_COUNT_##name,
    SIM_COUNTS(X)
#undef X
        SIM_COUNTS_N
};

extern const char *const sim_count_names[SIM_COUNTS_N];

/* Adds one. */
void sim_count(enum sim_count count);

#endif
