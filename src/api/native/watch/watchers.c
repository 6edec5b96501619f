/* Serves GET /watchers. The list does not show the watched keys, because a watch may cover keys on
 * which the caller has no right. Runs on the loop's thread.
 *
 * A "host" is a client that runs `tierkv sync`, `render` or `exec`. With its watch requests it
 * sends a delivery report, which tells the revision that it has applied. The "run id" in the report
 * identifies the host's process. A "rollout" gives a change to the hosts in stages.
 */
#include "api/native/watch/watchers.h"

#include "api/native/history_text.h"
#include "base/bytes.h"
#include "base/clock.h"
#include "cluster/replica/status.h"
#include "document/json/writer.h"
#include "document/schema/marker.h"
#include "front/watch/subscriber.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

#define LISTED_MAX 1000
#define PARTS_MAX  1024
#define RUN_BYTES  8

struct watcher_list {
    struct text text;
    size_t total;
    /* ?part=I/N splits the list into N parts, and asks for part I. I counts from 1. */
    unsigned long part, n_parts;
    bool is_parted; /* ?part= was given, so also list the hosts that are gone */
    /* True if the request is about a key .rollout/PREFIX, which describes a rollout, and the caller
     * may read that key and all keys with PREFIX, but may not write that key. Such a caller sees
     * only the hosts that take part in rollouts, without their user names and addresses. */
    bool is_for_reader;
};

static void word_write(struct text *text, const char *name, const char *word)
{
    if (*word != '\0') {
        json_put_string(text, name, word);
    }
}

static void delivery_write(struct text *text, const struct watcher_delivery_report *delivery)
{
    json_object_begin(text, "delivery");
    json_put_string(text, "command", delivery->command);
    json_put_string(text, "host", delivery->host);
    json_put_u64(text, "applied", delivery->applied);
    if (delivery->run != 0) {
        char run[17];
        snprintf(run, sizeof(run), "%016" PRIx64, delivery->run);
        json_put_string(text, "run", run);
        json_put_u64(text, "serial", delivery->serial);
    }
    if (delivery->read != 0) {
        json_put_u64(text, "read", delivery->read);
    }
    if (delivery->in_rollouts) {
        json_object_begin(text, "rollout");
        word_write(text, "candidate", delivery->candidate);
        word_write(text, "rejected", delivery->rejected);
        word_write(text, "health", delivery->health);
        if (*delivery->previewed != '\0') {
            json_put_string(text, "previewed", delivery->previewed);
            json_put_u64(text, "failed_checks", delivery->failed_checks);
            json_put_u64(text, "healthy_ms", delivery->healthy_ms);
        }
        if (delivery->hidden != 0) {
            json_put_u64(text, "hidden", delivery->hidden);
        }
        if (delivery->is_unaffected) {
            json_put_bool(text, "unaffected", true);
        }
        json_object_end(text);
    }
    if (delivery->failure[0] != '\0') {
        json_object_begin(text, "failure");
        json_put_u64(text, "revision", delivery->failed);
        json_put_string(text, "message", delivery->failure);
        history_text_origin(text, delivery->failed_ms, &(struct history_authorship){0});
        json_object_end(text);
    }
    json_object_end(text);
}

/* Whether the watcher belongs to the requested part of the list. A host is hashed by its name and
 * run id, so it stays in one part from poll to poll. Other watchers may all look alike, so they are
 * hashed by the memory address of their entry. */
static bool is_in_part(const struct watcher_list *list,
                       const struct watcher_description *description)
{
    const struct watcher_delivery_report *delivery = description->delivery;
    const uint64_t hash =
        delivery != NULL
            ? XXH3_64bits_withSeed(delivery->host, strlen(delivery->host), delivery->run)
            : XXH3_64bits(&description->client, sizeof(description->client));
    return hash % list->n_parts + 1 == list->part;
}

static void watcher_write(void *context, const struct watcher_description *description,
                          uint64_t revision)
{
    static const char *const apis[] = {[WATCHER_REGISTRY_NATIVE] = "native",
                                       [WATCHER_REGISTRY_ETCD] = "etcd",
                                       [WATCHER_REGISTRY_CONSUL] = "consul"};
    struct watcher_list *list = context;
    struct text *text = &list->text;
    char from[SOURCE_TEXT_BYTES];

    const bool takes_part = description->delivery != NULL && description->delivery->in_rollouts;
    if ((list->is_for_reader && !takes_part) || !is_in_part(list, description) ||
        ++list->total > LISTED_MAX) {
        return;
    }
    json_object_begin(text, NULL);
    if (!list->is_for_reader) {
        json_put_bytes(text, "client", description->client, strlen(description->client));
        json_put_bytes(text, "user", description->user, strlen(description->user));
        json_put_stringn(text, "from", from, source_text(&description->source, from));
    }
    json_put_string(text, "api", apis[description->api]);
    json_put_string(text, "kind", description->polls ? "poll" : "stream");
    json_put_u64(text, "revision", revision);
    const uint64_t busy_ms = description->delivery != NULL ? description->delivery->busy_ms : 0;
    if (description->left_ms != 0 || busy_ms != 0) {
        json_put_u64(text, "idle_ms",
                     busy_ms +
                         (description->left_ms != 0 ? clock_now_ms() - description->left_ms : 0));
    }
    if (description->delivery != NULL) {
        delivery_write(text, description->delivery);
    }
    json_object_end(text);
}

static void left_write(void *context, const struct watcher_description *description,
                       uint64_t revision)
{
    if (description->delivery->is_last) {
        watcher_write(context, description, revision);
    }
}

static void lost_write(void *context, const struct watcher_description *description,
                       uint64_t revision)
{
    if (!description->delivery->is_last) {
        watcher_write(context, description, revision);
    }
}

/* Writes the names of the cluster's members, so that the client can ask each member for its
 * watchers. Nodes that have only asked to join (REPLICA_MEMBER_SPARE) are omitted. */
static void members_write(struct text *text, const struct replica *replica)
{
    struct replica_status status;

    replica_status(replica, &status);
    json_array_begin(text, "members");
    for (size_t i = 0; i < status.n_members; i++) {
        if (status.members[i].role != REPLICA_MEMBER_SPARE) {
            json_put_string(text, NULL, status.members[i].name);
        }
    }
    json_array_end(text);
}

static bool part_read(struct parameter_text given, struct watcher_list *list)
{
    char text[16], *end;

    snprintf(text, sizeof(text), "%.*s", (int)given.n, given.bytes);
    list->is_parted = true;
    list->part = strtoul(text, &end, 10);
    list->n_parts = 0;
    if (*end == '/') {
        list->n_parts = strtoul(end + 1, &end, 10);
    }
    return end == text + given.n && list->part >= 1 && list->part <= list->n_parts &&
           list->n_parts <= PARTS_MAX;
}

static void list_send(struct report *report, const struct range_keys *keys,
                      struct watcher_list list)
{
    json_object_begin(&list.text, NULL);
    json_put_u64(&list.text, "revision", subscriber_applied(report->loop));
    json_array_begin(&list.text, "watchers");
    watcher_registry_visit(report->loop->server->watcher_registry, keys, watcher_write, &list);
    json_array_end(&list.text);
    json_put_u64(&list.text, "total", list.total);
    members_write(&list.text, report->loop->server->options.replica);
    if (list.is_parted) {
        list.total = 0;
        json_array_begin(&list.text, "left");
        watcher_registry_visit_left(report->loop->server->watcher_registry, keys, left_write,
                                    &list);
        json_array_end(&list.text);
        json_put_u64(&list.text, "left_total", list.total);
        list.total = 0;
        json_array_begin(&list.text, "lost");
        watcher_registry_visit_left(report->loop->server->watcher_registry, keys, lost_write,
                                    &list);
        json_array_end(&list.text);
    }
    json_object_end(&list.text);
    report_text(report, &list.text);
}

/* Whether the key holds the plan of a rollout (.rollout/PREFIX), and the caller may read both this
 * key and all of PREFIX. */
static bool is_rollout_reader(const struct report *report, struct parameter_text key)
{
    unsigned char end[TIERS_LONG_KEY_BYTES_MAX + 1];

    if (key.n <= DOCUMENT_STAGE_BYTES ||
        memcmp(key.bytes, DOCUMENT_STAGE, DOCUMENT_STAGE_BYTES) != 0) {
        return false;
    }
    const char *prefix = key.bytes + DOCUMENT_STAGE_BYTES;
    const size_t n = key.n - DOCUMENT_STAGE_BYTES;
    return caller_has(report->loop, report->caller, GRANTS_RIGHT_READ,
                      grants_scope_key(key.bytes, key.n)) &&
           caller_has(report->loop, report->caller, GRANTS_RIGHT_READ,
                      grants_scope_keys(prefix, n, end, range_prefix_end(prefix, n, end)));
}

void watchers_report(struct report *report)
{
    enum { GIVEN_KEY = 1, GIVEN_PREFIX = 2, GIVEN_PART = 4 };
    struct query {
        struct parameter_text name, part;
    } query = {0};
    static const struct parameter known[] = {
        {"key", PARAMETER_TEXT, 0, 1, TIERS_LONG_KEY_BYTES_MAX, NULL},
        {"prefix", PARAMETER_TEXT, 0, 0, TIERS_LONG_KEY_BYTES_MAX, NULL},
        {"part", PARAMETER_TEXT, offsetof(struct query, part), 0, 15, NULL}};
    static const struct parameter_list parameters = {"key, prefix, part and node", known, 3};
    unsigned char end[TIERS_LONG_KEY_BYTES_MAX + 1];
    struct watcher_list list = {.part = 1, .n_parts = 1};
    uint64_t given = 0;

    if (!report_query_read(report, &parameters, &query, sizeof(query), &given)) {
        return;
    }
    if ((given & GIVEN_PART) != 0 && !part_read(query.part, &list)) {
        report_error(report, 400, "invalid_query",
                     "part must be I/N, such as 2/8: I from 1 to N, and N at most 1024");
        return;
    }
    const struct parameter_text name = query.name;
    given &= GIVEN_KEY | GIVEN_PREFIX;
    if (given != GIVEN_KEY && given != GIVEN_PREFIX) {
        report_error(report, 400, "invalid_query",
                     "name either a key or a prefix: /watchers?key=K or /watchers?prefix=P");
        return;
    }
    size_t end_len;
    if (given == GIVEN_KEY) {
        end_len = range_key_end(name.bytes, name.n, TIERS_LONG_KEY_BYTES_MAX, end);
    } else {
        end_len = range_prefix_end(name.bytes, name.n, end);
    }
    const struct range_keys keys = {(const unsigned char *)name.bytes, end, name.n, end_len};
    const struct grants_scope scope = subscriber_scope(&keys);
    list.is_for_reader = given == GIVEN_KEY && is_rollout_reader(report, name) &&
                         !caller_has(report->loop, report->caller, GRANTS_RIGHT_WRITE, scope);
    if (!list.is_for_reader) {
        const enum grants_verdict verdict =
            caller_check(report->loop, report->caller, GRANTS_RIGHT_WRITE, scope);
        if (verdict != GRANTS_VERDICT_ALLOWED) {
            report_refuse(report, verdict, GRANTS_RIGHT_WRITE);
            return;
        }
    }
    list_send(report, &keys, list);
}

/* Removes a stopping host from this node's list, and tells the other members to do the same. The
 * query sent to them is binary: the host's run id in 8 bytes, and then its name. */
void watchers_sign_off(h2o_req_t *req, struct loop *loop,
                       const struct watcher_delivery_report *delivery)
{
    unsigned char run[RUN_BYTES];

    watcher_registry_dismiss(loop->server->watcher_registry, caller_of(req)->identity.name,
                             delivery);
    bytes_little_endian_put(run, delivery->run, RUN_BYTES);
    report_spread(req, loop, "/watch",
                  h2o_concat(&req->pool, h2o_iovec_init(run, RUN_BYTES),
                             h2o_iovec_init(delivery->host, strlen(delivery->host))));
}

void watchers_sign_off_report(struct report *report)
{
    const h2o_iovec_t query = report->query;

    if (query.len < RUN_BYTES || query.len > RUN_BYTES + WATCHER_REGISTRY_HOST_BYTES_MAX) {
        report_error(report, 400, "invalid_query", "this names no host");
        return;
    }
    struct watcher_delivery_report delivery = {
        .run = bytes_little_endian_get((const unsigned char *)query.base, RUN_BYTES)};
    memcpy(delivery.host, query.base + RUN_BYTES, query.len - RUN_BYTES);
    watcher_registry_dismiss(report->loop->server->watcher_registry, report->caller->identity.name,
                             &delivery);
    report_object(report, json_object(), 0);
}
