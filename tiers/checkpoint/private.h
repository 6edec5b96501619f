/* Shared by the files that write a checkpoint. */
#ifndef TIERS_CHECKPOINT_PRIVATE_H
#define TIERS_CHECKPOINT_PRIVATE_H

#include "checkpoint/frame.h"
#include "engine.h"
#include "mover/trouble.h"
#include "recover/readable.h"

/* Rows that go in place of damaged values: see repairs.c. */
struct checkpoint_repairs {
    uint64_t segments[MOVER_TROUBLES_MAX]; /* Damaged, and left out. Sorted */
    size_t n_segments;
    uint64_t *digests; /* Of the values that were lost or waiting at opening. Sorted */
    size_t n_digests;
    struct checkpoint_patch *patches; /* Of earlier writings, by row */
    size_t n_patches, patches_capacity, next_patch;
    uint64_t rows_reached; /* By any writing */
    uint64_t n_lost;       /* In this writing */
    struct tiers_reader *reader;
    unsigned char *row;
    size_t row_capacity;
};

struct tiers_checkpoint {
    struct tiers *tiers;
    struct warm_copy *copy;
    struct warm_readable *readable; /* See tiers_checkpoint_skip_hidden; else NULL */
    struct tiers_position position;
    uint64_t free_bytes; /* Of the warm tier's disk, at opening */
    bool allows_lost;
    tiers_checkpoint_report lost;
    void *lost_context;
    bool is_spoiled;          /* A writing has ended with TIERS_BUSY, or has remade a segment */
    uint64_t segment_reached; /* The last one that any writing has begun */
    struct checkpoint_repairs repairs;
    bool has_heat;
    struct checkpoint_index_end {
        uint64_t offset, rows; /* 0: no writing has come so far */
        uint32_t frames;
    } index_end;

    /* The present writing. */
    tiers_checkpoint_sink sink;
    void *context;
    bool is_repeatable; /* By tiers_checkpoint_write_again */
    uint64_t skip;      /* Bytes that the sink is not to get */
    uint64_t passed;    /* Bytes so far, but for skipped segments */
    struct checkpoint_writer writer;
    unsigned char *payload; /* Of the frame that is being filled */
    size_t n;
    uint64_t rows;
    uint64_t digests; /* Their sum */
};

/* In checkpoint.c. Lets the program know, and returns TIERS_CORRUPT for that; passes any other result on. */
int checkpoint_index_result(struct tiers_checkpoint *checkpoint, int error);

/* In repairs.c. Call it before the snapshot is taken. 0, TIERS_BUSY, TIERS_NO_MEMORY. */
int checkpoint_repairs_open(struct tiers *tiers, struct checkpoint_repairs *repairs);
void checkpoint_repairs_close(struct checkpoint_repairs *repairs);
/* Reports the values of the snapshot that are known to be lost. TIERS_CORRUPT: there are some. */
int checkpoint_losses_refuse(struct tiers_checkpoint *checkpoint);
bool checkpoint_leaves_out(const struct tiers_checkpoint *checkpoint, uint64_t segment);
/* Whether the stream has another row in place of this cold item. */
bool checkpoint_replaces(const struct tiers_checkpoint *checkpoint, const struct warm_item *item);
/* Has the row's value repaired, and waits for that. TIERS_CORRUPT: it is lost. TIERS_BUSY: the key has another version by
 * now, or the repair takes long. */
int checkpoint_copy_get(struct tiers_checkpoint *checkpoint, enum tiers_space space,
                        const struct warm_copy_row *row, const struct tiers_record **ret_record);
/* Gives the row the bytes of this item, valid until the next call. */
int checkpoint_row_encode(struct checkpoint_repairs *repairs, struct warm_copy_row *row,
                          const struct warm_item *item);
/* Checks the next row, which is an item. If its value is damaged, changes the row to a good copy or a marker, valid until the
 * next call. TIERS_BUSY: there is neither. */
int checkpoint_row_repair(struct tiers_checkpoint *checkpoint, enum tiers_space space,
                          struct warm_copy_row *row);

/* In segments.c. */
int checkpoint_segments_write(struct tiers_checkpoint *checkpoint);

#endif
