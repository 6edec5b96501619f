/* A version store holds single versions of keys, which outlast the journal's volumes: see past.h.
 *
 * It is a series of volumes (archive.h) with entries of its own. A version is a command with two
 * puts of its key: first the metadata, then the value. The metadata are varints: revision, until, 1
 * for a delete, time, created, version, lease, holder, lock_index, lock_token. The author, the
 * client's address, the user and an optional note follow, each after its length.
 *
 * The command's time holds the version's `stamp`, a number by which it expires. The flags of the
 * first put hold its `rank` (quiet.h). The command's revision is only a sequence number, called
 * `place`.
 *
 * The functions return 0 or a negative errno number. After a failure only shelf_close may follow.
 */
#ifndef TIERKV_CLUSTER_HISTORY_SHELF_H
#define TIERKV_CLUSTER_HISTORY_SHELF_H

#include "cluster/history/archive.h"

/* The approximate size of a stored version without its key and value. */
#define SHELF_ITEM_BYTES 24

struct shelf_item {
    struct archive_change version;
    uint64_t stamp;
    unsigned rank;
    uint64_t bytes; /* The approximate size on disk, including the key in the index */
};

struct shelf {
    struct archive_options options;
    char *directory;
    bool
        is_dense; /* Tries to compress each entry, so that versions keep their size when they move */
    bool is_open; /* The series is open. An empty store may have no folder */
    struct archive archive;
    struct command_compressor *compressor;
    unsigned char *entry; /* The buffered versions, which the series does not have yet */
    size_t capacity;
    size_t random_bytes;   /* The size of the buffered values that will not compress */
    size_t unprobed_bytes; /* The size of the values added since the last entropy test */
    bool is_random;        /* The result of the last entropy test */
    /* Fills `entry`. Its `next` is NULL if nothing is buffered. */
    struct command_entry_writer writer;
};

/* Opens the store in the folder `name` below options->directory. Zero the struct first. */
int shelf_open(struct shelf *shelf, const struct archive_options *options, const char *name);
void shelf_close(struct shelf *shelf);

/* Adds a version, unless it is erased. The versions of a key must be added oldest first. */
int shelf_add(struct shelf *shelf, const struct archive_change *version, uint64_t stamp,
              unsigned rank);
/* Whether an erasure at `revision` covers a version. `facts` is the put with the version's
 * metadata. */
bool shelf_is_erased(const struct command_op *facts, uint64_t revision);
/* Appends the buffered versions to the series, so that searches find them. */
int shelf_settle(struct shelf *shelf);
/* Like shelf_settle, and makes the versions durable. With `finish`, later versions go to a new
 * volume. */
int shelf_sync(struct shelf *shelf, bool finish);

/* shelf_follow makes an empty store the successor of `other`. shelf_follows tests for that, even
 * after a restart or after `other` has got more versions. */
int shelf_follow(struct shelf *shelf, const struct shelf *other);
bool shelf_follows(const struct shelf *shelf, const struct shelf *other);

/* Removes the oldest volumes while all their stamps are `stamp_max` or lower. */
int shelf_expire(struct shelf *shelf, uint64_t stamp_max);
/* Deletes the volumes that have no version after `place`. Call shelf_sync first. */
int shelf_remove_upto(struct shelf *shelf, uint64_t place);
/* Returns the store's size, or 0 if it has no versions. */
uint64_t shelf_bytes(const struct shelf *shelf);

/* Decodes a change that a search of the store's series has found. Returns false if it is damaged.
 */
bool shelf_item_read(const struct archive_change *found, struct shelf_item *ret_item);
/* Visits the newest version of the key before that revision. *place says where the search begins: UINT64_MAX at
 * first. It moves to the version. Results as for archive_versions. */
int shelf_find(struct shelf *shelf, const void *key, size_t key_len, uint64_t before,
               uint64_t *place, archive_visit visit, void *context);
/* Visits the versions after *place, in the order in which they were added, and moves it along. It is 0 at first.
 * Leaves out the rest of a damaged volume. `visit` returns what an archive_visit does. */
int shelf_walk(struct shelf *shelf, uint64_t *place,
               int (*visit)(void *context, const struct shelf_item *item), void *context);

#endif
