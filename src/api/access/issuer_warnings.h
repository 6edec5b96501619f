/* Finds what is allowed in an issuer or a trust, but probably not meant. Each function returns a
 * new JSON list of sentences for the administrator, or NULL if it has none. No I/O; any thread. */
#ifndef TIERKV_API_ACCESS_ISSUER_WARNINGS_H
#define TIERKV_API_ACCESS_ISSUER_WARNINGS_H

#include "state/grants/issuer.h"

/* For the valid `settings` that the issuer `name` is about to get. */
json_t *issuer_warnings_of_settings(const struct grants *grants, const char *name,
                                    const json_t *settings);
/* For the valid `claims` of a new trust. */
json_t *issuer_warnings_of_trust(json_t *claims);

#endif
