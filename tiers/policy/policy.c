/* The registry of eviction policies: finds them by name or by number. It has no lock. Any thread
 * may read it, but not during a call of tiers_policy_register. */
#include "types.h"

#include <string.h>

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

/* The main built-in policies. The engine's profiler predicts the hit rate of each by simulation,
 * and the policy setting "auto" chooses among them. */
static const struct policy_type *const types[] = {
    &policy_lru, &policy_clock,  &policy_slru,  &policy_twoq,
    &policy_arc, &policy_s3fifo, &policy_sieve, &policy_wtinylfu,
};

static const struct policy_type *const extras[] = {&policy_fifo, &policy_lfu, &policy_lirs};

static const struct policy_type *registered[TIERS_POLICY_REGISTERED_MAX];
static size_t n_registered;

const struct policy_type *policy_at(size_t i)
{
    return i < COUNT(types) ? types[i] : NULL;
}

const struct policy_type *tiers_policy_extra_at(size_t i)
{
    return i < COUNT(extras) ? extras[i] : NULL;
}

static const struct policy_type *find_in(const struct policy_type *const list[], size_t n,
                                         const char *name)
{
    for (size_t i = 0; i < n; i++) {
        if (strcmp(list[i]->name, name) == 0) {
            return list[i];
        }
    }
    return NULL;
}

/* Finds a policy in `types` or `registered`. The names in `extras` do not count as taken, so that a
 * program can register its own "fifo". */
static const struct policy_type *find_taken(const char *name)
{
    const struct policy_type *type = find_in(types, COUNT(types), name);

    return type != NULL ? type : find_in(registered, n_registered, name);
}

const struct policy_type *policy_find(const char *name)
{
    const struct policy_type *type = find_taken(name);

    return type != NULL ? type : find_in(extras, COUNT(extras), name);
}

static bool is_complete(const struct policy_type *type)
{
    return type != NULL && type->name != NULL && type->name[0] != '\0' && type->create != NULL &&
           type->destroy != NULL && type->insert != NULL && type->hit != NULL &&
           type->remove != NULL && type->victim != NULL;
}

bool tiers_policy_register(const struct policy_type *type)
{
    if (!is_complete(type) || strcmp(type->name, policy_auto.name) == 0) {
        return false;
    }
    const struct policy_type *known = find_taken(type->name);
    if (known != NULL || n_registered == TIERS_POLICY_REGISTERED_MAX) {
        return known == type;
    }
    registered[n_registered++] = type;
    return true;
}
