/* Log lines about connections that are refused, damage bytes or go without TLS, at a bounded rate.
 *
 * The same line comes at most once in 10 seconds, and so do at most NOTICES_MAX different ones. The others
 * are dropped. Raft loop only. */
#ifndef TIERKV_CLUSTER_PEER_NOTICES_H
#define TIERKV_CLUSTER_PEER_NOTICES_H

#include <stdint.h>

#define NOTICES_MAX 16

enum notice {
    NOTICE_REFUSED,    /* A connection from that address */
    NOTICE_NOT_CALLED, /* A connection to it */
    NOTICE_PLAIN,      /* The peer is called without TLS */
    NOTICE_DAMAGED,    /* Bytes from that address */
};

/* Zeros are a valid start. */
struct notices {
    struct {
        uint64_t hash, until_ms;
    } recent[NOTICES_MAX];
    uint64_t n_damaged; /* Also those without a line */
};

void notices_log(struct notices *notices, uint64_t now_ms, enum notice notice, const char *address,
                 const char *reason);

#endif
