/* The monitor thread. It polls the replica and the storage engine, records their changes as events,
 * and samples their statistics. A change that is undone between two polls produces no event. */
#include "core/monitor/monitor.h"

#include "base/clock.h"
#include "base/thread.h"
#include "core/monitor/series.h"
#include "core/monitor/top.h"
#include "core/monitor/totals.h"
#include "runtime/events.h"
#include "runtime/log.h"
#include "runtime/metrics.h"
#include "state/grants/registry.h"
#include "tierkv/version.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define LOOK_MS 250

struct monitor {
    const struct replica *replica;
    struct grants_registry *grants;
    struct tiers *tiers;
    struct thread thread;
    /* The Raft term and the name of the policy as they were last reported. Each poll compares the
     * current values with them to detect a change. */
    uint64_t term;
    const char *policy;
    /* The replica's status at the last poll; empty until the node has caught up with the Raft log.
     */
    struct replica_status cluster;
    bool is_open; /* Access control (RBAC) is off, and the warning about it has been logged */
    /* The counters at the start of the current interval of the time series, and when that interval
     * ends. */
    struct totals totals;
    struct metrics_latencies writes;
    uint64_t step_due_ms;
};

const struct replica_member *monitor_member(const struct replica_status *status, uint64_t raft_id)
{
    const struct replica_member *member = replica_member_find(status, raft_id);

    return member != NULL && *member->name != '\0' ? member : NULL;
}

/* ---- Detecting changes, and recording them as events ---- */

static void leader_look(struct monitor *monitor, const struct replica_status *status)
{
    const struct replica_member *leader = monitor_member(status, status->leader_id);

    if (leader != NULL && status->term != monitor->term) {
        monitor->term = status->term;
        events_add("election", "%s leads in term %" PRIu64, leader->name, status->term);
    }
}

static void members_compare(const struct replica_status *before, const struct replica_status *now)
{
    static const char *const roles[] = {[REPLICA_MEMBER_VOTER] = "a voter",
                                        [REPLICA_MEMBER_OBSERVER] = "an observer",
                                        [REPLICA_MEMBER_SPARE] = "a node that is catching up"};

    for (size_t i = 0; i < before->n_members; i++) {
        const struct replica_member *was = &before->members[i];
        if (*was->name != '\0' && monitor_member(now, was->raft_id) == NULL) {
            events_add("member", "%s was removed", was->name);
        }
    }
    for (size_t i = 0; i < now->n_members; i++) {
        const struct replica_member *is = &now->members[i];
        const struct replica_member *was = monitor_member(before, is->raft_id);
        if (*is->name != '\0' && (was == NULL || was->role != is->role)) {
            events_add("member", "%s %s %s", is->name, was == NULL ? "joined as" : "became",
                       roles[is->role]);
        }
    }
}

/* Records changes of the members as events. Begins only when the node has caught up, so that
 * changes replayed at startup are not reported. */
static void members_look(struct monitor *monitor, const struct replica_status *status)
{
    if (monitor->cluster.n_members > 0) {
        members_compare(&monitor->cluster, status);
    } else if (!status->caught_up || !status->registered) {
        return;
    }
    monitor->cluster = *status;
}

static void policy_look(struct monitor *monitor, const char *name)
{
    if (monitor->policy != NULL && strcmp(monitor->policy, name) != 0) {
        events_add("policy", "The eviction policy switched from %s to %s", monitor->policy, name);
    }
    monitor->policy = name;
}

/* Logs when RBAC is found to be off, or is turned on. Waits until the node has caught up, because
 * the missing log entries may still add an administrator. */
static void rights_look(struct monitor *monitor, const struct replica_status *status)
{
    struct grants *grants = NULL;
    const bool is_open = !grants_registry_renew(monitor->grants, &grants)->enabled;

    grants_release(grants);
    if (!status->caught_up || !status->registered || is_open == monitor->is_open) {
        return;
    }
    monitor->is_open = is_open;
    if (is_open) {
        log_warning("RBAC is off",
                    LOG_TEXT("effect", "every account on this machine may do everything"),
                    LOG_TEXT("advice", "Add an administrator: tierkv user add NAME --role root. "
                                       "If there is one: tierkv auth enable"));
    } else {
        log_info("RBAC is on");
    }
}

/* ---- Sampling the statistics for the time series ---- */

static void lags_note(const struct replica_status *status, struct series_step *step)
{
    for (size_t i = 0; status->role == REPLICA_LEADER && i < status->n_members; i++) {
        const struct replica_member *member = &status->members[i];
        const uint64_t lag = replica_member_lag(member, status->commit_index);
        if (member->raft_id != status->leader_id) {
            step->peer_ids[step->n_peers] = member->raft_id;
            step->peer_lags[step->n_peers++] = lag < UINT32_MAX ? (uint32_t)lag : UINT32_MAX;
        }
    }
}

static void step_begin(struct monitor *monitor, const struct totals *totals,
                       struct metrics_latencies writes)
{
    monitor->totals = *totals;
    monitor->writes = writes;
    monitor->step_due_ms = totals->of[TOTAL_MS] + SERIES_STEP_MS - LOOK_MS / 2;
}

static void step_end(struct monitor *monitor, const struct totals *totals,
                     const struct replica_status *status)
{
    const struct totals growth = totals_minus(totals, &monitor->totals);
    const struct metrics_latencies writes = metrics_latencies(METRIC_WRITE_LATENCY);
    const double seconds = (double)growth.of[TOTAL_MS] / 1000;
    struct series_step step = {
        .time_ms = clock_wall_ms(),
        .writes = (double)growth.of[TOTAL_WRITES] / seconds,
        .write_p50_us = metrics_quantile_us(&writes, &monitor->writes, 0.5),
        .write_p99_us = metrics_quantile_us(&writes, &monitor->writes, 0.99),
    };

    for (size_t tier = 0; tier <= TIERS_TIER_COLD; tier++) {
        step.reads[tier] = (double)growth.of[TOTAL_READS + tier] / seconds;
    }
    lags_note(status, &step);
    series_add(&step);
    step_begin(monitor, totals, writes);
}

/* ---- Starting, running and stopping the thread ---- */

static void look(struct monitor *monitor)
{
    const struct totals totals = totals_now(monitor->tiers);
    struct replica_status status;
    struct tiers_placement placement;

    replica_status(monitor->replica, &status);
    tiers_placement(monitor->tiers, &placement);
    leader_look(monitor, &status);
    members_look(monitor, &status);
    rights_look(monitor, &status);
    policy_look(monitor, placement.policy.name);
    totals_keep(&totals);
    if (totals.of[TOTAL_MS] >= monitor->step_due_ms) {
        step_end(monitor, &totals, &status);
        top_advance(totals.of[TOTAL_MS]);
    }
}

static void monitor_run(void *context)
{
    struct monitor *monitor = context;

    while (thread_pause(&monitor->thread, LOOK_MS)) {
        look(monitor);
    }
}

struct monitor *monitor_start(const struct replica *replica, struct grants_registry *grants,
                              struct tiers *tiers)
{
    struct monitor *monitor = calloc(1, sizeof(*monitor));

    if (monitor == NULL) {
        return NULL;
    }
    monitor->replica = replica;
    monitor->grants = grants;
    monitor->tiers = tiers;
    const struct totals totals = totals_now(tiers);
    top_reset(totals.of[TOTAL_MS]);
    step_begin(monitor, &totals, metrics_latencies(METRIC_WRITE_LATENCY));
    events_add("start", "Version " TIERKV_VERSION " started at revision %" PRIu64,
               totals.of[TOTAL_WRITES]);
    look(monitor);
    if (thread_start(&monitor->thread, "monitor", monitor_run, monitor) != 0) {
        monitor_stop(monitor);
        return NULL;
    }
    return monitor;
}

void monitor_stop(struct monitor *monitor)
{
    if (monitor != NULL) {
        thread_stop(&monitor->thread);
        totals_forget();
        free(monitor);
    }
}
