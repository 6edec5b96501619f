/* An *issuer* is an identity provider whose signed tokens the cluster accepts at a sign-in. A
 * *trust* gives a role to those of its tokens that have certain claims. Like users and roles,
 * issuers belong to an immutable snapshot (struct grants), which any thread may read.
 *
 * The name of a claim that begins with a slash may be a JSON Pointer (RFC 6901) to a *nested* claim.
 * It is one only in a trust or in settings that have "nested":true. Release 0.7.0 stored such names
 * without that member, and its trusts must not admit more after an upgrade.
 *
 * A sign-in adds the user ISSUER:NAME. No other user may have such a name.
 */
#ifndef TIERKV_STATE_GRANTS_ISSUER_H
#define TIERKV_STATE_GRANTS_ISSUER_H

#include "base/container.h"
#include "state/grants/grants.h"

#include <jansson.h>

#define ISSUERS_MAX           16
#define ISSUER_NAME_BYTES_MAX 64
#define ISSUER_TRUSTS_MAX     1024
#define ISSUER_ROW_BYTES_MAX  (1u << 20) /* The settings and all trusts of one issuer */
/* The most users of all issuers together. Beyond it, a new one replaces the oldest user of the
 * issuer that has the most. */
#define ISSUER_USERS_MAX 3072

struct grants_issuer {
    struct grants_item item;
    uint64_t version; /* The snapshot's version after the last change of this issuer */
    /* Changes when the issuer is set, and stays when only its trusts change. It is not stored, so
     * it also changes when the node loads its state, and may differ between nodes. */
    uint64_t set_version;
    json_t *row; /* The parsed row, which owns all fields below. Never modify it */
    json_t *settings;
    json_t *trusts; /* [{"role":NAME,"claims":{NAME:TEXT…},"nested":true}…] */

    /* The fields of `settings`. All except `url` may be NULL. */
    const char *url, *audience, *client_id, *client_secret, *name_claim;
    const char *authority;       /* The certificates of the provider's CA, in PEM */
    json_t *scopes;              /* A list of strings */
    json_t *keys;                /* A JSON Web Key Set, which is used instead of the provider's */
    json_t *audit_claims;        /* A list of the claims that the audit trail records */
    uint64_t longest_session_ms; /* 0 if it is not set */
    bool accept_unverified_email;
    bool is_name_nested; /* `name_claim` is a JSON Pointer */
};

/* The roles that a token's claims earn. The names are sorted, and borrowed from the issuer. */
struct issuer_roles {
    size_t n;
    const char *names[GRANTS_USER_ROLES_MAX];
};

/* How close a token comes to a trust, from far to near. */
enum issuer_match {
    ISSUER_MATCH_NONE,
    ISSUER_MATCH_COMMON,     /* It has the claims, but any customer of the provider can have them */
    ISSUER_MATCH_UNVERIFIED, /* It has the claims, but its e-mail address is not verified */
    ISSUER_MATCH_FULL,
};

static inline const struct grants_issuer *grants_issuer_at(const struct grants *grants, size_t i)
{
    return container_of(grants->issuers.items[i], struct grants_issuer, item);
}

/* Look up an issuer by its own name, or by the name of one of its users, who need not exist. The
 * result is NULL if there is none, and otherwise valid as long as `grants`. */
const struct grants_issuer *grants_issuer(const struct grants *grants, const char *name);
const struct grants_issuer *grants_issuer_of(const struct grants *grants, const char *user);

/* Whether `name` has at most ISSUER_NAME_BYTES_MAX bytes, and no colon. */
bool issuer_name_fits(const char *name);
/* Whether the user's name begins with the issuer's name and a colon. */
bool issuer_owns_name(const char *issuer, const char *user);
/* Whether a claim is the string `text`, or a list with that element. A number or a boolean is
 * compared as it is written in JSON. `claim` may be NULL. */
bool issuer_claim_is(const json_t *claim, const char *text);
/* Returns the claim of this name. If there is none and `may_be_nested` is set, follows a name that
 * begins with a slash as a JSON Pointer through objects. The result is borrowed, or NULL. */
json_t *issuer_claim_find(const json_t *claims, const char *name, bool may_be_nested);
/* Whether `claim` is the e-mail address among `claims`, and must decide nothing because the
 * provider does not say that it is verified. */
bool issuer_claim_is_unverified(const struct grants_issuer *issuer, const json_t *claims,
                                const json_t *claim);
/* Whether `audience`, which may be NULL, is the issuer's audience or client id. */
bool issuer_has_audience(const struct grants_issuer *issuer, const char *audience);
/* Whether any customer of a provider can get a token with all the claims that a trust has `wanted`.
 * Such a trust matches nobody. */
bool issuer_claims_are_common(const struct grants_issuer *issuer, json_t *wanted);
/* Whether `claims` match one of the issuer's trusts, which is `trust`. */
bool issuer_trust_matches(const struct grants_issuer *issuer, const json_t *trust,
                          const json_t *claims);
/* Returns how close `claims` come to the nearest of the issuer's trusts. */
enum issuer_match issuer_match_closest(const struct grants_issuer *issuer, const json_t *claims);
/* Collects the roles of all trusts that `claims` match. Returns false if they are too many for one
 * user. */
bool issuer_roles_find(const struct grants *grants, const struct grants_issuer *issuer,
                       const json_t *claims, struct issuer_roles *ret_roles);
/* Returns the user's role set that has exactly these roles, or NULL. `user` may be NULL. */
const struct grants_user *issuer_roles_set(const struct issuer_roles *roles,
                                           const struct grants_user *user);

/* Returns how many more users the issuers can have before one is evicted. */
size_t issuer_users_room(const struct grants *grants);
/* Whether a user of `issuer` may soon be evicted: half of the room is taken, and the user is in the
 * older half of the issuer's users. */
bool issuer_user_is_at_risk(const struct grants *grants, const struct grants_issuer *issuer,
                            const struct grants_user *user);

#endif
