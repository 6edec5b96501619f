/* Opens the Raft log, appends entries, and discards old segments (the log's files). See log.h. An
 * entry is "settled" when the node's state has it durably, so that a start need not read it.
 *
 * There are two write buffers. log_append encodes entries into one of them. When no write is
 * running, that buffer is written, and later entries fill the other buffer. log_reap collects the
 * finished write, advances the durable end of the log, and calls the requests' callbacks.
 *
 * The next segment file is prepared as soon as the previous one comes into use. If that fails, for
 * example because the disk is full, writes that need the file wait, and log_retry tries again. A
 * failed write is final, because it is unknown which part of it reached the disk.
 */
#include "log/private.h"

#include "base/array.h"
#include "base/number.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

/* A write takes a further entry only if it then stays within this size. */
#define WRITE_BYTES_MAX (1u << 20)
/* Under steady load, only one write in this many gets a receipt: a separate record that proves that
 * the write was durable. More are not needed, because a later write on the disk gives the same
 * proof. The remaining receipts only refresh the caller's data that a receipt also holds, such as
 * the Raft configuration. */
#define RECEIPT_WRITES 16

/* ---- Adding and discarding segments ---- */

struct log_segment *log_segment_add(struct log *log, uint64_t number, uint64_t first,
                                    uint64_t bytes)
{
    if (!array_reserve(&log->segments, &log->segments_capacity, log->n_segments + 1)) {
        return NULL;
    }
    struct log_segment *segment = &log->segments[log->n_segments++];
    *segment = (struct log_segment){.number = number, .first = first, .bytes = bytes};
    return segment;
}

void log_segments_remove(struct log *log, size_t from, size_t to)
{
    assert(from <= to && to <= log->n_segments);
    for (size_t i = from; i < to; i++) {
        free(log->segments[i].marks);
        if (!log->options.only_reads) {
            log_disk_remove(log->disk, log->segments[i].number);
        }
    }
    if (to > from) {
        memmove(&log->segments[from], &log->segments[to],
                (log->n_segments - to) * sizeof(*log->segments));
        log->n_segments -= to - from;
    }
}

struct log_segment *log_segment_replace(struct log *log, uint64_t number, uint64_t first,
                                        uint64_t bytes)
{
    size_t kept = log->n_segments;
    while (kept > 0 && log->segments[kept - 1].first >= first) {
        kept--;
    }
    log_segments_remove(log, kept, log->n_segments);
    /* A start orders the segments by their numbers. */
    assert(kept == 0 || log->segments[kept - 1].number < number);
    return log_segment_add(log, number, first, bytes);
}

int log_mark(struct log_segment *segment, uint64_t index, uint64_t offset)
{
    if (segment->n_marks > 0 &&
        offset < segment->marks[segment->n_marks - 1].offset + LOG_MARK_BYTES) {
        return 0;
    }
    return log_mark_add(segment, index, offset);
}

int log_mark_add(struct log_segment *segment, uint64_t index, uint64_t offset)
{
    if (!array_reserve(&segment->marks, &segment->marks_capacity, segment->n_marks + 1)) {
        return -ENOMEM;
    }
    segment->marks[segment->n_marks++] = (struct log_mark){index, offset};
    return 0;
}

uint64_t log_first(const struct log *log)
{
    return log->n_segments > 0 ? number_max(log->segments[0].first, log->hidden + 1)
                               : log->last + 1;
}

void log_hide(struct log *log, uint64_t index)
{
    assert(index <= log->last);
    log->hidden = number_max(log->hidden, index);
}

uint64_t log_last(const struct log *log)
{
    return log->last;
}

uint64_t log_bytes_from(const struct log *log, uint64_t index)
{
    uint64_t bytes = 0;
    for (size_t i = log->n_segments; i > 0; i--) {
        bytes += log->segments[i - 1].bytes;
        if (log->segments[i - 1].first <= index) {
            break;
        }
    }
    return bytes;
}

uint64_t log_bytes(const struct log *log)
{
    return log_bytes_from(log, 0) + (log->next_state == LOG_NEXT_READY ? log->next_bytes : 0);
}

int log_trouble(const struct log *log)
{
    return log->prepare_error;
}

/* Discards the oldest segments if log_trim has released them and the next start will not read them.
 * The settled index on disk decides that, not the newer one in memory, since a crash may bring a
 * discarded segment back. */
static void segments_trim(struct log *log)
{
    uint64_t first =
        log->first_wanted < log->settled_stored + 1 ? log->first_wanted : log->settled_stored + 1;
    size_t n = 0;
    while (n + 1 < log->n_segments && log->segments[n + 1].first <= first) {
        n++;
    }
    log_segments_remove(log, 0, n);
}

void log_trim(struct log *log, uint64_t settled, uint64_t first)
{
    log->settled = settled > log->settled ? settled : log->settled;
    log->first_wanted = first;
    segments_trim(log);
}

/* ---- Preparing the next segment file ---- */

/* Returns whether the next segment is prepared and has at least `bytes`. If not, it begins the
 * preparation. After a failed preparation only log_retry tries again. */
static bool next_ready(struct log *log, uint64_t bytes)
{
    if (log->next_state == LOG_NEXT_READY && log->next_bytes >= bytes) {
        return true;
    }
    if (log->next_state != LOG_NEXT_PREPARING && log->prepare_error == 0) {
        log->next_bytes = bytes > log->options.segment_bytes ? bytes : log->options.segment_bytes;
        log->prepare_error = log_disk_prepare(log->disk, log->next, log->next_bytes);
        if (log->prepare_error == 0) {
            log->next_state = LOG_NEXT_PREPARING;
        }
    }
    return false;
}

static void next_reap(struct log *log, bool wait)
{
    if (log->next_state != LOG_NEXT_PREPARING) {
        return;
    }
    int error = log_disk_prepared(log->disk, wait);
    if (error != -EINPROGRESS) {
        log->prepare_error = error;
        log->next_state = error == 0 ? LOG_NEXT_READY : LOG_NEXT_NONE;
    }
}

void log_retry(struct log *log)
{
    if (log->writes_seen == log->writes_begun) {
        log_disk_rest(log->disk);
    }
    log->writes_seen = log->writes_begun;
    if (log->prepare_error != 0) {
        log->prepare_error = 0;
        (void)next_ready(log, log->options.segment_bytes);
    }
}

/* ---- Encoding entries into the write buffer ---- */

static int write_reserve(struct log_write *write, size_t bytes)
{
    size_t wanted = log_round_up(write->used + bytes, LOG_BLOCK_BYTES);
    if (wanted <= write->capacity) {
        return 0;
    }
    /* Allocate enough for any normal write at once, but no extra room for a large entry. */
    wanted = number_max(wanted, WRITE_BYTES_MAX + LOG_BLOCK_BYTES);
    return array_grow_aligned(&write->buffer, &write->capacity, write->used, wanted) ? 0 : -ENOMEM;
}

/* Begins the write with the header of a new segment. */
static int header_add(struct log *log, struct log_write *write,
                      const struct log_segment_header *header)
{
    assert(write->used == 0);
    int error = write_reserve(write, log_segment_header_bytes(header->bytes));
    if (error != 0) {
        return error;
    }
    log_segment_header_encode(log->next, header, write->buffer);
    write->begins = true;
    log->rolls = false;
    write->segment = log->next;
    write->used = write->groups = log_segment_header_bytes(header->bytes);
    return 0;
}

/* Sets up an empty write buffer for entry `index`, which needs `bytes`. The write begins a new
 * segment if the entry does not follow the last one, does not fit, or log_roll has asked for it. */
static int write_begin(struct log *log, struct log_write *write, uint64_t index, size_t bytes)
{
    assert(index <= log->encoded + 1); /* Entries may be replaced, but none is left out */
    write->first = index;
    write->begins = false;
    write->groups = 0;
    if (index == log->encoded + 1 && log->position + bytes <= log->room && !log->rolls) {
        write->segment = log->segment;
        return 0;
    }
    struct log_segment_header header = {.index = index - 1};
    log->options.describe(log->options.context, index - 1, &header);
    header.index = index - 1;
    header.settled = write->settled = log->settled;
    write->term_before = write->last_term = header.term;
    return header_add(log, write, &header);
}

/* Whether entry `index`, of size `bytes`, can be added to this write buffer. */
static bool write_continues(const struct log *log, const struct log_write *write, uint64_t index,
                            size_t bytes)
{
    uint64_t position = write->begins ? 0 : log->position;
    uint64_t room = write->begins ? log->options.segment_bytes : log->room;
    return index == log->encoded + 1 && write->used + bytes <= WRITE_BYTES_MAX &&
           position + log_round_up(write->used + bytes, LOG_BLOCK_BYTES) <= room;
}

/* Encodes waiting entries until the write is full or must end. */
static int fill(struct log *log)
{
    struct log_write *write = &log->writes[log->filling];
    while (log->encoding != NULL) {
        struct log_append *append = log->encoding;
        if (append->n_encoded >= append->n) {
            log->encoding = append->next;
            continue;
        }
        const struct log_entry *entry = &append->entries[append->n_encoded];
        uint64_t index = append->index + append->n_encoded;
        size_t bytes = log_group_bytes(entry->bytes);
        /* Only an empty buffer may begin a new segment, so the previous segment's last write has
         * been submitted by then. */
        if (write->used == 0) {
            int error = write_begin(log, write, index, log_round_up(bytes, LOG_BLOCK_BYTES));
            if (error != 0) {
                return error;
            }
        } else if (!write_continues(log, write, index, bytes)) {
            return 0;
        }
        int error = write_reserve(write, bytes);
        if (error != 0) {
            return error;
        }
        /* The entries of one write are consecutive. */
        assert(write->used == write->groups || index == write->last + 1);
        struct log_group group = {.index = index, .write_first = write->first, .entry = *entry};
        log_group_encode(write->segment, &group, write->buffer + write->used);
        write->used += bytes;
        write->last = log->encoded = index;
        write->last_term = entry->term;
        append->n_encoded++;
        append->write = log->writes_begun + 1;
    }
    return 0;
}

/* ---- Writing ---- */

/* Begins the write that was filled, unless another write is running. */
static int submit(struct log *log)
{
    struct log_write *write = &log->writes[log->filling];
    if (log->writing || write->used == 0) {
        return 0;
    }
    size_t bytes = log_round_up(write->used, LOG_BLOCK_BYTES);
    assert(bytes <= write->capacity);
    if (write->begins && !next_ready(log, bytes)) {
        return 0;
    }
    memset(write->buffer + write->used, 0, bytes - write->used);
    write->used = bytes;
    if (write->begins) {
        assert(write->segment == log->next);
        log->position = 0;
        log->room = log->next_bytes;
        log->segment = log->next++;
        log->next_state = LOG_NEXT_NONE;
    }
    /* One write runs at a time. It stays within its file, and shares no block with another. */
    assert(log->writes_begun == log->writes_done);
    assert(write->segment == log->segment && log->position + bytes <= log->room);
    assert(log->position % LOG_BLOCK_BYTES == 0);
    write->offset = log->position;
    int error = log_disk_write(log->disk, write->segment, write->offset, write->buffer, bytes);
    if (error != 0) {
        return error;
    }
    log->position += bytes;
    log->writing = true;
    log->writes_begun++;
    log->filling = 1 - log->filling;
    if (write->begins) {
        (void)next_ready(log, log->options.segment_bytes);
    }
    return 0;
}

void log_receipt_give(struct log *log, uint64_t last_term)
{
    assert(log->n_segments > 0);
    unsigned char block[LOG_BLOCK_BYTES];
    const struct log_segment *segment = &log->segments[log->n_segments - 1];
    struct log_receipt receipt = {.segment = segment->number, .end = segment->end};
    log->options.describe(log->options.context, log->last, &receipt.header);
    receipt.header.index = log->last;
    if (receipt.header.term == last_term) {
        /* Record that the last entry is durable only if the terms match. If they differ, a pending
         * append is about to replace that entry. */
        log_disk_receipt_write(log->disk, block, log_receipt_encode(&receipt, block));
    }
}

/* Records that a write is durable. Registers the segment that it begins, if any, advances the end
 * of the log, and empties the write buffer. */
static int write_finish(struct log *log, struct log_write *write)
{
    assert(!log->writing && log->writes_done == log->writes_begun);
    if (write->begins) {
        struct log_segment *begun =
            log_segment_replace(log, write->segment, write->first, log->room);
        if (begun == NULL) {
            return -ENOMEM;
        }
        log->hidden = number_min(log->hidden, write->first - 1);
        begun->term_before = write->term_before;
        log->settled_stored = write->settled;
        segments_trim(log);
        if (log->unreadable != 0) {
            log_disk_remove(log->disk, log->unreadable);
            log->unreadable = 0;
        }
    }
    struct log_segment *segment = &log->segments[log->n_segments - 1];
    /* A write follows the previous one in its file, so it has overwritten nothing. Only a new
     * segment may continue the log elsewhere than at its end. */
    assert(segment->number == write->segment && segment->end == write->offset);
    assert(write->begins || write->first == log->last + 1);
    assert(write->last + 1 >= write->first);
    int error = log_mark(segment, write->first, write->offset + write->groups);
    segment->end = write->offset + write->used;
    log->last = write->last;
    const struct log_write *next = &log->writes[log->filling];
    if (next->used == 0 || next->begins || write->begins ||
        log->writes_done % RECEIPT_WRITES == 0) {
        log_receipt_give(log, write->last_term);
    }
    write->used = 0;
    if (write->capacity > 4 * (size_t)WRITE_BYTES_MAX) {
        /* Free a buffer that grew for a large entry. */
        free(write->buffer);
        write->buffer = NULL;
        write->capacity = 0;
    }
    return error;
}

/* Calls the callbacks of the append requests that are durable. If `error` is not 0, it fails all
 * pending requests with that error. */
static void complete_requests(struct log *log, int error)
{
    while (log->first != NULL) {
        struct log_append *append = log->first;
        if (error == 0 && (append->n_encoded < append->n || append->write > log->writes_done)) {
            return;
        }
        log->first = append->next;
        if (log->first == NULL) {
            log->end = &log->first;
        }
        if (log->encoding == append) {
            log->encoding = append->next;
        }
        append->done(append, error);
    }
}

/* Collects a finished preparation and a finished write, and then begins the next write. */
static int advance(struct log *log, bool wait)
{
    int error = 0;
    /* Wait for the preparation of a segment only if a filled write is blocked on it. */
    next_reap(log, wait && !log->writing && log->writes[log->filling].used > 0);
    if (log->writing) {
        error = log_disk_written(log->disk, wait);
        if (error == -EINPROGRESS) {
            return 0;
        }
        log->writing = false;
        log->writes_done++;
        if (error != 0) {
            return error;
        }
        error = write_finish(log, &log->writes[1 - log->filling]);
        if (error != 0) {
            return error;
        }
    }
    error = fill(log);
    if (error != 0) {
        return error;
    }
    return submit(log);
}

void log_reap(struct log *log, bool wait)
{
    if (log->error == 0) {
        log->error = advance(log, wait);
    }
    if (log->error == 0) { /* Fill the other buffer while the disk writes */
        log->error = fill(log);
    }
    complete_requests(log, log->error);
}

bool log_waits(const struct log *log)
{
    return log->first != NULL;
}

void log_abandon(struct log *log, int error)
{
    if (log->error == 0) {
        log->error = error;
    }
    complete_requests(log, log->error);
}

/* Drops the queued entries from index `from` on that are not encoded yet. A new request replaces
 * them, and they must not be written after the header of its segment. */
static void queue_cut(struct log *log, uint64_t from)
{
    for (struct log_append *append = log->encoding; append != NULL; append = append->next) {
        size_t kept = from > append->index ? (size_t)(from - append->index) : 0;
        if (kept < append->n_encoded) {
            kept = append->n_encoded;
        }
        if (kept < append->n) {
            append->n = kept;
        }
    }
}

void log_append(struct log *log, struct log_append *append)
{
    assert(append->n > 0 && append->index > 0);
    queue_cut(log, append->index);
    append->next = NULL;
    append->n_encoded = 0;
    append->write = 0;
    *log->end = append;
    log->end = &append->next;
    if (log->encoding == NULL) {
        log->encoding = append;
    }
    if (log->error == 0) {
        log->error = fill(log);
    }
    if (log->error == 0) {
        log->error = submit(log);
    }
    if (log->error != 0) {
        /* Wake the caller, so that it calls log_reap and gets the error. No write completion will
         * signal event_fd for this request. */
        (void)eventfd_write(log->options.event_fd,
                            1); /* Ignore a failure: it means that event_fd is readable already */
    }
}

void log_roll(struct log *log)
{
    struct log_write *write = &log->writes[log->filling];
    if (log->next_state != LOG_NEXT_READY || (write->used > 0 && write->begins) ||
        (log->writing && log->writes[1 - log->filling].begins)) {
        return;
    }
    log->rolls = true;
    if (log->first == NULL && !log->writing && write->used == 0) {
        write->last = log->encoded;
        log->error = write_begin(log, write, log->encoded + 1, 0);
        if (log->error == 0) {
            log->error = submit(log);
        }
    }
}

/* ---- Open, begin anew, close ---- */

/* Writes the buffer `write` to disk, and blocks until it is durable. The buffer starts a new
 * segment, so this first waits until that segment's file is prepared. */
static int write_and_wait(struct log *log, struct log_write *write)
{
    while (!log->writing) {
        next_reap(log, true);
        if (log->prepare_error != 0) {
            return log->prepare_error;
        }
        const int error = submit(log);
        if (error != 0) {
            return error;
        }
    }
    int error = log_disk_written(log->disk, true);
    log->writing = false;
    log->writes_done++;
    if (error != 0) {
        return error;
    }
    error = write_finish(log, write);
    log->encoded = log->last;
    return error;
}

int log_restart(struct log *log, const struct log_segment_header *header)
{
    struct log_write *write = &log->writes[log->filling];
    assert(log->first == NULL && !log->writing && write->used == 0);
    struct log_segment_header settled = *header;
    settled.settled = write->settled = log->settled = header->index;
    write->term_before = write->last_term = header->term;
    if (log->error != 0) {
        return log->error;
    }
    int error = header_add(log, write, &settled);
    if (error != 0) {
        return error;
    }
    write->first = header->index + 1;
    write->last = header->index;
    error = write_and_wait(log, write);
    if (error != 0) {
        log->error = error;
        return error;
    }
    log_segments_remove(log, 0, log->n_segments - 1);
    return 0;
}

int log_open(const struct log_options *options, struct log **ret_log, char *error_text,
             size_t error_text_size)
{
    struct log *log = calloc(1, sizeof(*log));
    if (log == NULL) {
        return -ENOMEM;
    }
    log->options = *options;
    log->options.segment_bytes = log_round_up(options->segment_bytes, LOG_BLOCK_BYTES);
    log->end = &log->first;
    int error = log_disk_open(options->directory, options->event_fd, &log->disk);
    if (error != 0) {
        snprintf(error_text, error_text_size, "%s: %s", options->directory, strerror(-error));
        free(log);
        return error;
    }
    error = log_recover(log, error_text, error_text_size);
    if (error != 0) {
        log_close(log);
        return error;
    }
    log->encoded = log->last;
    log->purge.done = log_disk_purged(log->disk);
    log->scrub.faults.total =
        log->damage.error != 0 || log->damage.is_end_unknown || log->unreadable != 0;
    if (!options->only_reads) {
        (void)next_ready(log, options->segment_bytes);
    }
    *ret_log = log;
    return 0;
}

const struct log_damage *log_damage(const struct log *log)
{
    return &log->damage;
}

void log_resume(struct log *log, uint64_t index)
{
    assert(log->damage.error != 0 && log->writes_begun == 0 && index <= log->options.applied);
    log->last = log->encoded = log->damage.last.index;
    log->settled = number_max(log->settled, index);
    log->scrub.damaged = log->damage.error == -EBADMSG ? index : 0;
    log_hide(log, index);
}

void log_close(struct log *log)
{
    worker_free(log->scrub.worker);
    if (log->writing && log->error == 0 && log_disk_written(log->disk, true) == 0) {
        log->writes_done++;
        complete_requests(log, 0);
    }
    complete_requests(log, -ECANCELED);
    log_disk_close(log->disk);
    for (size_t i = 0; i < log->n_segments; i++) {
        free(log->segments[i].marks);
    }
    free(log->segments);
    free(log->writes[0].buffer);
    free(log->writes[1].buffer);
    free(log);
}
