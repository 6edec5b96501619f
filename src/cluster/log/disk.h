/* The files of the log. The log reaches its disk only through these functions, so that the
 * simulation can offer another disk.
 *
 * A segment is a file named by its number. It is prepared ahead of need by a thread: its blocks are
 * written once, so that a later synced write changes no metadata. There is one write at a time, and
 * one preparation. Segments that are given up are used again, since that costs the disk least.
 *
 * The functions return 0 or a negative errno number, unless marked otherwise. One thread calls
 * them. */
#ifndef TIERKV_CLUSTER_LOG_DISK_H
#define TIERKV_CLUSTER_LOG_DISK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Buffers, sizes and positions of log_disk_write are multiples of it. */
#define LOG_BLOCK_BYTES 4096u

/* The file name of a segment, from its number as unsigned long long. */
#define LOG_DISK_SEGMENT_NAME "%016llu.log"

/* The file for term and vote has room for copies of one block each. */
#define LOG_DISK_COPIES 2

struct log_disk;

/* Makes the directory if it is missing, durably. `event_fd` becomes readable when a write or a
 * preparation is done. `directory` and `event_fd` are borrowed. */
int log_disk_open(const char *directory, int event_fd, struct log_disk **ret_disk);
/* Waits for everything under way. */
void log_disk_close(struct log_disk *disk);

/* The numbers of all segments, ascending. The caller frees the array. */
int log_disk_list(struct log_disk *disk, uint64_t **ret_numbers, size_t *ret_n);
int log_disk_size(struct log_disk *disk, uint64_t segment, uint64_t *ret_bytes);
/* Reads what the segment has there; *ret_n is less than `bytes` at its end only. */
int log_disk_read(struct log_disk *disk, uint64_t segment, uint64_t offset, void *buffer,
                  size_t bytes, size_t *ret_n);

/* Makes durable what a process that was killed has left of the segment. */
int log_disk_sync(struct log_disk *disk, uint64_t segment);
/* Frees the end of a segment that takes no more writes. A crash may bring it back. */
int log_disk_shrink(struct log_disk *disk, uint64_t segment, uint64_t bytes);

/* Begins a write that is durable once it is done. The buffer is borrowed until then. */
int log_disk_write(struct log_disk *disk, uint64_t segment, uint64_t offset, const void *buffer,
                   size_t bytes);
/* The result of the write. -EINPROGRESS: it is not done, and with `wait` that is not returned. */
int log_disk_written(struct log_disk *disk, bool wait);

/* Begins to prepare a segment of at least that size. Its first block never looks like that of a
 * used segment with this number. */
int log_disk_prepare(struct log_disk *disk, uint64_t segment, uint64_t bytes);
/* The result of the preparation, as for log_disk_written. After -ENOSPC or another failure there
 * is no such segment, and the preparation may be tried again. */
int log_disk_prepared(struct log_disk *disk, bool wait);

/* Gives a segment up. It is removed or used again later; a crash may bring it back. */
void log_disk_remove(struct log_disk *disk, uint64_t segment);
/* No writes come: few of those segments are worth their space. */
void log_disk_rest(struct log_disk *disk);

/* From the next preparation on, no segment with a lower number is used again. */
void log_disk_reuse_from(struct log_disk *disk, uint64_t segment);
/* Begins to remove those segments durably, which all were given up, and then to store the serial. */
void log_disk_purge(struct log_disk *disk, uint64_t serial);
/* Its result. -EINPROGRESS: it is not done. */
int log_disk_purge_result(struct log_disk *disk);
/* Reads the stored serial. 0: there is none, or it cannot be read. */
uint64_t log_disk_purged(struct log_disk *disk);

/* Reads and writes one copy of the record of term and vote. The write is durable on return. */
int log_disk_record_read(struct log_disk *disk, unsigned copy, void *ret_block);
int log_disk_record_write(struct log_disk *disk, unsigned copy, const void *block);

/* The block behind those copies. The write waits for nothing, and may be lost. It sets the block's first bytes. */
int log_disk_receipt_read(struct log_disk *disk, void *ret_block);
void log_disk_receipt_write(struct log_disk *disk, const void *bytes, size_t n);

#endif
