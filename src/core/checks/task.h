/* One check while this node leads: when it runs, and what follows from its results.
 *
 * It runs on a beat that its id and the wall clock fix, so the checks are spread over their interval, and a new
 * leader keeps their times. A check without an output has had no result: it runs at once, and that result counts
 * at once.
 *
 * A success of this node counts by itself. A failure counts only if no other voter reaches the service (inquiry.h).
 * The voters are also asked while a run is overdue, so that nobody waits for the timeout of a blind leader. The beat goes on during an
 * inquiry.
 *
 * A result that changes the status, or is the first, becomes a NAMING_RESULT. That is never forwarded, so a deposed
 * leader writes nothing. If a run or a write fails on this node, the next run makes up for it. The checker's thread. */
#ifndef TIERKV_CORE_CHECKS_TASK_H
#define TIERKV_CORE_CHECKS_TASK_H

#include "core/checks/inquiry.h"

/* What all tasks share. The checker sets the members up to `wall_offset_ms`. */
struct task_context {
    struct replica *replica;
    struct inbox *inbox; /* For writes that return. Their owner is the task */
    struct runs *runs;
    struct inquiries inquiries;
    uint64_t version; /* Of the replica's status; 0: this node does not lead */
    bool is_crowded;  /* In the last turn a run has found no place */
    uint64_t wall_offset_ms;

    size_t n_writes;      /* Under way. Each takes the place of a run */
    uint64_t next_log_ms; /* Of the line that says that this node is overruled */
    uint64_t n_not_logged;
};

struct task;

/* Retains the check. NULL: out of memory, or it has no definition. */
struct task *task_new(struct task_context *context, const struct naming_item *check);
/* Frees the task, at the latest when its write has returned. */
void task_drop(struct task *task);
const struct naming_item *task_check(const struct task *task);
/* Takes a later state of its check. False: that has another definition, and needs a new task. */
bool task_update(struct task *task, const struct naming_item *check);

/* Several times a second: acts on what the voters have answered. That may free a place. */
void task_judge(struct task *task, uint64_t now_ms);
/* After that, for all tasks. False: a run is due, and has found no place. */
bool task_turn(struct task *task, uint64_t now_ms);
void task_write_returned(struct task *task, bool is_written);

#endif
