/* Opens a node's data directory, and creates, replaces and removes the states in it. A "state" is a
 * numbered copy of the node's data, and the node runs on the "live" one. An "owner file" (owner.h)
 * in a folder holds a random ID that marks the folder as this node's. datadir.h shows the layout.
 *
 * The main thread opens the directory at each start:
 *
 * - It creates and locks the data directory and the cold directory.
 * - If state/CURRENT exists, it checks that the two directories belong together
 *   (directory_pairing.h). Only then does it remove leftover states.
 * - Otherwise it creates the first state. CURRENT is written last, by a rename, so the layout is
 *   complete whenever CURRENT exists. The next start simply repeats an interrupted one.
 *
 * An existing state needs its own cold directory. The start fails if that directory is empty or
 * missing, for example because a disk is not mounted. Likewise, a new state needs an empty cold
 * directory.
 */
#include "node/directory/datadir.h"

#include "base/cluster_version_table.h"
#include "base/disk.h"
#include "base/file.h"
#include "base/named_files.h"
#include "base/number.h"
#include "cluster/replica/replica.h"
#include "node/directory/datadir_private.h"
#include "node/directory/directory_pairing.h"
#include "node/directory/set_aside.h"
#include "runtime/log.h"

#include <assert.h>
#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define CURRENT_MAGIC "tierkv-state "
/* Format versions of the file CURRENT. Version 1 has the state's number once, and version 2 twice.
 * Later versions also repeat the version at the end. datadir_upgrade keeps the version one above
 * the cluster version. */
#define CURRENT_VERSION_MIN (CLUSTER_VERSION_OF_FILE_FORMATS + 1) /* The lowest that is written */
#define CURRENT_VERSION_NEW (CLUSTER_VERSION_OLDEST + 1)
#define CURRENT_VERSION_MAX (CLUSTER_VERSION_NOW + 1)

#define CURRENT_NAMES "CURRENT(\\.new)?"

/* If less disk space than this is free when the node starts, it deletes a state that it had only
 * partly received from another member. */
#define START_BYTES (64u << 20)

/* Formats a path, which the caller must free(). If out of memory, sets the error text and returns
 * NULL. */
__attribute__((format(printf, 2, 3))) static char *path_make(const struct datadir_opening *opening,
                                                             const char *format, ...)
{
    char *path = NULL;
    va_list arguments;
    va_start(arguments, format);
    int n = vasprintf(&path, format, arguments);
    va_end(arguments);
    if (n >= 0) {
        return path;
    }
    own_fail(&opening->own, "out of memory");
    return NULL;
}

/* ---- Creating and locking directories ---- */

int datadir_directory_make(const struct datadir_opening *opening, const char *path)
{
    if (file_folder_make(AT_FDCWD, path, 0700) == 0) {
        if (file_parent_sync(path) != 0) {
            return own_explain(&opening->own, "sync the directory above", path);
        }
        return 0;
    }
    if (errno != EEXIST) {
        return own_explain(&opening->own, "create the directory", path);
    }
    struct stat status;
    if (stat(path, &status) != 0) {
        return own_explain(&opening->own, "open", path);
    }
    if (!S_ISDIR(status.st_mode)) {
        return own_fail(&opening->own, "%s is not a directory", path);
    }
    return 0;
}

int datadir_exists(const struct datadir_opening *opening, const char *path)
{
    return file_exists(path, opening->own.error_text, opening->own.error_text_size);
}

int datadir_lock_take(const struct datadir_opening *opening, const char *directory, int *ret_fd)
{
    const struct file_path path = file_path_of("%s/lock", directory);
    *ret_fd = file_open(AT_FDCWD, path.text, O_RDWR | O_CREAT | O_NOFOLLOW, 0600);
    if (*ret_fd < 0) {
        return own_explain(&opening->own, "write to", path.text);
    }
    if (flock(*ret_fd, LOCK_EX | LOCK_NB) == 0) {
        return 0;
    }
    (void)file_close(*ret_fd, -1);
    *ret_fd = -1;
    if (errno == EWOULDBLOCK) {
        return own_fail(&opening->own, "%s is in use by another process (it holds %s)", directory,
                        path.text);
    }
    return own_explain(&opening->own, "lock", path.text);
}

/* ---- Reading and writing the file CURRENT, which names the live state ---- */

/* Reads decimal digits and the newline after them. Returns false if there is anything else. */
static bool number_read(const char **at, uint64_t *ret_number)
{
    char *end;
    errno = 0;
    uint64_t number = strtoull(*at, &end, 10);
    if (!isdigit((unsigned char)**at) || errno != 0 || *end != '\n') {
        return false;
    }
    *at = end + 1;
    *ret_number = number;
    return true;
}

static int current_parse(struct datadir_opening *opening, const char *text)
{
    uint64_t version;
    const char *at = text + sizeof(CURRENT_MAGIC) - 1;
    if (strncmp(text, CURRENT_MAGIC, sizeof(CURRENT_MAGIC) - 1) != 0 ||
        !number_read(&at, &version)) {
        return own_fail(&opening->own, "%s is damaged", opening->datadir.current_path);
    }
    if (version == 0 || version > CURRENT_VERSION_MAX) {
        return own_fail(&opening->own,
                        "%s has format version %" PRIu64 ", which this program does not know",
                        opening->datadir.current_path, version);
    }
    uint64_t state;
    uint64_t again;
    opening->datadir.version = (unsigned)version;
    if (!number_read(&at, &state) || state == 0 ||
        (version > 1 && (!number_read(&at, &again) || again != state)) ||
        (version > 2 && (!number_read(&at, &again) || again != version)) || *at != '\0') {
        return own_fail(&opening->own, "%s is damaged", opening->datadir.current_path);
    }
    opening->datadir.state = state;
    return 0;
}

int datadir_current_read(struct datadir_opening *opening)
{
    char text[128];
    if (file_load(AT_FDCWD, opening->datadir.current_path, text, sizeof(text)) < 0) {
        return own_explain(&opening->own, "read", opening->datadir.current_path);
    }
    return current_parse(opening, text);
}

static int current_write(const struct datadir *datadir, uint64_t state, char *error_text,
                         size_t error_text_size)
{
    char path[PATH_MAX], text[128];
    snprintf(path, sizeof(path), "%s/CURRENT", datadir->state_directory);
    const unsigned version = number_max(datadir->version, CURRENT_VERSION_MIN);
    const int n = snprintf(text, sizeof(text), CURRENT_MAGIC "%u\n%" PRIu64 "\n%" PRIu64 "\n%u\n",
                           version, state, state, version);
    if (file_replace(path, text, (size_t)n) != 0) {
        return file_explain("write", path, error_text, error_text_size);
    }
    return 0;
}

/* ---- Writing the files that mark folders as this node's ---- */

static int owner_put(const struct own_files *own, const char *directory, const struct owner *owner)
{
    if (owner_write(directory, owner) != 0) {
        return own_explain(own, "write to", directory);
    }
    return 0;
}

static uint64_t random_id(void)
{
    uint64_t id = 0;
    while (getrandom(&id, sizeof(id), 0) != sizeof(id) || id == 0) {
    }
    return id;
}

void datadir_owner_choose(struct datadir_opening *opening, uint64_t id)
{
    if (id == 0) {
        id = random_id();
    }
    opening->own.id = opening->datadir.owner_id = id;
}

/* Writes a new "start ID" to the owner files of the data directory and the cold directory. This
 * random number shows that the two were last used together. Until the cold directory has the new
 * ID, the data directory also keeps the previous ID, so the two still match after a crash. With
 * `forgets`, the member name and the cluster ID are cleared from the cold directory's owner file.
 */
static int owners_write(const struct datadir *datadir, const struct own_files *own, bool forgets)
{
    struct owner cold;
    if (owner_read(datadir->cold_directory, &cold) != 0) {
        return own_explain(own, "read the owner of", datadir->cold_directory);
    }
    struct owner owner = {.id = own->id,
                          .start = random_id(),
                          .start_before = cold.start,
                          .place = owner_place(datadir->directory)};
    if (cold.id != own->id || forgets) {
        cold = (struct owner){.id = own->id};
    }
    cold.start = owner.start;
    if (owner_put(own, datadir->directory, &owner) != 0 ||
        owner_put(own, datadir->cold_directory, &cold) != 0) {
        return -1;
    }
    owner.start_before = owner.start;
    return owner_put(own, datadir->directory, &owner);
}

/* ---- Managing the folders of the numbered states ---- */

static int state_paths_make(const struct datadir_opening *opening, uint64_t state,
                            struct replica_state_paths *ret_paths)
{
    const char *data = opening->datadir.state_directory, *cold = opening->datadir.cold_directory;
    const size_t size = sizeof(ret_paths->warm);
    if ((size_t)snprintf(ret_paths->warm, size, "%s/%" PRIu64 "/warm", data, state) >= size ||
        (size_t)snprintf(ret_paths->manifest, size, "%s/%" PRIu64 "/manifest", data, state) >=
            size ||
        (size_t)snprintf(ret_paths->cold, size, "%s/%" PRIu64, cold, state) >= size) {
        return own_fail(&opening->own, "the data directory's path is too long");
    }
    return 0;
}

int datadir_live_paths_make(struct datadir_opening *opening)
{
    return state_paths_make(opening, opening->datadir.state, &opening->datadir.live);
}

static int state_folder_make(const struct datadir_opening *opening, const char *parent,
                             uint64_t state)
{
    if (datadir_directory_make(opening, file_path_of("%s/%" PRIu64, parent, state).text) != 0) {
        return -1;
    }
    return own_state_mark(&opening->own, parent, state);
}

/* Creates the folders of a new state in the cold directory and in the data directory. Advances
 * *state to the first number that is free in both. */
static int state_begin(const struct datadir_opening *opening, uint64_t *state)
{
    const struct datadir *datadir = &opening->datadir;
    for (;; ++*state) {
        int is_free = own_state_is_free(&opening->own, datadir->state_directory, *state);
        if (is_free > 0) {
            is_free = own_state_is_free(&opening->own, datadir->cold_directory, *state);
        }
        if (is_free < 0) {
            return -1;
        }
        if (is_free > 0) {
            break;
        }
    }
    if (state_folder_make(opening, datadir->cold_directory, *state) != 0) {
        return -1;
    }
    return state_folder_make(opening, datadir->state_directory, *state);
}

int datadir_state_create(struct datadir_opening *opening, uint64_t state)
{
    struct datadir *datadir = &opening->datadir;
    datadir->state = state;
    datadir->version = CURRENT_VERSION_NEW;
    if (owners_write(datadir, &opening->own, true) != 0) {
        return -1;
    }
    if (state_begin(opening, &datadir->state) != 0) {
        return -1;
    }
    return current_write(datadir, datadir->state, opening->own.error_text,
                         opening->own.error_text_size);
}

int datadir_remove_other_states(const struct datadir_opening *opening, uint64_t kept)
{
    if (own_states_remove(&opening->own, opening->datadir.cold_directory, kept) != 0) {
        return -1;
    }
    return own_states_remove(&opening->own, opening->datadir.state_directory, kept);
}

/* ---- Opening the data directory when the node starts ---- */

/* Creates the first state of a directory without a file CURRENT. Fails if either directory already
 * holds data. */
static int first_state_create(struct datadir_opening *opening)
{
    const struct datadir *datadir = &opening->datadir;
    uint64_t state;
    int found = own_states_count(&opening->own, datadir->state_directory, &state);
    if (found > 0) {
        return own_fail(&opening->own, "%s is missing, but %s/%" PRIu64 "/warm exists",
                        opening->datadir.current_path, datadir->state_directory, state);
    }
    if (found == 0) {
        found = directory_pairing_cold_is_used(&opening->pairing);
    }
    if (found > 0) {
        char advice[2 * PATH_MAX];
        snprintf(
            advice, sizeof(advice),
            "%s has no data. Is its disk mounted? If that data is lost or given up, empty %s, too",
            datadir->directory, datadir->cold_directory);
        return directory_pairing_refuse(&opening->pairing, advice);
    }
    datadir_owner_choose(opening, 0);
    if (found < 0) {
        return -1;
    }
    if (datadir_state_create(opening, 1) != 0) {
        return -1;
    }
    return datadir_live_paths_make(opening);
}

/* Removes all states except the live one. But if an unfinished state transfer can resume, removes
 * nothing and sets datadir->next. The other states were already removed before that transfer began.
 */
static int leftovers_remove(struct datadir_opening *opening)
{
    struct datadir *datadir = &opening->datadir;
    const uint64_t next = own_state_unfinished(&opening->own, datadir->state_directory);
    struct statvfs fs;
    if (next > datadir->state &&
        own_state_is_marked(&opening->own, datadir->cold_directory, next) > 0 &&
        statvfs(datadir->directory, &fs) == 0 && disk_free_bytes(&fs) >= START_BYTES) {
        datadir->next = next;
        return 0;
    }
    return datadir_remove_other_states(opening, datadir->state);
}

int datadir_cold_directory_check(const struct datadir_opening *opening)
{
    const struct datadir *datadir = &opening->datadir;
    int checked = directory_pairing_check(&opening->pairing);
    if (checked == 0) {
        checked = set_aside_note_check(&opening->pairing);
    }
    if (checked != 0) {
        return checked;
    }
    const int has_cold = datadir_exists(opening, datadir->live.cold);
    if (has_cold == 0) {
        return own_fail(
            &opening->own,
            "%s is missing, but holds the cold values of %s: is its disk mounted? "
            "After a change of cold_dir, move the former one's files there. If they are lost, "
            "--rejoin gets all data from the other nodes%s",
            datadir->live.cold, datadir->directory,
            directory_pairing_is_one_node(&opening->pairing) ? ". " DATADIR_SNAPSHOT_ADVICE : "");
    }
    return has_cold < 0 ? DIRECTORY_PAIRING_UNREAD : 0;
}

/* Finds the live state that CURRENT names, checks its cold directory, and removes leftover states.
 */
static int state_find(struct datadir_opening *opening)
{
    struct datadir *datadir = &opening->datadir;
    if (datadir_current_read(opening) != 0 || datadir_live_paths_make(opening) != 0) {
        return -1;
    }
    datadir->sets_aside = opening->is_forced && directory_pairing_is_one_node(&opening->pairing);
    const int checked = datadir_cold_directory_check(opening);
    if (checked == DIRECTORY_PAIRING_UNREAD || (checked != 0 && !datadir->sets_aside)) {
        return -1;
    }
    datadir_owner_choose(opening, opening->pairing.owner.id);
    if (checked == 0 && named_files_count(datadir->directory, SET_ASIDE_NOTE_NAMES) > 0 &&
        own_files_remove(&opening->own, datadir->directory, SET_ASIDE_NOTE_NAMES) != 0) {
        return -1;
    }
    if (datadir->sets_aside && set_aside_folders(&opening->pairing, checked != 0) != 0) {
        return -1;
    }
    return leftovers_remove(opening);
}

int datadir_opening_begin(struct datadir_opening *opening, const char *directory,
                          const char *cold_directory, char *error_text, size_t error_text_size)
{
    struct datadir *datadir = &opening->datadir;
    const bool cold_inside = *cold_directory == '\0';
    *opening = (struct datadir_opening){
        .datadir = {.lock_fd = -1, .cold_lock_fd = -1},
        .own = {.error_text = error_text, .error_text_size = error_text_size}};
    opening->pairing = (struct directory_pairing){.datadir = datadir, .own = &opening->own};
    datadir->directory = path_make(opening, "%s", directory);
    datadir->log_path = path_make(opening, "%s/log", directory);
    datadir->former_log_path = path_make(opening, "%s/raft", directory);
    datadir->identity_path = path_make(opening, "%s/node", directory);
    datadir->state_directory = path_make(opening, "%s/state", directory);
    datadir->current_path = path_make(opening, "%s/state/CURRENT", directory);
    datadir->cold_directory = path_make(opening, "%s%s", cold_inside ? directory : cold_directory,
                                        cold_inside ? "/cold" : "");
    if (datadir->cold_directory != NULL) {
        datadir->history_path = path_make(opening, "%s/history", datadir->cold_directory);
    }
    return datadir->directory != NULL && datadir->log_path != NULL &&
                   datadir->former_log_path != NULL && datadir->identity_path != NULL &&
                   datadir->state_directory != NULL && datadir->current_path != NULL &&
                   datadir->history_path != NULL
               ? 0
               : -1;
}

int datadir_check_distinct(const struct datadir_opening *opening)
{
    const struct datadir *datadir = &opening->datadir;
    struct stat data, cold;
    if (stat(datadir->directory, &data) == 0 && stat(datadir->cold_directory, &cold) == 0 &&
        data.st_dev == cold.st_dev && data.st_ino == cold.st_ino) {
        return own_fail(&opening->own,
                        "%s is both data_dir and cold_dir: for one disk, leave cold_dir out",
                        datadir->directory);
    }
    return 0;
}

/* Creates the directory if needed, and locks it.
 *
 * If that fails and the directory has no lock file, the error text asks whether the disk is
 * mounted. A directory that a node has used has a lock file. A mount point usually belongs to root,
 * so a missing disk looks like a missing permission.
 */
static int directory_take(const struct datadir_opening *opening, const char *directory, int *ret_fd)
{
    char path[PATH_MAX];
    const bool is_cold = directory == opening->datadir.cold_directory;
    if (datadir_directory_make(opening, directory) == 0 &&
        (!is_cold || datadir_check_distinct(opening) == 0) &&
        datadir_lock_take(opening, directory, ret_fd) == 0) {
        return 0;
    }
    const int cause = errno;
    snprintf(path, sizeof(path), "%s/lock", directory);
    if (access(path, F_OK) == 0 || errno != ENOENT || cause == ENOSPC) {
        return -1;
    }
    if (is_cold && file_exists(opening->datadir.current_path, NULL, 0) > 0) {
        return own_fail(
            &opening->own,
            "%s lacks the cold values of %s, and cannot be written (%s): is its disk mounted?",
            directory, opening->datadir.directory, strerror(cause));
    }
    const size_t n = strlen(opening->own.error_text);
    snprintf(opening->own.error_text + n, opening->own.error_text_size - n,
             ". Is its disk mounted?");
    return -1;
}

int datadir_directories_lock(struct datadir_opening *opening)
{
    struct datadir *datadir = &opening->datadir;
    if (directory_take(opening, datadir->directory, &datadir->lock_fd) != 0) {
        return -1;
    }
    if (directory_take(opening, datadir->cold_directory, &datadir->cold_lock_fd) != 0) {
        return -1;
    }
    if (directory_pairing_read(&opening->pairing) != 0) {
        return -1;
    }
    if (directory_pairing_roles_check(&opening->pairing) != 0) {
        return -1;
    }
    return datadir_directory_make(opening, datadir->state_directory);
}

/* Locks both directories, and then finds the live state or creates the first one. */
static int open_directories(struct datadir_opening *opening)
{
    if (datadir_directories_lock(opening) != 0) {
        return -1;
    }
    const int has_current = datadir_exists(opening, opening->datadir.current_path);
    if (has_current < 0) {
        return -1;
    }
    if (has_current > 0) {
        return state_find(opening);
    }
    return first_state_create(opening);
}

static int open_as(const char *directory, const char *cold_directory, bool is_forced,
                   struct datadir *ret_datadir, char *error_text, size_t error_text_size)
{
    struct datadir_opening opening;
    const int result =
        datadir_opening_begin(&opening, directory, cold_directory, error_text, error_text_size);
    opening.is_forced = is_forced;
    if (result != 0 || open_directories(&opening) != 0) {
        datadir_close(&opening.datadir);
        return -1;
    }
    *ret_datadir = opening.datadir;
    return 0;
}

int datadir_open(const char *directory, const char *cold_directory, struct datadir *ret_datadir,
                 char *error_text, size_t error_text_size)
{
    return open_as(directory, cold_directory, false, ret_datadir, error_text, error_text_size);
}

int datadir_open_forced(const char *directory, const char *cold_directory,
                        struct datadir *ret_datadir, char *error_text, size_t error_text_size)
{
    return open_as(directory, cold_directory, true, ret_datadir, error_text, error_text_size);
}

/* ---- Operations on an open directory ---- */

/* Returns a context for an operation on an open directory. The context borrows the paths of
 * `datadir`, so do not close it. */
static struct datadir_opening opening_of(const struct datadir *datadir, char *error_text,
                                         size_t error_text_size)
{
    return (struct datadir_opening){.datadir = {.directory = datadir->directory,
                                                .state_directory = datadir->state_directory,
                                                .cold_directory = datadir->cold_directory},
                                    .own = {.id = datadir->owner_id,
                                            .error_text = error_text,
                                            .error_text_size = error_text_size}};
}

bool datadir_has_segments(const struct datadir *datadir)
{
    return named_files_count(datadir->live.cold, OWN_SEGMENT_NAMES) != 0;
}

/* Warns about state folders that releases 0.1 to 0.3 may have left behind. These releases removed
 * other states at each start, so only the numbers just before and after the live state can remain.
 * The folders are not removed, because they cannot be told from an operator's copy. */
static void neighbours_tell(const struct datadir *datadir)
{
    for (uint64_t state = datadir->state - 1; state <= datadir->state + 1; state += 2) {
        char warm[PATH_MAX], cold[PATH_MAX];
        snprintf(warm, sizeof(warm), "%s/%" PRIu64, datadir->state_directory, state);
        snprintf(cold, sizeof(cold), "%s/%" PRIu64, datadir->cold_directory, state);
        if (access(warm, F_OK) == 0) {
            log_warning("these folders may be left from a state transfer of an earlier version: "
                        "remove them "
                        "unless they are yours",
                        LOG_TEXT("in_data_dir", warm), LOG_TEXT("in_cold_dir", cold));
        }
    }
}

int datadir_adopt(const struct datadir *datadir, char *error_text, size_t error_text_size)
{
    const struct datadir_opening opening = opening_of(datadir, error_text, error_text_size);
    const struct own_files *own = &opening.own;
    if (own_state_is_marked(own, datadir->state_directory, datadir->state) == 0) {
        neighbours_tell(datadir);
    }
    if (owners_write(datadir, own, false) != 0) {
        return -1;
    }
    if (own_state_mark(own, datadir->cold_directory, datadir->state) != 0) {
        return -1;
    }
    return own_state_mark(own, datadir->state_directory, datadir->state);
}

int datadir_sign(const struct datadir *datadir, char *error_text, size_t error_text_size)
{
    const struct datadir_opening opening = opening_of(datadir, error_text, error_text_size);
    struct replica_stored stored;
    struct owner owner;
    if (replica_stored_read(datadir->identity_path, "", NULL, &stored, error_text,
                            error_text_size) != 0) {
        return -1;
    }
    if (stored.cluster_id == 0) {
        return DATADIR_NO_CLUSTER;
    }
    if (owner_read(datadir->cold_directory, &owner) != 0 || owner.id != datadir->owner_id) {
        return own_fail(&opening.own, "%s does not name its owner", datadir->cold_directory);
    }
    owner.cluster_id = stored.cluster_id;
    memcpy(owner.name, stored.name, sizeof(owner.name));
    return owner_put(&opening.own, datadir->cold_directory, &owner);
}

int datadir_next(struct datadir *datadir, struct replica_state_paths *ret_next, char *error_text,
                 size_t error_text_size)
{
    const struct datadir_opening opening = opening_of(datadir, error_text, error_text_size);
    datadir->next = datadir->state + 1;
    /* Mark the live state as this node's, in case a full disk prevented that at the start. An
     * unmarked state would never be removed. */
    if (own_state_is_marked(&opening.own, datadir->state_directory, datadir->state) == 0 &&
        datadir_adopt(datadir, error_text, error_text_size) != 0) {
        return -1;
    }
    if (datadir_remove_other_states(&opening, datadir->state) != 0) {
        return -1;
    }
    if (state_begin(&opening, &datadir->next) != 0) {
        return -1;
    }
    return state_paths_make(&opening, datadir->next, ret_next);
}

bool datadir_next_find(const struct datadir *datadir, struct replica_state_paths *ret_next)
{
    const struct datadir_opening opening = opening_of(datadir, NULL, 0);
    return datadir->next != 0 && state_paths_make(&opening, datadir->next, ret_next) == 0;
}

int datadir_next_commit(const struct datadir *datadir, char *error_text, size_t error_text_size)
{
    assert(datadir->next > datadir->state);
    return current_write(datadir, datadir->next, error_text, error_text_size);
}

bool datadir_is_old(const struct datadir *datadir)
{
    return datadir->version < CURRENT_VERSION_NEW;
}

bool datadir_fits_previous_release(const struct datadir *datadir)
{
    return datadir->version == CURRENT_VERSION_NEW;
}

int datadir_upgrade(struct datadir *datadir, unsigned cluster_version, char *error_text,
                    size_t error_text_size)
{
    assert(cluster_version <= CLUSTER_VERSION_NOW);
    const unsigned version = cluster_version + 1;
    if (version <= datadir->version) {
        return 0;
    }
    datadir->version = version;
    return current_write(datadir, datadir->state, error_text, error_text_size);
}

int datadir_history_remove(const struct datadir *datadir, char *error_text, size_t error_text_size)
{
    const struct datadir_opening opening = opening_of(datadir, error_text, error_text_size);
    return own_history_remove(&opening.own, datadir->history_path);
}

int datadir_node_remove(const struct datadir *datadir, char *error_text, size_t error_text_size)
{
    const struct datadir_opening opening = opening_of(datadir, error_text, error_text_size);
    if (own_history_remove(&opening.own, datadir->history_path) != 0) {
        return -1;
    }
    return own_identity_remove(&opening.own, datadir->directory);
}

static void marks_remove(const char *directory)
{
    (void)file_unlink(AT_FDCWD, file_path_of("%s/" OWNER_NAME, directory).text);
    (void)file_unlink(AT_FDCWD, file_path_of("%s/lock", directory).text);
}

void datadir_discard(struct datadir *datadir)
{
    const struct datadir_opening opening = opening_of(datadir, NULL, 0);
    (void)datadir_remove_other_states(&opening, 0);
    (void)own_history_remove(&opening.own, datadir->history_path);
    (void)own_files_remove(&opening.own, datadir->state_directory, CURRENT_NAMES);
    marks_remove(datadir->cold_directory);
    marks_remove(datadir->directory);
    datadir_close(datadir);
}

void datadir_close(struct datadir *datadir)
{
    if (datadir->cold_lock_fd >= 0) {
        close(datadir->cold_lock_fd);
    }
    if (datadir->lock_fd >= 0) {
        close(datadir->lock_fd);
    }
    free(datadir->history_path);
    free(datadir->log_path);
    free(datadir->former_log_path);
    free(datadir->identity_path);
    free(datadir->current_path);
    free(datadir->directory);
    free(datadir->state_directory);
    free(datadir->cold_directory);
}

/* ---- Operations on directories that are not open ---- */

bool datadir_is_apart(const char *directory, const char *cold_directory)
{
    struct datadir_opening opening;
    const bool is_apart =
        datadir_opening_begin(&opening, directory, cold_directory, NULL, 0) == 0 &&
        datadir_current_read(&opening) == 0 && datadir_live_paths_make(&opening) == 0 &&
        directory_pairing_read(&opening.pairing) == 0 &&
        directory_pairing_is_one_node(&opening.pairing) &&
        datadir_cold_directory_check(&opening) == -1;
    datadir_close(&opening.datadir);
    return is_apart;
}

void datadir_arm(const char *directory)
{
    const struct datadir_opening opening = {0};
    int lock_fd = -1;
    if (datadir_lock_take(&opening, directory, &lock_fd) == 0) {
        set_aside_arm(directory);
        close(lock_fd);
    }
}
