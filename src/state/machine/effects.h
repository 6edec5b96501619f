/* Collects what an entry changes, while it is applied: see struct state_effects. The engine reports
 * each change of a key. Costs nothing while nobody wants to know. Raft loop. */
#ifndef TIERKV_STATE_MACHINE_EFFECTS_H
#define TIERKV_STATE_MACHINE_EFFECTS_H

#include "state/command/outcome.h"
#include "state/command/outline.h"
#include "state/machine/state.h"

#define EFFECTS_FORMERS_MAX 256

/* Begins as zeros. */
struct effects {
    struct tiers *tiers;
    bool observes; /* The engine reports changes */
    struct state_hooks wanted;
    bool with_expiry;  /* See outcome_add */
    bool needed;       /* The history needs the outcome of the present entry */
    bool is_muted;     /* The present command's changes belong to an import */
    uint32_t command;  /* The present one */
    uint64_t time_ms;  /* Of that command */
    bool is_unordered; /* See state_hooks.key_changed */
    struct outcome outcome;
    struct outline_buffer outline_buffer;
    const struct outline *outline;
    const struct tiers_record **changes;
    size_t n_changes, capacity;
    size_t n_before; /* Changes of earlier commands */
    bool changes_lost;
    const struct tiers_record *formers[EFFECTS_FORMERS_MAX];
    size_t n_formers, formers_bytes;
};

void effects_want(struct effects *effects, struct tiers *tiers, const struct state_hooks *wanted);
void effects_free(struct effects *effects);

void effects_begin(struct effects *effects, struct command_entry_view entry);
/* The next changes are those of this command, from 0. */
static inline void effects_command(struct effects *effects, size_t command, enum command_type type,
                                   uint64_t time_ms)
{
    effects->is_unordered = type == COMMAND_LEASE_END || type == COMMAND_NAMING;
    effects->time_ms = time_ms;
    effects->command = (uint32_t)command;
    effects->n_before = effects->n_changes;
}
/* After a command: its changes get the order in which the history tells them. */
void effects_order(struct effects *effects);
void effects_end(struct effects *effects, uint64_t revision, struct state_effects *ret_effects);
/* Frees what effects_end() has lent out. */
void effects_release(struct effects *effects);

#endif
