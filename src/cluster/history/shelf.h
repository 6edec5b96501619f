/* Single versions of keys, which outlast the volumes of the history: see past.h.
 *
 * A shelf is an archive with entries of its own. A version there is a command of two puts of its key. The first
 * has what is known of the version, the second its value. The first value is varints: revision, until, 1 if it is
 * a delete, time, created, version, lease, holder, lock_index, lock_token; then the author, the client's address and
 * its user, each behind its length; and so the note, if there is one.
 * The time of the command is the version's `stamp`, and the flags of the first put are its `rank`. The revision of
 * the command is its place.
 *
 * The functions return 0 or a negative errno number. After a failure only shelf_close may follow. */
#ifndef TIERKV_CLUSTER_HISTORY_SHELF_H
#define TIERKV_CLUSTER_HISTORY_SHELF_H

#include "cluster/history/archive.h"

/* About what a version takes beside its key and value. */
#define SHELF_ITEM_BYTES 24

struct shelf_item {
    struct archive_change version;
    uint64_t stamp;
    unsigned rank;
    uint64_t bytes; /* About what it takes on the disk, with its key in the directory */
};

struct shelf {
    struct archive_options options;
    char *directory;
    bool
        is_dense; /* Tries to compress each entry, so that versions keep their size when they move */
    bool is_open; /* An empty shelf may have no folder */
    struct archive archive;
    struct command_compressor *compressor;
    unsigned char *entry; /* Versions that the archive does not have yet */
    size_t capacity;
    size_t random_bytes;   /* Of their values, those that will not compress */
    size_t unprobed_bytes; /* Of the values since the last one that was probed for that */
    bool is_random;        /* Its result */
    struct command_entry_writer writer; /* `next` NULL: there are none */
};

/* The shelf lies in the folder `name` below options->directory. Zero it first. */
int shelf_open(struct shelf *shelf, const struct archive_options *options, const char *name);
void shelf_close(struct shelf *shelf);

/* Versions of a key are added in their order. Erased ones are left out. */
int shelf_add(struct shelf *shelf, const struct archive_change *version, uint64_t stamp,
              unsigned rank);
/* Whether an erasure at that revision takes a version, by the first put of its command. */
bool shelf_is_erased(const struct command_op *facts, uint64_t revision);
/* Lets them be found. */
int shelf_settle(struct shelf *shelf);
/* Also makes them durable. With `finish`, later versions get another volume. */
int shelf_sync(struct shelf *shelf, bool finish);

/* Makes an empty shelf the successor of another one. shelf_follows says so while that gets more versions, and after a start. */
int shelf_follow(struct shelf *shelf, const struct shelf *other);
bool shelf_follows(const struct shelf *shelf, const struct shelf *other);

/* Removes the oldest volumes while all their stamps are `stamp_max` or lower. */
int shelf_expire(struct shelf *shelf, uint64_t stamp_max);
/* Removes the volumes that have nothing after that place. Only after shelf_sync. */
int shelf_remove_upto(struct shelf *shelf, uint64_t place);
/* 0: it is empty. */
uint64_t shelf_bytes(const struct shelf *shelf);

/* Makes an item of what the shelf's archive has found. False: it is damaged. */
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
