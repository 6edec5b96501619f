/* For a caller that keeps sums of the sizes of user keys. No value is read for them. Applier functions. */
#ifndef TIERS_SIZES_H
#define TIERS_SIZES_H

#include "tiers/tiers.h"

#ifdef __cplusplus
extern "C" {
#endif

/* In the place of a value's length: there is no such key. */
#define TIERS_ABSENT SIZE_MAX

/* The key is borrowed. Either length may be TIERS_ABSENT. */
typedef void (*tiers_resized)(void *context, const void *key, size_t key_len, size_t former_len,
                              size_t value_len);

/* `resized` is called inside each later change of a user key. NULL: never. */
void tiers_apply_observe_sizes(struct tiers *tiers, tiers_resized resized, void *context);

/* The length of a user key's value after the last change, or TIERS_ABSENT. Otherwise as tiers_lookup_meta. */
int tiers_lookup_size(struct tiers *tiers, const void *key, size_t key_len, size_t *ret_value_len);

#ifdef __cplusplus
}
#endif

#endif
