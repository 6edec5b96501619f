/* Copies the whole state of an engine to another node, as one stream of bytes.
 *
 * A checkpoint is a snapshot of the state at one position (one point in the log of applied
 * changes). The engine goes on working meanwhile. Sender and receiver check each value against its
 * digest. The receiver also checks the hash of each frame of the stream, that the digests of all
 * keys add up to the state hash, and that the end is marked. Both sides need memory for a few
 * frames or values of the largest size. Warm values arrive in the warm tier, cold values in the
 * cold tier.
 *
 * A value is *lost* if it is damaged and no good copy was found (tiers/repair.h).
 *
 * Close a checkpoint soon. While one is open, the engine deletes no cold segment, and LMDB cannot
 * reuse the pages that the checkpoint still needs.
 */
#ifndef TIERS_CHECKPOINT_H
#define TIERS_CHECKPOINT_H

#include "tiers/repair.h"
#include "tiers/salvage.h"
#include "tiers/tiers.h"

#ifdef __cplusplus
extern "C" {
#endif

struct tiers_checkpoint;

/* Takes a snapshot of the durable state. Any thread may call this, but only one thread at a time
 * may use the checkpoint. Returns TIERS_BUSY while the engine copies the intact values out of a
 * damaged file; try again soon. */
TIERS_NODISCARD int tiers_checkpoint_open(struct tiers *tiers,
                                          struct tiers_checkpoint **ret_checkpoint);
/* Makes all applied changes durable, and then works like tiers_checkpoint_open. tiers_purge
 * (tiers/purge.h) requests that old values be erased from the engine's files. The stream contains
 * no part of a value that an earlier such request covers, although this call does not wait for the
 * purge.
 *
 * Returns TIERS_PENDING if a compression dictionary may contain parts of such a value. Then try
 * again after the next purge has finished.
 */
TIERS_NODISCARD int tiers_checkpoint_open_purged(struct tiers *tiers,
                                                 struct tiers_checkpoint **ret_checkpoint);
void tiers_checkpoint_close(struct tiers_checkpoint *checkpoint);

/* Gets the position (log index, revision and state hash) at which the snapshot was taken. */
void tiers_checkpoint_position(const struct tiers_checkpoint *checkpoint,
                               struct tiers_position *ret_position);

/* Allows the stream to contain lost values (tiers/repair.h). Each is sent as a *marker*: its key,
 * metadata and digest, without its bytes. Reads of that key fail at the receiver, as they do at the
 * sender. Call this before the stream is first written.
 *
 * tiers_checkpoint_write also sends a marker for a value whose repair is postponed, since the
 * receiver can still repair it.
 */
void tiers_checkpoint_allow_lost(struct tiers_checkpoint *checkpoint);

/* Makes the stream give up the keys that are unreadable because the engine's key index is
 * damaged. The stream then has the same state and state hash as if tiers_salvage (tiers/salvage.h)
 * had rebuilt the index, with markers for lost values. The engine's own state does not change.
 *
 * Call this before the stream is first written. It reads the whole index, reports each loss, and
 * borrows `options`. Returns the same codes as tiers_salvage.
 */
TIERS_NODISCARD int tiers_checkpoint_skip_hidden(struct tiers_checkpoint *checkpoint,
                                                 const struct tiers_salvage_options *options);

/* Callback that is told of one lost or damaged value. Returns 0, or a negative code that aborts the
 * operation. */
typedef int (*tiers_checkpoint_report)(void *context, const struct tiers_damaged *damaged);

/* Sets a callback that the tiers_checkpoint_write functions call for each lost value, with or
 * without tiers_checkpoint_allow_lost. */
void tiers_checkpoint_observe_lost(struct tiers_checkpoint *checkpoint,
                                   tiers_checkpoint_report lost, void *context);

/* Returns true if the disk of warm_dir will soon be full, because the checkpoint keeps LMDB from
 * reusing pages. The caller should then close the checkpoint. A sink that blocks should check this
 * about ten times a second. Any thread may call it. */
bool tiers_checkpoint_is_in_the_way(const struct tiers_checkpoint *checkpoint);

/* After TIERS_BUSY from a writing: whether some cold values must be sent in another way. That is no
 * damage, and the next checkpoint does it. */
bool tiers_checkpoint_needs_other_form(const struct tiers_checkpoint *checkpoint);

/* Callback that must consume all `n` bytes of the stream. Returns 0, or a negative code that aborts
 * the write. May block. */
typedef int (*tiers_checkpoint_sink)(void *context, const void *bytes, size_t n);

/* Writes the whole stream. Reads disks and blocks. The sink gets no damaged value.
 *
 *   TIERS_BUSY       damage was found, which the engine now repairs, or some cold values must be
 *                    sent in another way: take a new checkpoint soon
 *   TIERS_CORRUPT    a value is lost, or the index is damaged
 *   TIERS_NO_SPACE   see tiers_checkpoint_is_in_the_way
 *   other            0, the code of the sink, or another TIERS_ code */
TIERS_NODISCARD int tiers_checkpoint_write(struct tiers_checkpoint *checkpoint,
                                           tiers_checkpoint_sink sink, void *context);
/* Like tiers_checkpoint_write, but omits the first `skip` bytes, which an earlier call has written.
 * The two streams may differ only in the heat (access statistics) of the keys. While skipping, it
 * calls the sink with n = 0. */
TIERS_NODISCARD int tiers_checkpoint_write_from(struct tiers_checkpoint *checkpoint, uint64_t skip,
                                                tiers_checkpoint_sink sink, void *context);

/* Writes a repeatable stream, so that an interrupted backup can resume. Omits the first `skip`
 * bytes, and the heat (access statistics) of the keys. Each call on a checkpoint produces the same
 * bytes, or fails with TIERS_BUSY.
 *
 * Because the stream is meant for backups, a value whose repair is postponed (tiers/repair.h)
 * causes TIERS_BUSY, and never becomes a marker. If a cold segment is damaged, the call waits for
 * the repair and continues if it can. Later writes of this checkpoint then fail with TIERS_BUSY.
 */
TIERS_NODISCARD int tiers_checkpoint_write_again(struct tiers_checkpoint *checkpoint, uint64_t skip,
                                                 tiers_checkpoint_sink sink, void *context);

/* The caller's function that provides exactly `n` bytes. Returns 0, or a negative code that ends
 * the reading. May block. */
typedef int (*tiers_checkpoint_source)(void *context, void *bytes, size_t n);

/* Callback that lets the caller check for disk space. It gets the total size of the cold segments,
 * after the index is stored and before the first segment is. Returns 0, or a negative code that
 * aborts the installation. */
typedef int (*tiers_checkpoint_room)(void *context, uint64_t cold_bytes);

/* A byte offset in the stream of a particular checkpoint. */
struct tiers_checkpoint_place {
    /* A pair of numbers, chosen by the caller, that identifies the checkpoint uniquely. */
    uint64_t sender, ticket;
    uint64_t offset;
};

/* The choices of an installation. A field that is 0 or NULL chooses nothing. */
struct tiers_checkpoint_choices {
    /* Where the source begins: offset 0, or the place that tiers_checkpoint_installed returns.
     *
     * Unless the ticket is 0, the installation saves its progress durably, and can resume. A
     * failure or a crash loses the bytes since the last save. Saves are about 3 % of the received
     * bytes apart, but at least 512 KiB and at most 256 MiB. On resuming, `lost` is called for the
     * earlier markers again, and `room` gets only the remaining size. */
    struct tiers_checkpoint_place from;
    /* Called for each marker of a lost value. If it returns an error, the installation fails with
     * that code. */
    tiers_checkpoint_report lost;
    tiers_checkpoint_room room;
    /* Stores damaged values as they are, so reads of their keys will fail. Use it if the stream is
     * the last copy of its state. */
    bool takes_damage;
    uint64_t warm_map_bytes; /* As in struct tiers_options */
    /* Set to true if the result is TIERS_NO_SPACE because the index exceeds warm_map_bytes. */
    bool *ret_map_is_full;
};

/* Reads a stream into two directories and makes them durable. Then tiers_open can use them as
 * warm_dir and cold_dir. They must be empty or absent, unless the installation resumes. Reads no
 * byte beyond the end of the stream. `choices` may be NULL. All callbacks get `context`.
 *
 *   0               *ret_position is the position of the new state
 *   TIERS_CORRUPT   a hash or a value is wrong, or the state is not what the stream announced
 *   TIERS_VERSION   the stream has a format that this library does not know
 *   TIERS_STALE     the directories do not hold the stream up to choices->from
 *   other           the code of a callback, or another TIERS_ code
 *
 * On failure `error_text` gets the reason. Then delete the directories, or resume at the place that
 * tiers_checkpoint_installed returns. After TIERS_STALE, always delete them. */
TIERS_NODISCARD int tiers_checkpoint_install(const char *warm_dir, const char *cold_dir,
                                             tiers_checkpoint_source source, void *context,
                                             const struct tiers_checkpoint_choices *choices,
                                             struct tiers_position *ret_position, char *error_text,
                                             size_t error_text_size);
/* Gets the place at which an unfinished installation can resume; all zeros if it cannot. */
void tiers_checkpoint_installed(const char *warm_dir, struct tiers_checkpoint_place *ret_place);

/* Callbacks through which tiers_checkpoint_verify reports bad values. Each may be NULL. */
struct tiers_checkpoint_findings {
    /* Called for each key that the stream carries without its value, because the sender had lost
     * the value. */
    tiers_checkpoint_report lost;
    /* Called for each value that is missing, or does not match its digest. */
    tiers_checkpoint_report damaged;
    void *context;
};

/* Makes the same checks as tiers_checkpoint_install and returns the same codes, but stores nothing.
 * If findings->damaged is set, it continues after a damaged value.
 *
 * Needs about 64 MiB of memory. Keys of cold values that do not fit there spill to an unnamed file
 * in `temporary_dir`. So do compressed warm values that arrive before their dictionaries.
 */
TIERS_NODISCARD int tiers_checkpoint_verify(tiers_checkpoint_source source, void *source_context,
                                            const char *temporary_dir,
                                            const struct tiers_checkpoint_findings *findings,
                                            struct tiers_position *ret_position, char *error_text,
                                            size_t error_text_size);

#ifdef __cplusplus
}
#endif

#endif
