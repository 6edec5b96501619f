/* Finds out whether a node's data is unusable, and deletes it so that the node can join its cluster
 * anew (rejoin.h). datadir.h shows the layout of the directories.
 *
 * The deletion first writes the file node.wrong, and removes it last. So a node that is stopped
 * half-way does not start on the remains.
 */
#include "node/directory/data_loss.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/named_files.h"
#include "node/directory/datadir_private.h"
#include "node/directory/set_aside.h"
#include "node/joining/standing.h"
#include "runtime/log.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define WRONG_NAMES "node\\.wrong"

/* Returns why the data in the two directories is unusable, or NULL if no such reason is found. */
static const char *reason_find(struct datadir_opening *opening)
{
    if (named_files_count(opening->datadir.directory, WRONG_NAMES) > 0) {
        return "data_dir does not have the data that the cluster expects";
    }
    if (datadir_exists(opening, opening->datadir.current_path) == 0) {
        return directory_pairing_read(&opening->pairing) == 0 &&
                       directory_pairing_cold_is_used(&opening->pairing) > 0
                   ? "the data of data_dir is lost, or its disk is not mounted"
                   : NULL;
    }
    if (datadir_current_read(opening) != 0 || datadir_live_paths_make(opening) != 0) {
        return NULL;
    }
    if (datadir_exists(opening, opening->datadir.live.cold) == 0) {
        return "the data of cold_dir is lost, or its disk is not mounted";
    }
    struct directory_pairing *pairing = &opening->pairing;
    if (directory_pairing_read(pairing) != 0 || pairing->owner.id == 0 ||
        pairing->owner.id != pairing->cold_owner.id) {
        return NULL;
    }
    const int checked = datadir_cold_directory_check(opening);
    return checked != 0 && checked != DIRECTORY_PAIRING_UNREAD
               ? "data_dir or cold_dir is an older copy"
               : NULL;
}

const char *data_loss_find(const char *directory, const char *cold_directory)
{
    struct datadir_opening opening;
    const char *loss = NULL;
    if (datadir_opening_begin(&opening, directory, cold_directory, NULL, 0) == 0) {
        loss = reason_find(&opening);
    }
    datadir_close(&opening.datadir);
    return loss;
}

/* Tests that the directory can be locked and written, by writing a block to its lock file. Then
 * undoes the write and releases the lock. */
static int lock_try(const struct datadir_opening *opening, const char *directory)
{
    static const char block[4096];
    char path[PATH_MAX];
    int fd = -1;
    snprintf(path, sizeof(path), "%s/lock", directory);
    const int was_there = datadir_exists(opening, path);
    if (was_there < 0 || datadir_lock_take(opening, directory, &fd) != 0) {
        return -1;
    }
    int result = 0;
    if (file_write(fd, block, sizeof(block), 0) != 0 || file_sync(fd) != 0) {
        result = own_explain(&opening->own, "write to", path);
    }
    if (was_there) {
        (void)file_truncate(fd, 0);
    } else {
        (void)file_unlink(AT_FDCWD, path);
    }
    close(fd);
    return result;
}

/* Checks that both directories can be created, locked and written. Removes the directories that it
 * has created, so that nothing is in the way of a disk that is mounted later. */
static int directories_try(const struct datadir_opening *opening)
{
    const char *data = opening->datadir.directory, *cold = opening->datadir.cold_directory;
    const bool makes_data = datadir_exists(opening, data) == 0,
               makes_cold = datadir_exists(opening, cold) == 0;
    const bool are_usable = datadir_directory_make(opening, data) == 0 &&
                            lock_try(opening, data) == 0 &&
                            datadir_directory_make(opening, cold) == 0 &&
                            datadir_check_distinct(opening) == 0 && lock_try(opening, cold) == 0;
    if (makes_cold) {
        (void)file_folder_remove(cold);
    }
    if (makes_data) {
        (void)file_folder_remove(data);
    }
    return are_usable ? 0 : -1;
}

int data_loss_member_check(const char *directory, const char *cold_directory,
                           const struct datadir_member *member, char *error_text,
                           size_t error_text_size)
{
    struct datadir_opening opening;
    int result = -1;
    if (datadir_opening_begin(&opening, directory, cold_directory, error_text, error_text_size) !=
        0) {
        goto done;
    }
    if (directory_pairing_read(&opening.pairing) != 0) {
        goto done;
    }
    if (directory_pairing_roles_check(&opening.pairing) != 0) {
        goto done;
    }
    if (directory_pairing_member_check(&opening.pairing, member) != 0) {
        goto done;
    }
    result = directories_try(&opening);

done:
    datadir_close(&opening.datadir);
    return result;
}

/* Moves cold data that has no owner file to COLD_DIR/kept.TIME. Releases 0.1 to 0.3 wrote no owner
 * file, so such data may belong to another member and must not be deleted. */
static int unowned_set_aside(const struct datadir_opening *opening)
{
    const struct datadir *datadir = &opening->datadir;
    if (opening->pairing.cold_owner.id != 0) {
        return 0;
    }
    const int is_used = directory_pairing_cold_is_used(&opening->pairing);
    if (is_used <= 0) {
        return is_used;
    }
    char kept[PATH_MAX];
    snprintf(kept, sizeof(kept), "%s/kept.%" PRIu64, datadir->cold_directory, clock_wall_ms());
    log_warning("cold_dir names no owner, so its data is moved aside: remove that folder, unless "
                "cold_dir was another member's",
                LOG_TEXT("folder", kept));
    return own_cold_move(&opening->own, datadir->cold_directory, kept);
}

/* Removes the node's states, history, log and identity, and creates an empty state.
 *
 * The new state's number is the current time, so no earlier state had it. If a disk was only
 * unmounted and returns, its files are thus not mistaken for those of the new state. The owner ID
 * stays the same, so that the node can then remove those files.
 */
static int state_renew(struct datadir_opening *opening)
{
    const struct datadir *datadir = &opening->datadir;
    const struct own_files *own = &opening->own;
    const bool knows_state = datadir_current_read(opening) == 0;
    datadir_owner_choose(opening, opening->pairing.cold_owner.id != 0
                                      ? opening->pairing.cold_owner.id
                                      : opening->pairing.owner.id);
    if (unowned_set_aside(opening) != 0) {
        return -1;
    }
    if (datadir_remove_other_states(opening, 0) != 0) {
        return -1;
    }
    if (knows_state && own_state_remove(own, datadir->state_directory, datadir->state) != 0) {
        return -1;
    }
    if (own_history_remove(own, datadir->history_path) != 0) {
        return -1;
    }
    if (own_files_remove(own, datadir->directory,
                         "restore(\\.new)?|" SET_ASIDE_NOTE_NAMES "|" STANDING_FILE_NAMES) != 0) {
        return -1;
    }
    if (own_identity_remove(own, datadir->directory) != 0) {
        return -1;
    }
    return datadir_state_create(opening, clock_wall_ms());
}

int data_loss_empty(const char *directory, const char *cold_directory,
                    const struct datadir_member *member, char *error_text, size_t error_text_size)
{
    static const char mark[] = "it was stopped while it deleted its data. Start it with --rejoin";
    struct datadir_opening opening;
    char mark_path[PATH_MAX];
    int result = -1;
    snprintf(mark_path, sizeof(mark_path), "%s/node.wrong", directory);
    if (datadir_opening_begin(&opening, directory, cold_directory, error_text, error_text_size) !=
        0) {
        goto done;
    }
    if (datadir_directories_lock(&opening) != 0) {
        goto done;
    }
    if (directory_pairing_member_check(&opening.pairing, member) != 0) {
        goto done;
    }
    if (file_replace(mark_path, mark, strlen(mark)) != 0) {
        own_explain(&opening.own, "write", mark_path);
        goto done;
    }
    if (state_renew(&opening) != 0) {
        goto done;
    }
    result = own_files_remove(&opening.own, directory, WRONG_NAMES);

done:
    datadir_close(&opening.datadir);
    return result;
}
