/* Schedules the scrubber that verifies the warm tier's file (warm/lmdb/scrub.h), a few pages per step.
 * Runs on the mover thread.
 *
 * A pass begins scrub_interval_ms after the start of the previous pass. The first pass begins at
 * once if the file was too large to be checked at opening. It also does so if the program repairs
 * values, because the check at opening reads no values.
 *
 * Failures:
 *
 * - Damage in the file's structure may hide keys, and writes may spread it. So the engine stops,
 *   and names the page.
 * - With tiers_options.repairs, the engine tolerates a damaged block or item.
 * - A damaged value is listed for repair. The pass pauses while many values wait for repair.
 * - A failed read is retried for some seconds. If it still fails, the engine stops, and reports a
 *   read error instead of damage.
 */
#include "base/damage_site.h"
#include "base/number.h"
#include "mover/private.h"
#include "repair/damage.h"
#include "warm/lmdb/scrub.h"

/* Bytes read in one step, page by page. */
#define STEP_BYTES (256u << 10)
/* If other code reports damage in the index, an extra pass starts early. This is the first pause
 * between such extra passes. It doubles each time, because readers report the same damage again and
 * again. */
#define HURRY_PAUSE_MS      1000
#define HURRY_PAUSE_MS_MAX  600000
#define READ_RETRIES        5
#define READ_RETRY_PAUSE_MS 1000

void mover_scrub_warm_open(struct mover *mover)
{
    const struct tiers *tiers = mover->tiers;
    const bool may_rest = warm_checked(tiers->warm) && !tiers->options.repairs;
    mover->scrub_warm.pass_ms =
        engine_now_ms(tiers) + (may_rest ? tiers->options.scrub_interval_ms : 0);
}

void mover_scrub_warm_close(struct mover *mover)
{
    warm_scrub_close(mover->scrub_warm.pass);
    mover->scrub_warm.pass = NULL;
}

static void warm_pass_end(struct mover *mover)
{
    mover->scrub_warm.pass_ms = mover_scrub_next_ms(mover, mover->scrub_warm.pass_ms);
    mover->scrub_warm.hurry_ms = engine_now_ms(mover->tiers) + mover->scrub_warm.hurry_pause_ms;
    engine_count(&mover->tiers->counters.warm_scrubs, 1);
    mover_scrub_warm_close(mover);
}

static void pages_tell(struct mover *mover, const struct warm_scrub_piece *pages)
{
    struct tiers *tiers = mover->tiers;
    mover_scrub_pay(mover, pages->bytes_read);
    engine_count(&tiers->counters.warm_scrubbed_bytes, pages->bytes_read);
    if (pages->dictionaries_damaged) {
        engine_count(&tiers->counters.checksum_errors, 1);
        engine_event(tiers, TIERS_EVENT_WARNING, "warm_dictionaries_damaged",
                     "the stored dictionaries of the warm tier fail their check; they are written "
                     "again from memory");
    }
    if (pages->index_damaged) {
        engine_count(&tiers->counters.checksum_errors, 1);
        engine_event(tiers, TIERS_EVENT_ERROR, "warm_index_damaged", "%s",
                     warm_scrub_error_text(mover->scrub_warm.pass));
    }
    if (pages->index_damaged && !tiers_index_is_damaged(tiers)) {
        damage_index_note(tiers);
    }
    const uint64_t n_live = pages->values_damaged - pages->values_hidden;
    if (n_live > 0) {
        engine_count(&tiers->counters.checksum_errors, n_live);
        engine_event(tiers, TIERS_EVENT_ERROR, "warm_value_damaged",
                     "the scrubber found %llu values in the warm tier that fail their check, the "
                     "first one of revision %llu",
                     (unsigned long long)n_live, (unsigned long long)pages->damaged_revision);
    }
}

static void value_found(void *context, enum tiers_space space, const void *key, size_t key_len,
                        const struct warm_item *item)
{
    damage_note(context, space, key, key_len, item);
}

static void hidden_found(void *context, const struct tiers_hidden *hidden)
{
    damage_hidden_note(((struct tiers *)context)->damage, hidden);
}

static void step_fail(struct mover *mover, int error, const char *what)
{
    struct tiers *tiers = mover->tiers;
    struct mover_scrub_warm *scrub = &mover->scrub_warm;
    if (error == TIERS_IO && scrub->read_errors++ < READ_RETRIES) {
        scrub->retry_ms = engine_now_ms(tiers) + READ_RETRY_PAUSE_MS;
        engine_event(tiers, TIERS_EVENT_WARNING, "warm_read_failed", "%s; it will try again", what);
        return;
    }
    if (error == TIERS_IO) {
        tiers->cause = TIERS_FOUND_READ_ERROR;
    }
    engine_fail(tiers, error, what);
}

bool mover_scrub_warm_step(struct mover *mover)
{
    struct tiers *tiers = mover->tiers;
    struct mover_scrub_warm *scrub = &mover->scrub_warm;
    /* Start a pass early if other code has reported damage in the index. Only the scrubber can tell
     * whether the engine can tolerate that damage, and which keys it makes unreadable. */
    if (scrub->pass == NULL && tiers->options.repairs && engine_now_ms(tiers) >= scrub->hurry_ms &&
        scrub->findings_seen != damage_index_findings(tiers->damage)) {
        scrub->findings_seen = damage_index_findings(tiers->damage);
        scrub->hurry_pause_ms =
            number_min(2 * scrub->hurry_pause_ms + HURRY_PAUSE_MS, HURRY_PAUSE_MS_MAX);
        scrub->pass_ms = engine_now_ms(tiers);
    }
    if (engine_now_ms(tiers) < number_max(scrub->pass_ms, scrub->retry_ms) ||
        damage_pending(tiers->damage) >= DAMAGE_PENDING_MANY) {
        return false;
    }
    int error = 0;
    if (scrub->pass == NULL) {
        error = warm_scrub_open(tiers->warm, &scrub->pass);
    }
    if (error == TIERS_NO_MEMORY) {
        return false;
    }
    if (error) {
        step_fail(mover, error, "the scrubber cannot open the warm tier's file");
        return false;
    }
    struct warm_scrub_piece pages;
    warm_scrub_observe(scrub->pass, value_found, tiers);
    if (tiers->options.repairs) {
        warm_scrub_tolerate(scrub->pass, hidden_found);
    }
    error = warm_scrub_step(scrub->pass, STEP_BYTES, &pages);
    /* Clear this thread's note of which check has found damage, so that later log messages do not
     * append it. The scrubber's error text says that already. */
    damage_site_clear();
    pages_tell(mover, &pages);
    if (error == TIERS_NO_MEMORY) {
        return false;
    }
    if (error != 0 && error != TIERS_NOT_FOUND) {
        step_fail(mover, error, warm_scrub_error_text(scrub->pass));
        return false;
    }
    scrub->read_errors = 0;
    if (error == TIERS_NOT_FOUND) {
        warm_pass_end(mover);
    }
    return true;
}
