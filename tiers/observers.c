/* Sets and calls the observers of changes. See observers.h. */
#include "observers.h"

#include "engine.h"
#include "kept_versions.h"
#include "tiers/lists.h"

/* ---- Calling ---- */

/* Gives the version `current` to the observer of tiers/packed.h. Returns false if that is not
 * wanted, or if the version is not at hand in compressed form. */
static bool notify_packed(struct tiers *tiers, const struct tiers_record *by,
                          const struct engine_current *current)
{
    if (!engine_wants_packed(tiers)) {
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
    tiers->replaced.call_packed(tiers->replaced.context, by, packed);
    tiers_packed_release(made);
    return true;
}

void observers_tell_replaced(struct tiers *tiers, const struct tiers_record *by,
                             const struct engine_current *current)
{
    const uint64_t revision = current->meta.mod_revision;
    const bool is_wanted = revision - 1 < tiers->replaced.revision_max;
    if (is_wanted) {
        tiers->kept->by = by;
        tiers->kept->replaced = current;
        if (notify_packed(tiers, by, current)) {
            return;
        }
    }
    const struct tiers_record *old = NULL;
    if (current->item != NULL && (is_wanted || tiers->wants_formers)) {
        old = engine_short_record(tiers->apply_read, tiers_record_key(by), by->key_len,
                                  current->item);
    }
    const struct tiers_record *record = old != NULL ? old : current->record;
    if (is_wanted) {
        struct tiers_position durable;
        tiers_position_durable(tiers, &durable);
        tiers->replaced.call(tiers->replaced.context, by, revision, record,
                             revision <= durable.revision);
    }
    if (record != NULL && tiers->former != NULL) {
        tiers->former(tiers->former_context, record);
    }
    if (old != NULL) {
        tiers_record_release(old);
    }
}

void observers_tell_changed(struct tiers *tiers, const struct tiers_record *record,
                            const struct engine_current *old)
{
    if (tiers->changed != NULL) {
        tiers->replacing = old;
        tiers->changed(tiers->changed_context, record);
    }
    if (tiers->key_changed != NULL && record->space == TIERS_SPACE_USER) {
        tiers->key_changed(tiers->key_changed_context, tiers_record_key(record), record->key_len);
    }
    if (tiers->sized != NULL && record->space == TIERS_SPACE_USER) {
        tiers->sized(tiers->sized_context, tiers_record_key(record), record->key_len,
                     old->exists ? old->value_len : TIERS_ABSENT,
                     record->tombstone ? TIERS_ABSENT : record->value_len);
    }
}

/* ---- Setting ---- */

void tiers_apply_observe(struct tiers *tiers,
                         void (*changed)(void *context, const struct tiers_record *record),
                         void *context)
{
    tiers->changed = changed;
    tiers->changed_context = context;
}

void tiers_apply_observe_former(struct tiers *tiers,
                                void (*former)(void *context, const struct tiers_record *record),
                                void *context)
{
    tiers->former = former;
    tiers->former_context = context;
}

void tiers_apply_want_formers(struct tiers *tiers, bool are_wanted)
{
    tiers->wants_formers = are_wanted;
}

bool tiers_apply_former(const struct tiers *tiers, struct tiers_former *ret_former)
{
    const struct engine_current *old = tiers->replacing;
    *ret_former = (struct tiers_former){old->meta, old->claims, old->value_len};
    return old->exists;
}

void tiers_apply_observe_replaced(struct tiers *tiers, uint64_t revision_max,
                                  tiers_replaced replaced, void *context)
{
    tiers->replaced.revision_max = revision_max;
    tiers->replaced.call = replaced;
    tiers->replaced.context = context;
}

void tiers_apply_observe_packed(struct tiers *tiers, tiers_replaced_packed replaced)
{
    tiers->replaced.call_packed = replaced;
}

void tiers_apply_observe_sizes(struct tiers *tiers, tiers_resized resized, void *context)
{
    tiers->sized = resized;
    tiers->sized_context = context;
}

void tiers_observe_keys(struct tiers *tiers,
                        void (*changed)(void *context, const void *key, size_t key_len),
                        void *context)
{
    pthread_mutex_lock(&tiers->apply_mutex);
    tiers->key_changed = changed;
    tiers->key_changed_context = context;
    pthread_mutex_unlock(&tiers->apply_mutex);
}
