/* Rights and grants as JSON, for responses and the audit trail. A grant gives rights on a range of
 * keys or services. If the range is a single key or a prefix, it is shown as such, so that a client
 * gets back what it sent.
 *
 * The functions return NULL if memory runs out, and do no I/O.
 */
#ifndef TIERKV_SECURITY_GRANT_JSON_H
#define TIERKV_SECURITY_GRANT_JSON_H

#include "state/grants/change.h"

#include <jansson.h>

#define GRANT_FORMS_N 5

enum grant_extent { GRANT_ONE, GRANT_PREFIX, GRANT_RANGE };

struct grant_form {
    const char *member;
    enum grant_space space;
    enum grant_extent extent;
};
extern const struct grant_form grant_forms[GRANT_FORMS_N];

json_t *grant_json_rights(unsigned rights);
json_t *grant_json_list(const struct grant *grants, size_t n);
/* Describes an issuer's settings. Of the client secret and the authority it says only whether they
 * are set, and of the keys how many there are. */
json_t *grant_json_issuer(const json_t *settings);
/* Returns the name of a user's issuer, or NULL if the user is local or NULL. */
json_t *grant_json_issuer_of(const struct grants_user *user);
/* Returns a token's expiry as a Unix time, or NULL if it has none. `token` may be NULL. */
json_t *grant_json_expiry(const struct grants_token *token);
/* Describes a change of a user, role or issuer, without any hash or secret. */
json_t *grant_json_change(const struct grants_change *change);

#endif
