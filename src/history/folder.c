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
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define NEXT  "/next.era"
#define SPLIT "/split.era"

const char *const history_parts[] = {"",         "/replaced",  "/quiet-1",
                                     "/quiet-2", "/origins-1", "/origins-2"};

struct file_path history_folder_period(const char *directory, uint64_t number)
{
    return file_path_of("%s/%016llu.era", directory, (unsigned long long)number);
}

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
    int error = 0;
    for (size_t i = 1; i < n && error == 0; i++) {
        error = missing_files_copy_marks(from, to, numbers[i - 1], numbers[i]);
    }
    for (size_t i = 0; i < n && error == 0; i++) {
        const struct file_path name = volume_name(numbers[i]);
        if (file_rename(AT_FDCWD, file_path_of("%s/%s", from, name.text).text,
                        file_path_of("%s/%s", to, name.text).text) != 0) {
            return -errno;
        }
    }
    return error;
}

/* Durably moves all volumes of a folder, and the file that lists deleted keys (delete_summary.h).
 */
static int volumes_move(const char *from, const char *to)
{
    if (access(from, F_OK) != 0) {
        return errno == ENOENT ? 0 : -errno;
    }
    const int folder = file_folder_open(to);
    if (folder < 0) {
        return -errno;
    }
    const struct file_path summary = file_path_of("%s/" HISTORY_DELETE_SUMMARY_NAME, from);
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
    if (access(summary.text, F_OK) == 0 &&
        file_rename(AT_FDCWD, summary.text,
                    file_path_of("%s/" HISTORY_DELETE_SUMMARY_NAME, to).text) != 0) {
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
    uint64_t last, marked;
    int error = history_folder_last(directory, ".era", &last);
    if (error != 0 ||
        (error = history_folder_last(directory, MISSING_PERIOD_SUFFIX, &marked)) != 0) {
        return error;
    }
    *ret_number = number_max(last, marked) + 1;
    if (file_publish(draft, history_folder_period(directory, *ret_number).text) != 0) {
        return -errno;
    }
    return 0;
}

int history_folder_set_aside(const char *directory)
{
    uint64_t incomplete_upto, number;
    int error = number_file_read(directory, NUMBER_FILE_INCOMPLETE, UINT64_MAX, &incomplete_upto);
    for (size_t i = 0; i < HISTORY_PARTS && error == 0; i++) {
        error = volumes_move(file_path_of("%s%s", directory, history_parts[i]).text,
                             file_path_of("%s" NEXT "%s", directory, history_parts[i]).text);
    }
    const struct file_path next = file_path_of("%s" NEXT, directory);
    if (error != 0) {
        return error;
    }
    if (incomplete_upto != 0) {
        error = number_file_write(next.text, NUMBER_FILE_INCOMPLETE, incomplete_upto);
        if (error != 0) {
            return error;
        }
    }
    return history_folder_publish(directory, next.text, &number);
}

int history_folder_split_end(const char *directory)
{
    const struct file_path draft = file_path_of("%s" SPLIT, directory);
    const int n = named_files_count(draft.text, HISTORY_VOLUME_NAMES);
    if (n <= 0) {
        return n == 0 ? 0 : -errno;
    }
    if (file_path_sync(draft.text) != 0) {
        return -errno;
    }
    return history_folder_publish(directory, draft.text, &(uint64_t){0});
}

/* Moves journal volumes into a new closed period. That period is recorded as incomplete, because it
 * gets none of the versions that its changes have replaced. */
int history_folder_split(const char *directory, const char *from, const uint64_t *numbers, size_t n)
{
    const struct file_path draft = file_path_of("%s" SPLIT, directory);
    int error = history_folder_split_end(directory);
    if (error != 0) {
        return error;
    }
    if (file_folder_make(AT_FDCWD, draft.text, 0700) != 0 && errno != EEXIST) {
        return -errno;
    }
    if ((error = number_file_write(draft.text, NUMBER_FILE_INCOMPLETE, UINT64_MAX)) != 0 ||
        (error = numbers_move(from, draft.text, numbers, n)) != 0) {
        return error;
    }
    if (file_path_sync(draft.text) != 0 || file_path_sync(from) != 0) {
        return -errno;
    }
    return history_folder_publish(directory, draft.text, &(uint64_t){0});
}

bool history_folder_is_torn(const char *directory)
{
    return access(file_path_of("%s" NEXT, directory).text, F_OK) == 0;
}

/* ---- Deleting the history's files ---- */

int inventory_withdraw(struct inventory *inventory)
{
    if (inventory == NULL) {
        return 0;
    }
    inventory->checksum = 0;
    const struct file_path path = file_path_of("%s/" HISTORY_INVENTORY_NAME, inventory->directory);
    if (access(path.text, F_OK) != 0) {
        return errno == ENOENT || errno == ENOTDIR ? 0 : -errno;
    }
    return file_unlink(AT_FDCWD, path.text) == 0 && file_parent_sync(path.text) == 0 ? 0 : -errno;
}

/* Deletes the files of one period. The journal goes last, because it tells which cluster the files
 * belong to. */
static int period_remove(const char *directory)
{
    int result =
        named_files_remove(directory, "(" NUMBER_FILE_NAMES "|(" HISTORY_DELETE_SUMMARY_NAME
                                      "|" HISTORY_INVENTORY_NAME ")(\\.new)?)");
    for (size_t i = HISTORY_PARTS; i > 0 && result == 0; i--) {
        result = named_files_remove(file_path_of("%s%s", directory, history_parts[i - 1]).text,
                                    "(" HISTORY_VOLUME_NAMES "|" MISSING_NAMES ")");
    }
    return result == 0 ? 0 : -errno;
}

int history_folder_remove(const char *directory)
{
    uint64_t *closed_numbers;
    size_t n;
    int error = history_folder_periods(directory, &closed_numbers, &n);
    if (error == 0) {
        error = inventory_withdraw(&(struct inventory){.directory = directory});
    }
    for (size_t i = 0; i < n && error == 0; i++) {
        error = period_remove(history_folder_period(directory, closed_numbers[i]).text);
    }
    free(closed_numbers);
    static const char *const drafts[] = {NEXT, SPLIT};
    for (size_t i = 0; i < sizeof(drafts) / sizeof(*drafts) && error == 0; i++) {
        error = period_remove(file_path_of("%s%s", directory, drafts[i]).text);
    }
    if (error != 0) {
        return error;
    }
    error = period_remove(file_path_of(HISTORY_COPY_PATH, directory).text);
    if (error != 0) {
        return error;
    }
    return period_remove(directory);
}
