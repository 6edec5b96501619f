/* Gives access to the version of a key that a write replaces or deletes, for a caller that keeps
 * earlier versions. This needs no extra disk read on the applier's thread (the one thread that
 * changes keys).
 *
 * A version that is in memory, or short and on the SSD, is handed over at once. For any other
 * version the caller has two choices:
 * - Let the engine keep the version (tiers/kept.h).
 * - Delay the flush of the new version (tiers_flush_limit), and read the old version with
 *   tiers_reader_peek_durable on another thread.
 */
#ifndef TIERS_REPLACED_H
#define TIERS_REPLACED_H

#include "tiers/tiers.h"

#ifdef __cplusplus
extern "C" {
#endif

/* Callback for a version that is being replaced. `by` is the new version or the tombstone.
 * `revision` is the revision of the replaced version. `is_durable` tells whether that version has
 * been flushed to disk. `record` is the replaced version, or NULL if it is not readily available;
 * it is never NULL if `is_durable` is false. Both records are borrowed. */
typedef void (*tiers_replaced)(void *context, const struct tiers_record *by, uint64_t revision,
                               const struct tiers_record *record, bool is_durable);

/* Sets a callback that runs inside each later change of a user key, if the replaced version's
 * revision is at most `revision_max`. A `revision_max` of 0 disables the callback. Only the applier
 * may call this. */
void tiers_apply_observe_replaced(struct tiers *tiers, uint64_t revision_max,
                                  tiers_replaced replaced, void *context);

/* Sets a callback that runs inside each later change of a user key, if the replaced version is in
 * memory. The callback borrows that version. NULL removes the callback. Only the applier may call
 * this. */
void tiers_apply_observe_former(struct tiers *tiers,
                                void (*former)(void *context, const struct tiers_record *record),
                                void *context);

/* Sets whether the read-ahead for keys that are about to change (tiers/preload.h) also loads their
 * values into memory, if these are short and on the SSD. The callback of tiers_apply_observe_former
 * then gets these versions too. Only the applier may call this. */
void tiers_apply_want_formers(struct tiers *tiers, bool are_wanted);

struct tiers_former {
    struct tiers_meta meta;
    struct tiers_claims claims;
    uint32_t value_len;
};

/* Gets the metadata of the version that the current change replaces, whichever tier has it. Returns
 * false if the key was absent. Call it only inside the `changed` callback of tiers_apply_observe.
 */
bool tiers_apply_former(const struct tiers *tiers, struct tiers_former *ret_former);

/* Reads the version of a key that is durable on disk, and ignores newer changes that are not yet
 * flushed. Otherwise works like tiers_reader_peek (tiers/tiers.h): the read counts as no access. */
TIERS_NODISCARD int tiers_reader_peek_durable(struct tiers_reader *reader, enum tiers_space space,
                                              const void *key, size_t key_len,
                                              struct tiers_read *read,
                                              const struct tiers_record **ret_record);

/* Reads a key without counting an access, like tiers_reader_peek (tiers/tiers.h), but may block on
 * the warm tier's disk. If only the cold disk has the value, it returns TIERS_PENDING and starts no
 * read. */
TIERS_NODISCARD int tiers_reader_peek_warm(struct tiers_reader *reader, enum tiers_space space,
                                           const void *key, size_t key_len,
                                           const struct tiers_record **ret_record);

/* Gets the metadata of a key's current version, or returns TIERS_NOT_FOUND. Does not count as an
 * access. May block on the warm tier's disk, but never on the cold disk. */
TIERS_NODISCARD int tiers_reader_peek_meta(struct tiers_reader *reader, enum tiers_space space,
                                           const void *key, size_t key_len,
                                           struct tiers_meta *ret_meta);

/* Like tiers_reader_peek_meta, but returns TIERS_BUSY if it would most likely block on the warm
 * tier's disk. */
TIERS_NODISCARD int tiers_reader_peek_meta_cached(struct tiers_reader *reader,
                                                  enum tiers_space space, const void *key,
                                                  size_t key_len, struct tiers_meta *ret_meta);

#ifdef __cplusplus
}
#endif

#endif
