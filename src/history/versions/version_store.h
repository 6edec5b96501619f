/* A version store holds single versions of keys, which outlast the journal's volumes: see period.h.
 *
 * It is a series of volumes (volume_series.h) with entries of its own, in which each version is one
 * command (version_codec.h). A version has a `stamp`, a number by which it expires, and a `rank`
 * (quiet.h). The command's revision is only a sequence number, called `place`.
 *
 * The functions return 0 or a negative errno number. After a failure only version_store_close may
 * follow.
 *
 * history.h defines the terms.
 */
#ifndef TIERKV_HISTORY_VERSIONS_VERSION_STORE_H
#define TIERKV_HISTORY_VERSIONS_VERSION_STORE_H

#include "history/journal/volume_series.h"
#include "history/versions/version_codec.h"

/* The approximate size of a stored version without its key and value. */
#define VERSION_STORE_ITEM_BYTES 24

struct version_store_item {
    struct volume_series_change version;
    uint64_t stamp;
    unsigned rank;
    uint64_t bytes; /* The approximate size on disk, including the key in the index */
};

struct version_store {
    struct volume_series_options options;
    char *directory;
    /* Try to compress every entry, so that versions keep their size when they are moved to another
     * store. */
    bool is_dense;
    bool is_open; /* The series is open. An empty store may have no folder */
    struct volume_series series;
    struct command_compressor *compressor;
    struct version_entry entry; /* The buffered versions, which the series does not have yet */
    struct packed_entry_packer packing; /* Serves those of them whose values are compressed */
    size_t plain_bytes;  /* The size of the buffered versions, if no value were compressed */
    size_t random_bytes; /* The size of the buffered values that will not compress */
    /* The size of the values added since a value was last tested for looking random, and so
     * incompressible. */
    size_t unprobed_bytes;
    bool is_random; /* The last value that was tested looked random, and so incompressible. */
};

/* Opens the store in the folder `name` below options->directory. Zero the struct first. */
int version_store_open(struct version_store *store, const struct volume_series_options *options,
                       const char *name);
void version_store_close(struct version_store *store);

/* Adds a version, unless it is erased. The versions of a key must be added oldest first. */
int version_store_add(struct version_store *store, const struct volume_series_change *version,
                      uint64_t stamp, unsigned rank);
/* Whether a request to erase the key's old values, made at `revision`, covers a version. `metadata`
 * is the first of the version's two puts. */
bool version_store_is_erased(const struct command_op *metadata, uint64_t revision);
/* Appends the buffered versions to the series, so that searches find them. */
int version_store_flush(struct version_store *store);
/* Like version_store_flush, and makes the versions durable. With `finish`, later versions go to a
 * new volume. */
int version_store_sync(struct version_store *store, bool finish);

/* version_store_follow makes an empty store the successor of `other`. version_store_follows tests
 * for that, even after a restart or after `other` has got more versions. */
int version_store_follow(struct version_store *store, const struct version_store *other);
bool version_store_follows(const struct version_store *store, const struct version_store *other);

/* Removes the oldest volumes while all their stamps are `stamp_max` or lower. */
int version_store_expire(struct version_store *store, uint64_t stamp_max);
/* Like version_store_expire, but is resumable (step.h), and may return STEP_PAUSED. */
int version_store_expire_step(struct version_store *store, uint64_t stamp_max, uint64_t until_ms);
/* Deletes the volumes that have no version after `place`. Call version_store_sync first. */
int version_store_remove_upto(struct version_store *store, uint64_t place);
/* Returns the store's size, or 0 if it has no versions. */
uint64_t version_store_bytes(const struct version_store *store);

/* Decodes a change that a search of the store's series has found. Returns false if it is damaged.
 */
bool version_store_item_read(const struct volume_series_change *found,
                             struct version_store_item *ret_item);
/* Visits the key's newest version before the revision `before`. *place says where the search
 * begins: pass UINT64_MAX at first. It is updated, so that a search for an older version goes on
 * from there. */
int version_store_find(struct version_store *store, const void *key, size_t key_len,
                       uint64_t before, uint64_t *place, volume_series_change_visitor visit,
                       void *context);
/* Visits the versions after *place, in the order in which they were added, and advances *place,
 * which is 0 at first. Skips the rest of a damaged volume. `visit` returns 0 to go on, 1 to stop,
 * or a negative errno number.
 *
 * The versions are meant for version_store_add of another store. So a value that is stored as a
 * zstd frame may come only in that form, as version.packed. */
int version_store_walk(struct version_store *store, uint64_t *place,
                       int (*visit)(void *context, const struct version_store_item *item),
                       void *context);

#endif
