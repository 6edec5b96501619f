/* Lets concurrent identical list requests on one event loop share a single read and its encoded
 * result. This implements KV_STEP_SHARE and KV_STEP_PUBLISH.
 *
 * Requests are identical if they have the same call->question. That includes the key ranges which
 * the caller may see, so this file checks no rights.
 *
 * A call first tries the cache of all loops (range_cache.h). On a miss, it waits for a call that is
 * already reading the list, or else becomes that reader. The reader passes its result to the
 * waiting calls and to the cache. If it fails, one of the waiting calls takes over.
 *
 * Each call notes the revision that this node had applied when its read level was satisfied, and
 * accepts no older result. So a shared result is as fresh as the call's own read would be.
 */
#include "front/loop/runner_private.h"

#include "base/clock.h"
#include "core/kv/list_accesses.h"
#include "front/loop/caller.h"
#include "front/loop/overdue.h"
#include "front/loop/range_cache.h"
#include "runtime/metrics.h"

#include <stdlib.h>
#include <xxhash.h>

/* A list that one runner is reading, and that others may wait for. */
struct shared_range {
    struct shared_range *next; /* The next list in the same hash bucket */
    uint64_t hash;
    struct runner *reader;
    h2o_linklist_t waiting;     /* The runners that wait for the result */
    struct cached_range *entry; /* NULL if the result will not be cached */
    size_t question_len;
    char question[];
};

static struct shared_range **place_of(struct runners *runners, uint64_t hash,
                                      struct kv_bytes question)
{
    struct shared_range **place = &runners->buckets[hash % RUNNER_SHARED_BUCKETS];

    while (*place != NULL &&
           ((*place)->hash != hash ||
            kv_bytes_compare((struct kv_bytes){(*place)->question, (*place)->question_len},
                             question) != 0)) {
        place = &(*place)->next;
    }
    return place;
}

/* Estimates the memory of a shared_range plus its cache entry. The entry holds copies of
 * call->question (the bytes that identify the request) and of the range's bounds. */
static size_t range_bytes(size_t question_len)
{
    return 3 * (sizeof(struct shared_range) + question_len);
}

/* Makes `page` the call's result. Returns false if the page is too old, or if out of memory. */
static bool page_give(struct kv_call *call, const struct kv_page *page, uint64_t now_ms)
{
    const bool is_past = call->page.revision != 0;
    const uint64_t least = call->page.present;
    if (!is_past && (page->revision < least || overdue_is_past(page->expires_first_ms))) {
        return false;
    }
    const char *next = arena_copy(&call->arena, page->next.at, page->next.n);
    if (next == NULL) {
        return false;
    }
    call->page = *page;
    call->page.next.at = next;
    call->page.present = is_past ? (page->present > least ? page->present : least) : page->revision;
    call->page.keys = NULL;
    blob_retain(page->blob);
    list_accesses_count_shared(call, page, runner_of(call)->loop->server->tiers_are_roomy, now_ms);
    metrics_add(METRIC_RANGES_SHARED, 1);
    return true;
}

static bool cached_give(struct range_cache *cache, uint64_t hash, struct kv_call *call)
{
    const uint64_t now_ms = clock_now_ms();
    struct kv_page page;

    if (!range_cache_get(cache, hash, call, now_ms, &page)) {
        return false;
    }
    const bool is_given = page_give(call, &page, now_ms);
    blob_release(page.blob);
    blob_release(page.keys);
    budget_account_settle(&call->account);
    return is_given;
}

/* Returns a hash that identifies the client, for fairness in the cache. A client is a user at a
 * network address. Anonymous local clients can be told apart only by their connections. */
static uint64_t client_of(const struct request *request)
{
    const struct caller *caller = request->caller;
    const struct source network = source_network(&caller->source);
    uint64_t seed = 0;

    if (caller->identity.kind != GRANTS_IDENTITY_NONE) {
        seed = XXH3_64bits(caller->identity.name, strlen(caller->identity.name));
    } else if (source_is_loopback(&caller->source) && request->req != NULL) {
        seed = (uintptr_t)request->req->conn;
    }
    return XXH3_64bits_withSeed(&network, sizeof(network), seed);
}

/* Registers the runner as the reader of its list. If out of memory, the runner just reads without
 * sharing. */
static void reading_begin(struct runner *runner, uint64_t hash)
{
    const struct front_server *server = runner->loop->server;
    const struct kv_call *call = &runner->call;
    struct shared_range *range = malloc(sizeof(*range) + call->question.n);

    metrics_add(METRIC_RANGE_READINGS, 1);
    if (range == NULL) {
        return;
    }
    *range =
        (struct shared_range){.hash = hash, .reader = runner, .question_len = call->question.n};
    memcpy(range->question, call->question.at, call->question.n);
    h2o_linklist_init_anchor(&range->waiting);
    budget_force(server->budget, range_bytes(range->question_len));
    if (call->page.revision == 0) {
        /* Cache only reads of the current state, because the history may drop a past revision at
         * any time. */
        range->entry =
            range_cache_begin(server->range_cache, hash, call, client_of(runner->request));
    }
    runner->reading = *place_of(runner->loop->runners, hash, call->question) = range;
}

bool runner_shared_range_ask(struct runner *runner)
{
    struct range_cache *cache = runner->loop->server->range_cache;
    struct kv_call *call = &runner->call;
    const uint64_t hash = range_cache_hash(cache, call->question);
    struct shared_range *range = *place_of(runner->loop->runners, hash, call->question);

    if (range != NULL && !request_waits(range->reader->request)) {
        /* The reader's request has ended, so replace the reader. */
        runner_shared_range_leave(range->reader);
        range = NULL;
    }
    const bool is_given = cached_give(cache, hash, call);
    if (!is_given && range != NULL && range->reader == runner) {
        /* This runner is already the reader, and has restarted after a wait for memory. */
        return true;
    }
    runner_shared_range_leave(runner);
    if (is_given) {
        return true;
    }
    if (range != NULL && call->work.bytes > 0) {
        /* A transaction reads by itself. If it waited, it could hold memory that the reader needs.
         */
        return true;
    }
    if (range != NULL) {
        runner_queue(runner, &range->waiting);
        return false;
    }
    reading_begin(runner, hash);
    return true;
}

/* Ends a shared read, and passes `page` to the waiting calls and to the cache. `page` is NULL if
 * the reader has no result. Calls that cannot use the outcome try again, and one of them becomes
 * the next reader. */
static void reading_end(struct runner *reader, const struct kv_page *page)
{
    const struct front_server *server = reader->loop->server;
    const enum kv_error error = reader->call.error;
    const bool fails_all = error == KV_ANSWER_TOO_LARGE || error == KV_NO_ROOM;
    struct runners *runners = reader->loop->runners;
    struct shared_range *range = reader->reading;

    if (range == NULL) {
        return;
    }
    const uint64_t now_ms = clock_now_ms();
    while (!h2o_linklist_is_empty(&range->waiting)) {
        struct runner *runner = container_of(range->waiting.next, struct runner, queued);
        runner->call.error = fails_all ? error : KV_OK;
        const bool is_done =
            runner->call.error != KV_OK || (page != NULL && page_give(&runner->call, page, now_ms));
        runner_queue(runner, is_done ? &runners->ready : &runners->asking);
    }
    if (page != NULL && range->entry != NULL) {
        range_cache_put(server->range_cache, range->entry, &reader->call, now_ms);
    } else {
        range_cache_cancel(server->range_cache, range->entry);
    }
    *place_of(runners, range->hash, (struct kv_bytes){range->question, range->question_len}) =
        range->next;
    budget_give(server->budget, range_bytes(range->question_len));
    reader->reading = NULL;
    free(range);
}

void runner_shared_range_publish(struct runner *runner)
{
    runner->call.page.expires_first_ms = runner->expires_first_ms;
    runner->expires_first_ms = 0;
    reading_end(runner, &runner->call.page);
}

void runner_shared_range_leave(struct runner *runner)
{
    reading_end(runner, NULL);
}
