/* The JSON of trusts, for the endpoints of /roles. */
#ifndef TIERKV_API_ACCESS_ISSUERS_H
#define TIERKV_API_ACCESS_ISSUERS_H

#include "state/grants/issuer.h"

/* Adds the member "trusts" to the JSON of a role, if any issuer has a trust for that role. Returns
 * `role`, which may be NULL. */
json_t *issuers_add_trusts(const struct grants *grants, json_t *role);

#endif
