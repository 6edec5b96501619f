/* Writes the list of the history's files, and compares it with the disk (inventory.h). A row of the
 * list names a folder with a range of volume numbers, or one other file.
 *
 * history.h defines the terms.
 */
#include "history/upkeep/inventory.h"

#include "base/bytes.h"
#include "base/damage_site.h"
#include "base/file.h"
#include "history/number_file.h"
#include "history/period.h"
#include "history/upkeep/missing_files.h"

#include <assert.h>
#include <endian.h>
#include <errno.h>
#include <string.h>
#include <unistd.h>
#include <xxhash.h>

#define MAGIC          "TKVinvt\1"
#define MAGIC_BYTES    8
#define CHECKSUM_BYTES 8
#define FILE_BYTES_MAX                                                                             \
    (MAGIC_BYTES + INVENTORY_ROWS_MAX * sizeof(struct inventory_row) + CHECKSUM_BYTES)
/* How many files of a period are listed besides its volumes: see period_put. */
#define OTHER_FILES 3

static_assert(INVENTORY_ROWS_MAX == (PERIODS_CLOSED_MAX + 1) * (HISTORY_PARTS + OTHER_FILES),
              "each past has its rows");

static struct file_path path_of(const struct inventory *inventory)
{
    return file_path_of("%s/" HISTORY_INVENTORY_NAME, inventory->directory);
}

/* Decodes one stored row, and counts its missing files in `gap`. */
static int gap_find(const char *directory, const unsigned char *stored, struct inventory_gap *gap)
{
    struct inventory_row *row = &gap->row;
    memcpy(row, stored, sizeof(*row));
    row->period[sizeof(row->period) - 1] = row->name[sizeof(row->name) - 1] = '\0';
    row->first = le64toh(row->first);
    row->last = le64toh(row->last);
    const struct file_path folder = file_path_of("%s%s%s", directory, row->period, row->name);
    uint64_t marked = 0;
    for (uint64_t number = row->first; number <= row->last; number++) {
        const struct file_path path = file_path_of("%s/%s", folder.text, volume_name(number).text);
        gap->has_last = access(number != 0 ? path.text : folder.text, F_OK) != 0;
        if (gap->has_last && errno != ENOENT) {
            return -errno;
        }
        if (gap->has_last && number < row->last && missing_file_is_marked(folder.text, number)) {
            marked = number;
            continue;
        }
        gap->first = gap->n == 0 ? number : gap->first;
        gap->n += gap->has_last;
    }
    const struct file_path later =
        file_path_of("%s/%s", folder.text, volume_name(row->last + 1).text);
    gap->has_later = access(later.text, F_OK) == 0;
    /* Report a missing journal volume even if it has a marker file (missing_files.h): the start
     * that wrote the marker may have failed before it reported the loss. */
    if (gap->n == 0 && marked != 0 && row->name[0] == '\0') {
        *gap = (struct inventory_gap){.row = *row, .first = marked, .n = 1, .is_marked = true};
    }
    return 0;
}

static int contents_check(const unsigned char *file, size_t n)
{
    const size_t bytes = n - CHECKSUM_BYTES;
    if (n < CHECKSUM_BYTES || bytes % sizeof(struct inventory_row) != MAGIC_BYTES) {
        return DAMAGE_FOUND(-EBADMSG);
    }
    if (memcmp(file, MAGIC, MAGIC_BYTES) != 0) {
        return DAMAGE_FOUND(-EBADMSG);
    }
    if (bytes_little_endian_get(file + bytes, CHECKSUM_BYTES) != XXH3_64bits(file, bytes)) {
        return DAMAGE_FOUND(-EBADMSG);
    }
    return 0;
}

int inventory_open(struct inventory *inventory, const char *directory,
                   struct inventory_missing *missing)
{
    unsigned char file[FILE_BYTES_MAX + 1];
    *inventory = (struct inventory){.directory = directory};
    *missing = (struct inventory_missing){0};
    const ssize_t n = file_load(AT_FDCWD, path_of(inventory).text, file, sizeof(file));
    if (n < 0 && !volume_is_damage(-errno)) {
        return errno == ENOENT ? 0 : -errno;
    }
    const size_t bytes = (size_t)n - CHECKSUM_BYTES;
    damage_site_clear();
    missing->is_damaged = n < 0 || contents_check(file, (size_t)n) != 0;
    missing->damage_site = damage_site_take();
    int error = 0;
    for (size_t at = MAGIC_BYTES; !missing->is_damaged && error == 0 && at < bytes;
         at += sizeof(struct inventory_row)) {
        error = gap_find(directory, file + at, &missing->gaps[missing->n]);
        missing->n += missing->gaps[missing->n].n > 0;
    }
    return error;
}

static void row_put(struct bytes_writer *out, const char *period, const char *name, uint64_t first,
                    uint64_t last)
{
    struct inventory_row row = {.first = htole64(first), .last = htole64(last)};
    assert(strlen(period) < sizeof(row.period) && strlen(name) < sizeof(row.name));
    memcpy(row.period, period, strlen(period) + 1);
    memcpy(row.name, name, strlen(name) + 1);
    bytes_put_string(out, &row, sizeof(row));
}

/* Encodes a row for each of the period's folders of volumes, and for each of its other files. */
static void period_put(struct bytes_writer *out, const struct inventory *inventory,
                       struct period *period)
{
    static const char *const names[OTHER_FILES] = {
        "/" HISTORY_DELETE_SUMMARY_NAME, "/" NUMBER_FILE_INCOMPLETE, "/" NUMBER_FILE_RESUMES};
    const uint64_t contents[OTHER_FILES] = {period->delete_summary_bytes, period->incomplete_upto,
                                            period->resumes};
    const char *directory = period->journal.options.directory;
    const char *below = directory + strlen(inventory->directory);
    for (enum history_part part = FOLDER_PART_JOURNAL; part < HISTORY_PARTS; part++) {
        struct volume_series *series = period_part(period, part);
        if (series != NULL) {
            row_put(out, below, series->options.directory + strlen(directory),
                    volume_series_at(series, 0)->number, series->writer.volume.number);
        }
    }
    for (size_t i = 0; i < OTHER_FILES; i++) {
        if (contents[i] != 0) {
            row_put(out, below, names[i], 0, 0);
        }
    }
}

int inventory_store(struct inventory *inventory, struct period *present)
{
    unsigned char file[FILE_BYTES_MAX] = {0};
    struct bytes_writer out = bytes_writer_of(file, sizeof(file));
    bytes_put_string(&out, MAGIC, MAGIC_BYTES);
    for (struct period *period = present; period != NULL; period = period->older) {
        period_put(&out, inventory, period);
    }
    const uint64_t checksum = XXH3_64bits(file, (size_t)(out.at - file));
    bytes_put(&out, checksum, CHECKSUM_BYTES);
    if (checksum != inventory->checksum &&
        file_replace(path_of(inventory).text, file, (size_t)(out.at - file)) != 0) {
        return errno == ENOSPC || errno == EDQUOT ? 0 : -errno;
    }
    inventory->checksum = checksum;
    return 0;
}
