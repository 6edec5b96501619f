/* For a caller that keeps earlier versions of keys: gets it a version that the applier replaces or deletes,
 * without a read on the applier's thread.
 *
 * A version that is in memory, or short and on the SSD, is handed over at once. For any other the caller has two ways. It lets
 * the engine keep the version (tiers/kept.h). Or it holds the successor's flush back (tiers_flush_limit), and reads the
 * version with tiers_reader_peek_durable on a thread of its own. */
#ifndef TIERS_REPLACED_H
#define TIERS_REPLACED_H

#include "tiers/tiers.h"

#ifdef __cplusplus
extern "C" {
#endif

/* `by` is the new version or the tombstone; `revision` that of the replaced version. `record` is that version
 * if it is at hand, else NULL. It is whenever it is not durable. Both records are borrowed. */
typedef void (*tiers_replaced)(void *context, const struct tiers_record *by, uint64_t revision,
                               const struct tiers_record *record, bool is_durable);

/* An applier function. `replaced` is called inside each later change of a user key whose version is of
 * `revision_max` or earlier. With 0 it is never called. */
void tiers_apply_observe_replaced(struct tiers *tiers, uint64_t revision_max,
                                  tiers_replaced replaced, void *context);

/* An applier function. `former` is called inside each later change of a user key whose version is in memory,
 * with that version, borrowed. NULL: never. */
void tiers_apply_observe_former(struct tiers *tiers,
                                void (*former)(void *context, const struct tiers_record *record),
                                void *context);

/* An applier function. While they are wanted, preloads bring short values of the warm tier into memory for `former`. */
void tiers_apply_want_formers(struct tiers *tiers, bool are_wanted);

struct tiers_former {
    struct tiers_meta meta;
    struct tiers_claims claims;
    uint32_t value_len;
};

/* Only inside the `changed` of tiers_apply_observe: the version that the change has replaced, in whichever tier.
 * False: the key was absent. */
bool tiers_apply_former(const struct tiers *tiers, struct tiers_former *ret_former);

/* As tiers_reader_peek, but finds the version that would survive a crash now. */
int tiers_reader_peek_durable(struct tiers_reader *reader, enum tiers_space space, const void *key,
                              size_t key_len, struct tiers_read *read,
                              const struct tiers_record **ret_record);

/* As tiers_reader_peek, but may wait for the warm tier's disk. TIERS_PENDING: only the cold disk has the value, and
 * no read has begun. */
int tiers_reader_peek_warm(struct tiers_reader *reader, enum tiers_space space, const void *key,
                           size_t key_len, const struct tiers_record **ret_record);

/* The metadata of a key's present version. Counts as no access. May wait for the warm tier's disk, but never for the
 * cold one. TIERS_NOT_FOUND: there is no such key. */
int tiers_reader_peek_meta(struct tiers_reader *reader, enum tiers_space space, const void *key,
                           size_t key_len, struct tiers_meta *ret_meta);

/* The same, but it returns TIERS_BUSY if it would most likely wait for that disk. */
int tiers_reader_peek_meta_cached(struct tiers_reader *reader, enum tiers_space space,
                                  const void *key, size_t key_len, struct tiers_meta *ret_meta);

#ifdef __cplusplus
}
#endif

#endif
