/* How fast a node that lags behind receives the log: as fast as other writes allow.
 *
 * A node that received a full copy of the state lacks the entries written during the transfer. No
 * write waits for its confirmation, but sending has a cost: the leader's network and processors,
 * and perhaps a disk that the nodes share. So the leader watches how long commits take. If they
 * take more than twice as long as usual, it halves the speed, ten times a second at most. Otherwise
 * the speed grows by a quarter. (Networks control congestion in this way: Chiu and Jain, 1989.) The
 * speed stays above one and a half times the growth of the log, so that the node does catch up.
 *
 * Pure: no clock, no lock. A leader has one for all the nodes that it brings up to date. */
#ifndef TIERKV_CLUSTER_RAFT_DRIVER_PACE_H
#define TIERKV_CLUSTER_RAFT_DRIVER_PACE_H

#include <stddef.h>
#include <stdint.h>

struct pace {
    double bytes_per_second; /* 0: nobody is being caught up */
    double bucket_bytes;     /* A token bucket: bytes that may be sent now */
    double usual_ms;       /* How long commits take when nobody is being caught up; 0: not known */
    double growth;         /* Growth of the log, in bytes per second */
    uint64_t asked_ms;     /* When pace_available was last called; 0: never */
    uint64_t window_ms;    /* When the current window began; 0: none */
    double window_took_ms; /* Sum over the commits of the window */
    unsigned window_commits;
    double window_bytes;
};

/* A pace filled with zeros is ready for use. */

/* An entry of this size was committed took_ms after it was submitted. */
void pace_committed(struct pace *pace, uint64_t now_ms, uint64_t took_ms, size_t bytes);

/* The number of bytes that may be sent now. */
size_t pace_available(struct pace *pace, uint64_t now_ms);
/* This many bytes were sent. Bytes beyond the available ones become a debt of the bucket. */
void pace_sent(struct pace *pace, size_t bytes);
/* Entries were not confirmed in time. Returns to the first speed, if the present one is higher. */
void pace_lost(struct pace *pace);

#endif
