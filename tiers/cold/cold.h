/* The cold tier: values that are seldom read, in append-only segment files on a large disk.
 *
 * A segment file has a header block and then records (cold/record.h) back to back. Its name is the
 * segment id in 16 hex digits, and ".seg". Only the *active* segment takes new records. All others
 * are *sealed*: they never change, except that they may be truncated.
 *
 * Small records are stored together in *packs* (cold/pack.h), as their *members*. Readers and scans
 * return a member like any other record.
 *
 * Appended records gather in large aligned buffers. io_uring writes them, or threads do where
 * io_uring is refused (uring.h). cold_sync makes all appended records durable: first the data, then
 * the directory if a file is new. Only after that may the caller store the records' locations in
 * the index.
 *
 * The *mover*, the engine's background thread, appends, syncs, scans and deletes. A helper thread,
 * the *producer*, may append, sync and scan instead of the mover while it prepares the mover's next
 * batch of records (demote_batch.h, compact_batch.h). Each reader thread has its own cold_reader.
 * cold_segment_delete unlinks a file at once, but its descriptor stays open until the last reader
 * has finished with it.
 */
#ifndef TIERS_COLD_COLD_H
#define TIERS_COLD_COLD_H

#include "cold/health.h"
#include "tiers/tiers.h"

struct cold;
struct cold_reader;

/* The location of a record. It is plain data, which the entries of the warm index store. */
struct cold_location {
    uint64_t segment;
    uint64_t offset; /* File offset of the record's first byte */
    uint32_t bytes;  /* Size of the stored record, with its header */
    /* 0 for a single record. Otherwise the location is that of a pack, with this plain size. */
    uint32_t plain_bytes;
};

/* What a member adds to the plain size of its pack. The constant stands for key and metadata. */
static inline uint32_t cold_member_weight(size_t value_len)
{
    return (uint32_t)value_len + 16;
}

/* Returns the bytes of its segment that a record counts for: its size, or a member's *share* of its
 * pack. The index stores sums of these, so the formula is part of the format. It rounds up, so that
 * a pack without dead members never seems worth compacting. */
static inline uint32_t cold_share(const struct cold_location *location, size_t value_len)
{
    if (location->plain_bytes == 0) {
        return location->bytes;
    }
    const uint64_t product = (uint64_t)location->bytes * cold_member_weight(value_len);
    return (uint32_t)((product + location->plain_bytes - 1) / location->plain_bytes);
}

#define COLD_READ_QUEUE_MAX (1u << 16)

struct cold_options {
    const char *directory;
    uint64_t segment_bytes; /* A segment is sealed beyond this size */
    bool direct_io;         /* Use O_DIRECT where the file system allows it */
    uint32_t read_depth;    /* Limit on the concurrent disk reads of one cold_reader */
    uint32_t read_queue;    /* Limit on the additional reads that wait in a reader's queue */
    /* Limit on the total size of the records that all readers are reading; 0: no limit. */
    uint64_t read_bytes;
    /* If true, a segment that is missing, too short or has a damaged header fails only its own
     * reads and scans. cold_open still refuses a directory that has none of the known segments. */
    bool accepts_damage;
    bool as_found; /* Open only for scanning: treat all segment files as known, and change none */
};

/* A *known* segment: one that the index lists. cold_open deletes other segment files, which a crash
 * has left behind. If a known segment is missing or shorter than `bytes`, cold_open returns
 * TIERS_CORRUPT, unless `accepts_damage` is set. */
struct cold_known {
    uint64_t id;
    uint64_t bytes;
};

/* Opens the cold tier. Creates the directory if it is absent, but not its parents. New segments get
 * ids from `next_id` on, or from above the highest known id. On failure `error_text` (may be NULL)
 * gets one sentence that names the file and the cause. A refused open deletes no segment.
 *
 * Errors: TIERS_CORRUPT, TIERS_INVALID, TIERS_VERSION, TIERS_ACCESS, TIERS_NO_SPACE, TIERS_IO,
 * TIERS_NO_MEMORY. */
[[nodiscard]] int cold_open(const struct cold_options *options, const struct cold_known *known,
                            size_t n_known, uint64_t next_id, struct cold **ret_cold,
                            char *error_text, size_t error_text_size);
/* Closes the cold tier, and drops all records since the last cold_sync. Close all readers first. */
void cold_close(struct cold *cold);
/* Changes the limit cold_options.read_bytes; `bytes` must be above 0. Any thread may call this. */
void cold_read_bytes_set(struct cold *cold, uint64_t bytes);

/* ---- Functions for the mover's thread ---- */

/* Buffers one record, and returns its future location. Copies key, meta and value. Compresses the
 * value with zstd if that saves enough. May write full buffers to the disk. Errors:
 *
 * - TIERS_NO_SPACE, TIERS_IO, TIERS_ACCESS, TIERS_NO_MEMORY (memory or descriptors): the records
 *   since the last successful cold_sync are invalid. Call cold_abandon; until then, each call
 *   returns the error of a failed write again.
 * - TIERS_BUSY: too many segments wait for a sync; call cold_sync first.
 * - TIERS_INVALID: a size is out of range; nothing was done.
 * - TIERS_STOPPED: io_uring has failed, or an fsync has failed on a disk that is not watched (see
 *   cold_sync). This is final.
 */
[[nodiscard]] int cold_append(struct cold *cold, enum tiers_space space, const void *key,
                              size_t key_len, const struct tiers_meta *meta, const void *value,
                              size_t value_len, struct cold_location *ret_location);

/* A value that is compressed already. */
struct cold_frame {
    const void *bytes; /* A zstd frame that is shorter than the value. NULL: there is none */
    size_t n_bytes;
    uint32_t dictionary; /* Id of the dictionary that the frame needs; 0: none */
};

/* Like cold_append, but stores `frame` instead of compressing the value again, if the frame's
 * dictionary matches the segment's. */
[[nodiscard]] int cold_append_frame(struct cold *cold, enum tiers_space space, const void *key,
                                    size_t key_len, const struct tiers_meta *meta,
                                    const void *value, size_t value_len,
                                    const struct cold_frame *frame,
                                    struct cold_location *ret_location);

/* Like cold_append_frame, but a small record becomes a member of a pack. Ignores item->location.
 * From the first call on, the cold tier writes segments of the newest format.
 *
 * A member's location is known only when its pack is complete. So *ret_location may be set later,
 * and must stay valid until cold_sync, cold_abandon or cold_packing_cancel.
 */
struct cold_item;
[[nodiscard]] int cold_append_packing(struct cold *cold, const struct cold_item *item,
                                      struct cold_location *ret_location);
/* Drops the members whose locations are not set yet. */
void cold_packing_cancel(struct cold *cold);

/* Sets whether writes are deferred. While `holds` is true, appended records are written only at a
 * sync or when all buffers are full. So alternating reads and appends cause no extra seeks. The
 * deferred writes are issued a few at a time, so that readers can use the disk in between. */
void cold_hold(struct cold *cold, bool holds);
/* Returns true if a cold_reader has submitted a read within the last few seconds. Any thread may
 * call this. */
bool cold_is_in_demand(const struct cold *cold);

/* Starts writing the buffered records, so that a cold_sync soon afterwards waits less. That
 * cold_sync reports any failure. */
void cold_flush(struct cold *cold);

/* cold_sync makes all appended records durable. If it returns 0, every location returned so far may
 * be stored. `touched` receives the ids and sizes of the segments that grew since the last sync,
 * sealed ones included. *n is its capacity on entry, and the number of segments on return (0: there
 * was nothing to sync).
 *
 * One sync covers at most COLD_TOUCHED_MAX segments; beyond that cold_append returns TIERS_BUSY.
 * After a failed fsync (TIERS_IO) the engine must stop: appends, syncs and scans return
 * TIERS_STOPPED from then on. But if the program monitors the disk (tiers_cold_watch), a failed
 * fsync counts as a failed write. Other errors are those of cold_append.
 */
#define COLD_TOUCHED_MAX 64
[[nodiscard]] int cold_sync(struct cold *cold, struct cold_known *touched, size_t *n);

/* Returns true if there are enough samples of small values to train a zstd dictionary. */
bool cold_dictionary_due(const struct cold *cold);
/* Trains a dictionary from the sampled values, which takes a fraction of a second. On success, new
 * segments use it, and *ret_saved_percent is the share of bytes that it saves on such values.
 * Returns TIERS_NOT_FOUND if it would save too little, or TIERS_NO_MEMORY. */
[[nodiscard]] int cold_dictionary_train(struct cold *cold, unsigned *ret_saved_percent);
/* cold_dictionary_use sets the dictionary for new segments, and takes a reference to it. If the
 * active segment has no dictionary, the next append begins a new segment. */
struct cold_dictionary;
void cold_dictionary_use(struct cold *cold, struct cold_dictionary *dictionary);
/* Returns the dictionary for new segments, or NULL. The pointer is valid until that dictionary is
 * replaced or dropped. */
const struct cold_dictionary *cold_dictionary_current(const struct cold *cold);
/* Drops the current dictionary. New segments have none until later values have trained a new one.
 */
void cold_dictionary_drop(struct cold *cold);
/* Drops the sample values that were gathered to train a dictionary. */
void cold_samples_forget(struct cold *cold);
/* Gets the checksum of a segment's dictionary. Returns TIERS_NOT_FOUND if the segment has none.
 * Other errors are as for cold_scan_next. */
[[nodiscard]] int cold_segment_dictionary(struct cold *cold, uint64_t id, uint64_t *ret_checksum);

/* Returns true if the segment's header is intact, and older than packs. Reads the disk. */
bool cold_segment_predates_packs(struct cold *cold, uint64_t id);

/* Frees the space of deleted segments that have no reader any more. */
void cold_sweep(struct cold *cold);

/* Frees the extra write buffers that a burst of appends has used. Call it when there will be
 * nothing to append for a while. */
void cold_rest(struct cold *cold);

/* Drops all records since the last cold_sync. Seals the active segment at its last synced size, and
 * deletes segments that were never synced. Synced records stay readable. Appending may continue,
 * unless the tier has stopped. */
void cold_abandon(struct cold *cold);

/* Seals the active segment, if there is one. All its records must be synced. */
void cold_seal(struct cold *cold);

/* Returns how many more bytes fit on the disk before it counts as short of space. `kept_bytes` is
 * the space that the program wants to keep free (tiers_room_keep). */
uint64_t cold_room_spare(const struct cold *cold, uint64_t kept_bytes);
/* Reserves disk space for compaction, which copies the live records out of segments so that those
 * segments can be deleted. Returns how much of `bytes` it could reserve. Only one reservation
 * exists at a time, and cold_room_claim_end ends it.
 *
 * Appends may use the reserved space after cold_room_claim_use(cold, true). Other appends leave it
 * free, in addition to the cold tier's fixed minimum of free space.
 */
uint64_t cold_room_claim(struct cold *cold, uint64_t bytes);
void cold_room_claim_use(struct cold *cold, bool uses);
void cold_room_claim_end(struct cold *cold);

/* The sealed segment with the lowest id above `id`; 0: none. */
uint64_t cold_segment_after(struct cold *cold, uint64_t id);
/* Like cold_segment_after, but includes the active segment if a part of it is durable. */
uint64_t cold_segment_durable_after(struct cold *cold, uint64_t id);
/* An id above those of all segments so far. */
uint64_t cold_segment_next_id(const struct cold *cold);
/* Whether cold_append writes to this segment. */
bool cold_segment_active(const struct cold *cold, uint64_t id);
/* Unlinks the segment's file durably. The index must no longer name the segment. Reads under way
 * complete; later ones get TIERS_STALE. Frees the space in pieces, so that the disk does not block
 * other work for long. Ignores an unknown id. */
void cold_segment_delete(struct cold *cold, uint64_t id);
/* Truncates a sealed segment to `bytes`, which must be the start of both a block and a record. The
 * index must already have the new size.
 *
 * Reads under way complete. Later reads of the dropped records, and open scans, get TIERS_STALE. Do
 * not shorten or delete the segment again before cold_dropped_bytes is 0. After a failure the next
 * cold_open frees the space.
 */
void cold_segment_shorten(struct cold *cold, uint64_t id, uint64_t bytes);

/* Cleans up after earlier failures, as cold_open does: deletes unknown segment files, and truncates
 * known ones to their durable size. Call it only while cold_dropped_bytes is 0. Returns the same
 * errors as cold_open. */
[[nodiscard]] int cold_tidy(struct cold *cold);

/* Returns one sentence with the file and the cause of the last failure in one of the mover's
 * functions, or "" if none has failed. The text is valid until the next failure. */
const char *cold_error_text(const struct cold *cold);

struct cold_item {
    struct cold_location location;
    enum tiers_space space;
    const void *key;
    size_t key_len;
    struct tiers_meta meta;
    const void *value; /* The uncompressed value */
    size_t value_len;
    /* The value in compressed form, if available. */
    struct cold_frame frame;
};
/* A scan reads the records of a segment in large sequential reads. It covers the records that were
 * durable when it was opened. Several scans may be open, and the caller may append, sync and delete
 * meanwhile.
 *
 * cold_scan_open returns TIERS_STALE if there is no such segment, and TIERS_CORRUPT if its file is
 * gone. Other errors: TIERS_NO_MEMORY, TIERS_ACCESS, TIERS_IO, TIERS_STOPPED.
 */
struct cold_scan;
[[nodiscard]] int cold_scan_open(struct cold *cold, uint64_t id, struct cold_scan **ret_scan);
void cold_scan_close(struct cold_scan *scan); /* NULL is ignored */
/* Makes a scan that has not begun also return the blank members of packs (cold/pack.h), with empty
 * values. */
void cold_scan_show_blanks(struct cold_scan *scan);
/* Gets the next record. Its pointers are valid until the next call for any scan. Errors:
 *
 * - TIERS_NOT_FOUND: there are no more records.
 * - TIERS_CORRUPT: the scan met damage, or a block that the disk cannot read. cold_error_text names
 *   file and offset, and the next call continues with the next intact record. Bytes inside a
 *   damaged record's value may look like such a record; only the index tells which records are
 *   live.
 * - TIERS_STALE: the segment was deleted.
 * - TIERS_VERSION, TIERS_IO, TIERS_NO_MEMORY, TIERS_STOPPED: the scan cannot continue.
 */
[[nodiscard]] int cold_scan_next(struct cold_scan *scan, struct cold_item *ret_item);
/* cold_scan_next in two steps. cold_scan_peek finds the next record and returns the fields of its
 * header, without the value (NULL). Nothing has verified them; even the end of the record may be
 * wrong. cold_scan_read verifies that record and reads it. A member is read by the first step. */
[[nodiscard]] int cold_scan_peek(struct cold_scan *scan, struct cold_item *ret_item);
[[nodiscard]] int cold_scan_read(struct cold_scan *scan, struct cold_item *ret_item);
/* Puts the last record back, so that the next cold_scan_next or cold_scan_peek returns it again. */
void cold_scan_return(struct cold_scan *scan);
/* Bytes that the scan has read from the disk. */
uint64_t cold_scan_bytes_read(const struct cold_scan *scan);
/* Tells whether a scan could really read the bytes that it reported as damaged. After read errors
 * or a short file, a later scan may find these bytes intact. */
enum cold_sight {
    COLD_SAW_ALL,
    COLD_SAW_READ_ERRORS,
    COLD_SAW_SHORT_FILE,
};
enum cold_sight cold_scan_sight(const struct cold_scan *scan);

/* Opens a segment's file for reading through the page cache. The caller owns *ret_fd. Any thread
 * may call this. Errors: TIERS_STALE (no such segment), TIERS_NO_MEMORY (out of descriptors),
 * TIERS_ACCESS, TIERS_IO. */
[[nodiscard]] int cold_segment_open(const struct cold *cold, uint64_t id, int *ret_fd);

/* Returns true if a reader can read the segment without first opening its file or loading its
 * compression dictionary, both of which may block. This is only tracked if the program monitors the
 * disk (tiers_cold_watch); otherwise the result is always true. Any thread may call this. */
bool cold_segment_is_prepared(struct cold *cold, uint64_t id);
/* Opens the segment's file and loads its dictionary, so that cold_segment_is_prepared becomes true.
 * May block on the disk; any thread may call this. Returns TIERS_IO if the program has declared the
 * disk as failing (tiers_cold_suspend), and another thread already waits for the disk here. Other
 * failures show when the segment is read. */
[[nodiscard]] int cold_segment_prepare(struct cold *cold, uint64_t id);

/* Returns the total size of the records appended since cold_open, including those that cold_abandon
 * has dropped. */
uint64_t cold_appended_bytes(const struct cold *cold);

/* Returns the durable size of all segments. Any thread may call this. */
uint64_t cold_bytes(const struct cold *cold);
/* Returns the number of segments. Any thread may call this. */
uint64_t cold_segments(const struct cold *cold);

/* Returns the bytes of deleted segments and truncated tails whose disk space is not free yet. Any
 * thread may call this. */
uint64_t cold_dropped_bytes(const struct cold *cold);

/* Returns one sentence that explains why threads do some or all of the I/O in place of io_uring, or
 * NULL if io_uring does it all. The text is valid until cold_close. Any thread may call this. */
const char *cold_io_uring_refusal(const struct cold *cold);

/* ---- Readers. Each belongs to one thread ---- */

/* Called when a read completes. `item` is valid during the call; it is NULL unless status is 0.
 * TIERS_CORRUPT: the checksum is wrong, or key or revision are not those of the request. TIERS_IO,
 * TIERS_NO_MEMORY. The function may submit further reads, but must not reap or wait. */
typedef void (*cold_read_done)(void *owner, int status, const struct cold_item *item);

/* Opens a reader, which signals completed reads on the borrowed `event_fd`. Pass -1 if the caller
 * only uses cold_reader_wait. The reader never reads from the descriptor: the caller drains it
 * before cold_reader_reap. */
[[nodiscard]] int cold_reader_open(struct cold *cold, int event_fd,
                                   struct cold_reader **ret_reader);
/* Waits for the reads under way, and frees the reader. Calls `done` with TIERS_STOPPED for each
 * unfinished request, whether queued or under way. */
void cold_reader_close(struct cold_reader *reader);

/* Starts to read a synced record, or queues the request. Queued requests go to the disk at the next
 * flush, reap or wait. They are sorted by location, and neighbours share one read. event_fd becomes
 * readable when a read has completed or can start. The key is borrowed until `done`. Errors:
 *
 * - TIERS_BUSY: read_depth and read_queue are exhausted, or read_bytes is. read_bytes never stops a
 *   reader that has nothing under way.
 * - TIERS_STALE: compaction has dropped the record; look the key up again.
 * - TIERS_CORRUPT: the location is impossible.
 * - TIERS_STOPPED: the reader is being closed.
 * - TIERS_NO_MEMORY (memory or descriptors), TIERS_ACCESS, TIERS_IO.
 */
[[nodiscard]] int cold_reader_submit(struct cold_reader *reader,
                                     const struct cold_location *location, enum tiers_space space,
                                     const void *key, size_t key_len, uint64_t mod_revision,
                                     cold_read_done done, void *owner);
/* Makes cold_reader_submit only queue its requests, so that requests for neighbouring records can
 * merge into one read. The caller must end this with cold_reader_flush. */
void cold_reader_hold(struct cold_reader *reader);
/* Sends queued requests to the disk, as many as read_depth allows, with one system call. Use it
 * after several submits; otherwise they wait for the next completed read. */
void cold_reader_flush(struct cold_reader *reader);
/* Calls `done` for a few completed reads, then flushes. Never blocks. event_fd stays readable while
 * more reads have completed. Returns the number of completions. */
unsigned cold_reader_reap(struct cold_reader *reader);
/* Like cold_reader_reap, but blocks until at least one read has completed. */
unsigned cold_reader_wait(struct cold_reader *reader);

#endif
