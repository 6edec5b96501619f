/* Earlier values of keys under a secret rule need RIGHT_ADMIN. A read at a revision gets the value only while it is the
 * present one. An empty value is no secret, so locks and elections work as elsewhere. For watches see
 * front/loop/secret_replay.h. Part of a call. */
#ifndef TIERKV_CORE_KV_SECRET_H
#define TIERKV_CORE_KV_SECRET_H

#include "core/kv/call.h"

/* Whether the caller may not see earlier values of this key; and of some key that the span can have. */
bool secret_hides(struct kv_call *call, struct kv_bytes key);
bool secret_hides_some(struct kv_call *call, const struct kv_span *span);

/* call->fetch has found a value of this size in the history. False: the call has failed, with KV_DENIED or, if
 * the fetch `relists`, with KV_COMPACTED. */
bool secret_permit(struct kv_call *call, struct kv_bytes key, size_t value_len);

#endif
