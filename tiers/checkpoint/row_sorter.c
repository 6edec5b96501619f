/* Sorts rows by an external merge sort: see checkpoint/row_sorter.h.
 *
 * Whenever memory is full, its entries are sorted and appended to a temporary file as one *run*.
 * For reading, a min-heap orders the runs by their first entries.
 */
#include "checkpoint/row_sorter.h"

#include "base/array.h"
#include "base/file.h"
#include "base/key.h"
#include "base/number.h"
#include "tiers/tiers.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define RUN_BUFFER_BYTES (16u << 10)
#define WRITE_BYTES      (256u << 10)

struct run {
    uint64_t next, end; /* File offsets of the run's next unread byte, and of its end */
    unsigned char *buffer;
    size_t capacity, at, n;
};

struct row_sorter {
    const char *folder;
    size_t memory_bytes;
    unsigned char *memory;
    size_t capacity, used;
    size_t *places; /* The offsets of the entries in `memory` */
    size_t places_capacity, n_places, n_dropped;
    int fd; /* The temporary file; -1 while all entries are in memory */
    uint64_t file_bytes;
    struct run *runs;
    size_t runs_capacity, n_runs;
};

struct row_sorter *row_sorter_new(const char *folder, size_t memory_bytes)
{
    struct row_sorter *sorter = malloc(sizeof(*sorter));
    if (sorter != NULL) {
        *sorter = (struct row_sorter){.folder = folder, .memory_bytes = memory_bytes, .fd = -1};
    }
    return sorter;
}

void row_sorter_free(struct row_sorter *sorter)
{
    for (size_t i = 0; i < sorter->n_runs; i++) {
        free(sorter->runs[i].buffer);
    }
    if (sorter->fd >= 0) {
        close(sorter->fd);
    }
    free(sorter->runs);
    free(sorter->places);
    free(sorter->memory);
    free(sorter);
}

static const struct row_sorter_entry *entry_at(const unsigned char *bytes, size_t at)
{
    return (const void *)(bytes + at);
}

static size_t entry_bytes(const struct row_sorter_entry *entry)
{
    return (sizeof(*entry) + entry->key_len + entry->row_len + 7) / 8 * 8;
}

static int entries_compare(const struct row_sorter_entry *a, const struct row_sorter_entry *b)
{
    if (a->segment != b->segment) {
        return a->segment > b->segment ? 1 : -1;
    }
    if (a->offset != b->offset) {
        return a->offset > b->offset ? 1 : -1;
    }
    return key_compare(a->bytes, a->key_len, b->bytes, b->key_len);
}

/* ---- Adding ---- */

static int places_compare(const void *a, const void *b, void *memory)
{
    return entries_compare(entry_at(memory, *(const size_t *)a),
                           entry_at(memory, *(const size_t *)b));
}

static void memory_sort(struct row_sorter *sorter)
{
    if (sorter->n_places > 0) {
        qsort_r(sorter->places, sorter->n_places, sizeof(size_t), places_compare, sorter->memory);
    }
}

/* Makes a file without a name. Where the file system cannot, the file has one for a moment. */
static int file_make(struct row_sorter *sorter)
{
    sorter->fd = file_open(AT_FDCWD, sorter->folder, O_TMPFILE | O_RDWR, 0600);
    if (sorter->fd >= 0) {
        return 0;
    }
    struct file_path path = file_path_of("%s/tierkv-check-XXXXXX", sorter->folder);
    sorter->fd = mkostemp(path.text, O_CLOEXEC);
    return sorter->fd >= 0 && file_unlink(AT_FDCWD, path.text) == 0 ? 0 : TIERS_IO;
}

/* Sorts the entries in memory, appends them to the file as a new run, and empties the memory. */
static int run_write(struct row_sorter *sorter)
{
    const uint64_t begin = sorter->file_bytes;
    unsigned char *out = NULL;
    size_t capacity = WRITE_BYTES, n = 0;
    if (!array_reserve(&sorter->runs, &sorter->runs_capacity, sorter->n_runs + 1) ||
        !array_resize(&out, capacity)) {
        return TIERS_NO_MEMORY;
    }
    int error = 0;
    if (sorter->fd < 0) {
        error = file_make(sorter);
    }
    memory_sort(sorter);
    for (size_t i = 0; i < sorter->n_places && error == 0; i++) {
        const struct row_sorter_entry *entry = entry_at(sorter->memory, sorter->places[i]);
        if (!array_reserve(&out, &capacity, n + entry_bytes(entry))) {
            error = TIERS_NO_MEMORY;
            break;
        }
        memcpy(out + n, entry, entry_bytes(entry));
        n += entry_bytes(entry);
        if (n >= WRITE_BYTES || i + 1 == sorter->n_places) {
            error = file_write(sorter->fd, out, n, sorter->file_bytes) == 0 ? 0 : TIERS_IO;
            sorter->file_bytes += n;
            n = 0;
        }
    }
    free(out);
    /* Gigabytes of unwritten pages would delay the syncs of others on this disk. */
    if (error == 0 && file_write_back(sorter->fd) != 0) {
        error = TIERS_IO;
    }
    sorter->runs[sorter->n_runs++] = (struct run){.next = begin, .end = sorter->file_bytes};
    sorter->used = sorter->n_places = 0;
    return error;
}

int row_sorter_add(struct row_sorter *sorter, const struct row_sorter_entry *head, const void *key,
                   const void *row)
{
    const size_t bytes = entry_bytes(head);
    if (sorter->used >= sorter->memory_bytes) {
        const int error = run_write(sorter);
        if (error != 0) {
            return error;
        }
    }
    if (!array_reserve(&sorter->memory, &sorter->capacity, sorter->used + bytes) ||
        !array_reserve(&sorter->places, &sorter->places_capacity, sorter->n_places + 1)) {
        return TIERS_NO_MEMORY;
    }
    unsigned char *to = sorter->memory + sorter->used;
    memset(to + bytes - 8, 0, 8);
    memcpy(to, head, sizeof(*head));
    memcpy(to + sizeof(*head), key, head->key_len);
    memcpy(to + sizeof(*head) + head->key_len, row, head->row_len);
    sorter->places[sorter->n_places++] = sorter->used;
    sorter->used += bytes;
    return 0;
}

uint64_t row_sorter_bytes(const struct row_sorter *sorter)
{
    return sorter->file_bytes + sorter->used;
}

/* ---- Reading ---- */

static const struct row_sorter_entry *run_first(const struct run *run)
{
    return entry_at(run->buffer, run->at);
}

/* Refills the run's buffer, unless it holds `bytes` unread bytes. The run must have that many left.
 */
static int refill_run(const struct row_sorter *sorter, struct run *run, size_t bytes)
{
    if (run->n - run->at >= bytes) {
        return 0;
    }
    run->next -= run->n - run->at;
    const size_t n =
        number_min(bytes > RUN_BUFFER_BYTES ? bytes : RUN_BUFFER_BYTES, run->end - run->next);
    if (!array_reserve(&run->buffer, &run->capacity, n)) {
        return TIERS_NO_MEMORY;
    }
    errno = EIO;
    if (n < bytes || file_read(sorter->fd, run->buffer, n, run->next) != (ssize_t)n) {
        return TIERS_IO;
    }
    run->next += n;
    run->at = 0;
    run->n = n;
    return 0;
}

static int run_load(const struct row_sorter *sorter, struct run *run)
{
    const int error = refill_run(sorter, run, sizeof(struct row_sorter_entry));
    if (error != 0) {
        return error;
    }
    return refill_run(sorter, run, entry_bytes(run_first(run)));
}

static void heap_sink(struct row_sorter *sorter, size_t i)
{
    struct run *runs = sorter->runs;
    for (size_t child; (child = 2 * i + 1) < sorter->n_runs; i = child) {
        child += child + 1 < sorter->n_runs &&
                 entries_compare(run_first(&runs[child + 1]), run_first(&runs[child])) < 0;
        if (entries_compare(run_first(&runs[i]), run_first(&runs[child])) <= 0) {
            return;
        }
        const struct run sunk = runs[i];
        runs[i] = runs[child];
        runs[child] = sunk;
    }
}

int row_sorter_sort(struct row_sorter *sorter)
{
    if (sorter->fd < 0) {
        memory_sort(sorter);
        return 0;
    }
    int error = run_write(sorter);
    free(sorter->memory);
    free(sorter->places);
    sorter->memory = NULL;
    sorter->places = NULL;
    for (size_t i = sorter->n_runs; i-- > 0 && error == 0;) {
        if ((error = run_load(sorter, &sorter->runs[i])) == 0) {
            heap_sink(sorter, i);
        }
    }
    return error;
}

const struct row_sorter_entry *row_sorter_first(const struct row_sorter *sorter)
{
    if (sorter->n_runs > 0) {
        return run_first(&sorter->runs[0]);
    }
    if (sorter->n_dropped < sorter->n_places) {
        return entry_at(sorter->memory, sorter->places[sorter->n_dropped]);
    }
    return NULL;
}

int row_sorter_drop(struct row_sorter *sorter)
{
    assert(row_sorter_first(sorter) != NULL);
    if (sorter->n_runs == 0) {
        sorter->n_dropped++;
        return 0;
    }
    struct run *run = &sorter->runs[0];
    unsigned char *spent = NULL;
    int error = 0;
    run->at += entry_bytes(run_first(run));
    if (run->at == run->n && run->next == run->end) {
        spent = run->buffer;
        *run = sorter->runs[--sorter->n_runs];
    } else {
        error = run_load(sorter, run);
    }
    if (error == 0) {
        heap_sink(sorter, 0);
    }
    free(spent);
    return error;
}
