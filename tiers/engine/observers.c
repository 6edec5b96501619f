/* Sets and calls the observers of changes. See observers.h. */
#include "engine/observers.h"

#include "engine/engine.h"
#include "kept/kept_versions.h"
#include "tiers/lists.h"

/* ---- Calling ---- */

static bool is_durable(struct tiers *tiers, uint64_t revision)
{
    pthread_mutex_lock(&tiers->position_mutex);
    const uint64_t durable = tiers->durable.revision;
    pthread_mutex_unlock(&tiers->position_mutex);
    return revision <= durable;
}

/* Gives the version `current` to the observer of tiers/packed.h. Returns false if that is not
 * wanted, or if the version is not at hand in compressed form. */
static bool notify_packed(struct tiers *tiers, const struct tiers_record *by,
                          const struct engine_current *current)
{
    const struct observers *observers = &tiers->observers;
    if (!observers_want_packed(observers)) {
        return false;
    }
    const struct tiers_packed *made = NULL;
    if (current->item != NULL) {
        made = engine_short_packed(tiers->apply_read, current->item);
    }
    const struct tiers_packed *packed = made != NULL ? made : current->packed;
    if (packed == NULL) {
        return false;
    }
    observers->of[OBSERVER_PACKED].call.packed(observers->of[OBSERVER_REPLACED].context, by,
                                               packed);
    tiers_packed_release(made);
    return true;
}

/* Whether the observer of replaced versions must get the plain value of a packed record. It may store
 * the dictionary, and one that is no longer shared may contain pieces of erased values. */
static bool needs_opening(const struct tiers *tiers, const struct tiers_record *record)
{
    return record != NULL && record->is_packed &&
           record_frame(record)->dictionary != tiers_shared_dictionary(tiers->sharing.shared);
}

int observers_tell_replaced(struct tiers *tiers, const struct tiers_record *by,
                            const struct engine_current *current)
{
    const struct observers *observers = &tiers->observers;
    const struct observer *replaced = &observers->of[OBSERVER_REPLACED];
    const struct observer *former = &observers->of[OBSERVER_FORMER];
    const uint64_t revision = current->meta.mod_revision;
    const bool is_wanted = revision - 1 < observers->replaced_revision_max;
    if (is_wanted) {
        tiers->kept->by = by;
        tiers->kept->replaced = current;
        if (notify_packed(tiers, by, current)) {
            return 0;
        }
    }
    const struct tiers_record *old = NULL;
    if (current->item != NULL && (is_wanted || observers->wants_formers)) {
        old = engine_short_record(tiers->apply_read, tiers_record_key(by), by->key_len,
                                  current->item);
    } else if (is_wanted && needs_opening(tiers, current->record)) {
        const int error = tiers_record_open(current->record, &old);
        if (error) {
            return error;
        }
    }
    const struct tiers_record *record = old != NULL ? old : current->record;
    if (is_wanted) {
        replaced->call.replaced(replaced->context, by, revision, record,
                                is_durable(tiers, revision));
    }
    if (record != NULL && former->call.record != NULL) {
        former->call.record(former->context, record);
    }
    if (old != NULL) {
        tiers_record_release(old);
    }
    return 0;
}

void observers_tell_changed(struct tiers *tiers, const struct tiers_record *record,
                            const struct engine_current *old)
{
    const struct observer *changed = &tiers->observers.of[OBSERVER_CHANGED];
    const struct observer *key = &tiers->observers.of[OBSERVER_KEY];
    const struct observer *resized = &tiers->observers.of[OBSERVER_RESIZED];
    if (changed->call.record != NULL) {
        tiers->observers.replacing = old;
        changed->call.record(changed->context, record);
    }
    if (record->space != TIERS_SPACE_USER) {
        return;
    }
    if (key->call.key != NULL) {
        key->call.key(key->context, tiers_record_key(record), record->key_len);
    }
    if (resized->call.resized != NULL) {
        resized->call.resized(resized->context, tiers_record_key(record), record->key_len,
                              old->exists ? old->value_len : TIERS_ABSENT,
                              record->tombstone ? TIERS_ABSENT : record->value_len);
    }
}

bool tiers_apply_former(const struct tiers *tiers, struct tiers_former *ret_former)
{
    const struct engine_current *old = tiers->observers.replacing;
    *ret_former = (struct tiers_former){old->meta, old->claims, old->value_len};
    return old->exists;
}

/* ---- Setting: each event has a public name, which checks the type of its callback ---- */

static void observer_set(struct tiers *tiers, enum observer_event event, union observer_call call,
                         void *context)
{
    tiers->observers.of[event] = (struct observer){.call = call, .context = context};
}

void tiers_apply_observe_packed(struct tiers *tiers, tiers_replaced_packed replaced)
{
    observer_set(tiers, OBSERVER_PACKED, (union observer_call){.packed = replaced}, NULL);
}

void tiers_apply_observe_replaced(struct tiers *tiers, uint64_t revision_max,
                                  tiers_replaced replaced, void *context)
{
    tiers->observers.replaced_revision_max = revision_max;
    observer_set(tiers, OBSERVER_REPLACED, (union observer_call){.replaced = replaced}, context);
}

void tiers_apply_observe_former(struct tiers *tiers,
                                void (*former)(void *context, const struct tiers_record *record),
                                void *context)
{
    observer_set(tiers, OBSERVER_FORMER, (union observer_call){.record = former}, context);
}

void tiers_apply_want_formers(struct tiers *tiers, bool are_wanted)
{
    tiers->observers.wants_formers = are_wanted;
}

void tiers_apply_observe(struct tiers *tiers,
                         void (*changed)(void *context, const struct tiers_record *record),
                         void *context)
{
    observer_set(tiers, OBSERVER_CHANGED, (union observer_call){.record = changed}, context);
}

/* Only this setter may be called on another thread than the applier. */
void tiers_observe_keys(struct tiers *tiers,
                        void (*changed)(void *context, const void *key, size_t key_len),
                        void *context)
{
    pthread_mutex_lock(&tiers->apply_mutex);
    observer_set(tiers, OBSERVER_KEY, (union observer_call){.key = changed}, context);
    pthread_mutex_unlock(&tiers->apply_mutex);
}

void tiers_apply_observe_sizes(struct tiers *tiers, tiers_resized resized, void *context)
{
    observer_set(tiers, OBSERVER_RESIZED, (union observer_call){.resized = resized}, context);
}
