/* A task is the leader's state for one health check: when the check runs, and how its results
 * change its status.
 *
 * The start times are derived from the check's id and the wall clock. So the checks are spread over
 * their interval, and a new leader keeps the schedule. A check with an empty output has never had a
 * result. It runs at once, and its first result sets the status at once.
 *
 * A success on this node counts directly. A failure counts only if no other voter reaches the
 * service (inquiry.h). The voters are also asked when a run is overdue, so that a leader that
 * cannot reach the service does not delay the verdict by a whole timeout. Scheduled runs continue
 * during an inquiry.
 *
 * The first result, each result that changes the status, and now and then a changed output, is
 * written as a CATALOG_RESULT. Such a write is never forwarded, so a deposed leader writes nothing.
 * If this node cannot carry out a run or a write, the next run tries again.
 *
 * Only the checker's thread may call these functions.
 */
#ifndef TIERKV_CORE_CHECKS_TASK_H
#define TIERKV_CORE_CHECKS_TASK_H

#include "core/checks/inquiry.h"

/* State shared by all tasks. The checker sets the fields from `replica` to `wall_offset_ms`. */
struct task_context {
    struct replica *replica;
    struct inbox *inbox; /* Receives completed writes. The `owner` of such a write is its task. */
    struct runs *runs;
    struct inquiries inquiries;
    uint64_t version; /* replica_status_version() while this node leads; otherwise 0 */
    bool is_crowded;  /* In the last round of task_turn(), a due run found no free slot */
    uint64_t wall_offset_ms;

    size_t n_writes; /* Writes in flight. Each counts against the limit of concurrent runs. */
    /* Earliest time for the next warning that another voter reaches a service which this node
     * cannot. */
    uint64_t next_log_ms;
    uint64_t n_not_logged;
};

struct task;

/* Creates a task, which takes a reference to `check`. Returns NULL if out of memory, or if the
 * check has no valid definition. */
struct task *task_new(struct task_context *context, const struct catalog_item *check);
/* Frees the task. If a write is in flight, freeing is deferred until task_write_returned(). */
void task_drop(struct task *task);
const struct catalog_item *task_check(const struct task *task);
/* Switches the task to a newer version of its check. Returns false if the check was recreated or
 * its definition has changed; it then needs a new task. */
bool task_update(struct task *task, const struct catalog_item *check);

/* Acts on the other voters' answers, which may stop the task's run and free its slot. Call it
 * several times a second. */
void task_judge(struct task *task, uint64_t now_ms);
/* Starts a run if one is due, or asks the voters if the current run is overdue. Call it after
 * task_judge() was called for all tasks. Returns false if a run is due, but no slot is free. */
bool task_turn(struct task *task, uint64_t now_ms);
void task_write_returned(struct task *task, bool is_written);

#endif
