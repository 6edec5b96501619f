/* The compiled schemas of a set of rules. Each is compiled on first use. One thread uses a cache.
 *
 * Beyond its limit the cache drops the largest schemas, which are compiled again when a write needs
 * them. So a few huge schemas cannot push out the many ordinary ones.
 */
#ifndef TIERKV_FRONT_RULES_SCHEMA_CACHE_H
#define TIERKV_FRONT_RULES_SCHEMA_CACHE_H

#include "state/rules/rules.h"

/* Initialize it with zeros, and set `bytes_max` and `compile_ms_max`. */
struct schema_cache {
    size_t bytes, bytes_max;
    uint32_t compile_ms_max; /* Holds if the thread has called time_limit_open() */
    /* The cache holds a reference to the rules, so that a rule's address cannot be reused for
     * another rule. */
    const struct rules *rules;
    struct document_schema *items[RULES_MAX]; /* Indexed like rules->items; NULL if not compiled */
    bool
        is_slow[RULES_MAX]; /* The schema has exceeded `compile_ms_max`, so it is not tried again */
};

/* Switches the cache to another set of rules. Keeps the schemas of unchanged rules, and frees the
 * others. With rules_empty(), the cache holds nothing any more. */
void schema_cache_switch(struct schema_cache *cache, const struct rules *rules);
/* Finds or compiles the schema of `rule`, which must have one and be among the cache's rules.
 * Returns a result of document_schema_new(). *ret_schema is valid until the next call. */
enum document_result schema_cache_get(struct schema_cache *cache, const struct rule *rule,
                                      struct document_schema **ret_schema);
/* Returns whether schema_cache_get() gives DOCUMENT_BROKEN because the schema compiles too slowly. */
bool schema_cache_is_slow(const struct schema_cache *cache, const struct rule *rule);

#endif
