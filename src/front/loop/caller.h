/* Who has sent a request, and whether they may do what it asks. authenticate.h has found the caller before an
 * endpoint runs, and has checked the right of the route. The endpoint checks the keys that it touches,
 * before it looks whether they exist. Runs on the loop's thread. */
#ifndef TIERKV_FRONT_LOOP_CALLER_H
#define TIERKV_FRONT_LOOP_CALLER_H

#include "front/loop/loop.h"
#include "runtime/source.h"
#include "state/grants/authorize.h"
#include "state/grants/registry.h"
#include "state/rules/rules.h"

struct caller {
    struct client_identity identity;
    struct source source;
};

/* The present grants. Valid until the next call of a function of this file, or of one that answers. */
static inline const struct grants *loop_grants(struct loop *loop)
{
    return grants_registry_renew(loop->server->options.grants, &loop->grants);
}

/* The same for the rules by prefix. Valid until the next call, or one of a function that answers or submits. */
static inline const struct rules *loop_rules(struct loop *loop)
{
    return rules_renew(loop->server->options.rules, &loop->rules);
}

/* For an operation that the loop's last grants and these rules allow: see replica_operation.allowed_by. */
static inline uint64_t loop_allowed_by(struct loop *loop, const struct rules *rules)
{
    return loop_grants(loop)->version + rules->version + 1;
}

/* Asks authorize(), and counts a refusal and writes it to the audit trail. */
enum verdict caller_authorize(struct loop *loop, const struct caller *caller, unsigned rights,
                              struct scope scope);
/* The same, but shorter for a caller whom authorize() would allow everything. */
static inline enum verdict caller_check(struct loop *loop, const struct caller *caller,
                                        unsigned rights, struct scope scope)
{
    return identity_is_checked(loop_grants(loop), &caller->identity)
               ? caller_authorize(loop, caller, rights, scope)
               : VERDICT_ALLOWED;
}
/* Without counting: for what a list leaves out. */
static inline bool caller_has(struct loop *loop, const struct caller *caller, unsigned rights,
                              struct scope scope)
{
    return authorize(loop_grants(loop), &caller->identity, rights, scope) == VERDICT_ALLOWED;
}

/* The caller on a connection: by a token or a login if `token` has bytes, else by its certificate. */
void caller_identify(struct connection *connection, h2o_iovec_t token, struct caller *ret_caller);

/* Lets a write name its caller, for the history and the audit trail. False: out of memory. */
bool caller_sign(struct loop *loop, const struct caller *caller,
                 struct replica_operation *operation);

/* ---- For the server ---- */

/* A connection remembers its last credentials, so that most requests need no digest. False: these are
 * others, or they no longer hold. */
bool caller_recall(struct connection *connection, h2o_iovec_t credentials,
                   struct caller *ret_caller);
/* `until_ms` is Unix time. */
void caller_remember(struct connection *connection, h2o_iovec_t credentials,
                     const struct client_identity *identity, uint64_t until_ms);
void caller_forget(struct connection *connection);

#endif
