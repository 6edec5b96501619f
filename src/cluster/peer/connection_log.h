/* Rate-limited log lines about peer connections that fail, deliver damaged bytes, or lack TLS.
 *
 * Within 10 seconds each line is logged at most once, and at most NOTICES_MAX different lines are
 * logged. Further lines are dropped. Raft loop only.
 */
#ifndef TIERKV_CLUSTER_PEER_CONNECTION_LOG_H
#define TIERKV_CLUSTER_PEER_CONNECTION_LOG_H

#include <stdint.h>

#define NOTICES_MAX 16

enum notice {
    NOTICE_REFUSED,    /* This node has refused an incoming connection */
    NOTICE_NOT_CALLED, /* An outgoing connection has failed */
    NOTICE_PLAIN,      /* An outgoing connection does not use TLS */
    NOTICE_DAMAGED,    /* Damaged bytes have arrived from the peer */
};

/* The recently logged lines. Initialize it with zeros. */
struct notices {
    struct {
        uint64_t hash, until_ms;
    } recent[NOTICES_MAX];
    uint64_t n_damaged; /* Counts each NOTICE_DAMAGED, even if its line was dropped */
};

void notices_log(struct notices *notices, uint64_t now_ms, enum notice notice, const char *address,
                 const char *reason);

#endif
