/* See watchers.h. The list names no keys: a watch may reach beyond the caller's grants. Runs on the loop's thread. */
#include "api/native/watchers.h"

#include "api/native/history_text.h"
#include "base/clock.h"
#include "base/json/writer.h"
#include "front/loop/subscriber.h"

#include <string.h>

#define LISTED_MAX 1000

struct watcher_list {
    struct text text;
    size_t total;
};

static void delivery_write(struct text *text, const struct delivery_report *delivery)
{
    json_object_begin(text, "delivery");
    json_put_string(text, "command", delivery->command);
    json_put_string(text, "host", delivery->host);
    json_put_u64(text, "applied", delivery->applied);
    if (delivery->failure[0] != '\0') {
        json_object_begin(text, "failure");
        json_put_u64(text, "revision", delivery->failed);
        json_put_string(text, "message", delivery->failure);
        history_text_origin(text, delivery->failed_ms, &(struct history_origin){0});
        json_object_end(text);
    }
    json_object_end(text);
}

static void watcher_write(void *context, const struct spectator *spectator, uint64_t revision)
{
    static const char *const apis[] = {
        [AUDIENCE_NATIVE] = "native", [AUDIENCE_ETCD] = "etcd", [AUDIENCE_CONSUL] = "consul"};
    struct watcher_list *list = context;
    struct text *text = &list->text;
    char from[SOURCE_TEXT_BYTES];

    if (++list->total > LISTED_MAX) {
        return;
    }
    json_object_begin(text, NULL);
    json_put_bytes(text, "client", spectator->client, strlen(spectator->client));
    json_put_bytes(text, "user", spectator->user, strlen(spectator->user));
    json_put_stringn(text, "from", from, source_text(&spectator->source, from));
    json_put_string(text, "api", apis[spectator->api]);
    json_put_string(text, "kind", spectator->polls ? "poll" : "stream");
    json_put_u64(text, "revision", revision);
    if (spectator->left_ms != 0) {
        json_put_u64(text, "idle_ms", clock_now_ms() - spectator->left_ms);
    }
    if (spectator->delivery != NULL) {
        delivery_write(text, spectator->delivery);
    }
    json_object_end(text);
}

static void list_send(struct report *report, const struct range_keys *keys)
{
    struct watcher_list list = {0};

    json_object_begin(&list.text, NULL);
    json_put_u64(&list.text, "revision", subscriber_applied(report->loop));
    json_array_begin(&list.text, "watchers");
    audience_visit(report->loop->server->audience, keys, watcher_write, &list);
    json_array_end(&list.text);
    json_put_u64(&list.text, "total", list.total);
    json_object_end(&list.text);
    report_text(report, &list.text);
}

void watchers_report(struct report *report)
{
    enum { GIVEN_KEY = 1, GIVEN_PREFIX = 2 };
    static const struct parameter known[] = {
        {"key", PARAMETER_TEXT, 0, 1, TIERS_LONG_KEY_BYTES_MAX, NULL},
        {"prefix", PARAMETER_TEXT, 0, 0, TIERS_LONG_KEY_BYTES_MAX, NULL}};
    static const struct parameter_list parameters = {"key, prefix and node", known, 2};
    unsigned char end[TIERS_LONG_KEY_BYTES_MAX + 1];
    struct parameter_text name = {0};
    uint64_t given = 0;

    if (!report_query_read(report, &parameters, &name, sizeof(name), &given)) {
        return;
    }
    if (given != GIVEN_KEY && given != GIVEN_PREFIX) {
        report_error(report, 400, "invalid_query",
                     "name either a key or a prefix: /watchers?key=K or /watchers?prefix=P");
        return;
    }
    const size_t end_len = given == GIVEN_KEY
                               ? range_key_end(name.bytes, name.n, TIERS_LONG_KEY_BYTES_MAX, end)
                               : range_prefix_end(name.bytes, name.n, end);
    const struct range_keys keys = {(const unsigned char *)name.bytes, end, name.n, end_len};
    const enum verdict verdict =
        caller_check(report->loop, report->caller, RIGHT_WRITE, subscriber_scope(&keys));
    if (verdict == VERDICT_ALLOWED) {
        list_send(report, &keys);
    } else {
        report_refuse(report, verdict, RIGHT_WRITE);
    }
}
