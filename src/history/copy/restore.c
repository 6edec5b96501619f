/* Builds a history from a backup (restore.h). First creates an empty journal where the node's log
 * begins. Then imports the backup's pieces as closed periods (period_list.h). A copy that ends
 * within a period counts as damaged.
 *
 * history.h defines the terms.
 */
#include "history/copy/restore.h"

#include "base/damage_site.h"
#include "history/copy/copy_format.h"
#include "history/number_file.h"

#include <errno.h>

static int present_make(const struct history_restore *restore,
                        const struct volume_series_options *options)
{
    struct volume_series series;
    int error = volume_series_open(&series, options);
    if (error == 0) {
        error = volume_series_restart(&series, &restore->place);
    }
    volume_series_close(&series);
    if (error != 0) {
        return error;
    }
    return number_file_write(restore->directory, NUMBER_FILE_ERASED, restore->erased);
}

int history_restore(const struct history_restore *restore, uint8_t command_type)
{
    const struct volume_series_options options = {
        .directory = restore->directory, .bytes_max = UINT64_MAX, .command_type = command_type};
    struct history_import import = {0};
    const void *bytes;
    size_t n;
    int error = present_make(restore, &options), more;
    while (error == 0 && restore->next != NULL &&
           (more = restore->next(restore->context, &bytes, &n)) != 0) {
        uint64_t closed = 0;
        if (more < 0) {
            error = more;
        } else {
            error = history_import_take(&import, &options, &restore->place, bytes, n, &closed);
        }
        if (error == 0 && closed != 0 && import.end == restore->revision) {
            error = number_file_write(history_folder_period(restore->directory, closed).text,
                                      NUMBER_FILE_RESUMES, restore->place.revision);
        }
    }
    if (error == 0 && import.is_open) {
        error = DAMAGE_FOUND(-EBADMSG);
    }
    const int dropped = history_import_drop(&import, restore->directory);
    return error != 0 ? error : dropped;
}
