/* How many rows the engine reads for a page, or for a waiter of a lock, and that the shortcuts give
 * the same answers as reading everything. */
#include "api/etcd/election.h"

#include "unit/core/kv/runner_fixture.h"

#define KEYS  2000
#define LIMIT 20

static struct budget *cache_budget;

static int set_up(void **state)
{
    const int status = rig_begin(state);

    cache_budget = budget_new(64 << 20);
    rig.count_cache = count_cache_new();
    rig.order_cache = order_cache_new(cache_budget);
    rig.page_keys_max = SIZE_MAX;
    rig.has_history = true;
    return status;
}

static int tear_down(void **state)
{
    count_cache_free(rig.count_cache);
    order_cache_free(rig.order_cache);
    assert_int_equal(budget_used(cache_budget), 0);
    budget_free(cache_budget);
    return rig_end(state);
}

static struct kv_bytes key_of(unsigned number, char room[16])
{
    return (struct kv_bytes){room, (size_t)snprintf(room, 16, "q/%05u", number)};
}

/* The key with the highest number is the oldest. Returns the revision of the newest. */
static uint64_t keys_fill(unsigned n)
{
    uint64_t revision = 0;
    char key[16];

    while (n > 0) {
        revision = change(put(key_of(--n, key).at, "v"));
    }
    return revision;
}

static void range_read(struct kv_range range)
{
    call_as(NULL);
    range.key = range.key.n > 0 ? range.key : BYTES("q/");
    range.range_end = range.range_end.n > 0 ? range.range_end : BYTES("q0");
    kv_range(call, &range, &(struct kv_list){.bytes_max = SIZE_MAX, .counts = true});
    assert_int_equal(play(), KV_OK);
}

static void expect_key(struct kv_bytes key, unsigned number)
{
    char room[16];

    assert_int_equal(kv_bytes_compare(key, key_of(number, room)), 0);
}

TEST_WITH(a_later_page_in_reverse_reads_only_its_own_keys, set_up, tear_down)
{
    const uint64_t revision = keys_fill(KEYS);
    char end[16];

    change(put("q/01000new", "v"));
    for (unsigned left = KEYS; left > 0; left -= LIMIT) {
        range_read((struct kv_range){.range_end = key_of(left, end),
                                     .limit = LIMIT,
                                     .revision = (int64_t)revision,
                                     .sort_order = KV_SORT_DESCEND});
        assert_int_equal(call->page.count, left);
        assert_int_equal(call->page.more, left > LIMIT);
        expect_key(call->page.rows.rows[0].key, left - 1);
        expect_key(call->page.rows.rows[LIMIT - 1].key, left - LIMIT);
        assert_true(left == KEYS || rig.rows_read <= 6 * LIMIT);
    }
}

TEST_WITH(a_later_page_under_writes_does_not_count_the_rest_again, set_up, tear_down)
{
    char from[16], added[16];

    (void)keys_fill(KEYS);
    for (unsigned page = 0; page < 50; page++) {
        /* Another node serves every second page. */
        range_read((struct kv_range){.key = key_of(2 * page * LIMIT, from), .limit = LIMIT});
        assert_int_equal(call->page.count, KEYS - 2 * page * LIMIT + page);
        assert_true(page == 0 || rig.rows_read <= 3 * LIMIT);
        change(put(key_of(KEYS + page, added).at, "v"));
    }
}

TEST_WITH(a_count_does_not_include_lost_changes_outside_its_range, set_up, tear_down)
{
    const struct kv_range third = {
        .key = BYTES("q/00040"), .range_end = BYTES("q0"), .limit = LIMIT};

    (void)keys_fill(KEYS);
    range_read((struct kv_range){.limit = LIMIT});
    call_as(NULL);
    kv_range(call, &third, &(struct kv_list){.bytes_max = SIZE_MAX, .counts = true});
    play_to(KV_STEP_READ); /* The third page */
    play_to(KV_STEP_READ); /* The keys of the second page, which are subtracted */
    change(put("q/00030new", "v"));
    play_to(KV_STEP_SUBMIT);
    struct replica_operation *unanswered = call->operation;
    call->reply = unanswered;
    rig.step = kv_next(call);
    replica_operation_free(unanswered);
    assert_int_equal(rig.step == KV_STEP_DONE ? call->error : play(), KV_OK);
    assert_int_equal(call->page.count, KEYS - 40);
}

TEST_WITH(a_waiter_of_the_lock_service_reads_no_other_waiters, set_up, tear_down)
{
    (void)keys_fill(KEYS);
    change(put("q/7", ""));
    for (unsigned round = 0; round < 3; round++) {
        struct election election = {.name = BYTES("q"), .lease = 7};
        char key[16];
        call_as(NULL);
        etcd_call_election(call, ELECTION_LOCK, &election);
        play_to(KV_STEP_WATCH);
        expect_key(election.watched.from, round);
        assert_true(round == 0 || rig.rows_read == 0);
        change(about(COMMAND_OP_DELETE, key_of(round, key).at));
    }
}

/* This is the transaction with which clientv3's Mutex enters. */
TEST_WITH(a_put_that_asks_for_the_owner_neither_reads_nor_guards_the_waiters, set_up, tear_down)
{
    char key[16];

    (void)keys_fill(KEYS);
    for (unsigned round = 0; round < 3; round++) {
        struct kv_op ops[] = {{KV_PUT, .put = {.key = key_of(KEYS + round, key)}},
                              {KV_RANGE, .range = {.key = BYTES("q/"),
                                                   .range_end = BYTES("q0"),
                                                   .limit = 1,
                                                   .sort_target = KV_SORT_CREATE}}};
        call_as(NULL);
        kv_branch(call, &(struct kv_branch){.success = {ops, 2}},
                  &(struct kv_branch_options){.txn.bytes_max = 1 << 20});
        assert_int_equal(play(), KV_OK);
        for (size_t i = 0; i < call->txn.n_ops; i++) {
            assert_int_not_equal(call->txn.ops[i].type, COMMAND_OP_GUARD_RANGE);
        }
        expect_key(call->result.answers[1].kvs.rows[0].key, KEYS - 1);
        assert_int_equal(call->result.answers[1].count, KEYS + round + 1);
        assert_true(round == 0 || rig.rows_read == 0);
    }
}

/* The range is small when the transaction reads it, and has a crowd when its command is applied. */
TEST_WITH(a_put_that_asks_for_the_owner_needs_one_command_in_a_crowd, set_up, tear_down)
{
    struct kv_op ops[] = {{KV_PUT, .put = {.key = BYTES("q/mine")}},
                          {KV_RANGE, .range = {.key = BYTES("q/"),
                                               .range_end = BYTES("q0"),
                                               .limit = 1,
                                               .sort_target = KV_SORT_CREATE}}};

    change(put("q/owner", "v"));
    call_as(NULL);
    kv_branch(call, &(struct kv_branch){.success = {ops, 2}},
              &(struct kv_branch_options){.txn.bytes_max = 1 << 20});
    do {
        play_to(KV_STEP_SUBMIT);
    } while (call->operation->type != REPLICA_WRITE);
    (void)keys_fill(200);
    change(about(COMMAND_OP_DELETE, "q/owner"));
    assert_int_equal(play(), KV_OK);
    assert_int_equal(call->conflicts, 0);
    expect_key(call->result.answers[1].kvs.rows[0].key, 199);
    assert_int_equal(call->result.answers[1].count, 201);
    assert_in_range(call->txn.reads[1]->rows.n + call->txn.reads[0]->rows.n, 1, 2);
}

TEST_WITH(a_search_sees_the_earlier_writes_of_its_transaction, set_up, tear_down)
{
    struct kv_op ops[] = {{KV_PUT, .put = {.key = BYTES("q/00199")}},
                          {KV_PUT, .put = {.key = BYTES("q/00100")}},
                          {KV_DELETE, .delete_range = {.key = BYTES("q/00198")}},
                          {KV_DELETE, .delete_range = {.key = BYTES("q/00050")}},
                          {KV_RANGE, .range = {.key = BYTES("q/"),
                                               .range_end = BYTES("q0"),
                                               .limit = 2,
                                               .sort_target = KV_SORT_MOD}}};

    (void)keys_fill(200);
    call_as(NULL);
    kv_branch(call, &(struct kv_branch){.success = {ops, 5}},
              &(struct kv_branch_options){.txn.bytes_max = 1 << 20});
    assert_int_equal(play(), KV_OK);
    const struct kv_result *answer = &call->result.answers[4];
    assert_int_equal(answer->count, 198);
    assert_int_equal(answer->kvs.n, 2);
    assert_true(answer->more);
    expect_key(answer->kvs.rows[0].key, 197);
    expect_key(answer->kvs.rows[1].key, 196);
}

/* The first decision writes nothing. The second does, and so needs another read for each search. */
TEST_WITH(a_changed_decision_has_room_for_its_reads, set_up, tear_down)
{
    enum { SEARCHES = 8 };
    struct kv_compare is_absent = {.target = KV_COMPARE_CREATE, .key = BYTES("flag")};
    struct kv_op write = {KV_PUT, .put = {.key = BYTES("q/new")}};
    struct kv_op ops[1 + SEARCHES] = {
        {KV_BRANCH, .txn = {.compares = &is_absent, .n_compares = 1, .failure = {&write, 1}}}};

    for (size_t i = 1; i <= SEARCHES; i++) {
        ops[i] = (struct kv_op){KV_RANGE, .range = {.key = BYTES("q/"),
                                                    .range_end = BYTES("q0"),
                                                    .limit = 1,
                                                    .sort_target = KV_SORT_MOD}};
    }
    (void)keys_fill(3);
    call_as(NULL);
    kv_branch(call, &(struct kv_branch){.success = {ops, 1 + SEARCHES}},
              &(struct kv_branch_options){.txn.bytes_max = 1 << 20});
    play_to(KV_STEP_READ);
    change(put("flag", "v"));
    assert_int_equal(play(), KV_OK);
    assert_int_equal(call->result.answers[SEARCHES].count, 4);
}

TEST_WITH(a_compaction_right_after_the_commit_does_not_fail_the_transaction, set_up, tear_down)
{
    static _Atomic uint64_t compacted;
    struct kv_op ops[] = {
        {KV_PUT, .put = {.key = BYTES("other")}},
        {KV_RANGE, .range = {.key = BYTES("q/"), .range_end = BYTES("q0"), .limit = 1}}};

    (void)keys_fill(200);
    call_as(NULL);
    call->floor = &compacted;
    kv_branch(call, &(struct kv_branch){.success = {ops, 2}},
              &(struct kv_branch_options){.txn.bytes_max = 1 << 20});
    do {
        play_to(KV_STEP_SUBMIT);
    } while (call->operation->type != REPLICA_WRITE);
    /* The transaction takes the revision after this change, and that revision is compacted. */
    compacted = change(put("q/new", "v")) + 1;
    assert_int_equal(play(), KV_OK);
    assert_int_equal(call->result.answers[1].count, 201);
}

/* Checks a request with a limit against the same request without one, which reads all keys. */
static void expect_like_whole(struct kv_range range)
{
    struct kv_row rows[LIMIT];
    char keys[LIMIT][16];

    range_read(range);
    const struct kv_page page = call->page;
    for (size_t i = 0; i < page.n; i++) {
        rows[i] = page.rows.rows[i];
        rows[i].key.at = memcpy(keys[i], rows[i].key.at, rows[i].key.n);
    }
    const size_t limit = (size_t)range.limit;
    range.limit = 0;
    range_read(range);
    assert_int_equal(page.count, call->page.count);
    assert_int_equal(page.more, call->page.n > limit);
    assert_int_equal(page.n, page.more ? limit : call->page.n);
    for (size_t i = 0; i < page.n; i++) {
        assert_int_equal(kv_bytes_compare(rows[i].key, call->page.rows.rows[i].key), 0);
        assert_int_equal(rows[i].mod_revision, call->page.rows.rows[i].mod_revision);
    }
}

TEST_WITH(the_shortcuts_agree_with_a_read_of_all_keys, set_up, tear_down)
{
    enum { FEW = 300 };
    static const enum kv_sort_target targets[] = {KV_SORT_KEY, KV_SORT_CREATE, KV_SORT_MOD};
    const uint64_t filled = keys_fill(FEW);
    unsigned seed = 1;
    char first[16], second[16];

    print_message("seed %u\n", seed);
    for (unsigned round = 0; round < 600; round++) {
        const unsigned number = (unsigned)rand_r(&seed) % FEW;
        const struct command_op ops[] = {
            put(key_of(number, first).at, "w"),
            rand_r(&seed) % 2 ? put(key_of(number + 7, second).at, "w")
                              : about(COMMAND_OP_DELETE, key_of(number + 9, second).at)};
        const struct state_result result = commit(COMMAND_TXN, ops, 2);
        const int64_t revision = (int64_t)result.revision;
        free(result.counts);
        struct kv_range range = {.limit = 1 + rand_r(&seed) % LIMIT,
                                 .sort_target = targets[rand_r(&seed) % 3],
                                 .sort_order =
                                     rand_r(&seed) % 2 ? KV_SORT_ASCEND : KV_SORT_DESCEND};
        const int64_t earlier = revision - rand_r(&seed) % 40;
        range.revision = rand_r(&seed) % 2 && earlier > (int64_t)filled ? earlier : 0;
        const int64_t bound = rand_r(&seed) % 2 ? revision - rand_r(&seed) % FEW : 0;
        int64_t *const filters[] = {&range.min_create_revision, &range.max_create_revision,
                                    &range.min_mod_revision, &range.max_mod_revision};
        *filters[rand_r(&seed) % 4] = bound;
        if (range.sort_target == KV_SORT_KEY && rand_r(&seed) % 2) {
            *(range.sort_order == KV_SORT_ASCEND ? &range.key : &range.range_end) =
                key_of(number, first);
        }
        expect_like_whole(range);
    }
}

/* Three groups of keys have a long common part, and differ in their last bytes only. */
TEST_WITH(the_last_keys_are_found_among_keys_of_the_greatest_length, set_up, tear_down)
{
    enum { GROUP = 100, LEN = TIERS_LONG_KEY_BYTES_MAX };
    static char key[LEN + 1];

    memset(key, '\xff', LEN);
    for (unsigned i = 0; i < 3 * GROUP; i++) {
        memcpy(key, "q/", 2);
        key[2] = (char)('a' + i / GROUP);
        key[3] = i / GROUP == 1 ? '\xff' : '\1';
        snprintf(key + LEN - 3, 4, "%03u", i % 1000);
        change(put(key, "v"));
    }
    for (unsigned limit = 1; limit <= 3 * GROUP; limit += 23) {
        range_read((struct kv_range){.limit = limit, .sort_order = KV_SORT_DESCEND});
        assert_int_equal(call->page.n, limit);
        assert_int_equal(
            atoi(strncpy(key + LEN - 3, call->page.rows.rows[limit - 1].key.at + LEN - 3, 3)),
            3 * GROUP - limit);
        assert_true(limit == 1 || rig.rows_read <= limit + 2);
    }
}
