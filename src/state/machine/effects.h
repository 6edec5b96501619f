/* Collects the changes of user keys while a log entry is applied: see struct state_effects.
 * Watchers get a list of the changed records. The history gets the entry's *outcome*: an encoded
 * record of which keys changed, with their revisions and metadata.
 *
 * The engine reports each changed key through a callback, which is installed only if struct
 * state_hooks asks for changes. Runs on the Raft loop.
 */
#ifndef TIERKV_STATE_MACHINE_EFFECTS_H
#define TIERKV_STATE_MACHINE_EFFECTS_H

#include "state/command/outcome.h"
#include "state/command/outline.h"
#include "state/machine/state.h"

#define EFFECTS_FORMERS_MAX 256

/* The changes collected for the current entry. Initialise it with zeros. */
struct effects {
    struct tiers *tiers;
    bool observes; /* The callback for changed keys is installed in the engine */
    struct state_hooks wanted;
    bool with_expiry; /* Outcomes include the expiry times of keys: see outcome_add */
    /* The current log entry alone does not show which keys it changes, so the history needs its
     * outcome. */
    bool needed;
    /* Changes are not collected, because keys are being imported from another store. */
    bool is_muted;
    uint32_t command; /* Index of the current command in its entry */
    uint64_t time_ms; /* Time of the current command, by the cluster's clock */
    /* The current command changes keys without naming them, as the end of a lease does. */
    bool is_unordered;
    struct outcome outcome;
    struct outline_buffer outline_buffer;
    const struct outline *outline;
    const struct tiers_record **changes;
    size_t n_changes, capacity;
    size_t n_before; /* Number of `changes` made by earlier commands of the entry */
    bool changes_lost;
    const struct tiers_record *formers[EFFECTS_FORMERS_MAX];
    size_t n_formers, formers_bytes;
};

void effects_want(struct effects *effects, struct tiers *tiers, const struct state_hooks *wanted);
void effects_free(struct effects *effects);

void effects_begin(struct effects *effects, struct command_entry_view entry);
/* Attributes the following changes to the command with index `command` in the entry. */
static inline void effects_command(struct effects *effects, size_t command, enum command_type type,
                                   uint64_t time_ms)
{
    effects->is_unordered =
        type == COMMAND_LEASE_END || type == COMMAND_CATALOG || type == COMMAND_CLUSTER_RESET;
    effects->time_ms = time_ms;
    effects->command = (uint32_t)command;
    effects->n_before = effects->n_changes;
}
/* Sorts the changes of the last command by key if is_unordered is set, because the history reports
 * them in that order. Call it after each command. */
void effects_order(struct effects *effects);
void effects_end(struct effects *effects, uint64_t revision, struct state_effects *ret_effects);
/* Releases the records and buffers that the result of effects_end() points to. */
void effects_release(struct effects *effects);

#endif
