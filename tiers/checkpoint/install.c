/* Stores a received checkpoint in new directories, while checkpoint/receive.h checks it. Runs on
 * the caller's thread and blocks.
 *
 * Writes everything as it arrives and syncs it at the end: rows into a new index (warm/copy.c),
 * segments into files. If the caller identifies the checkpoint by a *ticket*, it also syncs at
 * intervals, and then records its progress (progress.h). A later installation resumes there, and
 * truncates or replaces what the files have beyond that point.
 */
#include "base/bytes.h"
#include "base/error_text.h"
#include "base/file.h"
#include "base/number.h"
#include "checkpoint/progress.h"
#include "cold/header.h"
#include "engine/cold_owner.h"
#include "heat/heat_file.h"
#include "tiers/lmdb_version.h"
#include "uring/uring.h"
#include "warm/block/item.h"
#include "warm/copy.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <xxhash.h>

/* After this many bytes of a segment the disk starts to write them, so that the sync at the end is
 * short. */
#define WRITE_BACK_BYTES (4u << 20)
/* The progress is recorded whenever the stream has grown by 1/STEP_PARTS of its length. The two
 * limits below bound that step, in bytes. */
#define STEP_PARTS     32
#define STEP_BYTES_MIN (512u << 10)
#define STEP_BYTES_MAX (256u << 20)

struct install {
    struct checkpoint_receiver receiver;
    const char *warm_dir, *cold_dir;
    struct tiers_checkpoint_place noted;
    uint64_t version;  /* Of the stream */
    bool is_resumable; /* It records its progress */
    const struct tiers_checkpoint_choices *choices;
    int create_flags;
    struct warm_fill *fill;
    struct warm_read *read; /* Reads the new index, after its last row is stored */
    struct checkpoint_places places;
    bool is_resumed;
    bool shares_disk;     /* Both directories are on one file system */
    int cold_fd;          /* The cold directory */
    uint64_t segment;     /* The id of the segment being written; 0: none yet */
    int segment_fd;       /* The file of that segment; -1: none is open */
    uint64_t segment_end; /* Bytes written to the segment so far */
    int warm_fd;          /* The warm directory */
    int heat_fd; /* The heat file, which holds the keys' read statistics; -1: not yet created. */
    uint64_t heat_end; /* 64-bit words written to the heat file so far */
    XXH3_state_t *heat_hash;
};

/* Writes the message and the cause from errno to the error text. Returns the TIERS_ code for it. */
#define file_fail(install, ...)                                                                    \
    uring_status(error_text_errno((install)->receiver.error_text,                                  \
                                  (install)->receiver.error_text_size, __VA_ARGS__))

/* ---- Storing the received rows in the new index ---- */

static int index_result(const struct checkpoint_receiver *receiver, int error)
{
    const struct install *install = receiver->context;
    uint64_t map_bytes;
    if (error == 0 || error == TIERS_NOT_FOUND) {
        return error;
    }
    if (error == TIERS_NO_SPACE && warm_fill_map_is_full(install->fill, &map_bytes)) {
        if (install->choices->ret_map_is_full != NULL) {
            *install->choices->ret_map_is_full = true;
        }
        return checkpoint_fail(receiver, error,
                               "the warm tier of this state does not fit into warm_map_bytes (%llu "
                               "MiB): raise it",
                               (unsigned long long)(map_bytes >> 20));
    }
    return checkpoint_fail(receiver, error, "cannot store the rows of the checkpoint: %s",
                           tiers_strerror(error));
}

static int index_open(struct install *install, struct warm_dictionaries *dictionaries)
{
    const struct checkpoint_receiver *receiver = &install->receiver;
    const int error =
        warm_fill_open(install->warm_dir, install->choices->warm_map_bytes, &install->fill,
                       receiver->error_text, receiver->error_text_size);
    if (error != 0 || !install->is_resumable) {
        return error;
    }
    return index_result(receiver,
                        warm_fill_resume(install->fill, receiver->sums.keys, dictionaries));
}

/* Opens the new index. To resume later, the installation needs a ticket. It also needs the
 * compression dictionaries before the rows, or it could not check the values of a partial stream.
 */
static int index_begin(struct checkpoint_receiver *receiver, uint64_t version)
{
    struct install *install = receiver->context;
    install->version = version;
    install->is_resumable =
        install->noted.ticket != 0 && version >= CHECKPOINT_VERSION_DICTIONARIES_FIRST;
    return index_open(install, NULL);
}

static int row_store(struct checkpoint_receiver *receiver, enum warm_copy_table table,
                     const struct warm_copy_row *row, bool)
{
    struct install *install = receiver->context;
    if (table < WARM_COPY_SEGMENTS && !install->is_resumed) {
        checkpoint_places_add(&install->places, (enum tiers_space)table, row->key, row->key_len,
                              &row->item);
    }
    return index_result(receiver, warm_fill_row(install->fill, table, row));
}

/* Checks the warm values of one key space that are compressed with a dictionary. Needed if the
 * dictionaries arrived after the values. */
static int check_deferred_values(struct install *install, enum tiers_space space)
{
    struct checkpoint_receiver *receiver = &install->receiver;
    struct warm_copy_row row = {0};
    int error = 0;
    while (error == 0) {
        error = index_result(receiver, warm_next(install->read, space, row.key, row.key_len,
                                                 &row.key, &row.key_len, &row.item));
        if (error == 0 && row.item.dictionary != 0) {
            error = checkpoint_inline_check(receiver, space, &row);
        }
    }
    return error == TIERS_NOT_FOUND ? 0 : error;
}

/* Gives up the file of the places, if the rest of the state may need its room. */
static void places_yield(struct install *install)
{
    const struct checkpoint_sums *sums = &install->receiver.sums;
    const uint64_t due_bytes =
        sums->segment_bytes - number_min(sums->arrived_bytes, sums->segment_bytes);
    checkpoint_places_yield(&install->places, install->shares_disk ? due_bytes : 0);
}

static int rows_end(struct checkpoint_receiver *receiver)
{
    struct install *install = receiver->context;
    int error = index_result(receiver, warm_fill_read(install->fill, &install->read));
    if (error != 0) {
        return error;
    }
    if (install->is_resumed) {
        checkpoint_places_gather(&install->places, install->read);
    } else {
        checkpoint_places_sort(&install->places);
    }
    places_yield(install);
    if (receiver->n_open_inline == 0) {
        return 0;
    }
    error = check_deferred_values(install, TIERS_SPACE_USER);
    if (error != 0) {
        return error;
    }
    return check_deferred_values(install, TIERS_SPACE_SYSTEM);
}

static int item_find(void *context, const struct cold_item *record, struct warm_item *ret_item)
{
    const struct checkpoint_receiver *receiver = context;
    const struct install *install = receiver->context;
    return index_result(
        receiver, warm_get(install->read, record->space, record->key, record->key_len, ret_item));
}

/* ---- Writing the cold segments and the file of read statistics ---- */

/* Syncs and closes the segment file that is being written, if any. */
static int installed_segment_end(struct install *install)
{
    if (install->segment_fd < 0) {
        return 0;
    }
    const int result = file_close(install->segment_fd, file_sync(install->segment_fd));
    install->segment_fd = -1;
    if (result != 0) {
        return file_fail(install, "cannot sync cold segment %016llx",
                         (unsigned long long)install->segment);
    }
    return 0;
}

static int segment_begin(struct install *install, uint64_t id)
{
    int error = installed_segment_end(install);
    if (error) {
        return error;
    }
    const struct cold_name name = cold_name_of(id);
    install->segment_fd = file_open(install->cold_fd, name.text, install->create_flags, 0600);
    if (install->segment_fd < 0) {
        return file_fail(install, "cannot create cold segment %s", name.text);
    }
    install->segment = id;
    install->segment_end = 0;
    return 0;
}

/* Appends the current frame to its segment's file, which it creates at the segment's first frame.
 */
static int segment_store(struct install *install)
{
    const unsigned char *in = install->receiver.reader.payload;
    uint64_t id = bytes_little_endian_get(in, 8);
    if (install->segment_fd < 0 || id != install->segment) {
        int error = segment_begin(install, id);
        if (error) {
            return error;
        }
    }
    size_t n = install->receiver.reader.n - CHECKPOINT_SEGMENT_PREFIX_BYTES;
    const bool is_step =
        install->segment_end / WRITE_BACK_BYTES != (install->segment_end + n) / WRITE_BACK_BYTES;
    if (file_write(install->segment_fd, in + CHECKPOINT_SEGMENT_PREFIX_BYTES, n,
                   install->segment_end) != 0 ||
        (is_step && file_write_back(install->segment_fd) != 0)) {
        return file_fail(install, "cannot write cold segment %016llx", (unsigned long long)id);
    }
    install->segment_end += n;
    return 0;
}

static int heat_put(struct install *install, const void *bytes, size_t n, uint64_t offset)
{
    if (file_write(install->heat_fd, bytes, n, offset) != 0 ||
        XXH3_64bits_update(install->heat_hash, bytes, n) != XXH_OK) {
        return file_fail(install, "cannot write the heat file");
    }
    return 0;
}

static int heat_begin(struct install *install, uint64_t words)
{
    unsigned char header[HEAT_FILE_HEADER_BYTES] = HEAT_FILE_MAGIC;
    install->heat_fd = file_open(install->warm_fd, HEAT_FILE_NAME, install->create_flags, 0600);
    install->heat_hash = XXH3_createState();
    if (install->heat_fd < 0 || install->heat_hash == NULL ||
        XXH3_64bits_reset(install->heat_hash) != XXH_OK) {
        int cause = install->heat_fd < 0 ? errno : ENOMEM;
        return checkpoint_fail(&install->receiver, uring_status(cause),
                               "cannot write the heat file: %s", strerror(cause));
    }
    bytes_little_endian_put(header + 8, words, 8);
    return heat_put(install, header, sizeof(header), 0);
}

/* Appends the words of the current frame to the heat file, and the checksum after the last word. */
static int heat_store(struct install *install)
{
    const unsigned char *in = install->receiver.reader.payload;
    size_t n = install->receiver.reader.n;
    if (n < 16 || (n - 16) % 8 != 0 || bytes_little_endian_get(in + 8, 8) != install->heat_end) {
        return checkpoint_fail(&install->receiver, TIERS_CORRUPT,
                               "the checkpoint has parts of the heat in the wrong order");
    }
    uint64_t total = bytes_little_endian_get(in, 8);
    if (install->heat_fd < 0) {
        const int error = heat_begin(install, total);
        if (error != 0) {
            return error;
        }
    }
    const int error =
        heat_put(install, in + 16, n - 16, HEAT_FILE_HEADER_BYTES + install->heat_end * 8);
    if (error != 0) {
        return error;
    }
    install->heat_end += (n - 16) / 8;
    if (install->heat_end != total) {
        return 0;
    }
    unsigned char sum[8];
    bytes_little_endian_put(sum, XXH3_64bits_digest(install->heat_hash), 8);
    return heat_put(install, sum, sizeof(sum), HEAT_FILE_HEADER_BYTES + total * 8);
}

/* ---- Recording progress, and resuming an interrupted installation ---- */

static int progress_fail(const struct install *install)
{
    return file_fail(install, "cannot make the progress durable");
}

/* Syncs the index and the current segment, and then writes the progress file. Does nothing until
 * enough bytes have arrived, or while warm values are still unchecked. */
static int progress_note(struct install *install)
{
    const struct checkpoint_receiver *receiver = &install->receiver;
    const uint64_t step =
        number_max(STEP_BYTES_MIN, number_min(install->noted.offset / STEP_PARTS, STEP_BYTES_MAX));
    if (!install->is_resumable || receiver->n_open_inline > 0 ||
        receiver->reader.offset < install->noted.offset + step) {
        return 0;
    }
    install->noted.offset = receiver->reader.offset;
    const struct checkpoint_progress progress = {.place = install->noted,
                                                 .frames = receiver->reader.number,
                                                 .version = install->version,
                                                 .position = receiver->position,
                                                 .sums = receiver->sums,
                                                 .n_dictionaries = receiver->dictionaries.n,
                                                 .live_bytes = receiver->audit.live_bytes,
                                                 .segment = install->segment,
                                                 .segment_end = install->segment_end};
    const int error = index_result(receiver, warm_fill_commit(install->fill));
    if (error) {
        return error;
    }
    const bool is_synced = install->segment_fd < 0 || (file_sync(install->segment_fd) == 0 &&
                                                       file_sync(install->cold_fd) == 0);
    if (!is_synced || checkpoint_progress_store(install->warm_dir, &progress) != 0) {
        return progress_fail(install);
    }
    return 0;
}

/* Calls the `lost` callback again for each lost value among the rows that were stored before the
 * installation resumed. */
static int markers_report(struct install *install)
{
    struct checkpoint_receiver *receiver = &install->receiver;
    struct warm_copy_row row = {0};
    enum tiers_space space = TIERS_SPACE_USER;
    int error = warm_fill_read(install->fill, &install->read);
    for (uint64_t n = 0; error == 0 && n < receiver->sums.markers;) {
        error = warm_next(install->read, space, row.key, row.key_len, &row.key, &row.key_len,
                          &row.item);
        if (error == TIERS_NOT_FOUND && space == TIERS_SPACE_USER) {
            space = TIERS_SPACE_SYSTEM;
            row = (struct warm_copy_row){0};
            error = 0;
        } else if (error == 0 && warm_item_is_lost(&row.item)) {
            n++;
            error = checkpoint_inline_check(receiver, space, &row);
        }
    }
    return error;
}

/* Returns the total size of the segment files before the current segment. */
static uint64_t earlier_segments_size(const struct install *install)
{
    uint64_t bytes = 0, id;
    struct stat status;
    DIR *folder = opendir(install->cold_dir);
    if (folder == NULL) {
        return 0;
    }
    for (const struct dirent *entry; (entry = readdir(folder)) != NULL;) {
        if (cold_name_parse(entry->d_name, &id) && id < install->segment &&
            fstatat(install->cold_fd, entry->d_name, &status, 0) == 0) {
            bytes += (uint64_t)status.st_size;
        }
    }
    closedir(folder);
    return bytes;
}

/* Reopens the last segment, and truncates it to the recorded size. Checks its bytes again, because
 * the check of later frames needs the segment's dictionary and the start of its last record. */
static int segment_resume(struct install *install)
{
    struct checkpoint_receiver *receiver = &install->receiver;
    install->segment_fd =
        file_open(install->cold_fd, cold_name_of(install->segment).text, O_RDWR, 0);
    if (install->segment_fd < 0 ||
        earlier_segments_size(install) + install->segment_end != receiver->sums.arrived_bytes) {
        return TIERS_CORRUPT;
    }
    unsigned char *bytes = malloc(CHECKPOINT_FRAME_BYTES);
    int error = bytes != NULL ? 0 : TIERS_NO_MEMORY;
    receiver->audit.live_bytes = receiver->sums.earlier_live_bytes;
    for (uint64_t at = 0; error == 0 && at < install->segment_end; at += CHECKPOINT_FRAME_BYTES) {
        const size_t n = number_min(install->segment_end - at, CHECKPOINT_FRAME_BYTES);
        if (file_read(install->segment_fd, bytes, n, at) != (ssize_t)n) {
            error = TIERS_CORRUPT;
            break;
        }
        error = checkpoint_segment_check(receiver, install->segment, at, bytes, n);
    }
    free(bytes);
    if (error != 0) {
        return error;
    }
    if (file_truncate(install->segment_fd, install->segment_end) != 0) {
        return progress_fail(install);
    }
    return 0;
}

/* Reopens the index and the last segment of an interrupted installation. */
static int reopen_files(struct install *install, bool has_dictionaries)
{
    int error = index_open(install, has_dictionaries ? &install->receiver.dictionaries : NULL);
    if (error != 0) {
        return error;
    }
    error = markers_report(install);
    if (error != 0 || install->segment == 0) {
        return error;
    }
    return segment_resume(install);
}

/* Restores the state of an interrupted installation from its progress file. Returns TIERS_STALE if
 * the stored part is missing, belongs to another stream, or is damaged. */
static int install_resume(struct checkpoint_receiver *receiver)
{
    struct install *install = receiver->context;
    struct checkpoint_progress progress;
    if (!checkpoint_progress_load(install->warm_dir, &progress) ||
        memcmp(&progress.place, &install->noted, sizeof(progress.place)) != 0) {
        return checkpoint_fail(receiver, TIERS_STALE,
                               "the first part of this checkpoint is not here");
    }
    receiver->reader.number = (uint32_t)progress.frames;
    receiver->position = progress.position;
    receiver->sums = progress.sums;
    install->is_resumable = true;
    install->version = progress.version;
    install->segment = progress.segment;
    install->segment_end = progress.segment_end;
    const int error = reopen_files(install, progress.n_dictionaries > 0);
    const bool is_sound =
        receiver->audit.live_bytes == progress.live_bytes && !receiver->audit.stream.is_damaged;
    if (error == TIERS_CORRUPT || error == TIERS_NOT_FOUND || (error == 0 && !is_sound)) {
        return checkpoint_fail(receiver, TIERS_STALE,
                               "the stored part of the checkpoint is damaged");
    }
    return error;
}

/* ---- The installation from start to end ---- */

static int frame_store(struct checkpoint_receiver *receiver)
{
    struct install *install = receiver->context;
    places_yield(install);
    if (receiver->reader.type == CHECKPOINT_FRAME_HEAT) {
        return heat_store(install);
    }
    if (receiver->reader.type == CHECKPOINT_FRAME_SEGMENT) {
        const int error = segment_store(install);
        if (error != 0) {
            return error;
        }
    }
    return progress_note(install);
}

static int install_end(struct install *install)
{
    int error = installed_segment_end(install);
    if (error) {
        return error;
    }
    if (file_sync(install->cold_fd) != 0) {
        return file_fail(install, "cannot sync the cold directory");
    }
    if (install->noted.offset != 0 && checkpoint_progress_remove(install->warm_dir) != 0) {
        return progress_fail(install);
    }
    return index_result(&install->receiver,
                        warm_fill_end(install->fill, &install->receiver.position));
}

static int directories_open(struct install *install, const char *warm_dir, const char *cold_dir)
{
    install->warm_fd = file_folder_open(warm_dir);
    if (install->warm_fd < 0) {
        return file_fail(install, "cannot create the directory %s", warm_dir);
    }
    install->cold_fd = file_folder_open(cold_dir);
    if (install->cold_fd < 0) {
        return file_fail(install, "cannot create the directory %s", cold_dir);
    }
    struct stat warm, cold;
    install->shares_disk = fstat(install->warm_fd, &warm) != 0 ||
                           fstat(install->cold_fd, &cold) != 0 || warm.st_dev == cold.st_dev;
    return 0;
}

int tiers_checkpoint_install(const char *warm_dir, const char *cold_dir,
                             tiers_checkpoint_source source, void *context,
                             const struct tiers_checkpoint_choices *choices,
                             struct tiers_position *ret_position, char *error_text,
                             size_t error_text_size)
{
    static const struct checkpoint_keeper keeper = {.resume = install_resume,
                                                    .begin = index_begin,
                                                    .row = row_store,
                                                    .rows_end = rows_end,
                                                    .find = item_find,
                                                    .frame = frame_store};
    static const struct tiers_checkpoint_choices no_choices;
    if (choices == NULL) {
        choices = &no_choices;
    }
    const struct tiers_checkpoint_place *from = &choices->from;
    struct install install = {
        .receiver = {.keeper = &keeper,
                     .context = &install,
                     .reader = {.source = source, .context = context, .offset = from->offset},
                     .findings = {.lost = choices->lost, .context = context},
                     .room = choices->room,
                     .places = &install.places,
                     .takes_damage = choices->takes_damage,
                     .error_text = error_text,
                     .error_text_size = error_text_size},
        .warm_dir = warm_dir,
        .cold_dir = cold_dir,
        .noted = *from,
        .choices = choices,
        .is_resumed = from->offset != 0,
        .create_flags = O_WRONLY | O_CREAT | (from->offset == 0 ? O_EXCL : O_TRUNC),
        .cold_fd = -1,
        .segment_fd = -1,
        .warm_fd = -1,
        .heat_fd = -1};
    int error = tiers_lmdb_version_check(error_text, error_text_size);
    if (error != 0) {
        return error;
    }
    error = directories_open(&install, warm_dir, cold_dir);
    if (error != 0) {
        goto done;
    }
    checkpoint_places_begin(&install.places, warm_dir, CHECKPOINT_PLACES_MEMORY_BYTES);
    error = checkpoint_receive(&install.receiver);
    checkpoint_places_free(&install.places);
    if (error != 0) {
        goto done;
    }
    error = install_end(&install);

done:
    if (install.fill != NULL) {
        warm_fill_close(install.fill);
    }
    if (install.segment_fd >= 0) {
        close(install.segment_fd);
    }
    if (install.cold_fd >= 0) {
        close(install.cold_fd);
    }
    if (install.warm_fd >= 0) {
        close(install.warm_fd);
    }
    if (install.heat_fd >= 0) {
        close(install.heat_fd);
    }
    XXH3_freeState(install.heat_hash);
    if (error == 0) {
        cold_owner_mark(warm_dir, cold_dir);
        *ret_position = install.receiver.position;
    }
    return error;
}
