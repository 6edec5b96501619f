/* Builds immutable sets of rules, and finds the rules that match a key. */
#include "state/rules/rules.h"

#include "base/key.h"
#include "base/text.h"
#include "document/schema/secrecy.h"

#include <assert.h>
#include <stdlib.h>

static struct rules empty;

/* ---- Reference counting, and publishing to other threads ---- */

static struct rules *without_const(const struct rules *rules)
{
    return (struct rules *)(uintptr_t)rules;
}

const struct rules *rules_empty(void)
{
    return &empty;
}

const struct rules *rules_retain(const struct rules *rules)
{
    if (rules != &empty) {
        atomic_fetch_add(&without_const(rules)->references, 1);
    }
    return rules;
}

void rule_release(struct rule *rule)
{
    if (rule != NULL && atomic_fetch_sub(&rule->references, 1) == 1) {
        free(rule);
    }
}

void rules_release(const struct rules *rules)
{
    if (rules == NULL || rules == &empty ||
        atomic_fetch_sub(&without_const(rules)->references, 1) > 1) {
        return;
    }
    for (size_t i = 0; i < rules->n; i++) {
        rule_release(rules->items[i]);
    }
    prefix_tree_free(&without_const(rules)->tree);
    free(without_const(rules));
}

static void retain(void *rules)
{
    (void)rules_retain(rules);
}

static void release(void *rules)
{
    rules_release(rules);
}

void rules_publish_first(struct published *published)
{
    static const struct published_kind kind = {retain, release};
    published_open(published, &kind, &empty);
}

void rules_publish(struct published *published, const struct rules *rules)
{
    published_set(published, without_const(rules));
}

/* ---- Building a rule set and its prefix tree ---- */

int rule_order(const struct rule *a, const struct rule *b)
{
    const int order = key_compare(a->prefix, a->prefix_len, b->prefix, b->prefix_len);
    return order != 0 ? order : strcmp(a->name, b->name);
}

/* Inserts a rule into the sorted items, and takes a reference to it. The search begins at the end,
 * because a change of one rule leaves all others in order. */
static void item_insert(struct rules *rules, struct rule *rule)
{
    size_t i = rules->n++;
    for (; i > 0 && rule_order(rules->items[i - 1], rule) > 0; i--) {
        rules->items[i] = rules->items[i - 1];
    }
    rules->items[i] = rule;
    atomic_fetch_add(&rule->references, 1);
    rules->kinds |= rule->kinds;
    rules->has_teams |= rule_team_is_set(&rule->team);
}

static const char *prefix_get(const void *rules, size_t i, size_t *ret_len)
{
    const struct rule *rule = ((const struct rules *)rules)->items[i];
    *ret_len = rule->prefix_len;
    return rule->prefix;
}

const struct rules *rules_new(uint64_t version, struct rule *const *items, size_t n)
{
    assert(n <= RULES_MAX);
    struct rules *rules = calloc(1, sizeof(*rules) + n * sizeof(struct rule *));
    if (rules == NULL) {
        return NULL;
    }
    atomic_init(&rules->references, 1);
    rules->version = version;
    rules->items = (struct rule **)(rules + 1);
    for (size_t i = 0; i < n; i++) {
        item_insert(rules, items[i]);
    }
    if (!prefix_tree_build(rules, n, prefix_get, &rules->tree)) {
        rules_release(rules);
        return NULL;
    }
    return rules;
}

/* ---- Finding rules by name or by key ---- */

const struct rule *rules_find(const struct rules *rules, const char *name)
{
    for (size_t i = 0; i < rules->n; i++) {
        if (strcmp(rules->items[i]->name, name) == 0) {
            return rules->items[i];
        }
    }
    return NULL;
}

size_t rule_place(const struct rule *const *sorted, size_t n, const struct rule *rule)
{
    size_t low = 0, high = n;
    while (low < high) {
        const size_t middle = (low + high) / 2;
        const int order = sorted[middle] == rule ? 0 : rule_order(sorted[middle], rule);
        if (order == 0) {
            return middle;
        }
        low = order < 0 ? middle + 1 : low;
        high = order < 0 ? high : middle;
    }
    return n;
}

size_t rules_match(const struct rules *rules, unsigned kinds, const void *key, size_t key_len,
                   const struct rule *ret_matches[static RULES_MAX])
{
    const bool is_staged = text_begins(key, key_len, DOCUMENT_STAGE);
    size_t n = 0;
    if ((rules->kinds & kinds) == 0) {
        return n;
    }
    const struct prefix_tree_node *node = NULL;
    while ((node = prefix_tree_next(&rules->tree, node, key, key_len)) != NULL) {
        struct rule *const *items = rules->items + node->first;
        const unsigned wanted = is_staged && node->depth < DOCUMENT_STAGE_BYTES
                                    ? kinds & (RULE_QUOTA | RULE_SECRET)
                                    : kinds;
        for (size_t i = 0; i < node->n; i++) {
            if ((items[i]->kinds & wanted) != 0 &&
                (rule_has_suffix(items[i], key, key_len) ||
                 ((kinds & RULE_SETTINGS) != 0 && items[i]->schema != NULL))) {
                ret_matches[n++] = items[i];
            }
        }
    }
    return n;
}

static bool matches_secret_rule(const void *rules, const char *name, size_t n)
{
    const struct rule *matches[RULES_MAX];
    return rules_match(rules, RULE_SECRET, name, n, matches) > 0;
}

bool rules_is_secret(const struct rules *rules, const void *key, size_t key_len)
{
    return (rules->kinds & RULE_SECRET) != 0 &&
           secrecy_any_name(key, key_len, matches_secret_rule, rules);
}

void rules_document_free(struct rule_document *document)
{
    for (size_t i = 0; document != NULL && document->refusals != NULL && i < document->n_changed;
         i++) {
        free(document->refusals[i]);
    }
    free(document);
}
