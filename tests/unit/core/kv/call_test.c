/* Calls that find no room, wherever that may happen. The linker lets the n-th take of memory fail. */
#include "runner_fixture.h"

#include <xxhash.h>

#define BUDGET_BYTES (4u << 20)
#define KEYS         10
#define LEASE        7

static unsigned takes_left; /* The one that makes it 0 is refused */
static size_t lacking_bytes;

static bool refuses(struct budget_account *account)
{
    if (takes_left == 0 || account->forces || --takes_left > 0) {
        return false;
    }
    account->lacked = account->used + lacking_bytes;
    return true;
}

#define REFUSING(type, name, parameters, arguments, is_refused)                                    \
    type name##_really parameters __asm__("__real_" #name);                                        \
    type name##_maybe parameters __asm__("__wrap_" #name);                                         \
    type name##_maybe parameters                                                                   \
    {                                                                                              \
        return (is_refused) ? 0 : name##_really arguments;                                         \
    }
#define BY_ARENA (!a->forces && refuses(a->account))

/* clang-format off */
REFUSING(void *, arena_take, (struct arena *a, size_t n), (a, n), BY_ARENA)
REFUSING(void *, arena_take_zeros, (struct arena *a, size_t n, size_t size), (a, n, size), BY_ARENA)
REFUSING(void *, arena_copy, (struct arena *a, const void *at, size_t n), (a, at, n), BY_ARENA)
REFUSING(bool, arena_reserve, (struct arena *a, void *items, size_t n, size_t *most, size_t size),
         (a, items, n, most, size), BY_ARENA)
REFUSING(bool, budget_account_reserve, (struct budget_account *a, size_t n), (a, n), refuses(a))
/* clang-format on */

/* ---- Requests ---- */

static char value[3000];
static uint64_t past;

/* The keys are k/0/v to k/9/v. Since `past` one has changed, one has come and one has gone. */
static void store_fill(void)
{
    char key[16];
    struct command_op lease = lease_op(COMMAND_OP_PUT, LEASE, 60000);

    memset(value, 'v', sizeof(value) - 1);
    lease.value = "\nann";
    lease.value_len = 4;
    assert_int_equal(commit(COMMAND_LEASE_SET, &lease, 1).status, 0);
    for (unsigned i = 0; i < KEYS; i++) {
        snprintf(key, sizeof(key), "k/%u/v", i);
        past = change(leased(put(key, value + i), i > 4 ? LEASE : 0));
    }
    change(put("k/2/v", "changed"));
    change(put("k/3/new", "new"));
    change(about(COMMAND_OP_DELETE, "k/4/v"));
    allow("ann", GRANTS_RIGHTS_ON_KEYS, "km");
}

static void row_encode(struct text *text, const struct kv_row *row, bool is_first)
{
    text_add(text, row->key.at, row->key.n);
    text_add(text, row->value.at, row->value.n);
}

static void list_begin(uint64_t revision, struct kv_list list)
{
    list.bytes_max = SIZE_MAX;
    kv_range(call,
             &(struct kv_range){.key = list.skips_hidden ? BYTES("") : BYTES("k/"),
                                .is_prefix = true,
                                .revision = (int64_t)revision,
                                .limit = list.counts ? 3 : 0},
             &list);
}

static void txn_begin(bool writes)
{
    static struct kv_compare compare;
    static struct kv_op ops[4];

    compare = (struct kv_compare){
        .target = KV_COMPARE_VALUE, .key = BYTES("k/2/v"), .value = BYTES("changed")};
    ops[0] = (struct kv_op){
        KV_RANGE,
        .range = {.key = BYTES("k/"), .range_end = BYTES("k/3"), .revision = (int64_t)past}};
    ops[1] = (struct kv_op){KV_PUT, .put = {.key = BYTES("k/5/v"),
                                            .value = {value + 5, strlen(value + 5)},
                                            .lease = LEASE,
                                            .prev_kv = true}};
    ops[2] = (struct kv_op){KV_DELETE, .delete_range = {.key = BYTES("k/x"), .prev_kv = true}};
    ops[3] = (struct kv_op){KV_RANGE, .range = {.key = BYTES("k/"), .range_end = BYTES("k0")}};
    if (!writes) {
        ops[1] = ops[2] = (struct kv_op){KV_RANGE, .range = {.key = BYTES("k/1/v")}};
    }
    kv_branch(call, &(struct kv_branch){&compare, 1, .success = {ops, 4}},
              &(struct kv_branch_options){.txn = {.bytes_max = SIZE_MAX}});
}

enum request {
    LIST,
    ENCODED,
    COUNTED,
    FOLDED,
    VISIBLE,
    PAST,
    PAST_KEY,
    SORTED,
    READS,
    WRITES,
    LOOK,
    LEASES,
    REQUESTS
};

static void request_begin(enum request request)
{
    call_as("ann");
    if (request <= PAST) {
        list_begin(request == PAST ? past : 0,
                   (struct kv_list){.encode = request == ENCODED ? row_encode : NULL,
                                    .counts = request == COUNTED,
                                    .separator = {"/", request == FOLDED},
                                    .skips_hidden = request == VISIBLE});
    } else if (request == PAST_KEY) {
        kv_get(call, BYTES("k/4/v"), past);
    } else if (request == SORTED) {
        kv_range(
            call,
            &(struct kv_range){
                .key = BYTES("k/"), .is_prefix = true, .limit = 3, .sort_order = KV_SORT_DESCEND},
            &(struct kv_list){.bytes_max = SIZE_MAX, .counts = true});
    } else if (request == READS || request == WRITES) {
        txn_begin(request == WRITES);
    } else if (request == LOOK) {
        kv_lease_look(call, LEASE, SIZE_MAX, false);
    } else {
        kv_lease_list(call, true);
    }
}

/* ---- Answers ---- */

static uint64_t digest;

static void note(struct kv_bytes bytes)
{
    digest = XXH3_64bits_withSeed(bytes.at, bytes.n, digest);
}

static void rows_note(const struct kv_rows *rows)
{
    for (size_t i = 0; i < rows->n; i++) {
        note(rows->rows[i].key);
        note(rows->rows[i].value);
    }
}

/* Of all in the answer but revisions. */
static uint64_t answer_digest(void)
{
    digest = call->page.count;
    rows_note(&call->page.rows);
    for (size_t i = 0; call->page.blob != NULL && i < call->page.blob->n_parts; i++) {
        note((struct kv_bytes){call->page.blob->parts[i].bytes, call->page.blob->parts[i].n});
    }
    if (call->record != NULL) {
        note(row_of_record(call->record).value);
    }
    for (size_t i = 0; i < call->result.n_answers; i++) {
        rows_note(&call->result.answers[i].kvs);
    }
    for (size_t i = 0; i < call->lease.n_keys; i++) {
        note(call->lease.keys[i]);
    }
    for (size_t i = 0; i < call->n_leases; i++) {
        note(call->leases[i].maker);
    }
    return digest;
}

/* While a request reads, others write a key without changing its value, so that pages are rebased. Returns the
 * answer's digest; 0: KV_NO_ROOM. */
static uint64_t request_play(enum request request, size_t budget_bytes, unsigned *ret_waits)
{
    rig.budget = budget_new(budget_bytes);
    request_begin(request);
    uint64_t revision = kv_applied(call);
    *ret_waits = 0;
    for (unsigned steps = 0; rig.step != KV_STEP_DONE; steps++) {
        assert_true(steps < STEPS_MAX);
        if (rig.step == KV_STEP_READ && request != WRITES && rig.rows_read % 6 == 2) {
            revision = change(put("k/0/v", value));
        }
        if (rig.step == KV_STEP_ROOM) {
            assert_int_equal(call->account.used, call->arena.bytes);
            assert_true(call->record == NULL && call->page.blob == NULL);
            assert_true(budget_used(rig.budget) <= call->arena.bytes);
            ++*ret_waits;
        }
        step_do();
    }
    assert_true(call->error == KV_OK || call->error == KV_NO_ROOM);
    assert_int_equal(kv_applied(call), revision + (request == WRITES && call->error == KV_OK));
    const uint64_t answer = call->error == KV_OK ? answer_digest() : 0;
    assert_true(call->error != KV_OK || answer != 0);
    struct budget *budget = rig.budget;
    rig.budget = NULL;
    call_as(NULL);
    assert_int_equal(budget_used(budget), 0);
    budget_free(budget);
    return answer;
}

/* Refuses the first take of each request, then the second, and so on. */
static void each_take_refuse(size_t lacking)
{
    unsigned waits, n;

    store_fill();
    lacking_bytes = lacking;
    for (enum request request = 0; request < REQUESTS; request++) {
        takes_left = 0;
        const uint64_t expected = request_play(request, BUDGET_BYTES, &waits);
        assert_true(expected != 0 && waits == 0);
        for (n = 1;; n++) {
            takes_left = n;
            const uint64_t answer = request_play(request, BUDGET_BYTES, &waits);
            if (takes_left > 0) {
                break;
            }
            if (lacking < BUDGET_BYTES ? answer != expected || waits != 1
                                       : answer != 0 || waits != 0) {
                fail_msg("request %d, take %u: %u waits, and another answer", request, n, waits);
            }
        }
        assert_true(n > 1);
    }
    takes_left = 0;
}

ON_RIG(a_call_without_room_frees_its_reads_waits_and_gives_the_same_answer)
{
    each_take_refuse(1);
}

ON_RIG(a_call_that_can_never_have_room_fails_and_changes_nothing)
{
    each_take_refuse(BUDGET_BYTES);
}

ON_RIG(a_budget_is_too_small_up_to_some_size_and_enough_from_there_on)
{
    static const enum request requests[] = {ENCODED, WRITES};
    unsigned waits;

    store_fill();
    for (size_t i = 0; i < sizeof(requests) / sizeof(*requests); i++) {
        const uint64_t expected = request_play(requests[i], BUDGET_BYTES, &waits);
        uint64_t answer = request_play(requests[i], 16384, &waits);
        assert_int_equal(answer, 0);
        for (size_t bytes = 16384; bytes < 200000; bytes += 2000) {
            const uint64_t next = request_play(requests[i], bytes, &waits);
            assert_true(next == expected || (next == 0 && answer == 0));
            answer = next;
        }
        assert_int_equal(answer, expected);
    }
}

static enum kv_step room_lack(struct kv_call *lacking)
{
    return arena_take(&lacking->work, BUDGET_BYTES) != NULL ? KV_STEP_DONE
                                                            : kv_fail_memory(lacking);
}

ON_RIG(a_later_part_of_a_call_that_finds_no_room_does_not_repeat_a_commit)
{
    store_fill();
    call_as("ann");
    const uint64_t revision = kv_applied(call);
    struct budget *budget = call->account.budget = budget_new((size_t)2 * BUDGET_BYTES);
    budget_force(budget, BUDGET_BYTES);
    txn_begin(true);
    call->then = room_lack;
    while (rig.step != KV_STEP_DONE) {
        assert_int_not_equal(rig.step, KV_STEP_ROOM);
        step_do();
    }
    assert_int_not_equal(call->error, KV_OK);
    assert_int_equal(kv_applied(call), revision + 1);
    call_as(NULL);
    budget_free(budget);
}
