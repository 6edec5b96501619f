/* See files.h. */
#include "cluster/log/files.h"

#include "base/array.h"
#include "base/file.h"
#include "cluster/log/format.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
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
    DIR *stream = fd < 0 ? NULL : fdopendir(fd);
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

/* False: the segment was never used. */
static bool segment_last_index(int folder, uint64_t number, uint64_t *ret_index)
{
    char name[32];
    struct log_origin origin = {0};
    struct log_group group;
    size_t needed;
    snprintf(name, sizeof(name), LOG_DISK_SEGMENT_NAME, (unsigned long long)number);
    const int fd = file_open(folder, name, O_RDONLY, 0);
    const off_t size = fd >= 0 ? lseek(fd, 0, SEEK_END) : -1;
    const size_t n = size > 0 ? (size_t)size : 0;
    void *bytes = n > 0 ? malloc(n) : NULL;
    const bool is_read = bytes != NULL && file_read(fd, bytes, n, 0) == size;
    const bool is_used = is_read && log_origin_decode(number, bytes, n, &origin) == 0;
    *ret_index = origin.index;
    for (size_t at = log_origin_bytes(origin.bytes);
         is_used && at < n && log_group_find(number, 0, bytes, n, &at, &group, &needed);
         at += log_group_bytes(group.entry.bytes)) {
        *ret_index = group.index > *ret_index ? group.index : *ret_index;
    }
    free(bytes);
    if (fd >= 0) {
        close(fd);
    }
    return is_used || (!is_read && size != 0);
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
    free(numbers);
    close(folder);
    return index;
}
