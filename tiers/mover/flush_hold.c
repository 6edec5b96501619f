/* Makes writers wait for demotion. While a flush is held back, unflushed writes pile up in memory,
 * and the program slows its writers down as it does for any slow flush (tiers/backlog.h).
 *
 * If demotion is urgent, a few of its batches go before each flush. That is enough for large
 * values. But a batch visits a limited number of keys, whose values may be small, or cold already.
 * So the flush also waits until the load is back at its *limit*, an eighth above the budget.
 *
 * Writers wait only for room that they have taken, and that demotion can give back:
 *
 * - The limit leaves an eighth of the budget above the index and the values under keep_warm.
 * - An excess from before the start, from a lowered budget or from a pause of demotion raises the
 *   limit. The limit then follows the load down.
 * - Nothing waits while demotion pauses, or finds nothing to move.
 * - The wait ends after FLUSH_HOLD_MS_MAX, since the cold disk may be slow, or the next warm value
 *   may lie behind millions of cold keys. The limit stays, so later flushes make up for that.
 */
#include "mover/flush_hold.h"

#include "base/number.h"
#include "mover/demote.h"

#define BATCHES_PER_FLUSH_MIN 4

/* Lets the inherited load follow the present one: down always, and up if the budget has changed or
 * is seen for the first time. */
static void load_follow(struct flush_hold *hold, const struct flush_hold_sizes *sizes)
{
    if (sizes->budget_bytes != hold->budget_bytes || sizes->load_bytes < hold->inherited_bytes) {
        hold->inherited_bytes = sizes->load_bytes;
    }
    hold->budget_bytes = sizes->budget_bytes;
}

static uint64_t load_limit(const struct flush_hold *hold, const struct flush_hold_sizes *sizes)
{
    const uint64_t budget = sizes->budget_bytes;
    const uint64_t staying = sizes->index_bytes + hold->pinned_bytes;
    return number_max(number_max(budget, staying) + budget / MOVER_DEMOTE_URGENT_SHARE,
                      hold->inherited_bytes);
}

bool flush_hold_applies(struct flush_hold *hold, const struct flush_hold_sizes *sizes,
                        uint64_t since_flush_ms)
{
    load_follow(hold, sizes);
    if (hold->batches < BATCHES_PER_FLUSH_MIN) {
        return true;
    }
    return sizes->load_bytes > load_limit(hold, sizes) && since_flush_ms < FLUSH_HOLD_MS_MAX;
}

void flush_hold_flushed(struct flush_hold *hold, const struct flush_hold_sizes *before,
                        uint64_t load_bytes, double pinned_share, bool is_paused)
{
    load_follow(hold, before);
    const uint64_t added_bytes = load_bytes - number_min(load_bytes, before->load_bytes);
    const uint64_t pinned_bytes = (uint64_t)(pinned_share * (double)added_bytes);
    hold->pinned_bytes += pinned_bytes;
    hold->round_pinned_bytes += pinned_bytes;
    hold->batches = 0;
    if (is_paused) {
        hold->inherited_bytes = load_bytes;
    }
}

void flush_hold_pinned_passed(struct flush_hold *hold, uint64_t bytes, bool ends_round)
{
    hold->round_pinned_bytes += bytes;
    if (ends_round) {
        hold->pinned_bytes = hold->round_pinned_bytes;
        hold->round_pinned_bytes = 0;
    }
}
