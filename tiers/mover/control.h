/* Runs the controller (controller.h) once per time window, and publishes its thresholds for
 * promotion and for admission to the hot tier. Mover thread only. */
#ifndef TIERS_MOVER_CONTROL_H
#define TIERS_MOVER_CONTROL_H

#include "mover/controller.h"

#include <stdint.h>

struct mover;

struct mover_control {
    struct controller_state state;
    uint64_t window_ms; /* Start time of the current window */
    uint64_t told_ms;   /* When threshold changes were last logged */
    unsigned untold;    /* Threshold changes that are not logged yet */
    unsigned promote_heat_told;
    unsigned admit_heat_told;
    /* This and the next two fields: the totals of reads, cold reads and admissions to the hot tier
     * at the start of the window. */
    uint64_t reads_seen;
    uint64_t reads_cold_seen;
    uint64_t admitted_seen;
    bool refusal_told; /* The warning that the kernel refuses io_uring has been logged */
    /* The fields below are atomic, because any thread may read them through mover_placement. */
    _Atomic uint64_t changed_ms; /* When the thresholds last changed */
    /* The controller's reason for the current promotion threshold (enum controller_reason). */
    _Atomic unsigned reason;
    /* The controller's reason for the current admission threshold (enum controller_admission). */
    _Atomic unsigned admission;
    _Atomic uint64_t promote_us_max;
};

void mover_control_open(struct mover *mover);
/* Publishes the thresholds for readers. Steps the controller if a window has passed. */
void mover_control_step(struct mover *mover);

#endif
