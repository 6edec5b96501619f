/* The access trace: a file with a line for each read, listing, write and delete of a sample of the
 * users' keys, as input for tierbench. Keys are hashed with a secret. No line has a value, a user or an
 * address. format.h defines the format of the lines.
 *
 * Each thread that traces has a lane: its own hasher and ring buffer. So tracing an access needs no
 * lock and no system call. A further thread merges the rings by time, and writes the file. If a
 * ring is full or the file cannot be written, accesses are lost; a metric and a later line count
 * them.
 */
#ifndef TIERKV_RUNTIME_ACCESS_TRACE_TRACE_H
#define TIERKV_RUNTIME_ACCESS_TRACE_TRACE_H

#include <stddef.h>
#include <stdint.h>

#define ACCESS_TRACE_SAMPLE_ALL 1000000

struct access_trace;
struct access_lane;
struct tiers_record;

/* The strings need to stay valid only during access_trace_open(). */
struct access_trace_options {
    const char *path;        /* "-" is standard output */
    const char *secret_path; /* The file of the hash secret; created if it is missing */
    /* The share of the keys that is traced: 1 to ACCESS_TRACE_SAMPLE_ALL. */
    uint32_t sample_millionths;
    uint64_t bytes_max; /* Size limit for a regular file; at least 4096 */
    /* On the disks of these directories the trace leaves `spare_bytes` free. Each may be NULL */
    const char *spared_directories[2];
    uint64_t spare_bytes;
};

/* Opens the trace and starts its thread. Returns 0, or -1 with a message in `error_text`. */
int access_trace_open(const struct access_trace_options *options, struct access_trace **ret_trace,
                      char *error_text, size_t error_text_size);
/* Closes the trace, and waits at most a second for the queued accesses to be written. No lane may
 * be in use. `trace` may be NULL. */
void access_trace_close(struct access_trace *trace);

/* Size figures of the whole store, not only of the sampled keys. */
struct access_store {
    uint64_t keys, index_bytes;
    /* Total size of the values in the warm tier (on the SSD), before and after compression. */
    uint64_t value_bytes, stored_bytes;
};

/* Updates the store's size figures. They are written to the trace file as a comment line, before
 * the next accesses. Any thread may call this. */
void access_trace_describe(struct access_trace *trace, struct access_store store);

/* Returns a lane for the calling thread, or NULL if memory runs out. A lane takes 1.5 MiB. */
struct access_lane *access_lane_open(struct access_trace *trace);
/* Releases a lane for reuse by access_lane_open(). Its queued accesses are still written. `lane`
 * may be NULL. */
void access_lane_close(struct access_lane *lane);

/* These two trace a read that has found its key, or has not. They keep no pointer to their
 * arguments, and never block. Only one thread at a time may use a lane. */
void access_lane_hit(struct access_lane *lane, const struct tiers_record *record);
void access_lane_miss(struct access_lane *lane, const void *key, size_t key_len);
/* Traces a write, or a delete if the record is a tombstone. The time to live counts from `time_ms`.
 */
void access_lane_change(struct access_lane *lane, const struct tiers_record *record,
                        uint64_t time_ms);

/* What a list does to the placement of a value. Its key also counts as a hit of a tier. */
enum access_list_effect {
    ACCESS_LIST_LOOKS_UP, /* The key is looked up, with its value at hand */
    ACCESS_LIST_FETCHES,  /* The key is looked up, and a cold value is read from the disk */
    ACCESS_LIST_HEATS,    /* The key's heat rises; only a cold value is looked up */
    ACCESS_LIST_COUNTS,   /* The value does not move */
};

/* Begins to trace a list, or a part of one. `is_cached` says that the response of an earlier list
 * has answered it. access_lane_list_key() then traces its keys, in the order of the response. */
void access_lane_list_begin(struct access_lane *lane, bool is_cached);
void access_lane_list_key(struct access_lane *lane, const void *key, size_t key_len,
                          size_t value_len, enum access_list_effect effect);
/* Counts the sample's share of `n_keys` listed keys as lost, because their names are unknown. */
void access_lane_list_lose(struct access_lane *lane, size_t n_keys);

#endif
