/* Lists at an earlier revision: beside a model, and what newer keys cost them. */
#include "runner_fixture.h"

#include "lib/random.h"

#define OLD_KEYS   10
#define NEWER_KEYS 2000

/* What the history was asked for in the last list. */
static struct {
    size_t queries, changes;
} asked;

static void list_begin(struct kv_range range, struct kv_list list)
{
    range.key = BYTES("q/");
    range.is_prefix = true;
    list.bytes_max = 1u << 20;
    call_as(NULL);
    kv_range(call, &range, &list);
}

static void counted_step_do(void)
{
    if (rig.step == KV_STEP_SUBMIT && call->operation->type == REPLICA_CHANGES) {
        struct history_changes answer = *call->operation->changes;
        changes_answer(&answer);
        asked.queries++;
        asked.changes += answer.n;
        history_changes_free(&answer);
    }
    step_do();
}

/* Lists the old keys, which must have their first values. */
static void old_keys_expect(uint64_t revision, bool counts)
{
    memset(&asked, 0, sizeof(asked));
    list_begin((struct kv_range){.revision = (int64_t)revision, .limit = OLD_KEYS},
               (struct kv_list){.counts = counts});
    for (unsigned steps = 0; rig.step != KV_STEP_DONE; steps++) {
        assert_true(steps < STEPS_MAX);
        counted_step_do();
    }
    assert_int_equal(call->error, KV_OK);
    assert_int_equal(call->page.rows.n, OLD_KEYS);
    for (size_t i = 0; i < OLD_KEYS; i++) {
        const struct kv_row *row = &call->page.rows.rows[i];
        assert_int_equal(row->key.at[row->key.n - 1], '0' + i);
        assert_int_equal(kv_bytes_compare(row->value, BYTES("old")), 0);
    }
    assert_true(!counts || call->page.count == OLD_KEYS);
}

/* Returns the revision at which only the old keys existed. */
static uint64_t old_and_newer_put(const char *newer_folder)
{
    char key[16];
    uint64_t revision = 0;

    for (unsigned i = 0; i < OLD_KEYS; i++) {
        snprintf(key, sizeof(key), "q/old/%u", i);
        revision = change(put(key, "old"));
    }
    for (unsigned i = 0; i < NEWER_KEYS; i++) {
        snprintf(key, sizeof(key), "q/%s/%04u", newer_folder, i);
        change(put(key, "new"));
    }
    rig.page_keys_max = SIZE_MAX;
    return revision;
}

ON_RIG(newer_keys_reach_neither_the_list_nor_the_history)
{
    const uint64_t revision = old_and_newer_put("new");

    change(put("r/elsewhere", "v"));
    change(about(COMMAND_OP_DELETE, "r/elsewhere"));
    for (int counts = 0; counts < 2; counts++) {
        old_keys_expect(revision, counts);
        assert_in_range(rig.rows_read, OLD_KEYS, 2 * OLD_KEYS);
        assert_int_equal(asked.queries, 1);
        assert_int_equal(asked.changes, 0);
    }
    change(put("q/old/3", "changed"));
    old_keys_expect(revision, false);
    assert_int_equal(asked.changes, 1);

    change(about(COMMAND_OP_DELETE, "q/old/0"));
    change(about(COMMAND_OP_DELETE, "q/old/9"));
    change(put("q/old/9", "again"));
    old_keys_expect(revision, true);
    assert_in_range(rig.rows_read, 1, 2 * OLD_KEYS);
}

ON_RIG(a_full_page_passes_few_newer_keys_behind_it)
{
    const uint64_t revision = old_and_newer_put("young");

    change(about(COMMAND_OP_DELETE, "q/young/0000"));
    old_keys_expect(revision, false);
    assert_in_range(asked.changes, 1, 3 * OLD_KEYS);
}

/* ---- The model ---- */

#define FOLDERS     6
#define FOLDER_KEYS 8
#define MODEL_KEYS  (FOLDERS * FOLDER_KEYS)

/* By key, the revision of its last put, or 0 if it is absent. */
struct model_state {
    uint64_t revision, written[MODEL_KEYS];
};

static struct kv_bytes model_key(unsigned number, char ret_text[16])
{
    const int n = snprintf(ret_text, 16, "q/%u/%u", number / FOLDER_KEYS, number % FOLDER_KEYS);
    return (struct kv_bytes){ret_text, (size_t)n};
}

/* Puts a key, deletes it, or does both in one revision. */
static void model_change(struct model_state *state, struct random *random, bool may_delete)
{
    const unsigned number = (unsigned)random_below(random, MODEL_KEYS);
    char key[16];

    (void)model_key(number, key);
    const struct command_op ops[] = {about(COMMAND_OP_DELETE, key), put(key, key)};
    const bool deletes = may_delete && state->written[number] != 0 && random_below(random, 3) == 0;
    const bool puts = !deletes || random_below(random, 3) == 0;
    const struct state_result result =
        commit(COMMAND_TXN, ops + !deletes, (size_t)deletes + (size_t)puts);

    assert_int_equal(result.status, 0);
    free(result.counts);
    state->revision = result.revision;
    state->written[number] = puts ? result.revision : 0;
}

static void model_page_expect(const struct model_state *then, const struct kv_range *range,
                              const struct kv_list *list)
{
    const struct kv_rows *rows = &call->page.rows;
    size_t n = 0;
    unsigned last_folder = FOLDERS;
    char text[16];

    for (unsigned i = 0; i < MODEL_KEYS; i++) {
        const unsigned number = range->sort_order == KV_SORT_DESCEND ? MODEL_KEYS - 1 - i : i;
        const bool is_folded = list->separator.n > 0;
        if (then->written[number] == 0 || (is_folded && number / FOLDER_KEYS == last_folder)) {
            continue;
        }
        last_folder = number / FOLDER_KEYS;
        if (n < rows->n) {
            const struct kv_row *row = &rows->rows[n];
            struct kv_bytes key = model_key(number, text);
            key.n -= is_folded;
            assert_int_equal(kv_bytes_compare(row->key, key), 0);
            assert_int_equal(row->mod_revision, is_folded ? 0 : then->written[number]);
            assert_true(is_folded || kv_bytes_compare(row->value, key) == 0);
        }
        n++;
    }
    assert_int_equal(rows->n, n < (size_t)range->limit ? n : (size_t)range->limit);
    assert_true(call->page.more || rows->n == n);
    assert_true(!list->counts || call->page.count == n);
}

/* Lists in a random way at the revision of `then`, while keys change. */
static void model_list_check(const struct model_state *then, struct model_state *now,
                             struct random *random, bool may_delete)
{
    const uint64_t kind = random_below(random, 4);
    const struct kv_range range = {.revision = (int64_t)then->revision,
                                   .limit = 1 + (int64_t)random_below(random, 12),
                                   .sort_order = kind == 0 ? KV_SORT_DESCEND : KV_SORT_NONE};
    const struct kv_list list = {.counts = kind < 2, .separator = {"/", kind == 2}};

    rig.page_keys_max = 1 + random_below(random, 12);
    list_begin(range, list);
    for (unsigned steps = 0; rig.step != KV_STEP_DONE; steps++) {
        assert_true(steps < STEPS_MAX);
        if (random_below(random, 8) == 0) {
            model_change(now, random, may_delete);
        }
        step_do();
    }
    assert_int_equal(call->error, KV_OK);
    model_page_expect(then, &range, &list);
}

/* Each round begins with few keys. Its deletes begin late, so that lists meet both cases. */
ON_RIG(lists_are_those_of_the_model_while_others_write)
{
    enum { ROUNDS = 20, LISTS = 24 };
    struct random random = random_new();
    struct model_state now = {0}, states[LISTS];
    char key[16];

    for (unsigned round = 0; round < ROUNDS; round++) {
        for (unsigned i = 0; i < MODEL_KEYS; i++) {
            if (now.written[i] != 0 && random_below(&random, 8) != 0) {
                now.written[i] = 0;
                change(about(COMMAND_OP_DELETE, model_key(i, key).at));
            }
        }
        for (unsigned i = 0; i < LISTS; i++) {
            const bool may_delete = i >= LISTS / 2;
            model_change(&now, &random, may_delete);
            states[i] = now;
            model_change(&now, &random, may_delete);
            model_list_check(&states[random_below(&random, i + 1)], &now, &random, may_delete);
        }
    }
}
