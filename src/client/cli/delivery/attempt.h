/* One attempt to turn a snapshot into the output, and the state of a delivery that it shares with the main
 * loop. The head of delivery.c defines the words. */
#ifndef TIERKV_CLIENT_CLI_DELIVERY_ATTEMPT_H
#define TIERKV_CLIENT_CLI_DELIVERY_ATTEMPT_H

#include "client/cli/delivery/cache.h"
#include "client/cli/delivery/canary.h"
#include "client/cli/delivery/delivery.h"
#include "client/cli/delivery/empty_prefixes.h"
#include "client/cli/delivery/ledger.h"
#include "client/cli/delivery/watch_thread.h"

struct delivery {
    struct cli *cli;
    struct delivery_output *output;
    struct snapshot_prefixes prefixes;
    /* One watch thread for each prefix. With --rollout, these are followed by one thread for each
     * prefix's rollout plan. */
    struct watch_thread *watch_threads[2 * SNAPSHOT_PREFIXES_MAX];
    size_t n_watch_threads;
    struct canary canary;
    bool has_candidate; /* The output holds a rollout's candidate, even if --reload failed */
    uint64_t read_ms;   /* When the keys were last read */
    struct cache cache;
    struct empty_prefixes empty_prefixes;
    struct host_status host_status;
    /* The value of the SIGHUP counter, supervisor_renewals(), when SIGHUP was last handled. */
    int renewals;
    struct ledger ledger;
    const char *reload_url;       /* The value of --reload-url, or NULL */
    bool has_reached_application; /* A connection to that URL was made since the start */
    /* The last reload found no application, which is probably still starting. That is no failure,
     * but the reload is still owed. */
    bool awaits_application;
    bool has_changed; /* The output has changed since this run's first delivery */
    /* The last --check failed. The round is retried, because its result depends on more than the keys. */
    bool is_rejected;
    bool is_put_back; /* The last delivery has ended with the old files */
    /* The `revision_tried` of the change that has killed the application, until SIGHUP; or 0. */
    uint64_t revision_deadly;
    uint64_t revision_read;  /* Revision of the last read; 0 if that read failed */
    uint64_t revision_tried; /* The revision of the change that tierkv last tried to deliver */
    /* The value that `revision_tried` had when the present output was made. */
    uint64_t revision_used;
    int failure_told; /* TIERKV_ code of the last read, to report an outage only once */
    /* In the present outage, a stale state could not be delivered. The quorum's may be better. */
    bool awaits_quorum;
    /* The last stale state of that outage that lacked a prefix. It is not read again. */
    struct snapshot_position lacking;
};

/* Delivers one snapshot: updates the output, runs --reload, and records the result in the host's
 * status report. `is_candidate` says whether the snapshot includes a rollout's changes. Returns
 * an exit code. */
int attempt_deliver(struct delivery *delivery, struct snapshot *snapshot, bool is_candidate);

#endif
