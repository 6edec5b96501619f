/* The controller decides which rank a value needs to stay in the warm tier, or to return to it. It
 * only computes: statistics in, thresholds out. A *rank* is a value's priority for the warm tier.
 * It runs from 0 to HEAT_MAX, and many names here call it "heat".
 *
 * Demotion takes the lowest ranks, just enough to bring the warm tier back into its budget. It
 * scans the keys in rounds, and builds a histogram of value bytes by rank. The histogram gives the
 * *cut*: the highest rank to demote. Promotion requires a rank above the cut, so that a value does
 * not move back and forth. Promotion requires a still higher rank while few reads reach the cold
 * tier. Under an eager placement policy, one read is enough.
 *
 * A value's rank comes from the placement policy, less a penalty for its size. The penalty follows
 * a model of disk time:
 *
 * - A move takes 50 us, and 20 ns per byte. A promoted value pushes another value out, so a
 *   promotion costs two moves.
 * - Each later read of the value saves 8 ms, the seek of a hard disk. The model expects as many
 *   later reads as the key has had recently.
 * - So a value loses one rank for every 8 ms that its promotion costs: none below 200 KB, five at 1
 *   MB.
 *
 * controller_step looks at the reads once in each time window. If the share of cold reads is above
 * its target, the threshold for promotion falls by one in each window. After three windows with
 * less than half the target, it rises by one. Promotions may take at most half the time that cold
 * reads took recently, and at most half of all time. They could not save more than those reads
 * cost, and with this limit useless promotions do little harm.
 *
 * A full hot tier admits keys that were read twice recently. If more than an eighth of its records
 * were replaced in a window, it requires one more read, up to eight. After three windows with less
 * than a 64th, it requires one read less.
 */
#ifndef TIERS_MOVER_CONTROLLER_H
#define TIERS_MOVER_CONTROLLER_H

#include "heat/heat.h"

#include <stdint.h>

/* Bytes of the values stored in the warm tier, by rank. */
struct controller_histogram {
    uint64_t bytes[HEAT_MAX + 1];
};

void controller_histogram_add(struct controller_histogram *histogram, unsigned heat,
                              uint64_t bytes);
/* Halves the histogram once its total reaches `budget_bytes`, so that old samples fade. Call it
 * before each new batch. Enough samples stay that one folder of hot values cannot dominate the
 * histogram. */
void controller_histogram_fade(struct controller_histogram *histogram, uint64_t budget_bytes);

/* While writes far outnumber reads (controller_input.writes_alone), only values that nobody has
 * read get the ranks from 0 to this number, by their size. */
#define CONTROLLER_UNREAD_RANK_MAX 3

struct controller_input {
    uint64_t warm_used_bytes;  /* Bytes that count against the budget */
    uint64_t warm_index_bytes; /* The part of warm_used_bytes that cannot be demoted */
    uint64_t warm_budget_bytes;
    uint64_t warm_free_bytes; /* Unused bytes of the LMDB map */
    struct controller_histogram histogram;
    bool first_round; /* First round since startup: the histogram may cover only the first keys */
    /* True if the warm tier rewrites its data right after a demotion, so that the space which
     * demoted values leave behind does not take the tier over its budget. */
    bool merges_at_once;
    /* Writes far outnumber reads, so first try a round that demotes only unread values. */
    bool writes_alone;
    unsigned rounds_in_vain;       /* Number of recent rounds that freed little */
    uint64_t bytes_per_second_max; /* Rate limit for writes to the cold tier; 0 for none */
};

struct controller_decision {
    unsigned demote_heat_max; /* The cut: values up to this rank are demoted */
    /* Limits for one batch: the total size of the values that it examines, and the bytes that it
     * frees in the warm tier. */
    uint64_t demote_batch_bytes;
    uint64_t demote_room_bytes;
};

/* Returns the bytes that demotion should free to get a little below the budget, or 0. */
uint64_t controller_excess_bytes(uint64_t used_bytes, uint64_t budget_bytes);

void controller_decide(const struct controller_input *input,
                       struct controller_decision *ret_decision);

/* Whether the decision already demotes every movable value, so that another round could find
 * nothing more. */
bool controller_exhausted(const struct controller_decision *decision);

/* ---- Thresholds that are updated once in each time window ---- */

#define CONTROLLER_WINDOW_MS 1000

/* Returns the placement policy's rank `heat`, less the penalty for a value of this size. The result
 * is 0 to HEAT_MAX. */
unsigned controller_rank(unsigned heat, uint64_t value_len);

/* Disk time for promoting a value, in microseconds, by the model above. */
uint64_t controller_promotion_us(uint64_t value_len);

/* Returns the disk time for promotions that `n` cold reads earn. `granted_us` is the time already
 * granted in this window; the sum is capped at half the window. */
uint64_t controller_earned_us(uint64_t n, uint64_t granted_us);

/* The possible reasons for the threshold of promotion. Each entry has a name, the engine counter
 * for windows with that reason, and a text for operators. */
#define CONTROLLER_REASONS(X)                                                                      \
    X(START, windows_few_reads, "nothing has been measured yet")                                   \
    X(FEW_READS, windows_few_reads, "too few reads for a decision")                                \
    X(COLD_SHARE_HIGH, windows_cold_share_high, "too many reads reach the cold tier")              \
    X(COLD_SHARE_LOW, windows_cold_share_low,                                                      \
      "few reads reach the cold tier, so moves would gain little")                                 \
    X(COLD_SHARE_HELD, windows_cold_share_held, "the share of cold reads is near its target")      \
    X(WARM_HOTTER, windows_warm_hotter, "the warm tier has no colder values to replace")

/* The possible reasons for the threshold of admission to a full hot tier, in the same form. */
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

/* These functions return a reason's text for operators, as a static string. */
const char *controller_reason_text(enum controller_reason reason);
const char *controller_admission_text(enum controller_admission admission);

/* State that the controller keeps between two steps. Initialize it with zeros. */
struct controller_state {
    double reads; /* Recent reads of existing keys. The sum decays by a third per window */
    double reads_cold;
    unsigned extra_heat; /* Extra rank that promotion requires while cold reads are rare */
    unsigned calm_windows;
    /* Recent reads that a key needs to enter a full hot tier, beyond the minimum of 2. */
    unsigned admit_extra_heat;
    unsigned quiet_windows;
    unsigned cut_heat; /* Highest rank that demotion took recently */
    /* While nothing is demoted, cut_heat falls in windows in which the access statistics were aged
     * (controller_window.aged). cut_patience is the number of these windows to skip before each
     * fall. */
    unsigned cut_patience;
    unsigned cut_waited;
};

struct controller_window {
    uint64_t reads;
    uint64_t reads_cold;
    uint32_t cold_read_permille_max;
    uint64_t hot_keys;
    uint64_t hot_admitted;    /* Records that reads have added to a full hot tier in this window */
    bool demoted;             /* Values were demoted in this window */
    unsigned demote_heat_max; /* If `demoted`: the highest rank of the last demoted batch */
    bool aged;                /* The access statistics were aged, so ranks may have fallen */
    /* From the placement policy. `eager`: one read is enough for promotion. `exact`: its ranks
     * reliably tell which of two values is more useful. */
    bool eager, exact;
    bool warm_has_room; /* The warm tier is far below its budget */
    uint64_t warm_values;
};

struct controller_thresholds {
    unsigned promote_heat_min; /* Lowest rank with which a cold value is promoted */
    /* Lowest count of recent reads with which a key enters a full hot tier. */
    unsigned admit_heat_min;
    /* Lowest rank with which a cold value enters a full hot tier; 0 admits any. */
    unsigned deserving_rank;
    uint64_t promote_us_max; /* Disk time for promotions until the next window */
    enum controller_reason reason;
    enum controller_admission admission;
};

/* Computes the thresholds, and updates `state` for the next step. */
void controller_step(struct controller_state *state, const struct controller_window *window,
                     struct controller_thresholds *ret_thresholds);

/* Takes the present ranks of all warm values. If the next round of demotion would stay below
 * cut_heat with them, lowers cut_heat to the most that this round could take, and returns true. */
bool controller_cut_review(struct controller_state *state,
                           const struct controller_histogram *ranks);

/* Whether the hot tier has room, so that keys read only once may enter. Pass the result of the
 * previous call as `has_room`, for hysteresis. */
bool controller_hot_has_room(bool has_room, uint64_t used_bytes, uint64_t budget_bytes);

#endif
