/* Whether this node's state is that of the cluster, and what follows if it is not.
 *
 *   standing   begins                                             the node
 *   agreed     at the start; when its state is like the           serves
 *              leader's, or a leader's like that of most voters
 *   disputed   when its state is unlike the leader's; for a       votes and stores entries. It is not ready, has no
 *              leader, unlike a voter's, and no majority of       lease, ends no read index, takes no write as the
 *              the voters has its state                           leader, and sends nobody its state or history
 *   outvoted   when a majority has another log                    notes that (members/wrong_data.h), and fails
 *              (driver/dissent.h) or another state (census.h)
 *
 * States are compared by their fingerprints at the same log index. Pulses carry them (pulse.h), and so does each read
 * index. So a follower never answers a `consistent` read if its state at that index was unlike the leader's.
 *
 * Raft loop. */
#ifndef TIERKV_CLUSTER_REPLICA_HEALTH_AGREEMENT_H
#define TIERKV_CLUSTER_REPLICA_HEALTH_AGREEMENT_H

#include <stdbool.h>
#include <stdint.h>

/* Enough for the entries that a node applies during a round trip. */
#define AGREEMENT_SAMPLES 4096

struct replica;

struct agreement_sample {
    uint64_t index;
    uint64_t fingerprint; /* 0: not known */
};

/* Only agreement.c writes it. */
struct agreement {
    enum { AGREEMENT_AGREED, AGREEMENT_DISPUTED, AGREEMENT_OUTVOTED } standing;
    const char *finding; /* Why it is outvoted, and at which entry */
    uint64_t finding_index;
    uint64_t start_index; /* Of the state at the start */
    struct agreement_sample samples[AGREEMENT_SAMPLES];
};

static inline bool agreement_holds(const struct agreement *agreement)
{
    return agreement->standing == AGREEMENT_AGREED;
}

/* Of a position's revision and state hash. Never 0. It travels between nodes, so it must not change. */
uint64_t agreement_fingerprint(uint64_t revision, uint64_t state_hash);
/* Of this node's state after that entry. 0: not known. */
uint64_t agreement_fingerprint_at(const struct agreement *agreement, uint64_t index);

/* After the driver's start, before any message. */
void agreement_open(struct replica *replica);
/* After each applied entry. */
void agreement_applied(struct replica *replica);
/* Whether this node may answer from its state, now that it has applied the leader's read index. The fingerprint is 0
 * if the leader has told none, as releases up to 0.5.0 do. */
bool agreement_allows_read(struct replica *replica, uint64_t index, uint64_t leader_fingerprint);
/* Whether other members may get this node's state or history. */
bool agreement_allows_copy(const struct replica *replica);
/* Has no effect on a node that is outvoted. */
void agreement_dispute(struct replica *replica, bool is_disputed);
/* A majority had another state after that entry. */
void agreement_outvote(struct replica *replica, uint64_t index);
/* At the beginning of each turn of the loop. Fails the driver of a node that is outvoted. */
void agreement_turn(struct replica *replica);

#endif
