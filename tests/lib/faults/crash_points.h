/* Crashes and failures at each durable I/O operation of a process.
 *
 * A point is one operation that changes a file or a name below a root folder: a write, fsync,
 * truncation, hole, creation, rename or deletion. A test first runs its scenario in a child process to
 * count the points. Then it runs the scenario once for each point and fate, and checks what each
 * run left behind. lib/faults/disk_model.h decides what a power cut leaves. Syncs are not carried
 * out: as long as the machine runs, they change nothing visible.
 *
 * If several threads do I/O below the root, the order of the points differs between runs.
 */
#ifndef TIERKV_TESTS_FAULTS_CRASH_POINTS_H
#define TIERKV_TESTS_FAULTS_CRASH_POINTS_H

#include "lib/faults/libc_faults.h"

#include <stdint.h>
#include <stdio.h>

#define CRASH_EXIT_STATUS 77 /* Of a process that its plan has ended */
#define CRASH_POINTS_MAX  4000

enum crash_fate {
    CRASH_NEVER,     /* Only count the points */
    CRASH_BEFORE,    /* Kill the process before the point; all its writes stay */
    CRASH_MIDDLE,    /* The same after half of the sectors of a write, or after another operation */
    CRASH_POWER_ALL, /* Cut the power before the point: lose all that was not synced */
    CRASH_POWER_SOME, /* Cut it right after the point: lose any part of it, chosen by `seed` */
    CRASH_FAIL,       /* The point fails with `error` */
    CRASH_SHORT,      /* Only half of a write is carried out; other operations are not affected */
    /* As if killed right after the point, before anything of it is durable. But the process stays, and with it the
     * model of the disk. Operations fail and do nothing until crash_points_restart() */
    CRASH_RESTART
};

struct crash_plan {
    enum crash_fate fate;
    uint64_t point; /* Counts from 1 */
    uint64_t seed;
    int error;
    bool lasting; /* From the point on all writes and creations fail, as on a full disk */
};

/* Shared by parent and child. */
struct crash_report {
    uint64_t points;
    uint8_t kinds[CRASH_POINTS_MAX + 1]; /* Of each point: enum libc_kind */
    bool reached;                        /* The plan's point was reached */
    enum libc_kind kind;
    char place[160];
    uint64_t durable; /* For the scenario's own use, like the text */
    char text[512];
};

struct crash_report *crash_report_new(void);
void crash_report_free(struct crash_report *report);

/* fork(), for those who fork at each point. Flushes the streams first. */
pid_t crash_fork(void);

/* Call this in the child. From now on it counts the points below `root` and carries out the plan.
 * `root` is an absolute path without links. For `graves` see disk_model.h. All arguments are
 * borrowed. */
void crash_points_arm(const char *root, const char *graves, const struct crash_plan *plan,
                      struct crash_report *report);

/* Lets operations work again after CRASH_RESTART. Other threads must have ended. */
void crash_points_restart(void);

/* Ends the process and loses everything that was not synced. */
[[noreturn]] void crash_points_power_off(void);

/* The hook for layers that do not call the C library; see libc_faults.h. Takes over every operation
 * on files below the root. */
bool crash_points_take(const struct libc_op *op, ssize_t *result);

/* A short story. It runs once to its end, and then the power fails. Then it runs again for each
 * point and each fate that ends a process. */
struct crash_story {
    void *context;
    const char *root; /* As for crash_points_arm() */
    const char *graves;
    uint64_t stride;              /* Try only every n-th point; 0: all */
    uint64_t first;               /* The point to begin with; 0: the first one */
    void (*reset)(void *context); /* Fills the root, which is empty before each run; or NULL */
    bool (*run)(void *context);   /* Runs in a child. Returns false if it failed by itself */
    /* Or NULL. Starts again after a kill, which `run` sees as failures; then the power fails. Is tried twice: with a
     * start alone, and going on to work. Returns false if it failed. */
    bool (*restarts)(void *context, bool works);
    /* Runs in a child after each end. Checks what must always hold, and more if the run was
     * `complete`. */
    bool (*proves)(void *context, bool complete);
};

/* Returns NULL, or a text on the failure that is valid until the next call. *ret_points becomes the
 * number of points. */
const char *crash_story_try(const struct crash_story *story, uint64_t *ret_points);

/* For cmocka: tries a story in a root of its own, and fails unless it holds and has so many points. The variable
 * TIERKV_POINTS_STRIDE sets the stride. */
void crash_story_assert(struct crash_story story, uint64_t points_min);
/* The path of a name in that root. Valid until the next call. */
const char *crash_story_path(const char *name);

/* For the functions of a story: cmocka's assertions do not work in a child. */
#define MUST(condition)                                                                            \
    do {                                                                                           \
        if (!(condition)) {                                                                        \
            fprintf(stderr, "line %d: %s\n", __LINE__, #condition);                                \
            return false;                                                                          \
        }                                                                                          \
    } while (0)

#endif
