/* The observers: callbacks through which the engine's user learns of changes. They run on the
 * applier, inside the call that changes a key. */
#ifndef TIERS_ENGINE_OBSERVERS_H
#define TIERS_ENGINE_OBSERVERS_H

#include "tiers/packed.h"
#include "tiers/replaced.h"
#include "tiers/sizes.h"
#include "tiers/tiers.h"

struct engine_current;

/* The events, in the order in which one change reports them. Each has at most one observer. Its
 * setter's comment is the contract. */
enum observer_event {
    OBSERVER_PACKED,   /* tiers_apply_observe_packed; uses the context of OBSERVER_REPLACED */
    OBSERVER_REPLACED, /* tiers_apply_observe_replaced */
    OBSERVER_FORMER,   /* tiers_apply_observe_former */
    OBSERVER_CHANGED,  /* tiers_apply_observe; the only event for keys outside the user's space */
    OBSERVER_KEY,      /* tiers_observe_keys */
    OBSERVER_RESIZED,  /* tiers_apply_observe_sizes */
    OBSERVER_EVENTS
};

/* The event decides which member is valid. NULL: nobody observes the event. */
union observer_call {
    tiers_replaced_packed packed;
    tiers_replaced replaced;
    void (*record)(void *context, const struct tiers_record *record);
    void (*key)(void *context, const void *key, size_t key_len);
    tiers_resized resized;
};

struct observers {
    struct observer {
        union observer_call call;
        void *context;
    } of[OBSERVER_EVENTS];
    uint64_t replaced_revision_max; /* Later versions are not reported as packed or replaced */
    /* If the previous version of a changed key is not in memory, but is short and in the warm tier,
     * read it from there for OBSERVER_FORMER. */
    bool wants_formers;
    /* The version being replaced during OBSERVER_CHANGED; tiers_apply_former returns it. */
    const struct engine_current *replacing;
};

/* Whether replaced versions should stay compressed. They do not if an observer needs their plain
 * values anyway. */
static inline bool observers_want_packed(const struct observers *observers)
{
    return observers->of[OBSERVER_PACKED].call.packed != NULL && !observers->wants_formers;
}

/* Call this before the record `by` replaces the version `current` of a user key. Fails like
 * tiers_record_open. */
[[nodiscard]] int observers_tell_replaced(struct tiers *tiers, const struct tiers_record *by,
                                          const struct engine_current *current);
/* Call this after `record` has become the current version of its key. `old` was before it. */
void observers_tell_changed(struct tiers *tiers, const struct tiers_record *record,
                            const struct engine_current *old);

#endif
