/* See away.h. */
#include "cluster/history/away.h"

#include "base/file.h"
#include "cluster/history/folder.h"
#include "cluster/history/notes.h"
#include "cluster/history/volume.h"
#include "runtime/log.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MARK_NAME "%016" PRIu64 AWAY_SUFFIX

/* A path that is too long names no file. */
static const char *path_of(const char *folder, uint64_t number, const char *suffix,
                           char ret_path[PATH_MAX])
{
    return snprintf(ret_path, PATH_MAX, "%s/%016" PRIu64 "%s", folder, number, suffix) < PATH_MAX
               ? ret_path
               : "";
}

static bool may_have(const char *folder, uint64_t number, const char *suffix)
{
    char path[PATH_MAX];
    return file_exists(path_of(folder, number, suffix, path), NULL, 0) != 0;
}

static int durably_remove(const char *folder, uint64_t number, const char *suffix)
{
    char path[PATH_MAX];
    return file_unlink(AT_FDCWD, path_of(folder, number, suffix, path)) == 0 &&
                   file_path_sync(folder) == 0
               ? 0
               : -errno;
}

bool away_is_marked(const char *folder, uint64_t number)
{
    return may_have(folder, number, AWAY_SUFFIX);
}

int away_mark(const char *directory, const struct inventory_row *row)
{
    char past[PATH_MAX], folder[PATH_MAX], name[32];
    uint64_t erased, last = row->last;
    snprintf(past, sizeof(past), "%s%s", directory, row->past);
    snprintf(folder, sizeof(folder), "%s%s%s", directory, row->past, row->name);
    while (last > row->first && !may_have(folder, last, VOLUME_SUFFIX)) {
        last--;
    }
    int error = note_read(directory, NOTE_ERASED, 0, &erased);
    /* First, since no later start misses a marked volume of a shelf. */
    if (error == 0 && last > row->first && strcmp(row->name, history_parts[PART_REPLACED]) == 0) {
        error = note_write(past, NOTE_LACKS, UINT64_MAX);
    }
    for (uint64_t number = row->first; number < last && error == 0; number++) {
        if (!may_have(folder, number, VOLUME_SUFFIX) && !away_is_marked(folder, number)) {
            snprintf(name, sizeof(name), MARK_NAME, number);
            error = note_write(folder, name, erased);
        }
    }
    return error;
}

static int outdated_remove(const char *directory, const char *folder, uint64_t number)
{
    char name[32];
    uint64_t erased, erased_then;
    snprintf(name, sizeof(name), MARK_NAME, number);
    int error = note_read(directory, NOTE_ERASED, UINT64_MAX, &erased);
    if (error != 0 || (error = note_read(folder, name, 0, &erased_then)) != 0 ||
        erased == erased_then) {
        return error;
    }
    log_warning("a file of the history has missed an erasure while it was away: it is removed",
                LOG_TEXT("directory", folder), LOG_U64("volume", number));
    return durably_remove(folder, number, VOLUME_SUFFIX);
}

/* A mark also goes if no later volume is left, since its number is used again. */
static int folder_settle(const char *directory, const char *past, enum history_part part)
{
    char folder[PATH_MAX];
    uint64_t *marks, *volumes = NULL;
    size_t n_marks, n_volumes = 0;
    bool has_returned = false;
    snprintf(folder, sizeof(folder), "%s%s%s", directory, past, history_parts[part]);
    int error = history_folder_list(folder, AWAY_SUFFIX, &marks, &n_marks);
    for (size_t i = 0; i < n_marks && error == 0; i++) {
        if (may_have(folder, marks[i], VOLUME_SUFFIX)) {
            has_returned = true;
            error = outdated_remove(directory, folder, marks[i]);
        }
    }
    if (error == 0 && has_returned && part == PART_ARCHIVE) {
        error = history_folder_split(directory, past);
        error = error == -ENOSPC ? 0 : error;
    }
    if (error == 0 && n_marks > 0) {
        error = history_folder_list(folder, VOLUME_SUFFIX, &volumes, &n_volumes);
    }
    for (size_t i = 0; i < n_marks && error == 0; i++) {
        if (n_volumes == 0 || marks[i] > volumes[n_volumes - 1] ||
            may_have(folder, marks[i], VOLUME_SUFFIX)) {
            error = durably_remove(folder, marks[i], AWAY_SUFFIX);
        }
    }
    free(volumes);
    free(marks);
    return error;
}

int away_settle(const char *directory)
{
    uint64_t *eras;
    size_t n;
    int error = history_folder_eras(directory, &eras, &n);
    for (size_t i = 0; i <= n; i++) {
        char past[32] = "";
        if (i < n) {
            snprintf(past, sizeof(past), HISTORY_ERA_PATH, "", (unsigned long long)eras[i]);
        }
        for (enum history_part part = PART_ARCHIVE; part < HISTORY_PARTS && error == 0; part++) {
            error = folder_settle(directory, past, part);
        }
    }
    free(eras);
    return error;
}
