/* The log over real files: what was written is there after a start, and segments are used again. */
#include "lib/test.h"

#include "lib/random.h"
#include "lib/system_calls.h"
#include "lib/temp_folder.h"
#include "lib/wait.h"
#include "lib/whole_file.h"
#include "log/disk.h"
#include "log/format.h"
#include "log/log.h"

#include <errno.h>
#include <glob.h>
#include <linux/magic.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <unistd.h>

#define ENTRIES       500
#define ENTRY_BYTES   5000
#define SEGMENT_BYTES (256u << 10)

struct folder {
    char temp[TEMP_FOLDER_PATH_BYTES];
    char path[TEMP_FOLDER_PATH_BYTES + 8];
    int event_fd;
    uint64_t loaded; /* The last entry */
    uint64_t applied;
    unsigned done;
};

static void fill_entry(uint64_t index, char *ret_payload)
{
    random_text(index, ret_payload, ENTRY_BYTES);
}

static int load_header(void *context, const struct log_segment_header *header)
{
    struct folder *folder = context;
    folder->loaded = header->index;
    return 0;
}

static int load_entry(void *context, uint64_t index, const struct log_entry *entry)
{
    struct folder *folder = context;
    char wanted[ENTRY_BYTES];
    fill_entry(index, wanted);
    assert_int_equal(index, folder->loaded + 1);
    assert_int_equal(entry->bytes, ENTRY_BYTES);
    assert_memory_equal(entry->payload, wanted, ENTRY_BYTES);
    folder->loaded = index;
    return 0;
}

static void describe(void *context, uint64_t index, struct log_segment_header *ret_header)
{
    ret_header->term = index > 0;
}

static struct log *open_log(struct folder *folder)
{
    const struct log_options options = {.directory = folder->path,
                                        .segment_bytes = SEGMENT_BYTES,
                                        .event_fd = folder->event_fd,
                                        .applied = folder->applied,
                                        .context = folder,
                                        .load_header = load_header,
                                        .load_entry = load_entry,
                                        .describe = describe};
    char error_text[256] = "";
    struct log *log = NULL;
    int error = log_open(&options, &log, error_text, sizeof(error_text));
    if (error != 0) {
        fail_msg("%s", error_text);
    }
    return log;
}

struct request {
    struct log_append append;
    struct folder *folder;
    struct log_entry entry;
    char payload[ENTRY_BYTES];
};

static void appended(struct log_append *append, int error)
{
    struct request *request = (struct request *)append;
    assert_int_equal(error, 0);
    request->folder->done++;
    free(request);
}

static void append_one(struct folder *folder, struct log *log, uint64_t index)
{
    struct request *request = calloc(1, sizeof(*request));
    assert_non_null(request);
    fill_entry(index, request->payload);
    request->folder = folder;
    request->entry =
        (struct log_entry){.term = 1, .type = 1, .payload = request->payload, .bytes = ENTRY_BYTES};
    request->append =
        (struct log_append){.index = index, .entries = &request->entry, .n = 1, .done = appended};
    log_append(log, &request->append);
}

/* Waits as an event loop does: only when the descriptor says so. */
static void wait_done(struct folder *folder, struct log *log, unsigned n)
{
    while (folder->done < n) {
        struct pollfd descriptor = {.fd = folder->event_fd, .events = POLLIN};
        uint64_t events;
        assert_int_equal(poll(&descriptor, 1, 60000), 1);
        assert_int_equal(read(folder->event_fd, &events, sizeof(events)), sizeof(events));
        log_reap(log, false);
    }
}

static void folder_open(struct folder *folder)
{
    memset(folder, 0, sizeof(*folder));
    temp_folder_make(folder->temp);
    snprintf(folder->path, sizeof(folder->path), "%s/log", folder->temp);
    folder->event_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    assert_true(folder->event_fd >= 0);
}

static void folder_close(struct folder *folder)
{
    close(folder->event_fd);
    temp_folder_remove(folder->temp);
}

TEST(entries_are_there_after_a_start)
{
    struct folder folder;
    folder_open(&folder);
    struct log *log = open_log(&folder);
    for (uint64_t index = 1; index <= ENTRIES; index++) {
        append_one(&folder, log, index);
        if (index % 50 == 0) {
            wait_done(&folder, log, (unsigned)index);
        }
    }
    log_close(log);
    log = open_log(&folder);
    assert_int_equal(folder.loaded, ENTRIES);
    assert_int_equal(log_last(log), ENTRIES);

    struct log_entry entry;
    size_t n;
    void *memory;
    char wanted[ENTRY_BYTES];
    fill_entry(77, wanted);
    assert_int_equal(log_read(log, 77, 1, 1, &entry, &n, &memory), 0);
    assert_memory_equal(entry.payload, wanted, ENTRY_BYTES);
    free(memory);
    log_close(log);
    folder_close(&folder);
}

/* A new segment would cost its size in zeros. */
TEST(segments_that_one_flush_frees_are_all_used_again)
{
    const uint64_t burst = 6 * (SEGMENT_BYTES / log_round_up(ENTRY_BYTES, LOG_BLOCK_BYTES));
    struct folder folder;
    struct statfs fs;
    folder_open(&folder);
    assert_int_equal(statfs(folder.temp, &fs), 0);
    if (fs.f_type != EXT4_SUPER_MAGIC || (uint64_t)fs.f_bavail * fs.f_bsize < 2ull << 30) {
        folder_close(&folder);
        skip();
    }
    struct log *log = open_log(&folder);
    for (uint64_t index = 1; index <= burst + burst / 5; index++) {
        append_one(&folder, log, index);
        wait_done(&folder, log, (unsigned)index);
        if (index == burst) {
            log_trim(log, index - 1, index);
        }
    }
    assert_true(log_first(log) > burst / 2);
    log_close(log);

    struct log_disk *disk;
    uint64_t *numbers;
    size_t n;
    assert_int_equal(log_disk_open(folder.path, folder.event_fd, &disk), 0);
    assert_int_equal(log_disk_list(disk, &numbers, &n), 0);
    assert_true(n >= 8); /* None was removed */
    free(numbers);
    log_disk_close(disk);
    folder_close(&folder);
}

TEST(a_trimmed_log_uses_its_segments_again)
{
    struct folder folder;
    folder_open(&folder);
    struct log *log = open_log(&folder);
    for (uint64_t index = 1; index <= ENTRIES; index++) {
        append_one(&folder, log, index);
        wait_done(&folder, log, (unsigned)index);
        log_trim(log, index - 1, index);
        assert_true(log_bytes(log) <= 3 * SEGMENT_BYTES);
    }
    log_close(log);

    struct log_disk *disk;
    uint64_t *numbers;
    size_t n;
    assert_int_equal(log_disk_open(folder.path, folder.event_fd, &disk), 0);
    assert_int_equal(log_disk_list(disk, &numbers, &n), 0);
    assert_true(numbers[n - 1] > 8);
    assert_in_range(n, 1, 5); /* The last one, the next one, and some to be used again */
    free(numbers);
    log_disk_close(disk);

    folder.applied = ENTRIES - 1;
    log = open_log(&folder);
    assert_int_equal(log_last(log), ENTRIES);
    log_close(log);
    folder_close(&folder);
}

/* In how many files the beginning of one of these entries lies. */
static size_t files_with(const struct folder *folder, uint64_t first, uint64_t last)
{
    char pattern[sizeof(folder->path) + 2], payload[ENTRY_BYTES];
    glob_t files;
    size_t n = 0;
    snprintf(pattern, sizeof(pattern), "%s/*", folder->path);
    assert_int_equal(glob(pattern, 0, NULL, &files), 0);
    for (size_t i = 0; i < files.gl_pathc; i++) {
        size_t n_bytes;
        char *bytes = whole_file_read(files.gl_pathv[i], &n_bytes);
        bool has = false;
        for (uint64_t index = first; index <= last && !has; index += 10) {
            fill_entry(index, payload);
            has = memmem(bytes, n_bytes, payload, 64) != NULL;
        }
        n += has;
        free(bytes);
    }
    globfree(&files);
    return n;
}

static bool purge_step(struct log *log, uint64_t serial)
{
    log_reap(log, false);
    log_trim(log, log_last(log), log_purge(log, serial) + 1);
    return log_purged(log) == serial;
}

TEST(a_purge_leaves_no_byte_in_segments_that_were_used_again)
{
    const unsigned n = 200;
    struct folder folder;
    folder_open(&folder);
    struct log *log = open_log(&folder);
    for (unsigned index = 1; index <= n; index++) {
        append_one(&folder, log, index);
        wait_done(&folder, log, index);
        log_trim(log, index, index);
    }
    assert_true(files_with(&folder, 1, n) > 1);
    REPEAT_UNTIL(purge_step(log, 7));
    append_one(&folder, log, n + 1);
    wait_done(&folder, log, n + 1);
    log_close(log);
    assert_int_equal(files_with(&folder, 1, n), 0);
    assert_int_equal(files_with(&folder, n + 1, n + 1), 1);

    folder.applied = n;
    log = open_log(&folder);
    assert_int_equal(folder.loaded, n + 1);
    assert_int_equal(log_purged(log), 7);
    log_close(log);
    folder_close(&folder);
}

/* As under a shortage of memory. The filter stays, so this is the last test. */
TEST(the_log_goes_on_when_io_uring_refuses_a_write)
{
    struct folder folder;
    folder_open(&folder);
    struct log *log = open_log(&folder);
    append_one(&folder, log, 1);
    wait_done(&folder, log, 1);
    system_calls_refuse(SYS_io_uring_enter, SYS_io_uring_enter, EAGAIN);
    for (uint64_t index = 2; index <= 20; index++) {
        append_one(&folder, log, index);
    }
    wait_done(&folder, log, 20);
    log_close(log);
    log = open_log(&folder);
    assert_int_equal(folder.loaded, 20);
    log_close(log);
    folder_close(&folder);
}
