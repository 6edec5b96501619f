/* The segment files of the cold tier: their names, sizes and descriptors.
 *
 * Names and sizes of all segments are in memory, at some 100 bytes each. Descriptors for reading
 * are opened on demand; at most COLD_DESCRIPTORS_MAX unused ones stay open. One lock guards the
 * registry. It is a leaf, and is never held during I/O. The mover creates, publishes and deletes
 * files. Any thread acquires and releases them.
 */
#ifndef TIERS_COLD_FILES_H
#define TIERS_COLD_FILES_H

#include "cold/cold.h"
#include "cold/header.h"

#include <pthread.h>
#include <stdatomic.h>

#define COLD_DESCRIPTORS_MAX 256

struct cold_file {
    uint64_t id;
    uint64_t bytes; /* Durable size; 0 until the first sync of a new segment */
    unsigned users; /* Number of acquires without a release yet */
    int fd;         /* For reading; -1: not open */
    bool deleted;   /* Not in the registry; the mover removes it after its last user */
    bool shortened; /* It has lost a tail, to which a reader may still have a location. Constant */
    uint64_t kept_bytes; /* If deleted: these belong to the shorter segment in its place */
    bool dictionary_known;
    uint32_t dictionary; /* Its id, if known; 0: the segment has none */
    int cut_fd;          /* For cutting a large deleted file; -1: not open. The mover's */

    /* Links of the idle list: open files without users, least recently used first. Deleted files
     * without users are in the list `removable`, by idle_next. */
    struct cold_file *idle_previous;
    struct cold_file *idle_next;
};

struct cold_files {
    char *directory; /* For messages */
    int directory_fd;
    bool accepts_damage; /* See cold_options */
    _Atomic bool direct; /* Open with O_DIRECT */
    _Atomic uint64_t bytes;
    _Atomic uint64_t count;
    _Atomic uint64_t dropped_bytes; /* Of deleted segments whose space is not free yet */

    pthread_mutex_t lock;     /* Guards all below, and the fields of every cold_file */
    struct cold_file **items; /* By ascending id */
    size_t n;
    size_t capacity;
    struct cold_file *idle_first;
    struct cold_file *idle_last;
    size_t n_idle;
    struct cold_file *removable;
};

/* Creates the directory if it is absent. Checks the known segments, and cuts them to their sizes.
 * Deletes unknown segment files. `known` and the errors are those of cold_open. */
int cold_files_open(struct cold_files *files, const struct cold_options *options,
                    const struct cold_known *known, size_t n_known, char *error_text,
                    size_t error_text_size);
/* Mover. See cold_tidy. Leaves the file `active` alone, which may be NULL. */
int cold_files_tidy(struct cold_files *files, const struct cold_file *active, char *error_text,
                    size_t error_text_size);
/* For cold_files_open. Adds a known segment, whose id must be above all others. */
int cold_files_add(struct cold_files *files, uint64_t id, uint64_t bytes);
bool cold_files_has(const struct cold_files *files, uint64_t id);
/* Every acquired file must have been released. */
void cold_files_close(struct cold_files *files);

/* Mover. Creates an empty segment file and opens it for writing. Its id must be above all others.
 * The caller owns *ret_fd. The directory entry is not yet durable. TIERS_ACCESS, TIERS_NO_SPACE,
 * TIERS_NO_MEMORY, TIERS_IO. */
int cold_files_create(struct cold_files *files, uint64_t id, struct cold_file **ret_file,
                      int *ret_fd);
/* Mover. Call it when the segment is durable up to `bytes`. */
void cold_files_publish(struct cold_files *files, struct cold_file *file, uint64_t bytes);
/* Mover. Removes the segment from the registry and unlinks its file. Frees the space at once. If
 * the file still has readers, the first cold_files_sweep after them does. False: no such
 * segment. */
bool cold_files_delete(struct cold_files *files, uint64_t id);
/* Mover. Puts a segment of `bytes` in the place of this one, which counts as deleted. Both have the same
 * file. Its tail goes when the last user of the old one has left. */
void cold_files_shorten(struct cold_files *files, uint64_t id, uint64_t bytes);
/* Mover. Frees the space of deleted segments that have no reader any more. */
void cold_files_sweep(struct cold_files *files);
/* Mover. Whether the segment of an acquired file has been deleted. */
bool cold_files_deleted(struct cold_files *files, const struct cold_file *file);
/* Any thread. The lowest id above `id` of a segment with a durable size, except `but`; 0: none. */
uint64_t cold_files_after(struct cold_files *files, uint64_t id, uint64_t but);
/* Mover. If another file of full size has taken the name of this acquired one, all its users read that from now on. */
void cold_files_follow(struct cold_files *files, const struct cold_file *file);
/* Mover. Cuts off the bytes beyond the durable size. */
void cold_files_cut(struct cold_files *files, const struct cold_file *file);

/* Any thread. Returns the file, open for reading (file->fd) until its release, and its durable
 * size. TIERS_STALE: no such segment. TIERS_NO_MEMORY: out of descriptors. TIERS_CORRUPT: the file
 * is missing. */
int cold_files_acquire(struct cold_files *files, uint64_t id, struct cold_file **ret_file,
                       uint64_t *ret_bytes);
void cold_files_release(struct cold_files *files, struct cold_file *file);

/* Any thread. Whether the segment's file is open and its dictionary is known. Also true if there is no such
 * segment. */
bool cold_files_is_open(struct cold_files *files, uint64_t id, uint32_t *ret_dictionary);
void cold_files_dictionary_note(struct cold_files *files, struct cold_file *file,
                                uint32_t dictionary);

/* Any thread. Call it when an operation on `fd` has returned EINVAL: some file systems refuse
 * O_DIRECT that way. Turns it off for `fd` and for files opened later. Then repeat the
 * operation. */
void cold_files_refuse_direct(struct cold_files *files, int fd);
/* Any thread. Reads whole blocks of an acquired file, and waits for them. TIERS_CORRUPT: it ends before them. */
int cold_files_read(struct cold_files *files, const struct cold_file *file, void *bytes,
                    size_t n_bytes, uint64_t offset);

#endif
