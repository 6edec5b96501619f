/* Holds the zstd dictionaries of a warm index in memory, and loads and stores their row. See
 * warm/dictionaries.h. Loading fails only for lack of memory, or if the row is damaged. */
#include "warm/dictionaries.h"

#include "base/array.h"
#include "base/bytes.h"
#include "base/damage_site.h"
#include "warm/block/codec.h"
#include "warm/row.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>
#include <zstd.h>

#define SIZE_BYTES  4
#define CHECK_BYTES 8

void warm_dictionaries_free(struct warm_dictionaries *set)
{
    for (unsigned i = 0; i < set->n; i++) {
        tiers_dictionary_release(set->readable[i]);
    }
    ZSTD_freeCDict(set->compressor);
    cold_dictionary_release(set->newest);
    free(set->entries);
    set->n = 0;
    set->newest = NULL;
    set->compressor = NULL;
    set->entries = NULL;
    set->entries_bytes = 0;
}

int warm_dictionaries_add(struct warm_dictionaries *set, struct cold_dictionary *dictionary)
{
    assert(set->n < WARM_DICTIONARIES_MAX);
    size_t n_bytes = dictionary->n_bytes;
    if (!array_resize(&set->entries, set->entries_bytes + SIZE_BYTES + n_bytes)) {
        return TIERS_NO_MEMORY;
    }
    ZSTD_CDict *compressor = ZSTD_createCDict(dictionary->bytes, n_bytes, WARM_COMPRESSION_LEVEL);
    const struct tiers_dictionary *readable = tiers_dictionary_new(dictionary->bytes, n_bytes);
    if (compressor == NULL || readable == NULL) {
        ZSTD_freeCDict(compressor);
        tiers_dictionary_release(readable);
        return TIERS_NO_MEMORY;
    }
    bytes_little_endian_put(set->entries + set->entries_bytes, n_bytes, SIZE_BYTES);
    memcpy(set->entries + set->entries_bytes + SIZE_BYTES, dictionary->bytes, n_bytes);
    set->entries_bytes += SIZE_BYTES + n_bytes;
    cold_dictionary_retain(dictionary);
    ZSTD_freeCDict(set->compressor);
    cold_dictionary_release(set->newest);
    set->newest = dictionary;
    set->compressor = compressor;
    set->readable[set->n] = readable;
    set->ids[set->n] = dictionary->id;
    set->checksums[set->n] = dictionary->checksum;
    set->n++;
    return 0;
}

unsigned warm_dictionaries_find(const struct warm_dictionaries *set, uint64_t checksum)
{
    unsigned number = set->n;
    while (number > 0 && set->checksums[number - 1] != checksum) {
        number--;
    }
    return number;
}

bool warm_dictionaries_intact(const MDB_val *row)
{
    const unsigned char *in = row->mv_data;
    return row->mv_size >= CHECK_BYTES &&
           bytes_little_endian_get(in + row->mv_size - CHECK_BYTES, CHECK_BYTES) ==
               XXH3_64bits(in, row->mv_size - CHECK_BYTES);
}

int warm_dictionaries_load(struct warm_dictionaries *set, const MDB_val *row)
{
    if (!warm_dictionaries_intact(row)) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    const unsigned char *in = row->mv_data;
    int error = 0;
    for (size_t left = row->mv_size - CHECK_BYTES; left > 0 && error == 0;) {
        size_t n_bytes = left > SIZE_BYTES ? bytes_little_endian_get(in, SIZE_BYTES) : 0;
        if (n_bytes == 0 || n_bytes > COLD_DICTIONARY_BYTES_MAX || n_bytes > left - SIZE_BYTES) {
            return DAMAGE_FOUND(TIERS_CORRUPT);
        }
        if (set->n == WARM_DICTIONARIES_MAX) {
            return DAMAGE_FOUND(TIERS_CORRUPT);
        }
        struct cold_dictionary *dictionary = NULL;
        error = cold_dictionary_new(in + SIZE_BYTES, n_bytes, &dictionary);
        if (error == 0) {
            error = warm_dictionaries_add(set, dictionary);
        }
        cold_dictionary_release(dictionary);
        in += SIZE_BYTES + n_bytes;
        left -= SIZE_BYTES + n_bytes;
    }
    return error;
}

static MDB_val key_of(bool is_duplicate)
{
    const char *name = is_duplicate ? WARM_META_DICTIONARIES_DUPLICATE : WARM_META_DICTIONARIES;
    return warm_val(name, strlen(name));
}

int warm_dictionaries_get(MDB_txn *txn, MDB_dbi meta, MDB_val *ret_row)
{
    MDB_val duplicate;
    const int rc = warm_meta_get(txn, meta, WARM_META_DICTIONARIES, ret_row);
    if (rc == 0 && !warm_dictionaries_intact(ret_row) &&
        warm_meta_get(txn, meta, WARM_META_DICTIONARIES_DUPLICATE, &duplicate) == 0) {
        *ret_row = duplicate;
    }
    return rc;
}

bool warm_dictionaries_have_duplicate(MDB_txn *txn, MDB_dbi meta)
{
    MDB_val key = key_of(true), row;
    return mdb_get(txn, meta, &key, &row) == 0;
}

static int copy_put(const struct warm_dictionaries *set, MDB_val key, MDB_txn *txn, MDB_dbi meta)
{
    assert((set->n == 0) == (set->entries_bytes == 0));
    MDB_val row = {.mv_size = set->entries_bytes + CHECK_BYTES};
    int rc = mdb_put(txn, meta, &key, &row, MDB_RESERVE);
    if (rc == 0) {
        unsigned char *out = row.mv_data;
        if (set->entries_bytes > 0) {
            memcpy(out, set->entries, set->entries_bytes);
        }
        bytes_little_endian_put(out + set->entries_bytes, XXH3_64bits(out, set->entries_bytes),
                                CHECK_BYTES);
    }
    return rc;
}

int warm_dictionaries_put(const struct warm_dictionaries *set, bool with_duplicate, MDB_txn *txn,
                          MDB_dbi meta)
{
    MDB_val duplicate_key = key_of(true);
    int rc = copy_put(set, key_of(false), txn, meta);
    if (rc == 0) {
        if (with_duplicate) {
            rc = copy_put(set, duplicate_key, txn, meta);
        } else {
            rc = mdb_del(txn, meta, &duplicate_key, NULL);
        }
    }
    return rc == MDB_NOTFOUND ? 0 : rc;
}
