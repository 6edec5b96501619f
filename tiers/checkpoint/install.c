/* Puts what checkpoint/receive.h has checked into new directories. Runs on the caller's thread and blocks.
 *
 * Writes everything as it arrives and syncs it at the end: rows into a new index (warm/copy.c),
 * segments into files. After any failure the directories are of no use. The caller has not put them
 * to use yet, and deletes them. */
#include "base/bytes.h"
#include "base/file.h"
#include "checkpoint/receive.h"
#include "cold/header.h"
#include "heat/heat_file.h"
#include "owner.h"
#include "uring/uring.h"
#include "warm/copy.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <xxhash.h>

/* After this many bytes of a segment the disk starts to write them, so that the sync at the end is
 * short. */
#define WRITE_BACK_BYTES (4u << 20)

struct install {
    struct checkpoint_receiver receiver;
    const char *warm_dir;
    struct warm_fill *fill;
    struct warm_read *read; /* Of the fill, after the last row */
    int cold_fd;            /* The directory */
    uint64_t segment;       /* The one being written; 0: none yet */
    int segment_fd;         /* -1: none */
    uint64_t segment_end;   /* Bytes written to it so far */
    int warm_fd;            /* The directory */
    int heat_fd;            /* -1: none */
    uint64_t heat_end;      /* Words written so far */
    XXH3_state_t *heat_hash;
};

/* ---- The index ---- */

static int index_result(const struct checkpoint_receiver *receiver, int error)
{
    return error == 0 || error == TIERS_NOT_FOUND
               ? error
               : checkpoint_fail(receiver, error, "cannot store the rows of the checkpoint: %s",
                                 tiers_strerror(error));
}

static int index_begin(struct checkpoint_receiver *receiver, enum warm_copy_needs needs)
{
    struct install *install = receiver->context;
    return warm_fill_open(install->warm_dir, needs, &install->fill, receiver->error_text,
                          receiver->error_text_size);
}

static int row_store(struct checkpoint_receiver *receiver, enum warm_copy_table table,
                     const struct warm_copy_row *row, bool is_open)
{
    const struct install *install = receiver->context;
    (void)is_open;
    return index_result(receiver, warm_fill_row(install->fill, table, row));
}

static int open_inline_check(struct install *install, enum tiers_space space)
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

static int rows_end(struct checkpoint_receiver *receiver)
{
    struct install *install = receiver->context;
    int error = index_result(receiver, warm_fill_read(install->fill, &install->read));
    if (error == 0 && receiver->n_open_inline > 0) {
        error = open_inline_check(install, TIERS_SPACE_USER);
        error = error ? error : open_inline_check(install, TIERS_SPACE_SYSTEM);
    }
    return error;
}

static int item_find(void *context, const struct cold_item *record, struct warm_item *ret_item)
{
    const struct checkpoint_receiver *receiver = context;
    const struct install *install = receiver->context;
    return index_result(
        receiver, warm_get(install->read, record->space, record->key, record->key_len, ret_item));
}

/* ---- Files ---- */

/* Completes the file that is being written. */
static int installed_segment_end(struct install *install)
{
    if (install->segment_fd < 0) {
        return 0;
    }
    int cause = file_sync(install->segment_fd) == 0 ? 0 : errno;
    close(install->segment_fd);
    install->segment_fd = -1;
    return cause == 0 ? 0
                      : checkpoint_fail(&install->receiver, uring_status(cause),
                                        "cannot sync cold segment %016llx: %s",
                                        (unsigned long long)install->segment, strerror(cause));
}

static int segment_begin(struct install *install, uint64_t id)
{
    int error = installed_segment_end(install);
    if (error) {
        return error;
    }
    char name[COLD_NAME_BYTES];
    cold_name_print(id, name);
    install->segment_fd = file_open(install->cold_fd, name, O_WRONLY | O_CREAT | O_EXCL, 0600);
    if (install->segment_fd < 0) {
        int cause = errno;
        return checkpoint_fail(&install->receiver, uring_status(cause),
                               "cannot create cold segment %s: %s", name, strerror(cause));
    }
    install->segment = id;
    install->segment_end = 0;
    return 0;
}

static int segment_store(struct install *install)
{
    const unsigned char *in = install->receiver.reader.payload;
    uint64_t id = little_endian_get(in, 8);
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
        int cause = errno;
        return checkpoint_fail(&install->receiver, uring_status(cause),
                               "cannot write cold segment %016llx: %s", (unsigned long long)id,
                               strerror(cause));
    }
    install->segment_end += n;
    return 0;
}

static int heat_put(struct install *install, const void *bytes, size_t n, uint64_t offset)
{
    if (file_write(install->heat_fd, bytes, n, offset) != 0 ||
        XXH3_64bits_update(install->heat_hash, bytes, n) != XXH_OK) {
        int cause = errno;
        return checkpoint_fail(&install->receiver, uring_status(cause),
                               "cannot write the heat file: %s", strerror(cause));
    }
    return 0;
}

static int heat_begin(struct install *install, uint64_t words)
{
    unsigned char header[HEAT_FILE_HEADER_BYTES] = HEAT_FILE_MAGIC;
    install->heat_fd =
        file_open(install->warm_fd, HEAT_FILE_NAME, O_WRONLY | O_CREAT | O_EXCL, 0600);
    install->heat_hash = XXH3_createState();
    if (install->heat_fd < 0 || install->heat_hash == NULL ||
        XXH3_64bits_reset(install->heat_hash) != XXH_OK) {
        int cause = install->heat_fd < 0 ? errno : ENOMEM;
        return checkpoint_fail(&install->receiver, uring_status(cause),
                               "cannot write the heat file: %s", strerror(cause));
    }
    little_endian_put(header + 8, words, 8);
    return heat_put(install, header, sizeof(header), 0);
}

/* Writes the words as they arrive, and their checksum after the last one. */
static int heat_store(struct install *install)
{
    const unsigned char *in = install->receiver.reader.payload;
    size_t n = install->receiver.reader.n;
    if (n < 16 || (n - 16) % 8 != 0 || little_endian_get(in + 8, 8) != install->heat_end) {
        return checkpoint_fail(&install->receiver, TIERS_CORRUPT,
                               "the checkpoint has parts of the heat in the wrong order");
    }
    uint64_t total = little_endian_get(in, 8);
    int error = install->heat_fd < 0 ? heat_begin(install, total) : 0;
    if (error == 0) {
        error = heat_put(install, in + 16, n - 16, HEAT_FILE_HEADER_BYTES + install->heat_end * 8);
    }
    install->heat_end += (n - 16) / 8;
    if (error == 0 && install->heat_end == total) {
        unsigned char sum[8];
        little_endian_put(sum, XXH3_64bits_digest(install->heat_hash), 8);
        error = heat_put(install, sum, sizeof(sum), HEAT_FILE_HEADER_BYTES + total * 8);
    }
    return error;
}

static int frame_store(struct checkpoint_receiver *receiver)
{
    return receiver->reader.type == CHECKPOINT_FRAME_SEGMENT ? segment_store(receiver->context)
                                                             : heat_store(receiver->context);
}

static int install_end(struct install *install)
{
    int error = installed_segment_end(install);
    if (error) {
        return error;
    }
    if (file_sync(install->cold_fd) != 0) {
        int cause = errno;
        return checkpoint_fail(&install->receiver, uring_status(cause),
                               "cannot sync the cold directory: %s", strerror(cause));
    }
    return index_result(&install->receiver,
                        warm_fill_end(install->fill, &install->receiver.position));
}

/* Makes the directory if it does not exist, and syncs its name. */
static int directory_make(const struct install *install, const char *path)
{
    if ((file_folder_make(AT_FDCWD, path, 0700) != 0 && errno != EEXIST) ||
        file_parent_sync(path) != 0) {
        int cause = errno;
        return checkpoint_fail(&install->receiver, uring_status(cause),
                               "cannot create the directory %s: %s", path, strerror(cause));
    }
    return 0;
}

static int directories_open(struct install *install, const char *warm_dir, const char *cold_dir)
{
    int error = directory_make(install, warm_dir);
    if (error == 0) {
        error = directory_make(install, cold_dir);
    }
    if (error) {
        return error;
    }
    install->cold_fd = file_open(AT_FDCWD, cold_dir, O_RDONLY | O_DIRECTORY, 0);
    if (install->cold_fd < 0) {
        int cause = errno;
        return checkpoint_fail(&install->receiver, uring_status(cause), "cannot open %s: %s",
                               cold_dir, strerror(cause));
    }
    install->warm_fd = file_open(AT_FDCWD, warm_dir, O_RDONLY | O_DIRECTORY, 0);
    if (install->warm_fd < 0) {
        int cause = errno;
        return checkpoint_fail(&install->receiver, uring_status(cause), "cannot open %s: %s",
                               warm_dir, strerror(cause));
    }
    return 0;
}

static int install_run(const char *warm_dir, const char *cold_dir, tiers_checkpoint_source source,
                       void *context, struct checkpoint_receiver choices,
                       struct tiers_position *ret_position, char *error_text,
                       size_t error_text_size)
{
    static const struct checkpoint_keeper keeper = {.begin = index_begin,
                                                    .row = row_store,
                                                    .rows_end = rows_end,
                                                    .find = item_find,
                                                    .frame = frame_store};
    struct install install = {.receiver = {.keeper = &keeper,
                                           .context = &install,
                                           .reader = {.source = source, .context = context},
                                           .findings = choices.findings,
                                           .room = choices.room,
                                           .takes_damage = choices.takes_damage,
                                           .error_text = error_text,
                                           .error_text_size = error_text_size},
                              .warm_dir = warm_dir,
                              .cold_fd = -1,
                              .segment_fd = -1,
                              .warm_fd = -1,
                              .heat_fd = -1};
    int error = directories_open(&install, warm_dir, cold_dir);
    error = error ? error : checkpoint_receive(&install.receiver);
    error = error ? error : install_end(&install);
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
        owner_mark(warm_dir, cold_dir);
        *ret_position = install.receiver.position;
    }
    return error;
}

int tiers_checkpoint_install_with(const char *warm_dir, const char *cold_dir,
                                  tiers_checkpoint_source source, void *context,
                                  tiers_checkpoint_report lost, void *lost_context,
                                  struct tiers_position *ret_position, char *error_text,
                                  size_t error_text_size)
{
    const struct checkpoint_receiver choices = {
        .findings = {.lost = lost, .context = lost_context}};
    return install_run(warm_dir, cold_dir, source, context, choices, ret_position, error_text,
                       error_text_size);
}

int tiers_checkpoint_install_within(const char *warm_dir, const char *cold_dir,
                                    tiers_checkpoint_source source, tiers_checkpoint_report lost,
                                    tiers_checkpoint_room room, void *context,
                                    struct tiers_position *ret_position, char *error_text,
                                    size_t error_text_size)
{
    const struct checkpoint_receiver choices = {.findings = {.lost = lost, .context = context},
                                                .room = room};
    return install_run(warm_dir, cold_dir, source, context, choices, ret_position, error_text,
                       error_text_size);
}

int tiers_checkpoint_salvage(const char *warm_dir, const char *cold_dir,
                             tiers_checkpoint_source source, void *context,
                             struct tiers_position *ret_position, char *error_text,
                             size_t error_text_size)
{
    const struct checkpoint_receiver choices = {.takes_damage = true};
    return install_run(warm_dir, cold_dir, source, context, choices, ret_position, error_text,
                       error_text_size);
}

int tiers_checkpoint_install(const char *warm_dir, const char *cold_dir,
                             tiers_checkpoint_source source, void *context,
                             struct tiers_position *ret_position, char *error_text,
                             size_t error_text_size)
{
    return tiers_checkpoint_install_with(warm_dir, cold_dir, source, context, NULL, NULL,
                                         ret_position, error_text, error_text_size);
}
