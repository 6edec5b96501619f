/* Reads log entries by index. A read scans the segment from the nearest mark (an entry whose file
 * offset is kept in memory), or from where the last read ended. */
#include "log/private.h"

#include "base/array.h"
#include "base/number.h"

#include <errno.h>
#include <stdlib.h>

/* A search for entries in a buffer that holds a part of a segment. */
struct search {
    uint64_t offset; /* The buffer's offset in the segment */
    uint64_t index;  /* The index of the next entry wanted */
    size_t bytes_max, n_max;
    struct log_entry *entries;
    size_t n, bytes;
    size_t at;     /* The position in the buffer at which the search ended */
    size_t needed; /* The bytes needed from `at` on, if the next entry exceeds the buffer */
};

/* Collects the wanted entries from a part of a segment. Returns false if the buffer lacks the first
 * wanted entry. The caller can then read on from the position `at`, unless that is still 0. */
static bool collect_entries(const struct log_place *place, const void *buffer, size_t n,
                            struct search *search)
{
    struct log_group group;
    while (search->n < search->n_max && search->index <= place->last &&
           log_group_find(place->segment, search->offset, buffer, n, &search->at, &group,
                          &search->needed)) {
        if (group.index > search->index ||
            (search->n > 0 && search->bytes + group.entry.bytes > search->bytes_max)) {
            break;
        }
        if (group.index == search->index) {
            search->entries[search->n++] = group.entry;
            search->bytes += group.entry.bytes;
            search->index++;
        }
        search->at += log_group_bytes(group.entry.bytes);
    }
    return search->n > 0;
}

int log_place_read(log_bytes_read read, void *context, struct log_place *place, uint64_t index,
                   size_t bytes_max, size_t n_max, struct log_entry *ret_entries, size_t *ret_n)
{
    size_t wanted = bytes_max + 2 * (size_t)LOG_MARK_BYTES;
    while (place->offset < place->end) {
        size_t left = (size_t)(place->end - place->offset);
        size_t bytes = left < wanted ? left : wanted;
        const void *buffer = NULL;
        size_t n = 0;
        int error = read(context, place->segment, place->offset, bytes, &buffer, &n);
        struct search search = {.offset = place->offset,
                                .index = index,
                                .bytes_max = bytes_max,
                                .n_max = n_max,
                                .entries = ret_entries};
        if (error == 0 && collect_entries(place, buffer, n, &search)) {
            place->first = search.index;
            place->offset += search.at;
            *ret_n = search.n;
            return 0;
        }
        if (error != 0) {
            return error;
        }
        if (search.needed > wanted) {
            wanted = search.needed; /* Read again with enough room for one large entry */
        } else if (search.at == 0) {
            break;
        }
        place->offset += search.at;
    }
    return -EBADMSG;
}

static bool is_at_or_before(const void *mark, const void *index)
{
    return ((const struct log_mark *)mark)->index <= *(const uint64_t *)index;
}

static const struct log_mark *mark_before(const struct log_segment *segment, uint64_t index)
{
    const size_t n = array_count_before(segment->marks, segment->n_marks, is_at_or_before, &index);
    return &segment->marks[n > 0 ? n - 1 : 0];
}

int log_locate(struct log *log, uint64_t index, struct log_place *ret_place)
{
    if (index < log_first(log) || index > log->last) {
        return -ENOENT;
    }
    uint64_t last = log->last;
    size_t i = log->n_segments - 1;
    for (; log->segments[i].first > index; i--) {
        last = number_min(last, log->segments[i].first - 1);
    }
    const struct log_segment *segment = &log->segments[i];
    if (segment->n_marks == 0) {
        const int error = log_segment_read(log, i);
        if (error == -EBADMSG) {
            log_segments_remove(log, 0, i + 1);
            return -ENOENT;
        }
        if (error != 0) {
            return error;
        }
    }
    const struct log_mark *mark = mark_before(segment, index);
    *ret_place = (struct log_place){.segment = segment->number,
                                    .first = mark->index,
                                    .offset = mark->offset,
                                    .last = last,
                                    .end = segment->end};
    return 0;
}

struct reading {
    struct log_disk *disk;
    void *memory;
};

static int read_allocated(void *context, uint64_t segment, uint64_t offset, size_t bytes,
                          const void **ret_bytes, size_t *ret_n)
{
    struct reading *reading = context;
    free(reading->memory);
    *ret_bytes = reading->memory = malloc(bytes);
    if (reading->memory == NULL) {
        return -ENOMEM;
    }
    return log_disk_read(reading->disk, segment, offset, reading->memory, bytes, ret_n);
}

int log_read(struct log *log, uint64_t index, size_t bytes_max, size_t n_max,
             struct log_entry *ret_entries, size_t *ret_n, void **ret_memory)
{
    if (n_max == 0) {
        return -ENOENT;
    }
    struct log_place place;
    int error = log_locate(log, index, &place);
    if (error != 0) {
        return error;
    }
    const struct log_place *cursor = &log->cursor;
    if (cursor->segment == place.segment && cursor->first <= index &&
        cursor->first >= place.first) {
        place.first = cursor->first;
        place.offset = cursor->offset;
    }
    struct reading reading = {.disk = log->disk};
    error = log_place_read(read_allocated, &reading, &place, index, bytes_max, n_max, ret_entries,
                           ret_n);
    if (error != 0) {
        free(reading.memory);
        return error;
    }
    log->cursor = place;
    *ret_memory = reading.memory;
    return 0;
}
