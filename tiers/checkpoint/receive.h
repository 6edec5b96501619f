/* Reads and checks the stream of a checkpoint, for whoever receives it. Runs on the caller's thread and blocks.
 *
 * An inline value is checked as its row arrives, unless its dictionary comes later. Such a row, and each cold one,
 * stays *open*: the keeper must have it at hand later. */
#ifndef TIERS_CHECKPOINT_RECEIVE_H
#define TIERS_CHECKPOINT_RECEIVE_H

#include "checkpoint/audit.h"
#include "checkpoint/frame.h"
#include "warm/codec.h"
#include "warm/copy.h"

struct checkpoint_receiver;

/* What becomes of the stream, in this order. A function that fails explains it with checkpoint_fail. */
struct checkpoint_keeper {
    /* In place of `begin` if the reader starts at an offset. Brings the receiver to that place. */
    int (*resume)(struct checkpoint_receiver *receiver);
    int (*begin)(struct checkpoint_receiver *receiver, enum warm_copy_needs needs); /* Optional */
    int (*row)(struct checkpoint_receiver *receiver, enum warm_copy_table table,
               const struct warm_copy_row *row, bool is_open);
    /* Calls checkpoint_inline_check for the open inline rows. */
    int (*rows_end)(struct checkpoint_receiver *receiver);
    /* See struct checkpoint_audit. */
    int (*find)(void *receiver, const struct cold_item *record, struct warm_item *ret_item);
    /* Optional. Each frame of rows, of a segment or of the heat: see `reader`. */
    int (*frame)(struct checkpoint_receiver *receiver);
    /* Optional. After the last record, and before the verdict. */
    int (*records_end)(struct checkpoint_receiver *receiver);
};

/* Of the frames so far. They are part of a file: see progress.h. */
struct checkpoint_sums {
    uint64_t rows, keys, markers, digests;
    uint64_t cold_bytes, segment_bytes; /* By the rows of keys, and by those of segments */
    uint64_t arrived_bytes;             /* Of segments */
    uint64_t earlier_live_bytes;        /* Of the audit, before the present segment */
};

/* The caller sets the first members, and the rest to zero. */
struct checkpoint_receiver {
    const struct checkpoint_keeper *keeper;
    void *context;
    struct checkpoint_reader reader;
    struct tiers_checkpoint_findings findings;
    tiers_checkpoint_room room; /* May be NULL. It gets the context of the reader */
    bool takes_damage;          /* Damaged values are no failure */
    char *error_text;
    size_t error_text_size;

    struct tiers_position position;
    struct checkpoint_sums sums;
    uint64_t n_open_inline, n_damaged;
    bool has_all_rows;
    struct warm_dictionaries dictionaries;
    struct warm_decoder decoder;
    struct checkpoint_audit audit;
    unsigned char *rest; /* Of the present segment: the audit has yet to take it */
    size_t n_rest, rest_capacity;
};

/* Reads up to the end of the stream, and frees what it has taken. Results as for tiers_checkpoint_install. */
int checkpoint_receive(struct checkpoint_receiver *receiver);

/* For the keeper. Both note a damaged value, and return 0 if the reading is to go on. */
int checkpoint_inline_check(struct checkpoint_receiver *receiver, enum tiers_space space,
                            const struct warm_copy_row *row);
int checkpoint_damage_note(struct checkpoint_receiver *receiver, enum tiers_space space,
                           const void *key, size_t key_len, const struct warm_item *item);
/* For `resume`. Checks the next bytes of a segment. */
int checkpoint_segment_check(struct checkpoint_receiver *receiver, uint64_t id, uint64_t offset,
                             const void *bytes, size_t n);
/* Sets the error text, and returns `error`. */
int checkpoint_fail(const struct checkpoint_receiver *receiver, int error, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

#endif
