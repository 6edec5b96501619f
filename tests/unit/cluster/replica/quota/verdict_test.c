/* Verdicts on writes to a store whose keys are single letters. */
#include "rules_fixture.h"

#include "cluster/replica/quota/verdict.h"
#include "lib/random.h"

#include <stdio.h>

#define MS      UINT64_C(1000000)
#define KEY     (1 + RULE_QUOTA_INDEX_BYTES)
#define WRITERS 100

static struct ledger *ledger;
static size_t sizes[128];
static uint64_t now_ns;

struct write {
    struct command_view view;
    unsigned char bytes[8192];
};

static void store_open(const struct wish *wishes, bool counts)
{
    ledger = ledger_of(wishes, NULL);
    if (counts) {
        counted(ledger);
    }
    now_ns = 5000 * MS;
    for (size_t i = 0; i < 128; i++) {
        sizes[i] = TIERS_ABSENT;
    }
}

#define OPEN(...) store_open((struct wish[]){{"r", "", __VA_ARGS__}, {0}}, true)

static int store_close(void **state)
{
    ledger_free(ledger);
    ledger = NULL;
    return 0;
}

static size_t size_find(void *context, const void *key, size_t key_len)
{
    return sizes[*(const unsigned char *)key];
}

/* Such as "a=10 b- c!5 d+5 e? e~5": a put of 10 bytes, a delete, a release, a lock, a guard, and a put with a lease. */
static void write_make(struct write *write, const char *text)
{
    static const char zeros[4096];
    struct command_op ops[8];
    size_t n = 0;
    for (char *end; *text != '\0'; text = end + (*end == ' ')) {
        const enum command_op_type type = text[1] == '=' || text[1] == '~' ? COMMAND_OP_PUT
                                          : text[1] == '?'                 ? COMMAND_OP_GUARD
                                          : text[1] == '-'                 ? COMMAND_OP_DELETE
                                          : text[1] == '+'                 ? COMMAND_OP_LOCK
                                                                           : COMMAND_OP_UNLOCK;
        ops[n++] = (struct command_op){.type = type,
                                       .key = text,
                                       .key_len = 1,
                                       .value = zeros,
                                       .value_len = strtoul(text + 2, &end, 10),
                                       .lease = strchr("!+~", text[1]) != NULL};
    }
    const size_t bytes = command_size(COMMAND_TXN, ops, n);
    assert_in_range(bytes, 1, sizeof(write->bytes));
    command_encode(COMMAND_TXN, ops, n, 0, write->bytes);
    assert_int_equal(command_decode(write->bytes, bytes, &write->view), 0);
}

/* As the leader asks. It charges a write that fits. */
static struct quota_verdict write_judge(const struct write *write)
{
    struct quota_verdict verdict = verdict_find(ledger, &write->view, NULL, now_ns);
    if (verdict.kind == VERDICT_NEEDS_SIZES) {
        verdict =
            verdict_find(ledger, &write->view, &(struct verdict_sizes){size_find, NULL}, now_ns);
    }
    if (verdict.kind <= VERDICT_FITS_AFTER_DELETES) {
        verdict_charge(ledger, &write->view, verdict.kind, now_ns);
    }
    return verdict;
}

static bool write_apply(const struct write *write)
{
    struct command_view view = write->view;
    for (size_t i = 0; i < view.n_ops; i++) {
        struct command_op op;
        command_view_next(&view, &op);
        size_t *size = &sizes[*(const unsigned char *)op.key];
        const size_t former = *size;
        *size = command_op_puts(&op) ? op.value_len : TIERS_ABSENT;
        ledger_changed(ledger, 1, op.key, 1, former, *size);
    }
    return verdict_settle(ledger, &write->view, false);
}

/* Applies it if it passes. The verdict is valid until the next call. */
static struct quota_verdict try(const char *text)
{
    static struct write write;
    write_make(&write, text);
    const struct quota_verdict verdict = write_judge(&write);
    if (verdict.kind <= VERDICT_FITS_AFTER_DELETES) {
        write_apply(&write);
    }
    return verdict;
}

static bool passes(const char *text)
{
    return try(text).kind <= VERDICT_FITS_AFTER_DELETES;
}

/* Returns retry_after_ms. */
static uint64_t refusal_expect(const char *text, int cause, unsigned char key, const char *message)
{
    const struct quota_verdict verdict = try(text);
    assert_int_equal(verdict.kind, VERDICT_OVER);
    struct rule_refusal *refusal = verdict_refusal(&verdict);
    const uint64_t retry_after_ms = refusal->retry_after_ms;
    assert_int_equal(refusal->cause, cause);
    assert_string_equal(refusal->rule, "r");
    assert_true(refusal->key_len == 1 && refusal->key[0] == key);
    assert_non_null(strstr(refusal->fault.message, message));
    free(refusal);
    return retry_after_ms;
}

TEST_WITH(at_the_limit_of_keys_they_can_change_go_and_be_renamed, NULL, store_close)
{
    OPEN(.keys = 2);
    assert_true(passes("a=1 b=1 b=2"));
    refusal_expect("a=5 c=1", RULE_OVER_KEYS, 'c', "2 of 2 keys are used, and the write needs 1");
    assert_true(passes("a=1000"));
    assert_true(passes("a- c=1"));
    assert_false(passes("a- d=1"));
    assert_false(passes("c- c- d=1 e=1"));
    assert_true(passes("c-"));
    assert_true(passes("d=1"));
}

TEST_WITH(at_the_limit_of_bytes_a_value_can_stay_or_shrink, NULL, store_close)
{
    OPEN(.bytes = 2 * KEY + 100);
    assert_true(passes("a=60 b=40"));
    refusal_expect("a=61", RULE_OVER_BYTES, 'a', "174 of 174 bytes");
    assert_true(passes("a=60"));
    assert_true(passes("a=50 b=50"));
    refusal_expect("a!51", RULE_OVER_BYTES, 'a', ""); /* A release */
    assert_true(passes("a!50"));
    assert_false(passes("c+0 c!0"));
    assert_false(passes("a=300 a=300 b=200"));
    assert_false(passes("c=0"));
}

TEST_WITH(before_the_count_only_growth_waits, NULL, store_close)
{
    store_open((struct wish[]){{"r", "", .bytes = 1000}, {0}}, false);
    sizes['a'] = 10;
    assert_int_equal(try("b=1").kind, VERDICT_UNCOUNTED);
    assert_int_equal(try("a=11").kind, VERDICT_UNCOUNTED);
    assert_true(passes("a=10"));
    assert_int_equal(try("a-").kind, VERDICT_FREE);
}

TEST_WITH(writes_in_flight_delay_another_but_never_refuse_it, NULL, store_close)
{
    static struct write first;

    OPEN(.keys = 2);
    assert_true(passes("a=1"));
    write_make(&first, "a=2");
    assert_int_equal(write_judge(&first).kind, VERDICT_FITS);
    assert_int_equal(try("b=1").kind, VERDICT_WAITS_FOR_WRITES);
    ledger->accounts[0].has_parked_write = true;
    assert_true(write_apply(&first));
    assert_true(passes("b=1"));
}

/* The key "a" still exists when the second write is judged, so that write seems to add nothing. */
TEST_WITH(after_a_change_of_rules_a_key_that_is_being_renamed_cannot_return, NULL, store_close)
{
    static struct write rename;

    OPEN(.keys = 1);
    assert_true(passes("a=1"));
    write_make(&rename, "a- b=1");
    assert_int_equal(write_judge(&rename).kind, VERDICT_FITS_AFTER_DELETES);

    struct ledger *before = ledger;
    ledger = ledger_of((struct wish[]){{"r", "", .keys = 1}, {0}}, before);
    ledger_free(before);
    verdict_carry(ledger, &rename.view);

    assert_int_equal(try("a=1").kind, VERDICT_WAITS_FOR_WRITES);
    write_apply(&rename);
    refusal_expect("a=1", RULE_OVER_KEYS, 'a', "1 of 1 keys");
    assert_true(passes("b=1"));
}

TEST_WITH(a_hundred_writers_exceed_no_limit, NULL, store_close)
{
    static struct write writes[WRITERS];
    struct random random = random_new();
    size_t n_in = 0, n_out = 0, n_refused = 0;

    OPEN(.bytes = 1500, .keys = 12);
    for (int step = 0; step < 50000; step++) {
        const char a = (char)('a' + random_below(&random, 20)),
                   b = (char)('a' + random_below(&random, 20));
        const int size = (int)random_below(&random, 200);
        char text[32];
        switch (random_below(&random, 8)) {
        case 0:
            snprintf(text, sizeof(text), "%c-", a);
            break;
        case 1:
            snprintf(text, sizeof(text), "%c- %c=%d", a, b, size);
            break;
        default:
            snprintf(text, sizeof(text), "%c=%d", a, size);
        }
        write_make(&writes[n_in % WRITERS], text);
        const enum verdict_kind kind = write_judge(&writes[n_in % WRITERS]).kind;
        n_in += kind <= VERDICT_FITS_AFTER_DELETES;
        n_refused += kind == VERDICT_OVER;
        while (n_out < n_in && (n_in - n_out == WRITERS || random_below(&random, 3) == 0)) {
            write_apply(&writes[n_out++ % WRITERS]);
            assert_in_range(ledger->accounts[0].used.of[QUOTA_BYTES], 0, 1500);
            assert_in_range(ledger->accounts[0].used.of[QUOTA_KEYS], 0, 12);
        }
    }
    assert_true(n_out > 1000 && n_refused > 100);
}

TEST_WITH(the_rate_has_a_burst_and_tells_the_true_wait, NULL, store_close)
{
    OPEN(.rate = 1000);
    assert_true(passes("a=463") && passes("a=463") && passes("a=463"));
    assert_int_equal(refusal_expect("a=463", RULE_OVER_RATE, 'a', "1000 bytes per second"), 500);
    now_ns += 499 * MS;
    assert_false(passes("a=463"));
    now_ns += MS;
    assert_true(passes("a=463"));
    now_ns += 60000 * MS;
    assert_true(passes("a=2963"));
    assert_int_equal(refusal_expect("a=63", RULE_OVER_RATE, 'a', ""), 1000);
}

TEST_WITH(a_debt_stops_a_release_only_if_it_grows, NULL, store_close)
{
    OPEN(.rate = 100);
    assert_true(passes("a=1000"));
    refusal_expect("a!1001", RULE_OVER_RATE, 'a', "");
    assert_true(passes("a!1000") && passes("a!0") && passes("a-"));
}

TEST_WITH(locks_have_a_bucket_of_their_own, NULL, store_close)
{
    OPEN(.rate = 100);
    assert_true(passes("a=4000"));
    assert_false(passes("b+513"));
    assert_true(passes("b+13") && passes("c+13") && passes("d+13"));
    assert_int_equal(refusal_expect("e+13", RULE_OVER_RATE, 'e', ""), 500);
}

TEST_WITH(elections_of_etcd_count_as_locks, NULL, store_close)
{
    OPEN(.rate = 100);
    assert_true(passes("a=4000"));
    assert_false(passes("b~13") || passes("b? b=13") || passes("b? b~513"));
    assert_true(passes("b? b~13") && passes("c~0"));
}

TEST_WITH(the_holder_of_a_mutex_may_write_its_name, NULL, store_close)
{
    struct command_op op = {
        .type = COMMAND_OP_PUT, .key = "b/1f", .key_len = 4, .value = "me", .value_len = 2};
    struct write write;
    OPEN(.rate = 100);
    assert_true(passes("a=4000"));
    for (op.lease = 0xf; op.lease <= 0x1f; op.lease += 0x10) {
        command_encode(COMMAND_TXN, &op, 1, 0, write.bytes);
        assert_int_equal(
            command_decode(write.bytes, command_size(COMMAND_TXN, &op, 1), &write.view), 0);
        assert_int_equal(write_judge(&write).kind, op.lease == 0x1f ? VERDICT_FITS : VERDICT_OVER);
    }
}

/* One writer tries in every millisecond, and the other once a second. */
TEST_WITH(a_writer_that_loops_starves_no_other_size, NULL, store_close)
{
    static const char *const texts[] = {"a=63", "b=3963"};
    static const int bytes[] = {100, 4000};

    for (int loops = 0; loops < 2; loops++) {
        int n[2] = {0};
        store_close(NULL);
        OPEN(.rate = 8000);
        for (int ms = 0; ms < 60000; ms++, now_ns += MS) {
            n[loops] += passes(texts[loops]);
            n[!loops] += ms % 1000 == 999 && passes(texts[!loops]);
        }
        assert_true(n[!loops] >= 55);
        assert_in_range(n[0] * bytes[0] + n[1] * bytes[1], 60 * 8000, 62 * 8000 + 4000);
    }
}

TEST_WITH(a_refused_write_uses_up_nothing, NULL, store_close)
{
    static struct write guarded;

    store_open((struct wish[]){{"all", "", .rate = 1000}, {"r", "a", .bytes = 100}, {0}}, true);
    refusal_expect("a=900", RULE_OVER_BYTES, 'a', "");
    write_make(&guarded, "b=2963");
    assert_int_equal(write_judge(&guarded).kind, VERDICT_FITS);
    verdict_settle(ledger, &guarded.view, true);
    assert_true(passes("b=2963"));
    refusal_expect("a=900", RULE_OVER_BYTES, 'a', ""); /* No wait would help */
}
