/* How fast the log appends groups and reads them again, to be held against fio on the same file
 * system.
 *
 * Appends random bytes with two groups waiting, as the replica does under load, and gives segments up
 * as it goes on. Then it writes MIB more, drops them from the page cache, and reads them in messages
 * of 1 MiB, as for a node that lags. Prints both rates. The folder
 * must exist and be empty.
 *
 * Usage: log_bench FOLDER [MIB] [GROUP_BYTES]
 */
#include "log/log.h"
#include "tierbench/base/clock.h"

#include <dirent.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <time.h>
#include <unistd.h>

#define SEGMENT_BYTES (8u << 20)
#define MESSAGE_BYTES (1u << 20)
#define WAITING       2

struct bench {
    struct log *log;
    int event_fd;
    unsigned char *group;
    size_t group_bytes;
    uint64_t stored;
    int error;
};

struct request {
    struct log_append append;
    struct log_entry entry;
    struct bench *bench;
};

static int load_nothing(void *context, const struct log_segment_header *header)
{
    (void)context;
    (void)header;
    return 0;
}

static int load_no_entry(void *context, uint64_t index, const struct log_entry *entry)
{
    (void)context;
    (void)index;
    (void)entry;
    return 0;
}

static void describe(void *context, uint64_t index, struct log_segment_header *ret_header)
{
    (void)context;
    ret_header->term = index > 0;
}

static void stored(struct log_append *append, int error)
{
    struct request *request = (struct request *)append;
    request->bench->stored++;
    request->bench->error = error;
}

static void wait_for(struct bench *bench, uint64_t n)
{
    while (bench->stored < n && bench->error == 0) {
        struct pollfd descriptor = {.fd = bench->event_fd, .events = POLLIN};
        uint64_t events;
        if (poll(&descriptor, 1, -1) == 1 && read(bench->event_fd, &events, sizeof(events)) > 0) {
            log_reap(bench->log, false);
        }
    }
}

/* Bytes a second. With `trims` only the last segments stay. */
static double append_groups(struct bench *bench, uint64_t n, bool trims)
{
    static struct request requests[WAITING];
    uint64_t first = bench->stored + 1;
    double begin = clock_seconds(CLOCK_MONOTONIC);
    for (uint64_t index = first; index < first + n && bench->error == 0; index++) {
        struct request *request = &requests[index % WAITING];
        wait_for(bench, index > WAITING ? index - WAITING : 0);
        *request = (struct request){
            .entry = {.term = 1, .type = 1, .payload = bench->group, .bytes = bench->group_bytes},
            .bench = bench};
        request->append =
            (struct log_append){.index = index, .entries = &request->entry, .n = 1, .done = stored};
        log_append(bench->log, &request->append);
        if (trims && index > 1) {
            log_trim(bench->log, index - 1, index - 1);
        }
    }
    wait_for(bench, first + n - 1);
    return (double)n * (double)bench->group_bytes / (clock_seconds(CLOCK_MONOTONIC) - begin);
}

/* Lets the page cache forget what the folder has. */
static void forget(const char *folder)
{
    char path[4096];
    DIR *stream = opendir(folder);
    const struct dirent *entry;
    while (stream != NULL && (entry = readdir(stream)) != NULL) {
        snprintf(path, sizeof(path), "%s/%s", folder, entry->d_name);
        int fd = open(path, O_RDONLY | O_CLOEXEC);
        if (fd >= 0) {
            posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
            close(fd);
        }
    }
    if (stream != NULL) {
        closedir(stream);
    }
}

static double read_groups(struct bench *bench, uint64_t first, uint64_t last)
{
    static struct log_entry entries[1024];
    double begin = clock_seconds(CLOCK_MONOTONIC);
    for (uint64_t index = first; index <= last && bench->error == 0;) {
        size_t n;
        void *memory;
        bench->error = log_read(bench->log, index, MESSAGE_BYTES, 1024, entries, &n, &memory);
        if (bench->error == 0) {
            index += n;
            free(memory);
        }
    }
    return (double)(last + 1 - first) * (double)bench->group_bytes /
           (clock_seconds(CLOCK_MONOTONIC) - begin);
}

int main(int argc, char **argv)
{
    uint64_t bytes = (argc > 2 ? strtoull(argv[2], NULL, 10) : 256) << 20;
    struct bench bench = {.event_fd = eventfd(0, EFD_CLOEXEC),
                          .group_bytes = argc > 3 ? strtoull(argv[3], NULL, 10) : MESSAGE_BYTES};
    char text[512];
    if (argc < 2 || bytes == 0 || bench.group_bytes == 0) {
        fprintf(stderr, "usage: log_bench FOLDER [MIB] [GROUP_BYTES]\n");
        return 2;
    }
    bench.group = malloc(bench.group_bytes);
    if (bench.group == NULL || bench.event_fd < 0) {
        return 1;
    }
    srandom(1);
    for (size_t i = 0; i < bench.group_bytes; i++) {
        bench.group[i] = (unsigned char)random();
    }
    const struct log_options options = {.directory = argv[1],
                                        .segment_bytes = SEGMENT_BYTES,
                                        .event_fd = bench.event_fd,
                                        .load_header = load_nothing,
                                        .load_entry = load_no_entry,
                                        .describe = describe};
    if (log_open(&options, &bench.log, text, sizeof(text)) != 0) {
        fprintf(stderr, "log_bench: %s\n", text);
        return 1;
    }
    uint64_t n = bytes / bench.group_bytes + 1;
    append_groups(&bench, n / 4 + 1, true); /* Segments that are used again are there from now on */
    double appended = append_groups(&bench, n, true);
    uint64_t first = bench.stored + 1;
    append_groups(&bench, n, false);
    forget(argv[1]);
    double read = read_groups(&bench, first, bench.stored);
    log_close(bench.log);
    if (bench.error != 0) {
        fprintf(stderr, "log_bench: %s\n", strerror(-bench.error));
        return 1;
    }
    printf("appended_bytes_per_second %.0f\nread_bytes_per_second %.0f\n", appended, read);
    free(bench.group);
    close(bench.event_fd);
    return 0;
}
