/* KV_STEP_SHARE and KV_STEP_PUBLISH: the calls of one loop that ask the same question share one reading and one
 * encoded answer. The question includes the caller's view, so that no rights are decided here.
 *
 * A call names the revision that this node had applied once its read level was met. It takes no older answer.
 * So a shared answer is as new as a reading of its own would have been.
 *
 * The answer is then kept for a while. At first it holds only for its own revision. If it has to be read again,
 * the range is followed through the loop's hub: the answer then holds up to the hub's position, until a key of
 * the range changes. Following costs each write a little, which a range that is read once does not deserve.
 *
 * States: read by a runner, while others wait -> kept, with its answer or after a change without -> freed. */
#include "front/loop/runner_private.h"

#include "base/clock.h"
#include "core/kv/folder.h"
#include "front/loop/watching_private.h"
#include "runtime/metrics.h"

#include <assert.h>
#include <stdlib.h>
#include <xxhash.h>

#define KEPT_MAX 1024
#define KEPT_MS  30000
/* Kept answers of all loops take at most this part of the budget. */
#define KEPT_PART 8

struct shared_range {
    struct watcher watcher; /* First */
    struct loop *loop;
    struct shared_range *next; /* In its bucket */
    uint64_t hash;
    struct runner *reader;  /* NULL: it is kept */
    h2o_linklist_t waiting; /* For the reader */
    h2o_linklist_t kept;
    uint64_t asked_ms;
    bool is_read_again, is_followed;
    struct folder_sample sample;
    struct kv_page page; /* blob NULL: there is no answer */
    char next_key[TIERS_KEY_BYTES_MAX];
    size_t question_len;
    char question[];
};

static struct shared_range **place_of(struct runners *runners, uint64_t hash,
                                      struct kv_bytes question)
{
    struct shared_range **place = &runners->buckets[hash % SHARED_BUCKETS];

    while (*place != NULL &&
           ((*place)->hash != hash ||
            bytes_compare((struct kv_bytes){(*place)->question, (*place)->question_len},
                          question) != 0)) {
        place = &(*place)->next;
    }
    return place;
}

/* ---- Kept answers ---- */

static size_t page_bytes(const struct kv_page *page)
{
    return page->blob->bytes + (page->keys != NULL ? page->keys->bytes : 0);
}

static void answer_drop(struct shared_range *range)
{
    struct watching *watching = range->loop->watching;

    if (range->is_followed) {
        range->is_followed = false;
        watcher_remove(watching->hub, &range->watcher);
        watching->idle_ms = clock_now_ms();
    }
    if (range->page.blob != NULL) {
        atomic_fetch_sub(&range->loop->server->kept_bytes, page_bytes(&range->page));
        blob_release(range->page.blob);
        blob_release(range->page.keys);
        range->page.blob = NULL;
    }
}

static void kept_leave(struct shared_range *range)
{
    if (h2o_linklist_is_linked(&range->kept)) {
        h2o_linklist_unlink(&range->kept);
        range->loop->runners->n_kept--;
    }
}

static void kept_touch(struct shared_range *range)
{
    struct runners *runners = range->loop->runners;

    kept_leave(range);
    h2o_linklist_insert(&runners->kept, &range->kept);
    runners->n_kept++;
    range->asked_ms = runners->trimmed_ms;
}

static void range_free(struct shared_range *range)
{
    struct shared_range **place = place_of(range->loop->runners, range->hash,
                                           (struct kv_bytes){range->question, range->question_len});

    assert(*place == range && range->reader == NULL && h2o_linklist_is_empty(&range->waiting));
    *place = range->next;
    answer_drop(range);
    kept_leave(range);
    budget_give(range->loop->server->budget, sizeof(*range) + range->question_len);
    free(range);
}

/* NULL: none is kept. */
static struct shared_range *oldest_kept(struct runners *runners)
{
    if (runners->n_kept == 0) {
        return NULL;
    }
    /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): range_free() has unlinked what it freed */
    return H2O_STRUCT_FROM_MEMBER(struct shared_range, kept, runners->kept.next);
}

void shared_ranges_trim(struct loop *loop, bool all)
{
    const struct budget *budget = loop->server->budget;
    struct runners *runners = loop->runners;

    runners->trimmed_ms = clock_now_ms();
    all = all || budget_wanted(budget) > 0 || budget_used(budget) > budget_request_max(budget);
    for (struct shared_range *range;
         (range = oldest_kept(runners)) != NULL &&
         (all || runners->n_kept > KEPT_MAX || runners->trimmed_ms - range->asked_ms >= KEPT_MS);) {
        range_free(range);
    }
}

static void changed(struct watcher *watcher, struct watch_page *page)
{
    (void)page;
    answer_drop((struct shared_range *)watcher);
}

static void lost(struct watcher *watcher, int reason, uint64_t oldest)
{
    (void)reason;
    (void)oldest;
    answer_drop((struct shared_range *)watcher);
}

/* False: there is no room for it. */
static bool answer_keep(struct shared_range *range, const struct kv_call *call)
{
    static const struct watcher_type type = {changed, lost};
    struct http_server *server = range->loop->server;
    struct watching *watching = range->loop->watching;
    const size_t bytes = page_bytes(&call->page), most = budget_max(server->budget) / KEPT_PART;
    const struct range_keys keys = span_keys(call->span.from, call->span.to);

    if (call->page.blob->bytes > most / 2 || bytes > most ||
        call->page.next.n > sizeof(range->next_key)) {
        return false;
    }
    for (struct shared_range *oldest; atomic_load(&server->kept_bytes) + bytes > most;
         range_free(oldest)) {
        if ((oldest = oldest_kept(range->loop->runners)) == NULL) {
            return false;
        }
    }
    atomic_fetch_add(&server->kept_bytes, bytes);
    range->page = call->page;
    range->page.next.at = memcpy(range->next_key, call->page.next.at, call->page.next.n);
    blob_retain(range->page.blob);
    if (range->page.keys != NULL) {
        blob_retain(range->page.keys);
    }
    if (range->is_read_again) {
        watching_subscribe(watching);
        range->is_followed =
            watcher_add(watching->hub, &range->watcher, &type, &keys, call->page.revision);
    }
    if (range->is_followed) {
        watcher_ready(watching->hub, &range->watcher);
    }
    shared_ranges_trim(range->loop, false);
    kept_touch(range);
    return true;
}

/* ---- Calls ---- */

/* Gives the call the page, which holds up to that revision, if that is new enough. */
static bool page_give(struct shared_range *range, struct kv_call *call, const struct kv_page *page,
                      uint64_t revision)
{
    const bool is_past = call->page.revision != 0;
    const uint64_t least = call->page.present;
    const char *next =
        is_past || revision >= least ? arena_copy(&call->arena, page->next.at, page->next.n) : NULL;

    if (next == NULL) {
        return false;
    }
    call->page = *page;
    call->page.next.at = next;
    call->page.revision = revision;
    call->page.present = is_past ? (page->present > least ? page->present : least) : revision;
    call->page.keys = NULL;
    blob_retain(page->blob);
    folder_count_shared(call, page, &range->sample, range->loop->runners->trimmed_ms);
    metrics_add(METRIC_RANGES_SHARED, 1);
    return true;
}

static struct shared_range *range_new(struct loop *loop, uint64_t hash, struct kv_bytes question)
{
    struct shared_range *range = malloc(sizeof(*range) + question.n);

    if (range != NULL) {
        *range = (struct shared_range){.loop = loop, .hash = hash, .question_len = question.n};
        memcpy(range->question, question.at, question.n);
        h2o_linklist_init_anchor(&range->waiting);
        budget_force(loop->server->budget, sizeof(*range) + question.n);
    }
    return range;
}

bool shared_range_ask(struct runner *runner, bool may_wait)
{
    struct runners *runners = runner->loop->runners;
    struct kv_call *call = &runner->call;
    const uint64_t hash = XXH3_64bits_withSeed(call->question.at, call->question.n, runners->seed);
    struct shared_range *range = *place_of(runners, hash, call->question);
    bool is_current;

    if (range != NULL && range->reader != NULL && !range->reader->request->waits) {
        shared_range_leave(range->reader); /* Its time is over */
        range = NULL;
    }
    if (range != NULL && range->reader == runner) { /* It has waited for memory */
        return true;
    }
    shared_range_leave(runner);
    if (range != NULL && range->reader != NULL) {
        runner_queue(runner, &range->waiting);
        return false;
    }
    if (range != NULL && range->page.blob != NULL) {
        const uint64_t revision =
            range->is_followed
                ? watcher_position(runner->loop->watching->hub, &range->watcher, &is_current)
                : range->page.revision;
        if (page_give(range, call, &range->page, revision)) {
            kept_touch(range);
            return true;
        }
        if (range->is_followed && may_wait) {
            runner_queue(runner, &runners->asking);
            return false;
        }
    }
    if (range != NULL) {
        range->is_read_again = true;
        answer_drop(range);
        kept_leave(range);
    } else if ((range = range_new(runner->loop, hash, call->question)) != NULL) {
        *place_of(runners, hash, call->question) = range;
    }
    if (range != NULL) {
        range->reader = runner;
        runner->reading = range;
        runner->reads_past = call->page.revision != 0;
    }
    metrics_add(METRIC_RANGE_READINGS, 1);
    return true;
}

/* Those that cannot use the reader's outcome ask again, and one of them reads. */
static void waiting_wake(struct shared_range *range, const struct kv_page *page)
{
    const enum kv_error error = range->reader->call.error;
    struct runners *runners = range->loop->runners;

    while (!h2o_linklist_is_empty(&range->waiting)) {
        struct runner *runner = H2O_STRUCT_FROM_MEMBER(struct runner, queued, range->waiting.next);
        runner->call.error = error == KV_ANSWER_TOO_LARGE || error == KV_NO_ROOM ? error : KV_OK;
        const bool is_done =
            runner->call.error != KV_OK ||
            (page != NULL && page_give(range, &runner->call, page, page->revision));
        runner_queue(runner, is_done ? &runners->ready : &runners->asking);
    }
    range->reader->reading = NULL;
    range->reader = NULL;
}

void shared_range_publish(struct runner *runner)
{
    struct shared_range *range = runner->reading;
    const struct kv_call *call = &runner->call;

    if (range == NULL) {
        return;
    }
    waiting_wake(range, &call->page);
    /* The history may drop a revision of the past at any time. */
    if (runner->reads_past || !call->page.is_exact || !answer_keep(range, call)) {
        range_free(range);
    }
}

void shared_range_leave(struct runner *runner)
{
    struct shared_range *range = runner->reading;

    if (range != NULL) {
        waiting_wake(range, NULL);
        range_free(range);
    }
}
