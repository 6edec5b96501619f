/* Walks through the index, and ranks the warm values (see survey.h). Cold reads pay for the walk,
 * so it costs nothing while no value waits for promotion. */
#include "mover/survey.h"

#include "base/number.h"
#include "fetcher/keep_warm.h"
#include "mover/private.h"

#include <string.h>

#define KEYS_PER_COLD_READ 8
/* A step visits this many keys: enough to be worth a snapshot, and too few to delay other work. */
#define STEP_KEYS_MIN 256
#define STEP_KEYS_MAX 4096

static void survey_restart(struct mover_survey *survey)
{
    survey->key_len = 0;
    survey->histogram = (struct controller_histogram){0};
}

/* Visits the next key. Returns TIERS_NOT_FOUND after the last one. */
static int key_visit(struct tiers *tiers, struct mover_survey *survey, struct warm_read *read)
{
    const void *after = survey->key_len > 0 ? survey->key : NULL, *key = NULL;
    size_t key_len = 0;
    struct warm_item item;
    const int error =
        warm_next_readable(read, TIERS_SPACE_USER, after, survey->key_len, &key, &key_len, &item);

    if (error != 0) {
        return error;
    }
    memcpy(survey->key, key, key_len);
    survey->key_len = key_len;
    if (!item.cold && warm_stored_len(&item) >= WARM_MOVABLE_BYTES_MIN &&
        !keep_warm_covers(tiers->keep_warm, key, key_len)) {
        const uint64_t key_hash = record_key_hash(TIERS_SPACE_USER, key, key_len);
        controller_histogram_add(&survey->histogram,
                                 placer_rank(tiers, key_hash, key, key_len, &item),
                                 warm_item_bytes(tiers->warm, key_len, &item));
    }
    return 0;
}

static int keys_visit(struct tiers *tiers, struct mover_survey *survey, uint64_t n)
{
    struct warm_read *read = NULL;
    int error = warm_snapshot_open(tiers->warm, &read);
    for (uint64_t i = 0; i < n && error == 0; i++) {
        error = key_visit(tiers, survey, read);
    }
    warm_read_close(read);
    return error;
}

void mover_survey_step(struct mover *mover, uint64_t cold_reads)
{
    struct mover_survey *survey = &mover->placer.survey;
    struct controller_state *state = &mover->control.state;
    const uint64_t demoted_keys = mover->tiers->counters.demoted_keys;

    if (demoted_keys != survey->demoted_keys_seen || state->cut_heat == 0 ||
        cold_reads < survey->cold_reads_seen) {
        survey->demoted_keys_seen = demoted_keys;
        survey->cold_reads_seen = cold_reads;
        survey_restart(survey);
        return;
    }
    const uint64_t n = (cold_reads - survey->cold_reads_seen) * KEYS_PER_COLD_READ;
    if (n < STEP_KEYS_MIN) {
        return;
    }
    survey->cold_reads_seen = cold_reads;
    const int error = keys_visit(mover->tiers, survey, number_min(n, STEP_KEYS_MAX));
    if (error == TIERS_NOT_FOUND && controller_cut_review(state, &survey->histogram)) {
        mover->hand.histogram = survey->histogram;
    }
    if (error != 0) {
        survey_restart(survey);
    }
}
