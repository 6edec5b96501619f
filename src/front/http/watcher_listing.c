/* Registers HTTP long polls in the node's list of watchers, the registry, whose entries are called
 * seats. Also parses the headers in which a watcher describes itself: tierkv-client and
 * tierkv-delivery. */
#include "front/http/watcher_listing.h"

#include "base/clock.h"
#include "base/utf8.h"
#include "front/http/parts.h"
#include "front/http/uri.h"
#include "front/http/waiter.h"
#include "front/loop/caller.h"

#include <stdlib.h>
#include <string.h>

#define DELIVERY_HEADER_BYTES_MAX 1024
#define TIME_MS_MAX               UINT64_C(253402300799999) /* The end of the year 9999 */

/* A long poll's entry in the list of watchers, and its original `done` callback. Allocated in the
 * request's pool. */
struct listed {
    struct watcher_registry *registry;
    struct seat *seat;
    runner_done *done;
};

const char *watcher_listing_client(h2o_req_t *req)
{
    ssize_t at = h2o_find_header_by_str(&req->headers, H2O_STRLIT("tierkv-client"), -1);

    if (at == -1 && (at = h2o_find_header(&req->headers, H2O_TOKEN_USER_AGENT, -1)) == -1) {
        return "";
    }
    const size_t most = WATCHER_REGISTRY_CLIENT_BUFFER_BYTES - 1;
    const h2o_iovec_t name = req->headers.entries[at].value;
    return h2o_strdup(&req->pool, name.base, name.len < most ? name.len : most).base;
}

/* Finds `name` in a header of the form NAME=VALUE&NAME=VALUE, and writes its percent-decoded value
 * to `ret_text`: at most `bytes_max` bytes and a NUL. Control characters and invalid UTF-8 are
 * replaced. The result is empty if the value is absent or malformed. */
static void part_read(h2o_iovec_t header, const char *name, char *ret_text, size_t bytes_max)
{
    struct parameter_text rest = {header.len, header.base};
    char decoded[DELIVERY_HEADER_BYTES_MAX] = "";
    size_t n = 0;

    for (struct uri_pair pair; uri_pair_take(&rest, &pair);) {
        if (pair.whole.n > pair.name.n &&
            h2o_memis(pair.name.bytes, pair.name.n, name, strlen(name))) {
            const long found = uri_decode(pair.value.bytes, pair.value.n, decoded);
            n = found > 0 ? (size_t)found : 0;
        }
    }
    n = n < bytes_max ? n : bytes_max;
    memcpy(ret_text, decoded, n);
    ret_text[n] = '\0';
    for (size_t i = 0; i < n; i++) {
        if (utf8_is_control((const unsigned char *)ret_text + i)) {
            ret_text[i] = '?';
        }
    }
    utf8_repair(ret_text, n);
}

/* Returns the decimal value of `name` in the header, or 0 if it is absent, malformed or greater
 * than `most`. */
static uint64_t number_read(h2o_iovec_t header, const char *name, uint64_t most)
{
    char text[24];

    part_read(header, name, text, sizeof(text) - 1);
    const uint64_t number = strtoull(text, NULL, 10);
    return text[strspn(text, "0123456789")] == '\0' && number <= most ? number : 0;
}

const struct watcher_delivery_report *watcher_listing_delivery(h2o_req_t *req)
{
    static const char *const commands[] = {"sync", "render", "exec", NULL};
    const h2o_iovec_t header = parts_header(req, "tierkv-delivery");
    const char *const *command = commands;
    char name[16];

    if (header.len == 0 || header.len > DELIVERY_HEADER_BYTES_MAX) {
        return NULL;
    }
    part_read(header, "command", name, sizeof(name) - 1);
    while (*command != NULL && strcmp(*command, name) != 0) {
        command++;
    }
    if (*command == NULL) {
        return NULL;
    }
    struct watcher_delivery_report *report = h2o_mem_alloc_pool(&req->pool, sizeof(*report));
    *report = (struct watcher_delivery_report){
        .command = *command,
        .run = number_read(header, "run", UINT64_MAX),
        .serial = number_read(header, "serial", UINT64_MAX),
        .read = number_read(header, "read", INT64_MAX),
        .busy_ms = number_read(header, "busy_ms", TIME_MS_MAX),
        .is_last = number_read(header, "last", 1) != 0,
        .is_unaffected = number_read(header, "unaffected", 1) != 0,
        .in_rollouts = number_read(header, "rollout", 1) != 0,
        .applied = number_read(header, "applied", INT64_MAX),
        .failed = number_read(header, "failed", INT64_MAX),
        .failed_ms = number_read(header, "failed_ms", TIME_MS_MAX)};
    part_read(header, "host", report->host, WATCHER_REGISTRY_HOST_BYTES_MAX);
    part_read(header, "failure", report->failure, WATCHER_REGISTRY_FAILURE_BYTES_MAX);
    if (report->in_rollouts) {
        part_read(header, "candidate", report->candidate, WATCHER_REGISTRY_WORD_BYTES_MAX);
        part_read(header, "rejected", report->rejected, WATCHER_REGISTRY_WORD_BYTES_MAX);
        part_read(header, "previewed", report->previewed, WATCHER_REGISTRY_WORD_BYTES_MAX);
        report->failed_checks = number_read(header, "failed_checks", INT64_MAX);
        report->hidden = number_read(header, "hidden", UINT32_MAX);
        report->healthy_ms = number_read(header, "healthy_ms", INT64_MAX);
        part_read(header, "health", report->health, WATCHER_REGISTRY_WORD_BYTES_MAX);
    }
    return report;
}

static void listed_disposed(void *pointer)
{
    const struct listed *listed = pointer;

    watcher_registry_leave(listed->registry, listed->seat, 0);
}

/* Marks the poll's entry in the list of watchers as ended, and then runs the original `done`
 * callback, which responds. This order ensures that the client's next poll finds the ended entry
 * and replaces it. */
static void wait_done(struct runner *runner)
{
    struct listed *listed = runner->request->own;

    watcher_seat_sent(listed->seat, runner->call.revision);
    watcher_registry_leave(listed->registry, listed->seat,
                           runner->call.error == KV_OK ? clock_now_ms() : 0);
    listed->seat = NULL;
    listed->done(runner);
}

void watcher_listing_wait(struct runner *runner, enum watcher_registry_api api, struct kv_bytes key,
                          bool is_prefix, const struct kv_wait *wait)
{
    struct request *request = runner->request;
    unsigned char end[TIERS_LONG_KEY_BYTES_MAX + 1];

    kv_wait(&runner->call, wait);
    waiter_hold(request->req, runner->loop, 3 * key.n); /* Decoded, and as two bounds in the list */
    if (key.n > TIERS_LONG_KEY_BYTES_MAX) {
        return; /* The key is too long to exist, so the poll is not registered */
    }
    size_t end_len;
    if (is_prefix) {
        end_len = range_prefix_end(key.at, key.n, end);
    } else {
        end_len = range_key_end(key.at, key.n, TIERS_LONG_KEY_BYTES_MAX, end);
    }
    const struct watcher_description description = {
        .client = watcher_listing_client(request->req),
        .user = request->caller->identity.name,
        .source = request->caller->source,
        .api = api,
        .polls = true,
        .keys = {(const unsigned char *)key.at, end, key.n, end_len}};
    struct watcher_registry *registry = runner->loop->server->watcher_registry;
    struct listed *listed =
        h2o_mem_alloc_shared(&request->req->pool, sizeof(*listed), listed_disposed);

    *listed = (struct listed){registry, watcher_registry_enter(registry, &description, wait->after),
                              runner->done};
    request->own = listed;
    runner->done = wait_done;
}
