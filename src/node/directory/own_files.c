/* Finds, moves and removes the files that a node has created, and leaves the operator's files
 * alone. Files are recognised by name. A "state" is one copy of the node's data, in a folder whose
 * name is a number. Such a folder is recognised by its owner file (owner.h), which holds the node's
 * ID. */
#include "node/directory/own_files.h"

#include "base/file.h"
#include "base/named_files.h"
#include "history/folder.h"
#include "log/files.h"
#include "node/directory/owner.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define WARM_NAMES                                                                                 \
    "(data|lock|new)\\.mdb|LOCK|probe|vital|filter\\.[0-9]+|(heat|in_use|progress)(\\.new)?|\\."   \
    "store"
#define STATE_NAMES OWN_SEGMENT_NAMES "|\\.probe|\\.store|(manifest|damaged)(\\.new)?"

int own_explain(const struct own_files *own, const char *action, const char *path)
{
    return file_explain(action, path, own->error_text, own->error_text_size);
}

static int files_count(const struct own_files *own, const char *folder, const char *names)
{
    const int n = named_files_count(folder, names);
    if (n < 0) {
        return own_explain(own, "read", folder);
    }
    return n;
}

int own_files_remove(const struct own_files *own, const char *folder, const char *names)
{
    if (named_files_remove(folder, names) != 0) {
        return own_explain(own, "remove files in", folder);
    }
    return 0;
}

static int below_remove(const struct own_files *own, const char *parent, const char *folder,
                        const char *names)
{
    char path[PATH_MAX];
    snprintf(path, sizeof(path), "%s/%s", parent, folder);
    return own_files_remove(own, path, names);
}

/* ---- Finding, marking and removing the folders of states ---- */

static const char *state_path(const char *parent, uint64_t state, const char *below,
                              char ret_path[PATH_MAX])
{
    snprintf(ret_path, PATH_MAX, "%s/%" PRIu64 "%s", parent, state, below);
    return ret_path;
}

int own_state_is_free(const struct own_files *own, const char *parent, uint64_t state)
{
    char path[PATH_MAX];
    struct stat status;
    if (lstat(state_path(parent, state, "", path), &status) != 0) {
        if (errno == ENOENT) {
            return 1;
        }
        return own_explain(own, "look for", path);
    }
    int all = INT_MAX;
    if (S_ISDIR(status.st_mode)) {
        all = files_count(own, path, ".*");
    }
    if (all < 0) {
        return -1;
    }
    return all == named_files_count(path, OWNER_NAMES);
}

int own_state_is_marked(const struct own_files *own, const char *parent, uint64_t state)
{
    char path[PATH_MAX];
    struct owner owner;
    if (owner_read(state_path(parent, state, "", path), &owner) != 0) {
        if (errno == EACCES) {
            return 0;
        }
        return own_explain(own, "read the owner of", path);
    }
    return owner.id != 0 && owner.id == own->id && owner.state == state;
}

int own_state_mark(const struct own_files *own, const char *parent, uint64_t state)
{
    char path[PATH_MAX];
    const struct owner owner = {.id = own->id, .state = state};
    if (owner_write(state_path(parent, state, "", path), &owner) != 0) {
        return own_explain(own, "write to", path);
    }
    return 0;
}

/* Removes the files of a state. The owner file goes last, so that after a crash the next start
 * still recognises the folder and finishes the removal. */
int own_state_remove(const struct own_files *own, const char *parent, uint64_t state)
{
    char path[PATH_MAX];
    if (own_files_remove(own, state_path(parent, state, "/warm", path), WARM_NAMES) != 0) {
        return -1;
    }
    if (own_files_remove(own, state_path(parent, state, "", path), STATE_NAMES) != 0) {
        return -1;
    }
    return own_files_remove(own, path, OWNER_NAMES);
}

/* Reads up to the next directory entry whose name is a number, and returns that number. Returns 0
 * at the end, where errno is 0 unless readdir has failed. */
static uint64_t state_next(DIR *parent)
{
    const struct dirent *entry;
    while ((errno = 0, entry = readdir(parent)) != NULL) {
        const char *name = entry->d_name;
        const size_t digits = strspn(name, "0123456789");
        if (digits > 0 && digits < 20 && name[0] != '0' && name[digits] == '\0') {
            return strtoull(name, NULL, 10);
        }
    }
    return 0;
}

/* Calls `visit` for each state number in `parent`, except `but`. Returns the sum of the results, or
 * -1 at the first failure. *ret_state receives the last state with a positive result. */
static int states_visit(const struct own_files *own, const char *parent, uint64_t but,
                        int (*visit)(const struct own_files *, const char *parent, uint64_t state),
                        uint64_t *ret_state)
{
    DIR *stream = opendir(parent);
    if (stream == NULL) {
        if (errno == ENOENT) {
            return 0;
        }
        return own_explain(own, "read", parent);
    }
    int n = 0;
    for (uint64_t state; (state = state_next(stream)) != 0;) {
        if (state == but) {
            continue;
        }
        const int result = visit(own, parent, state);
        if (result < 0) {
            n = -1;
            goto done;
        }
        if (result > 0 && ret_state != NULL) {
            *ret_state = state;
        }
        n += result;
    }
    if (errno != 0) {
        n = own_explain(own, "read", parent);
    }

done:
    closedir(stream);
    return n;
}

static int marked_remove(const struct own_files *own, const char *parent, uint64_t state)
{
    const int is_marked = own_state_is_marked(own, parent, state);
    if (is_marked <= 0) {
        return is_marked;
    }
    return own_state_remove(own, parent, state);
}

int own_states_remove(const struct own_files *own, const char *parent, uint64_t kept)
{
    return states_visit(own, parent, kept, marked_remove, NULL);
}

int own_states_others(const struct own_files *own, const char *parent, uint64_t kept)
{
    return states_visit(own, parent, kept, own_state_is_marked, NULL);
}

static int is_unfinished(const struct own_files *own, const char *parent, uint64_t state)
{
    char path[PATH_MAX];
    return named_files_count(state_path(parent, state, "/warm", path), "progress") > 0 &&
           own_state_is_marked(own, parent, state) > 0;
}

uint64_t own_state_unfinished(const struct own_files *own, const char *parent)
{
    uint64_t state = 0;
    return states_visit(own, parent, 0, is_unfinished, &state) == 1 ? state : 0;
}

/* Returns 1 if the state's folder holds a warm tier or cold segments, 0 if not, or -1 on error. A
 * folder without read permission belongs to the operator, and gives 0. */
static int has_data(const struct own_files *own, const char *parent, uint64_t state)
{
    char path[PATH_MAX];
    const int n = named_files_count(state_path(parent, state, "", path), "warm|" OWN_SEGMENT_NAMES);
    if (n >= 0) {
        return n > 0;
    }
    if (errno == EACCES) {
        return 0;
    }
    return own_explain(own, "read", path);
}

int own_states_count(const struct own_files *own, const char *parent, uint64_t *ret_state)
{
    *ret_state = 0;
    return states_visit(own, parent, 0, has_data, ret_state);
}

/* ---- Handling the files of the history, the Raft log and the node's identity ---- */

int own_history_count(const struct own_files *own, const char *history)
{
    return files_count(own, history, HISTORY_VOLUME_NAMES);
}

int own_history_remove(const struct own_files *own, const char *history)
{
    errno = -history_folder_remove(history);
    if (errno != 0) {
        return own_explain(own, "remove files in", history);
    }
    return 0;
}

/* Moves the entry `name` from the folder `from` to the folder `to`, and syncs both. A missing entry
 * is no error. */
static int move(const struct own_files *own, const char *from, const char *to, const char *name)
{
    char path[PATH_MAX], new_path[PATH_MAX];
    snprintf(path, sizeof(path), "%s/%s", from, name);
    snprintf(new_path, sizeof(new_path), "%s/%s", to, name);
    if (file_rename(AT_FDCWD, path, new_path) != 0 && errno != ENOENT) {
        return own_explain(own, "move", path);
    }
    if (file_path_sync(to) != 0 || file_path_sync(from) != 0) {
        return own_explain(own, "move", path);
    }
    return 0;
}

/* Moves the states that `chooses` counts, except `kept`, into the folder `to`. */
static int states_move(const struct own_files *own, const char *parent, uint64_t kept,
                       int (*chooses)(const struct own_files *, const char *parent, uint64_t state),
                       const char *to)
{
    uint64_t state = 0;
    int n;
    while ((n = states_visit(own, parent, kept, chooses, &state)) > 0) {
        char name[24];
        snprintf(name, sizeof(name), "%" PRIu64, state);
        if (move(own, parent, to, name) != 0) {
            return -1;
        }
    }
    return n;
}

int own_states_move(const struct own_files *own, const char *parent, uint64_t kept, const char *to)
{
    return states_move(own, parent, kept, own_state_is_marked, to);
}

int own_history_move(const struct own_files *own, const char *cold_directory, const char *to)
{
    return move(own, cold_directory, to, "history");
}

/* Moves the states from the cold directory to the folder `to`, and then the history (the earlier
 * versions of keys). The history goes last because it holds the cluster's ID. After a crash, the
 * next start needs that ID to finish the move. */
int own_cold_move(const struct own_files *own, const char *cold_directory, const char *to)
{
    if (file_folder_make(AT_FDCWD, to, 0700) != 0) {
        return own_explain(own, "make", to);
    }
    if (states_move(own, cold_directory, 0, has_data, to) != 0) {
        return -1;
    }
    return own_history_move(own, cold_directory, to);
}

int own_identity_remove(const struct own_files *own, const char *directory)
{
    if (below_remove(own, directory, "log", LOG_FILE_NAMES) != 0) {
        return -1;
    }
    if (below_remove(own, directory, "log.new", LOG_FILE_NAMES) != 0) {
        return -1;
    }
    if (below_remove(own, directory, "raft", LOG_FORMER_FILE_NAMES) != 0) {
        return -1;
    }
    return own_files_remove(own, directory, "node(\\.new)?");
}
