/* Ranges whose rows may be anywhere: sorted ones, and filtered ones. */
#include "unit/core/kv/runner_fixture.h"

#define KEYS        100
#define VALUE_BYTES 10000
#define ANSWER_MAX  (4 * VALUE_BYTES)

static void item_put(unsigned number)
{
    static char value[VALUE_BYTES + 1];
    char key[16];

    memset(value, 'v', VALUE_BYTES);
    snprintf(key, sizeof(key), "q/%02u", number);
    memcpy(value, key, 4);
    change(put(key, value));
}

/* The oldest items are q/50, q/51 and so on. The newest is q/49. Returns the revision of the oldest. */
static int64_t queue_fill(void)
{
    for (unsigned i = 0; i < KEYS; i++) {
        item_put((50 + i) % KEYS);
    }
    call_as(NULL);
    return (int64_t)kv_applied(call) - KEYS + 1;
}

static struct kv_range of_queue(struct kv_range range)
{
    range.key = BYTES("q/");
    range.range_end = BYTES("q0");
    return range;
}

static void range_begin(struct kv_range range)
{
    call_as(NULL);
    range = of_queue(range);
    kv_range(call, &range, &(struct kv_list){.bytes_max = ANSWER_MAX, .counts = true});
}

static void expect_rows(const struct kv_rows *rows, const char *keys)
{
    assert_int_equal(4 * rows->n, strlen(keys));
    for (size_t i = 0; i < rows->n; i++) {
        assert_memory_equal(rows->rows[i].key.at, keys + 4 * i, 4);
        assert_int_equal(rows->rows[i].value.n, VALUE_BYTES);
        assert_memory_equal(rows->rows[i].value.at, keys + 4 * i, 4);
    }
}

static void expect_page(const char *keys, bool more)
{
    while (rig.step != KV_STEP_DONE) {
        step_do();
        assert_true(call->account.used < KEYS * VALUE_BYTES / 4);
    }
    assert_int_equal(call->error, KV_OK);
    expect_rows(&call->page.rows, keys);
    assert_int_equal(call->page.count, KEYS);
    assert_int_equal(call->page.more, more);
}

ON_RIG(only_the_rows_of_the_answer_take_memory)
{
    const int64_t oldest = queue_fill();
    const struct {
        struct kv_range range;
        const char *keys;
        bool more;
    } cases[] = {
        {{.limit = 2, .sort_target = KV_SORT_MOD}, "q/50q/51", true},
        {{.limit = 1, .sort_target = KV_SORT_CREATE, .sort_order = KV_SORT_DESCEND}, "q/49", true},
        {{.limit = 2, .sort_order = KV_SORT_DESCEND}, "q/99q/98", true},
        {{.limit = 1, .sort_target = KV_SORT_VALUE, .sort_order = KV_SORT_DESCEND}, "q/99", true},
        {{.limit = 2, .max_mod_revision = oldest + 1}, "q/50q/51", false},
        {{.limit = 2, .max_mod_revision = oldest + 2}, "q/50q/51", true},
        {{.limit = 1, .min_mod_revision = oldest + KEYS}, "", false},
        {{.max_mod_revision = oldest + 1}, "q/50q/51", false},
    };

    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        range_begin(cases[i].range);
        expect_page(cases[i].keys, cases[i].more);
    }
}

ON_RIG(an_answer_that_does_not_fit_is_refused_and_not_cut)
{
    (void)queue_fill();
    range_begin((struct kv_range){.limit = KEYS, .sort_target = KV_SORT_MOD});
    assert_int_equal(play(), KV_ANSWER_TOO_LARGE);
}

ON_RIG(the_answer_is_of_one_revision_while_others_write)
{
    (void)queue_fill();
    range_begin((struct kv_range){.limit = 3, .sort_target = KV_SORT_MOD});
    play_to(KV_STEP_READ);
    play_to(KV_STEP_READ);
    change(about(COMMAND_OP_DELETE, "q/50"));
    change(put("q/70new", "new"));
    play_to(KV_STEP_GET);
    change(put("q/52", "changed"));
    expect_page("q/50q/51q/52", true);
}

ON_RIG(a_transaction_finds_the_oldest_item_too)
{
    struct kv_op ops[] = {
        {KV_RANGE, .range = of_queue((struct kv_range){.limit = 1, .sort_target = KV_SORT_MOD})},
        {KV_DELETE, .delete_range = {.key = BYTES("q/50")}}};

    (void)queue_fill();
    for (size_t n = 1; n <= 2; n++) {
        call_as(NULL);
        kv_branch(call, &(struct kv_branch){.success = {ops, n}},
                  &(struct kv_branch_options){.txn.bytes_max = ANSWER_MAX});
        assert_int_equal(play(), KV_OK);
        expect_rows(&call->result.answers[0].kvs, "q/50");
        assert_int_equal(call->result.answers[0].count, KEYS);
        assert_true(call->result.answers[0].more);
    }
}

/* Folder "0" is too new, and so is the first key of folder "5". */
ON_RIG(folders_of_a_revision_are_listed_by_their_first_keys)
{
    enum { FOLDERS = 9, FOLDER_KEYS = 300 };
    char key[16];
    uint64_t revision = 0;

    for (unsigned i = 0; i < FOLDERS * FOLDER_KEYS; i++) {
        snprintf(key, sizeof(key), "q/%u/%03u", 1 + i / FOLDER_KEYS, i % FOLDER_KEYS);
        revision = change(put(key, "v"));
    }
    change(put("q/0/new", "v"));
    change(put("q/5/", "v"));
    call_as(NULL);
    rig.page_keys_max = 20;
    const struct kv_range range = {
        .key = BYTES("q/"), .is_prefix = true, .revision = (int64_t)revision};
    kv_range(call, &range, &(struct kv_list){.bytes_max = ANSWER_MAX, .separator = BYTES("/")});
    assert_int_equal(play(), KV_OK);
    assert_int_equal(call->page.rows.n, FOLDERS);
    for (size_t i = 0; i < FOLDERS; i++) {
        assert_int_equal(call->page.rows.rows[i].key.at[2], '1' + i);
    }
    assert_in_range(rig.rows_read, FOLDERS, 4 * rig.page_keys_max);
}
