/* See leases.h. */
#include "cli/import/leases.h"

#include "cli/import/patience.h"
#include "client/call.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* A lease is renewed so often within its time. */
#define RENEWALS 3
#define AGAIN_MS 200 /* After a server has not answered */

static enum source_status cluster_fail(struct source *source, const struct tierkv_client *client,
                                       int error)
{
    return source_fail(source, patience_helps(error) ? SOURCE_AGAIN : SOURCE_REFUSED, "lease: %s",
                       tierkv_client_error_text(client));
}

/* Where the lease is, or belongs. */
static size_t lease_find(const struct leases *leases, uint64_t id)
{
    size_t from = 0, to = leases->n;
    while (from < to) {
        size_t middle = from + (to - from) / 2;
        if (leases->list[middle].id < id) {
            from = middle + 1;
        } else {
            to = middle;
        }
    }
    return from;
}

static bool lease_add(struct leases *leases, size_t at, const struct lease *lease)
{
    if (leases->n == leases->capacity) {
        size_t capacity = leases->capacity == 0 ? 64 : 2 * leases->capacity;
        struct lease *grown = realloc(leases->list, capacity * sizeof(*grown));
        if (grown == NULL) {
            return false;
        }
        leases->list = grown;
        leases->capacity = capacity;
    }
    memmove(&leases->list[at + 1], &leases->list[at], (leases->n - at) * sizeof(*leases->list));
    leases->list[at] = *lease;
    leases->n++;
    leases->due_ms =
        lease->due_ms < leases->due_ms || leases->n == 1 ? lease->due_ms : leases->due_ms;
    return true;
}

/* Only etcd's API lets clients choose the id. */
static int lease_grant(struct tierkv_client *client, uint64_t id, uint64_t seconds)
{
    struct exchange_answer answer;
    char body[80];
    int n = snprintf(body, sizeof(body), "{\"ID\":\"%" PRIu64 "\",\"TTL\":\"%" PRIu64 "\"}", id,
                     seconds);
    int status = call_run(client,
                          &(struct call){.method = "POST",
                                         .target = "/v3/lease/grant",
                                         .body = body,
                                         .body_len = (size_t)n,
                                         .content_type = "application/json",
                                         .write = true,
                                         .anywhere = true},
                          &answer);
    if (status == 0) {
        exchange_answer_free(&answer);
    }
    return status;
}

enum source_status leases_take(struct leases *leases, struct tierkv_client *client,
                               struct source *source, uint64_t id, enum lease_finding *ret_finding)
{
    size_t at = lease_find(leases, id);
    uint64_t seconds = 0;
    *ret_finding = LEASE_OVER;
    if (at < leases->n && leases->list[at].id == id) {
        *ret_finding = leases->list[at].is_new ? LEASE_NEW : LEASE_KEPT;
        return SOURCE_OK;
    }
    enum source_status status = source_lease_ttl(source, id, &seconds);
    if (status != SOURCE_OK || seconds == 0) {
        return status;
    }
    int error = tierkv_lease_renew(client, id);
    bool is_new = error == TIERKV_NOT_FOUND;
    *ret_finding = is_new ? LEASE_NEW : LEASE_KEPT;
    error = is_new ? lease_grant(client, id, seconds) : error;
    if (error != 0) {
        return cluster_fail(source, client, error);
    }
    const struct lease lease = {.id = id,
                                .is_new = is_new,
                                .ttl_ms = seconds * 1000,
                                .due_ms = cli_now_ms(CLOCK_MONOTONIC) + seconds * 1000 / RENEWALS};
    return lease_add(leases, at, &lease) ? SOURCE_OK
                                         : source_fail(source, SOURCE_REFUSED, "out of memory");
}

enum source_status leases_renew(struct leases *leases, struct tierkv_client *client,
                                struct source *source)
{
    uint64_t now_ms = cli_now_ms(CLOCK_MONOTONIC), next_ms = UINT64_MAX;
    enum source_status status = SOURCE_OK;
    size_t kept = 0;
    if (leases->n == 0 || now_ms < leases->due_ms) {
        return SOURCE_OK;
    }
    for (size_t i = 0; i < leases->n; i++) {
        struct lease lease = leases->list[i];
        uint64_t seconds = 1;
        if (status == SOURCE_OK && now_ms >= lease.due_ms) {
            status = source_lease_ttl(source, lease.id, &seconds);
            int error =
                status == SOURCE_OK && seconds > 0 ? tierkv_lease_renew(client, lease.id) : 0;
            if (status == SOURCE_OK && error == 0) {
                lease.due_ms = now_ms + lease.ttl_ms / RENEWALS;
            } else if (error == TIERKV_NOT_FOUND) {
                seconds = 0;
                status = source_fail(source, SOURCE_ANEW, "the cluster has lost a lease");
            } else if (error != 0) {
                status = cluster_fail(source, client, error);
            }
        }
        if (seconds > 0) { /* Else the source has ended it, and tells of its keys */
            leases->list[kept++] = lease;
            next_ms = lease.due_ms < next_ms ? lease.due_ms : next_ms;
        }
    }
    leases->n = kept;
    leases->due_ms = status == SOURCE_AGAIN ? cli_now_ms(CLOCK_MONOTONIC) + AGAIN_MS : next_ms;
    return status;
}

void leases_close(struct leases *leases)
{
    free(leases->list);
}
