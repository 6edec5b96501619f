/* Reads and checks the stream of a checkpoint, for an installation or a verification. Runs on the
 * caller's thread and blocks.
 *
 * An *inline* value, which lies in its row, is checked as the row arrives, unless its dictionary
 * comes later. Such a row, and each row of a cold value, stays *open*. The *keeper*, which is the
 * caller's set of callbacks, must store open rows for a later check.
 */
#ifndef TIERS_CHECKPOINT_RECEIVE_H
#define TIERS_CHECKPOINT_RECEIVE_H

#include "base/error_text.h"
#include "checkpoint/audit.h"
#include "checkpoint/frame.h"
#include "warm/block/codec.h"
#include "warm/copy.h"

struct checkpoint_receiver;

/* The callbacks that consume the stream, in the order of their use. A callback that fails sets the
 * error text with checkpoint_fail. */
struct checkpoint_keeper {
    /* Called instead of `begin` if the reader starts at an offset. Restores the receiver's state as
     * of that offset. */
    int (*resume)(struct checkpoint_receiver *receiver);
    /* Called after the first frame, with the version of the stream. May be NULL. */
    int (*begin)(struct checkpoint_receiver *receiver, uint64_t version);
    int (*row)(struct checkpoint_receiver *receiver, enum warm_copy_table table,
               const struct warm_copy_row *row, bool is_open);
    /* Called after the last row. Must call checkpoint_inline_check for the open inline rows. */
    int (*rows_end)(struct checkpoint_receiver *receiver);
    /* Looks up the index entry that may point to a cold record, or returns TIERS_NOT_FOUND. */
    int (*find)(void *receiver, const struct cold_item *record, struct warm_item *ret_item);
    /* Called after each frame of rows, of a segment or of read statistics. The frame is in
     * `receiver->reader`. May be NULL. */
    int (*frame)(struct checkpoint_receiver *receiver);
    /* Called after the last cold record, before the final checks. May be NULL. */
    int (*records_end)(struct checkpoint_receiver *receiver);
};

/* Totals over the frames so far. This struct is part of a file format: see progress.h. */
struct checkpoint_sums {
    uint64_t rows, keys, markers, digests;
    /* The sizes of all cold records and of all segments, as the rows announce them. */
    uint64_t cold_bytes, segment_bytes;
    uint64_t arrived_bytes; /* The bytes of segments received so far */
    /* The total size of the cold records that the index points to, in the segments before the
     * current one. */
    uint64_t earlier_live_bytes;
};

/* The state of reading one stream. The caller sets the fields up to `error_text_size`, and zeroes
 * the rest. */
struct checkpoint_receiver {
    const struct checkpoint_keeper *keeper;
    void *context;
    struct checkpoint_reader reader;
    struct tiers_checkpoint_findings findings;
    /* Asked whether the segments fit on the disk, with `reader.context`. May be NULL. */
    tiers_checkpoint_room room;
    struct checkpoint_places *places; /* Filled by the keeper; see checkpoint/audit.h */
    bool takes_damage;                /* Accept damaged values instead of failing */
    char *error_text;
    size_t error_text_size;

    struct tiers_position position;
    struct checkpoint_sums sums;
    uint64_t n_open_inline, n_damaged;
    bool has_all_rows;
    struct warm_dictionaries dictionaries;
    struct warm_decoder decoder;
    struct checkpoint_audit audit;
    unsigned char *rest; /* Received bytes of the current segment that are not yet checked */
    size_t n_rest, rest_capacity;
};

/* Reads the stream to its end, and frees the receiver's buffers. Returns the same codes as
 * tiers_checkpoint_install. */
[[nodiscard]] int checkpoint_receive(struct checkpoint_receiver *receiver);

/* Two functions for the keeper. The first checks an inline value, and reports it if it is lost or
 * damaged. The second reports a value as damaged. Both return 0 if the reading may go on. */
[[nodiscard]] int checkpoint_inline_check(struct checkpoint_receiver *receiver,
                                          enum tiers_space space, const struct warm_copy_row *row);
[[nodiscard]] int checkpoint_damage_note(struct checkpoint_receiver *receiver,
                                         enum tiers_space space, const void *key, size_t key_len,
                                         const struct warm_item *item);
/* Checks the next bytes of a segment. The `resume` callback uses it for bytes that are stored
 * already. */
[[nodiscard]] int checkpoint_segment_check(struct checkpoint_receiver *receiver, uint64_t id,
                                           uint64_t offset, const void *bytes, size_t n);
/* Sets the error text, and returns `error`. */
#define checkpoint_fail(receiver, error, ...)                                                      \
    (error_text_print((receiver)->error_text, (receiver)->error_text_size, __VA_ARGS__), (error))

#endif
