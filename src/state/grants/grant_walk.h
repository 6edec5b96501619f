/* Finds the ranges of keys or service names on which a client's roles give a right. A walk only goes
 * forward, so it passes each grant once, however many ranges it finds. Any thread may make one. */
#ifndef TIERKV_STATE_GRANTS_GRANT_WALK_H
#define TIERKV_STATE_GRANTS_GRANT_WALK_H

#include "state/grants/authorize.h"

/* To start a walk, set `held` and `rights`, and leave the rest 0. */
struct grant_walk {
    const struct grants_held_rights *held; /* Borrowed, from grants_identity_rights() */
    unsigned rights;                       /* One of them is enough */
    /* For each role: the number of its first grants that no longer matter */
    unsigned passed[2 * GRANTS_USER_ROLES_MAX];
    const struct grant *first; /* The grant that was last found to have the lowest start */
};

/* Like authorize_part(). In each further call, `scope` must have the same space, and must not start
 * before the end of the last part. */
bool grant_walk_part(struct grant_walk *walk, struct grants_scope *scope);

/* Whether the grants of the held roles give one of `rights` on everything in a scope of keys or
 * service names. Cluster-wide rights do not count. */
bool grant_walk_covers(const struct grants_held_rights *held, unsigned rights,
                       const struct grants_scope *scope);

#endif
