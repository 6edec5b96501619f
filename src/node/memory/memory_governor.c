/* The memory governor (memory_governor.h). In each round it:
 *
 * 1. measures the process, and sets the hot tier's cap and the limit of sockets (hot_cap.h);
 * 2. once a second, measures the allocator's waste, and begins a pass of compaction if it stays large;
 * 3. continues that pass for a few milliseconds;
 * 4. sleeps, for less time the closer the process is to its limit.
 *
 * Without /proc it cannot measure the process, and only compacts. With an allocator that does not
 * name its sparse slabs, it only caps.
 */
#include "node/memory/memory_governor.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/number.h"
#include "base/thread.h"
#include "node/memory/allocator.h"
#include "runtime/log.h"
#include "runtime/metrics_system.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

/* The governor measures again before the process can use up its room at this rate. */
#define GROWTH_BYTES_PER_MS (1u << 20)
#define PAUSE_MS_MIN        20
#define PAUSE_MS_MAX        250
#define WASTE_MEASURE_MS    1000

/* A pass begins when the waste that can be won back exceeds 1/WASTE_DIVISOR of the hot tier's
 * budget, and WASTE_BYTES_MIN. */
#define WASTE_DIVISOR   16
#define WASTE_BYTES_MIN (4u << 20)
/* The waste must last this long. Each flush frees its records at once, and the next writes fill
 * these gaps without any help. */
#define WASTE_LASTING_MS 5000
/* Compaction works for this time in each round, and so takes at most a third of a core. */
#define COMPACT_US 10000
/* Waste that a pass could not win back is tried again after this time. */
#define COMPACT_AGAIN_MS 60000

/* A lack of memory is reported after it has been costly for this time. */
#define COSTLY_MS 10000

/* The kernel's memory for each thread: its stack there, and its task structure. */
#define THREAD_KERNEL_BYTES (32u << 10)

/* A sanitizer multiplies the memory of the process, so that it says nothing about the hot tier. */
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define IS_SANITIZED true
#elif defined(__has_feature)
#define IS_SANITIZED (__has_feature(address_sanitizer) || __has_feature(thread_sanitizer))
#else
#define IS_SANITIZED false
#endif

struct memory_governor {
    struct memory_governor_options options;
    struct thread thread;
    struct hot_cap cap;
    struct metrics_memory figures;
    uint64_t cheap_ms; /* The last time at which a lack of memory was not costly */
    uint64_t waste_due_ms;
    uint64_t waste_low_ms; /* The last time at which there was too little waste for a pass */

    bool can_compact, is_compacting;
    struct tiers_hot_compaction compaction;
    /* The waste that the last pass could not win back, and until when it is left alone. */
    uint64_t stuck_bytes, stuck_until_ms;
};

/* ---- Measuring the process ---- */

/* Returns the number after `name` in the text of /proc/self/status, or 0. */
static uint64_t status_number(const char *status, const char *name)
{
    const char *line = strstr(status, name);

    return line != NULL ? strtoull(line + strlen(name), NULL, 10) : 0;
}

/* Returns the memory of the process that no file backs, with its page tables and the kernel's part
 * of its threads. Returns 0 if that is unknown. */
static uint64_t process_bytes(void)
{
    char status[8192];

    if (IS_SANITIZED || file_load(AT_FDCWD, "/proc/self/status", status, sizeof(status)) <= 0) {
        return 0;
    }
    const uint64_t kib = status_number(status, "\nRssAnon:") + status_number(status, "\nVmSwap:") +
                         status_number(status, "\nVmPTE:");
    return kib * 1024 + status_number(status, "\nThreads:") * THREAD_KERNEL_BYTES;
}

static struct hot_cap_sample sample_take(struct memory_governor *governor)
{
    const struct memory_governor_options *options = &governor->options;
    const struct memory_governor_clients clients = options->clients_measure(options->context);
    struct hot_cap_sample sample = {.now_ms = clock_now_ms(),
                                    .buffers_bytes = clients.buffers_bytes,
                                    .socket_bytes = clients.socket_bytes};

    tiers_hot_memory_measure(options->tiers, &sample.hot);
    const uint64_t own_bytes = process_bytes();
    sample.used_bytes = own_bytes != 0 ? own_bytes + clients.socket_bytes : 0;
    return sample;
}

/* ---- Capping the hot tier ---- */

/* Sets the hot tier's cap. Returns the measurement behind it, with the new limit. */
static struct hot_cap_sample cap_renew(struct memory_governor *governor)
{
    const struct hot_cap_plan *plan = &governor->options.plan;
    struct hot_cap trial = governor->cap;
    struct hot_cap_sample sample = sample_take(governor);

    /* Freed pages stay resident for a while. Without this, the hot tier would yield again for the
     * records that it has just evicted. */
    if (hot_cap_step(&trial, plan, &sample) < sample.hot.limit_bytes) {
        allocator_release();
        sample = sample_take(governor);
    }
    const uint64_t limit = hot_cap_step(&governor->cap, plan, &sample);
    const uint64_t cap_bytes = limit < sample.hot.budget_bytes ? limit : TIERS_HOT_UNCAPPED;
    tiers_hot_cap(governor->options.tiers, cap_bytes);
    sample.hot.limit_bytes = limit;
    return sample;
}

/* Updates the metrics, and logs when a lack of memory begins or ends to cost much. */
static void figures_publish(struct memory_governor *governor, const struct hot_cap_sample *sample)
{
    const struct hot_cap_plan *plan = &governor->options.plan;
    struct metrics_memory *figures = &governor->figures;
    const bool was_short = figures->is_short;

    if (!hot_cap_is_costly(plan, sample)) {
        governor->cheap_ms = sample->now_ms;
    }
    figures->is_short = sample->now_ms - governor->cheap_ms >= COSTLY_MS;
    figures->limit_bytes = hot_cap_memory_bytes(plan, sample);
    figures->used_bytes = sample->used_bytes;
    figures->socket_bytes = sample->socket_bytes;
    figures->yielded_bytes = sample->hot.budget_bytes - sample->hot.limit_bytes;
    metrics_memory_set(figures);
    if (figures->is_short && !was_short) {
        log_warning("memory is short", LOG_U64("memory_bytes", figures->limit_bytes),
                    LOG_U64("used_bytes", figures->used_bytes),
                    LOG_U64("hot_yielded_bytes", figures->yielded_bytes),
                    LOG_U64("waste_bytes", figures->waste_bytes),
                    LOG_U64("socket_bytes", figures->socket_bytes));
    } else if (was_short && !figures->is_short) {
        log_info("memory suffices again", LOG_U64("used_bytes", figures->used_bytes));
    }
}

/* ---- Compacting the hot tier ---- */

static bool block_should_move(void *, const void *block)
{
    return allocator_move_prepare(block);
}

static uint64_t waste_bytes_max(const struct hot_cap_sample *sample)
{
    return number_max(sample->hot.budget_bytes / WASTE_DIVISOR, WASTE_BYTES_MIN);
}

/* Measures the waste, and begins a pass if enough of it may be won back. */
static void waste_measure(struct memory_governor *governor, const struct hot_cap_sample *sample)
{
    struct metrics_memory *figures = &governor->figures;

    governor->waste_due_ms = sample->now_ms + WASTE_MEASURE_MS;
    figures->waste_bytes = allocator_waste_bytes();
    governor->stuck_bytes = sample->now_ms < governor->stuck_until_ms
                                ? number_min(governor->stuck_bytes, figures->waste_bytes)
                                : 0;
    if (figures->waste_bytes <= governor->stuck_bytes + waste_bytes_max(sample)) {
        governor->waste_low_ms = sample->now_ms;
    }
    if (governor->can_compact && !governor->is_compacting &&
        sample->now_ms - governor->waste_low_ms >= WASTE_LASTING_MS) {
        governor->compaction = (struct tiers_hot_compaction){.should_move = block_should_move};
        governor->is_compacting = true;
    }
}

static void compaction_continue(struct memory_governor *governor,
                                const struct hot_cap_sample *sample)
{
    struct tiers_hot_compaction *compaction = &governor->compaction;
    const uint64_t until_us = clock_now_us() + COMPACT_US, moved_before = compaction->moved_bytes;

    while (governor->is_compacting && clock_now_us() < until_us) {
        governor->is_compacting = tiers_hot_compact(governor->options.tiers, compaction);
    }
    governor->figures.compacted_bytes += compaction->moved_bytes - moved_before;
    /* If a whole pass has found little to move, the waste lies outside of the hot tier. */
    if (!governor->is_compacting && compaction->moved_bytes < waste_bytes_max(sample) / 8) {
        governor->stuck_bytes = governor->figures.waste_bytes;
        governor->stuck_until_ms = sample->now_ms + COMPACT_AGAIN_MS;
    }
}

/* ---- Starting, running and stopping the thread ---- */

/* Does one round of work. Returns how long to sleep. */
static uint64_t round_run(struct memory_governor *governor)
{
    const struct memory_governor_options *options = &governor->options;
    const struct hot_cap_sample sample = cap_renew(governor);

    options->sockets_limit(options->context, hot_cap_socket_bytes_max(&options->plan, &sample));
    if (sample.now_ms >= governor->waste_due_ms) {
        waste_measure(governor, &sample);
    }
    if (governor->is_compacting) {
        compaction_continue(governor, &sample);
    }
    figures_publish(governor, &sample);

    const uint64_t room = hot_cap_room_bytes(&options->plan, &sample);
    if (governor->is_compacting || room <= sample.hot.used_bytes) {
        return PAUSE_MS_MIN;
    }
    const uint64_t pause_ms = (room - sample.hot.used_bytes) / GROWTH_BYTES_PER_MS;
    return number_min(number_max(pause_ms, PAUSE_MS_MIN), PAUSE_MS_MAX);
}

static void governor_run(void *context)
{
    struct memory_governor *governor = context;

    governor->can_compact = allocator_moving_begin();
    while (thread_pause(&governor->thread, round_run(governor))) {
    }
}

struct memory_governor *memory_governor_start(const struct memory_governor_options *options)
{
    struct memory_governor *governor = calloc(1, sizeof(*governor));

    if (governor == NULL) {
        return NULL;
    }
    governor->options = *options;
    governor->cheap_ms = clock_now_ms();
    if (thread_start(&governor->thread, "memory", governor_run, governor) != 0) {
        free(governor);
        return NULL;
    }
    return governor;
}

void memory_governor_stop(struct memory_governor *governor)
{
    if (governor != NULL) {
        thread_stop(&governor->thread);
        metrics_memory_set(&(struct metrics_memory){0});
        free(governor);
    }
}
