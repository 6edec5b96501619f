/* The log's disk in memory: a program links this instead of src/log/disk.c.
 *
 * A crash loses what src/log/disk.h does not promise: any sectors of the write under way, the
 * segment being prepared, and the removal of segments. One thread. */
#ifndef TIERKV_TESTS_LOG_DISK_H
#define TIERKV_TESTS_LOG_DISK_H

#include "lib/random.h"

#include <stddef.h>
#include <stdint.h>

struct log_disk_files;

/* log_disk_open finds the disk by the name of its directory, which is borrowed, as is `random`. */
struct log_disk_files *log_disk_files_new(const char *directory, struct random *random);
void log_disk_files_free(struct log_disk_files *files);
/* Replaces the contents of `to`, which is not open, by what is durable on `from`. */
void log_disk_files_copy(const struct log_disk_files *from, struct log_disk_files *to);

enum log_disk_work { LOG_DISK_WRITE, LOG_DISK_PREPARATION, LOG_DISK_WORKS };

struct log_disk_write {
    uint64_t segment, offset;
    const void *buffer; /* Valid until the log has taken the result */
    size_t bytes;
};

struct log_disk_watch {
    void (*begun)(void *context, enum log_disk_work work);
    /* The write is durable. The log learns it later. */
    void (*stored)(void *context, const struct log_disk_write *write);
};

/* `watch` is borrowed. */
void log_disk_files_watch(struct log_disk_files *files, const struct log_disk_watch *watch,
                          void *context);

/* Completes what is under way. Without this only a caller that waits sees it done. */
void log_disk_files_finish(struct log_disk_files *files, enum log_disk_work work);
/* Both works. */
void log_disk_files_complete(struct log_disk_files *files);
bool log_disk_files_busy(const struct log_disk_files *files, enum log_disk_work work);
/* The write under way, or NULL. */
const struct log_disk_write *log_disk_files_write(const struct log_disk_files *files);

/* From now on every operation fails, and what is under way is lost in part. The log must be closed
 * before the next log_disk_open, which finds what the crash has left. True: a write is stored in
 * part. */
bool log_disk_files_crash(struct log_disk_files *files);
/* The same in the middle of the n-th write of term and vote from now. 0: never. */
void log_disk_files_crash_at_vote(struct log_disk_files *files, unsigned n);

/* While this is not 0, preparations fail with it. */
void log_disk_files_refuse(struct log_disk_files *files, int error);
/* While this is not 0, writes fail with it: at once, or after some of their sectors. */
void log_disk_files_fail(struct log_disk_files *files, int error);
/* A planted defect: a crash loses the last write, or a change of term and vote that no write has
 * followed, although they were reported durable. */
void log_disk_files_lose(struct log_disk_files *files, bool vote, bool write);

/* Deletes the file of a segment, so that no start finds it again. */
void log_disk_files_delete(struct log_disk_files *files, uint64_t segment);
/* Changes one bit of a segment that has data. False: there is none. */
bool log_disk_files_damage(struct log_disk_files *files);
/* Changes one bit of that byte. */
void log_disk_files_damage_at(struct log_disk_files *files, uint64_t segment, uint64_t offset);
/* Changes one bit in the first entry of the last durable write. False: it has none. */
bool log_disk_files_damage_last(struct log_disk_files *files);

#endif
