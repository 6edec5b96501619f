/* The files of the log. The log reaches its disk only through these functions, so that the
 * simulation can offer another disk.
 *
 * A segment is a file named by its number. A thread prepares it in advance by writing all its
 * blocks once, so that a later synced write changes no file metadata. At most one write and one
 * preparation run at a time. The files of discarded segments are reused, which is cheaper than
 * creating new ones.
 *
 * The functions return 0 or a negative errno number, unless marked otherwise. One thread calls
 * them.
 */
#ifndef TIERKV_LOG_DISK_H
#define TIERKV_LOG_DISK_H

#include <stddef.h>
#include <stdint.h>

/* The block size. Buffer addresses, sizes and offsets for log_disk_write must be multiples of it.
 */
#define LOG_BLOCK_BYTES 4096u

/* The file name of a segment, from its number as unsigned long long. */
#define LOG_DISK_SEGMENT_NAME "%016llu.log"

/* How many copies of Raft's term and vote are stored. Each copy takes one block of the vote file.
 */
#define LOG_DISK_COPIES 2

struct log_disk;

/* Opens the log's directory, and creates it durably if it is missing. `event_fd` becomes readable
 * when a write or a preparation is done. `directory` and `event_fd` are borrowed. */
[[nodiscard]] int log_disk_open(const char *directory, int event_fd, struct log_disk **ret_disk);
/* Waits for all running operations, closes the files, and frees `disk`. */
void log_disk_close(struct log_disk *disk);

/* The numbers of all segments, ascending. The caller frees the array. */
[[nodiscard]] int log_disk_list(struct log_disk *disk, uint64_t **ret_numbers, size_t *ret_n);
[[nodiscard]] int log_disk_size(struct log_disk *disk, uint64_t segment, uint64_t *ret_bytes);
/* Reads up to `bytes` from the segment at `offset`. *ret_n is smaller only at the end of the file.
 */
[[nodiscard]] int log_disk_read(struct log_disk *disk, uint64_t segment, uint64_t offset,
                                void *buffer, size_t bytes, size_t *ret_n);

/* Syncs the segment's file, in which a killed process may have left data that is not durable yet.
 */
[[nodiscard]] int log_disk_sync(struct log_disk *disk, uint64_t segment);
/* Truncates a segment that takes no more writes to `bytes`. A crash may undo the truncation. */
[[nodiscard]] int log_disk_shrink(struct log_disk *disk, uint64_t segment, uint64_t bytes);

/* Begins a write that is durable once it is done. The buffer is borrowed until then. */
[[nodiscard]] int log_disk_write(struct log_disk *disk, uint64_t segment, uint64_t offset,
                                 const void *buffer, size_t bytes);
/* Returns the result of log_disk_write. If the write is still running, it blocks if `wait` is set,
 * and otherwise returns -EINPROGRESS. */
[[nodiscard]] int log_disk_written(struct log_disk *disk, bool wait);

/* Begins to prepare a segment file of at least `bytes`. The prepared file never begins with a valid
 * header for this segment number. */
[[nodiscard]] int log_disk_prepare(struct log_disk *disk, uint64_t segment, uint64_t bytes);
/* The result of the preparation, as for log_disk_written. After -ENOSPC or another failure there
 * is no such segment, and the preparation may be tried again. */
[[nodiscard]] int log_disk_prepared(struct log_disk *disk, bool wait);

/* Discards a segment. Its file is deleted or reused later, and may reappear after a crash. */
void log_disk_remove(struct log_disk *disk, uint64_t segment);
/* Deletes all but a few of the files that are kept for reuse. Call it when the log is idle. */
void log_disk_rest(struct log_disk *disk);

/* Forbids the reuse of files with a number below `segment`, from the next preparation on. */
void log_disk_reuse_from(struct log_disk *disk, uint64_t segment);
/* Begins a purge: durably deletes all segments below the number given to log_disk_reuse_from, and
 * then stores `serial`, the number of this purge. All these segments must have been discarded. */
void log_disk_purge(struct log_disk *disk, uint64_t serial);
/* Returns the result of log_disk_purge, or -EINPROGRESS while it runs. */
[[nodiscard]] int log_disk_purge_result(struct log_disk *disk);
/* Returns the serial number that the last purge has stored, or 0 if it is missing or unreadable. */
uint64_t log_disk_purged(struct log_disk *disk);

/* Reads and writes one copy of the record of term and vote. The write is durable on return. */
[[nodiscard]] int log_disk_record_read(struct log_disk *disk, unsigned copy, void *ret_block);
[[nodiscard]] int log_disk_record_write(struct log_disk *disk, unsigned copy, const void *block);

/* Read and write the receipt, which names the last durable entry. Its block follows the copies of
 * term and vote. The write sets the block's first `n` bytes, is asynchronous, and may be lost. */
[[nodiscard]] int log_disk_receipt_read(struct log_disk *disk, void *ret_block);
void log_disk_receipt_write(struct log_disk *disk, const void *bytes, size_t n);

#endif
