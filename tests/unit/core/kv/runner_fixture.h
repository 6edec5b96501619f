/* Plays the steps of one call on a real state and engine, as a cluster of one would. A test stops the call before
 * a step, changes keys or rights, and lets it go on. */
#ifndef TIERKV_TESTS_KV_RUNNER_FIXTURE_H
#define TIERKV_TESTS_KV_RUNNER_FIXTURE_H

#include "unit/state/grants/story.h"
#include "unit/state/machine/node_fixture.h"

#include "core/kv/count_cache.h"
#include "core/kv/kv.h"
#include "core/kv/order_cache.h"

#include <poll.h>

#define CHANGES_MAX 8192
#define STEPS_MAX   10000
#define BYTES(text) ((struct kv_bytes){text, sizeof(text) - 1})

static struct {
    struct node *node;
    struct tiers_reader *reader;
    const struct tiers_record *history[CHANGES_MAX];
    size_t n_history;
    bool has_history; /* What the status reports. Queries are answered in any case */
    size_t page_keys_max;
    struct budget *budget;
    struct count_cache *count_cache; /* Both NULL, unless the test sets them */
    struct order_cache *order_cache;

    struct kv_call call;
    struct grants_identity identity;
    enum kv_step step; /* Yet to be carried out */
    bool is_reading;
    size_t rows_read;
    unsigned refusals; /* That the server would audit */
} rig;

static struct kv_call *const call = &rig.call;

/* ---- The store ---- */

static inline struct state_result commit(enum command_type type, const struct command_op *ops,
                                         size_t n)
{
    const struct state_result result = apply(rig.node, type, ops, n);

    for (size_t i = 0; i < effects.n_changes; i++) {
        assert_true(rig.n_history < CHANGES_MAX);
        tiers_record_retain(rig.history[rig.n_history++] = effects.changes[i]);
    }
    return result;
}

/* Returns the revision. */
static inline uint64_t change(struct command_op op)
{
    const struct state_result result = commit(COMMAND_TXN, &op, 1);

    assert_int_equal(result.status, 0);
    free(result.counts);
    return result.revision;
}

/* The user gets these rights on the keys with each of the one-letter prefixes, and no others. */
static inline void allow(const char *user, unsigned rights, const char *prefixes)
{
    struct grant grants[8];
    unsigned char ends[8];
    size_t n = 0;

    for (; prefixes[n] != '\0'; n++) {
        ends[n] = (unsigned char)(prefixes[n] + 1);
        grants[n] =
            (struct grant){GRANT_KEYS, rights, (const unsigned char *)&prefixes[n], &ends[n], 1, 1};
    }
    CHANGE(GRANTS_ROLE_SET, user, .grants = grants, .n_grants = n);
    CHANGE(GRANTS_USER_SET, user, ROLE(user));
}

/* ---- Operations ---- */

static inline void *bytes_new(const void *bytes, size_t n)
{
    void *copy = malloc(n + 1);

    assert_non_null(copy);
    return memcpy(copy, bytes, n);
}

static inline void changes_answer(struct history_changes *answer)
{
    const struct kv_span span = {.from = {(const char *)answer->from, answer->from_len},
                                 .to = {(const char *)answer->to, answer->to_len}};

    answer->oldest = 1;
    answer->upto = kv_applied(call);
    answer->changes = calloc(rig.n_history + 1, sizeof(*answer->changes));
    assert_non_null(answer->changes);
    for (size_t i = 0; i < rig.n_history; i++) {
        const struct kv_row row = row_of_record(rig.history[i]);
        if (row.mod_revision > answer->after && span_contains(&span, row.key)) {
            const char *key =
                bytes_new(row.key.at, row.key.n + row.value.n); /* The value follows */
            answer->changes[answer->n++] =
                (struct history_change){.key = key,
                                        .key_len = row.key.n,
                                        .value = key + row.key.n,
                                        .value_len = row.value.n,
                                        .deleted = rig.history[i]->tombstone,
                                        .existed = rig.history[i]->tombstone || row.version > 1,
                                        .revision = row.mod_revision,
                                        .created = row.create_revision,
                                        .version = row.version,
                                        .claims = row.claims};
        }
    }
}

static inline void version_answer(struct replica_history *asked)
{
    const struct kv_bytes key = {(const char *)asked->key, asked->key_len};

    asked->versions.oldest = 1;
    for (size_t i = rig.n_history; i > 0 && asked->versions.n == 0; i--) {
        const struct kv_row row = row_of_record(rig.history[i - 1]);
        if (row.mod_revision < asked->before && kv_bytes_compare(row.key, key) == 0) {
            const struct history_version version = {.revision = row.mod_revision,
                                                    .deleted = rig.history[i - 1]->tombstone,
                                                    .created = row.create_revision,
                                                    .version = row.version,
                                                    .value_len = row.value.n,
                                                    .value = bytes_new(row.value.at, row.value.n)};
            asked->versions.versions = bytes_new(&version, sizeof(version));
            asked->versions.n = 1;
        }
    }
}

/* Returns its status. */
static inline int operation_do(struct replica_operation *operation)
{
    struct command_view view;
    struct command_op ops[32];

    if (operation->type == REPLICA_CHANGES) {
        changes_answer(operation->changes);
    } else if (operation->type == REPLICA_HISTORY) {
        version_answer(operation->history);
    }
    if (operation->type != REPLICA_WRITE) {
        return 0;
    }
    assert_int_equal(command_decode(operation->command, operation->command_bytes, &view), 0);
    assert_true(view.n_ops <= sizeof(ops) / sizeof(*ops));
    for (size_t i = 0; i < view.n_ops; i++) {
        command_view_next(&view, &ops[i]);
    }
    const struct state_result result = commit(view.type, ops, view.n_ops);
    operation->revision = result.revision;
    operation->refused_at = result.refused_at;
    operation->counts = result.counts;
    assert_true(result.status == 0 || result.status == STATE_REFUSED);
    return result.status == 0 ? 0 : REPLICA_REFUSED;
}

void status_fake(const struct replica *replica,
                 struct replica_status *ret_status) __asm__("__wrap_replica_status");

void status_fake(const struct replica *replica, struct replica_status *ret_status)
{
    *ret_status = (struct replica_status){.history_oldest = rig.has_history};
}

/* ---- Steps ---- */

static inline void page_done(struct tiers_range *range, int status)
{
    rig.rows_read += range->n;
    rig.is_reading = false;
    call->status = status;
    rig.step = kv_next(call);
}

static inline void page_read(void)
{
    struct tiers_range *range = &call->range;
    struct pollfd ready = {.fd = tiers_reader_fd(rig.reader), .events = POLLIN};

    range->keys_max = range->keys_max < rig.page_keys_max ? range->keys_max : rig.page_keys_max;
    range->done = page_done;
    assert_int_equal(tiers_reader_range(rig.reader, range), 0);
    for (rig.is_reading = true; rig.is_reading; tiers_reader_complete(rig.reader)) {
        assert_int_equal(poll(&ready, 1, 600000), 1);
    }
}

/* The test itself answers KV_STEP_WATCH. */
static inline void step_do(void)
{
    struct replica_operation *operation = rig.step == KV_STEP_SUBMIT ? call->operation : NULL;

    call->status = 0;
    if (rig.step == KV_STEP_READ) {
        page_read();
        return;
    }
    if (rig.step == KV_STEP_GET) {
        call->status = tiers_reader_get_wait(rig.reader, TIERS_SPACE_USER, call->key.at,
                                             call->key.n, &call->record);
    } else if (rig.step == KV_STEP_ROOM) {
        assert_true(budget_account_is_served(&call->account, true));
    } else if (operation != NULL) {
        call->status = operation_do(operation);
        call->reply = operation;
    }
    rig.step = kv_next(call);
    replica_operation_free(operation);
}

/* Goes on until the call asks for that step, and stops before it. */
static inline void play_to(enum kv_step step)
{
    unsigned steps = 0;

    do {
        assert_true(rig.step != KV_STEP_DONE && steps++ < STEPS_MAX);
        step_do();
        assert_true(rig.step != KV_STEP_WATCH || step == KV_STEP_WATCH);
    } while (rig.step != step);
}

static inline enum kv_error play(void)
{
    play_to(KV_STEP_DONE);
    return call->error;
}

/* ---- Calls ---- */

static inline const struct grants *host_grants(struct kv_call *asking)
{
    return present;
}

static inline const struct rules *host_rules(struct kv_call *asking)
{
    return state_rules(rig.node->state);
}

static inline enum grants_verdict host_check(struct kv_call *asking, unsigned rights,
                                             struct grants_scope scope)
{
    const enum grants_verdict verdict = authorize(present, asking->identity, rights, scope);

    rig.refusals += verdict != GRANTS_VERDICT_ALLOWED;
    return verdict;
}

/* Closes the last call, and opens one for that user. NULL: for a client with all rights. */
static inline void call_as(const char *user)
{
    static const struct kv_host host = {
        .grants = host_grants, .rules = host_rules, .check = host_check};

    kv_call_close(call);
    rig.identity = user != NULL ? certified(user) : (struct grants_identity){.trusted = true};
    *call = (struct kv_call){.host = &host,
                             .tiers = rig.node->tiers,
                             .count_cache = rig.count_cache,
                             .order_cache = rig.order_cache,
                             .replica = (const struct replica *)&rig, /* Only compared */
                             .identity = &rig.identity,
                             .value_bytes_max = 1 << 20,
                             .account = {.budget = rig.budget}};
    kv_call_open(call);
    rig.step = KV_STEP_AGAIN;
    rig.rows_read = rig.refusals = 0;
}

static inline int rig_begin(void **state)
{
    memset(&rig, 0, sizeof(rig));
    assert_int_equal(temp_folder_set_up(state), 0);
    rig.node = node_new();
    rig.page_keys_max = 2;
    assert_int_equal(tiers_reader_open(rig.node->tiers, &rig.reader), 0);
    return story_begin(state);
}

static inline int rig_end(void **state)
{
    kv_call_close(call);
    while (rig.n_history > 0) {
        tiers_record_release(rig.history[--rig.n_history]);
    }
    tiers_reader_close(rig.reader);
    node_close(rig.node);
    (void)story_end(state);
    return temp_folder_tear_down(state);
}

#define ON_RIG(test) TEST_WITH(test, rig_begin, rig_end)

#endif
