/* The access trace: a line for each read, write and delete of a sample of the users' keys, for tierbench.
 * Keys are hashed with a secret. No line has a value, a user or an address. format.h has the text.
 *
 * Each thread that traces has a lane. It hashes the key, and puts the access into a ring of its own: no
 * lock, no system call. A further thread merges the rings by time, and writes the file. If a ring is full
 * or the file takes nothing, accesses are lost; a metric and a later line count them. */
#ifndef TIERKV_RUNTIME_ACCESS_TRACE_TRACE_H
#define TIERKV_RUNTIME_ACCESS_TRACE_TRACE_H

#include <stddef.h>
#include <stdint.h>

#define ACCESS_TRACE_SAMPLE_ALL 1000000

struct access_trace;
struct access_lane;
struct tiers_record;

/* The texts are read during access_trace_open() only. */
struct access_trace_options {
    const char *path;           /* "-" is standard output */
    const char *secret_path;    /* Is made if it is missing */
    uint32_t sample_millionths; /* Share of the keys: 1 to ACCESS_TRACE_SAMPLE_ALL */
    uint64_t bytes_max;         /* Of a regular file; at least 4096 */
    /* On the disks of these directories the trace leaves `spare_bytes` free. Each may be NULL */
    const char *spared_directories[2];
    uint64_t spare_bytes;
};

/* 0, or -1 with one sentence. */
int access_trace_open(const struct access_trace_options *options, struct access_trace **ret_trace,
                      char *error_text, size_t error_text_size);
/* Writes what waits, for a second at most. No lane may be in use. `trace` may be NULL. */
void access_trace_close(struct access_trace *trace);

/* The shape of the whole store, whatever the sample is. */
struct access_store {
    uint64_t keys, index_bytes;
    uint64_t value_bytes, stored_bytes; /* Of the warm values, before and after compression */
};

/* Any thread. The file gets a note of the newest shape before its next accesses. */
void access_trace_describe(struct access_trace *trace, struct access_store store);

/* Any thread. A lane takes 1.5 MiB. NULL: memory is short. */
struct access_lane *access_lane_open(struct access_trace *trace);
/* What waits in the lane is still written, and a later access_lane_open() reuses it. `lane` may be NULL. */
void access_lane_close(struct access_lane *lane);

/* One thread at a time for each lane. These borrow their arguments, and never wait. */
void access_lane_hit(struct access_lane *lane, const struct tiers_record *record);
void access_lane_miss(struct access_lane *lane, const void *key, size_t key_len);
/* A write, or a delete if the record is a tombstone. The time to live counts from `time_ms`. */
void access_lane_change(struct access_lane *lane, const struct tiers_record *record,
                        uint64_t time_ms);

#endif
