/* The cold tier: values that are seldom read, in append-only segment files on a large disk.
 *
 * A segment file has a header block and then records (cold/record.h) back to back. Its name is the
 * segment id in 16 hex digits, and ".seg". Appended records gather in large aligned buffers.
 * io_uring writes them, or threads do where io_uring is refused (uring.h). cold_sync makes all
 * appended records durable: first the data, then the directory if a file is new. Only after that
 * may anybody store their locations. A sealed segment never changes, but it may lose its tail.
 *
 * The mover thread appends, syncs, scans and deletes. A producer thread may append, sync and scan
 * in its place while it prepares the mover's next batch (demote_batch.h, compact_batch.h). Each
 * reader thread has its own cold_reader. cold_segment_delete unlinks a file at once, but its
 * descriptor stays open until the last reader has finished with it.
 */
#ifndef TIERS_COLD_COLD_H
#define TIERS_COLD_COLD_H

#include "cold/health.h"
#include "tiers/tiers.h"

struct cold;
struct cold_reader;

/* Where a record lies. Plain data; items of the warm index store it. */
struct cold_location {
    uint64_t segment;
    uint64_t offset; /* Of the record's first byte in the file */
    uint32_t bytes;  /* Size of the stored record, with its header */
};

#define COLD_READ_QUEUE_MAX (1u << 16)

struct cold_options {
    const char *directory;
    uint64_t segment_bytes; /* A segment is sealed beyond this size */
    bool direct_io;         /* Use O_DIRECT where the file system allows it */
    uint32_t read_depth;    /* Reads under way at the disk, per cold_reader */
    uint32_t read_queue;    /* Further reads that may wait */
    uint64_t read_bytes;    /* Of the records under way, for all readers together. 0: no limit */
    /* A segment that is missing, short or has a damaged header fails only its own reads and scans. cold_open still
     * refuses a directory that has none of the known ones */
    bool accepts_damage;
    bool as_found; /* Only to scan: takes all segment files for known ones, and changes none */
};

/* A segment that the index knows. cold_open deletes other segment files: a crash left them behind.
 * If a known one is missing or shorter than `bytes`, it returns TIERS_CORRUPT. */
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
int cold_open(const struct cold_options *options, const struct cold_known *known, size_t n_known,
              uint64_t next_id, struct cold **ret_cold, char *error_text, size_t error_text_size);
/* Abandons all records since the last cold_sync. Close all readers first. */
void cold_close(struct cold *cold);
/* Any thread. Replaces cold_options.read_bytes by a limit above 0. */
void cold_read_bytes_set(struct cold *cold, uint64_t bytes);

/* ---- Mover ---- */

/* Buffers one record, and returns its future location. Copies key, meta and value. Compresses the
 * value with zstd if that pays. May write full buffers to the disk.
 *
 * TIERS_NO_SPACE, TIERS_IO, TIERS_ACCESS, TIERS_NO_MEMORY (memory or descriptors): the records
 * since the last successful cold_sync are void. Call cold_abandon; until then, a failed write is
 * returned again. TIERS_BUSY: call cold_sync first (see there). TIERS_INVALID: a size is out of
 * range; nothing was done. TIERS_STOPPED: an fsync has failed, now or earlier; this is final. */
int cold_append(struct cold *cold, enum tiers_space space, const void *key, size_t key_len,
                const struct tiers_meta *meta, const void *value, size_t value_len,
                struct cold_location *ret_location);

/* A value that is compressed already. */
struct cold_frame {
    const void *bytes; /* A zstd frame that is shorter than the value. NULL: there is none */
    size_t n_bytes;
    uint32_t dictionary; /* The id of the one that it needs; 0: none */
};

/* Like cold_append. Stores the frame of the value, if it fits the segment's dictionary. */
int cold_append_frame(struct cold *cold, enum tiers_space space, const void *key, size_t key_len,
                      const struct tiers_meta *meta, const void *value, size_t value_len,
                      const struct cold_frame *frame, struct cold_location *ret_location);

/* While it `holds`, appends are written only at a sync or when all buffers are full, so that reads between them cost
 * no seeks. Those writes let readers go between them. */
void cold_hold(struct cold *cold, bool holds);
/* Any thread. Whether a cold_reader has read within the last seconds. */
bool cold_is_in_demand(const struct cold *cold);

/* Starts writing the buffered records, so that a cold_sync soon afterwards waits less. That
 * cold_sync reports any failure. */
void cold_flush(struct cold *cold);

/* Makes all appended records durable. After 0, every location returned so far may be stored.
 * `touched` receives the ids and sizes of the segments that grew since the last sync, sealed ones
 * included. *n is its capacity on entry, and the number of segments on return (0: there was nothing
 * to sync).
 *
 * One sync covers at most COLD_TOUCHED_MAX segments; beyond that cold_append returns TIERS_BUSY.
 * After a failed fsync (TIERS_IO) the engine must stop: appends, syncs and scans return
 * TIERS_STOPPED from then on. On a watched disk (cold/health.h) it counts as a failed write instead.
 * Other errors are those of cold_append. */
#define COLD_TOUCHED_MAX 64
int cold_sync(struct cold *cold, struct cold_known *touched, size_t *n);

/* Whether there are enough samples of small values to train a zstd dictionary. */
bool cold_dictionary_due(const struct cold *cold);
/* Trains a dictionary, which takes a fraction of a second. 0: it saves *ret_saved_percent of the
 * bytes of such values, and new segments carry it. TIERS_NOT_FOUND: it does not pay.
 * TIERS_NO_MEMORY. */
int cold_dictionary_train(struct cold *cold, unsigned *ret_saved_percent);
/* New segments carry this dictionary, which the cold tier retains. An active segment that has none
 * ends with the next append. */
struct cold_dictionary;
void cold_dictionary_use(struct cold *cold, struct cold_dictionary *dictionary);
/* The one that new segments carry, borrowed until it changes. NULL: none. */
const struct cold_dictionary *cold_dictionary_current(const struct cold *cold);
/* New segments carry none, until the next values have trained one. */
void cold_dictionary_drop(struct cold *cold);
/* Drops the values that were gathered for a training. */
void cold_samples_forget(struct cold *cold);
/* The checksum of a segment's dictionary. TIERS_NOT_FOUND: it has none. Other errors as for cold_scan_next. */
int cold_segment_dictionary(struct cold *cold, uint64_t id, uint64_t *ret_checksum);

/* Frees the space of deleted segments that have no reader any more. */
void cold_sweep(struct cold *cold);

/* Call it when there is nothing to append for a while: frees the extra buffers of urgent work. */
void cold_rest(struct cold *cold);

/* Drops all records since the last cold_sync. Seals the active segment at its last synced size, and
 * deletes segments that were never synced. Synced records stay readable. Appending may continue,
 * unless an fsync has failed. */
void cold_abandon(struct cold *cold);

/* Seals the active segment, if there is one. All its records must be synced. */
void cold_seal(struct cold *cold);

/* What the disk can take before it is short of space. `kept_bytes`: see tiers_room_keep. */
uint64_t cold_room_spare(const struct cold *cold, uint64_t kept_bytes);
/* Sets room aside for copies that will free more than they take. Returns how much of `bytes` fits. Appends
 * use that room while `uses` is set; other appends leave it free, beside the reserve. There is one claim at a
 * time. */
uint64_t cold_room_claim(struct cold *cold, uint64_t bytes);
void cold_room_claim_use(struct cold *cold, bool uses);
void cold_room_claim_end(struct cold *cold);

/* The sealed segment with the lowest id above `id`; 0: none. */
uint64_t cold_segment_after(struct cold *cold, uint64_t id);
/* The same, but the active one counts if a part of it is durable. */
uint64_t cold_segment_durable_after(struct cold *cold, uint64_t id);
/* An id above those of all segments so far. */
uint64_t cold_segment_next_id(const struct cold *cold);
/* Whether cold_append writes to this segment. */
bool cold_segment_active(const struct cold *cold, uint64_t id);
/* Unlinks the segment's file durably. The index must no longer name the segment. Reads under way
 * complete; later ones get TIERS_STALE. Frees the space in pieces, so that the disk does not block
 * other work for long. Ignores an unknown id. */
void cold_segment_delete(struct cold *cold, uint64_t id);
/* Drops the records of a sealed segment from `bytes` on, where a block and a record begin. The index must
 * have the new size. Reads under way complete; later ones of those records, and open scans, get
 * TIERS_STALE. Do not shorten or delete the segment again before cold_dropped_bytes is 0. After a
 * failure the next cold_open frees the space. */
void cold_segment_shorten(struct cold *cold, uint64_t id, uint64_t bytes);

/* Deletes the files, and cuts off the tails, that earlier failures have left, as cold_open does. Call it while
 * cold_dropped_bytes is 0. Errors as for cold_open. */
int cold_tidy(struct cold *cold);

/* One sentence that names file and cause of the last failure of a function of this section. Valid
 * until the next failure; "" before the first one. */
const char *cold_error_text(const struct cold *cold);

struct cold_item {
    struct cold_location location;
    enum tiers_space space;
    const void *key;
    size_t key_len;
    struct tiers_meta meta;
    const void *value; /* Decompressed */
    size_t value_len;
    struct cold_frame frame; /* Only for encoding */
};
/* Reads the records of a segment that are durable now, in large sequential reads. Several scans may be open.
 * The caller may append, sync and delete meanwhile. TIERS_STALE: no such segment.
 * TIERS_CORRUPT: its file is gone. TIERS_NO_MEMORY, TIERS_ACCESS, TIERS_IO,
 * TIERS_STOPPED. */
struct cold_scan;
int cold_scan_open(struct cold *cold, uint64_t id, struct cold_scan **ret_scan);
void cold_scan_close(struct cold_scan *scan); /* NULL is ignored */
/* Returns the next record. Its pointers are valid until the next call for any scan.
 *
 * TIERS_NOT_FOUND: there are no more records. TIERS_CORRUPT: the scan met damage, or a block that
 * the disk cannot read. cold_error_text names file and offset, and the next call continues with the
 * next intact record. That may be a part of the damaged one's value: only the index tells what is live.
 * TIERS_STALE: the segment was deleted. TIERS_VERSION, TIERS_IO,
 * TIERS_NO_MEMORY, TIERS_STOPPED: the scan cannot continue. */
int cold_scan_next(struct cold_scan *scan, struct cold_item *ret_item);
/* cold_scan_next in two steps. cold_scan_peek finds the next record and returns the fields of its
 * header, without the value (NULL). Nothing has verified them; even the end of the record may be
 * wrong. cold_scan_read verifies that record and reads it. */
int cold_scan_peek(struct cold_scan *scan, struct cold_item *ret_item);
int cold_scan_read(struct cold_scan *scan, struct cold_item *ret_item);
/* The next call returns the last record again. */
void cold_scan_return(struct cold_scan *scan);
/* Bytes that the scan has read from the disk. */
uint64_t cold_scan_bytes_read(const struct cold_scan *scan);
/* Whether the scan has seen the bytes that it reported as damaged. If not, a later one may find them intact. */
enum cold_sight {
    COLD_SAW_ALL,
    COLD_SAW_READ_ERRORS,
    COLD_SAW_SHORT_FILE,
};
enum cold_sight cold_scan_sight(const struct cold_scan *scan);

/* Any thread. Opens a segment's file for reading through the page cache. The caller owns *ret_fd.
 * TIERS_STALE: no such segment. TIERS_NO_MEMORY: out of descriptors. TIERS_ACCESS, TIERS_IO. */
int cold_segment_open(const struct cold *cold, uint64_t id, int *ret_fd);

/* Any thread. Whether a reader can read the segment without opening its file or loading its dictionary.
 * Always true unless the disk is watched. */
bool cold_segment_is_prepared(struct cold *cold, uint64_t id);
/* Any thread. Makes that true, and may wait for the disk. TIERS_IO: the disk is suspended, and another
 * thread waits for it already. Other failures show when the segment is read. */
int cold_segment_prepare(struct cold *cold, uint64_t id);

/* Bytes of all records ever appended, abandoned ones included. */
uint64_t cold_appended_bytes(const struct cold *cold);

uint64_t cold_bytes(const struct cold *cold);    /* Any thread */
uint64_t cold_segments(const struct cold *cold); /* Any thread */

/* Any thread. Bytes of deleted segments and tails whose space is not free yet. */
uint64_t cold_dropped_bytes(const struct cold *cold);

/* Any thread. Why threads do the work of io_uring, or some of it: one sentence, valid until
 * cold_close. NULL: io_uring does it all. */
const char *cold_io_uring_refusal(const struct cold *cold);

/* ---- Readers: one thread each ---- */

/* Called when a read completes. `item` is valid during the call; it is NULL unless status is 0.
 * TIERS_CORRUPT: the checksum is wrong, or key or revision are not those of the request. TIERS_IO,
 * TIERS_NO_MEMORY. The function may submit further reads, but must not reap or wait. */
typedef void (*cold_read_done)(void *owner, int status, const struct cold_item *item);

/* `event_fd` is borrowed; -1: none, for a caller that only waits. The reader never reads from it:
 * the caller empties it before cold_reader_reap. */
int cold_reader_open(struct cold *cold, int event_fd, struct cold_reader **ret_reader);
/* Waits for the reads under way. Calls `done` with TIERS_STOPPED for them and for the waiting
 * ones. */
void cold_reader_close(struct cold_reader *reader);

/* Starts to read a synced record, or queues the request. Queued requests go to the disk at the next
 * flush, reap or wait, sorted by place, neighbours together. event_fd becomes readable when a read
 * has completed or can start. The key is borrowed until `done`.
 *
 * TIERS_BUSY: read_depth and read_queue are exhausted, or read_bytes; the latter never stops a
 * reader that has nothing under way.
 * TIERS_STALE: compaction has dropped the record; look the key up again. TIERS_CORRUPT: the
 * location is impossible. TIERS_STOPPED: the reader is being closed. TIERS_NO_MEMORY (memory or
 * descriptors), TIERS_ACCESS, TIERS_IO. */
int cold_reader_submit(struct cold_reader *reader, const struct cold_location *location,
                       enum tiers_space space, const void *key, size_t key_len,
                       uint64_t mod_revision, cold_read_done done, void *owner);
/* Submits start no read until the next flush, which the caller owes. So neighbours that are submitted
 * one by one become one read. */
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
