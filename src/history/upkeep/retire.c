/* Retires the oldest volumes of a journal (retire.h).
 *
 * The volumes are taken in groups, as large as the memory for their indexes allows:
 * 1. Read each volume's entries. Its index shows neither times, nor authors, nor a delete whose
 *    command has created the key again. Add the deletes to their summary, and the times to the
 *    timeline.
 * 2. Load the group's indexes, and find each version's successors in the journal (successors.h).
 * 3. Copy the versions that are still needed to the version stores (survivors.h).
 * 4. Entries have arrived meanwhile, and may have replaced more of the group's versions. Hand the
 *    group over: if an entry replaces one of its versions from now on, that version is stored as
 *    the applier reports it. Then repeat steps 2 and 3 for the entries before the handover.
 * After the last group, sync the stores, drop the volumes, and delete the replaced versions that
 * only they needed.
 *
 * The handover cannot come earlier, because a store needs each key's versions oldest first.
 *
 * A damaged entry costs its own versions, and a damaged index those of its volume and the earlier
 * ones. The volumes go all the same, and the period is recorded as incomplete.
 */
#include "history/upkeep/retire.h"

#include "base/damage_site.h"
#include "base/number.h"
#include "history/journal/volume_cut.h"
#include "history/step.h"
#include "history/versions/delete_summary.h"
#include "history/versions/survivors.h"
#include "history/versions/timeline.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

#define GROUP_VOLUMES_MAX 16
/* During a retirement the journal may grow by GROWTH_BYTES, plus 1/GROWTH_SHARE of the period's
 * size or limit, whichever is more. */
#define GROWTH_BYTES (16u << 20)
#define GROWTH_SHARE 8
/* A volume is a flood if it has more than FLOOD_BYTES beyond this pace. */
#define FLOOD_BYTES        (4u << 20)
#define FLOOD_BYTES_PER_MS (16u << 10)

enum phase {
    PHASE_CUT,    /* Copy the part of the last volume that stays. Next: SURVEY */
    PHASE_SURVEY, /* Read a volume's entries. Next: SUMMARY */
    /* Add that volume's deletes to their summary. Next: SURVEY, or LOAD at the group's end. */
    PHASE_SUMMARY,
    PHASE_LOAD,   /* Load the group's indexes. Next: FIND */
    PHASE_FIND,   /* Find the successors up to `horizon`. Next: CHOOSE */
    PHASE_CHOOSE, /* Choose the survivors of one volume. Next: SAVE */
    /* Copy them. Next: CHOOSE; at the group's end FIND, or after the handover SURVEY or SYNC. */
    PHASE_SAVE,
    PHASE_SYNC,   /* Make the stores durable. Next: DROP */
    PHASE_DROP,   /* Drop the volumes. Next: EXPIRE */
    PHASE_EXPIRE, /* Delete the replaced versions that have become needless. Next: DONE */
    PHASE_DONE,
};

/* Volumes are given by their positions in the journal. */
struct retirement {
    struct retire_plan plan;
    enum phase phase;
    uint64_t journal_bytes_max;
    struct volume_cut cut;
    bool is_damaged;

    size_t group_max;
    size_t first, end; /* The volumes of the present group */

    size_t n_surveyed;
    uint64_t position; /* The offset of the next entry to survey */
    uint64_t revision; /* The store's revision before that entry */
    struct timeline_run times;
    struct rows deletes;
    struct delete_summary *summary;

    struct successors successors;
    uint64_t horizon; /* The journal's last revision when the search for successors began */
    /* After the group's handover, the horizon of the first search; before it, 0. */
    uint64_t first_horizon;
    struct survivors survivors;
    size_t n_saved; /* The volumes before this one have their survivors copied */
};

static void damage_note(struct retirement *retirement, struct period *period)
{
    retirement->is_damaged = true;
    period->journal.loss_site = damage_site_take();
}

/* ---- Beginning and ending a group ---- */

/* Begins the group at volume `first`, or goes on to the sync if no volume is left. */
static void group_begin(struct retirement *retirement, size_t first)
{
    successors_close(&retirement->successors);
    retirement->first = first;
    retirement->end = number_min(first + retirement->group_max, retirement->plan.n_volumes);
    retirement->first_horizon = 0;
    if (retirement->n_surveyed == first) {
        retirement->survivors.n_named = 0;
    }
    if (first == retirement->end) {
        retirement->phase = PHASE_SYNC;
    } else {
        retirement->phase = retirement->n_surveyed < retirement->end ? PHASE_SURVEY : PHASE_LOAD;
    }
}

static void search_begin(struct retirement *retirement, const struct period *period)
{
    retirement->horizon = period_end(period);
    retirement->n_saved = retirement->first;
    retirement->phase = PHASE_FIND;
}

static void group_hand_over(const struct retirement *retirement, struct period *period)
{
    period->handed_over = number_min(period->journal.volumes[retirement->end - 1].last_revision,
                                     period->retiring_upto);
}

/* Handles a damaged index. The group's other volumes may be sound, so they are tried singly. */
static void group_give_up(struct retirement *retirement, struct period *period)
{
    if (retirement->phase == PHASE_LOAD && retirement->end - retirement->first > 1) {
        retirement->group_max = 1;
        group_begin(retirement, retirement->first);
        return;
    }
    damage_note(retirement, period);
    group_hand_over(retirement, period);
    group_begin(retirement, retirement->end);
}

/* ---- Cutting the last volume ---- */

/* Finishes the draft of a cut, if there is one. That decides where the journal will begin. */
static int cut_step(struct retirement *retirement, struct period *period, uint64_t until_ms)
{
    struct volume_series *journal = &period->journal;
    struct volume_cut *cut = &retirement->cut;
    const size_t n = retirement->plan.n_volumes;
    if (cut->is_open) {
        const int result = volume_cut_step(cut, journal, until_ms);
        if (result == STEP_PAUSED) {
            return result;
        }
        if (result != 0) {
            volume_cut_close(cut); /* The whole volume goes */
        }
    }
    period->retiring_upto =
        cut->is_open ? cut->rest.tree.revision : journal->volumes[n - 1].last_revision;
    retirement->survivors.begin = period->retiring_upto;
    for (size_t i = 0; i < n - cut->is_open; i++) {
        journal->volumes[i].replaced_bytes = 0;
    }
    group_begin(retirement, 0);
    return 0;
}

/* ---- Step 1: scanning the entries for times, deletes, authors and notes ---- */

static int is_name(void *, const struct command_view *command, const struct command_op *op)
{
    return command->type == COMMAND_TXN &&
           (op->type == COMMAND_OP_AUTHOR || op->type == COMMAND_OP_NOTE);
}

/* Collects the next entry's time and deletes, and notes whether it has an author or a note. */
static int entry_survey(struct retirement *retirement, struct period *period)
{
    struct volume_entry_reader *reader = &period->journal.reader;
    const struct volume *volume = &period->journal.volumes[retirement->n_surveyed];
    if (retirement->position == VOLUME_FIRST) {
        retirement->revision = volume->tree.revision;
    }
    int error = volume_entry_load(reader, volume, retirement->position);
    retirement->position = reader->end;
    if (error != 0) {
        return error;
    }
    const struct timeline_stamp stamp = timeline_stamp_read(reader, retirement->revision);
    retirement->revision = stamp.revision;
    if (stamp.revision <= period->retiring_upto && volume->lost == 0) {
        error = timeline_add(period, &retirement->times, stamp, retirement->plan.now_ms);
    }
    if (error != 0 || reader->is_puts) {
        return error;
    }
    if (volume_entry_ops_visit(reader->entry, is_name, NULL) != 0) {
        error = survivors_name(&retirement->survivors, retirement->n_surveyed, reader->position);
        if (error != 0) {
            return error;
        }
    }
    struct outcome_reader outcome = reader->outcome;
    struct outcome_change change;
    int status;
    while ((status = outcome_next(&outcome, &change)) == 0) {
        const struct tree_row row = {
            .key = change.key, .key_len = change.key_len, .revision = change.revision};
        if (change.deleted && rows_add(&retirement->deletes, &row) != 0) {
            return -ENOMEM;
        }
    }
    return status == TIERS_NOT_FOUND ? 0 : DAMAGE_FOUND(-EBADMSG);
}

static void survey_end(struct retirement *retirement)
{
    rows_free(&retirement->deletes);
    retirement->deletes = (struct rows){0};
    retirement->position = VOLUME_FIRST;
    retirement->n_surveyed++;
    retirement->phase = retirement->n_surveyed < retirement->end ? PHASE_SURVEY : PHASE_LOAD;
}

/* A flood of plain puts is not read only for its times, because the history might fall behind. */
static bool needs_survey(const struct volume *volume)
{
    return !volume->is_plain ||
           volume->entries_end <=
               FLOOD_BYTES + (volume->last_ms - volume->first_ms) * FLOOD_BYTES_PER_MS;
}

/* Damage is no error here: the deletes stay unknown, but versions may still be readable. */
static int survey_step(struct retirement *retirement, struct period *period, uint64_t until_ms)
{
    struct volume_series *journal = &period->journal;
    const struct volume *volume = &journal->volumes[retirement->n_surveyed];
    int result = volume_series_file_open(journal, retirement->n_surveyed);
    while (result == 0 && needs_survey(volume) && retirement->position < volume->entries_end) {
        result = entry_survey(retirement, period);
        if (result == 0 && step_is_over(until_ms)) {
            result = STEP_PAUSED;
        }
    }
    volume_series_file_release(journal, retirement->n_surveyed);
    if (result == -EBADMSG) {
        survey_end(retirement);
    } else if (result == 0) {
        retirement->phase = PHASE_SUMMARY;
    } else {
        return result;
    }
    return timeline_store(period, &retirement->times, retirement->plan.now_ms);
}

static int summary_step(struct retirement *retirement, struct period *period, uint64_t until_ms)
{
    const int result = delete_summary_add(period, &period->journal.volumes[retirement->n_surveyed],
                                          &retirement->deletes, &retirement->summary, until_ms);
    if (result == 0) {
        survey_end(retirement);
    }
    return result;
}

/* ---- Steps 2 to 4: saving the versions that are still needed ---- */

static int load_step(struct retirement *retirement, struct period *period, uint64_t until_ms)
{
    const int result = successors_load(&retirement->successors, &period->journal, retirement->first,
                                       retirement->end - retirement->first, until_ms);
    if (result == 0) {
        search_begin(retirement, period);
    }
    return result;
}

static int find_step(struct retirement *retirement, struct period *period, uint64_t until_ms)
{
    const int result =
        successors_find(&retirement->successors, &period->journal, retirement->horizon, until_ms);
    if (result == 0) {
        retirement->phase = PHASE_CHOOSE;
    }
    return result;
}

static int choose_step(struct retirement *retirement, struct period *period, uint64_t)
{
    if (retirement->first_horizon == 0) {
        /* The stores of quiet keys need room for this volume's versions. */
        const int error = period_compaction_allow(period, retirement->plan.now_ms, true);
        if (error != 0) {
            return error;
        }
    }
    retirement->phase = PHASE_SAVE;
    return survivors_choose(&retirement->survivors, &retirement->successors, &period->journal,
                            retirement->n_saved, retirement->first_horizon);
}

static int save_step(struct retirement *retirement, struct period *period, uint64_t until_ms)
{
    const int result =
        survivors_save(&retirement->survivors, &retirement->successors, period, until_ms);
    if (retirement->survivors.is_damaged) {
        retirement->survivors.is_damaged = false;
        damage_note(retirement, period);
    }
    if (result != 0) {
        return result;
    }
    if (++retirement->n_saved < retirement->end) {
        retirement->phase = PHASE_CHOOSE;
        return 0;
    }
    group_hand_over(retirement, period);
    if (retirement->first_horizon == 0 && retirement->horizon < period_end(period)) {
        retirement->first_horizon = retirement->horizon;
        successors_narrow(&retirement->successors);
        search_begin(retirement, period);
    } else {
        group_begin(retirement, retirement->end);
    }
    return 0;
}

/* ---- Dropping the volumes ---- */

static int sync_step(struct retirement *retirement, struct period *period, uint64_t)
{
    int error = 0;
    if (retirement->is_damaged) {
        error = period_mark_incomplete(period, period_end(period));
        if (error != 0) {
            return error;
        }
    }
    error = version_store_sync(&period->replaced, true);
    if (error != 0) {
        return error;
    }
    error = version_store_sync(period->authorship.kept, false);
    if (error != 0) {
        return error;
    }
    retirement->phase = PHASE_DROP;
    return period_sync(period);
}

static int drop_step(struct retirement *retirement, struct period *period, uint64_t)
{
    period->journal.has_lost |= retirement->is_damaged;
    retirement->phase = PHASE_EXPIRE;
    if (retirement->cut.is_open) {
        return volume_cut_commit(&retirement->cut, &period->journal);
    }
    return volume_series_drop_oldest(&period->journal, retirement->plan.n_volumes);
}

static int expire_step(struct retirement *retirement, struct period *period, uint64_t until_ms)
{
    const int result = version_store_expire_step(&period->replaced,
                                                 volume_series_begin(&period->journal), until_ms);
    if (result == 0) {
        retirement->phase = PHASE_DONE;
    }
    return result;
}

/* ---- The whole retirement ---- */

int retire_begin(struct period *period, const struct retire_plan *plan)
{
    struct volume_series *journal = &period->journal;
    assert(period->retirement == NULL && !volume_series_has_leftovers(journal));
    assert(plan->n_volumes > 0 && plan->n_volumes <= journal->n_volumes);
    struct retirement *retirement = malloc(sizeof(*retirement));
    if (retirement == NULL) {
        return -ENOMEM;
    }
    const uint64_t growth_bytes =
        GROWTH_BYTES + number_max(period_bytes(period), journal->options.bytes_max) / GROWTH_SHARE;
    const uint64_t n_fitting = journal->options.memory_bytes / SUCCESSORS_VOLUME_BYTES;
    *retirement =
        (struct retirement){.plan = *plan,
                            .phase = PHASE_CUT,
                            .journal_bytes_max = volume_series_bytes(journal) + growth_bytes,
                            .group_max = number_max(1, number_min(n_fitting, GROUP_VOLUMES_MAX)),
                            .position = VOLUME_FIRST,
                            .survivors.oldest_ms = plan->oldest_ms};
    period->retirement = retirement;
    if (journal->volumes[plan->n_volumes - 1].last_ms >= plan->oldest_ms) {
        volume_cut_begin(&retirement->cut, journal, plan->n_volumes - 1, plan->other_bytes);
    }
    return 0;
}

static int (*const phases[PHASE_DONE])(struct retirement *retirement, struct period *period,
                                       uint64_t until_ms) = {
    [PHASE_CUT] = cut_step,      [PHASE_SURVEY] = survey_step, [PHASE_SUMMARY] = summary_step,
    [PHASE_LOAD] = load_step,    [PHASE_FIND] = find_step,     [PHASE_CHOOSE] = choose_step,
    [PHASE_SAVE] = save_step,    [PHASE_SYNC] = sync_step,     [PHASE_DROP] = drop_step,
    [PHASE_EXPIRE] = expire_step};

int retire_step(struct period *period, uint64_t until_ms)
{
    struct retirement *retirement = period->retirement;
    const bool reads_indexes = retirement->phase == PHASE_LOAD || retirement->phase == PHASE_FIND;
    assert(retirement->phase != PHASE_DONE);
    const int result = phases[retirement->phase](retirement, period, until_ms);
    if (result == -EBADMSG && reads_indexes) {
        group_give_up(retirement, period);
        return 0;
    }
    if (result < 0 || retirement->phase == PHASE_DONE) {
        retire_abandon(period);
    }
    return result < 0 ? result : 0;
}

void retire_abandon(struct period *period)
{
    struct retirement *retirement = period->retirement;
    if (retirement == NULL) {
        return;
    }
    volume_cut_close(&retirement->cut);
    delete_summary_abandon(retirement->summary);
    rows_free(&retirement->deletes);
    successors_close(&retirement->successors);
    survivors_close(&retirement->survivors);
    free(retirement);
    period->retirement = NULL;
    period->retiring_upto = period->handed_over = 0;
}

bool retire_is_outrun(const struct period *period)
{
    return period->retirement != NULL &&
           volume_series_bytes(&period->journal) > period->retirement->journal_bytes_max;
}
