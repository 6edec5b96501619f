/* Adds a trust to an issuer, without parsing or printing the issuer's other trusts again. */
#ifndef TIERKV_STATE_GRANTS_TRUST_APPEND_H
#define TIERKV_STATE_GRANTS_TRUST_APPEND_H

#include "state/grants/issuer.h"

/* Replaces `issuer` in the draft with a copy that has `trust` as its last trust. If the issuer has
 * that trust already, the copy is equal to it. `trust` is borrowed. Returns a result as in edit.h.
 */
int trust_append(struct grants *draft, const struct grants_issuer *issuer, json_t *trust);

#endif
