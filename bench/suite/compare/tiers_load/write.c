/* Writes keys, and measures how the engine moves them to the cold tier and compacts them there. */
#include "suite/compare/tiers_load/load.h"

#include "tierbench/base/clock.h"
#include "tierbench/run/process_usage.h"
#include "tiers/room.h"

#include <stdio.h>

#define KEYS_PER_GROUP 500
#define WAIT_SECONDS   600.0 /* Timeout of each wait for background work */
#define STILL_SECONDS  3.0 /* Background work counts as finished after this long without progress */
#define START_SECONDS  10.0 /* How long to wait for background work to begin */

void load_await_ready(struct load *load)
{
    double began = clock_seconds(CLOCK_MONOTONIC);

    while (!tiers_apply_ready(load->tiers)) {
        if (clock_seconds(CLOCK_MONOTONIC) - began > WAIT_SECONDS) {
            die("writing", "the engine took no more writes");
        }
        pause_ms(1);
    }
}

void load_apply_all(struct load *load, uint64_t keep_every)
{
    static unsigned char value[VALUE_BYTES_MAX];
    struct tiers_position position;
    struct workload_random random;
    char key[WORKLOAD_WIDE_KEY_BYTES];

    workload_random_init(&random, 1);
    tiers_position_applied(load->tiers, &position);
    for (uint64_t i = 0; i < load->keys; i++) {
        if (i % KEYS_PER_GROUP == 0) {
            load_await_ready(load);
            tiers_apply_begin(load->tiers, ++position.index);
        }
        workload_wide_key(i, key);
        if (keep_every == 0) {
            workload_random_fill(&random, value, (load->value_bytes + 7) / 8 * 8);
            check_engine(tiers_put(load->tiers, TIERS_SPACE_USER, key, WORKLOAD_WIDE_KEY_BYTES,
                                   value, load->value_bytes, 0, 0,
                                   tiers_revision_next(load->tiers)),
                         "a put failed");
        } else if (i % keep_every != 0) {
            bool existed = false;
            check_engine(tiers_delete(load->tiers, TIERS_SPACE_USER, key, WORKLOAD_WIDE_KEY_BYTES,
                                      tiers_revision_next(load->tiers), &existed),
                         "a deletion failed");
        }
        if (i % KEYS_PER_GROUP == KEYS_PER_GROUP - 1 || i + 1 == load->keys) {
            tiers_apply_end(load->tiers);
        }
    }
    check_engine(tiers_flush(load->tiers), "the flush failed");
}

void run_memory(struct load *load)
{
    struct tiers_stats now = load_stats(load);
    struct process_usage usage;

    process_usage(&usage);
    printf("anonymous_bytes %llu\nhot_bytes %llu\ncold_keys %llu\nwarm_keys %llu\n",
           (unsigned long long)usage.anonymous_bytes, (unsigned long long)now.hot_bytes,
           (unsigned long long)now.cold_keys, (unsigned long long)now.warm_keys);
}

/* A function that derives a byte counter from the engine's statistics, to show the progress of a
 * background job. Only differences between its results matter. */
typedef uint64_t (*moved_bytes)(const struct tiers_stats *figures);

static uint64_t demoted(const struct tiers_stats *figures)
{
    return figures->cold_written_bytes;
}

/* Measures the progress of compaction: the bytes of removed segment files, plus the bytes that were
 * written again. */
static uint64_t compacted(const struct tiers_stats *figures)
{
    return figures->cold_written_bytes - figures->cold_bytes + figures->compacted_bytes;
}

static uint64_t moved_now(struct load *load, moved_bytes moved)
{
    struct tiers_stats figures = load_stats(load);

    return moved(&figures);
}

/* Polls the counter `moved` until it has not changed for STILL_SECONDS. Prints how fast it grew
 * between its first and last observed change. The first increase does not count, because it is
 * unknown when that work began. Prints nothing after fewer than two changes: a small job may end
 * before the polling starts. */
static void print_rate(struct load *load, const char *name, moved_bytes moved)
{
    double began = clock_seconds(CLOCK_MONOTONIC), first = 0, last = began;
    uint64_t start = 0, before = moved_now(load, moved);

    while (clock_seconds(CLOCK_MONOTONIC) - began < WAIT_SECONDS) {
        pause_ms(POLL_MS / 10);
        double now = clock_seconds(CLOCK_MONOTONIC);
        uint64_t count = moved_now(load, moved);
        if (count != before) {
            if (first == 0) {
                first = now, start = count;
            }
            before = count;
            last = now;
        } else if (now - last > (first == 0 ? START_SECONDS : STILL_SECONDS)) {
            break;
        }
    }
    if (first > 0 && last > first) {
        printf("%s_bytes_per_second %.0f\n", name, (double)(before - start) / (last - first));
    }
}

/* Writes all keys, waits until demotion to the cold tier has ended, and prints the memory in use.
 * Demotion also counts as ended when it makes no progress, because the index alone may exceed the
 * warm tier's budget. */
void run_fill(struct load *load)
{
    struct tiers_placement placement;

    load_apply_all(load, 0);
    double began = clock_seconds(CLOCK_MONOTONIC), last = began;
    uint64_t before = 0;
    while (clock_seconds(CLOCK_MONOTONIC) - began < WAIT_SECONDS) {
        double now = clock_seconds(CLOCK_MONOTONIC);
        uint64_t moved = load_stats(load).demoted_keys;
        tiers_placement(load->tiers, &placement);
        if (moved != before) {
            last = now;
        }
        before = moved;
        if (!placement.demoting || moved >= load->keys || now - last > STILL_SECONDS) {
            break;
        }
        pause_ms(POLL_MS);
    }
    check_engine(tiers_flush(load->tiers), "the flush failed");
    run_memory(load);
}

void run_demote(struct load *load)
{
    print_rate(load, "demote", demoted);
}

void run_compact(struct load *load)
{
    tiers_room_fill(load->tiers, false);
    load_apply_all(load, 4);
    print_rate(load, "compact", compacted);
}

void run_stay(struct load *load)
{
    uint64_t before = load_stats(load).cold_written_bytes;

    pause_ms((long)(load->seconds * 1000));
    printf("cold_bytes_per_second %.0f\n",
           (double)(load_stats(load).cold_written_bytes - before) / load->seconds);
}
