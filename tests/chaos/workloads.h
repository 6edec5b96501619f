/* What the clients do. Each workload has some clients, each a thread that takes turn after turn. */
#ifndef TIERKV_TESTS_DISTURBANCE_WORKLOADS_H
#define TIERKV_TESTS_DISTURBANCE_WORKLOADS_H

#include "chaos/store.h"

struct workload {
    size_t n_clients;
    uint64_t pause_ms; /* Between two turns of a client, on average */
    /* Begins with a node and an API that were chosen by chance. */
    void (*turn)(struct client *client);
    /* Optional. The main thread calls them before the clients start, and after they have stopped and
     * the cluster is healed. */
    void (*begin)(struct client *client);
    void (*end)(struct client *client);
};

extern const struct workload workload_registers, workload_accounts, workload_locks, workload_leases,
    workload_expiries, workload_watches, workload_past, workload_ballast, workload_backups,
    workload_followers;

/* These three are for the main thread and its client. NULL ends the list, which is borrowed. With n_hosts > 0
 * the clients of each workload are spread over so many hosts of lib/hosts.h. */
void workloads_start(const struct workload *const workloads[], struct client *client,
                     struct random *random, size_t n_hosts);
void workloads_stop(void);
/* Lets them judge. The cluster must be healed. */
void workloads_end(struct client *client);

#define REGISTERS_UNDECIDED "operations on registers, without a verdict"
/* From the first call on, registers are also checked between turns. Returns whether one was not linearizable. */
bool registers_seek_breach(void);

/* About so much ballast is in the store, once each of its keys is written. */
#define BALLAST_BYTES (2u << 20)
#define BALLAST_KEYS  "ballast/"
/* Bytes of ballast that were acknowledged so far. */
uint64_t ballast_written(void);
/* Its clients hardly pause until ballast_written() has reached this. */
void ballast_hurry_until(uint64_t bytes);
/* Main thread: some of its keys can be read through the client's node. Most are in the cold tier. */
void ballast_expect_readable(struct client *client);
/* Main thread: tells the chronicle what the client's node itself has for each of its keys. */
void ballast_read_stale(struct client *client);

#define ACCOUNTS_KEYS KEYS "account/"
/* Reports a list of the accounts that does not have the right sum. */
void accounts_judge(const struct reading *reading, bool may_be_empty);

/* Runs the watch once. Returns whether it has told of an event by now. If not, it gets more time. */
bool watch_hears(struct client *client, struct watch *watch);

/* Main thread: follows all keys from that revision on, at first through the client's node. Waits until it and
 * the clients of workload_followers have all that is acknowledged by now. */
void followers_catch_up(struct client *client, uint64_t after);

/* Founds a cluster from the last backup, and tells the chronicle what it has. After nodes_close(). */
void backups_restore(void);

#endif
