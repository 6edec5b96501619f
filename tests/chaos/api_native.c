/* The operations of store.h by the native API. A follower redirects or forwards, by chance. */
#include "chaos/api_native.h"

#include "chaos/report.h"

#include <inttypes.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#define PATH_BYTES   256
#define ATTEMPTS_MAX 20 /* Of a write that has an id */

static long ask(struct client *client, struct request request)
{
    request.headers[1] =
        client_one_in(client, 2) ? "tierkv-forward: true" : "tierkv-forward: false";
    return client_request(client, &request);
}

static uint64_t number_of(const json_t *object, const char *name)
{
    return (uint64_t)json_integer_value(json_object_get(object, name));
}

static const char *text_of(const json_t *object, const char *name)
{
    const char *text = json_string_value(json_object_get(object, name));

    return text != NULL ? text : "";
}

/* ---- Keys ---- */

static void rows_add(struct reading *reading, const json_t *rows)
{
    const json_t *row;
    size_t i;

    json_array_foreach(rows, i, row)
    {
        const char *value = text_of(row, "value");
        reading_add(reading, text_of(row, "key"), number_of(row, "revision"), value, strlen(value));
    }
}

/* The refusal itself names `oldest`, so it does not matter that the history moves on meanwhile. */
static void refusal_judge(struct client *client, const struct query *query)
{
    const uint64_t oldest = number_of(client_json(client), "oldest");

    if (oldest != 0 && oldest <= query->revision) {
        report_finding("a history has a hole that it does not admit",
                       "n%zu refuses %s at revision %" PRIu64 ", but claims all from %" PRIu64,
                       client->node, query->key, query->revision, oldest);
    }
    report_count(SECTION_JUDGED, "refused reads of the past", 1);
}

static bool read_keys(struct client *client, const struct query *query, struct reading *reading)
{
    char path[PATH_BYTES], past[48] = "";

    if (query->revision > 0) {
        snprintf(past, sizeof(past), "&revision=%" PRIu64, query->revision);
    }
    snprintf(path, sizeof(path),
             query->is_prefix ? "/key?prefix=%s&level=%s%s" : "/key/%s?raw&level=%s%s", query->key,
             store_level(client, query), past);
    const long status = ask(client, (struct request){.path = path});
    if (status == 410 && query->revision > 0 && !query->is_prefix) {
        refusal_judge(client, query);
    }
    if (status != 200) {
        return status == 404 && !query->is_prefix;
    }
    if (!query->is_prefix) {
        reading_add(reading, query->key, client_header_number(client, "ETag"), client->body,
                    client->body_len);
        return true;
    }
    reading->revision = number_of(client_json(client), "revision");
    rows_add(reading, json_object_get(client_json(client), "keys"));
    return true;
}

/* Takes the object. */
static long transaction_send(struct client *client, json_t *object, const char *id)
{
    char *body = json_dumps(object, JSON_COMPACT);
    const long status = ask(
        client, (struct request){.method = "POST", .path = "/txn", .body = body, .headers[2] = id});

    json_decref(object);
    free(body);
    return status;
}

bool api_native_get_all(struct client *client, const char *const keys[], size_t n,
                        struct reading *ret_reading)
{
    json_t *gets = json_array();

    for (size_t i = 0; i < n; i++) {
        json_array_append_new(gets, json_pack("{ss}", "get", keys[i]));
    }
    *ret_reading = (struct reading){.witness = store_witness(client, "a transaction that reads")};
    if (transaction_send(client, json_pack("{so}", "then", gets), NULL) != 200) {
        return false;
    }
    rows_add(ret_reading, json_object_get(client_json(client), "results"));
    return true;
}

bool api_native_glance(struct client *client, const char *key, struct entry *ret_entry)
{
    struct reading reading = {.witness = store_witness(client, "a read that may be old")};
    char path[PATH_BYTES];

    snprintf(path, sizeof(path), "/key/%s?raw&level=stale", key);
    if (client_request(client, &(struct request){.path = path, .stays = true}) != 200) {
        return false;
    }
    reading_add(&reading, key, client_header_number(client, "ETag"), client->body,
                client->body_len);
    *ret_entry = reading.entries[0];
    return true;
}

static json_t *condition_of(const struct change *change)
{
    if (change->condition == CONDITION_LOCK) {
        return json_pack("{sssI}", "key", change->lock->key, "token",
                         (json_int_t)change->lock->token);
    }
    if (change->condition == CONDITION_VALUE) {
        return json_pack("{ssss}", "key", change->key, "value", change->expected);
    }
    return change->revision == 0
               ? json_pack("{sssb}", "key", change->key, "exists", false)
               : json_pack("{sssI}", "key", change->key, "revision", (json_int_t)change->revision);
}

static long transact(struct client *client, const struct change *changes, size_t n, const char *id)
{
    json_t *conditions = json_array(), *puts = json_array();

    for (const struct change *change = changes; change < changes + n; change++) {
        json_array_append_new(conditions, condition_of(change));
        json_array_append_new(puts,
                              json_pack("{ssss}", "put", change->key, "value", change->value));
    }
    const long status =
        transaction_send(client, json_pack("{soso}", "if", conditions, "then", puts), id);
    return status == 200 && !json_is_true(json_object_get(client_json(client), "succeeded"))
               ? 412
               : status;
}

static long change_one(struct client *client, const struct change *change, const char *id)
{
    char path[PATH_BYTES], query[128] = "", condition[64] = "If-None-Match: *";

    if (change->condition == CONDITION_LOCK) {
        snprintf(query, sizeof(query), "?locked=%s&token=%" PRIu64, change->lock->key,
                 change->lock->token);
    } else if (change->lease != NULL) {
        snprintf(query, sizeof(query), "?lease=%s", change->lease->id);
    } else if (change->ttl_s > 0) {
        snprintf(query, sizeof(query), "?ttl=%us", change->ttl_s);
    } else if (change->revision > 0) {
        snprintf(condition, sizeof(condition), "If-Match: \"%" PRIu64 "\"", change->revision);
    }
    snprintf(path, sizeof(path), "/key/%s%s", change->key, query);
    return ask(client, (struct request){
                           .method = change->value != NULL ? "PUT" : "DELETE",
                           .path = path,
                           .body = change->value,
                           .headers = {change->condition == CONDITION_REVISION ? condition : NULL,
                                       NULL, id}});
}

/* `id`: a header, or NULL. */
static enum outcome write_once(struct client *client, const struct change *changes, size_t n,
                               const char *id, uint64_t *ret_revision)
{
    const bool is_transaction =
        n > 1 || changes->condition == CONDITION_VALUE ||
        (changes->condition == CONDITION_LOCK && changes->lock->token % 2 == 0);
    const long status =
        is_transaction ? transact(client, changes, n, id) : change_one(client, changes, id);

    if (status == 200) {
        *ret_revision = number_of(client_json(client), "revision");
        return OUTCOME_DONE;
    }
    if (status == 412 || status == 404) {
        return OUTCOME_REFUSED;
    }
    return status == 307 || strstr(client->body, "\"not applied\"") != NULL ? OUTCOME_NOT_APPLIED
                                                                            : store_failure(client);
}

/* Sends it again until an answer tells what became of it. Now and then it acts as if that was lost, too. */
static enum outcome write_with_id(struct client *client, const struct change *changes, size_t n,
                                  uint64_t *ret_revision)
{
    static _Atomic unsigned n_ids;
    char id[40];

    snprintf(id, sizeof(id), "Idempotency-Key: %u", ++n_ids);
    enum outcome outcome = write_once(client, changes, n, id, ret_revision);
    for (int i = 0; outcome == OUTCOME_UNKNOWN && i < ATTEMPTS_MAX && client_pause(client, 250);
         i++) {
        client_move(client);
        outcome = write_once(client, changes, n, id, ret_revision);
        outcome = outcome == OUTCOME_NOT_APPLIED ? OUTCOME_UNKNOWN : outcome;
    }
    /* A second creation would be refused, which a history shows. They are rare, so each is sent twice. */
    const bool creates = changes->condition == CONDITION_REVISION && changes->revision == 0;
    if (outcome != OUTCOME_DONE || changes->value == NULL ||
        !(creates || client_one_in(client, 3))) {
        return outcome;
    }
    const uint64_t first = *ret_revision;
    client_move(client);
    outcome = write_once(client, changes, n, id, ret_revision);
    if (outcome == OUTCOME_REFUSED || *ret_revision != first) {
        report_finding("a repeated write is carried out again",
                       "%s at revision %" PRIu64 ", through n%zu", changes->key, first,
                       client->node);
        return outcome;
    }
    report_count(SECTION_JUDGED, "repeated writes", outcome == OUTCOME_DONE);
    return OUTCOME_DONE;
}

static enum outcome write_keys(struct client *client, const struct change *changes, size_t n,
                               uint64_t *ret_revision)
{
    return client_is_in_trial() && changes->condition != CONDITION_VALUE && client_one_in(client, 2)
               ? write_with_id(client, changes, n, ret_revision)
               : write_once(client, changes, n, NULL, ret_revision);
}

void api_native_versions(struct client *client, const char *key, bool is_stale)
{
    struct subject subject = {.kinds = CHANGES_ALL};
    char path[PATH_BYTES];
    const json_t *version, *next = NULL;
    size_t i;

    client->api = &api_native;
    const struct witness witness = store_witness(client, "a list of versions");
    snprintf(subject.key, KEY_BYTES, "%s", key);
    snprintf(path, sizeof(path), "/history/%s?limit=40&level=%s", key,
             is_stale ? "stale" : "consistent");
    if (ask(client, (struct request){.path = path}) != 200) {
        return;
    }
    const json_t *versions = json_object_get(client_json(client), "versions");
    const uint64_t oldest = number_of(client_json(client), "oldest");
    json_array_foreach(versions, i, version)
    {
        const char *value = text_of(version, "value");
        const uint64_t revision = number_of(version, "revision");
        chronicle_change(witness, key, revision,
                         json_is_true(json_object_get(version, "deleted")) ? NULL : value,
                         strlen(value));
        /* Before `oldest` a list may have gaps, unless the numbers of its versions deny that. */
        const uint64_t later = number_of(next, "revision");
        const bool adjoins = number_of(next, "created") == number_of(version, "created") &&
                             number_of(next, "version") == number_of(version, "version") + 1;
        if (adjoins || revision + 1 >= oldest) {
            chronicle_span(witness, &subject, revision, later, 1);
        } else if (later >= oldest) {
            chronicle_span(witness, &subject, oldest - 1, later, 1);
        }
        next = version;
    }
    report_count(SECTION_JUDGED, "lists of versions", 1);
}

/* ---- Leases and locks ---- */

static bool lease_grant(struct client *client, struct lease *lease)
{
    char body[32];

    snprintf(body, sizeof(body), "{\"ttl\":\"%us\"}", lease->ttl_s);
    if (ask(client, (struct request){.method = "POST", .path = "/lease", .body = body}) != 200) {
        return false;
    }
    snprintf(lease->id, sizeof(lease->id), "%s", text_of(client_json(client), "lease"));
    return true;
}

static long lease_ask(struct client *client, const char *method, const struct lease *lease)
{
    char path[PATH_BYTES];

    snprintf(path, sizeof(path), "/lease/%s", lease->id);
    return ask(client, (struct request){.method = method, .path = path});
}

static enum outcome lease_renew(struct client *client, const struct lease *lease)
{
    const long status = lease_ask(client, "POST", lease);

    return status == 200 ? OUTCOME_DONE : status == 404 ? OUTCOME_REFUSED : OUTCOME_UNKNOWN;
}

static bool lease_revoke(struct client *client, const struct lease *lease)
{
    return lease_ask(client, "DELETE", lease) == 200;
}

static bool lock_take(struct client *client, struct lock *lock)
{
    char path[PATH_BYTES], body[96];

    snprintf(lock->key, KEY_BYTES, "%s", api_native.lock_key);
    snprintf(path, sizeof(path), "/lock/%s", lock->key);
    snprintf(body, sizeof(body), "{\"lease\":\"%s\",\"wait\":\"1s\"}", lock->lease->id);
    if (ask(client, (struct request){.method = "POST", .path = path, .body = body}) != 200) {
        return false;
    }
    lock->token = number_of(client_json(client), "token");
    return true;
}

static void lock_release(struct client *client, const struct lock *lock)
{
    char path[PATH_BYTES];

    snprintf(path, sizeof(path), "/lock/%s?lease=%s", lock->key, lock->lease->id);
    ask(client, (struct request){.method = "DELETE", .path = path});
}

/* ---- Watches ---- */

static void event_take(struct trail *trail, const json_t *event, const char *type)
{
    const char *value = text_of(event, "value");

    trail_event(trail, text_of(event, "key"), number_of(event, "revision"),
                strcmp(type, "put") == 0 ? value : NULL, strlen(value));
}

/* An event counts once the empty line after it has come. */
static void stream_take(struct trail *trail, struct watch *watch, char *text)
{
    for (char *end; (end = strstr(text, "\n\n")) != NULL; text = end + 2) {
        const char *type = "", *data = "", *id = NULL;
        *end = '\0';
        for (const char *line; (line = strsep(&text, "\n")) != NULL;) {
            type = strncmp(line, "event: ", 7) == 0 ? line + 7 : type;
            data = strncmp(line, "data: ", 6) == 0 ? line + 6 : data;
            id = strncmp(line, "id: ", 4) == 0 ? line + 4 : id;
        }
        if (strcmp(type, "put") == 0 || strcmp(type, "delete") == 0) {
            json_t *event = json_loads(data, 0, NULL);
            event_take(trail, event, type);
            json_decref(event);
        }
        watch->is_compacted |= strcmp(type, "compacted") == 0;
        if (id != NULL) {
            trail_reach(trail, strtoull(id, NULL, 10));
        }
    }
}

static void poll_take(struct trail *trail, const json_t *answer)
{
    const json_t *events = json_object_get(answer, "events"), *event;
    size_t i;

    json_array_foreach(events, i, event)
    {
        event_take(trail, event, text_of(event, "type"));
    }
    trail_reach(trail, number_of(answer, "revision"));
}

static void watch_keys(struct client *client, struct watch *watch)
{
    struct trail trail = trail_begin(client, watch);
    const bool is_stream = client_one_in(client, 2);
    char path[PATH_BYTES], start[48] = "", resume[48];
    struct request request = {.path = path};

    if (watch->after == WATCH_FROM_NOW) {
        trail.has_state = client_one_in(client, 2);
        snprintf(start, sizeof(start), "&initial=%s", trail.has_state ? "true" : "false");
    } else if (is_stream && client_one_in(client, 2)) {
        snprintf(resume, sizeof(resume), "Last-Event-ID: %" PRIu64, watch->after);
        request.headers[1] = resume;
    } else {
        snprintf(start, sizeof(start), "&after=%" PRIu64, watch->after);
    }
    snprintf(path, sizeof(path), "/watch?%s=%s%s&wait=%" PRIu64 "ms",
             watch->is_prefix ? "prefix" : "key", watch->key, start, watch->duration_ms);
    if (is_stream) {
        request.headers[0] = "Accept: text/event-stream";
        /* Or the client goes away first. */
        request.timeout_ms = client_one_in(client, 2) ? 0 : watch->duration_ms / 2 + 1;
        client_request(client, &request);
        stream_take(&trail, watch, client->body);
    } else {
        const long status = ask(client, request);
        if (status == 200) {
            poll_take(&trail, client_json(client));
        }
        watch->is_compacted = status == 410;
    }
    trail_end(&trail, watch);
}

const struct api api_native = {.name = "native",
                               .family = FAMILY_NATIVE_AND_ETCD,
                               .lock_key = KEYS "lock/native",
                               .read = read_keys,
                               .write = write_keys,
                               .lease_grant = lease_grant,
                               .lease_renew = lease_renew,
                               .lease_revoke = lease_revoke,
                               .lock = lock_take,
                               .unlock = lock_release,
                               .watch = watch_keys};
