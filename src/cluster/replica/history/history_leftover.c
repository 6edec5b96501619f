/* Looks after the files of a history that is turned off. It deletes them all when an erasure (a
 * command to remove old versions of keys from all files) arrives. See history_leftover.h. */
#include "cluster/replica/history/history_leftover.h"

#include "base/container.h"
#include "base/file.h"
#include "base/worker.h"
#include "history/folder.h"
#include "history/number_file.h"
#include "runtime/log.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

struct history_leftover {
    struct worker_job removal;
    struct worker *worker;
    const char *directory;
    bool is_given;
    _Atomic uint64_t erased;
};

static int removal_run(struct worker_job *job)
{
    struct history_leftover *left = container_of(job, struct history_leftover, removal);
    const int error = history_folder_remove(left->directory);
    if (error == 0) {
        log_info("history removed to carry out an erasure", LOG_TEXT("directory", left->directory));
        atomic_store(&left->erased, UINT64_MAX);
    } else {
        log_warning("history not removed: an erasure stays pending until the next start",
                    LOG_TEXT("directory", left->directory), LOG_TEXT("cause", strerror(-error)));
    }
    return error;
}

int history_leftover_open(const char *directory, struct history_leftover **ret_left)
{
    if (file_exists(directory, NULL, 0) == 0) {
        *ret_left = NULL;
        return 0;
    }
    struct history_leftover *left = calloc(1, sizeof(*left));
    if (left == NULL) {
        return -1;
    }
    struct worker *worker = worker_new("history", -1, 1);
    if (worker == NULL) {
        free(left);
        return -1;
    }
    uint64_t erased = 0; /* Stays 0 if number_file_read fails */
    (void)number_file_read(directory, NUMBER_FILE_ERASED, 0, &erased);
    left->removal.run = removal_run;
    left->worker = worker;
    left->directory = directory;
    atomic_init(&left->erased, erased);
    log_info("the history is off, and its files stay: history_remove deletes them",
             LOG_TEXT("directory", directory));
    *ret_left = left;
    return 0;
}

void history_leftover_close(struct history_leftover *left)
{
    if (left != NULL) {
        worker_free(left->worker);
        free(left);
    }
}

void history_leftover_erase(struct history_leftover *left, uint64_t serial)
{
    if (serial > history_leftover_erased(left) && !left->is_given) {
        left->is_given = worker_give(left->worker, &left->removal);
    }
}

uint64_t history_leftover_erased(const struct history_leftover *left)
{
    return left != NULL ? atomic_load(&left->erased) : UINT64_MAX;
}
