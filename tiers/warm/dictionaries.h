/* The zstd dictionaries of a warm index, and their row in the tree "meta".
 *
 * An *item* (a key's entry in the index) names its dictionary by a number, from 1. A dictionary is
 * durable no later than the first item that names it. A purge, which erases old values from disk,
 * may remove all dictionaries, but only when no item of any snapshot names one. So readers need no
 * lock. Each dictionary takes 76 KiB of memory.
 *
 * The row has, for each dictionary, its size as a little-endian u32 and its bytes. It ends with the
 * XXH3-64 of all bytes before. A second row may hold a duplicate (warm/duplicates.h).
 */
#ifndef TIERS_WARM_DICTIONARIES_H
#define TIERS_WARM_DICTIONARIES_H

#include "cold/dictionary.h"
#include "tiers/packed.h"

#include <lmdb.h>

#define WARM_META_DICTIONARIES           "dictionaries"
#define WARM_META_DICTIONARIES_DUPLICATE WARM_META_DICTIONARIES "/twin"
#define WARM_DICTIONARIES_MAX            16

/* A set of dictionaries. A zeroed struct is the empty set. */
struct warm_dictionaries {
    _Atomic unsigned n; /* Number of dictionaries. Any thread may use the first `n` */
    const struct tiers_dictionary *readable[WARM_DICTIONARIES_MAX]; /* For decompression */
    /* The id of each dictionary, which cold_dictionary_id derives from its checksum. */
    uint32_t ids[WARM_DICTIONARIES_MAX];
    /* Only the thread of the write transaction uses the following fields. */
    uint64_t checksums[WARM_DICTIONARIES_MAX];
    /* The dictionaries are about to be removed, because they may contain pieces of erased values.
     * Values are compressed without a dictionary meanwhile. */
    bool are_retiring;
    struct cold_dictionary *newest;  /* NULL if the set is empty */
    struct ZSTD_CDict_s *compressor; /* Compresses with the newest dictionary */
    unsigned char *entries;          /* The encoded row, without its checksum */
    size_t entries_bytes;
};

/* Frees all dictionaries, and leaves the set empty. */
void warm_dictionaries_free(struct warm_dictionaries *set);

/* Adds a dictionary to a set that has room, and takes a reference to it. Returns 0 or
 * TIERS_NO_MEMORY. */
[[nodiscard]] int warm_dictionaries_add(struct warm_dictionaries *set,
                                        struct cold_dictionary *dictionary);

/* Returns the number of the dictionary with this checksum, or 0 if the set lacks it. */
unsigned warm_dictionaries_find(const struct warm_dictionaries *set, uint64_t checksum);

/* Fills an empty set from its row. Returns 0, TIERS_CORRUPT or TIERS_NO_MEMORY. */
[[nodiscard]] int warm_dictionaries_load(struct warm_dictionaries *set, const MDB_val *row);
/* Whether the row passes its checksum. */
bool warm_dictionaries_intact(const MDB_val *row);
/* Gets the row, or its duplicate if the row is damaged and has one. Returns an error of LMDB. */
[[nodiscard]] int warm_dictionaries_get(MDB_txn *txn, MDB_dbi meta, MDB_val *ret_row);
bool warm_dictionaries_have_duplicate(MDB_txn *txn, MDB_dbi meta);
/* Writes the row, and writes or deletes its duplicate. Returns an error of LMDB. */
[[nodiscard]] int warm_dictionaries_put(const struct warm_dictionaries *set, bool with_duplicate,
                                        MDB_txn *txn, MDB_dbi meta);

#endif
