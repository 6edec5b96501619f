/* See checker.h. */
#include "checks/checker.h"

#include "base/address.h"
#include "base/clock.h"
#include "base/metrics.h"
#include "base/networks.h"
#include "checks/probe.h"
#include "checks/report.h"
#include "naming/registry.h"

#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>
#include <xxhash.h>

#define TURN_MS      100 /* Runs begin and time out in turns */
#define IDLE_TURN_MS 200
#define SLOW_MS      1000 /* Of a run; also of its delay, and of a pause of this thread */
#define MEMBERS_MS   500
/* After a refusal, which costs a log entry. */
#define MEMBERS_AGAIN_MS 60000
#define DOWN_MS_MIN      10000
#define DOWN_TIMEOUTS    5
#define EVENTS_MAX       256

/* A check with one definition. It is busy while it runs, and until its result is written. */
struct task {
    const struct naming_item *check; /* NULL: it is gone, and is freed when it is no longer busy */
    struct check_definition definition;
    json_t *texts; /* Of the definition */
    struct check_streak streak;
    struct probe *probe; /* While it runs */
    uint64_t due_ms, began_ms;
    bool is_busy, was_slow, has_written;
};

struct checker {
    struct replica *replica;
    const char *networks;
    size_t runs_max;
    uint64_t down_ms; /* A member that is silent for this time is down */
    pthread_t thread;
    _Atomic bool stops;
    struct inbox *inbox; /* For writes that return */
    int epoll;
    CURLM *transfers;
    uint64_t transfers_ms; /* When libcurl wants to be called */
    uint64_t turned_ms;
    size_t n_busy, n_running;
    struct task *running[CHECKER_RUNS_MAX];
    bool writes_members;

    /* While this node leads */
    uint64_t version; /* Of the replica's status; 0: it does not lead */
    uint64_t stamp;   /* Of the checks that the tasks stand for */
    uint64_t wall_offset_ms, listens_ms, members_ms;
    struct address address; /* For peers */
    char own[sizeof(NETWORKS_LOOPBACK) + NETWORKS_OWN_BYTES];
    struct task **tasks; /* In the order of NAMING_CHECKS */
    size_t n_tasks, next;
};

/* ---- Tasks ---- */

static void task_schedule(const struct checker *checker, struct task *task, uint64_t now_ms)
{
    const struct naming_item *check = task->check;
    const uint64_t interval_ms = task->definition.interval_ms;
    const uint64_t phase = XXH3_64bits_withSeed(check->id, strlen(check->id), check->created) >> 8;
    task->due_ms = now_ms + interval_ms - (now_ms + checker->wall_offset_ms + phase) % interval_ms;
}

static struct task *task_new(const struct checker *checker, const struct naming_item *check)
{
    struct task *task = calloc(1, sizeof(*task));
    if (task == NULL ||
        (task->texts = check_definition_read(check->details, &task->definition)) == NULL) {
        free(task);
        return NULL;
    }
    task->check = naming_item_retain(check);
    task->due_ms = checker->turned_ms;
    if (*check->output != '\0') {
        task_schedule(checker, task, checker->turned_ms);
    }
    return task;
}

static void task_drop(struct task *task)
{
    naming_item_release(task->check);
    task->check = NULL;
    if (!task->is_busy) {
        json_decref(task->texts);
        free(task);
    }
}

static void task_rest(struct checker *checker, struct task *task)
{
    task->is_busy = false;
    checker->n_busy--;
    if (task->check == NULL) {
        task_drop(task);
    } else {
        task_schedule(checker, task, clock_now_ms());
    }
}

static int check_compare(const struct naming_item *a, const struct naming_item *b)
{
    const int order = strcasecmp(a->node, b->node);
    return order != 0 ? order : strcasecmp(a->id, b->id);
}

/* Returns the task of this check, or NULL. Passes over the tasks from *at on, and drops those before it. */
static struct task *task_follow(struct checker *checker, size_t *at,
                                const struct naming_item *check)
{
    while (*at < checker->n_tasks) {
        struct task *task = checker->tasks[*at];
        const struct naming_item *before = task->check;
        const int order = before == check ? 0 : check_compare(before, check);
        if (order > 0) {
            break;
        }
        ++*at;
        if (before == check) {
            return task;
        }
        if (order == 0 && before->created == check->created &&
            strcmp(before->type, check->type) == 0 &&
            strcmp(before->details, check->details) == 0) {
            task->check = naming_item_retain(check);
            naming_item_release(before);
            return task;
        }
        task_drop(task);
    }
    return task_new(checker, check);
}

/* Drops the tasks from `at` on, and takes the new list. */
static void tasks_replace(struct checker *checker, size_t at, struct task **tasks, size_t n)
{
    while (at < checker->n_tasks) {
        task_drop(checker->tasks[at++]);
    }
    free(checker->tasks);
    checker->tasks = tasks;
    checker->n_tasks = n;
}

static void tasks_follow(struct checker *checker)
{
    struct naming_registry *registry = replica_naming(checker->replica);
    const uint64_t stamp = naming_registry_stamp(registry, naming_topic(NAMING_OF_CHECKS, ""));
    if (stamp == checker->stamp) {
        return;
    }
    struct naming_catalog catalog;
    struct naming_cursor cursor;
    size_t n = 0, at = 0;
    naming_registry_read(registry, &catalog);
    naming_seek(&catalog, NAMING_CHECKS, NULL, NULL, &cursor);
    struct task **tasks = malloc((naming_items_max(&catalog) + 1) * sizeof(struct task *));
    if (tasks != NULL) {
        for (const struct naming_item *check; (check = naming_next(&cursor)) != NULL;) {
            tasks[n] =
                (check->flags & NAMING_PROBED) != 0 ? task_follow(checker, &at, check) : NULL;
            n += tasks[n] != NULL;
        }
        tasks_replace(checker, at, tasks, n);
        checker->stamp = stamp;
    }
    naming_catalog_free(&catalog);
}

/* ---- Writes ---- */

/* Frees the operation if it is not taken. `task` is NULL for members. */
static bool write_submit(struct checker *checker, struct replica_operation *operation,
                         struct task *task)
{
    if (operation == NULL) {
        return false;
    }
    operation->reply = checker->inbox;
    operation->owner = task;
    const bool is_taken = replica_submit(checker->replica, operation) == 0;
    if (!is_taken) {
        replica_operation_free(operation);
    }
    return is_taken;
}

static void writes_take(struct checker *checker)
{
    for (struct inbox_item *item = inbox_take(checker->inbox); item != NULL;) {
        struct replica_operation *operation = (struct replica_operation *)item;
        struct task *task = operation->owner;
        item = item->next;
        metrics_add(METRIC_CHECKS_WRITES, operation->status == 0);
        if (task != NULL) {
            task->has_written = task->has_written || operation->status == 0;
            task_rest(checker, task);
        } else {
            checker->writes_members = false;
            checker->members_ms += operation->status == REPLICA_REFUSED ? MEMBERS_AGAIN_MS : 0;
        }
        replica_operation_free(operation);
    }
}

/* True: a write is under way. A check that begins as critical and stays so gets one output, which says why. */
static bool result_write(struct checker *checker, struct task *task, CURLcode code)
{
    char cause[CHECK_OUTPUT_BYTES_MAX + 1], output[sizeof(cause)];
    const struct naming_item *check = task->check;
    const enum naming_status result = probe_result(task->probe, code, cause);
    const enum naming_status status =
        check_streak_add(&task->streak, &task->definition, check->status, result);
    const bool explains = result != NAMING_PASSING && result == status && *check->output == '\0' &&
                          !task->has_written;
    metrics_add(METRIC_CHECKS_PASSING + result, 1);
    if (status == check->status && !explains) {
        return false;
    }
    probe_output(task->probe, cause, output);
    return write_submit(checker, report_result(check, status, output), task);
}

static void members_turn(struct checker *checker)
{
    struct replica_status status;
    struct naming_catalog catalog;
    checker->members_ms = checker->turned_ms + MEMBERS_MS;
    replica_status(checker->replica, &status);
    if (!status.leads || status.version != checker->version) {
        return;
    }
    naming_registry_read(replica_naming(checker->replica), &catalog);
    struct replica_operation *operation = report_members(
        &catalog, &status, checker->turned_ms - checker->listens_ms, checker->down_ms);
    checker->writes_members = write_submit(checker, operation, NULL);
    naming_catalog_free(&catalog);
}

/* ---- Runs ---- */

static void run_end(struct checker *checker, size_t place, CURLcode code)
{
    struct task *task = checker->running[place];
    struct probe *probe = task->probe;
    checker->running[place] = checker->running[--checker->n_running];
    const bool counts = task->check != NULL && code != CURLE_OUT_OF_MEMORY && !probe->is_void &&
                        replica_status_version(checker->replica) == checker->version;
    const bool writes = counts && result_write(checker, task, code);
    curl_multi_remove_handle(checker->transfers, probe->transfer);
    probe_close(probe);
    free(probe);
    task->probe = NULL;
    task->was_slow = clock_now_ms() - task->began_ms >= SLOW_MS;
    if (!writes) {
        task_rest(checker, task);
    }
}

static void run_begin(struct checker *checker, struct task *task)
{
    const struct check_definition *definition = &task->definition;
    const bool is_foreign =
        *definition->member_host != '\0' &&
        !check_rule_is_same_machine(checker->address.host, checker->own, definition->member_host);
    task->probe = malloc(sizeof(*task->probe));
    if (task->probe == NULL) {
        return;
    }
    *task->probe = (struct probe){
        .kind = probe_kind_of(task->check->type),
        .definition = definition,
        .rule = {checker->networks, definition->from, is_foreign ? checker->own : ""}};
    task->is_busy = true;
    task->began_ms = clock_now_ms();
    checker->n_busy++;
    checker->running[checker->n_running++] = task;
    metrics_add(METRIC_CHECKS_LATE, task->began_ms >= task->due_ms + SLOW_MS);
    if (!probe_open(task->probe) ||
        curl_multi_add_handle(checker->transfers, task->probe->transfer) != CURLM_OK) {
        run_end(checker, checker->n_running - 1, CURLE_OUT_OF_MEMORY);
    }
}

/* The next turn begins with the first task that has found no place. */
static void runs_begin(struct checker *checker)
{
    const size_t first = checker->next < checker->n_tasks ? checker->next : 0;
    bool one_waits = false;
    for (size_t i = 0; i < checker->n_tasks; i++) {
        const size_t at = first + i < checker->n_tasks ? first + i : first + i - checker->n_tasks;
        struct task *task = checker->tasks[at];
        if (task->is_busy || task->due_ms > checker->turned_ms) {
            continue;
        }
        if (checker->n_busy < checker->runs_max - (task->was_slow ? checker->runs_max / 4 : 0)) {
            run_begin(checker, task);
        } else if (!one_waits) {
            one_waits = true;
            checker->next = at;
        }
    }
}

/* A run waits for its resolver, so that their number stays bounded, too. A pause of this thread does not count. */
static void runs_time_out(struct checker *checker, uint64_t paused_ms)
{
    for (size_t i = checker->n_running; i-- > 0;) {
        struct task *task = checker->running[i];
        task->began_ms += paused_ms;
        if (!task->probe->is_resolving &&
            (task->check == NULL ||
             checker->turned_ms >= task->began_ms + task->definition.timeout_ms)) {
            run_end(checker, i, CURLE_OPERATION_TIMEDOUT);
        }
    }
}

/* ---- The thread ---- */

static void leading_follow(struct checker *checker)
{
    const uint64_t version =
        replica_is_leader(checker->replica) ? replica_status_version(checker->replica) : 0;
    if (version == checker->version) {
        return;
    }
    struct replica_status status;
    replica_status(checker->replica, &status);
    tasks_replace(checker, 0, NULL, 0);
    checker->version = version;
    checker->stamp = UINT64_MAX;
    checker->wall_offset_ms = clock_wall_ms() - clock_now_ms();
    checker->listens_ms = checker->members_ms = checker->turned_ms;
    (void)address_parse(status.raft_address, &checker->address);
    networks_own(stpcpy(checker->own, NETWORKS_LOOPBACK ","));
}

static void turn(struct checker *checker, uint64_t now_ms)
{
    const uint64_t since_ms = now_ms - checker->turned_ms;
    const uint64_t paused_ms = since_ms > SLOW_MS ? since_ms - SLOW_MS : 0;
    checker->turned_ms = now_ms;
    checker->listens_ms = paused_ms > 0 ? now_ms : checker->listens_ms;
    leading_follow(checker);
    if (checker->version != 0) {
        tasks_follow(checker);
    }
    runs_time_out(checker, paused_ms);
    runs_begin(checker);
    if (checker->version != 0 && now_ms >= checker->members_ms && !checker->writes_members) {
        members_turn(checker);
    }
}

/* If the socket cannot be watched, its run times out. */
static int socket_watch(CURL *transfer, curl_socket_t fd, int what, void *context, void *own)
{
    const struct checker *checker = context;
    struct epoll_event event = {.events = ((what & CURL_POLL_IN) != 0 ? EPOLLIN : 0) |
                                          ((what & CURL_POLL_OUT) != 0 ? EPOLLOUT : 0),
                                .data.fd = fd};
    (void)transfer;
    if (what == CURL_POLL_REMOVE) {
        epoll_ctl(checker->epoll, EPOLL_CTL_DEL, fd, NULL);
    } else if (own != NULL) {
        epoll_ctl(checker->epoll, EPOLL_CTL_MOD, fd, &event);
    } else if (epoll_ctl(checker->epoll, EPOLL_CTL_ADD, fd, &event) == 0) {
        curl_multi_assign(checker->transfers, fd, context); /* It becomes `own` */
    }
    return 0;
}

static int timer_set(CURLM *transfers, long ms, void *context)
{
    (void)transfers;
    ((struct checker *)context)->transfers_ms = ms < 0 ? UINT64_MAX : clock_now_ms() + (uint64_t)ms;
    return 0;
}

static void events_take(struct checker *checker, int wait_ms)
{
    struct epoll_event events[EVENTS_MAX];
    int left;
    const int n = epoll_wait(checker->epoll, events, EVENTS_MAX, wait_ms);
    for (int i = 0; i < n; i++) {
        if (events[i].data.fd == inbox_fd(checker->inbox)) {
            writes_take(checker);
        } else {
            curl_multi_socket_action(checker->transfers, events[i].data.fd, 0, &left);
        }
    }
    if (clock_now_ms() >= checker->transfers_ms) {
        /* libcurl does not set the timer again if it is called a little early. */
        checker->transfers_ms = checker->n_running > 0 ? clock_now_ms() + TURN_MS : UINT64_MAX;
        curl_multi_socket_action(checker->transfers, CURL_SOCKET_TIMEOUT, 0, &left);
    }
    for (const CURLMsg *end; (end = curl_multi_info_read(checker->transfers, &left)) != NULL;) {
        size_t place = 0;
        while (checker->running[place]->probe->transfer != end->easy_handle) {
            place++;
        }
        run_end(checker, place, end->data.result);
    }
}

static void *checker_run(void *context)
{
    struct checker *checker = context;
    pthread_setname_np(pthread_self(), "checks");
    while (!atomic_load(&checker->stops)) {
        const uint64_t now_ms = clock_now_ms();
        const uint64_t turn_ms =
            checker->turned_ms + (checker->n_tasks > 0 ? TURN_MS : IDLE_TURN_MS);
        const uint64_t until_ms = turn_ms < checker->transfers_ms ? turn_ms : checker->transfers_ms;
        events_take(checker, until_ms > now_ms ? (int)(until_ms - now_ms) : 0);
        if (clock_now_ms() >= turn_ms) {
            turn(checker, clock_now_ms());
        }
    }
    tasks_replace(checker, 0, NULL, 0);
    while (checker->n_running > 0) {
        run_end(checker, 0, CURLE_ABORTED_BY_CALLBACK);
    }
    return NULL;
}

struct checker *checker_start(struct replica *replica, const char *networks, size_t runs_max,
                              uint64_t election_timeout_ms)
{
    struct checker *checker = malloc(sizeof(*checker));
    if (checker == NULL || curl_global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK) {
        free(checker);
        return NULL;
    }
    const uint64_t down_ms = DOWN_TIMEOUTS * election_timeout_ms;
    *checker =
        (struct checker){.replica = replica,
                         .networks = networks,
                         .runs_max = runs_max < CHECKER_RUNS_MAX ? runs_max : CHECKER_RUNS_MAX,
                         .down_ms = down_ms > DOWN_MS_MIN ? down_ms : DOWN_MS_MIN,
                         .inbox = inbox_new(),
                         .epoll = epoll_create1(EPOLL_CLOEXEC),
                         .transfers = curl_multi_init(),
                         .transfers_ms = UINT64_MAX,
                         .turned_ms = clock_now_ms()};
    struct epoll_event event = {.events = EPOLLIN,
                                .data.fd = checker->inbox != NULL ? inbox_fd(checker->inbox) : -1};
    curl_multi_setopt(checker->transfers, CURLMOPT_PIPELINING, (long)CURLPIPE_NOTHING);
    curl_multi_setopt(checker->transfers, CURLMOPT_SOCKETFUNCTION, socket_watch);
    curl_multi_setopt(checker->transfers, CURLMOPT_SOCKETDATA, checker);
    curl_multi_setopt(checker->transfers, CURLMOPT_TIMERFUNCTION, timer_set);
    curl_multi_setopt(checker->transfers, CURLMOPT_TIMERDATA, checker);
    if (checker->transfers == NULL ||
        epoll_ctl(checker->epoll, EPOLL_CTL_ADD, event.data.fd, &event) != 0 ||
        pthread_create(&checker->thread, NULL, checker_run, checker) != 0) {
        checker_free(checker);
        return NULL;
    }
    return checker;
}

void checker_stop(struct checker *checker)
{
    if (checker != NULL) {
        atomic_store(&checker->stops, true);
        inbox_wake(checker->inbox);
        pthread_join(checker->thread, NULL);
    }
}

void checker_free(struct checker *checker)
{
    if (checker == NULL) {
        return;
    }
    if (checker->inbox != NULL) {
        writes_take(checker);
    }
    curl_multi_cleanup(checker->transfers);
    inbox_free(checker->inbox);
    if (checker->epoll >= 0) {
        close(checker->epoll);
    }
    free(checker);
}
