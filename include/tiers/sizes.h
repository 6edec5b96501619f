/* Reports the value sizes of user keys, for a caller that keeps totals of them. No value has to be
 * read. Only the applier (the one thread that changes keys) may call these functions. */
#ifndef TIERS_SIZES_H
#define TIERS_SIZES_H

#include "tiers/tiers.h"

#ifdef __cplusplus
extern "C" {
#endif

/* A special value length, which means that the key does not exist. */
#define TIERS_ABSENT SIZE_MAX

/* Callback that gets the length of a key's value before and after a change. Either length may be
 * TIERS_ABSENT. The key is borrowed. */
typedef void (*tiers_resized)(void *context, const void *key, size_t key_len, size_t former_len,
                              size_t value_len);

/* Sets a callback that runs inside each later change of a user key. NULL removes it. */
void tiers_apply_observe_sizes(struct tiers *tiers, tiers_resized resized, void *context);

/* Gets the current length of a user key's value, or TIERS_ABSENT if there is no such key. Sees all
 * changes so far, and may also be called between tiers_apply_begin and tiers_apply_end. */
TIERS_NODISCARD int tiers_lookup_size(struct tiers *tiers, const void *key, size_t key_len,
                                      size_t *ret_value_len);

#ifdef __cplusplus
}
#endif

#endif
