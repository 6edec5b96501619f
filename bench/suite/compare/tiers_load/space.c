/* Writes JSON documents, and measures the space that they take and the tiers that answer reads. */
#include "suite/compare/tiers_load/load.h"

#include "suite/compare/documents.h"
#include "tierbench/run/process_usage.h"

#include <inttypes.h>
#include <poll.h>
#include <stdio.h>

#define GROUP_BYTES   (64u << 10)
#define READS_PER_KEY 2 /* Average reads of a key in the warm-up, and again in the measurement */
/* Background work counts as finished after `load->seconds` times this many milliseconds without a
 * disk write. */
#define STILL_MS_PER_SECOND 200

static void write_documents(struct load *load)
{
    static char value[DOCUMENT_BYTES_MAX];
    char key[DOCUMENT_KEY_BYTES + 1];
    uint64_t group = GROUP_BYTES / load->value_bytes;

    for (uint64_t i = 0; i < load->keys;) {
        load_await_ready(load);
        tiers_apply_begin(load->tiers, i / group + 1);
        do {
            uint64_t number = load->scattered ? workload_scatter(i, load->keys) : i;
            document_key(number, key);
            document_value(number, value, load->value_bytes);
            check_engine(tiers_put(load->tiers, TIERS_SPACE_USER, key, DOCUMENT_KEY_BYTES, value,
                                   load->value_bytes, 0, 0, tiers_revision_next(load->tiers)),
                         "a put failed");
        } while (++i < load->keys && i % group != 0);
        tiers_apply_end(load->tiers);
    }
    check_engine(tiers_flush(load->tiers), "the flush failed");
}

void run_documents(struct load *load)
{
    struct process_usage before, after;

    if (load->value_bytes < DOCUMENT_BYTES_MIN || load->value_bytes > DOCUMENT_BYTES_MAX) {
        die("value_bytes", "no document has this size");
    }
    process_usage(&before);
    write_documents(load);
    process_usage(&after);
    /* Wait until the background work stops writing, so that its bytes are counted too. */
    for (uint64_t written = before.written_bytes; written != after.written_bytes;) {
        written = after.written_bytes;
        pause_ms((long)(load->seconds * STILL_MS_PER_SECOND));
        process_usage(&after);
    }
    struct tiers_stats stats = load_stats(load);
    printf("used_bytes %" PRIu64 "\nfile_bytes %" PRIu64 "\ncold_bytes %" PRIu64
           "\nwritten_bytes %" PRIu64 "\n",
           stats.warm_used_bytes, stats.warm_used_bytes + stats.warm_free_bytes, stats.cold_bytes,
           after.written_bytes - before.written_bytes);
}

static void read_done(struct tiers_read *read, int status, const struct tiers_record *record)
{
    check_engine(status, "a read failed");
    tiers_record_release(record);
    *(bool *)read->owner = true;
}

static void read_documents(struct load *load, struct tiers_reader *reader, uint64_t seed)
{
    struct pollfd fd = {.fd = tiers_reader_fd(reader), .events = POLLIN};
    struct workload_random random;
    char key[DOCUMENT_KEY_BYTES + 1];

    workload_random_init(&random, seed);
    for (uint64_t i = 0; i < READS_PER_KEY * load->keys; i++) {
        const struct tiers_record *record = NULL;
        bool done = false;
        struct tiers_read read = {.done = read_done, .owner = &done};
        document_key(workload_scatter(zipf_next(&load->zipf, &random), load->keys), key);
        int status =
            tiers_reader_get(reader, TIERS_SPACE_USER, key, DOCUMENT_KEY_BYTES, &read, &record);
        if (status != TIERS_PENDING) {
            read_done(&read, status, record);
        }
        while (!done) {
            if (poll(&fd, 1, POLL_MS) > 0) {
                tiers_reader_complete(reader);
            }
        }
    }
}

void run_shares(struct load *load)
{
    struct tiers_reader *reader = NULL;
    struct process_usage usage;

    zipf_init(&load->zipf, load->keys, load->theta);
    check_engine(tiers_reader_open(load->tiers, &reader), "no reader");
    read_documents(load, reader, 1);
    struct tiers_stats before = load_stats(load);
    read_documents(load, reader, 2);
    struct tiers_stats after = load_stats(load);
    double reads = (double)(READS_PER_KEY * load->keys);
    process_usage(&usage);
    printf("hot_share %.4f\ncold_share %.4f\nanonymous_bytes %" PRIu64 "\n",
           (double)(after.hits_hot - before.hits_hot) / reads,
           (double)(after.hits_cold - before.hits_cold) / reads, usage.anonymous_bytes);
    tiers_reader_close(reader);
}
