/* The steps of opening a data directory (datadir.h), which datadir.c shares with data_loss.c.
 * Unless its comment says otherwise, a step returns 0, or -1 after it has set the error text.
 */
#ifndef TIERKV_NODE_DIRECTORY_DATADIR_PRIVATE_H
#define TIERKV_NODE_DIRECTORY_DATADIR_PRIVATE_H

#include "node/directory/datadir.h"
#include "node/directory/directory_pairing.h"
#include "node/directory/own_files.h"

/* The context of one operation on the directories. When opening, `datadir` is filled step by step.
 */
struct datadir_opening {
    struct datadir datadir;
    /* The owner ID of this node's folders, and the caller's buffer for the error text. */
    struct own_files own;
    struct directory_pairing pairing;
    bool is_forced; /* The node is about to form a new cluster */
};

/* Creates the directory if it does not exist. */
int datadir_directory_make(const struct datadir_opening *opening, const char *path);
/* Returns 1 if the path exists, 0 if it does not, or -1 after setting the error text. */
int datadir_exists(const struct datadir_opening *opening, const char *path);
/* Locks the file "lock" in the directory. Closing *ret_fd releases the lock. It is -1 after a
 * failure. */
int datadir_lock_take(const struct datadir_opening *opening, const char *directory, int *ret_fd);
/* Reads the number of the live state and the format version from the file CURRENT. */
int datadir_current_read(struct datadir_opening *opening);
/* Sets the owner ID that marks this node's directories: `id`, or a new random ID if `id` is 0. */
void datadir_owner_choose(struct datadir_opening *opening, uint64_t id);
/* Sets the paths of the live state, whose number must be known. */
int datadir_live_paths_make(struct datadir_opening *opening);
/* Creates an empty state with the first free number from `state` on, and makes it the live one. */
int datadir_state_create(struct datadir_opening *opening, uint64_t state);
/* Removes the node's states from both directories, except number `kept`. */
int datadir_remove_other_states(const struct datadir_opening *opening, uint64_t kept);
/* Checks that the cold directory belongs to the live state, and is from the same time. Returns the
 * same codes as directory_pairing_check. */
int datadir_cold_directory_check(const struct datadir_opening *opening);
/* Initialises `opening` and builds its paths. The caller must call datadir_close(), even
 * after a failure. */
int datadir_opening_begin(struct datadir_opening *opening, const char *directory,
                          const char *cold_directory, char *error_text, size_t error_text_size);
/* Fails if the data directory and the cold directory are the same directory. */
int datadir_check_distinct(const struct datadir_opening *opening);
/* Creates and locks both directories, and reads their owner files. */
int datadir_directories_lock(struct datadir_opening *opening);

#endif
