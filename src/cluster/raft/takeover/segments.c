/* Repairs a log of release 0.1 whose truncation was interrupted by a crash. It runs before
 * libraft's disk backend opens the directory. See segments.h.
 *
 * A "segment" is a file of that log. A finished segment is named FIRST-LAST, by the indexes of its
 * entries. An "open" segment, named open-N, may still take entries.
 */
#include "cluster/raft/takeover/segments.h"

#include "base/array.h"
#include "base/file.h"

#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define NOTE "truncation"

struct segment {
    unsigned long long first;
    unsigned long long last;
};

static bool parse(const char *name, struct segment *ret_segment)
{
    int consumed = 0;
    return sscanf(name, "%16llu-%16llu%n", &ret_segment->first, &ret_segment->last, &consumed) ==
               2 &&
           consumed == 33 && name[consumed] == '\0';
}

static int by_first_then_last(const void *a, const void *b)
{
    const struct segment *x = a;
    const struct segment *y = b;
    if (x->first != y->first) {
        return x->first < y->first ? -1 : 1;
    }
    return x->last < y->last ? -1 : x->last > y->last;
}

static int list(DIR *handle, struct segment **ret_segments, size_t *ret_n)
{
    struct segment *segments = NULL;
    size_t n = 0;
    size_t capacity = 0;
    struct dirent *entry;
    errno = 0;
    while ((entry = readdir(handle)) != NULL) {
        struct segment segment;
        if (!parse(entry->d_name, &segment)) {
            continue;
        }
        if (!array_reserve(&segments, &capacity, n + 1)) {
            goto fail;
        }
        segments[n++] = segment;
        errno = 0;
    }
    if (errno != 0) {
        goto fail;
    }
    *ret_segments = segments;
    *ret_n = n;
    return 0;
fail:
    free(segments);
    return -1;
}

/* ---- Repair ---- */

/* Returns the index that the file "truncation" records. Returns 0 if the file is missing or
 * incomplete, which means that no truncation has begun. */
static uint64_t noted_truncation(int folder)
{
    char text[32];
    const ssize_t n = file_load(folder, NOTE, text, sizeof(text));
    char newline = '\0';
    uint64_t index = 0;
    return n > 0 && sscanf(text, "%" SCNu64 "%c", &index, &newline) == 2 && newline == '\n' ? index
                                                                                            : 0;
}

/* Whether a segment contains entries on both sides of `index`. After a truncation none does: it
 * ends the open segment, and a new one begins at the new end of the log. */
static bool reaches_across(const struct segment *segments, size_t n, uint64_t index)
{
    for (size_t i = 0; i < n; i++) {
        if (segments[i].first < index && index <= segments[i].last) {
            return true;
        }
    }
    return false;
}

static int remove_segment(int folder, const struct segment *segment)
{
    char name[48];
    snprintf(name, sizeof(name), "%016llu-%016llu", segment->first, segment->last);
    return file_unlink(folder, name);
}

/* Removes the shorter of two segments with the same first index. It is a copy that was to replace
 * the longer one, which still has all its entries. */
static int remove_copies(int folder, struct segment *segments, size_t *n, unsigned *removed)
{
    size_t kept = 0;
    for (size_t i = 0; i < *n; i++) {
        if (i + 1 < *n && segments[i].first == segments[i + 1].first) {
            if (remove_segment(folder, &segments[i]) != 0) {
                return -1;
            }
            ++*removed;
        } else {
            segments[kept++] = segments[i];
        }
    }
    *n = kept;
    return 0;
}

/* Completes an interrupted truncation. libraft removes segments in order. So if a gap between two
 * segments begins exactly at the recorded index, the segments after the gap were to be removed too.
 * Any other gap is damage, which is left to the operator. */
static int complete_truncation(int folder, const struct segment *segments, size_t n,
                               unsigned *removed)
{
    size_t i = 1;
    while (i < n && segments[i].first == segments[i - 1].last + 1) {
        i++;
    }
    uint64_t index = noted_truncation(folder);
    if (i >= n || index == 0 || segments[i - 1].last + 1 != index) {
        return 0;
    }
    for (size_t j = n; j > i; j--) {
        if (remove_segment(folder, &segments[j - 1]) != 0) {
            return -1;
        }
        ++*removed;
    }
    return 0;
}

/* Removes the open segments if a truncation was recorded but not carried out. Entries stored after
 * it were never acknowledged, and do not follow the entries before them. The open segments may also
 * hold entries that were to be truncated. */
static int undo_truncation(DIR *handle, const struct segment *segments, size_t n, unsigned *removed)
{
    uint64_t index = noted_truncation(dirfd(handle));
    if (index == 0 || !reaches_across(segments, n, index)) {
        return 0;
    }
    rewinddir(handle);
    struct dirent *entry;
    while ((entry = readdir(handle)) != NULL) {
        if (strncmp(entry->d_name, "open-", 5) != 0 ||
            entry->d_name[5 + strspn(entry->d_name + 5, "0123456789")] != '\0') {
            continue;
        }
        if (file_unlink(dirfd(handle), entry->d_name) != 0) {
            return -1;
        }
        ++*removed;
    }
    return 0;
}

int segments_repair(const char *directory, unsigned *ret_removed, char *error_text,
                    size_t error_text_size)
{
    DIR *handle = opendir(directory);
    struct segment *segments = NULL;
    size_t n = 0;
    int rv = -1;
    if (handle == NULL || list(handle, &segments, &n) != 0) {
        goto out;
    }
    if (n > 1) {
        qsort(segments, n, sizeof(*segments), by_first_then_last);
    }
    unsigned removed = 0;
    if (remove_copies(dirfd(handle), segments, &n, &removed) != 0 ||
        complete_truncation(dirfd(handle), segments, n, &removed) != 0 ||
        undo_truncation(handle, segments, n, &removed) != 0) {
        goto out;
    }
    if (removed > 0 && file_sync(dirfd(handle)) != 0) {
        goto out;
    }
    *ret_removed = removed;
    rv = 0;
out:
    if (rv != 0) {
        snprintf(error_text, error_text_size, "%s: %s", directory, strerror(errno));
    }
    free(segments);
    if (handle != NULL) {
        closedir(handle);
    }
    return rv;
}
