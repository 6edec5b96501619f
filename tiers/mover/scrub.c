/* Scrubbing: reads all cold segments again and again, slowly. So damage is found while other nodes
 * still have intact copies. It alternates with the scrubber of the warm tier's file
 * (mover/scrub_warm.c), and the two share one rate limit. Runs on the mover thread.
 *
 * A *pass* goes over all segments by ascending id, and verifies every record's checksum. The first
 * pass after startup begins at a pseudo-random segment. One step reads a megabyte. Steps run when
 * nothing else is due, or after many steps of other work. A pass begins scrub_interval_ms after the
 * start of the previous pass.
 *
 * Failures: damage is counted and reported once per segment and pass. The segment is added to the
 * table of damaged segments, so that compaction saves its intact records. The scrubber continues
 * with the next segment.
 */
#include "mover/private.h"

/* Bytes read in one step. */
#define STEP_BYTES (1u << 20)

void mover_scrub_open(struct mover *mover)
{
    struct mover_scrub *scrub = &mover->scrub;
    const struct tiers_options *options = &mover->tiers->options;
    uint64_t now_ms = engine_now_ms(mover->tiers);
    rate_init(&scrub->rate, options->scrub_bytes_per_second_max, RATE_SAVED_MS, now_ms);
    scrub->pass_ms = now_ms;
    /* Begin the first pass at a pseudo-random segment. Otherwise a node that restarts often would
     * never verify the last segments. */
    uint64_t segments = cold_segments(mover->tiers->cold);
    uint64_t skip = segments == 0 ? 0 : now_ms * 0x9e3779b97f4a7c15u % segments;
    while (skip-- > 0) {
        scrub->segment = cold_segment_after(mover->tiers->cold, scrub->segment);
    }
    scrub->first = scrub->segment;
}

void mover_scrub_close(struct mover *mover)
{
    mover_scan_close(mover, mover->scrub.scan);
}

/* Moves to the next segment of the pass, wrapping around once. Returns false if the pass is
 * complete. */
static bool segment_next(struct mover *mover)
{
    struct mover_scrub *scrub = &mover->scrub;
    struct cold *cold = mover->tiers->cold;
    uint64_t id = cold_segment_durable_after(cold, scrub->segment);
    if (id == 0 && !scrub->wrapped) {
        scrub->wrapped = true;
        id = cold_segment_durable_after(cold, 0);
    }
    if (id == 0 || (scrub->wrapped && id > scrub->first)) {
        return false;
    }
    scrub->segment = id;
    return true;
}

void mover_scrub_pay(struct mover *mover, uint64_t bytes)
{
    rate_pay(&mover->scrub.rate, bytes);
}

uint64_t mover_scrub_next_ms(const struct mover *mover, uint64_t pass_ms)
{
    uint64_t next_ms = pass_ms + mover->tiers->options.scrub_interval_ms;
    uint64_t now_ms = engine_now_ms(mover->tiers);
    return next_ms > now_ms ? next_ms : now_ms;
}

static void cold_pass_end(struct mover *mover)
{
    struct mover_scrub *scrub = &mover->scrub;
    scrub->pass_ms = mover_scrub_next_ms(mover, scrub->pass_ms);
    scrub->segment = 0;
    scrub->first = 0;
    scrub->wrapped = false;
}

static void segment_scrub_end(struct mover *mover, int status)
{
    struct tiers *tiers = mover->tiers;
    uint64_t id = mover->scrub.segment;
    if (status == TIERS_NOT_FOUND) {
        engine_count(&tiers->counters.scrubbed_segments, 1);
    } else if (status != TIERS_STALE && status != TIERS_NO_MEMORY && status != TIERS_STOPPED) {
        engine_count(&tiers->counters.scrub_damages, 1);
        engine_event(tiers, TIERS_EVENT_ERROR, "segment_damaged", "the scrubber found: %s",
                     cold_error_text(tiers->cold));
        damaged_segment_note(mover, id, DAMAGED_SEGMENT_UNTRIED);
        mover_compact_soon(mover);
    }
    mover_scan_close(mover, mover->scrub.scan);
    mover->scrub.scan = NULL;
}

/* Verifies about STEP_BYTES of the open segment. Closes the segment at its end, or on an error. */
static void segment_scrub(struct mover *mover)
{
    struct mover_scrub *scrub = &mover->scrub;
    uint64_t before = cold_scan_bytes_read(scrub->scan);
    uint64_t bytes = 0;
    int status = 0;
    mover_cold_enter(mover);
    while (status == 0 && bytes < STEP_BYTES) {
        struct cold_item item;
        status = cold_scan_next(scrub->scan, &item);
        bytes = cold_scan_bytes_read(scrub->scan) - before;
    }
    mover_cold_leave(mover);
    mover_scrub_pay(mover, bytes);
    engine_count(&mover->tiers->counters.scrubbed_bytes, bytes);
    if (status != 0) {
        segment_scrub_end(mover, status);
    }
}

static bool cold_scrub_step(struct mover *mover, uint64_t now_ms)
{
    struct mover_scrub *scrub = &mover->scrub;
    if (now_ms < scrub->pass_ms || atomic_load(&cold_health_of(mover->tiers->cold)->suspended)) {
        return false;
    }
    if (scrub->scan == NULL) {
        if (!segment_next(mover)) {
            cold_pass_end(mover);
            return false;
        }
        int status = mover_scan_open(mover, scrub->segment, &scrub->scan);
        if (status != 0) {
            segment_scrub_end(mover, status);
            return true;
        }
    }
    segment_scrub(mover);
    return true;
}

uint64_t mover_scrub_wait_ms(struct mover *mover, uint64_t now_ms)
{
    return rate_wait_ms(&mover->scrub.rate, now_ms);
}

bool mover_scrub_step(struct mover *mover)
{
    struct mover_scrub *scrub = &mover->scrub;
    uint64_t now_ms = engine_now_ms(mover->tiers);
    if (mover->tiers->options.scrub_interval_ms == 0 || rate_wait_ms(&scrub->rate, now_ms) > 0) {
        return false;
    }
    scrub->warm_turn = !scrub->warm_turn;
    if (scrub->warm_turn) {
        return mover_scrub_warm_step(mover) || cold_scrub_step(mover, now_ms);
    }
    return cold_scrub_step(mover, now_ms) || mover_scrub_warm_step(mover);
}
