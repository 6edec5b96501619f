/* Salvage: builds an intact index from a damaged one by giving up the unreadable keys. It is meant
 * for a program that has no other copy of the state.
 *
 * A salvage writes a new index beside the old one, and then renames it. So it needs disk space for
 * a second copy, and may be stopped at any time. The log index and the revision do not change. The
 * state hash is computed anew.
 *
 * The loss depends on what is damaged:
 * - The index entry of a user key: the key gets a lost value (tiers/repair.h) and new metadata,
 *   without lease, lock or expiry time.
 * - A block of the index: the keys that only this block had are gone. Only their range is known.
 *   Older index entries in that range may be outdated, so they also count as damaged.
 * - A system key or its value: the caller decides; see tiers_salvage_role.
 *
 * Damaged values of user keys stay as they are. Damage in LMDB's own structure needs
 * tiers/reindex.h first.
 */
#ifndef TIERS_SALVAGE_H
#define TIERS_SALVAGE_H

#include "tiers/tiers.h"

#ifdef __cplusplus
extern "C" {
#endif

/* Tells the salvage what to do with a damaged system key. */
enum tiers_salvage_role {
    TIERS_SALVAGE_VITAL, /* The state is not valid without this key: the salvage fails */
    TIERS_SALVAGE_SPARE, /* The key may be dropped */
    /* The system key may be dropped. Its value is the name of a user key. If the salvage gives up
     * that user key, it drops this system key too. */
    TIERS_SALVAGE_REFERS,
    TIERS_SALVAGE_REPLACED, /* The key must exist, but may get a substitute value */
};

#define TIERS_STAND_IN_BYTES_MAX 64

struct tiers_loss {
    enum tiers_space space;
    bool is_range;
    bool is_vital;
    /* The lost key. For a range: its exclusive lower bound, or empty if there is none. */
    struct tiers_key key;
    struct tiers_key before; /* For a range: its exclusive upper bound, or empty if there is none */
};

struct tiers_salvage_options {
    const char *warm_dir;
    bool is_preview; /* Only report the losses, and change nothing */
    /* Returns the role of a system key. */
    enum tiers_salvage_role (*role)(const void *key, size_t key_len);
    /* Called for a lost range of system keys, whose names cannot be read any more. Returns true if
     * they may be dropped. If the callback is NULL, no such range may be dropped. */
    bool (*range_is_spare)(const struct tiers_loss *range);
    /* Writes the substitute value of a key with the role TIERS_SALVAGE_REPLACED, and returns its
     * length. */
    size_t (*stand_in)(const void *key, size_t key_len, uint64_t revision,
                       unsigned char ret_value[TIERS_STAND_IN_BYTES_MAX]);
    /* Runs for each loss, before anything is written. */
    void (*on_loss)(void *context, const struct tiers_loss *loss);
    void *context;
    /* Name of a system key that the salvage stores with an empty value, so that the program can
     * recognise a salvaged state. May be NULL. */
    const char *mark;
};

/* Reads the whole index, and salvages it if it is damaged. The engine must be closed. After a
 * failure, error_text says why.
 *
 *   0                 the index was damaged, and is now intact unless this is a preview
 *   TIERS_NOT_FOUND   there is nothing to salvage
 *   TIERS_CORRUPT     the index cannot be salvaged, or a vital key would be lost
 */
TIERS_NODISCARD int tiers_salvage(const struct tiers_salvage_options *options, char *error_text,
                                  size_t error_text_size);

#ifdef __cplusplus
}
#endif

#endif
