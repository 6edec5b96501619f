/* Loads the log at a start: decides which segments and which of their entries are valid.
 *
 * A "group" is the stored form of one entry. The "receipt" is a record in another file that names
 * the last durable entry; it may lag. An entry is "settled" when the state has it durably and Raft
 * will not replace it. The "owner" is the caller of log_open.
 *
 * 1. Read the header of each segment, which names the entry before the segment's first. A later
 *    segment replaces the entries of earlier segments from its first entry on.
 * 2. Choose the segment with the first entry that is not settled. Loading must not begin later,
 *    even if the state contains more. A node applies committed entries before its own disk has
 *    them, so after a crash the log may hold other, uncommitted entries at these indexes. Older
 *    segments are read only when a peer needs them.
 * 3. Pass the entries to the owner. Each segment must reach the entry that the next header names.
 *    The last segment ends where no valid group follows.
 * 4. Sync the last segment. If nothing is missing, free unused space and write a new receipt.
 *
 * Invalid bytes at the end may be a write that a crash has torn, which was never acknowledged. But
 * if a later write or the receipt proves that the write was durable, the log has a gap. The bytes
 * alone cannot tell, since an unwritten sector holds whatever the file had before.
 *
 * The entries before the first gap are loaded, and later ones are only reported to the owner.
 * Unreadable blocks make a gap too, but count as damage only once the owner has seen the read
 * errors persist (bad_blocks.h).
 *
 * Writing goes on in a new segment. So nothing durable is overwritten, and a crash during the start
 * does no harm.
 */
#include "log/private.h"

#include "base/number.h"
#include "runtime/log.h"

#include <errno.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* How many segments of settled entries a start may load. Loaded entries take memory. */
#define SETTLED_SEGMENTS_MAX 8
/* If one file has more unreadable blocks than this, the whole disk counts as failing. */
#define BAD_BLOCKS_MAX 64
/* The disk also counts as failing if a file of at least this size has no readable block. Smaller
 * files are segments that were shrunk. */
#define FULL_FILE_BYTES_MIN (64u << 10)

struct recovery {
    struct log *log;
    struct log_bad_blocks *bad_blocks; /* The unreadable blocks of all files, or NULL */
    char *error_text;
    size_t error_text_size;
    struct log_segment *segment; /* The segment that is being read */
    /* A temporary segment struct for the file being examined, which is not in log->segments yet. */
    struct log_segment found;
    unsigned char *buffer; /* The bytes that were read from `segment` */
    size_t bytes;
    /* The offsets of the unreadable blocks of `segment`. The buffer has zeros in their place. */
    size_t bad[BAD_BLOCKS_MAX], n_bad;
    uint64_t unreadable; /* The number of the last file whose header cannot be read; 0: none */
    uint64_t doubtful;   /* The last file that has an unreadable header and may have entries */
    /* The number of the last "remnant", a file with a single write but no valid header; 0: none. */
    uint64_t remnant;
    uint64_t headerless;        /* The file that the receipt names, if its header is lost; else 0 */
    uint64_t missing;           /* The file that the receipt names, if it does not exist; else 0 */
    struct log_receipt receipt; /* Its `segment` is 0 if it is absent, outdated or already used */
    struct log_position seen;   /* The last entry that was found so far */
    bool has_begun;             /* The owner has received the first segment header */
    bool is_in_gap;             /* Entries are missing after `seen` */
};

__attribute__((format(printf, 3, 4))) static int refuse(struct recovery *recovery, int error,
                                                        const char *format, ...)
{
    char reason[256];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(reason, sizeof(reason), format, arguments);
    va_end(arguments);
    snprintf(recovery->error_text, recovery->error_text_size, "%s/%016llu.log: %s",
             recovery->log->options.directory, (unsigned long long)recovery->segment->number,
             reason);
    return error;
}

/* Sets the error text to the system's message for a negative errno number, which it returns. */
static int refuse_errno(struct recovery *recovery, int error)
{
    return refuse(recovery, error, "%s", strerror(-error));
}

/* Sets the error text for a log that does not reach back to the state. `first` is the first entry
 * that the log has. Returns `error`. */
static int refuse_state(struct recovery *recovery, int error, uint64_t first)
{
    return refuse(recovery, error,
                  "the log begins after entry %llu, but the state is only at index %llu: the state "
                  "was removed or replaced",
                  (unsigned long long)first - 1,
                  (unsigned long long)recovery->log->options.applied);
}

static bool has_proof(const struct recovery *recovery, enum log_proof proof)
{
    return recovery->bad_blocks != NULL && recovery->bad_blocks->proof >= proof;
}

/* Records that the end of the log is unknown. Nothing shows that an entry follows offset `at`, but
 * an unreadable block may hold one, since the receipt may lag. Returns -EIO unless the blocks are
 * known to be lost for good. */
static int note_unknown_end(struct recovery *recovery, size_t at)
{
    struct log_damage *damage = &recovery->log->damage;
    refuse(recovery, -EIO, "%s, after byte %zu", strerror(EIO), at);
    if (damage->error == 0) {
        snprintf(damage->text, sizeof(damage->text), "%s", recovery->error_text);
    }
    damage->is_end_unknown = true;
    return has_proof(recovery, LOG_PROOF_DEAD) ? 0 : -EIO;
}

/* ---- Finding the segments ---- */

/* Appends a segment to the log's list, and discards the earlier segments that it replaces entirely.
 */
static int segment_place(struct log *log, uint64_t number, const struct log_segment_header *header,
                         uint64_t bytes)
{
    struct log_segment *segment = log_segment_replace(log, number, header->index + 1, bytes);
    if (segment == NULL) {
        return -ENOMEM;
    }
    segment->term_before = header->term;
    log->settled = header->settled > log->settled ? header->settled : log->settled;
    log->settled_stored = log->settled;
    return 0;
}

/* Finds any group from *at on whose index is above `index`. */
static bool group_search(const struct recovery *recovery, uint64_t index, size_t *at,
                         struct log_group *ret_group)
{
    for (size_t from = *at, needed; from < recovery->bytes; from += 8) {
        if (log_group_decode(recovery->segment->number, recovery->buffer + from,
                             recovery->bytes - from, ret_group, &needed) &&
            ret_group->index > index) {
            *at = from;
            return true;
        }
    }
    return false;
}

/* Returns whether the buffer has, from offset `at` on, a write whose first entry is above `index`.
 * Such a write proves that entry `index` was durable. */
static bool later_write_exists(const struct recovery *recovery, size_t at, uint64_t index)
{
    for (at = log_round_up(at, LOG_BLOCK_BYTES); at < recovery->bytes; at += LOG_BLOCK_BYTES) {
        struct log_group group;
        size_t needed;
        if (log_group_decode(recovery->segment->number, recovery->buffer + at, recovery->bytes - at,
                             &group, &needed) &&
            group.write_first > index) {
            return true;
        }
    }
    return false;
}

static bool has_bad_block(const struct recovery *recovery, size_t from, size_t to)
{
    for (size_t i = 0; i < recovery->n_bad; i++) {
        if (recovery->bad[i] + LOG_BLOCK_BYTES > from && recovery->bad[i] < to) {
            return true;
        }
    }
    return false;
}

/* Reads the current segment block by block after a read error. Unreadable blocks are recorded, and
 * filled with zeros. Returns -EIO if so many fail that the whole disk seems broken. */
static int blocks_read(struct recovery *recovery, size_t bytes)
{
    recovery->bytes = bytes;
    for (size_t at = 0; at < bytes; at += LOG_BLOCK_BYTES) {
        const size_t wanted = number_min(bytes - at, LOG_BLOCK_BYTES);
        size_t n = 0;
        if (log_disk_read(recovery->log->disk, recovery->segment->number, at, recovery->buffer + at,
                          wanted, &n) == 0 &&
            n == wanted) {
            continue;
        }
        if (recovery->n_bad == BAD_BLOCKS_MAX) {
            return -EIO;
        }
        recovery->bad[recovery->n_bad++] = at;
        memset(recovery->buffer + at, 0, wanted);
        log_reuse_end(recovery->log);
        if (recovery->bad_blocks != NULL) {
            log_bad_blocks_note(recovery->bad_blocks,
                                (struct log_block){recovery->segment->number, at});
        }
    }
    return recovery->n_bad * LOG_BLOCK_BYTES <
                   number_max(recovery->segment->bytes, FULL_FILE_BYTES_MIN)
               ? 0
               : -EIO;
}

/* Reads up to `bytes_max` of the current segment into a new recovery->buffer. */
static int segment_read(struct recovery *recovery, size_t bytes_max)
{
    struct log *log = recovery->log;
    uint64_t bytes;
    int error = log_disk_size(log->disk, recovery->segment->number, &bytes);
    free(recovery->buffer);
    recovery->buffer = NULL;
    recovery->n_bad = 0;
    if (error != 0) {
        return refuse_errno(recovery, error);
    }
    recovery->segment->bytes = bytes;
    bytes = bytes < bytes_max ? bytes : bytes_max;
    recovery->buffer = malloc(bytes > 0 ? bytes : 1);
    if (recovery->buffer == NULL) {
        return refuse_errno(recovery, -ENOMEM);
    }
    error = log_disk_read(log->disk, recovery->segment->number, 0, recovery->buffer, bytes,
                          &recovery->bytes);
    if (error == -EIO) {
        error = blocks_read(recovery, bytes);
    }
    if (error != 0) {
        return refuse_errno(recovery, error);
    }
    return 0;
}

/* Handles a file without a valid segment header. If the receipt names the file, or it has two
 * writes, it was in use: it joins the log at the index where its groups begin. Any other file is
 * recorded as unreadable or as a remnant, or is discarded. */
static int headerless_place(struct recovery *recovery)
{
    struct log *log = recovery->log;
    const uint64_t number = recovery->found.number;
    struct log_group group;
    size_t at = 0;
    const bool has_receipt = recovery->receipt.segment == number;
    const bool has_group = (has_receipt || later_write_exists(recovery, 0, 0)) &&
                           group_search(recovery, 0, &at, &group);
    if (has_receipt || (has_group && later_write_exists(recovery, at, group.write_first))) {
        const struct log_segment_header header = {
            .index = has_group ? group.write_first - 1 : recovery->receipt.header.index};
        recovery->headerless = has_receipt ? number : recovery->headerless;
        return segment_place(log, number, &header, recovery->found.bytes);
    }
    if (has_bad_block(recovery, 0, has_group ? SIZE_MAX : 1)) {
        recovery->unreadable = number;
        if (has_group || recovery->n_bad > 1) {
            recovery->doubtful = number;
        }
    } else if (has_group) {
        recovery->remnant = number; /* The file is discarded later if no entry is missing */
    } else if (!log->options.only_reads) {
        log_disk_remove(log->disk, number); /* The file was prepared, but never used */
    }
    return 0;
}

/* Reads the header of a file, and adds the segment to the log. If the header is invalid, it reads
 * the whole file to look for entries. */
static int header_read(struct recovery *recovery, uint64_t number)
{
    const size_t sizes[] = {log_segment_header_bytes(LOG_SEGMENT_HEADER_CONTENTS_MAX), SIZE_MAX};
    recovery->found = (struct log_segment){.number = number};
    recovery->segment = &recovery->found;
    for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
        struct log_segment_header header;
        const int error = segment_read(recovery, sizes[i]);
        if (error != 0) {
            return error;
        }
        const int found =
            log_segment_header_decode(number, recovery->buffer, recovery->bytes, &header);
        if (found == -EPROTO) {
            return refuse(recovery, -EPROTO, "a later version of this program has written it");
        }
        if (found == 0) {
            return segment_place(recovery->log, number, &header, recovery->found.bytes);
        }
    }
    return headerless_place(recovery);
}

/* Builds the list of segments from the headers of all files (step 1). If the receipt names a newer
 * file that is missing, it adds an empty segment in its place. */
static int headers_read(struct recovery *recovery, const uint64_t *numbers, size_t n)
{
    struct log *log = recovery->log;
    for (size_t i = 0; i < n; i++) {
        const int error = header_read(recovery, numbers[i]);
        if (error != 0) {
            return error;
        }
    }
    const uint64_t newest = log->n_segments > 0 ? log->segments[log->n_segments - 1].number : 0;
    recovery->segment = &recovery->found;
    if (recovery->unreadable > newest) {
        recovery->found.number = log->unreadable = recovery->unreadable;
        if (!has_proof(recovery, LOG_PROOF_STUCK) ||
            (recovery->doubtful > newest && note_unknown_end(recovery, 0) != 0)) {
            return refuse_errno(recovery, -EIO);
        }
    }
    if (recovery->receipt.segment > newest) {
        recovery->missing = recovery->headerless = recovery->receipt.segment;
        log->next = number_max(log->next, recovery->missing + 1);
        const uint64_t first = recovery->receipt.header.index + 1;
        return log_segment_add(log, recovery->missing, first, 0) != NULL ? 0 : -ENOMEM;
    }
    if (recovery->receipt.segment < newest) {
        recovery->receipt.segment = 0; /* A newer segment may have replaced the receipt's entry */
    }
    return 0;
}

/* ---- Loading the entries ---- */

/* Reports an entry or a segment header of a damaged log to the owner. Two NULLs report a gap. */
static int survey(struct recovery *recovery, const struct log_entry *entry,
                  const struct log_segment_header *header)
{
    const struct log_options *options = &recovery->log->options;
    const struct log_finding finding = {recovery->seen, entry, header};
    recovery->is_in_gap = entry == NULL && header == NULL;
    const int error = options->survey(options->context, &finding);
    if (error != 0) {
        return refuse_errno(recovery, error);
    }
    return 0;
}

/* Records that stored entries are missing at offset `at`, and reports the gap to the owner. In
 * log->damage, an error that may be temporary takes priority over -EBADMSG. */
static int gap_note(struct recovery *recovery, size_t at, int cause)
{
    struct log_damage *damage = &recovery->log->damage;
    const unsigned long long index = recovery->seen.index + 1;
    if (recovery->segment->number == recovery->missing) {
        refuse(recovery, cause, "it is missing");
    } else if (cause == -ENOENT && recovery->segment[1].first <= recovery->log->settled + 1) {
        /* The missing files had only settled entries, so the log may have discarded them. The
         * current file was then discarded too, and is still waiting to be reused. */
        refuse_state(recovery, cause, recovery->segment[1].first);
    } else if (cause == -ENOENT) {
        refuse(recovery, cause, "it ends before entry %llu: is the next file missing?", index);
    } else if (cause != -EBADMSG) {
        refuse(recovery, cause, "%s, after byte %zu", strerror(-cause), at);
    } else if (at == 0) {
        refuse(recovery, cause, recovery->bytes == 0 ? "it is empty" : "its beginning is damaged");
    } else {
        refuse(recovery, cause, "damaged at byte %zu: entry %llu was stored, and is missing", at,
               index);
    }
    if (cause == -EIO && has_proof(recovery, LOG_PROOF_STUCK)) {
        cause = -EBADMSG;
    }
    if (damage->error == 0 || (damage->error == -EBADMSG && cause != -EBADMSG)) {
        damage->error = cause;
        snprintf(damage->text, sizeof(damage->text), "%s", recovery->error_text);
    }
    if (recovery->log->options.survey == NULL) {
        return cause;
    }
    return survey(recovery, NULL, NULL);
}

/* Checks that a segment header or receipt continues the log. The owner gets the first header, and
 * all headers after a gap. */
static int header_take(struct recovery *recovery, const struct log_segment_header *header)
{
    struct log *log = recovery->log;
    const bool is_first = !recovery->has_begun && log->damage.error == 0;
    if (!is_first && !recovery->is_in_gap && header->term != recovery->seen.term) {
        return refuse(recovery, -EBADMSG, "it does not continue the segment before it");
    }
    recovery->seen = (struct log_position){header->index, header->term};
    if (log->damage.error != 0) {
        return survey(recovery, NULL, header);
    }
    if (!is_first) {
        return 0;
    }
    recovery->has_begun = true;
    log->last = header->index;
    const int error = log->options.load_header(log->options.context, header);
    if (error != 0) {
        return refuse_errno(recovery, error);
    }
    return 0;
}

/* Passes the group's entry to the owner, and moves *at behind the group. */
static int group_take(struct recovery *recovery, const struct log_group *group, size_t *at)
{
    struct log *log = recovery->log;
    int error;
    if (log->damage.error != 0) {
        /* After a gap, record the offset of every entry, so that no read scans across a gap. */
        error = log_mark_add(recovery->segment, group->index, *at);
    } else {
        error = log_mark(recovery->segment, group->index, *at);
    }
    if (error != 0) {
        return refuse_errno(recovery, -ENOMEM);
    }
    *at += log_group_bytes(group->entry.bytes);
    recovery->segment->end = log_round_up(*at, LOG_BLOCK_BYTES);
    recovery->seen = (struct log_position){group->index, group->entry.term};
    if (log->damage.error != 0) {
        return survey(recovery, &group->entry, NULL);
    }
    log->last = group->index;
    error = log->options.load_entry(log->options.context, group->index, &group->entry);
    if (error != 0) {
        return refuse_errno(recovery, error);
    }
    return 0;
}

static bool receipt_is_ahead(const struct recovery *recovery)
{
    return recovery->receipt.segment == recovery->segment->number;
}

static int receipt_take(struct recovery *recovery, size_t *at)
{
    recovery->receipt.segment = 0;
    *at = number_max(*at, recovery->receipt.end);
    return header_take(recovery, &recovery->receipt.header);
}

static bool group_next(const struct recovery *recovery, size_t *at, struct log_group *ret_group)
{
    size_t needed;
    return log_group_find(recovery->segment->number, 0, recovery->buffer, recovery->bytes, at,
                          ret_group, &needed);
}

/* Returns whether the header of the next entry is recognizable at offset `at` or at the next block
 * boundary. The entry need not be valid. */
static bool has_partial_entry(const struct recovery *recovery, size_t at)
{
    const size_t block = log_round_up(at, LOG_BLOCK_BYTES);
    const uint64_t index = recovery->seen.index + 1;
    return (at < recovery->bytes &&
            log_group_begins(recovery->buffer + at, recovery->bytes - at, index)) ||
           (block < recovery->bytes &&
            log_group_begins(recovery->buffer + block, recovery->bytes - block, index));
}

/* Returns why the current segment ends at offset `at`, before the next segment's first entry: -EIO
 * for unreadable blocks, -EBADMSG for damage, or -ENOENT if a file seems to be missing. */
static int shortfall_cause(const struct recovery *recovery, size_t at)
{
    const uint64_t number = recovery->segment[0].number, next = recovery->segment[1].number;
    if (has_bad_block(recovery, at, SIZE_MAX) || recovery->unreadable > number) {
        return -EIO;
    }
    return next == number + 1 || has_partial_entry(recovery, at) ||
                   (recovery->remnant > number && recovery->remnant < next)
               ? -EBADMSG
               : -ENOENT;
}

/* Records a gap at *at, and continues with the next valid group or with the receipt. If the segment
 * has neither, `is_in_gap` stays set. */
static int gap_cross(struct recovery *recovery, size_t *at, uint64_t upto)
{
    struct log_group group;
    size_t to = *at;
    const uint64_t before = number_max(recovery->seen.index, recovery->segment->first - 1);
    const bool has_group = group_search(recovery, before, &to, &group) && group.index <= upto;
    const bool has_receipt =
        receipt_is_ahead(recovery) && (!has_group || recovery->receipt.header.index < group.index);
    if (!has_group && !has_receipt) {
        if (upto != UINT64_MAX) {
            return gap_note(recovery, *at, shortfall_cause(recovery, *at));
        }
        /* This is the last segment, and an earlier read found a later group or the receipt. If
         * neither is found now, the reads are inconsistent, so report an I/O error. */
        return refuse_errno(recovery, -EIO);
    }
    to = has_receipt ? recovery->receipt.end : to;
    const int error = gap_note(recovery, *at, has_bad_block(recovery, *at, to) ? -EIO : -EBADMSG);
    if (error != 0) {
        return error;
    }
    *at = to;
    if (has_receipt) {
        return receipt_take(recovery, at);
    }
    return group_take(recovery, &group, at);
}

/* Checks the bytes after the log's last valid entry for unreadable blocks and for a torn write. */
static int end_check(struct recovery *recovery, size_t at)
{
    const bool is_torn = has_partial_entry(recovery, at);
    if (has_bad_block(recovery, at, is_torn ? SIZE_MAX : log_round_up(at, LOG_BLOCK_BYTES) + 1)) {
        return note_unknown_end(recovery, at);
    }
    if (is_torn && !recovery->log->options.only_reads) {
        log_info("the log ends before a write that a crash has cut off",
                 LOG_U64("last_index", recovery->seen.index));
    }
    return 0;
}

/* Loads the entries of the current segment from offset `at` on, up to index `upto`. For the last
 * segment, `upto` is UINT64_MAX. */
static int entries_read(struct recovery *recovery, size_t at, uint64_t upto)
{
    int error = 0;
    while (error == 0 && !recovery->is_in_gap && recovery->seen.index < upto) {
        const uint64_t index = recovery->seen.index + 1;
        struct log_group group;
        size_t next = at;
        if (receipt_is_ahead(recovery) && recovery->receipt.header.index == index - 1) {
            error = receipt_take(recovery, &at);
        } else if (group_next(recovery, &next, &group) && group.index == index) {
            at = next;
            error = group_take(recovery, &group, &at);
        } else if (upto != UINT64_MAX && recovery->segment[1].bytes == 0 &&
                   !has_bad_block(recovery, at, SIZE_MAX) &&
                   !later_write_exists(recovery, at, index) && !has_partial_entry(recovery, at)) {
            /* The next file is empty or missing. The gap is recorded when that file is loaded. */
            recovery->is_in_gap = true;
        } else if (upto != UINT64_MAX || receipt_is_ahead(recovery) ||
                   later_write_exists(recovery, at, index)) {
            error = gap_cross(recovery, &at, upto);
        } else {
            return end_check(recovery, at);
        }
    }
    return error;
}

/* Loads the segment header, and moves *at behind it. A damaged header is tolerated if the first
 * group continues the log. */
static int beginning_read(struct recovery *recovery, size_t *at, uint64_t upto)
{
    struct log_segment_header header = {0};
    struct log_group group;
    if (log_segment_header_decode(recovery->segment->number, recovery->buffer, recovery->bytes,
                                  &header) == 0) {
        *at = log_segment_header_bytes(header.bytes);
        return header_take(recovery, &header);
    }
    size_t first = LOG_BLOCK_BYTES;
    if (recovery->log->options.survey == NULL || recovery->is_in_gap ||
        !group_next(recovery, &first, &group) || group.index != recovery->seen.index + 1) {
        return gap_cross(recovery, at, upto);
    }
    *at = first;
    if (group.index == 1) {
        return header_take(recovery, &header);
    }
    return 0;
}

/* Reads the current segment, and records the offsets of its entries. Returns -EBADMSG unless the
 * entries reach the index and the term after which `next` begins. */
static int segment_marks_build(struct recovery *recovery, const struct log_segment *next)
{
    struct log_segment *segment = recovery->segment;
    int error = segment_read(recovery, SIZE_MAX);
    if (error != 0) {
        return error;
    }
    struct log_segment_header header;
    if (log_segment_header_decode(segment->number, recovery->buffer, recovery->bytes, &header) !=
        0) {
        return -EBADMSG;
    }
    uint64_t last = header.index;
    uint64_t term = header.term;
    size_t at = log_segment_header_bytes(header.bytes);
    struct log_group group;
    while (last + 1 < next->first && group_next(recovery, &at, &group) && group.index == last + 1) {
        error = log_mark(segment, group.index, at);
        last = group.index;
        term = group.entry.term;
        at += log_group_bytes(group.entry.bytes);
        segment->end = log_round_up(at, LOG_BLOCK_BYTES);
        if (error != 0) {
            return error;
        }
    }
    return last + 1 == next->first && term == next->term_before ? 0 : -EBADMSG;
}

int log_segment_read(struct log *log, size_t i)
{
    char unused[1];
    struct recovery recovery = {
        .log = log, .error_text = unused, .error_text_size = 0, .segment = &log->segments[i]};
    const int error = segment_marks_build(&recovery, &log->segments[i + 1]);
    if (error != 0) {
        recovery.segment->n_marks = 0;
    }
    free(recovery.buffer);
    return error == -EBADMSG && recovery.n_bad > 0 ? -EIO : error;
}

/* Chooses the segment at which loading begins (step 2): the segment with the first entry that is
 * not settled. A state that was copied from a lagging member may need a few earlier segments too.
 * Fails if the log does not reach back to the state. */
static int start_segment(struct recovery *recovery, size_t *ret_start)
{
    const struct log *log = recovery->log;
    size_t start = log->n_segments - 1;
    while (start > 0 && log->segments[start].first > log->settled + 1) {
        start--;
    }
    size_t needed = start;
    while (needed > 0 && start - needed < SETTLED_SEGMENTS_MAX &&
           log->segments[needed].first > log->options.applied + 1) {
        needed--;
    }
    /* Without its header, a segment may have begun earlier than it seems. */
    if (log->segments[needed].first > log->options.applied + 1 &&
        log->segments[needed].number != recovery->headerless) {
        recovery->segment = &log->segments[start];
        return refuse_state(recovery, -EBADMSG, log->segments[start].first);
    }
    *ret_start = needed;
    return 0;
}

static int segment_take(struct recovery *recovery, size_t i)
{
    struct log *log = recovery->log;
    const uint64_t upto = i + 1 < log->n_segments ? log->segments[i + 1].first - 1 : UINT64_MAX;
    size_t at = 0;
    recovery->segment = &log->segments[i];
    if (recovery->segment->number == recovery->missing) {
        const int error = gap_note(recovery, 0, -ENOENT);
        if (error != 0) {
            return error;
        }
        return receipt_take(recovery, &at);
    }
    int error = segment_read(recovery, SIZE_MAX);
    if (error != 0) {
        return error;
    }
    error = beginning_read(recovery, &at, upto);
    if (error != 0) {
        return error;
    }
    return entries_read(recovery, at, upto);
}

/* Loads the entries of all needed segments, completes log->damage, and syncs the last segment. */
static int segments_read(struct recovery *recovery)
{
    struct log *log = recovery->log;
    size_t start = 0;
    int error = start_segment(recovery, &start);
    for (size_t i = start; error == 0 && i < log->n_segments; i++) {
        error = segment_take(recovery, i);
    }
    if (error == -EBADMSG && recovery->unreadable != 0) {
        recovery->found.number = recovery->unreadable;
        recovery->segment = &recovery->found;
        return refuse_errno(recovery, -EIO);
    }
    if (error != 0) {
        return error;
    }
    log->damage.last = recovery->seen;
    log->damage.settled = log->settled;
    log->damage.can_cut =
        log->damage.error == -EBADMSG && recovery->has_begun && log->last >= log->settled;
    if (recovery->missing != 0) {
        return 0;
    }
    /* Sync the last segment: its last write may be only in the page cache or the disk's cache. */
    error = log_disk_sync(log->disk, recovery->segment->number);
    if (error != 0) {
        return refuse_errno(recovery, error);
    }
    return 0;
}

/* Truncates the segments that are less than half full, except the last. Each start leaves a segment
 * that may be almost empty, and that takes no writes once its successor is durable. */
static void segments_shrink(struct log *log)
{
    for (size_t i = 0; i + 1 < log->n_segments; i++) {
        struct log_segment *segment = &log->segments[i];
        if (segment->end > 0 && segment->end < segment->bytes / 2 &&
            log_disk_shrink(log->disk, segment->number, segment->end) == 0) {
            segment->bytes = segment->end;
        }
    }
}

/* Frees unused disk space, and writes a new receipt. Called only if no entry is missing. */
static void files_tidy(const struct recovery *recovery)
{
    struct log *log = recovery->log;
    segments_shrink(log);
    if (recovery->remnant != 0) {
        log_disk_remove(log->disk, recovery->remnant);
    }
    if (log->n_segments > 0 && log->segments[log->n_segments - 1].end > 0) {
        /* The owner may now acknowledge all loaded entries, so record that they are durable. */
        log_receipt_give(log, recovery->seen.term);
    }
}

int log_recover(struct log *log, char *error_text, size_t error_text_size)
{
    char text[PATH_MAX] = "out of memory";
    unsigned char receipt[LOG_BLOCK_BYTES];
    struct recovery recovery = {.log = log,
                                .bad_blocks = log->options.bad_blocks,
                                .error_text = text,
                                .error_text_size = sizeof(text)};
    if (log_disk_receipt_read(log->disk, receipt) == 0) {
        (void)log_receipt_decode(receipt, &recovery.receipt);
    }
    uint64_t *numbers = NULL;
    size_t n = 0;
    int error = log_disk_list(log->disk, &numbers, &n);
    if (error != 0) {
        snprintf(error_text, error_text_size, "%s: %s", log->options.directory, strerror(-error));
        return error;
    }
    log->next = n > 0 ? numbers[n - 1] + 1 : 1;
    error = headers_read(&recovery, numbers, n);
    if (error == 0 && log->n_segments > 0) {
        error = segments_read(&recovery);
    }
    if (error != 0) {
        snprintf(error_text, error_text_size, "%s", text);
    } else if (log->damage.error == 0 && !log->damage.is_end_unknown && !log->options.only_reads) {
        files_tidy(&recovery);
    }
    free(recovery.buffer);
    free(numbers);
    return error;
}
