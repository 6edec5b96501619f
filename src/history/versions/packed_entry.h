/* Stores replaced versions of keys with the compressed values that the engine has handed over
 * (tiers/packed.h), and restores their plain values for readers. Does no I/O.
 *
 * An entry of a version store (version_store.h) that has such a version is *packed*. Its values
 * need zstd dictionaries, which some entries of the same volume, the same file, hold. These are
 * the *carriers*. Each entry names two of them, and a volume gets a further one after each
 * megabyte. So a damaged entry does not cost others their dictionary.
 *
 * A packed entry has these parts. Integers are little-endian.
 *
 *   u32       magic "TKVP"
 *   u32       number of dictionaries
 *             for each of them: u64 id, twice u64 offset of a carrier or 0, u64 size, and that many
 *             bytes, padded to 8. The size is 0 unless this entry is a carrier
 *             the inner entry, which may be compressed (command/compression.h)
 *
 * A packed version has the two puts of version_codec.h, and the first has expires_ms 1. The value
 * of the second is: u64 digest, u32 size of the plain value, u8 number of the dictionary from 1 (0:
 * none), zstd frame.
 *
 * An entry of the journal with packed puts (command/packed_put.h) is packed too. It has the magic
 * "TKVJ" and one dictionary, and its inner entry is that of the log.
 *
 * Each struct belongs to one thread; initialize it with zeros. The functions return 0 or a negative
 * errno number, unless marked otherwise.
 */
#ifndef TIERKV_HISTORY_VERSIONS_PACKED_ENTRY_H
#define TIERKV_HISTORY_VERSIONS_PACKED_ENTRY_H

#include "history/versions/version_codec.h"
#include "log/log.h"
#include "tiers/packed.h"

#define PACKED_ENTRY_DICTIONARIES_MAX  16
#define PACKED_ENTRY_DICTIONARY_COPIES 2

/* Where a volume has a dictionary. */
struct packed_entry_dictionary_places {
    uint64_t id;
    uint64_t positions
        [PACKED_ENTRY_DICTIONARY_COPIES]; /* Offsets of carriers, the newest first; 0: none */
};

/* ---- Writing ---- */

/* The carriers of the volume that is being written. If the table is full, a new dictionary replaces
 * the oldest. */
struct packed_entry_dictionary_carriers {
    struct packed_entry_dictionary_places places[PACKED_ENTRY_DICTIONARIES_MAX];
    size_t n_added;
};

/* What the entry that is being filled needs to become a packed one. */
struct packed_entry_packer {
    bool is_needed; /* The entry has a packed version */
    const struct tiers_dictionary
        *dictionaries[PACKED_ENTRY_DICTIONARIES_MAX]; /* Each is referenced */
    size_t n_dictionaries;
    unsigned char
        *bytes; /* The result of the last packed_entry_packer_add or packed_entry_packer_end */
    size_t capacity;
};

/* Whether the entry has no room for another dictionary, and must end before the next
 * packed_entry_packer_add. */
bool packed_entry_packer_is_full(const struct packed_entry_packer *packing);
/* Turns the two puts of a version into those of a packed one, with the value of `version`. The puts
 * are valid until the next call. */
int packed_entry_packer_add(struct packed_entry_packer *packing, const struct tiers_packed *version,
                            struct command_op puts[2]);
/* Turns `entry` into a packed entry if it has packed versions. The caller must then write it at
 * `position` of the volume with these carriers. The entry is valid until the next call. */
int packed_entry_packer_end(struct packed_entry_packer *packing,
                            struct packed_entry_dictionary_carriers *carriers, uint64_t position,
                            struct log_entry *entry);
/* Like packed_entry_packer_end, for an entry of the journal whose puts need this dictionary. */
int packed_entry_packer_wrap(struct packed_entry_packer *packing,
                             const struct tiers_dictionary *dictionary,
                             struct packed_entry_dictionary_carriers *carriers, uint64_t position,
                             struct log_entry *entry);
void packed_entry_packer_close(struct packed_entry_packer *packing);

/* ---- Reading ---- */

/* Returns the inner entry of a packed entry. Returns any other entry as it is, and so a packed one
 * whose head is damaged. */
struct log_entry packed_entry_inner(const struct log_entry *entry);
/* Whether a packed entry is one of the journal. */
bool packed_entry_has_puts(const struct log_entry *entry);
/* Lists the dictionaries of a packed entry, and returns their number. */
size_t
packed_entry_needs(const struct log_entry *entry,
                   struct packed_entry_dictionary_places ret_needed[PACKED_ENTRY_DICTIONARIES_MAX]);

/* A reader's memory for packed entries. */
struct packed_entry_unpacker {
    /* The dictionaries that were last used, the latest first. */
    const struct tiers_dictionary *known[PACKED_ENTRY_DICTIONARIES_MAX];
    /* The dictionaries of the loaded entry, from packed_entry_needs. */
    struct packed_entry_dictionary_places needed[PACKED_ENTRY_DICTIONARIES_MAX];
    size_t n_needed;
    struct tiers_unpacker *unpacker;
    unsigned char *value; /* The plain value of one version */
    size_t value_capacity;
    struct version_entry plain; /* The result of packed_entry_unpacker_expand */
};

/* Takes the dictionary `id` from a carrier. It pushes out the one that was unused the longest. */
int packed_entry_unpacker_learn(struct packed_entry_unpacker *unpacking,
                                const struct log_entry *entry, uint64_t id);
/* Returns whether the dictionary is known, and marks it as used. */
bool packed_entry_unpacker_use(struct packed_entry_unpacker *unpacking, uint64_t id);
/* Makes an ordinary entry with the versions of `inner`, whose needed dictionaries must be known. It
 * is valid until the next call. A value that fails its digest was damaged in the engine; its
 * version is marked as lost. */
int packed_entry_unpacker_expand(struct packed_entry_unpacker *unpacking,
                                 struct command_entry_view inner, const void **ret_entry,
                                 size_t *ret_bytes);
/* Decodes one version of an inner entry from its two puts, and leaves its value compressed. The
 * result borrows the frame and the dictionary. Its `frame` is NULL if the version is not packed. */
int packed_entry_unpacker_peek(const struct packed_entry_unpacker *unpacking,
                               const struct command_op puts[2], struct tiers_packed *ret_packed);
void packed_entry_unpacker_close(struct packed_entry_unpacker *unpacking);

#endif
