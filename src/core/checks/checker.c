/* The thread that runs health checks (interface in checker.h). A "task" is the leader's state for
 * one check of the service catalog. A "run" is one execution of a check.
 *
 * The thread waits for network events, for operations that return from the replica, and for the
 * leader's requests to run a check. Several times a second it also does one pass of periodic work,
 * called a turn:
 *
 * - If this node's leadership has changed, drop all tasks.
 * - On the leader, keep one task for each check that the server itself executes.
 * - End the runs that have timed out, and start the runs that are due.
 * - Ask the other voters about the checks that fail on this node.
 * - On the leader, record in the catalog which members are down.
 */
#include "core/checks/checker.h"

#include "base/clock.h"
#include "base/container.h"
#include "base/thread.h"
#include "core/checks/notes.h"
#include "core/checks/report.h"
#include "core/checks/task.h"
#include "runtime/metrics.h"
#include "state/catalog/registry.h"

#include <poll.h>
#include <stdlib.h>
#include <string.h>

#define TURN_MS      100 /* Time between two turns. Checks start and time out during a turn. */
#define IDLE_TURN_MS 200
#define PAUSE_MS     1000 /* A longer time between two turns means that this thread was stalled. */
#define MEMBERS_MS   500
/* Retry delay after the write that records a member as up or down was refused. The delay is long
 * because even a refused write takes an entry in the Raft log. */
#define MEMBERS_AGAIN_MS 60000
#define DOWN_MS_MIN      10000
#define DOWN_TIMEOUTS    5

struct checker {
    struct task_context shared;
    struct witness witness;
    uint64_t down_ms; /* A member that is silent for this time is down */
    struct thread thread;
    uint64_t turned_ms;
    uint64_t notes_ms; /* The earliest time of the next report_notes() */
    bool writes_members;

    /* The fields below are used only while this node leads. */
    /* The catalog's stamp when `tasks` was built. The stamp is a number that changes when the
     * catalog's checks change. */
    uint64_t stamp;
    uint64_t members_ms;
    /* Sorted like the catalog's index CATALOG_CHECKS: by node, then by check id. */
    struct task **tasks;
    size_t n_tasks, next;
};

/* ---- Keeping one task for each check, and advancing the tasks ---- */

static int check_compare(const struct catalog_item *a, const struct catalog_item *b)
{
    const int order = strcasecmp(a->node, b->node);
    return order != 0 ? order : strcasecmp(a->id, b->id);
}

/* Returns the existing task of `check`, or a new one; NULL if none can be created. Advances *at
 * through the old, sorted task list, and drops the tasks that it skips, whose checks are gone or
 * redefined. */
static struct task *find_or_create_task(struct checker *checker, size_t *at,
                                        const struct catalog_item *check)
{
    while (*at < checker->n_tasks) {
        struct task *task = checker->tasks[*at];
        const int order = task_check(task) == check ? 0 : check_compare(task_check(task), check);
        if (order > 0) {
            break;
        }
        ++*at;
        if (order == 0 && task_update(task, check)) {
            return task;
        }
        task_drop(task);
    }
    return task_new(&checker->shared, check);
}

/* Drops the old tasks from index `at` on, and takes ownership of the new list `tasks`. */
static void tasks_replace(struct checker *checker, size_t at, struct task **tasks, size_t n)
{
    while (at < checker->n_tasks) {
        task_drop(checker->tasks[at++]);
    }
    free(checker->tasks);
    checker->tasks = tasks;
    checker->n_tasks = n;
}

/* Rebuilds the task list if the catalog's checks have changed. If the list cannot be allocated, the
 * next turn tries again. */
static void sync_tasks_with_catalog(struct checker *checker)
{
    struct catalog_registry *registry = replica_catalog(checker->shared.replica);
    const uint64_t stamp = catalog_registry_stamp(registry, catalog_topic(CATALOG_OF_CHECKS, ""));
    if (stamp == checker->stamp) {
        return;
    }
    struct catalog catalog;
    struct catalog_cursor cursor;
    size_t n = 0, at = 0;
    catalog_registry_read(registry, &catalog);
    catalog_seek(&catalog, CATALOG_CHECKS, NULL, NULL, &cursor);
    struct task **tasks = malloc((catalog_items_max(&catalog) + 1) * sizeof(struct task *));
    if (tasks != NULL) {
        for (const struct catalog_item *check; (check = catalog_next(&cursor)) != NULL;) {
            if ((check->flags & CATALOG_PROBED) == 0) {
                continue;
            }
            tasks[n] = find_or_create_task(checker, &at, check);
            n += tasks[n] != NULL;
        }
        tasks_replace(checker, at, tasks, n);
        checker->stamp = stamp;
    }
    catalog_free(&catalog);
}

/* Lets each task evaluate its results, and start a run if one is due. For fairness, the next turn
 * begins with the first task that found no free slot for its run. */
static void tasks_turn(struct checker *checker)
{
    const size_t first = checker->next < checker->n_tasks ? checker->next : 0;
    const uint64_t now_ms = clock_now_ms();
    bool one_waits = false;
    for (size_t i = 0; i < checker->n_tasks; i++) {
        task_judge(checker->tasks[i], now_ms);
    }
    for (size_t i = 0; i < checker->n_tasks; i++) {
        const size_t at = first + i < checker->n_tasks ? first + i : first + i - checker->n_tasks;
        if (!task_turn(checker->tasks[at], now_ms) && !one_waits) {
            one_waits = true;
            checker->next = at;
        }
    }
    checker->shared.is_crowded = one_waits;
}

/* ---- Writes, member health and leadership ---- */

/* Handles and frees the operations that the replica has completed. */
static void operations_take(struct checker *checker)
{
    for (struct inbox_item *item = inbox_take(checker->shared.inbox); item != NULL;) {
        struct replica_operation *operation = container_of(item, struct replica_operation, item);
        item = item->next;
        metrics_add(METRIC_CHECKS_WRITES,
                    operation->type == REPLICA_WRITE && operation->status == 0);
        if (operation->type == REPLICA_ASK) {
            inquiries_take(&checker->shared.inquiries, operation);
        } else if (operation->owner != NULL) {
            task_write_returned(operation->owner, operation->status == 0);
        } else if (!operation->forward) { /* Only notes are forwarded */
            checker->writes_members = false;
            checker->members_ms += operation->status == REPLICA_REFUSED ? MEMBERS_AGAIN_MS : 0;
        }
        replica_operation_free(operation);
    }
}

static void members_turn(struct checker *checker)
{
    struct replica *replica = checker->shared.replica;
    struct replica_status status;
    struct catalog catalog;
    checker->members_ms = checker->turned_ms + MEMBERS_MS;
    replica_status(replica, &status);
    if (!status.leads || status.version != checker->shared.version) {
        return;
    }
    catalog_registry_read(replica_catalog(replica), &catalog);
    struct replica_operation *operation =
        report_members(&catalog, &status, checker->turned_ms - checker->shared.inquiries.listens_ms,
                       checker->down_ms);
    checker->writes_members = report_submit(replica, operation, checker->shared.inbox, NULL);
    catalog_free(&catalog);
}

/* Resets the checker's state if this node's leadership has changed. */
static void handle_leadership_change(struct checker *checker)
{
    struct task_context *shared = &checker->shared;
    const uint64_t version =
        replica_is_leader(shared->replica) ? replica_status_version(shared->replica) : 0;
    if (version == shared->version) {
        return;
    }
    struct replica_status status;
    replica_status(shared->replica, &status);
    tasks_replace(checker, 0, NULL, 0);
    witness_clear(&checker->witness);
    shared->version = version;
    shared->wall_offset_ms = clock_wall_ms() - clock_now_ms();
    checker->stamp = UINT64_MAX;
    checker->members_ms = shared->inquiries.listens_ms = checker->turned_ms;
    runs_locate(shared->runs, status.raft_address);
}

/* ---- Starting, running and stopping the thread ---- */

static void turn(struct checker *checker, uint64_t now_ms)
{
    struct task_context *shared = &checker->shared;
    const uint64_t since_ms = now_ms - checker->turned_ms;
    const uint64_t paused_ms = since_ms > PAUSE_MS ? since_ms - PAUSE_MS : 0;
    checker->turned_ms = shared->inquiries.now_ms = now_ms;
    if (paused_ms > 0) {
        shared->inquiries.listens_ms = now_ms;
    }
    handle_leadership_change(checker);
    if (shared->version != 0) {
        sync_tasks_with_catalog(checker);
    }
    runs_turn(shared->runs, paused_ms);
    tasks_turn(checker);
    inquiries_turn(&shared->inquiries, runs_host(shared->runs));
    if (shared->version != 0 && now_ms >= checker->members_ms && !checker->writes_members) {
        members_turn(checker);
    }
    if (now_ms >= checker->notes_ms && report_notes(shared->replica, shared->inbox)) {
        checker->notes_ms = now_ms + NOTES_PAUSE_MS;
    }
}

static void events_take(struct checker *checker, uint64_t turn_ms)
{
    const struct task_context *shared = &checker->shared;
    struct pollfd fds[] = {
        {.fd = inbox_fd(shared->inbox), .events = POLLIN},
        {.fd = inbox_fd(replica_check_questions(shared->replica)), .events = POLLIN},
        {.fd = runs_fd(shared->runs), .events = POLLIN}};
    const uint64_t now_ms = clock_now_ms(), runs_ms = runs_due_ms(shared->runs);
    const uint64_t until_ms = turn_ms < runs_ms ? turn_ms : runs_ms;
    poll(fds, 3, until_ms > now_ms ? (int)(until_ms - now_ms) : 0);
    if (fds[0].revents != 0) {
        operations_take(checker);
    }
    runs_work(shared->runs);
    if (fds[1].revents != 0) {
        witness_answer(&checker->witness);
    }
    witness_work(&checker->witness);
}

static void checker_run(void *context)
{
    struct checker *checker = context;
    while (!checker->thread.stopping) {
        const bool is_idle = checker->n_tasks == 0 && runs_are_idle(checker->shared.runs);
        const uint64_t turn_ms = checker->turned_ms + (is_idle ? IDLE_TURN_MS : TURN_MS);
        events_take(checker, turn_ms);
        if (clock_now_ms() >= turn_ms) {
            turn(checker, clock_now_ms());
        }
    }
    tasks_replace(checker, 0, NULL, 0);
    witness_clear(&checker->witness);
}

struct checker *checker_start(struct replica *replica, const char *networks, size_t runs_max,
                              uint64_t election_timeout_ms)
{
    struct checker *checker = malloc(sizeof(*checker));
    if (checker == NULL) {
        return NULL;
    }
    const uint64_t down_ms = DOWN_TIMEOUTS * election_timeout_ms;
    struct runs *runs = runs_new(networks, runs_max);
    *checker = (struct checker){.shared = {.replica = replica, .inbox = inbox_new(), .runs = runs},
                                .witness = {.replica = replica, .runs = runs},
                                .down_ms = down_ms > DOWN_MS_MIN ? down_ms : DOWN_MS_MIN,
                                .turned_ms = clock_now_ms()};
    checker->shared.inquiries.replica = replica;
    checker->shared.inquiries.inbox = checker->shared.inbox;
    if (runs == NULL || checker->shared.inbox == NULL ||
        thread_start(&checker->thread, "checks", checker_run, checker) != 0) {
        checker_free(checker);
        return NULL;
    }
    return checker;
}

void checker_stop(struct checker *checker)
{
    if (checker != NULL) {
        thread_ask_to_stop(&checker->thread);
        inbox_wake(checker->shared.inbox);
        thread_join(&checker->thread);
    }
}

void checker_free(struct checker *checker)
{
    if (checker == NULL) {
        return;
    }
    if (checker->shared.inbox != NULL) {
        operations_take(checker);
    }
    runs_free(checker->shared.runs);
    inbox_free(checker->shared.inbox);
    free(checker);
}
