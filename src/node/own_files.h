/* What a node makes in its two directories, and how it removes that and nothing else.
 *
 * A state's folder is the node's if its owner (owner.h) names the node and the folder's number. Within the node's
 * folders only files with the names that it gives are removed. A folder that still has other files stays.
 *
 * `parent` is DIR/state or COLD_DIR. Unless marked otherwise, functions return 0, or -1 with one sentence in the
 * error text. Any thread; blocks. */
#ifndef TIERKV_NODE_OWN_FILES_H
#define TIERKV_NODE_OWN_FILES_H

#include <stddef.h>
#include <stdint.h>

/* For base/named_files.h. */
#define SEGMENT_NAMES "[0-9a-f]{16}\\.seg"

struct own_files {
    uint64_t id; /* Of the owner; 0: none yet */
    char *error_text;
    size_t error_text_size;
};

/* 1 if the state's folder is absent or holds nothing, 0 if not, or -1. */
int own_state_is_free(const struct own_files *own, const char *parent, uint64_t state);
/* 1 if the state's folder names this owner, 0 if not, or -1. */
int own_state_is_marked(const struct own_files *own, const char *parent, uint64_t state);
/* Gives the state's folder, which exists, this owner. */
int own_state_mark(const struct own_files *own, const char *parent, uint64_t state);
/* The caller knows that the folder is the node's. */
int own_state_remove(const struct own_files *own, const char *parent, uint64_t state);
/* Removes the folders that name this owner, except that of the state `kept`. */
int own_states_remove(const struct own_files *own, const char *parent, uint64_t kept);
/* The marked state that a transfer can resume. 0: none. */
uint64_t own_state_unfinished(const struct own_files *own, const char *parent);
/* The number of states, of any owner, that have an index or cold segments; or -1. *ret_state is one of them. */
int own_states_count(const struct own_files *own, const char *parent, uint64_t *ret_state);

/* The number of files of the history, or -1. */
int own_history_count(const struct own_files *own, const char *history);
int own_history_remove(const struct own_files *own, const char *history);
/* Durably moves the states that have data, of any owner, and then the history into the new folder `to`. */
int own_cold_move(const struct own_files *own, const char *cold_directory, const char *to);
/* Removes the log, and then the identity, from the data directory. */
int own_identity_remove(const struct own_files *own, const char *directory);
/* See named_files_remove. */
int own_files_remove(const struct own_files *own, const char *folder, const char *names);

#endif
