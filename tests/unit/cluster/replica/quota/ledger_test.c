/* The usage of rules, beside a small store that changes while it is counted. */
#include "rules_fixture.h"

#include "base/key.h"
#include "lib/random.h"

#include <stdio.h>

#define KEYS      60
#define PAGE_KEYS 3

static char names[KEYS][8];
static size_t sizes[KEYS];
static uint64_t last_index;

static void changes_make(struct ledger *ledger, struct random *random)
{
    for (uint64_t n = random_below(random, 8); n > 0; n--) {
        const size_t at = random_below(random, KEYS), former = sizes[at];
        sizes[at] = random_below(random, 3) == 0 ? TIERS_ABSENT : random_below(random, 100);
        ledger_changed(ledger, ++last_index, names[at], strlen(names[at]), former, sizes[at]);
    }
}

static void page_fill(struct tiers_range *range)
{
    range->position.index = last_index;
    for (size_t at = 0; at < KEYS && !range->more; at++) {
        const size_t n = strlen(names[at]);
        if (sizes[at] == TIERS_ABSENT ||
            key_compare(names[at], n, range->from, range->from_len) < 0 ||
            (range->to_len > 0 && key_compare(names[at], n, range->to, range->to_len) >= 0)) {
            continue;
        }
        range->more = range->n == PAGE_KEYS;
        if (!range->more) {
            range->rows[range->n++] =
                (struct tiers_row){.key = names[at], .key_len = n, .value_len = sizes[at]};
        }
    }
}

static void usage_expect(const struct quota_account *account)
{
    const struct rule *rule = account->rule;
    size_t bytes = 0, keys = 0;
    for (size_t at = 0; at < KEYS; at++) {
        const size_t n = strlen(names[at]);
        if (sizes[at] != TIERS_ABSENT && strncmp(names[at], rule->prefix, rule->prefix_len) == 0 &&
            strcmp(names[at] + n - rule->suffix_len, rule->suffix) == 0) {
            bytes += n + sizes[at] + RULE_QUOTA_INDEX_BYTES;
            keys++;
        }
    }
    assert_int_equal(account->used.of[QUOTA_BYTES], bytes);
    assert_int_equal(account->used.of[QUOTA_KEYS], keys);
}

TEST(the_usage_is_exact_whatever_changes_during_the_count)
{
    static const struct wish wishes[] = {
        {"all", "", .keys = 1}, {.prefix = "b/", .keys = 1}, {"fives", "b/", "5", .keys = 1}, {0}};
    struct random random = random_new();
    for (size_t at = 0; at < KEYS; at++) {
        snprintf(names[at], sizeof(names[at]), "%c/%02zu", "abc"[at / 20], at);
    }
    for (int round = 0; round < 200; round++) {
        struct ledger *ledger = ledger_of(wishes, NULL);
        while (ledger->n_uncounted > 0) {
            struct quota_account *account = &ledger->accounts[random_below(&random, ledger->n)];
            struct tiers_row rows[PAGE_KEYS];
            struct tiers_range range = {.rows = rows};
            unsigned char end[TIERS_LONG_KEY_BYTES_MAX];
            if (account->is_counted) {
                continue;
            }
            ledger_page_begin(ledger, account, &range, end);
            changes_make(ledger, &random);
            page_fill(&range);
            changes_make(ledger, &random);
            ledger_page_end(ledger, random_below(&random, 5) == 0 ? NULL : &range);
            changes_make(ledger, &random);
            if (random_below(&random, 10) == 0) {
                struct ledger *before = ledger;
                ledger = ledger_of(wishes, before);
                ledger_free(before);
            }
        }
        for (size_t i = 0; i < ledger->n; i++) {
            usage_expect(&ledger->accounts[i]);
        }
        ledger_free(ledger);
    }
}

TEST(a_page_is_read_again_after_too_many_changes)
{
    struct ledger *ledger = ledger_of((struct wish[]){{.prefix = "a", .keys = 1}, {0}}, NULL);
    unsigned char end[TIERS_LONG_KEY_BYTES_MAX], key[1024] = "a";
    struct tiers_range range = {0};

    ledger_page_begin(ledger, ledger->accounts, &range, end);
    for (size_t i = 0; i < LEDGER_LATE_BYTES_MAX / sizeof(key); i++) {
        ledger_changed(ledger, 1, key, sizeof(key), i, i + 1);
    }
    assert_true(ledger->late_bytes <= LEDGER_LATE_BYTES_MAX);
    ledger_page_end(ledger, &range);
    assert_false(ledger->accounts[0].is_counted);
    assert_int_equal(counted(ledger)->n_uncounted, 0);
    ledger_free(ledger);
}

TEST(another_limit_keeps_the_count_and_other_keys_do_not)
{
    struct ledger *before = counted(
        ledger_of((struct wish[]){{"x", "a", .keys = 1}, {"y", "b", .keys = 1}, {0}}, NULL));

    ledger_changed(before, 1, "a1", 2, TIERS_ABSENT, 12);
    struct ledger *after = ledger_of(
        (struct wish[]){{"x", "a", .bytes = 100, .keys = 4}, {"y", "b", ".json", .keys = 1}, {0}},
        before);
    ledger_free(before);
    assert_true(after->accounts[0].is_counted);
    assert_int_equal(100 * quota_account_share(&after->accounts[0]), 50);
    assert_false(after->accounts[1].is_counted);
    ledger_free(after);
}

TEST(a_ledger_adopts_only_rules_with_its_own_quotas)
{
    struct ledger *ledger =
        ledger_of((const struct wish[]){{.prefix = "a/", .keys = 1}, {.prefix = "b/"}, {0}}, NULL);
    struct ledger *other = ledger_of((const struct wish[]){{.prefix = "c/", .keys = 1}, {0}}, NULL);
    struct rule *items[] = {ledger->rules->items[0], other->rules->items[0]};
    for (size_t n = 0; n <= 2; n++) {
        const struct rules *rules = rules_new(2, items, n);
        assert_int_equal(ledger_adopt(ledger, rules), n == 1);
        assert_int_equal(ledger->rules == rules, n == 1);
        rules_release(rules);
    }
    ledger_free(other);
    ledger_free(ledger);
}
