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
/* Describes a change of a user or role, without its password hash or token secret. */
json_t *grant_json_change(const struct grants_change *change);

#endif
