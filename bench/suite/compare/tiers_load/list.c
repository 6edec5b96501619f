/* Measures how fast the engine lists keys in pages, and how much memory that takes. */
#include "suite/compare/tiers_load/load.h"

#include "tierbench/base/clock.h"
#include "tierbench/run/process_usage.h"

#include <poll.h>
#include <stdio.h>
#include <string.h>

#define SETTLE_MS      1500 /* Time for the engine's threads to run each background job once */
#define PAGE_KEYS      1000
#define PAGE_BYTES_MAX (1u << 20)

struct listing {
    struct tiers_range range;
    struct tiers_reader *reader;
    /* Start of the next page: the last key and a zero byte. */
    char from[WORKLOAD_WIDE_KEY_BYTES + 1];
    uint64_t done;
    bool is_busy;
};

static void listing_done(struct tiers_range *range, int status)
{
    struct listing *listing = range->owner;

    check_engine(status, "a page failed");
    listing->done += range->n;
    listing->is_busy = false;
    range->from_len = 0;
    if (range->more) {
        memcpy(listing->from, range->rows[range->n - 1].key, WORKLOAD_WIDE_KEY_BYTES);
        range->from_len = sizeof(listing->from);
    }
}

static uint64_t anonymous_bytes(void)
{
    struct process_usage usage;

    process_usage(&usage);
    return usage.anonymous_bytes;
}

void run_list(struct load *load)
{
    struct listing listing = {.is_busy = false};

    listing.range = (struct tiers_range){.from = listing.from,
                                         .keys_max = PAGE_KEYS,
                                         .bytes_max = PAGE_BYTES_MAX,
                                         .values = true,
                                         .done = listing_done,
                                         .owner = &listing};
    check_engine(tiers_reader_open(load->tiers, &listing.reader), "a reader did not open");
    struct pollfd waiting = {.fd = tiers_reader_fd(listing.reader), .events = POLLIN};
    pause_ms(SETTLE_MS);
    uint64_t before = anonymous_bytes();
    double began = clock_seconds(CLOCK_MONOTONIC);
    while (clock_seconds(CLOCK_MONOTONIC) - began < load->seconds) {
        check_engine(tiers_reader_range(listing.reader, &listing.range), "a page did not begin");
        listing.is_busy = true;
        while (listing.is_busy) {
            poll(&waiting, 1, POLL_MS);
            tiers_reader_complete(listing.reader);
        }
    }
    double elapsed = clock_seconds(CLOCK_MONOTONIC) - began;
    uint64_t after = anonymous_bytes();
    printf("listed_per_second %.0f\ngrown_bytes %llu\n", (double)listing.done / elapsed,
           (unsigned long long)(after > before ? after - before : 0));
    tiers_reader_close(listing.reader);
}
