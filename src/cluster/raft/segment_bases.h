/* Remembers which term and which configuration were in force at each index of the log. They are the
 * "base" of a segment that begins after that index, and are stored in the segment's header. Raft
 * loop only. */
#ifndef TIERKV_CLUSTER_RAFT_SEGMENT_BASES_H
#define TIERKV_CLUSTER_RAFT_SEGMENT_BASES_H

#include "log/log.h"

#include <raft.h>
#include <stddef.h>
#include <stdint.h>

/* A "mark": a log index at which the term or the configuration changes. */
struct segment_bases_mark {
    raft_index index;
    raft_term term;
    void *configuration; /* The encoded configuration; NULL if only the term changes */
    size_t bytes;
};

struct segment_bases {
    struct segment_bases_mark *marks;
    size_t n, capacity;
    unsigned char *contents; /* The buffer that segment_bases_describe fills */
};

/* A decoded segment header: the position and the configuration just before the segment's first
 * entry. */
struct segment_base {
    raft_index index;
    raft_term term;
    struct raft_configuration configuration;
    raft_index configuration_index;
    uint64_t cluster_id;
};

/* Initializes `bases`. Returns 0 or RAFT_NOMEM. */
int segment_bases_open(struct segment_bases *bases);
void segment_bases_close(struct segment_bases *bases);
/* Records an appended entry. Returns 0, RAFT_NOMEM, or RAFT_TOOBIG for a huge configuration. */
int segment_bases_add(struct segment_bases *bases, raft_index index, raft_term term,
                      enum raft_entry_type type, const struct raft_buffer *payload);
/* Forgets the entries from `index` on. */
void segment_bases_truncate(struct segment_bases *bases, raft_index index);
/* Drops the marks that only entries before `index` need. Call it once these entries can no longer
 * be replaced. */
void segment_bases_settle(struct segment_bases *bases, raft_index index);
/* Resets `bases` for a log that begins after `base`, whose configuration is copied. Returns 0 or
 * RAFT_NOMEM. */
int segment_bases_begin(struct segment_bases *bases, const struct segment_base *base);

/* Sets `term` and `contents` in the header of a segment that begins after `index`. The contents
 * encode the cluster id and the configuration in force, and stay valid until the next call. */
void segment_bases_describe(struct segment_bases *bases, raft_index index, uint64_t cluster_id,
                            struct log_segment_header *ret_header);
/* Decodes a segment header's contents. The caller closes the configuration. Returns 0, RAFT_NOMEM
 * or RAFT_MALFORMED. */
int segment_bases_decode(const struct log_segment_header *header, struct segment_base *ret_base);

#endif
