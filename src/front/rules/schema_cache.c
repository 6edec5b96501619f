/* Keeps the compiled schemas of rules, within a limit on their memory. */
#include "front/rules/schema_cache.h"

#include "document/tree/time_limit.h"

#include <assert.h>
#include <string.h>

/* Returns the index of this very rule in `rules`, or rules->n if it is not there. */
static size_t place_of(const struct rules *rules, const struct rule *rule)
{
    const size_t place = rule_place((const struct rule *const *)rules->items, rules->n, rule);

    return place < rules->n && rules->items[place] == rule ? place : rules->n;
}

static void item_drop(struct schema_cache *cache, size_t place)
{
    cache->bytes -= document_schema_bytes(cache->items[place]);
    document_schema_free(cache->items[place]);
    cache->items[place] = NULL;
}

void schema_cache_switch(struct schema_cache *cache, const struct rules *rules)
{
    if (cache->rules == rules) {
        return;
    }
    struct document_schema *kept[RULES_MAX] = {0};
    bool is_slow[RULES_MAX] = {0};
    for (size_t i = 0; cache->rules != NULL && i < cache->rules->n; i++) {
        if (cache->items[i] == NULL && !cache->is_slow[i]) {
            continue;
        }
        const size_t place = place_of(rules, cache->rules->items[i]);
        if (place < rules->n) {
            kept[place] = cache->items[i];
            is_slow[place] = cache->is_slow[i];
        } else if (cache->items[i] != NULL) {
            item_drop(cache, i);
        }
    }
    memcpy(cache->items, kept, sizeof(kept));
    memcpy(cache->is_slow, is_slow, sizeof(is_slow));
    rules_release(cache->rules);
    cache->rules = rules_retain(rules);
}

static void largest_drop(struct schema_cache *cache)
{
    size_t largest = 0, largest_bytes = 0;

    for (size_t i = 0; i < cache->rules->n; i++) {
        const size_t bytes = cache->items[i] != NULL ? document_schema_bytes(cache->items[i]) : 0;
        if (bytes > largest_bytes) {
            largest = i;
            largest_bytes = bytes;
        }
    }
    item_drop(cache, largest);
}

enum document_result schema_cache_get(struct schema_cache *cache, const struct rule *rule,
                                      struct document_schema **ret_schema)
{
    const size_t place = place_of(cache->rules, rule);

    assert(place < cache->rules->n);
    if (cache->is_slow[place]) {
        return DOCUMENT_BROKEN;
    }
    if (cache->items[place] == NULL) {
        struct document_schema *schema;
        time_limit_begin(cache->compile_ms_max);
        const enum document_result result = document_schema_new(
            rule->schema, rule->schema_len, &schema, &(struct document_fault){0});
        const bool is_in_time = time_limit_end();
        if (result != DOCUMENT_FITS) {
            cache->is_slow[place] = !is_in_time;
            return result;
        }
        const size_t bytes = document_schema_bytes(schema);
        while (cache->bytes > 0 && cache->bytes + bytes > cache->bytes_max) {
            largest_drop(cache);
        }
        cache->items[place] = schema;
        cache->bytes += bytes;
    }
    *ret_schema = cache->items[place];
    return DOCUMENT_FITS;
}

bool schema_cache_is_slow(const struct schema_cache *cache, const struct rule *rule)
{
    return cache->is_slow[place_of(cache->rules, rule)];
}
