/* Builds a history from a backup (restore.h). First creates an empty journal where the node's log
 * begins. Then imports the backup's pieces as closed periods (eras.h). A copy that ends within a
 * period counts as damaged. */
#include "cluster/history/restore.h"

#include "base/damage_site.h"
#include "cluster/history/copy_format.h"
#include "cluster/history/notes.h"

#include <errno.h>
#include <stdio.h>

static int present_make(const struct history_restore *restore,
                        const struct archive_options *options)
{
    struct archive archive;
    int error = archive_open(&archive, options);
    if (error == 0) {
        error = archive_restart(&archive, &restore->place);
    }
    archive_close(&archive);
    if (error != 0) {
        return error;
    }
    return note_write(restore->directory, NOTE_ERASED, restore->erased);
}

static int era_join(const struct history_restore *restore, uint64_t number)
{
    char path[PATH_MAX];
    snprintf(path, sizeof(path), HISTORY_ERA_PATH, restore->directory, (unsigned long long)number);
    return note_write(path, NOTE_RESUMES, restore->place.revision);
}

int history_restore(const struct history_restore *restore, uint8_t command_type)
{
    const struct archive_options options = {
        .directory = restore->directory, .bytes_max = UINT64_MAX, .command_type = command_type};
    struct history_import import = {0};
    const void *bytes;
    size_t n;
    int error = present_make(restore, &options), more;
    while (error == 0 && (more = restore->next(restore->context, &bytes, &n)) != 0) {
        uint64_t era = 0;
        if (more < 0) {
            error = more;
        } else {
            error = history_import_take(&import, &options, &restore->place, bytes, n, &era);
        }
        if (error == 0 && era != 0 && import.end == restore->revision) {
            error = era_join(restore, era);
        }
    }
    if (error == 0 && import.is_open) {
        error = DAMAGE_FOUND(-EBADMSG);
    }
    const int dropped = history_import_drop(&import, restore->directory);
    return error != 0 ? error : dropped;
}
