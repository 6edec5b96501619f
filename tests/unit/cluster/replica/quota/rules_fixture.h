/* Ledgers of rules that a test describes. */
#ifndef TIERKV_TESTS_QUOTA_RULES_FIXTURE_H
#define TIERKV_TESTS_QUOTA_RULES_FIXTURE_H

#include "lib/test.h"

#include "cluster/replica/quota/ledger.h"
#include "state/rules/change.h"

#include <stdlib.h>
#include <string.h>

struct wish {
    const char *name, *prefix, *suffix; /* NULL: the name is the prefix; there is no suffix */
    uint64_t bytes, keys, rate;
};

/* The list ends with zeros. */
static struct ledger *ledger_of(const struct wish *wishes, const struct ledger *before)
{
    struct rule *items[RULES_MAX];
    size_t n = 0;
    for (; wishes[n].prefix != NULL; n++) {
        const struct wish *wish = &wishes[n];
        const char *suffix = wish->suffix != NULL ? wish->suffix : "";
        const struct rule rule = {.prefix = (char *)(uintptr_t)wish->prefix,
                                  .prefix_len = strlen(wish->prefix),
                                  .suffix = (char *)(uintptr_t)suffix,
                                  .suffix_len = strlen(suffix),
                                  .bytes_max = wish->bytes,
                                  .keys_max = wish->keys,
                                  .write_bytes_per_second = wish->rate};
        size_t bytes;
        void *row = rule_row_encode(&rule, &bytes);
        assert_int_equal(rule_row_decode(wish->name != NULL ? wish->name : wish->prefix, 1, row,
                                         bytes, &items[n]),
                         RULES_ACCEPTED);
        free(row);
    }
    const struct rules *rules = rules_new(1, items, n);
    struct ledger *ledger = ledger_new(rules, before);
    assert_non_null(ledger);
    rules_release(rules);
    while (n > 0) {
        rule_release(items[--n]);
    }
    return ledger;
}

/* Counts all accounts in an empty store. */
static struct ledger *counted(struct ledger *ledger)
{
    unsigned char end[TIERS_LONG_KEY_BYTES_MAX];
    for (size_t i = 0; i < ledger->n; i++) {
        struct tiers_range range = {0};
        ledger_page_begin(ledger, &ledger->accounts[i], &range, end);
        ledger_page_end(ledger, &range);
    }
    return ledger;
}

#endif
