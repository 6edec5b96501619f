/* Lists, moves and deletes the history's files (folder.h).
 *
 * A closed period is made in two steps: its files move into a temporary "draft" folder, and one
 * rename then gives that folder a number. When the history is opened after a crash, it finds the
 * draft folder, and completes the work.
 *
 * history.h defines the terms.
 */
#include "history/folder.h"

#include "base/file.h"
#include "base/named_files.h"
#include "base/number.h"
#include "history/journal/volume.h"
#include "history/number_file.h"
#include "history/upkeep/inventory.h"
#include "history/upkeep/missing_files.h"
#include "log/files.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define NEXT  "/next.era"
#define SPLIT "/split.era"

const char *const history_parts[] = {"",         "/replaced",  "/quiet-1",
                                     "/quiet-2", "/origins-1", "/origins-2"};

/* Formats a path. Gives "", which names no file, if the path is too long. */
#define PATH_MAKE(path, ...) (snprintf(path, PATH_MAX, __VA_ARGS__) < PATH_MAX ? (path) : "")

int history_folder_list(const char *path, const char *suffix, uint64_t **ret_numbers, size_t *ret_n)
{
    const int folder = file_open(AT_FDCWD, path, O_RDONLY | O_DIRECTORY, 0);
    *ret_numbers = NULL;
    *ret_n = 0;
    if (folder < 0) {
        return errno == ENOENT || errno == ENOTDIR ? 0 : -errno;
    }
    const int error = log_files_list(folder, suffix, ret_numbers, ret_n);
    close(folder);
    return error;
}

int history_folder_last(const char *path, const char *suffix, uint64_t *ret_number)
{
    uint64_t *numbers;
    size_t n;
    const int error = history_folder_list(path, suffix, &numbers, &n);
    *ret_number = n > 0 ? numbers[n - 1] : 0;
    free(numbers);
    return error;
}

int history_folder_periods(const char *directory, uint64_t **ret_numbers, size_t *ret_n)
{
    return history_folder_list(directory, ".era", ret_numbers, ret_n);
}

/* ---- Moving volumes into a closed period ---- */

/* Moves the volumes with these numbers. The marker files for missing volumes between them
 * (missing_files.h) are copied, not moved: an operator would put a missing volume back into the old
 * folder, so the marker is still needed there. */
static int numbers_move(const char *from, const char *to, const uint64_t *numbers, size_t n)
{
    char source[PATH_MAX], target[PATH_MAX];
    int error = 0;
    for (size_t i = 1; i < n && error == 0; i++) {
        error = missing_files_copy_marks(from, to, numbers[i - 1], numbers[i]);
    }
    for (size_t i = 0; i < n && error == 0; i++) {
        const unsigned long long number = numbers[i];
        if (file_rename(AT_FDCWD, PATH_MAKE(source, "%s/" VOLUME_NAME, from, number),
                        PATH_MAKE(target, "%s/" VOLUME_NAME, to, number)) != 0) {
            return -errno;
        }
    }
    return error;
}

/* Durably moves all volumes of a folder, and the file that lists deleted keys (delete_summary.h).
 */
static int volumes_move(const char *from, const char *to)
{
    char source[PATH_MAX], target[PATH_MAX];
    if (access(from, F_OK) != 0) {
        return errno == ENOENT ? 0 : -errno;
    }
    const int folder = file_folder_open(to);
    if (folder < 0) {
        return -errno;
    }
    uint64_t *numbers;
    size_t n;
    int error = history_folder_list(from, VOLUME_SUFFIX, &numbers, &n);
    if (error != 0) {
        goto done;
    }
    error = numbers_move(from, to, numbers, n);
    if (error != 0) {
        goto done;
    }
    if (access(PATH_MAKE(source, "%s/" HISTORY_DELETE_SUMMARY_NAME, from), F_OK) == 0 &&
        file_rename(AT_FDCWD, source, PATH_MAKE(target, "%s/" HISTORY_DELETE_SUMMARY_NAME, to)) !=
            0) {
        error = -errno;
        goto done;
    }
    if (file_sync(folder) != 0 || file_path_sync(from) != 0) {
        error = -errno;
    }
done:
    free(numbers);
    close(folder);
    return error;
}

int history_folder_publish(const char *directory, const char *draft, uint64_t *ret_number)
{
    char path[PATH_MAX];
    uint64_t last, marked;
    int error = history_folder_last(directory, ".era", &last);
    if (error != 0 ||
        (error = history_folder_last(directory, MISSING_PERIOD_SUFFIX, &marked)) != 0) {
        return error;
    }
    const unsigned long long number = *ret_number = number_max(last, marked) + 1;
    return file_publish(draft, PATH_MAKE(path, HISTORY_PERIOD_PATH, directory, number)) == 0
               ? 0
               : -errno;
}

int history_folder_set_aside(const char *directory)
{
    char from[PATH_MAX], to[PATH_MAX];
    uint64_t incomplete_upto, number;
    int error = number_file_read(directory, NUMBER_FILE_INCOMPLETE, UINT64_MAX, &incomplete_upto);
    for (size_t i = 0; i < HISTORY_PARTS && error == 0; i++) {
        error = volumes_move(PATH_MAKE(from, "%s%s", directory, history_parts[i]),
                             PATH_MAKE(to, "%s" NEXT "%s", directory, history_parts[i]));
    }
    const char *next = PATH_MAKE(to, "%s" NEXT, directory);
    if (error != 0) {
        return error;
    }
    if (incomplete_upto != 0) {
        error = number_file_write(next, NUMBER_FILE_INCOMPLETE, incomplete_upto);
        if (error != 0) {
            return error;
        }
    }
    return history_folder_publish(directory, next, &number);
}

int history_folder_split_end(const char *directory)
{
    char path[PATH_MAX];
    const char *draft = PATH_MAKE(path, "%s" SPLIT, directory);
    const int n = named_files_count(draft, HISTORY_VOLUME_NAMES);
    if (n <= 0) {
        return n == 0 ? 0 : -errno;
    }
    if (file_path_sync(draft) != 0) {
        return -errno;
    }
    return history_folder_publish(directory, draft, &(uint64_t){0});
}

/* Moves journal volumes into a new closed period. That period is recorded as incomplete, because it
 * gets none of the versions that its changes have replaced. */
int history_folder_split(const char *directory, const char *from, const uint64_t *numbers, size_t n)
{
    char path[PATH_MAX];
    const char *draft = PATH_MAKE(path, "%s" SPLIT, directory);
    int error = history_folder_split_end(directory);
    if (error != 0) {
        return error;
    }
    if (file_folder_make(AT_FDCWD, draft, 0700) != 0 && errno != EEXIST) {
        return -errno;
    }
    if ((error = number_file_write(draft, NUMBER_FILE_INCOMPLETE, UINT64_MAX)) != 0 ||
        (error = numbers_move(from, draft, numbers, n)) != 0) {
        return error;
    }
    if (file_path_sync(draft) != 0 || file_path_sync(from) != 0) {
        return -errno;
    }
    return history_folder_publish(directory, draft, &(uint64_t){0});
}

bool history_folder_is_torn(const char *directory)
{
    char path[PATH_MAX];
    return access(PATH_MAKE(path, "%s" NEXT, directory), F_OK) == 0;
}

/* ---- Deleting the history's files ---- */

int inventory_withdraw(struct inventory *inventory)
{
    char path[PATH_MAX];
    if (inventory == NULL) {
        return 0;
    }
    inventory->checksum = 0;
    snprintf(path, sizeof(path), "%s/" HISTORY_INVENTORY_NAME, inventory->directory);
    if (access(path, F_OK) != 0) {
        return errno == ENOENT || errno == ENOTDIR ? 0 : -errno;
    }
    return file_unlink(AT_FDCWD, path) == 0 && file_parent_sync(path) == 0 ? 0 : -errno;
}

/* Deletes the files of one period. The journal goes last, because it tells which cluster the files
 * belong to. */
static int period_remove(const char *directory)
{
    char path[PATH_MAX];
    int result =
        named_files_remove(directory, "(" NUMBER_FILE_NAMES "|(" HISTORY_DELETE_SUMMARY_NAME
                                      "|" HISTORY_INVENTORY_NAME ")(\\.new)?)");
    for (size_t i = HISTORY_PARTS; i > 0 && result == 0; i--) {
        result = named_files_remove(PATH_MAKE(path, "%s%s", directory, history_parts[i - 1]),
                                    "(" HISTORY_VOLUME_NAMES "|" MISSING_NAMES ")");
    }
    return result == 0 ? 0 : -errno;
}

int history_folder_remove(const char *directory)
{
    char path[PATH_MAX];
    uint64_t *closed_numbers;
    size_t n;
    int error = history_folder_periods(directory, &closed_numbers, &n);
    if (error == 0) {
        error = inventory_withdraw(&(struct inventory){.directory = directory});
    }
    for (size_t i = 0; i < n && error == 0; i++) {
        error = period_remove(
            PATH_MAKE(path, HISTORY_PERIOD_PATH, directory, (unsigned long long)closed_numbers[i]));
    }
    free(closed_numbers);
    static const char *const drafts[] = {NEXT, SPLIT};
    for (size_t i = 0; i < sizeof(drafts) / sizeof(*drafts) && error == 0; i++) {
        error = period_remove(PATH_MAKE(path, "%s%s", directory, drafts[i]));
    }
    if (error != 0) {
        return error;
    }
    error = period_remove(PATH_MAKE(path, HISTORY_COPY_PATH, directory));
    if (error != 0) {
        return error;
    }
    return period_remove(directory);
}
