/* See leases.h. */
#include "client/cli/import/leases.h"

#include "base/array.h"
#include "client/cli/import/retry.h"
#include "client/library/call.h"
#include "client/library/row.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* A lease is renewed so often within its time. */
#define RENEWALS 3
#define AGAIN_MS 200 /* After a server has not answered */

static enum source_status cluster_fail(struct source *source, const struct tierkv_client *client,
                                       int error)
{
    return source_fail(source, retry_helps(error) ? SOURCE_AGAIN : SOURCE_REFUSED, "lease: %s",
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
    if (!array_reserve(&leases->list, &leases->capacity, leases->n + 1)) {
        return false;
    }
    memmove(&leases->list[at + 1], &leases->list[at], (leases->n - at) * sizeof(*leases->list));
    leases->list[at] = *lease;
    leases->n++;
    leases->due_ms =
        lease->due_ms < leases->due_ms || leases->n == 1 ? lease->due_ms : leases->due_ms;
    return true;
}

struct terms {
    uint64_t id, seconds;
};

/* Calls etcd's API of the cluster, as only that takes negative ids. *terms become those of the answer.
 * TIERKV_NOT_FOUND: it has no such lease. */
static int lease_call(struct tierkv_client *client, struct call call, struct terms *terms)
{
    json_t *root = NULL;
    char body[80];
    call.method = "POST";
    call.content_type = "application/json";
    call.body = body;
    call.body_len =
        (size_t)snprintf(body, sizeof(body), "{\"ID\":\"%" PRId64 "\",\"TTL\":\"%" PRIu64 "\"}",
                         (int64_t)terms->id, terms->seconds);
    int error = call_write(client, &call, &root);
    const json_t *answer = json_object_get(root, "result"); /* Of a stream */
    answer = answer != NULL ? answer : root;
    uint64_t granted = row_number(answer, "grantedTTL");
    *terms = (struct terms){row_number(answer, "ID"),
                            granted != 0 ? granted : row_number(answer, "TTL")};
    json_decref(root);
    if (error == 0 && terms->id == 0) {
        return call_fail(client, TIERKV_UNAVAILABLE, "the answer names no lease");
    }
    return error == 0 && (int64_t)terms->seconds <= 0 ? TIERKV_NOT_FOUND : error;
}

/* The id may be 0: any. The cluster may raise the time. */
static int lease_grant(struct tierkv_client *client, struct terms *terms)
{
    return lease_call(
        client, (struct call){.target = "/v3/lease/grant", .write = true, .anywhere = true}, terms);
}

static int lease_renew(struct tierkv_client *client, uint64_t id)
{
    return lease_call(client, (struct call){.target = "/v3/lease/keepalive"},
                      &(struct terms){.id = id});
}

/* Renews the cluster's lease if an import of these terms may have made it. TIERKV_CHANGED: it has another
 * time, *ret_seconds. TIERKV_NOT_FOUND: there is none. */
static int lease_adopt(struct tierkv_client *client, struct terms terms, uint64_t *ret_seconds)
{
    struct terms found = {.id = terms.id}, trial = {.seconds = terms.seconds};
    int error = lease_call(client, (struct call){.target = "/v3/lease/timetolive"}, &found);
    if (error == 0 && found.seconds > terms.seconds) {
        error = lease_grant(client, &trial); /* Only that tells how far times are raised */
    }
    if (error != 0) {
        return error;
    }
    if (trial.id != 0) {
        (void)tierkv_lease_end(client, trial.id); /* Or it ends by itself */
    }
    *ret_seconds = found.seconds;
    return found.seconds == trial.seconds ? lease_renew(client, terms.id) : TIERKV_CHANGED;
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
    struct terms terms = {id, seconds};
    uint64_t found_seconds = 0;
    int error = lease_adopt(client, terms, &found_seconds);
    if (error == TIERKV_CHANGED) {
        return source_fail(
            source, SOURCE_REFUSED,
            "the lease %" PRId64 " has a TTL of %" PRIu64 " s in %s, but the cluster has a lease "
            "with that id and %" PRIu64 " s: end one of them, or name a --prefix without its keys",
            (int64_t)id, seconds, source->type->name, found_seconds);
    }
    bool is_new = error == TIERKV_NOT_FOUND;
    *ret_finding = is_new ? LEASE_NEW : LEASE_KEPT;
    error = is_new ? lease_grant(client, &terms) : error;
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
            int error = status == SOURCE_OK && seconds > 0 ? lease_renew(client, lease.id) : 0;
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
