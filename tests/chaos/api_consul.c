/* The operations of store.h by Consul's API. A lease is a session, and a watch is a blocking query. */
#include "base/base64.h"
#include "chaos/store.h"
#include "lib/test.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define PATH_BYTES 256

static long put(struct client *client, const char *path, const char *body)
{
    return client_request(client, &(struct request){.method = "PUT", .path = path, .body = body});
}

static uint64_t index_of(const json_t *entry)
{
    return (uint64_t)json_integer_value(json_object_get(entry, "ModifyIndex"));
}

/* ---- Keys ---- */

static bool keys_get(struct client *client, const struct query *query, const char *more,
                     struct reading *reading)
{
    char path[PATH_BYTES];
    const json_t *entry;
    size_t i, n;

    const char *level = store_level(client, query);
    snprintf(path, sizeof(path), "/v1/kv/%s?%s%s%s", query->key,
             strcmp(level, "default") != 0 ? level : "", query->is_prefix ? "&recurse" : "", more);
    const long status = client_request(client, &(struct request){.path = path});
    if (status != 200 && status != 404) {
        return false;
    }
    reading->revision = client_header_number(client, "X-Consul-Index");
    const json_t *entries = client_json(client);
    json_array_foreach(entries, i, entry)
    {
        const json_t *coded = json_object_get(entry, "Value");
        char *value = malloc(json_string_length(coded) + 1);
        assert_non_null(value);
        assert_true(base64_decode(json_is_string(coded) ? json_string_value(coded) : "",
                                  json_string_length(coded), value, &n));
        reading_add(reading, json_string_value(json_object_get(entry, "Key")), index_of(entry),
                    value, n);
        free(value);
    }
    return true;
}

static bool read_keys(struct client *client, const struct query *query, struct reading *reading)
{
    return keys_get(client, query, "", reading);
}

static enum outcome transact(struct client *client, const struct change *changes, size_t n,
                             uint64_t *ret_revision)
{
    json_t *operations = json_array();

    for (const struct change *change = changes; change < changes + n; change++) {
        char *value = base64_string(change->value, strlen(change->value));
        if (change->condition == CONDITION_LOCK) {
            json_array_append_new(operations,
                                  json_pack("{s{ssssss}}", "KV", "Verb", "check-session", "Key",
                                            change->lock->key, "Session", change->lock->lease->id));
        }
        json_array_append_new(operations,
                              json_pack("{s{sssssssI}}", "KV", "Verb",
                                        change->condition == CONDITION_LOCK ? "set" : "cas", "Key",
                                        change->key, "Value", value, "Index",
                                        (json_int_t)change->revision));
        free(value);
    }
    char *body = json_dumps(operations, JSON_COMPACT);
    const long status = put(client, "/v1/txn", body);
    json_decref(operations);
    free(body);
    if (status != 200) {
        return status == 409 ? OUTCOME_REFUSED : store_failure(client);
    }
    const json_t *results = json_object_get(client_json(client), "Results");
    *ret_revision =
        index_of(json_object_get(json_array_get(results, json_array_size(results) - 1), "KV"));
    return OUTCOME_DONE;
}

static enum outcome write_keys(struct client *client, const struct change *changes, size_t n,
                               uint64_t *ret_revision)
{
    char path[PATH_BYTES], query[64] = "";

    if (n > 1 || changes->condition == CONDITION_LOCK) {
        return transact(client, changes, n, ret_revision);
    }
    if (changes->condition == CONDITION_REVISION) {
        snprintf(query, sizeof(query), "?cas=%" PRIu64, changes->revision);
    } else if (changes->lease != NULL) {
        snprintf(query, sizeof(query), "?acquire=%s", changes->lease->id);
    }
    snprintf(path, sizeof(path), "/v1/kv/%s%s", changes->key, query);
    const struct request request = {
        .method = changes->value != NULL ? "PUT" : "DELETE", .path = path, .body = changes->value};
    if (client_request(client, &request) != 200) {
        return store_failure(client);
    }
    return strncmp(client->body, "true", 4) == 0 ? OUTCOME_DONE : OUTCOME_REFUSED;
}

/* ---- Sessions and locks ---- */

static bool lease_grant(struct client *client, struct lease *lease)
{
    char body[96];

    /* A session lasts twice its TTL. */
    snprintf(body, sizeof(body), "{\"TTL\":\"%ums\",\"Behavior\":\"delete\",\"LockDelay\":\"1ms\"}",
             lease->ttl_s * 500);
    if (put(client, "/v1/session/create", body) != 200) {
        return false;
    }
    snprintf(lease->id, sizeof(lease->id), "%s",
             json_string_value(json_object_get(client_json(client), "ID")));
    return true;
}

static long session_ask(struct client *client, const char *verb, const struct lease *lease)
{
    char path[PATH_BYTES];

    snprintf(path, sizeof(path), "/v1/session/%s/%s", verb, lease->id);
    return put(client, path, NULL);
}

static enum outcome lease_renew(struct client *client, const struct lease *lease)
{
    const long status = session_ask(client, "renew", lease);

    return status == 200 ? OUTCOME_DONE : status == 404 ? OUTCOME_REFUSED : OUTCOME_UNKNOWN;
}

static bool lease_revoke(struct client *client, const struct lease *lease)
{
    return session_ask(client, "destroy", lease) == 200;
}

/* The token is the index of the acquisition. */
static bool lock_take(struct client *client, struct lock *lock)
{
    const struct change change = {.key = api_consul.lock_key, .value = "1", .lease = lock->lease};
    struct reading reading;

    snprintf(lock->key, KEY_BYTES, "%s", change.key);
    if (store_write(client, &change, 1, NULL) != OUTCOME_DONE ||
        !store_read(client, &(struct query){.key = lock->key}, &reading)) {
        return false;
    }
    const json_t *entry = json_array_get(client_json(client), 0);
    const char *holder = json_string_value(json_object_get(entry, "Session"));
    lock->token = index_of(entry);
    return holder != NULL && strcmp(holder, lock->lease->id) == 0;
}

static void lock_release(struct client *client, const struct lock *lock)
{
    char path[PATH_BYTES];

    snprintf(path, sizeof(path), "/v1/kv/%s?release=%s", lock->key, lock->lease->id);
    put(client, path, "0");
}

/* ---- Blocking queries ---- */

static void watch_keys(struct client *client, struct watch *watch)
{
    const struct query query = {
        .key = watch->key, .is_prefix = watch->is_prefix, .is_stale = client_one_in(client, 2)};
    struct reading reading = {.witness = store_witness(client, "a blocking query")};
    struct trail trail = trail_begin(client, watch);
    const uint64_t after = watch->after != WATCH_FROM_NOW ? watch->after : 0;
    char more[64];

    snprintf(more, sizeof(more), "&index=%" PRIu64 "&wait=%" PRIu64 "ms", after,
             watch->duration_ms);
    if (keys_get(client, &query, more, &reading) && reading.revision > after) {
        trail.after = reading.revision;
        trail.n_events = reading.n > 0;
    }
    trail_end(&trail, watch);
}

const struct api api_consul = {.name = "Consul",
                               .family = FAMILY_CONSUL,
                               .lock_key = KEYS "lock/consul",
                               .read = read_keys,
                               .write = write_keys,
                               .lease_grant = lease_grant,
                               .lease_renew = lease_renew,
                               .lease_revoke = lease_revoke,
                               .lock = lock_take,
                               .unlock = lock_release,
                               .watch = watch_keys};
