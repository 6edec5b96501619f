/* Rights and grants as people read them, in answers and in the audit trail. Each grant is a range. It is named
 * as a key or a prefix if it is one, so that it can be sent back as it came.
 *
 * Functions return NULL if out of memory. Pure except for memory. */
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
/* What a change gives or takes, without its secrets. */
json_t *grant_json_change(const struct grants_change *change);

#endif
