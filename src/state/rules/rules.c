/* Builds immutable sets of rules, and finds the rules that match a key.
 *
 * The rules' prefixes form a Patricia tree. A look-up reads one byte of the key at each fork, and
 * compares the key only with the prefixes on its path.
 */
#include "state/rules/rules.h"

#include "base/form/secrecy.h"
#include "base/key.h"
#include "base/text.h"

#include <assert.h>
#include <stdlib.h>

/* A node of the tree. All prefixes at and below the node share their first `depth` bytes. */
struct rules_node {
    uint16_t depth;
    uint16_t first, n;                /* The slice of rules->items whose prefix ends at this node */
    uint16_t first_child, n_children; /* A slice of rules->nodes and rules->labels */
};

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

/* Builds the tree over the sorted rules, breadth first. Each node starts with all rules of its
 * subtree, and passes those with longer prefixes on to its children. Every node keeps a rule or
 * forks, so n rules need fewer than 2n nodes. */
static void tree_build(struct rules *rules)
{
    struct rule *const *items = rules->items;
    uint16_t n_nodes = 1;
    rules->nodes[0].n = (uint16_t)rules->n;
    for (struct rules_node *node = rules->nodes; node < rules->nodes + n_nodes; node++) {
        const uint16_t end = (uint16_t)(node->first + node->n);
        const struct rule *low = items[node->first], *high = items[end - 1];
        const size_t most = low->prefix_len < high->prefix_len ? low->prefix_len : high->prefix_len;
        node->depth = (uint16_t)key_shared(low->prefix, high->prefix, most);
        node->first_child = n_nodes;
        for (uint16_t i = node->first; i < end; i++) {
            if (items[i]->prefix_len == node->depth) {
                continue;
            }
            const unsigned char label = (unsigned char)items[i]->prefix[node->depth];
            if (node->n_children == 0 || rules->labels[n_nodes - 1] != label) {
                assert(n_nodes < 2 * rules->n);
                rules->labels[n_nodes] = label;
                rules->nodes[n_nodes++].first = i;
                node->n_children++;
            }
            rules->nodes[n_nodes - 1].n++;
            node->n--;
        }
    }
}

const struct rules *rules_new(uint64_t version, struct rule *const *items, size_t n)
{
    assert(n <= RULES_MAX);
    const size_t n_nodes = 2 * n;
    struct rules *rules = calloc(1, sizeof(*rules) + n * sizeof(struct rule *) +
                                        n_nodes * (sizeof(struct rules_node) + 1));
    if (rules == NULL) {
        return NULL;
    }
    atomic_init(&rules->references, 1);
    rules->version = version;
    rules->items = (struct rule **)(rules + 1);
    rules->nodes = (struct rules_node *)(rules->items + n);
    rules->labels = (unsigned char *)(rules->nodes + n_nodes);
    for (size_t i = 0; i < n; i++) {
        item_insert(rules, items[i]);
    }
    if (n > 0) {
        tree_build(rules);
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
    const unsigned char *bytes = key;
    const bool is_staged = text_begins(key, key_len, FORM_STAGE);
    size_t n = 0;
    if ((rules->kinds & kinds) == 0) {
        return n;
    }
    for (const struct rules_node *node = rules->nodes; node->depth <= key_len;) {
        struct rule *const *items = rules->items + node->first;
        if (node->n > 0 && node->depth > 0 && memcmp(key, items[0]->prefix, node->depth) != 0) {
            break;
        }
        const unsigned wanted =
            is_staged && node->depth < FORM_STAGE_BYTES ? kinds & (RULE_ROOM | RULE_SECRET) : kinds;
        for (size_t i = 0; i < node->n; i++) {
            if ((items[i]->kinds & wanted) != 0 &&
                (rule_has_suffix(items[i], key, key_len) ||
                 ((kinds & RULE_SETTINGS) != 0 && items[i]->schema != NULL))) {
                ret_matches[n++] = items[i];
            }
        }
        if (node->depth == key_len) {
            break;
        }
        const unsigned char *label =
            memchr(rules->labels + node->first_child, bytes[node->depth], node->n_children);
        if (label == NULL) {
            break;
        }
        node = &rules->nodes[label - rules->labels];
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
