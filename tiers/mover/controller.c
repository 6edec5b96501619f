/* The arithmetic of demotion and promotion. Pure. The mover asks before each batch of demotion, and
 * once in a window.
 *
 * The histogram need not be exact. If its cut frees too little, the hand completes a round in
 * vain. Each such round raises a lower limit of the cut, and shorter values
 * leave, too. In the end everything leaves (controller_exhausted).
 */
#include "mover/controller.h"

#include "placement/rules.h"
#include "warm/warm.h"

#include <assert.h>
#include <math.h>

#define DEMOTE_BYTES_MAX (16u << 20)
#define DEMOTE_BYTES_MIN (32u << 10)

/* rate.c keeps tokens for one batch of this size. */
#define BATCHES_PER_SECOND 4

/* A pointer takes about ten bytes. For values that are stored in less than 32 the saving is not worth a disk
 * read. */
#define VALUE_LEN_MIN 32
#define HEAT_STEP     4

/* The cut takes at least this part of the values under the hand. So one round frees enough. */
#define CUT_SHARE_MIN (1.0 / 12)
/* If garbage may not pile up, each round makes merges write the whole warm tier anew. A round then frees this part
 * of the tier, but no more than half of the values. */
#define ROUND_SHARE_MIN (1.0 / 5)
/* That raises the cut by at most so many ranks: a doubling of the density. */
#define ROUND_RANKS_MAX 2

/* The model of costs and savings: see controller.h. */
#define MOVE_US           50
#define MOVE_BYTES_PER_US 50
#define READ_SAVED_US     8000
#define RANK_LOSS_MAX     8
#define PROMOTE_US_MIN    10000
#define PROMOTE_US_MAX    (CONTROLLER_WINDOW_MS * 500)

#define READS_MIN            100
#define ADMIT_HEAT_MIN       2
#define ADMIT_EXTRA_HEAT_MAX 6
#define PROMOTE_HEAT_MIN     2
#define EXTRA_HEAT_MAX       3
#define CUT_PATIENCE_MAX     3
#define CALM_WINDOWS_MIN     3
#define FADING               (2.0 / 3)

void controller_histogram_add(struct controller_histogram *histogram, unsigned heat, uint64_t bytes)
{
    assert(heat <= HEAT_MAX);
    histogram->bytes[heat] += bytes;
}

static uint64_t histogram_total(const struct controller_histogram *histogram)
{
    uint64_t total = 0;
    for (unsigned heat = 0; heat <= HEAT_MAX; heat++) {
        total += histogram->bytes[heat];
    }
    return total;
}

void controller_histogram_fade(struct controller_histogram *histogram, uint64_t budget_bytes)
{
    if (histogram_total(histogram) < budget_bytes) {
        return;
    }
    for (unsigned heat = 0; heat <= HEAT_MAX; heat++) {
        histogram->bytes[heat] /= 2;
    }
}

uint64_t controller_excess_bytes(uint64_t used_bytes, uint64_t budget_bytes)
{
    uint64_t target = budget_bytes - budget_bytes / 16;
    return used_bytes > target ? used_bytes - target : 0;
}

/* The lowest heat up to which the histogram has this share of its bytes. Values that are in memory have the highest
 * rank, which leaves only after a round in vain. */
static unsigned heat_cut(const struct controller_histogram *histogram, double share)
{
    double wanted = share * (double)histogram_total(histogram);
    unsigned heat = 0;
    for (; heat < HEAT_MAX - 1 && (double)histogram->bytes[heat] < wanted; heat++) {
        wanted -= (double)histogram->bytes[heat];
    }
    return heat;
}

void controller_decide(const struct controller_input *input,
                       struct controller_decision *ret_decision)
{
    uint64_t excess = controller_excess_bytes(input->warm_used_bytes, input->warm_budget_bytes);
    const uint64_t values = input->warm_used_bytes > input->warm_index_bytes + excess
                                ? input->warm_used_bytes - input->warm_index_bytes
                                : excess;
    double share = excess > 0 ? (double)excess / (double)values : 0;
    share = fmax(share, CUT_SHARE_MIN);
    const unsigned highest = heat_cut(&input->histogram, share) + ROUND_RANKS_MAX;
    if (input->merges_at_once && excess > 0) {
        share = fmax(share,
                     fmin(ROUND_SHARE_MIN * (double)input->warm_used_bytes / (double)values, 0.5));
    }
    const bool knows_ranks =
        !input->first_round || histogram_total(&input->histogram) >= values / 2;
    unsigned heat = excess > 0 && knows_ranks ? heat_cut(&input->histogram, share) : 0;
    heat = heat < highest ? heat : highest;
    if (input->writes_alone && input->rounds_in_vain == 0) {
        heat = heat < CONTROLLER_UNREAD_RANK_MAX ? heat : CONTROLLER_UNREAD_RANK_MAX;
    } else if (input->rounds_in_vain > 0) {
        const unsigned least = CONTROLLER_UNREAD_RANK_MAX + (input->rounds_in_vain - 1) * HEAT_STEP;
        heat = heat > least ? heat : least;
    }
    if (heat > HEAT_MAX) {
        heat = HEAT_MAX;
    }
    /* A transaction writes all its pages anew, and needs that much room beside the old ones. */
    uint64_t batch = input->warm_free_bytes / 4;
    if (batch > DEMOTE_BYTES_MAX) {
        batch = DEMOTE_BYTES_MAX;
    }
    /* Under a limit, the disk should have many short pauses, not seconds of work at a time. */
    if (input->bytes_per_second_max > 0 &&
        batch > input->bytes_per_second_max / BATCHES_PER_SECOND) {
        batch = input->bytes_per_second_max / BATCHES_PER_SECOND;
    }
    if (batch < DEMOTE_BYTES_MIN) {
        batch = DEMOTE_BYTES_MIN;
    }
    *ret_decision = (struct controller_decision){
        .demote_heat_max = heat,
        .demote_value_len_min = input->rounds_in_vain > 0 ? WARM_MOVABLE_BYTES_MIN : VALUE_LEN_MIN,
        .demote_batch_bytes = batch,
        /* Equally cold keys all leave with their batch. So the batch has no more of them than
         * necessary. */
        .demote_room_bytes = excess > DEMOTE_BYTES_MIN ? excess : DEMOTE_BYTES_MIN,
    };
}

bool controller_exhausted(const struct controller_decision *decision)
{
    return decision->demote_heat_max == HEAT_MAX &&
           decision->demote_value_len_min == WARM_MOVABLE_BYTES_MIN;
}

unsigned controller_rank(unsigned heat, uint64_t value_len)
{
    uint64_t loss = controller_promotion_us(value_len) / READ_SAVED_US;
    if (loss > RANK_LOSS_MAX) {
        loss = RANK_LOSS_MAX;
    }
    return heat > loss ? heat - (unsigned)loss : 0;
}

uint64_t controller_promotion_us(uint64_t value_len)
{
    return 2 * (MOVE_US + value_len / MOVE_BYTES_PER_US);
}

uint64_t controller_earned_us(uint64_t n, uint64_t granted_us)
{
    uint64_t left_us = granted_us < PROMOTE_US_MAX ? PROMOTE_US_MAX - granted_us : 0;
    return n * READ_SAVED_US / 2 < left_us ? n * READ_SAVED_US / 2 : left_us;
}

const char *controller_reason_text(enum controller_reason reason)
{
    static const char *const texts[] = {
#define X(name, counter, text) text,
        CONTROLLER_REASONS(X)
#undef X
    };
    return texts[reason];
}

const char *controller_admission_text(enum controller_admission admission)
{
    static const char *const texts[] = {
#define X(name, counter, text) text,
        CONTROLLER_ADMISSIONS(X)
#undef X
    };
    return texts[admission];
}

/* Demotion does not run in every window. Its last cut holds, and falls by one degree at a time.
 * Exact ranks need not fall with age, and a cut below them swaps values for worse ones. So the cut
 * falls later each time that demotion finds it too low. */
static void cut_follow(struct controller_state *state, const struct controller_window *window)
{
    if (window->demoted) {
        if (window->demote_heat_max < state->cut_heat) {
            state->cut_patience = 0;
        } else if (window->exact && window->demote_heat_max > state->cut_heat) {
            state->cut_patience += state->cut_patience < CUT_PATIENCE_MAX;
        }
        state->cut_waited = 0;
        unsigned aged = placement_cut_aged(state->cut_heat);
        state->cut_heat = window->demote_heat_max > aged ? window->demote_heat_max : aged;
    } else if (window->warm_has_room) {
        state->cut_heat = 0;
    } else if (window->aged && ++state->cut_waited > state->cut_patience) {
        state->cut_waited = 0;
        state->cut_heat = placement_cut_aged(state->cut_heat);
    }
}

static enum controller_reason extra_heat_follow(struct controller_state *state,
                                                const struct controller_window *window)
{
    if (state->reads < READS_MIN) {
        state->calm_windows = 0;
        return CONTROLLER_FEW_READS;
    }
    double wanted = state->reads * window->cold_read_permille_max / 1000;
    if (state->reads_cold > wanted) {
        state->calm_windows = 0;
        state->extra_heat -= state->extra_heat > 0;
        return CONTROLLER_COLD_SHARE_HIGH;
    }
    if (state->reads_cold >= wanted / 2) {
        state->calm_windows = 0;
        return CONTROLLER_COLD_SHARE_HELD;
    }
    if (++state->calm_windows >= CALM_WINDOWS_MIN) {
        state->calm_windows = 0;
        state->extra_heat += state->extra_heat < EXTRA_HEAT_MAX;
    }
    return CONTROLLER_COLD_SHARE_LOW;
}

/* If records push each other out, fewer may enter. */
static enum controller_admission admission_follow(struct controller_state *state,
                                                  const struct controller_window *window)
{
    if (window->hot_admitted > window->hot_keys / 8) {
        state->quiet_windows = 0;
        state->admit_extra_heat += state->admit_extra_heat < ADMIT_EXTRA_HEAT_MAX;
        return CONTROLLER_HOT_CROWDED;
    }
    if (window->hot_admitted > window->hot_keys / 64) {
        state->quiet_windows = 0;
        return CONTROLLER_HOT_STEADY;
    }
    if (++state->quiet_windows >= CALM_WINDOWS_MIN) {
        state->quiet_windows = 0;
        state->admit_extra_heat -= state->admit_extra_heat > 0;
    }
    return CONTROLLER_HOT_CALM;
}

void controller_step(struct controller_state *state, const struct controller_window *window,
                     struct controller_thresholds *ret_thresholds)
{
    assert(window->reads_cold <= window->reads && window->demote_heat_max <= HEAT_MAX);
    state->reads = state->reads * FADING + (double)window->reads;
    state->reads_cold = state->reads_cold * FADING + (double)window->reads_cold;
    cut_follow(state, window);
    enum controller_admission admission = admission_follow(state, window);
    enum controller_reason reason = extra_heat_follow(state, window);

    unsigned floor = placement_rank_needed(window->eager, window->exact, state->cut_heat);
    if (floor > PROMOTE_HEAT_MIN && reason == CONTROLLER_COLD_SHARE_HIGH &&
        state->extra_heat == 0) {
        reason = CONTROLLER_WARM_HOTTER;
    }
    /* Exact ranks leave no doubt which of two values is better. So only useless values are held back. */
    unsigned heat =
        window->eager ? floor : (window->exact ? PROMOTE_HEAT_MIN : floor) + state->extra_heat;
    heat = heat > floor ? heat : floor;
    floor = floor < HEAT_MAX ? floor : HEAT_MAX;
    /* The cold reads of one window: the faded sum has about three. */
    double us = state->reads_cold * (1 - FADING) * READ_SAVED_US / 2;
    us = us < PROMOTE_US_MAX ? us : PROMOTE_US_MAX;
    *ret_thresholds = (struct controller_thresholds){
        .promote_heat_min = heat < HEAT_MAX ? heat : HEAT_MAX,
        .admit_heat_min = ADMIT_HEAT_MIN + state->admit_extra_heat,
        /* A warm tier that cannot hold the hot keys must not keep values out of memory. */
        .deserving_rank = window->warm_values > window->hot_keys ? floor : 0,
        .promote_us_max = us > PROMOTE_US_MIN ? (uint64_t)us : PROMOTE_US_MIN,
        .reason = reason,
        .admission = admission,
    };
}

bool controller_hot_has_room(bool has_room, uint64_t used_bytes, uint64_t budget_bytes)
{
    /* Two limits, an eighth and a quarter below the budget. Between them the answer stays the
     * same. */
    return used_bytes < budget_bytes - budget_bytes / (has_room ? 8 : 4);
}
