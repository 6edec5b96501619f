/* See crash_points.h. Ends a short story at each of its points. */
#include "lib/faults/crash_points.h"
#include "lib/random.h"
#include "lib/temp_folder.h"
#include "lib/test.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

/* A story that restarts begins at the fourth of them, to stay quick. Any other ends before the restarts. */
static const struct end {
    enum crash_fate fate;
    uint64_t seed; /* Of a restart: whether it goes on to work */
    const char *words;
} ends[] = {{CRASH_BEFORE, 0, "killed before"},
            {CRASH_POWER_SOME, 4, "power lost (seed 4) during"},
            {CRASH_POWER_SOME, 3, "power lost (seed 3) during"},
            {CRASH_POWER_SOME, 2, "power lost (seed 2) during"},
            {CRASH_POWER_SOME, 1, "power lost (seed 1) during"},
            {CRASH_POWER_ALL, 0, "power lost before"},
            {CRASH_MIDDLE, 0, "killed in the middle of"},
            {CRASH_RESTART, 0, "power lost after a start that followed a kill at"},
            {CRASH_RESTART, 1, "power lost after work that followed a kill at"}};

static int wait_for(pid_t child)
{
    int status = 0;
    if (child < 0 || waitpid(child, &status, 0) != child) {
        perror("fork");
        exit(2);
    }
    return WIFEXITED(status) ? WEXITSTATUS(status) : 256 + WTERMSIG(status);
}

static void folder_empty(const char *path)
{
    if (access(path, F_OK) == 0) {
        temp_folder_remove(path);
    }
    if (mkdir(path, 0700) != 0) {
        perror(path);
        exit(2);
    }
}

/* Returns true if the run ended as planned and left a good state. */
static bool holds(const struct crash_story *story, const struct crash_plan *plan,
                  struct crash_report *report)
{
    memset(report, 0, sizeof(*report));
    folder_empty(story->root);
    folder_empty(story->graves);
    if (story->reset != NULL) {
        story->reset(story->context);
    }
    pid_t child = crash_fork();
    if (child == 0) {
        crash_points_arm(story->root, story->graves, plan, report);
        bool good = story->run(story->context);
        if (plan->fate == CRASH_RESTART && report->reached) {
            crash_points_restart();
            good = story->restarts(story->context, plan->seed != 0);
        }
        if (!good) {
            _exit(1);
        }
        crash_points_power_off();
    }
    if (wait_for(child) != CRASH_EXIT_STATUS) {
        return false;
    }
    child = crash_fork();
    if (child == 0) {
        _exit(story->proves(story->context, plan->fate == CRASH_NEVER) ? 0 : 1);
    }
    return wait_for(child) == 0;
}

const char *crash_story_try(const struct crash_story *story, uint64_t *ret_points)
{
    static char text[256];
    struct crash_report *report = crash_report_new();
    struct crash_plan plan = {.fate = CRASH_NEVER};
    const char *words = "power lost after the last";
    bool good = holds(story, &plan, report);
    uint64_t points = report->points;
    uint64_t stride = story->stride > 0 ? story->stride : 1;
    for (uint64_t point = story->first > 0 ? story->first : 1; good && point <= points;
         point += stride) {
        for (size_t i = story->restarts != NULL ? 3 : 0; good && i < sizeof(ends) / sizeof(ends[0]);
             i++) {
            plan = (struct crash_plan){.fate = ends[i].fate, .point = point, .seed = ends[i].seed};
            words = ends[i].words;
            good = (plan.fate == CRASH_RESTART && story->restarts == NULL) ||
                   holds(story, &plan, report);
        }
    }
    snprintf(text, sizeof(text), "%s point %llu (%s)", words, (unsigned long long)plan.point,
             report->place);
    crash_report_free(report);
    *ret_points = points;
    return good ? NULL : text;
}

static char folder[PATH_MAX];

const char *crash_story_path(const char *name)
{
    static char path[2 * PATH_MAX];
    snprintf(path, sizeof(path), "%s/root/%s", folder, name);
    return path;
}

void crash_story_assert(struct crash_story story, uint64_t points_min)
{
    char made[TEMP_FOLDER_PATH_BYTES], root[PATH_MAX + 8], graves[PATH_MAX + 8];
    uint64_t points = 0;
    /* Syncs are modelled, so that memory does as well as a disk and is faster. */
    if (access("/dev/shm", W_OK) == 0) {
        setenv("TMPDIR", "/dev/shm", 0);
    }
    temp_folder_make(made);
    assert_non_null(realpath(made, folder));
    snprintf(root, sizeof(root), "%s/root", folder);
    snprintf(graves, sizeof(graves), "%s/graves", folder);
    story.root = root;
    story.graves = graves;
    story.stride = environment_number("TIERKV_POINTS_STRIDE", 1);
    story.first = 1 + random_seed() % story.stride; /* So that many runs try all */
    const char *found = crash_story_try(&story, &points);
    temp_folder_remove(folder);
    if (found != NULL) {
        fail_msg("%s", found);
    }
    print_message("%llu points\n", (unsigned long long)points);
    assert_true(points >= points_min);
}
