/* Reads a key's metadata without reading its value from a disk.
 *
 * A *description* is a record with the key, the metadata and the claims of a version, but with an
 * empty value. It is never cached, so its `charge` is 0. In place of a digest it holds the length
 * of the value.
 */
#ifndef TIERS_DESCRIPTION_H
#define TIERS_DESCRIPTION_H

#include "tiers/tiers.h"

#ifdef __cplusplus
extern "C" {
#endif

/* Like tiers_reader_get, or with `peeks` like tiers_reader_peek. But if the value is cold, or is
 * warm and longer than a page, the result is a description. A description counts as no access. */
TIERS_NODISCARD int tiers_reader_describe(struct tiers_reader *reader, enum tiers_space space,
                                          const void *key, size_t key_len, bool peeks,
                                          struct tiers_read *read,
                                          const struct tiers_record **ret_record);

/* Like tiers_record_make, for the description of a value that has `value_len` bytes. */
const struct tiers_record *tiers_description_make(const void *key, size_t key_len, size_t value_len,
                                                  const struct tiers_meta *meta,
                                                  const struct tiers_claims *claims);

static inline bool tiers_record_is_description(const struct tiers_record *record)
{
    return record->charge == 0;
}

/* Returns the length of the key's value, also for a description. */
static inline size_t tiers_record_value_bytes(const struct tiers_record *record)
{
    return tiers_record_is_description(record) ? (size_t)tiers_record_digest(record)
                                               : record->value_len;
}

#ifdef __cplusplus
}
#endif

#endif
