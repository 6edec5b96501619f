/* Reads the existing keys for a watch stream with ?initial, page by page. Each page is a separate
 * kv_range() call with its own timeout. See watch_state.h. Runs on the loop's thread. */
#include "api/native/watch/watch_state.h"

#include "front/http/caller.h"
#include "front/loop/caller.h"
#include "front/loop/runner.h"
#include "front/watch/row_event.h"
#include "front/watch/subscriber.h"

#include <stdlib.h>
#include <string.h>

/* Describes one page of keys that has been read: the revision at which it was read, and its start
 * key `from`. The page covers all keys up to the start key of the following page. */
struct part {
    struct part *before;
    uint64_t revision;
    size_t from_len;
    unsigned char from[];
};

struct watch_state {
    /* Runs the kv_range() call for one page. In use while runner.request
     * is not NULL. */
    struct runner runner;
    struct loop *loop;
    const struct caller *caller;
    struct range_keys keys;
    struct part *parts; /* The pages read so far, newest first */
    watch_state_done done;
    void *owner;
    bool values, more;
    size_t from_len; /* Length of `from` */
    /* The key at which the next page begins. It is stored in `bytes` for the first page, and
     * afterwards in the first element of the list `parts`. */
    const char *from;
    unsigned char bytes[]; /* Storage for the two bounds of `keys` */
};

static void call_end(struct watch_state *state)
{
    struct request *request = state->runner.request;

    if (request != NULL) {
        runner_close(&state->runner);
        request_leave(request);
        memset(&state->runner, 0, sizeof(state->runner));
    }
}

static void state_disposed(void *pointer)
{
    struct watch_state *state = pointer;

    call_end(state);
    for (struct part *part = state->parts, *before; part != NULL; part = before) {
        before = part->before;
        free(part);
    }
}

/* Records the page's first key and revision, and the key at which the next page begins. Returns
 * false if out of memory. */
static bool part_add(struct watch_state *state, const struct kv_page *page)
{
    struct part *part = malloc(sizeof(*part) + state->from_len + page->next.n);

    if (part == NULL) {
        return false;
    }
    *part = (struct part){
        .before = state->parts, .revision = page->revision, .from_len = state->from_len};
    memcpy(part->from, state->from, state->from_len);
    state->parts = part;
    state->more = page->more;
    state->from = memcpy(part->from + part->from_len, page->next.at, page->next.n);
    state->from_len = page->next.n;
    return true;
}

/* Converts the keys that kv_range() has read to put events, and passes them to state->done. That
 * callback may free `state`, so the keys and values are copied and the kv_range() call is closed
 * first. */
static void page_give(struct runner *runner)
{
    struct watch_state *state = container_of(runner, struct watch_state, runner);
    const struct kv_call *call = &runner->call;
    const int failure = call->error == KV_TIERS ? call->cause : TIERS_BUSY;
    struct arena arena = {0};
    struct watch_event *events = arena_take(&arena, call->page.n * sizeof(*events));
    struct watch_page page = {.events = events, .n = call->page.n, .revision = call->page.revision};
    bool is_read = call->error == KV_OK && events != NULL && part_add(state, &call->page);

    for (size_t i = 0; is_read && i < page.n; i++) {
        struct kv_row *row = arena_copy(&arena, &call->page.rows.rows[i], sizeof(*row));
        is_read = row != NULL && row_keep(&arena, row);
        if (is_read) {
            events[i] = row_event(row);
        }
    }
    request_take(runner->request);
    call_end(state);
    state->done(state->owner, is_read ? 0 : failure, is_read ? &page : NULL);
    if (page.made != NULL) {
        page.made_free(page.made);
    }
    arena_clear(&arena);
}

static void refused(struct request *request, int)
{
    struct watch_state *state = container_of(request->runner, struct watch_state, runner);

    call_end(state);
    state->done(state->owner, TIERS_BUSY, NULL);
}

struct watch_state *watch_state_new(h2o_req_t *req, struct loop *loop,
                                    const struct range_keys *keys, bool values,
                                    watch_state_done done, void *owner)
{
    struct watch_state *state = h2o_mem_alloc_shared(
        &req->pool, sizeof(*state) + keys->from_len + keys->to_len, state_disposed);
    unsigned char *to = state->bytes + keys->from_len;

    *state = (struct watch_state){.loop = loop,
                                  .caller = caller_of(req),
                                  .keys = {state->bytes, to, keys->from_len, keys->to_len},
                                  .done = done,
                                  .owner = owner,
                                  .values = values,
                                  .from_len = keys->from_len};
    state->from = memcpy(state->bytes, keys->from, keys->from_len);
    memcpy(to, keys->to, keys->to_len);
    return state;
}

struct kv_range watch_state_range(const struct range_keys *keys)
{
    const struct kv_bytes from = {(const char *)keys->from, keys->from_len};

    if (subscriber_scope(keys).shape == GRANTS_SCOPE_ONE) {
        return (struct kv_range){.key = from};
    }
    if (from.n == 0) {
        return (struct kv_range){.is_prefix = true};
    }
    const struct kv_bytes to = {(const char *)keys->to, keys->to_len}, open = {"", 1};
    return (struct kv_range){.key = from, .range_end = to.n > 0 ? to : open};
}

void watch_state_next(struct watch_state *state, size_t keys_max, size_t bytes_max)
{
    int status;
    struct request *request = request_new_call(state->loop, refused, &status);
    struct kv_range range = watch_state_range(&state->keys);

    if (request == NULL) {
        state->done(state->owner, TIERS_BUSY, NULL);
        return;
    }
    request->caller = state->caller;
    runner_open(&state->runner, request, page_give);
    state->runner.call.freshness.level = KV_STALE;
    range.keys_only = !state->values;
    range.limit = (int64_t)keys_max;
    kv_range(&state->runner.call, &range,
             &(struct kv_list){.from = {state->from, state->from_len},
                               .bytes_enough = bytes_max,
                               .bytes_max = SIZE_MAX});
    runner_run(&state->runner);
}

bool watch_state_has_more(const struct watch_state *state)
{
    return state->more;
}

const struct range_keys *watch_state_keys(const struct watch_state *state)
{
    return &state->keys;
}

uint64_t watch_state_end(const struct watch_state *state)
{
    return state->parts->revision;
}

bool watch_state_had(const struct watch_state *state, const struct watch_event *event)
{
    const struct part *part = state->parts;

    while (part->before != NULL) {
        const struct range_keys keys = {.from = part->from, .from_len = part->from_len};
        if (!range_begins_after(&keys, event->key, event->key_len)) {
            break;
        }
        part = part->before;
    }
    return event->revision <= part->revision;
}
