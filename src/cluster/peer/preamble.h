/* The preamble is the first data on a connection between peers. It says which node (the source)
 * connects to which (the destination), in which cluster, and for what.
 *
 * It has 304 bytes; integers are little-endian:
 *
 *   u32         magic "TKVP"
 *   u16         version: `version_needed` less 5, and at least 1. Releases up to 0.8 read only 1
 *   u16         kind of connection
 *   u64         cluster id
 *   u64         source
 *   u64         destination
 *   u64         incarnation (random id) of the destination's data directory, if known
 *   u16         length of the address
 *   2 bytes     "CK"; zeros in a probe
 *   u32         XXH3 of the preamble with zeros in this place; zeros in a probe
 *   256 bytes   address of the source; a byte with the newest cluster version that the source
 *               knows, which is 0 from releases up to 0.8; then zeros
 *
 * If the address leaves room, the last 24 of these 256 bytes say how much of the log the
 * destination has acknowledged:
 *
 *   u64         magic "TKVPCONF"
 *   u64         term
 *   u64         index
 *
 * A request for a state transfer has "TKVPRESU", a ticket and an offset there instead.
 */
#ifndef TIERKV_CLUSTER_PEER_PREAMBLE_H
#define TIERKV_CLUSTER_PEER_PREAMBLE_H

#include <stdint.h>

enum preamble_kind {
    PREAMBLE_RAFT = 1,  /* Raft's messages follow */
    PREAMBLE_STATE = 2, /* Asks for a copy of the node's data, sent back over this connection */
};

#define PREAMBLE_ADDRESS_BYTES 256
#define PREAMBLE_BYTES         (48 + PREAMBLE_ADDRESS_BYTES)

struct preamble {
    enum preamble_kind kind;
    uint64_t cluster_id; /* 0: the source belongs to none yet */
    uint64_t source;
    uint64_t destination;
    uint64_t incarnation; /* The random id of the destination's data directory; 0: unknown */
    /* The source leads in this term, and the destination has confirmed the log up to this index. 0:
     * unknown. */
    uint64_t confirmed_term;
    uint64_t confirmed_index;
    /* `ticket` is the id of a state transfer to resume, or 0 for a new transfer. `offset` is the
     * position at which to resume. */
    uint64_t ticket, offset;
    bool can_resume;
    /* The source only tests whether it is admitted, and gets no receipt (slices.h). */
    bool is_probe;
    /* Only a destination that knows this cluster version can read the preamble. Releases up to 0.8
     * cannot be told apart, so a value up to 6 excludes none. */
    unsigned version_needed;
    /* The newest cluster version that the source knows, or 0 if it does not say. preamble_encode
     * always writes this program's. */
    unsigned cluster_version;
    char address[PREAMBLE_ADDRESS_BYTES];
};

/* Encode and decode a preamble. preamble_decode returns false if the bytes are not valid. */
void preamble_encode(const struct preamble *preamble, unsigned char ret_bytes[PREAMBLE_BYTES]);
bool preamble_decode(const unsigned char bytes[PREAMBLE_BYTES], struct preamble *ret_preamble);
/* Returns whether the bytes look like a preamble, but have a wrong checksum. */
bool preamble_is_damaged(const unsigned char bytes[PREAMBLE_BYTES]);

#endif
