/* See holder.h. The time counts as in leases.c, so a slow machine causes no finding. */
#include "chaos/holder.h"

#include "chaos/nodes.h"
#include "chaos/report.h"

#include <stdio.h>

#define TTL_US         2000000
#define TTL_MEMBER     "\"ttl\":\"2s\""
#define ROUNDING_US    5000 /* Nodes count in milliseconds */
#define RENEW_EVERY_MS 20
#define RENEW_MS_MAX   300

static struct {
    size_t leader;
    unsigned n_locks;
    char lock_path[32], lease_path[64];
    uint64_t renewed_us; /* When the last request was sent that granted or renewed the lease */
} holder;

static bool lock_take(size_t node, const char *body)
{
    nodes_admin()->node = node;
    return client_request(nodes_admin(), &(struct request){.method = "POST",
                                                           .path = holder.lock_path,
                                                           .body = body,
                                                           .headers = {"tierkv-forward: true"},
                                                           .is_probe = true}) == 200;
}

void holder_begin(size_t leader)
{
    holder.leader = leader;
    snprintf(holder.lock_path, sizeof(holder.lock_path), "/lock/held/%u", holder.n_locks++);
    NODES_UNTIL((holder.renewed_us = clock_now_us(), lock_take(leader, "{" TTL_MEMBER "}")),
                "a free lock is granted");
    const char *lease = json_string_value(json_object_get(client_json(nodes_admin()), "lease"));
    snprintf(holder.lease_path, sizeof(holder.lease_path), "/lease/%s", lease != NULL ? lease : "");
}

void holder_renew(uint64_t duration_ms)
{
    const struct request renewal = {.method = "POST",
                                    .path = holder.lease_path,
                                    .headers = {"tierkv-forward: false"},
                                    .timeout_ms = RENEW_MS_MAX,
                                    .stays = true,
                                    .is_probe = true};

    for (const uint64_t until_ms = clock_now_ms() + duration_ms; clock_now_ms() < until_ms;) {
        const uint64_t sent_us = clock_now_us();
        nodes_admin()->node = holder.leader;
        if (client_request(nodes_admin(), &renewal) == 200) {
            holder.renewed_us = sent_us;
        }
        nodes_sleep(RENEW_EVERY_MS);
    }
}

void holder_judge(size_t node)
{
    NODES_UNTIL(lock_take(node, "{" TTL_MEMBER ",\"wait\":\"1s\"}"),
                "a lock is free once nobody renews its lease");
    const uint64_t now_us = clock_now_us();

    if (nodes_hang()) {
        return;
    }
    report_note("n%zu has renewed a lock after %.3f s, and a rival has it now", holder.leader,
                report_seconds(holder.renewed_us));
    report_count(SECTION_JUDGED, "locks renewed at a leader that refuses its peers", 1);
    if (now_us + ROUNDING_US < holder.renewed_us + TTL_US) {
        report_finding("a lock has two holders",
                       "n%zu renewed its lease of %d s after %.3f s, but a rival got it through "
                       "n%zu by %.3f s",
                       holder.leader, TTL_US / 1000000, report_seconds(holder.renewed_us), node,
                       report_seconds(now_us));
    }
}
