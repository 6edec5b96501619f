/* See store.h. */
#include "chaos/store.h"

#include "chaos/report.h"

#include <inttypes.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

const struct api *const apis[APIS_N] = {&api_native, &api_etcd_json, &api_etcd_grpc, &api_consul};

static _Atomic uint64_t acknowledged;

void store_choose(struct client *client)
{
    client_move(client);
    client->api = client_is_in_trial() ? &api_native : apis[client_below(client, APIS_N)];
}

void store_choose_in_family(struct client *client)
{
    const struct api *before = client->api;

    do {
        store_choose(client);
    } while (client->api->family != before->family);
}

struct witness store_witness(const struct client *client, const char *what)
{
    return (struct witness){.node = client->node, .api = client->api->name, .what = what};
}

enum outcome store_failure(const struct client *client)
{
    return client->was_sent ? OUTCOME_UNKNOWN : OUTCOME_NOT_APPLIED;
}

/* ---- Reads ---- */

void reading_add(struct reading *reading, const char *key, uint64_t revision, const char *value,
                 size_t value_len)
{
    struct subject subject = {.kinds = CHANGES_ALL};
    char digits[24] = "";

    snprintf(subject.key, KEY_BYTES, "%s", key);
    chronicle_change(reading->witness, key, revision, value, value_len);
    chronicle_span(reading->witness, &subject, revision, reading->revision, 0);
    memcpy(digits, value, value_len < sizeof(digits) ? value_len : 0);
    if (reading->n < ENTRIES_MAX) {
        reading->entries[reading->n] =
            (struct entry){.number = strtoull(digits, NULL, 10), .revision = revision};
    }
    reading->n++;
}

const char *store_level(struct client *client, const struct query *query)
{
    if (query->is_stale) {
        return "stale";
    }
    return client_one_in(client, 2) ? "default" : "consistent";
}

bool store_read(struct client *client, const struct query *query, struct reading *ret_reading)
{
    const char *what = query->revision > 0 ? "a read of the past"
                       : query->is_stale   ? "a stale read"
                                           : "a read";

    *ret_reading =
        (struct reading){.witness = store_witness(client, what), .revision = query->revision};
    if (!client->api->read(client, query, ret_reading)) {
        return false;
    }
    if (ret_reading->n == 0 && !query->is_prefix && ret_reading->revision > 0) {
        chronicle_absence(ret_reading->witness, query->key, ret_reading->revision);
    }
    for (size_t i = 0; query->revision > 0 && i < ret_reading->n && i < ENTRIES_MAX; i++) {
        if (ret_reading->entries[i].revision > query->revision) {
            report_finding("a read of the past shows a later value",
                           "%s by %s through n%zu at revision %" PRIu64 " has revision %" PRIu64,
                           query->key, client->api->name, client->node, query->revision,
                           ret_reading->entries[i].revision);
        }
    }
    report_count(SECTION_JUDGED, query->revision > 0 ? "reads of the past" : "reads", 1);
    return true;
}

/* ---- Writes ---- */

enum outcome store_write(struct client *client, const struct change *changes, size_t n,
                         uint64_t *ret_revision)
{
    uint64_t revision = 0;
    const enum outcome outcome = client->api->write(client, changes, n, &revision);

    if (outcome != OUTCOME_DONE) {
        return outcome;
    }
    /* A delete of an absent key is no change. */
    for (size_t i = 0; i < n && revision > 0 && changes[i].value != NULL; i++) {
        chronicle_change(store_witness(client, "an acknowledged write"), changes[i].key, revision,
                         changes[i].value, strlen(changes[i].value));
    }
    for (uint64_t known = acknowledged;
         known < revision && !atomic_compare_exchange_weak(&acknowledged, &known, revision);) {
    }
    if (ret_revision != NULL) {
        *ret_revision = revision;
    }
    report_count(SECTION_WRITES, client->api->name, 1);
    return outcome;
}

uint64_t store_acknowledged(void)
{
    return acknowledged;
}

void store_forget(void)
{
    acknowledged = 0;
    chronicle_forget();
}

/* ---- Watches ---- */

struct trail trail_begin(const struct client *client, const struct watch *watch)
{
    struct trail trail = {.witness = store_witness(client, "a watch"),
                          .subject = {.is_prefix = watch->is_prefix, .kinds = CHANGES_ALL},
                          .after = watch->after};

    snprintf(trail.subject.key, KEY_BYTES, "%s", watch->key);
    return trail;
}

void trail_event(struct trail *trail, const char *key, uint64_t revision, const char *value,
                 size_t value_len)
{
    const bool is_new = trail->after == WATCH_FROM_NOW || revision > trail->after;
    const bool is_state = trail->has_state && (trail->after == WATCH_FROM_NOW || !is_new);

    chronicle_change(trail->witness, key, revision, value, value_len);
    trail->n_events++;
    if (is_state) {
        return;
    }
    if (!is_new || revision < trail->last || !subject_has(&trail->subject, key, value == NULL)) {
        report_finding("a watch tells an event out of place",
                       "%s at revision %" PRIu64
                       ", by %s through n%zu to a watch of %s that was at "
                       "%" PRIu64 " and had an event of %" PRIu64,
                       key, revision, trail->witness.api, trail->witness.node, trail->subject.key,
                       trail->after, trail->last);
        return;
    }
    if (revision > trail->last && trail->n_open > 0) {
        trail_reach(trail, trail->last); /* Short spans show what is wrong */
    }
    trail->last = revision;
    trail->n_open++;
}

void trail_reach(struct trail *trail, uint64_t revision)
{
    if (trail->after != WATCH_FROM_NOW) {
        if (revision <= trail->after) {
            return;
        }
        chronicle_span(trail->witness, &trail->subject, trail->after, revision, trail->n_open);
    }
    trail->after = revision;
    trail->n_open = 0;
}

void trail_end(const struct trail *trail, struct watch *watch)
{
    char name[64];

    watch->after = trail->after;
    watch->n_events += trail->n_events;
    snprintf(name, sizeof(name), "events of watches by %s", trail->witness.api);
    report_count(SECTION_JUDGED, name, trail->n_events);
}
