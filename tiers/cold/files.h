/* The registry of the cold tier's segment files: their names, sizes and descriptors.
 *
 * Names and sizes of all segments are in memory, at some 100 bytes each. Descriptors for reading
 * are opened on demand; at most COLD_DESCRIPTORS_MAX unused ones stay open. One lock guards the
 * registry. While it is held, no other lock is taken and no I/O is done.
 *
 * Only the *mover*, the engine's background thread, creates, publishes and deletes files. Any
 * thread may acquire and release them.
 */
#ifndef TIERS_COLD_FILES_H
#define TIERS_COLD_FILES_H

#include "cold/cold.h"
#include "cold/header.h"

#include <pthread.h>
#include <stdatomic.h>
#include <sys/queue.h>

#define COLD_DESCRIPTORS_MAX 256

struct cold_file {
    uint64_t id;
    uint64_t bytes; /* Durable size; 0 until the first sync of a new segment */
    unsigned users; /* Number of acquires without a release yet */
    int fd;         /* Descriptor for reading, or -1 if it is not open */
    bool deleted;   /* The file has left the registry. The mover frees it after its last user */
    /* The segment was truncated, so a reader may still hold a location beyond its end. This field
     * never changes. */
    bool shortened;
    /* Valid if `deleted`: how many bytes at the start of the file stay on disk. It is 0 if the
     * whole segment was deleted. Truncating a segment also marks its struct as deleted, and
     * registers a new struct; this field then has the new size. */
    uint64_t kept_bytes;
    bool dictionary_known;
    uint32_t dictionary; /* Id of the segment's dictionary if dictionary_known; 0: none */
    int cut_fd; /* Descriptor with which the mover truncates a deleted or shortened file, or -1 */

    /* A file without users is in the list `idle` if it is open, or in `removable` if deleted. */
    TAILQ_ENTRY(cold_file) in_idle;
    struct cold_file *next_removable;
};

struct cold_files {
    char *directory; /* Path of the directory */
    int directory_fd;
    bool accepts_damage; /* Missing or damaged segments are tolerated: see cold_options */
    _Atomic bool direct; /* Open with O_DIRECT */
    _Atomic uint64_t bytes;
    _Atomic uint64_t count;
    _Atomic uint64_t dropped_bytes; /* Bytes of deleted segments whose space is not free yet */

    pthread_mutex_t lock;     /* Guards all below, and the fields of every cold_file */
    struct cold_file **items; /* All segments, sorted by ascending id */
    size_t n;
    size_t capacity;
    TAILQ_HEAD(cold_idle_files, cold_file) idle; /* Least recently used first */
    size_t n_idle;
    struct cold_file *removable;
};

/* Opens the registry, and creates the directory if it is absent. Checks the known segments, and
 * truncates them to their recorded sizes. Deletes unknown segment files. `known` and the errors are
 * as for cold_open. */
[[nodiscard]] int cold_files_open(struct cold_files *files, const struct cold_options *options,
                                  const struct cold_known *known, size_t n_known, char *error_text,
                                  size_t error_text_size);
/* Truncates the known segments to their durable sizes, and deletes unknown segment files. Skips
 * `active`, which may be NULL. Only the mover may call this. */
[[nodiscard]] int cold_files_tidy(struct cold_files *files, const struct cold_file *active,
                                  char *error_text, size_t error_text_size);
/* Adds an existing segment to the registry during cold_files_open. Its id must be above all others.
 */
[[nodiscard]] int cold_files_add(struct cold_files *files, uint64_t id, uint64_t bytes);
bool cold_files_has(const struct cold_files *files, uint64_t id);
/* Closes all files, and frees the registry. Every acquired file must have been released. */
void cold_files_close(struct cold_files *files);

/* Creates an empty segment file, and opens it for writing. Its id must be above all others. The
 * caller owns *ret_fd. The directory entry is not yet durable. Only the mover may call this.
 * Errors: TIERS_ACCESS, TIERS_NO_SPACE, TIERS_NO_MEMORY, TIERS_IO. */
[[nodiscard]] int cold_files_create(struct cold_files *files, uint64_t id,
                                    struct cold_file **ret_file, int *ret_fd);
/* Records that the segment is durable up to `bytes`, so that readers may read that far. Only the
 * mover may call this. */
void cold_files_publish(struct cold_files *files, struct cold_file *file, uint64_t bytes);
/* Removes the segment from the registry, and unlinks its file. Frees the space at once, or in the
 * first cold_files_sweep after the last reader has left. Returns false if there is no such segment.
 * Only the mover may call this. */
bool cold_files_delete(struct cold_files *files, uint64_t id);
/* Shortens a segment to `bytes`. A new cold_file for the same file replaces the old one, which is
 * marked as deleted. The file is truncated once the old cold_file has no user left. Only the mover
 * may call this. */
void cold_files_shorten(struct cold_files *files, uint64_t id, uint64_t bytes);
/* Frees the space of deleted segments that have no reader any more. Only the mover may call this.
 */
void cold_files_sweep(struct cold_files *files);
/* Returns true if the segment of an acquired file has been deleted. Only the mover may call this.
 */
bool cold_files_deleted(struct cold_files *files, const struct cold_file *file);
/* Returns the lowest id above `id` among the segments that have durable bytes, or 0 if there is
 * none. Skips the segment `but`. Any thread may call this. */
uint64_t cold_files_after(struct cold_files *files, uint64_t id, uint64_t but);
/* Reopens an acquired file if another file of full size has replaced it under its name. All users
 * then read the new file. Only the mover may call this. */
void cold_files_follow(struct cold_files *files, const struct cold_file *file);
/* Truncates the file to its durable size. Only the mover may call this. */
void cold_files_cut(struct cold_files *files, const struct cold_file *file);

/* Gets a segment's file and its durable size. file->fd is open for reading until
 * cold_files_release. Any thread may call this. Errors include TIERS_STALE (no such segment),
 * TIERS_NO_MEMORY (out of descriptors) and TIERS_CORRUPT (the file is missing). */
[[nodiscard]] int cold_files_acquire(struct cold_files *files, uint64_t id,
                                     struct cold_file **ret_file, uint64_t *ret_bytes);
void cold_files_release(struct cold_files *files, struct cold_file *file);

/* Returns true if the segment's file is open and the id of its dictionary is known, or if there is
 * no such segment. Any thread may call this. */
bool cold_files_is_open(struct cold_files *files, uint64_t id, uint32_t *ret_dictionary);
void cold_files_dictionary_note(struct cold_files *files, struct cold_file *file,
                                uint32_t dictionary);

/* Turns O_DIRECT off for `fd`, and for files opened later. Call it when an operation on `fd` has
 * returned EINVAL, which is how some file systems refuse O_DIRECT. Then retry the operation. Any
 * thread may call this. */
void cold_files_refuse_direct(struct cold_files *files, int fd);
/* Reads whole blocks of an acquired file, and waits for them. Returns TIERS_CORRUPT if the file is
 * too short. Any thread may call this. */
[[nodiscard]] int cold_files_read(struct cold_files *files, const struct cold_file *file,
                                  void *bytes, size_t n_bytes, uint64_t offset);

/* Opens a segment's file anew, without O_DIRECT. Returns what file_open returns. */
[[nodiscard]] int cold_files_descriptor(const struct cold_files *files, uint64_t id, int flags);

#endif
