/* Converts the definition of a health check to and from JSON, and derives a check's status from its
 * consecutive results. */
#include "core/checks/definition.h"

#include <string.h>
#include <xxhash.h>

char *check_definition_write(const struct check_definition *definition)
{
    json_t *root = json_object();
    int failed = 0;
#define X(member) failed |= json_object_set_new(root, #member, json_string(definition->member));
    CHECK_DEFINITION_TEXTS(X)
#undef X
#define X(member)                                                                                  \
    failed |= json_object_set_new(root, #member, json_integer((json_int_t)definition->member));
    CHECK_DEFINITION_NUMBERS(X)
#undef X
    char *text = NULL;
    if (failed == 0) {
        text = json_dumps(root, JSON_COMPACT);
    }
    json_decref(root);
    return text;
}

json_t *check_definition_read(const char *text, struct check_definition *ret_definition)
{
    json_t *root = json_loads(text, 0, NULL);
    struct check_definition definition;
    int absent = 0;
#define X(member)                                                                                  \
    definition.member = json_string_value(json_object_get(root, #member));                         \
    absent |= definition.member == NULL;
    CHECK_DEFINITION_TEXTS(X)
#undef X
#define X(member) definition.member = (uint64_t)json_integer_value(json_object_get(root, #member));
    CHECK_DEFINITION_NUMBERS(X)
#undef X
    if (absent || definition.interval_ms == 0) {
        json_decref(root);
        return NULL;
    }
    *ret_definition = definition;
    return root;
}

json_int_t check_fingerprint(const struct catalog_item *check)
{
    const uint64_t seed = XXH3_64bits(check->type, strlen(check->type));
    return (json_int_t)(XXH3_64bits_withSeed(check->details, strlen(check->details), seed) >> 1);
}

struct check_streak check_streak_first(const struct check_definition *definition)
{
    return (struct check_streak){.successes = definition->successes_before_passing,
                                 .failures = definition->failures_before_critical};
}

enum catalog_status check_streak_add(struct check_streak *streak,
                                     const struct check_definition *definition,
                                     enum catalog_status status, enum catalog_status result)
{
    if (result != CATALOG_CRITICAL) {
        *streak = (struct check_streak){.successes = streak->successes + 1, .is_whole = true};
        return streak->successes >= definition->successes_before_passing ? result : status;
    }
    streak->successes = 0;
    if (++streak->failures >= definition->failures_before_critical) {
        return CATALOG_CRITICAL;
    }
    /* A new leader counts failures from zero. That low count must not improve a critical check to a
     * warning. */
    return (status == CATALOG_PASSING || streak->is_whole) &&
                   streak->failures >= definition->failures_before_warning
               ? CATALOG_WARNING
               : status;
}
