/* Walks through the grants of all a client's roles, in the order of their ranges.
 *
 * A *grant* gives a role rights on a range of keys or service names. To check a range, the code
 * finds a grant that contains its start, and then follows adjacent or overlapping grants of all the
 * client's roles. The check fails if there is a gap before the end of the range.
 */
#include "state/grants/grant_walk.h"

#include "base/key.h"

static bool is_before_end(const void *name, size_t n, const void *end, size_t end_len)
{
    return end_len == 0 || key_compare(name, n, end, end_len) < 0;
}

/* Returns the grant with the lowest start among those that give one of the walk's rights and end
 * after scope->from. Returns NULL if there is no such grant. */
static const struct grant *grant_next(struct grant_walk *walk, const struct grants_scope *scope)
{
    const struct grant *first = walk->first;
    if (first != NULL && is_before_end(scope->from, scope->from_len, first->to, first->to_len)) {
        return first;
    }
    first = NULL;
    for (size_t r = 0; r < walk->held->n; r++) {
        const struct grants_role *role = walk->held->roles[r];
        for (; walk->passed[r] < role->n_grants; walk->passed[r]++) {
            const struct grant *grant = &role->grants[walk->passed[r]];
            if (grant->space != scope->space || (grant->rights & walk->rights) == 0 ||
                !is_before_end(scope->from, scope->from_len, grant->to, grant->to_len)) {
                continue;
            }
            if (first == NULL ||
                key_compare(grant->from, grant->from_len, first->from, first->from_len) < 0) {
                first = grant;
            }
            break; /* A role's grants are sorted, so the remaining ones start later */
        }
    }
    walk->first = first;
    return first;
}

/* Whether the grant starts at or before the scope. Names are never empty, so a scope without a
 * lower bound counts as starting at "\0". */
static bool starts_at_or_before(const struct grant *grant, const struct grants_scope *scope)
{
    return grant != NULL &&
           key_compare(grant->from, grant->from_len, scope->from_len > 0 ? scope->from : "",
                       scope->from_len > 0 ? scope->from_len : 1) <= 0;
}

/* Follows adjacent or overlapping grants, starting with `grant`, which contains scope.from. Returns
 * the grant that reaches the end of the scope, or the last grant before a gap. */
static const struct grant *grant_last(struct grant_walk *walk, struct grants_scope scope,
                                      const struct grant *grant)
{
    while (grant->to_len > 0 && is_before_end(grant->to, grant->to_len, scope.to, scope.to_len)) {
        scope.from = grant->to;
        scope.from_len = grant->to_len;
        const struct grant *next = grant_next(walk, &scope);
        if (!starts_at_or_before(next, &scope)) {
            break;
        }
        grant = next;
    }
    return grant;
}

static bool ends_within(const struct grant *grant, const struct grants_scope *scope)
{
    return grant->to_len > 0 && is_before_end(grant->to, grant->to_len, scope->to, scope->to_len);
}

bool grant_walk_covers(const struct grants_held_rights *held, unsigned rights,
                       const struct grants_scope *scope)
{
    struct grant_walk walk = {.held = held, .rights = rights};
    const struct grant *grant = grant_next(&walk, scope);
    if (scope->shape == GRANTS_SCOPE_SOME) {
        return grant != NULL;
    }
    return starts_at_or_before(grant, scope) &&
           (scope->shape == GRANTS_SCOPE_ONE ||
            !ends_within(grant_last(&walk, *scope, grant), scope));
}

bool grant_walk_part(struct grant_walk *walk, struct grants_scope *scope)
{
    if (!is_before_end(scope->from, scope->from_len, scope->to, scope->to_len)) {
        return false;
    }
    if ((walk->held->rights & GRANTS_RIGHT_ADMIN) != 0) {
        return true;
    }
    const struct grant *grant = grant_next(walk, scope);
    if (grant == NULL || !is_before_end(grant->from, grant->from_len, scope->to, scope->to_len)) {
        return false;
    }
    if (!starts_at_or_before(grant, scope)) {
        scope->from = grant->from;
        scope->from_len = grant->from_len;
    }
    grant = grant_last(walk, *scope, grant);
    if (ends_within(grant, scope)) {
        scope->to = grant->to;
        scope->to_len = grant->to_len;
    }
    return true;
}
