/* Lists numbered files, and finds the last entry of a log without opening the log. See files.h. */
#include "log/files.h"

#include "base/array.h"
#include "base/file.h"
#include "base/number.h"
#include "log/format.h"

#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define DIGITS 16

static int compare(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a;
    uint64_t y = *(const uint64_t *)b;
    return x < y ? -1 : x > y;
}

int log_files_list(int folder, const char *suffix, uint64_t **ret_numbers, size_t *ret_n)
{
    int fd = file_open(folder, ".", O_RDONLY | O_DIRECTORY, 0);
    if (fd < 0) {
        return -errno;
    }
    DIR *stream = fdopendir(fd);
    if (stream == NULL) {
        return -errno;
    }
    uint64_t *numbers = NULL;
    size_t n = 0;
    size_t capacity = 0;
    const struct dirent *entry;
    while ((errno = 0, entry = readdir(stream)) != NULL) {
        if (strspn(entry->d_name, "0123456789") != DIGITS ||
            strcmp(entry->d_name + DIGITS, suffix) != 0) {
            continue;
        }
        if (!array_reserve(&numbers, &capacity, n + 1)) {
            errno = ENOMEM;
            break;
        }
        numbers[n++] = strtoull(entry->d_name, NULL, 10);
    }
    int error = -errno;
    closedir(stream);
    if (error != 0) {
        free(numbers);
        return error;
    }
    if (n > 0) {
        qsort(numbers, n, sizeof(*numbers), compare);
    }
    *ret_numbers = numbers;
    *ret_n = n;
    return 0;
}

/* Scans the bytes of segment `number`, and returns the highest entry index, at least `index`. It
 * continues past damage. A damaged entry counts if its header still shows the next index. */
static uint64_t groups_last_index(uint64_t number, const char *bytes, size_t n, uint64_t index)
{
    for (size_t at = 0, needed; at < n;) {
        struct log_group group;
        if (log_group_decode(number, bytes + at, n - at, &group, &needed)) {
            index = number_max(index, group.index);
            at += log_group_bytes(group.entry.bytes);
        } else {
            index += index > 0 && log_group_begins(bytes + at, n - at, index + 1);
            at += 8;
        }
    }
    return index;
}

/* Returns the index in the log's receipt, the stored record that names the last durable entry.
 * Returns 0 if there is no valid receipt. */
static uint64_t receipt_index(int folder)
{
    unsigned char block[LOG_BLOCK_BYTES];
    struct log_receipt receipt;
    return log_files_record_read(folder, LOG_DISK_COPIES, block) == 0 &&
                   log_receipt_decode(block, &receipt)
               ? receipt.header.index
               : 0;
}

/* Sets *ret_index to the last entry index in a segment file, or to 0 if the file is unreadable.
 * Returns false if the segment was never used. */
static bool segment_last_index(int folder, uint64_t number, uint64_t *ret_index)
{
    struct log_segment_header header = {0};
    const int fd = log_files_open(folder, number, O_RDONLY);
    if (fd < 0 && errno == ENOENT) {
        /* The file has vanished since the folder was listed. It counts as unused, because opening
         * the log removes unused files. */
        return false;
    }
    *ret_index = 0;
    if (fd < 0) {
        return true;
    }
    const off_t size = lseek(fd, 0, SEEK_END);
    const size_t n = size > 0 ? (size_t)size : 0;
    bool is_used = size != 0; /* An unreadable file counts as used */
    void *bytes = NULL;
    if (n > 0) {
        bytes = malloc(n);
    }
    if (bytes != NULL && file_read(fd, bytes, n, 0) == size) {
        const bool has_header = log_segment_header_decode(number, bytes, n, &header) == 0;
        *ret_index = groups_last_index(number, bytes, n, header.index);
        is_used = has_header || *ret_index > 0;
    }
    free(bytes);
    close(fd);
    return is_used;
}

uint64_t log_files_last_index(const char *directory)
{
    uint64_t *numbers = NULL, index = 0;
    size_t n = 0;
    const int folder = file_open(AT_FDCWD, directory, O_RDONLY | O_DIRECTORY, 0);
    if (folder < 0) {
        return 0;
    }
    (void)log_files_list(folder, ".log", &numbers, &n);
    while (n > 0 && !segment_last_index(folder, numbers[n - 1], &index)) {
        n--;
    }
    if (index > 0) {
        index = number_max(index, receipt_index(folder));
    }
    free(numbers);
    close(folder);
    return index;
}

int log_files_record_read(int folder, unsigned block, void *ret_block)
{
    memset(ret_block, 0, LOG_BLOCK_BYTES);
    const int fd = file_open(folder, LOG_RECORD_NAME, O_RDONLY, 0);
    if (fd < 0) {
        return errno == ENOENT ? 0 : -errno;
    }
    const ssize_t n = file_read(fd, ret_block, LOG_BLOCK_BYTES, (uint64_t)block * LOG_BLOCK_BYTES);
    return file_close(fd, n < 0 ? -1 : 0) == 0 ? 0 : -errno;
}

struct file_path log_files_name(uint64_t segment)
{
    return file_path_of(LOG_DISK_SEGMENT_NAME, (unsigned long long)segment);
}

int log_files_open(int folder, uint64_t segment, int flags)
{
    const struct file_path name = log_files_name(segment);
    if ((flags & O_DIRECT) != 0) {
        return file_open_direct(folder, name.text, flags & ~O_DIRECT, LOG_BLOCK_BYTES);
    }
    return file_open(folder, name.text, flags, 0);
}
