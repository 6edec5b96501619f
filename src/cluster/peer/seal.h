/* The checksums of a message (messages.h). They stand where libraft's format has zeros, which no earlier
 * release reads. So every message has them, and nothing is negotiated.
 *
 *   place                             covers
 *   prefix, bytes 1 and 3             type, version and size. Never 0
 *   prefix, bytes 4 to 7              the head, by XXH3, and these three
 *   the last 8 bytes of the head      the payloads, if the type has any: XXH3 of each
 *
 * The decoder checks each part before it trusts the size of the next one. Pure. */
#ifndef TIERKV_CLUSTER_PEER_SEAL_H
#define TIERKV_CLUSTER_PEER_SEAL_H

#include <raft.h>
#include <stdbool.h>
#include <stdint.h>

/* Adds the checksums to what message_head_write has written. */
void seal_message(const struct raft_message *message, unsigned char *bytes);
/* For a prefix without a head. */
void seal_prefix(unsigned char *prefix);

/* False: the message comes from an earlier release, unless others on its connection had checksums. */
bool seal_is_present(const unsigned char *prefix);
bool seal_prefix_holds(const unsigned char *prefix);
bool seal_head_holds(const unsigned char *prefix, const unsigned char *head);
/* What the end of the head has to say about the payloads. */
uint64_t seal_of_payloads(const struct raft_message *message);

#endif
