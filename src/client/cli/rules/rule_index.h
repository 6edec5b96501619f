/* Finds the rules whose prefix a key has, without trying the others. The rules are a JSON array as
 * in the response of GET /rules. No I/O. */
#ifndef TIERKV_CLIENT_CLI_RULES_RULE_INDEX_H
#define TIERKV_CLIENT_CLI_RULES_RULE_INDEX_H

#include "base/prefix_tree.h"

#include <jansson.h>

struct rule_index;

/* Takes a reference to `rules`, which must not change any more. Returns NULL if out of memory. */
struct rule_index *rule_index_new(json_t *rules);
/* Accepts NULL. */
void rule_index_free(struct rule_index *index);

struct rule_index_search {
    const json_t *rule; /* The rule that was found last */
    size_t number;      /* Its position in the array */

    const struct rule_index *index;
    const void *key;
    size_t key_len;
    const struct prefix_tree_node *node;
    size_t at, end; /* The node's entries that are still to be found */
};

/* Begins a search, which borrows the key. An index of NULL has no rules. */
struct rule_index_search rule_index_search(const struct rule_index *index, const void *key,
                                           size_t key_len);
/* Finds the next rule, or returns false. Shorter prefixes come first. The suffix is not compared. */
bool rule_index_next(struct rule_index_search *search);

#endif
