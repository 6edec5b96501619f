/* The tree of prefixes finds what a plain search finds, and changes take any bytes. */
#include "state/rules/change.h"

#include "base/cluster_version_table.h"
#include "lib/random.h"
#include "lib/test.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TEXT_BYTES 8

static uint64_t cluster_version = CLUSTER_VERSION_OF_MANY_RULES;

/* By way of the bytes of a command. `rule` NULL: removes it. */
static int change_apply(const struct rules **rules, size_t number, const struct rule *rule)
{
    struct rules_change change = {0}, decoded;
    const struct rules *after;
    size_t n;
    snprintf(change.name, sizeof(change.name), "%zu", number);
    if (rule != NULL) {
        change.team = rule->team;
    }
    void *row = rule != NULL ? rule_row_encode(rule, &change.row_bytes) : NULL;
    change.row = row;
    void *bytes = rules_change_encode(&change, &n);
    assert_true(rules_change_decode(bytes, n, &decoded));
    const int refusal = rules_change_apply(*rules, &decoded, cluster_version, &after);
    if (refusal == RULES_ACCEPTED) {
        rules_release(*rules);
        *rules = after;
    }
    free(bytes);
    free(row);
    return refusal;
}

static size_t text_make(struct random *random, size_t most, char *ret_text)
{
    const size_t n = random_below(random, most + 1);
    for (size_t i = 0; i < n; i++) {
        ret_text[i] = "ab/"[random_below(random, 3)];
    }
    return n;
}

static void expect_plain_matches(const struct rules *rules, unsigned kinds, const char *key,
                                 size_t key_len)
{
    const struct rule *matches[RULES_MAX];
    const size_t n = rules_match(rules, kinds, key, key_len, matches);
    size_t found = 0;
    for (size_t i = 0; i < rules->n; i++) {
        const struct rule *rule = rules->items[i];
        if ((rule_kinds(rule) & kinds) != 0 && rule->prefix_len <= key_len &&
            rule->suffix_len <= key_len && memcmp(key, rule->prefix, rule->prefix_len) == 0 &&
            memcmp(key + key_len - rule->suffix_len, rule->suffix, rule->suffix_len) == 0) {
            assert_true(found < n && matches[found] == rule);
            found++;
        }
    }
    assert_int_equal(found, n);
}

TEST(a_key_matches_each_rule_of_its_prefix_and_suffix)
{
    struct random random = random_new();
    char prefix[TEXT_BYTES], suffix[TEXT_BYTES], key[TEXT_BYTES];
    for (size_t names = 1; names <= RULES_MAX; names *= 4) {
        const struct rules *rules = rules_empty();
        for (size_t i = 0; i < 500; i++) {
            const struct rule rule = {.prefix = prefix,
                                      .prefix_len = text_make(&random, 6, prefix),
                                      .suffix = suffix,
                                      .suffix_len = text_make(&random, 2, suffix),
                                      .keys_max = i % 2,
                                      .is_secret = i % 3 == 0};
            (void)change_apply(&rules, random_below(&random, names), i % 7 != 0 ? &rule : NULL);
            for (unsigned k = 0; k < 16; k++) {
                expect_plain_matches(rules, k % 8, key, text_make(&random, TEXT_BYTES, key));
            }
        }
        rules_release(rules);
    }
}

TEST(at_the_limit_a_rule_can_be_replaced_but_none_added)
{
    const struct rules *rules = rules_empty();
    const struct rule rule = {.is_secret = true};
    for (size_t i = 0; i < RULES_MAX; i++) {
        assert_int_equal(change_apply(&rules, i, &rule), RULES_ACCEPTED);
    }
    assert_int_equal(change_apply(&rules, RULES_MAX, &rule), RULES_TOO_MANY);
    assert_int_equal(change_apply(&rules, RULES_MAX, NULL), RULES_NO_RULE);
    assert_int_equal(change_apply(&rules, 0, &rule), RULES_ACCEPTED);
    assert_int_equal(rules_find(rules, "0")->version, RULES_MAX + 1);
    assert_int_equal(rules_find(rules, "1")->version, 2);
    expect_plain_matches(rules, RULE_SECRET, "a", 1);
    rules_release(rules);
}

TEST(an_earlier_cluster_version_keeps_its_limit)
{
    const struct rules *rules = rules_empty();
    const struct rule rule = {.is_secret = true};
    cluster_version = CLUSTER_VERSION_OF_MANY_RULES - 1;
    for (size_t i = 0; i <= RULES_FEW_MAX; i++) {
        assert_int_equal(change_apply(&rules, i, &rule),
                         i < RULES_FEW_MAX ? RULES_ACCEPTED : RULES_TOO_MANY);
    }
    cluster_version = CLUSTER_VERSION_OF_MANY_RULES;
    assert_int_equal(change_apply(&rules, RULES_FEW_MAX, &rule), RULES_ACCEPTED);
    rules_release(rules);
}

/* The team 10 has the prefix "10", and its rules have the names 10000 to 10999. */
static int team_set(const struct rules **rules, size_t team, size_t number, char *schema)
{
    struct rule rule = {.prefix_len = 2, .syntax = DOCUMENT_JSON, .schema = schema};
    rule.team.granted_len = (size_t)snprintf(rule.team.role, sizeof(rule.team.role), "%zu", team);
    rule.prefix = rule.team.role;
    return change_apply(rules, 1000 * team + number, &rule);
}

/* Lets one team after the other fill its share of `n` rules, until the teams have no room left. */
static void expect_shares(char *schema, size_t n, size_t n_teams)
{
    const struct rules *rules = rules_empty();
    const struct rule of_admin = {.syntax = DOCUMENT_JSON, .schema = schema};
    for (size_t team = 10; team < 10 + n_teams; team++) {
        for (size_t i = 0; i <= n; i++) {
            assert_int_equal(team_set(&rules, team, i, schema),
                             i < n ? RULES_ACCEPTED : RULES_SHARE_FULL);
        }
    }
    assert_int_equal(team_set(&rules, 99, 0, schema), RULES_TOO_MANY);
    for (size_t i = 0; i <= n; i++) {
        assert_int_equal(change_apply(&rules, i, &of_admin),
                         i < n ? RULES_ACCEPTED : RULES_TOO_MANY);
    }
    assert_int_equal(team_set(&rules, 10, 0, schema), RULES_ACCEPTED);
    rules_release(rules);
}

TEST(each_team_has_a_share_and_all_leave_one_to_the_administrators)
{
    static char largest[RULE_BYTES_MAX + 1];
    memset(largest, ' ', RULE_BYTES_MAX);
    expect_shares(NULL, 100, 20);
    expect_shares(largest, 16, 31);
}

TEST(a_row_that_is_cut_off_is_invalid_and_a_schema_is_only_a_text)
{
    char prefix[] = "a/", schema[] = "no schema";
    const struct rule rule = {.prefix = prefix,
                              .prefix_len = 2,
                              .syntax = DOCUMENT_YAML,
                              .schema = schema,
                              .team = {"role", 1}};
    struct rule *read = NULL;
    size_t n;
    void *row = rule_row_encode(&rule, &n);
    for (size_t i = 0; i < n - strlen(schema); i++) {
        assert_int_equal(rule_row_decode("a", 1, row, i, &read), RULES_INVALID);
    }
    assert_int_equal(rule_row_decode("a", 1, row, n, &read), RULES_ACCEPTED);
    assert_string_equal(read->schema, schema);
    assert_string_equal(read->team.role, "role");
    rule_release(read);
    free(row);
}
