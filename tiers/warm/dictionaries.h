/* The zstd dictionaries of a warm index, and their row in the tree "meta".
 *
 * Items name a dictionary by its number, from 1. A dictionary is durable no later than the first item
 * that names it. A purge may empty the set, but only when no snapshot has such an item. So readers need no lock.
 * Each one takes 60 KiB of memory.
 *
 * The row has, for each dictionary, its size as a little-endian u32 and its bytes. The XXH3-64 of all
 * that follows. A second row may be its twin (warm/twins.h).
 */
#ifndef TIERS_WARM_DICTIONARIES_H
#define TIERS_WARM_DICTIONARIES_H

#include "cold/dictionary.h"

#include <lmdb.h>

#define WARM_META_DICTIONARIES      "dictionaries"
#define WARM_META_DICTIONARIES_TWIN WARM_META_DICTIONARIES "/twin"
#define WARM_DICTIONARIES_MAX       16

/* Zeroed means empty. */
struct warm_dictionaries {
    _Atomic unsigned n; /* Any thread may use this many decompressors and ids */
    struct ZSTD_DDict_s *decompressors[WARM_DICTIONARIES_MAX];
    uint32_t ids[WARM_DICTIONARIES_MAX]; /* See cold_dictionary_id */
    /* The rest belongs to the writer. */
    uint64_t checksums[WARM_DICTIONARIES_MAX];
    bool are_retiring;               /* See warm_dictionaries_judge */
    struct cold_dictionary *newest;  /* NULL: none */
    struct ZSTD_CDict_s *compressor; /* Of the newest */
    unsigned char *entries;          /* The row without its check */
    size_t entries_bytes;
};

/* Afterwards the set is empty. */
void warm_dictionaries_free(struct warm_dictionaries *set);

/* Adds a dictionary to a set that has room, and retains it. 0, TIERS_NO_MEMORY. */
int warm_dictionaries_add(struct warm_dictionaries *set, struct cold_dictionary *dictionary);

/* Fills an empty set from its row. 0, TIERS_CORRUPT, TIERS_NO_MEMORY. */
int warm_dictionaries_load(struct warm_dictionaries *set, const MDB_val *row);
/* Whether the row passes its check. */
bool warm_dictionaries_intact(const MDB_val *row);
/* The row, or its twin if only that is intact. Returns an error of LMDB. */
int warm_dictionaries_get(MDB_txn *txn, MDB_dbi meta, MDB_val *ret_row);
bool warm_dictionaries_have_twin(MDB_txn *txn, MDB_dbi meta);
/* Writes the row, and writes or deletes its twin. Returns an error of LMDB. */
int warm_dictionaries_put(const struct warm_dictionaries *set, bool with_twin, MDB_txn *txn,
                          MDB_dbi meta);

#endif
