/* The list of eviction policies, by name and by number. No lock: any thread may read it, but
 * none while a policy is registered. */
#include "types.h"

#include <string.h>

static const struct policy_type *const types[] = {
    &policy_lru, &policy_clock,  &policy_slru,  &policy_twoq,
    &policy_arc, &policy_s3fifo, &policy_sieve, &policy_wtinylfu,
};

static const struct policy_type *registered[TIERS_POLICY_REGISTERED_MAX];
static size_t n_registered;

const struct policy_type *policy_at(size_t i)
{
    return i < sizeof(types) / sizeof(types[0]) ? types[i] : NULL;
}

const struct policy_type *policy_find(const char *name)
{
    const struct policy_type *type = NULL;

    for (size_t i = 0; (type = policy_at(i)) != NULL; i++) {
        if (strcmp(type->name, name) == 0) {
            return type;
        }
    }
    for (size_t i = 0; i < n_registered; i++) {
        if (strcmp(registered[i]->name, name) == 0) {
            return registered[i];
        }
    }
    return NULL;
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
    const struct policy_type *known = policy_find(type->name);
    if (known != NULL || n_registered == TIERS_POLICY_REGISTERED_MAX) {
        return known == type;
    }
    registered[n_registered++] = type;
    return true;
}
