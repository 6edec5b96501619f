/* A rule can declare the keys of a prefix secret. These functions protect the earlier values of
 * such keys: reading them needs GRANTS_RIGHT_ADMIN.
 *
 * Without that right, a read at an earlier revision returns a value only if it is still the current
 * one. Empty values are never secret, so locks and elections work as usual. For watches, see
 * front/watch/secret_replay.h.
 */
#ifndef TIERKV_CORE_KV_SECRET_H
#define TIERKV_CORE_KV_SECRET_H

#include "core/kv/call.h"

/* secret_hides() returns whether earlier values of `key` are hidden from the caller.
 * secret_hides_some() returns whether that is so for any possible key in `span`. */
bool secret_hides(struct kv_call *call, struct kv_bytes key);
bool secret_hides_some(struct kv_call *call, const struct kv_span *span);

/* Checks whether call->fetch may return a value of `value_len` bytes that it has found in the
 * history. If not, returns false, and fails the call with KV_DENIED, or with KV_COMPACTED if
 * fetch.relists is set. */
bool secret_permit(struct kv_call *call, struct kv_bytes key, size_t value_len);

#endif
