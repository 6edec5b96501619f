/* Decides how hot a key must be to stay in the warm tier, or to return to it. Pure: statistics in,
 * thresholds out.
 *
 * Demotion takes the coldest values, just enough to bring the warm tier back into its budget. The
 * mover's hand samples a histogram of value bytes by heat. From it follows the heat that cuts off
 * this part. Promotion asks for more heat than demotion took, so that a key does not move back and
 * forth. It asks for still more while few reads reach the cold tier. Under an eager placement policy it
 * asks for one read only.
 *
 * Both compare ranks: that of the placement policy, less the cost of its size. The model counts time of the
 * disks:
 *
 * - A move takes 50 us, and 20 ns per byte. A promoted value pushes another one out, so that a
 *   promotion costs two moves.
 * - Each later read of the value saves 8 ms, the seek of a hard disk. The model expects as many
 *   later reads as the tracker counted recently.
 * - So a value loses one degree of heat for every 8 ms that its promotion costs: none below 200 KB,
 *   five at 1 MB.
 *
 * controller_step looks at the reads once in a window. If more than the wanted share reach the cold
 * tier, promotion asks for one degree less in each window. After three windows with less than half
 * of that share it asks for one more. In between it stays. Promotions may take at most half the
 * time that cold reads took recently, and at most half of all time. They cannot save more than
 * those reads cost, so that useless promotions do little harm.
 *
 * A full hot tier admits keys that were read twice recently. If more than an eighth of its records
 * were replaced in a window, it asks for one read more, up to eight. After three windows with less
 * than a 64th it asks for one less.
 */
#ifndef TIERS_MOVER_CONTROLLER_H
#define TIERS_MOVER_CONTROLLER_H

#include "heat/heat.h"

#include <stdbool.h>
#include <stdint.h>

/* Bytes of inline values in the warm file, by the rank of their keys. */
struct controller_histogram {
    uint64_t bytes[HEAT_MAX + 1];
};

void controller_histogram_add(struct controller_histogram *histogram, unsigned heat,
                              uint64_t bytes);
/* Lets old samples fade. Call it before each new batch. Enough of them stay that a folder of hot values
 * does not pass for the whole warm tier. */
void controller_histogram_fade(struct controller_histogram *histogram, uint64_t budget_bytes);

/* While writes alone fill the tier, the ranks up to this one are those of the unread values. */
#define CONTROLLER_UNREAD_RANK_MAX 1

struct controller_input {
    uint64_t warm_used_bytes;  /* That count against the budget */
    uint64_t warm_index_bytes; /* Those of them that cannot leave */
    uint64_t warm_budget_bytes;
    uint64_t warm_free_bytes; /* The file can still grow by this */
    struct controller_histogram histogram;
    bool first_round;              /* Since the start: the histogram may have only the first keys */
    bool merges_at_once;           /* The tier keeps its budget, garbage included */
    bool writes_alone;             /* Unread values get a round of their own */
    unsigned rounds_in_vain;       /* Rounds of the hand that freed little */
    uint64_t bytes_per_second_max; /* Limit of writing to the cold tier; 0: none */
};

struct controller_decision {
    unsigned demote_heat_max;      /* Keys up to this rank leave */
    uint32_t demote_value_len_min; /* Shorter values stay: a pointer would save nothing */
    /* Limits for the items of one transaction: bytes of their values, and bytes of the file that
     * those which leave free. */
    uint64_t demote_batch_bytes;
    uint64_t demote_room_bytes;
};

/* Bytes that demotion should free, to get a little below the budget. 0: none. */
uint64_t controller_excess_bytes(uint64_t used_bytes, uint64_t budget_bytes);

void controller_decide(const struct controller_input *input,
                       struct controller_decision *ret_decision);

/* True: another round would find nothing more to demote. */
bool controller_exhausted(const struct controller_decision *decision);

/* ---- Once in a window ---- */

#define CONTROLLER_WINDOW_MS 1000

/* The rank of a key under the placement policy, less the cost of its value's size, 0 to HEAT_MAX. */
unsigned controller_rank(unsigned heat, uint64_t value_len);

/* Disk time for promoting a value, in microseconds, by the model above. */
uint64_t controller_promotion_us(uint64_t value_len);

/* Disk time that `n` cold reads add to the allowance of a window, which has had `granted_us` so far. */
uint64_t controller_earned_us(uint64_t n, uint64_t granted_us);

/* Reasons for the heat that promotion asks for: name, counter of windows, text. */
#define CONTROLLER_REASONS(X)                                                                      \
    X(START, windows_few_reads, "nothing has been measured yet")                                   \
    X(FEW_READS, windows_few_reads, "too few reads for a decision")                                \
    X(COLD_SHARE_HIGH, windows_cold_share_high, "too many reads reach the cold tier")              \
    X(COLD_SHARE_LOW, windows_cold_share_low,                                                      \
      "few reads reach the cold tier, so moves would gain little")                                 \
    X(COLD_SHARE_HELD, windows_cold_share_held, "the share of cold reads is near its target")      \
    X(WARM_HOTTER, windows_warm_hotter, "the warm tier has no colder values to replace")

/* Reasons for the heat that a full hot tier asks for. */
#define CONTROLLER_ADMISSIONS(X)                                                                   \
    X(CALM, windows_hot_calm, "few records of the hot tier are replaced")                          \
    X(STEADY, windows_hot_steady, "a moderate part of the hot tier is replaced")                   \
    X(CROWDED, windows_hot_crowded, "a large part of the hot tier is replaced")

enum controller_reason {
#define X(name, counter, text) CONTROLLER_##name,
    CONTROLLER_REASONS(X)
#undef X
};

enum controller_admission {
#define X(name, counter, text) CONTROLLER_HOT_##name,
    CONTROLLER_ADMISSIONS(X)
#undef X
};

/* Constant strings. */
const char *controller_reason_text(enum controller_reason reason);
const char *controller_admission_text(enum controller_admission admission);

/* The controller's memory between two steps. All zero: the beginning. */
struct controller_state {
    double reads; /* Of existing keys. Older reads fade by a third per window */
    double reads_cold;
    unsigned extra_heat; /* Promotion asks for this much above demotion's cut */
    unsigned calm_windows;
    unsigned admit_extra_heat; /* A full hot tier asks for this much above 2 */
    unsigned quiet_windows;
    unsigned cut_heat;     /* Highest rank that demotion took recently */
    unsigned cut_patience; /* Agings that the cut outlasts before it falls */
    unsigned cut_waited;
};

struct controller_window {
    uint64_t reads;
    uint64_t reads_cold;
    uint32_t cold_read_permille_max;
    uint64_t hot_keys;
    uint64_t hot_admitted;    /* By reads, in this window */
    bool demoted;             /* Demotion took values in this window, */
    unsigned demote_heat_max; /* up to this rank */
    bool aged;                /* The ranks of the values that stay may have fallen */
    bool eager, exact;        /* See tiers_rule */
    bool warm_has_room;       /* It is far below its budget */
    uint64_t warm_values;
};

struct controller_thresholds {
    unsigned promote_heat_min; /* Lowest rank of cold values that may return */
    unsigned admit_heat_min;   /* Lowest heat of keys that enter a full hot tier */
    unsigned deserving_rank;   /* Lowest rank of cold values that enter it; 0: any */
    uint64_t promote_us_max;   /* Disk time for promotions until the next window */
    enum controller_reason reason;
    enum controller_admission admission;
};

/* Computes the thresholds, and updates `state` for the next step. */
void controller_step(struct controller_state *state, const struct controller_window *window,
                     struct controller_thresholds *ret_thresholds);

/* Whether the hot tier has room, so that keys read only once may enter. `has_room` is the last
 * answer. */
bool controller_hot_has_room(bool has_room, uint64_t used_bytes, uint64_t budget_bytes);

#endif
