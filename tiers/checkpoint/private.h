/* Declarations shared by the files that write a checkpoint.
 *
 * A *writing* is one call that writes the stream. A checkpoint has several writings if a transfer
 * resumes. An *item* is a key's row in the index. A *marker* is a row that has the key and metadata
 * of a lost value.
 */
#ifndef TIERS_CHECKPOINT_PRIVATE_H
#define TIERS_CHECKPOINT_PRIVATE_H

#include "checkpoint/frame.h"
#include "checkpoint/places.h"
#include "checkpoint/tight.h"
#include "cold/piece.h"
#include "engine/engine.h"
#include "recover/readable.h"
#include "repair/damaged_segments.h"

/* The state for replacing the rows of values that cannot stay in place: see repairs.c. */
struct checkpoint_repairs {
    /* The sorted ids of the damaged segments, which the stream leaves out. */
    uint64_t segments[DAMAGED_SEGMENTS_MAX];
    size_t n_segments;
    /* The sorted digests of the values that were lost or awaited repair when the checkpoint was
     * opened. */
    uint64_t *digests;
    size_t n_digests;
    /* The packs that were known to be tight when the checkpoint was opened, and the last one that
     * was read, or NULL. */
    struct checkpoint_tight tight_packs;
    struct cold_piece *piece;
    /* The rows of damaged values that were sent as a repaired copy or as a marker, in stream order.
     * A later writing must replace them in the same way. */
    struct checkpoint_patch *patches;
    size_t n_patches, patches_capacity, next_patch;
    uint64_t rows_reached; /* The highest number of rows that any writing has checked */
    uint64_t n_lost;       /* The lost values that the current writing has met */
    struct tiers_reader *reader;
    unsigned char *row;
    size_t row_capacity;
};

struct tiers_checkpoint {
    struct tiers *tiers;
    struct warm_copy *copy;
    /* The readable part of a damaged index. NULL unless tiers_checkpoint_skip_hidden was called. */
    struct readable *readable;
    struct tiers_position position;
    unsigned version;    /* Of the stream */
    uint64_t free_bytes; /* Free space on the warm tier's disk when the checkpoint was opened */
    bool allows_lost;
    tiers_checkpoint_report lost;
    void *lost_context;
    /* The stream cannot be written again from this checkpoint. An earlier attempt has failed with
     * TIERS_BUSY, or has sent a reconstruction of a damaged cold segment, whose bytes cannot be
     * repeated. */
    bool is_spoiled;
    bool has_new_tight_pack;  /* A writing has failed at one (tight.h) */
    uint64_t segment_reached; /* The highest id of a segment that any writing has begun */
    struct checkpoint_repairs repairs;
    bool has_heat;
    struct checkpoint_index_end {
        /* The stream's bytes and rows up to the end of the index; 0 until a writing gets there. */
        uint64_t offset, rows;
        uint32_t frames;
    } index_end;

    /* The remaining fields belong to the current writing. */
    tiers_checkpoint_sink sink;
    void *context;
    /* Each writing must produce the same bytes; set by tiers_checkpoint_write_again. */
    bool is_repeatable;
    uint64_t skip;   /* Bytes still to skip before the sink gets any */
    uint64_t passed; /* Bytes of the stream produced so far, without skipped segments */
    struct checkpoint_writer writer;
    unsigned char *payload; /* The payload of the frame that is being filled; it has `n` bytes */
    size_t n;
    uint64_t rows;
    /* The sum of the hashes (digests) of the keys written so far. At the end it must equal
     * position.state_hash. */
    uint64_t digests;
    struct checkpoint_places places; /* Of the cold values, for the check of the segments */
};

/* Returns `error`, the result of reading the index. If it is TIERS_CORRUPT, first tells the engine
 * that its index is damaged. */
[[nodiscard]] int checkpoint_index_result(struct tiers_checkpoint *checkpoint, int error);

/* Like tiers_checkpoint_is_in_the_way, but first gives up `places` if the disk needs their room.
 * Only for the thread that writes. */
bool checkpoint_lacks_room(struct tiers_checkpoint *checkpoint);

/* Records which segments and values are known to be damaged, and which packs to be tight. Call it
 * before the snapshot is taken. Returns 0, TIERS_BUSY or TIERS_NO_MEMORY. */
[[nodiscard]] int checkpoint_repairs_open(struct tiers *tiers, struct checkpoint_repairs *repairs);
void checkpoint_repairs_close(struct checkpoint_repairs *repairs);
/* Reports the values of the snapshot that are known to be lost. Returns TIERS_CORRUPT if there are
 * any. */
[[nodiscard]] int checkpoint_losses_refuse(struct tiers_checkpoint *checkpoint);
bool checkpoint_leaves_out(const struct tiers_checkpoint *checkpoint, uint64_t segment);
/* Whether the stream sends this cold item as a marker or with its value inside the row, because the
 * value or its segment is damaged. */
bool checkpoint_replaces(const struct tiers_checkpoint *checkpoint, const struct warm_item *item);
/* Requests a repair of the row's value, waits for it, and returns the good record. The caller
 * releases the record. Returns TIERS_CORRUPT if the value is lost, and TIERS_BUSY if the key has
 * another version by now or the repair takes too long. */
[[nodiscard]] int checkpoint_copy_get(struct tiers_checkpoint *checkpoint, enum tiers_space space,
                                      const struct warm_copy_row *row,
                                      const struct tiers_record **ret_record);
/* Checks the value of the next row, which must be an item. If the value is damaged, changes the row
 * to a good copy or a marker, valid until the next call. Returns TIERS_BUSY if neither can be sent
 * now. The row of a tight pack's member also gets its value. */
[[nodiscard]] int checkpoint_row_repair(struct tiers_checkpoint *checkpoint, enum tiers_space space,
                                        struct warm_copy_row *row);

/* Checks the cold segments, and writes them to the stream. Returns TIERS_BUSY after damage that it
 * could not replace, or if it has found a tight pack. */
[[nodiscard]] int checkpoint_segments_write(struct tiers_checkpoint *checkpoint);

#endif
