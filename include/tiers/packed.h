/* Hands over a replaced version (tiers/replaced.h) as the SSD stores it: compressed. A program that
 * keeps earlier versions can then store the value without decompressing and compressing it again.
 *
 * Such a *packed* version has a zstd frame, and most frames need a dictionary. The program must
 * store that dictionary too. A dictionary contains pieces of the values that have trained it, so
 * the program must drop its copies when it erases values (tiers/purge.h).
 *
 * Packed versions and dictionaries never change. Those that the engine makes are reference-counted,
 * may outlive the engine, and may be used on any thread.
 */
#ifndef TIERS_PACKED_H
#define TIERS_PACKED_H

#include "tiers/tiers.h"

#ifdef __cplusplus
extern "C" {
#endif

struct tiers_dictionary {
    uint64_t id; /* A hash of the bytes */
    const void *bytes;
    size_t n_bytes;
};

/* Makes a dictionary with one reference, from a copy of `bytes`. Returns NULL if memory runs out,
 * or if zstd refuses the bytes. */
const struct tiers_dictionary *tiers_dictionary_new(const void *bytes, size_t n_bytes);
void tiers_dictionary_retain(const struct tiers_dictionary *dictionary);
/* Ignores NULL. */
void tiers_dictionary_release(const struct tiers_dictionary *dictionary);

/* One version of a user key. The engine has not verified it: tiers_unpack does that. */
struct tiers_packed {
    struct tiers_meta meta;
    struct tiers_claims claims;
    uint64_t digest;    /* The hash of the key, the metadata and the plain value */
    uint32_t value_len; /* The length of the plain value */
    uint32_t frame_len;
    const void *frame;
    const struct tiers_dictionary *dictionary; /* NULL: the frame needs none */
};

/* These two take only versions that the engine has made. The release ignores NULL. */
void tiers_packed_retain(const struct tiers_packed *version);
void tiers_packed_release(const struct tiers_packed *version);

/* Callback for a packed version that is being replaced. `by` is the new version or the tombstone.
 * Both arguments are borrowed. The callback may call tiers_keep (tiers/kept.h). */
typedef void (*tiers_replaced_packed)(void *context, const struct tiers_record *by,
                                      const struct tiers_packed *version);

/* Sets a callback that runs instead of the one of tiers_apply_observe_replaced, and with its
 * context, if the version would have to be decompressed for that one. NULL removes the callback.
 * Only the applier, the one thread that changes keys, may call this. */
void tiers_apply_observe_packed(struct tiers *tiers, tiers_replaced_packed replaced);

/* The memory for decompression, about 100 KiB. It belongs to one thread at a time. */
struct tiers_unpacker;
/* Returns NULL if memory runs out. */
struct tiers_unpacker *tiers_unpacker_new(void);
/* Ignores NULL. */
void tiers_unpacker_free(struct tiers_unpacker *unpacker);

/* Decompresses the version's value into `ret_value`, which has room for value_len bytes, and checks
 * the digest. The caller may fill `version` itself. Returns 0 or TIERS_CORRUPT. */
TIERS_NODISCARD int tiers_unpack(struct tiers_unpacker *unpacker, const void *key, size_t key_len,
                                 const struct tiers_packed *version, void *ret_value);

#ifdef __cplusplus
}
#endif

#endif
