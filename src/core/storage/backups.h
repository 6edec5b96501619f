/* Backups that clients fetch from this node (src/state/backup/format.h), while it goes on working.
 *
 * Each backup has a snapshot of the engine, and a thread that reads and compresses it as fast as the
 * client takes it. It needs memory for a few parts. If the connection breaks, the snapshot stays for
 * a while, so that the client can go on where it was.
 *
 * A snapshot has nothing of earlier erasures. It waits for their purge only if the erased values have trained a
 * dictionary. After a later erasure it stays only for the client that is fetching it.
 *
 * The engine checks each value. After damage, or if writes need its room on the SSD, a backup ends for good. The request
 * that wants to go on with it learns why.
 *
 * Bounds: BACKUPS_MAX snapshots at a time; a new backup ends one that nobody fetches. A client must
 * take a part in BACKUPS_PART_MS_MAX. No snapshot lasts longer than BACKUPS_MS_MAX. */
#ifndef TIERKV_CORE_STORAGE_BACKUPS_H
#define TIERKV_CORE_STORAGE_BACKUPS_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct tiers;
struct backups;
struct backup_stream; /* What one request gets of a backup */

#define BACKUPS_MAX         2
#define BACKUPS_PART_MS_MAX 60000
#define BACKUPS_MS_MAX      (24u * 60 * 60 * 1000)

struct backups_options {
    struct tiers *tiers;
    const char *version, *node; /* For the head of each backup; borrowed */
    uint32_t keep_ms;           /* How long the snapshot of an interrupted backup stays */
};

/* 0, or -1: out of memory. */
int backups_open(const struct backups_options *options, struct backups **ret_backups);
/* Ends all threads. Every stream must be closed. `backups` may be NULL. */
void backups_close(struct backups *backups);

/* The following never block for long, and may be called on any thread. One thread uses a stream. */

enum backups_error { BACKUPS_BUSY = -1, BACKUPS_GONE = -2, BACKUPS_NO_MEMORY = -3 };

struct backup_request {
    uint64_t cluster_id;
    uint64_t
        id; /* 0: a new backup. Else it goes on with that one, from `part` on and without the head */
    uint32_t part;
    bool skips_damaged; /* For a new backup */
};

/* A stream that still fetches the same backup ends. BACKUPS_BUSY: too many are being fetched. BACKUPS_GONE: there is
 * no such snapshot, or not any more. */
int backup_stream_open(struct backups *backups, const struct backup_request *request,
                       struct backup_stream **ret_stream);
void backup_stream_close(struct backup_stream *stream);

enum backup_piece {
    BACKUP_PIECE_LATER,
    BACKUP_PIECE_READY,
    BACKUP_PIECE_END,
    /* The others are failures. */
    BACKUP_PIECE_FAILED,
    BACKUP_PIECE_WAITS,      /* For erasures or repairs, before the first piece: try again */
    BACKUP_PIECE_REPAIRS,    /* It has met damage: a new backup may succeed */
    BACKUP_PIECE_DAMAGED,    /* Values are lost, or the index is damaged */
    BACKUP_PIECE_IN_THE_WAY, /* Writes need the room on the SSD */
};

/* The next bytes, valid until the next call. LATER: the descriptor will become readable. */
enum backup_piece backup_stream_next(struct backup_stream *stream, const void **ret_bytes,
                                     size_t *ret_n);
/* An eventfd, as long as the stream. */
int backup_stream_fd(const struct backup_stream *stream);
/* Of the state; known when the first piece is ready. */
uint64_t backup_stream_revision(const struct backup_stream *stream);
/* Why it failed. */
const char *backup_stream_error(const struct backup_stream *stream);

#endif
