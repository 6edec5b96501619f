/* Copies the whole state of an engine to another node, as one stream of bytes.
 *
 * The stream has the state at one position, even though the engine goes on working meanwhile. Both
 * sides check each value against its digest. The receiver also checks the hash of each frame, that the
 * digests of all keys add up to the state hash, and that the end is marked. Both sides need memory for a
 * few frames or values of the largest size. Warm values arrive in the warm tier, cold values in the cold tier.
 *
 * Close a checkpoint soon. While one is open, the engine deletes no cold segment, and LMDB cannot
 * use the pages again that the checkpoint still needs.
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

/* Takes a snapshot of the durable state. Any thread. Only one thread at a time may use the
 * checkpoint. TIERS_BUSY: the engine is saving what is left of a damaged file; try again soon. */
int tiers_checkpoint_open(struct tiers *tiers, struct tiers_checkpoint **ret_checkpoint);
/* The same after a flush, and the stream has no piece of a value that an earlier tiers_purge is to remove. It waits for
 * no purge. TIERS_PENDING: such a value may have trained a dictionary; try again after the next purge. */
int tiers_checkpoint_open_purged(struct tiers *tiers, struct tiers_checkpoint **ret_checkpoint);
void tiers_checkpoint_close(struct tiers_checkpoint *checkpoint);

/* The position of the state in the snapshot. */
void tiers_checkpoint_position(const struct tiers_checkpoint *checkpoint,
                               struct tiers_position *ret_position);

/* From now on a lost value (tiers/repair.h) travels as a *marker*: its key, metadata and digest without its
 * bytes. Reads of that key fail at the receiver as they do here. Call it before the first writing.
 *
 * tiers_checkpoint_write treats a value that waits as a lost one, since its receiver can still repair it. */
void tiers_checkpoint_allow_lost(struct tiers_checkpoint *checkpoint);

/* For a damaged index: the stream has the state that tiers_salvage would leave, and its state hash. The engine's own stays
 * as it is. Call it before the first writing. It reads the whole index, reports each loss, and borrows the options.
 * The results are those of tiers_salvage. */
int tiers_checkpoint_skip_hidden(struct tiers_checkpoint *checkpoint,
                                 const struct tiers_salvage_options *options);

/* Learns of one value that the state lacks. Returns 0, or a negative code that ends the work. */
typedef int (*tiers_checkpoint_report)(void *context, const struct tiers_damaged *damaged);

/* Each later writing calls `lost` for each lost value, whether or not those are allowed. */
void tiers_checkpoint_observe_lost(struct tiers_checkpoint *checkpoint,
                                   tiers_checkpoint_report lost, void *context);

/* Whether writes will soon find no room on the disk of warm_dir, because the checkpoint keeps LMDB from using
 * pages again. Then close it. A sink that blocks should ask about ten times a second. Any thread. */
bool tiers_checkpoint_is_in_the_way(const struct tiers_checkpoint *checkpoint);

/* The caller's function that takes all `n` bytes. Returns 0, or a negative code that ends the
 * writing. May block. */
typedef int (*tiers_checkpoint_sink)(void *context, const void *bytes, size_t n);

/* Writes the whole stream. Reads disks and blocks. The sink gets no damaged value.
 *
 *   TIERS_BUSY       it has found damage, which the engine now repairs: take a new checkpoint soon
 *   TIERS_CORRUPT    a value is lost, or the index is damaged
 *   TIERS_NO_SPACE   see tiers_checkpoint_is_in_the_way
 *   other            0, the code of the sink, or another TIERS_ code */
int tiers_checkpoint_write(struct tiers_checkpoint *checkpoint, tiers_checkpoint_sink sink,
                           void *context);
/* The same without the first `skip` bytes, which an earlier call has written. Only the heat of the keys may differ from
 * that call's. While it skips, it calls the sink with n = 0. */
int tiers_checkpoint_write_from(struct tiers_checkpoint *checkpoint, uint64_t skip,
                                tiers_checkpoint_sink sink, void *context);

/* Writes the same state so that an interrupted copy can go on: without the first `skip` bytes, and
 * without the heat of the keys. So a checkpoint gives the same bytes each time, or fails with TIERS_BUSY.
 *
 * It is meant for backups. So a value that waits (tiers/repair.h) is TIERS_BUSY, and never a marker. At damage
 * in a cold segment it waits for the repair and goes on if it can; later writings then fail with TIERS_BUSY. */
int tiers_checkpoint_write_again(struct tiers_checkpoint *checkpoint, uint64_t skip,
                                 tiers_checkpoint_sink sink, void *context);

/* The caller's function that provides exactly `n` bytes. Returns 0, or a negative code that ends
 * the reading. May block. */
typedef int (*tiers_checkpoint_source)(void *context, void *bytes, size_t n);

/* Reads a stream into two directories and makes them durable. Then tiers_open can use them as
 * warm_dir and cold_dir. They must be empty or absent. Reads no byte beyond the end of the stream.
 *
 *   0               *ret_position is the position of the new state
 *   TIERS_CORRUPT   a hash or a value is wrong, or the state is not the one that the stream announced
 *   TIERS_VERSION   the stream has a format that this library does not know
 *   other           the code of the source, or another TIERS_ code
 *
 * On failure `error_text` gets the reason, and the directories hold nothing of use: delete them. */
int tiers_checkpoint_install(const char *warm_dir, const char *cold_dir,
                             tiers_checkpoint_source source, void *context,
                             struct tiers_position *ret_position, char *error_text,
                             size_t error_text_size);
/* The same, but calls `lost` (may be NULL) for each marker. Its code ends the installation. */
int tiers_checkpoint_install_with(const char *warm_dir, const char *cold_dir,
                                  tiers_checkpoint_source source, void *context,
                                  tiers_checkpoint_report lost, void *lost_context,
                                  struct tiers_position *ret_position, char *error_text,
                                  size_t error_text_size);
/* Learns the size of all cold segments before the first one is stored. The index is stored by then. Returns 0, or a
 * negative code that ends the installation. */
typedef int (*tiers_checkpoint_room)(void *context, uint64_t cold_bytes);
/* As tiers_checkpoint_install_with, but also asks `room`. All three functions get `context`. */
int tiers_checkpoint_install_within(const char *warm_dir, const char *cold_dir,
                                    tiers_checkpoint_source source, tiers_checkpoint_report lost,
                                    tiers_checkpoint_room room, void *context,
                                    struct tiers_position *ret_position, char *error_text,
                                    size_t error_text_size);

/* A place in the stream of one checkpoint. */
struct tiers_checkpoint_place {
    uint64_t sender, ticket; /* The caller's name for the checkpoint. No other one may have it */
    uint64_t offset;
};
/* As tiers_checkpoint_install_within, but it makes its progress durable, unless the ticket is 0. A failure or a crash
 * loses about 3 % of the bytes so far, from 512 KiB to 256 MiB.
 *
 * The source begins at `from`: offset 0, or the place that tiers_checkpoint_installed gives. `lost` learns of earlier
 * markers again, and `room` only of the rest. TIERS_STALE: the directories lack the stream up to there; delete them. */
int tiers_checkpoint_install_from(const char *warm_dir, const char *cold_dir,
                                  const struct tiers_checkpoint_place *from,
                                  tiers_checkpoint_source source, tiers_checkpoint_report lost,
                                  tiers_checkpoint_room room, void *context,
                                  struct tiers_position *ret_position, char *error_text,
                                  size_t error_text_size);
/* Where an unfinished installation can resume. All zeros: nowhere. */
void tiers_checkpoint_installed(const char *warm_dir, struct tiers_checkpoint_place *ret_place);

/* As tiers_checkpoint_install, but takes damaged values as they are: reads of their keys will fail. For a stream that
 * is the last copy of its state. */
int tiers_checkpoint_salvage(const char *warm_dir, const char *cold_dir,
                             tiers_checkpoint_source source, void *context,
                             struct tiers_position *ret_position, char *error_text,
                             size_t error_text_size);

/* What tiers_checkpoint_verify tells its caller. Each function may be NULL. */
struct tiers_checkpoint_findings {
    tiers_checkpoint_report lost;    /* A marker */
    tiers_checkpoint_report damaged; /* A value that is missing, or does not fit its digest */
    void *context;
};

/* Makes the checks of tiers_checkpoint_install, with its results, but stores nothing. With `damaged` it goes on after a
 * damaged value. It needs about 64 MiB of memory. Beyond that, the keys of cold values wait in a file without a name in
 * `temporary_dir`. So do the compressed warm values of streams from releases up to 0.4. */
int tiers_checkpoint_verify(tiers_checkpoint_source source, void *source_context,
                            const char *temporary_dir,
                            const struct tiers_checkpoint_findings *findings,
                            struct tiers_position *ret_position, char *error_text,
                            size_t error_text_size);

#ifdef __cplusplus
}
#endif

#endif
