/* The observers: callbacks through which the engine's user learns of changes. They run on the
 * applier, inside the call that changes a key. */
#ifndef TIERS_OBSERVERS_H
#define TIERS_OBSERVERS_H

#include "tiers/tiers.h"

struct engine_current;

/* Call this before the record `by` replaces the version `current` of a user key. */
void observers_tell_replaced(struct tiers *tiers, const struct tiers_record *by,
                             const struct engine_current *current);
/* Call this after `record` has become the current version of its key. `old` was before it. */
void observers_tell_changed(struct tiers *tiers, const struct tiers_record *record,
                            const struct engine_current *old);

#endif
