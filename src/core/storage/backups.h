/* Online backups, which clients download while this node keeps serving. The format is in
 * src/state/backup/format.h.
 *
 * Each backup has a snapshot of the storage engine, and a thread that reads and compresses it as
 * fast as the client receives it. A backup needs memory for only a few of its parts. If the
 * connection breaks, the snapshot is kept for a while, so that the client can resume.
 *
 * A snapshot contains no versions that were erased before the request. It waits for them to be
 * purged from disk only if they were used to train a compression dictionary. After a later erasure,
 * the running download may finish, but cannot be resumed.
 *
 * The engine verifies each value. A backup fails permanently if it finds damage, or if writes need
 * the SSD space that its snapshot holds. A request that tries to resume it is told the cause.
 *
 * Limits: at most BACKUPS_MAX snapshots exist at a time, and a new backup evicts an idle one. A
 * client must receive each part within BACKUPS_PART_MS_MAX. A snapshot that is older than
 * BACKUPS_MS_MAX is closed as soon as no download is running.
 */
#ifndef TIERKV_CORE_STORAGE_BACKUPS_H
#define TIERKV_CORE_STORAGE_BACKUPS_H

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

struct tiers;
struct backups;
struct backup_stream; /* One request's download of a backup */

#define BACKUPS_MAX         2
#define BACKUPS_PART_MS_MAX 60000
#define BACKUPS_MS_MAX      (24u * 60 * 60 * 1000)

struct backups_options {
    struct tiers *tiers;
    const char *version, *node; /* Written to the header of each backup; borrowed */
    const char *data_directory; /* Keeps the time of the last backup; borrowed */
    uint32_t keep_ms;           /* How long the snapshot of an interrupted backup is kept */
};

/* Creates the backup service. Returns NULL if out of memory. */
struct backups *backups_open(const struct backups_options *options);
/* Stops all backup threads and frees `backups`, which may be NULL. Every stream must already be
 * closed. */
void backups_close(struct backups *backups);

/* The functions below never block for long, and any thread may call them. Each stream must be used
 * by only one thread. */

/* Returns the Unix time at which this node last sent a complete backup, or 0 if it never has. */
uint64_t backups_last_s(const struct backups *backups);

enum backups_error { BACKUPS_BUSY = -1, BACKUPS_GONE = -2, BACKUPS_NO_MEMORY = -3 };

struct backup_request {
    uint64_t cluster_id;
    /* 0 starts a new backup. Any other id resumes that backup at `part`, without the header. */
    uint64_t id;
    uint32_t part;
    bool skips_damaged; /* For a new backup: omit damaged data instead of failing */
};

/* Starts or resumes a download. Any other stream of the same backup fails. Returns 0, BACKUPS_BUSY
 * if too many backups are being downloaded, BACKUPS_GONE if no snapshot has that id, or
 * BACKUPS_NO_MEMORY. */
int backup_stream_open(struct backups *backups, const struct backup_request *request,
                       struct backup_stream **ret_stream);
void backup_stream_close(struct backup_stream *stream);

enum backup_piece {
    BACKUP_PIECE_LATER,
    BACKUP_PIECE_READY,
    BACKUP_PIECE_END,
    /* The remaining values are failures. */
    BACKUP_PIECE_FAILED,
    BACKUP_PIECE_WAITS,      /* Not started, because an erasure or repair is pending; try again */
    BACKUP_PIECE_REPAIRS,    /* A new backup may succeed, as after the repair of damage */
    BACKUP_PIECE_DAMAGED,    /* Values are lost, or the index is damaged */
    BACKUP_PIECE_IN_THE_WAY, /* Writes need the SSD space that the snapshot holds */
};

/* Gets the next piece of the backup, which is valid until the next call. After BACKUP_PIECE_LATER,
 * call again when backup_stream_fd() is readable. */
enum backup_piece backup_stream_next(struct backup_stream *stream, const void **ret_bytes,
                                     size_t *ret_n);
/* Returns an eventfd that signals the stream's progress. It is valid until the stream is closed. */
int backup_stream_fd(const struct backup_stream *stream);
/* Returns the revision of the backed-up state. Valid once the first piece is ready. */
uint64_t backup_stream_revision(const struct backup_stream *stream);
/* Returns the error message of a failed stream. */
const char *backup_stream_error(const struct backup_stream *stream);

#endif
