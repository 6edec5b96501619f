/* Recognises the files that a node has created in its data directory and cold directory, and
 * removes only those.
 *
 * Each state (a copy of the node's data) has a numbered folder in `parent`, which is DIR/state or
 * COLD_DIR. The folder is *marked* as the node's if its owner file (owner.h) has the node's ID and
 * the folder's number. Even there, only files with names that the node uses are removed. A folder
 * that still has other files stays.
 *
 * Unless stated otherwise, functions return 0, or -1 with a message in own->error_text. They block,
 * and any thread may call them.
 */
#ifndef TIERKV_NODE_DIRECTORY_OWN_FILES_H
#define TIERKV_NODE_DIRECTORY_OWN_FILES_H

#include "base/error_text.h"

#include <stddef.h>
#include <stdint.h>

/* Regular expression for the names of the cold tier's data files (segments), for use with
 * base/named_files.h. */
#define OWN_SEGMENT_NAMES "[0-9a-f]{16}\\.seg"

struct own_files {
    /* The random ID that marks folders as this node's in their owner files; 0 if there is none yet.
     */
    uint64_t id;
    char *error_text;
    size_t error_text_size;
};

/* Sets the error text like printf(), and returns -1. */
#define own_fail(own, ...) error_text_print((own)->error_text, (own)->error_text_size, __VA_ARGS__)
/* Sets the error text like file_explain(), and returns -1. */
int own_explain(const struct own_files *own, const char *action, const char *path);

/* Returns 1 if the state's folder is absent, or is empty except for an owner file. Returns 0
 * otherwise, or -1 on error. */
int own_state_is_free(const struct own_files *own, const char *parent, uint64_t state);
/* Returns 1 if the state's folder is marked as this node's, 0 if not, or -1 on error. */
int own_state_is_marked(const struct own_files *own, const char *parent, uint64_t state);
/* Marks the state's folder as this node's, by writing its owner file. The folder must exist. */
int own_state_mark(const struct own_files *own, const char *parent, uint64_t state);
/* Removes a state's files without checking its owner. The caller must know that the folder is this
 * node's. */
int own_state_remove(const struct own_files *own, const char *parent, uint64_t state);
/* Removes all states in `parent` that are marked as this node's, except the state `kept`. */
int own_states_remove(const struct own_files *own, const char *parent, uint64_t kept);
/* Counts the states that own_states_remove would remove. Returns the count, or -1 on error. */
int own_states_others(const struct own_files *own, const char *parent, uint64_t kept);
/* Durably moves these states into the existing folder `to`, instead of removing them. */
int own_states_move(const struct own_files *own, const char *parent, uint64_t kept, const char *to);
/* Finds a state that this node has only partly received from another member, and whose transfer can
 * resume. Returns its number, or 0 unless there is exactly one such state. */
uint64_t own_state_unfinished(const struct own_files *own, const char *parent);
/* Counts the states in `parent` that hold data of the warm or the cold tier, whichever node owns
 * them. Returns the count, or -1 on error. *ret_state receives the number of one such state. */
int own_states_count(const struct own_files *own, const char *parent, uint64_t *ret_state);

/* Returns the number of the history's data files in the folder `history`, or -1 on error. */
int own_history_count(const struct own_files *own, const char *history);
int own_history_remove(const struct own_files *own, const char *history);
/* Durably moves the history from `cold_directory` into the existing folder `to`. */
int own_history_move(const struct own_files *own, const char *cold_directory, const char *to);
/* Durably moves data from `cold_directory` into the new folder `to`. First moves all states that
 * have data, whichever node owns them, and then the history (the earlier versions of keys). */
int own_cold_move(const struct own_files *own, const char *cold_directory, const char *to);
/* Removes the Raft log, and then the node's identity file, from the data directory. */
int own_identity_remove(const struct own_files *own, const char *directory);
/* Removes the files in `folder` whose names match the regular expression `names`: see
 * named_files_remove. */
int own_files_remove(const struct own_files *own, const char *folder, const char *names);

#endif
