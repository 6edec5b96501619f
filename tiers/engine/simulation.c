/* Runs an engine under a virtual clock: see tiers/testing.h. The caller's thread does the work of
 * the engine's background threads, and the reads and writes of cold segments. */
#include "engine/engine.h"

#include "mover/mover.h"
#include "profiler/profiler.h"
#include "uring/uring_model.h"

#include <errno.h>
#include <unistd.h>

#define NS_PER_US 1000

/* A disk model on which only seeks take time, one microsecond each. So its clock counts the seeks.
 */
static struct uring_model disk;

int tiers_simulation_open(const struct tiers_options *options, struct tiers **ret_tiers,
                          char *error_text, size_t error_text_size)
{
    int error = engine_open(options, false, ret_tiers, error_text, error_text_size);
    if (error == 0) {
        warm_sync_skip((*ret_tiers)->warm);
    }
    return error;
}

void tiers_simulation_step(struct tiers *tiers)
{
    profiler_simulate(tiers->profiler);
    mover_simulate(tiers->mover);
}

/* Performs an I/O operation on the calling thread in place of io_uring, and counts its seeks and
 * bytes. Skips syncs. This is the `before` hook of struct uring_faults. */
static bool operation_do(void *context, const struct uring_op *op, uint32_t *length, int *result)
{
    struct tiers_cold_traffic *traffic = context;
    uint64_t before_ns = disk.free_ns;
    ssize_t n = 0;
    traffic->seeks += (uring_model_serve(&disk, 0, op, *length) - before_ns) / NS_PER_US;
    if (op->kind == URING_READ) {
        n = pread(op->fd, op->buffer, *length, (off_t)op->offset);
        traffic->read_bytes += n > 0 ? (uint64_t)n : 0;
    } else if (op->kind == URING_WRITE) {
        n = pwrite(op->fd, op->buffer, *length, (off_t)op->offset);
        traffic->written_bytes += n > 0 ? (uint64_t)n : 0;
    }
    *result = n >= 0 ? (int)n : -errno;
    return true;
}

void tiers_cold_traffic_count(struct tiers_cold_traffic *traffic)
{
    static struct uring_faults hook = {.before = operation_do};
    uring_model_init(&disk, &(struct tiers_disk_model){.seek_us = 1});
    hook.context = traffic;
    uring_faults_set(traffic != NULL ? &hook : NULL);
}
