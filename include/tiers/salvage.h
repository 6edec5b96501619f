/* Salvage: makes a sound index from a damaged one, for a program that has no other copy of the state.
 *
 * It writes a new index beside the old one, and renames it. So it needs room for a second copy, and may be stopped at
 * any time. The position stays. The state hash is that of the new content.
 *
 *   damaged                  what is given up
 *   the item of a user key   The key gets a lost value (tiers/repair.h) and new metadata, without claims or an end.
 *   a block                  The keys that only this block had. Nobody knows them, only their range. Keys that older
 *                            runs have in that range may be outdated, so they count as damaged, too.
 *   a system key or value    The caller decides: see tiers_salvage_role.
 *
 * Damaged values of users stay as they are. Damage in LMDB's own structure needs tiers/reindex.h first. */
#ifndef TIERS_SALVAGE_H
#define TIERS_SALVAGE_H

#include "tiers/tiers.h"

#ifdef __cplusplus
extern "C" {
#endif

enum tiers_salvage_role {
    TIERS_SALVAGE_VITAL, /* No right state exists without it */
    TIERS_SALVAGE_SPARE, /* It may go */
    TIERS_SALVAGE_REFERS, /* The same. Its value is a user key, and it goes if that key is given up */
    TIERS_SALVAGE_REPLACED, /* It must exist, but may have another value */
};

#define TIERS_STAND_IN_BYTES_MAX 64

struct tiers_loss {
    enum tiers_space space;
    bool is_range;
    bool is_vital;
    struct tiers_key key;    /* Of a range: it begins behind this key. Empty: with the first one */
    struct tiers_key before; /* Of a range: it ends before this key. Empty: with the last one */
};

struct tiers_salvage_options {
    const char *warm_dir;
    bool is_preview; /* It only reports */
    /* The role of a system key. */
    enum tiers_salvage_role (*role)(const void *key, size_t key_len);
    /* Whether a range of system keys may go, although nobody knows them. NULL: none may. */
    bool (*range_is_spare)(const struct tiers_loss *range);
    /* Makes the value of a key that is TIERS_SALVAGE_REPLACED, and returns its length. */
    size_t (*stand_in)(const void *key, size_t key_len, uint64_t revision,
                       unsigned char ret_value[TIERS_STAND_IN_BYTES_MAX]);
    /* Runs for each loss, before anything is written. */
    void (*on_loss)(void *context, const struct tiers_loss *loss);
    void *context;
    /* This system key gets an empty value, so that the program knows a salvaged state. May be NULL */
    const char *mark;
};

/* The engine must be closed. Reads the whole index. 0: it was damaged, and is sound now unless this is a preview.
 * TIERS_NOT_FOUND: there is nothing to salvage. TIERS_CORRUPT: it cannot be salvaged, or a loss is vital. After
 * another error, too, error_text says why. */
int tiers_salvage(const struct tiers_salvage_options *options, char *error_text,
                  size_t error_text_size);

#ifdef __cplusplus
}
#endif

#endif
