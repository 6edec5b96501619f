/* The log's scrubber: verifies the entries that a start would need, with direct I/O. See log_scrub
 * in log.h.
 *
 * A pass reads the log in pieces. The log's thread chooses each piece, and a worker thread reads
 * it. The worker exists only during a pass. A segment that fails is marked as faulty. If it is
 * damaged, or its read errors persist, it is discarded once the state has its entries.
 *
 * Segments that the last start has not read are skipped. No start needs their entries, and they are
 * verified when a peer asks for them.
 */
#include "log/private.h"

#include "base/container.h"
#include "base/number.h"
#include "log/files.h"
#include "log/reader.h"
#include "runtime/log.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define PIECE_BYTES   (512u << 10)
#define PIECE_ENTRIES 1024
/* The longest interval between passes while a fault is suspected or known. */
#define SUSPICION_MS 60000

/* Reads and verifies one piece of the log, and the header of its segment. Runs on the worker
 * thread. */
static int piece_read(struct worker_job *job)
{
    struct log_scrub *scrub = container_of(job, struct log_scrub, job);
    struct log_entry entries[PIECE_ENTRIES];
    struct log_reader *reader;
    size_t n = 0;
    int error = log_reader_open(scrub->directory, &reader);
    if (error != 0) {
        return error;
    }
    error = log_reader_header_check(reader, scrub->place.segment);
    if (error == 0) {
        error = log_reader_read(reader, &scrub->place, scrub->index, PIECE_BYTES, PIECE_ENTRIES,
                                entries, &n);
    }
    log_reader_close(reader);
    scrub->is_bad_sector = error == -EIO && log_reads_elsewhere(scrub->directory);
    return error;
}

/* Returns the index from which on all segments are indexed in memory, so that log_locate needs no
 * I/O. */
static uint64_t first_marked(const struct log *log)
{
    uint64_t first = log_first(log);
    for (size_t i = 0; i + 1 < log->n_segments; i++) {
        if (log->segments[i].n_marks == 0) {
            first = number_max(first, log->segments[i + 1].first);
        }
    }
    return first;
}

static void piece_begin(struct log *log)
{
    struct log_scrub *scrub = &log->scrub;
    scrub->index = number_max(scrub->index, first_marked(log));
    if (scrub->index > scrub->last || log_locate(log, scrub->index, &scrub->place) != 0) {
        worker_free(scrub->worker);
        scrub->worker = NULL;
        return;
    }
    scrub->offset = scrub->place.offset;
    scrub->is_bad_sector = false;
    scrub->is_reading = true;
    worker_begin(scrub->worker, &scrub->job);
}

/* Locates the current piece again after its read, and returns its segment. Returns NULL if the
 * piece's first entry was discarded or replaced meanwhile. */
static struct log_segment *piece_segment(struct log *log, struct log_place *ret_place)
{
    const struct log_scrub *scrub = &log->scrub;
    if (scrub->index < first_marked(log) || log_locate(log, scrub->index, ret_place) != 0 ||
        ret_place->segment != scrub->place.segment) {
        return NULL;
    }
    struct log_segment *segment = log->segments;
    while (segment->number != ret_place->segment) {
        segment++;
    }
    return segment;
}

/* Counts and logs the failed read of a piece. Damage and persistent read errors also schedule the
 * segment's removal. */
static void piece_failed(struct log *log, struct log_segment *segment, int error, uint64_t now_ms)
{
    struct log_scrub *scrub = &log->scrub;
    const struct file_path name = log_files_name(segment->number);
    if (error != -ENOMEM && error != -EMFILE && error != -ENFILE && !segment->is_faulty) {
        segment->is_faulty = true;
        scrub->faults.total++;
    }
    if (scrub->is_bad_sector) {
        log_reuse_end(log);
    }
    if (!read_failures_note(&segment->failures, scrub->is_bad_sector, now_ms) &&
        error != -EBADMSG) {
        log_warning("a file of the log cannot be read", LOG_TEXT("file", name.text),
                    LOG_TEXT("cause", strerror(-error)));
    } else if (scrub->index > scrub->damaged) {
        log_warning("a file of the log is damaged: it goes once the state has its entries",
                    LOG_TEXT("file", name.text), LOG_U64("index", scrub->index));
        scrub->damaged = scrub->index;
    }
}

/* Collects the worker's result, if it is ready, and sets the position and the time of the next
 * piece. */
static void piece_reap(struct log *log, uint64_t now_ms)
{
    struct log_scrub *scrub = &log->scrub;
    const int error = worker_result(scrub->worker, &scrub->job, false);
    if (error == -EINPROGRESS) {
        return;
    }
    /* Estimate the bytes read, for the rate limit. They include the segment header and some
     * read-ahead. */
    const uint64_t bytes =
        number_min(scrub->place.end, number_max(scrub->place.offset - scrub->offset, PIECE_BYTES) +
                                         3 * (uint64_t)LOG_MARK_BYTES);
    scrub->piece_at_ms = rate_pay_and_plan(&scrub->rate, bytes, now_ms);
    scrub->is_reading = false;
    struct log_place place;
    struct log_segment *segment = piece_segment(log, &place);
    if (segment == NULL) {
        return;
    }
    if (error != 0) {
        piece_failed(log, segment, error, now_ms);
        scrub->index = place.last + 1;
        return;
    }
    scrub->index = scrub->place.first;
    if (scrub->index > number_min(place.last, scrub->last)) {
        segment->is_faulty = false;
        segment->failures = (struct read_failures){0};
    }
}

static void pass_begin_if_due(struct log *log, const struct log_scrub_options *options,
                              uint64_t now_ms)
{
    struct log_scrub *scrub = &log->scrub;
    const uint64_t pause_ms = options->is_suspected || scrub->faults.files > 0
                                  ? number_min(options->interval_ms, SUSPICION_MS)
                                  : options->interval_ms;
    if (scrub->pass_ms == 0) {
        scrub->pass_ms = now_ms; /* Loading the log at the start counts as the first pass */
    }
    if (pause_ms == 0 || now_ms - scrub->pass_ms < pause_ms) {
        return;
    }
    scrub->pass_ms = now_ms;
    rate_init(&scrub->rate, options->bytes_per_second_max, 0, now_ms);
    scrub->index = 0;
    scrub->last = log->last;
    scrub->directory = log->options.directory;
    scrub->job.run = piece_read;
    scrub->worker = worker_new("log scrub", log->options.event_fd, 0);
}

uint64_t log_scrub(struct log *log, const struct log_scrub_options *options, uint64_t now_ms)
{
    struct log_scrub *scrub = &log->scrub;
    if (scrub->worker == NULL) {
        pass_begin_if_due(log, options, now_ms);
    }
    if (scrub->is_reading) {
        piece_reap(log, now_ms);
    }
    if (scrub->worker != NULL && !scrub->is_reading && now_ms >= scrub->piece_at_ms) {
        piece_begin(log);
    }
    scrub->faults.files = 0;
    for (size_t i = 0; i < log->n_segments; i++) {
        scrub->faults.files += log->segments[i].is_faulty;
    }
    if (log->n_segments == 0 || scrub->damaged < log->segments[0].first ||
        scrub->damaged > log->last) {
        scrub->damaged = 0;
        return 0;
    }
    return log_leave(log, scrub->damaged);
}

struct log_faults log_faults(const struct log *log)
{
    return log->scrub.faults;
}
