/* The beginning of a connection between peers: who calls whom, in which cluster, and for what.
 *
 * 304 bytes, integers little-endian:
 *
 *   u32         magic "TKVP"
 *   u16         version
 *   u16         kind of connection
 *   u64         cluster id
 *   u64         source
 *   u64         destination
 *   u64         incarnation of the destination's data directory, as the source knows it
 *   u16         length of the address
 *   2 bytes     "CK"; zeros from releases up to 0.3, which do not read them
 *   u32         XXH3 of the preamble with zeros in this place; zeros from those releases
 *   256 bytes   address of the source, then zeros
 *
 * If the address leaves room, the last 24 of these 256 bytes say what the destination has
 * confirmed. Earlier programs write zeros there and do not read them:
 *
 *   u64         magic "TKVPCONF"
 *   u64         term
 *   u64         index
 *
 * A request for the state has "TKVPRESU", a ticket and an offset there. Releases up to 0.5 ignore them.
 */
#ifndef TIERKV_CLUSTER_PEER_PREAMBLE_H
#define TIERKV_CLUSTER_PEER_PREAMBLE_H

#include <stdbool.h>
#include <stdint.h>

enum preamble_kind {
    PREAMBLE_RAFT = 1,  /* Raft's messages follow */
    PREAMBLE_STATE = 2, /* Asks for the state, which comes back over the same connection */
};

#define PREAMBLE_ADDRESS_BYTES 256
#define PREAMBLE_BYTES         (48 + PREAMBLE_ADDRESS_BYTES)

struct preamble {
    enum preamble_kind kind;
    uint64_t cluster_id; /* 0: the source belongs to none yet */
    uint64_t source;
    uint64_t destination;
    uint64_t incarnation; /* Of the destination; 0: unknown */
    /* The source leads in this term, and the destination has confirmed the log up to this index. 0:
     * unknown. */
    uint64_t confirmed_term;
    uint64_t confirmed_index;
    uint64_t ticket, offset; /* Where a state transfer is to resume. 0: it begins */
    bool can_resume;
    bool
        is_sealed; /* It has a checksum, and so has each message. The source reads receipts (slices.h) */
    char address[PREAMBLE_ADDRESS_BYTES];
};

/* Pure. preamble_decode returns false if the bytes are not a valid preamble. */
void preamble_encode(const struct preamble *preamble, unsigned char ret_bytes[PREAMBLE_BYTES]);
bool preamble_decode(const unsigned char bytes[PREAMBLE_BYTES], struct preamble *ret_preamble);
/* Whether the bytes were a preamble, but its checksum is wrong. */
bool preamble_is_damaged(const unsigned char bytes[PREAMBLE_BYTES]);

#endif
