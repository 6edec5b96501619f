/* Remembers which term and which configuration were in force at each index of the log. They are the
 * base of a segment that begins there, which the log stores as its origin. Raft loop. */
#ifndef TIERKV_CLUSTER_RAFT_SEGMENT_BASES_H
#define TIERKV_CLUSTER_RAFT_SEGMENT_BASES_H

#include "cluster/log/log.h"

#include <raft.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* From this index on the term or the configuration is another one. */
struct segment_bases_mark {
    raft_index index;
    raft_term term;
    void *configuration; /* Encoded; NULL: the one before stays */
    size_t bytes;
};

struct segment_bases {
    struct segment_bases_mark *marks;
    size_t n, capacity;
    unsigned char *contents; /* Of the last origin that was described */
};

/* What a segment says about the log before it. */
struct segment_base {
    raft_index index;
    raft_term term;
    struct raft_configuration configuration;
    raft_index configuration_index;
    uint64_t cluster_id;
};

/* 0 or RAFT_NOMEM. */
int segment_bases_open(struct segment_bases *bases);
void segment_bases_close(struct segment_bases *bases);
/* An entry is appended. 0 or RAFT_NOMEM. */
int segment_bases_add(struct segment_bases *bases, raft_index index, raft_term term,
                      enum raft_entry_type type, const struct raft_buffer *payload);
/* The entries from `index` on are gone. */
void segment_bases_truncate(struct segment_bases *bases, raft_index index);
/* The log can no longer be truncated before `index`: older marks are not needed. */
void segment_bases_settle(struct segment_bases *bases, raft_index index);
/* Begins with what lies before the log. The configuration is copied. 0 or RAFT_NOMEM. */
int segment_bases_begin(struct segment_bases *bases, const struct segment_base *base);

/* Sets term and contents of a segment's origin. The contents stay valid until the next call. */
void segment_bases_describe(struct segment_bases *bases, raft_index index, uint64_t cluster_id,
                            struct log_origin *ret_origin);
/* Reads the contents. The caller closes the configuration. 0, RAFT_NOMEM or RAFT_MALFORMED. */
int segment_bases_decode(const struct log_origin *origin, struct segment_base *ret_base);

#endif
