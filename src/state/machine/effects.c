/* Collects the changes of user keys while a log entry is applied. Watchers get a list of the
 * changed records. The history gets the entry's *outcome*: an encoded record of which keys changed,
 * with their revisions and metadata. */
#include "state/machine/effects.h"

#include "base/array.h"
#include "base/key.h"
#include "tiers/repair.h"
#include "tiers/replaced.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

/* An outcome buffer above this size is freed after its entry, so that one large delete does not
 * hold memory for ever. */
#define OUTCOME_KEPT_BYTES_MAX (1u << 20)
#define FORMERS_BYTES_MAX      (256u << 10)

static void change_keep(struct effects *effects, const struct tiers_record *record)
{
    if (!array_reserve(&effects->changes, &effects->capacity, effects->n_changes + 1)) {
        effects->changes_lost = true;
        return;
    }
    tiers_record_retain(record);
    effects->changes[effects->n_changes++] = record;
}

/* Engine callback for each changed key. Adds the change to the outcome, adds it to the list of
 * changes, and calls the key_changed hook. Each of the three happens only if effects->wanted asks
 * for it. */
static void changed(void *context, const struct tiers_record *record)
{
    struct effects *effects = context;
    if (record->space != TIERS_SPACE_USER || effects->is_muted) {
        return;
    }
    if (tiers_record_is_hidden(record)) {
        effects->changes_lost = true;
        return;
    }
    /* Detect a put over a key whose previous version is unreadable because of disk damage. The
     * engine gives such a key version 2 and a new create revision. The replaced version can then be
     * found only in the history of earlier versions, so mark the list of changes as incomplete. */
    const struct tiers_meta *meta = tiers_record_meta(record);
    effects->changes_lost |= meta->version == 2 && meta->create_revision == meta->mod_revision &&
                             !tiers_apply_former(effects->tiers, &(struct tiers_former){0});
    if (effects->needed) {
        outcome_add(&effects->outcome, effects->command, record, effects->with_expiry);
    } else if (effects->wanted.outcomes) {
        outcome_add_put(&effects->outcome, tiers_record_meta(record), tiers_record_claims(record));
    }
    if (effects->wanted.changes) {
        change_keep(effects, record);
    }
    if (effects->wanted.key_changed != NULL) {
        effects->wanted.key_changed(effects->wanted.context, record, effects->time_ms,
                                    effects->is_unordered);
    }
}

/* Engine callback for the old version of a key that a change replaces. Passes it to the
 * key_replaced hook, and retains it in `formers`, up to EFFECTS_FORMERS_MAX records and
 * FORMERS_BYTES_MAX bytes. */
static void former_keep(void *context, const struct tiers_record *record)
{
    struct effects *effects = context;
    if (effects->is_muted) {
        return;
    }
    if (effects->wanted.key_replaced != NULL) {
        effects->wanted.key_replaced(effects->wanted.context, record);
    }
    if (effects->wanted.formers && effects->n_formers < EFFECTS_FORMERS_MAX &&
        effects->formers_bytes + record->charge <= FORMERS_BYTES_MAX) {
        tiers_record_retain(record);
        effects->formers[effects->n_formers++] = record;
        effects->formers_bytes += record->charge;
    }
}

static void changes_release(struct effects *effects)
{
    for (size_t i = 0; i < effects->n_changes; i++) {
        tiers_record_release(effects->changes[i]);
    }
    for (size_t i = 0; i < effects->n_formers; i++) {
        tiers_record_release(effects->formers[i]);
    }
    effects->n_changes = effects->n_formers = effects->formers_bytes = 0;
    effects->changes_lost = false;
}

static bool observes_formers(const struct state_hooks *wanted)
{
    return wanted->formers || wanted->key_replaced != NULL;
}

void effects_want(struct effects *effects, struct tiers *tiers, const struct state_hooks *wanted)
{
    effects->tiers = tiers;
    effects->wanted = *wanted;
    tiers_apply_observe_former(tiers, observes_formers(wanted) ? former_keep : NULL, effects);
}

void effects_free(struct effects *effects)
{
    if (effects->observes) {
        tiers_apply_observe(effects->tiers, NULL, NULL);
    }
    if (observes_formers(&effects->wanted)) {
        tiers_apply_observe_former(effects->tiers, NULL, NULL);
    }
    changes_release(effects);
    free(effects->changes);
    free(effects->outline_buffer.bytes);
    free(effects->outcome.bytes);
}

void effects_release(struct effects *effects)
{
    changes_release(effects);
    if (effects->outcome.capacity > OUTCOME_KEPT_BYTES_MAX) {
        free(effects->outcome.bytes);
        effects->outcome = (struct outcome){0};
    }
}

void effects_begin(struct effects *effects, struct command_entry_view entry)
{
    effects_release(effects);
    effects->needed = false;
    if (effects->wanted.outcomes) {
        effects->outline = outline_make(&effects->outline_buffer, entry);
        effects->needed =
            effects->outline != NULL ? effects->outline->needs_outcome : outcome_is_needed(entry);
        outcome_begin(&effects->outcome);
    }
    bool observe =
        effects->wanted.outcomes || effects->wanted.changes || effects->wanted.key_changed != NULL;
    if (observe != effects->observes) {
        effects->observes = observe;
        tiers_apply_observe(effects->tiers, observe ? changed : NULL, effects);
    }
}

static int records_compare(const void *a, const void *b)
{
    const struct tiers_record *x = *(const struct tiers_record *const *)a;
    const struct tiers_record *y = *(const struct tiers_record *const *)b;
    return key_compare(tiers_record_key(x), x->key_len, tiers_record_key(y), y->key_len);
}

void effects_order(struct effects *effects)
{
    assert(effects->n_before <= effects->n_changes);
    size_t n = effects->n_changes - effects->n_before;
    if (n > 1 && effects->is_unordered) {
        qsort(effects->changes + effects->n_before, n, sizeof(*effects->changes), records_compare);
    }
}

void effects_end(struct effects *effects, uint64_t revision, struct state_effects *ret_effects)
{
    *ret_effects = (struct state_effects){.revision = revision,
                                          .changes = effects->changes,
                                          .n_changes = effects->n_changes,
                                          .changes_lost = effects->changes_lost,
                                          .formers = effects->formers,
                                          .n_formers = effects->n_formers};
    if (effects->wanted.outcomes) {
        ret_effects->outline = effects->outline;
        ret_effects->outcome_needed = effects->needed;
        ret_effects->outcome =
            outcome_end(&effects->outcome, revision) ? effects->outcome.bytes : NULL;
        ret_effects->outcome_bytes = effects->outcome.n;
    }
}
