/* The checksums of a Raft message. A message has a fixed-size "prefix", a "head" with the fields of
 * its type, and payloads (messages.h). The checksums are stored where libraft's format has zeros.
 *
 *   place                           covers
 *   prefix, bytes 1 and 3           type, version and size. This checksum is never 0
 *   prefix, bytes 4 to 7            the head, by XXH3, and also type, version and size
 *   the last 8 bytes of the head    the payloads, if the type has any: XXH3 of each
 *
 * The decoder checks each part before it trusts the size of the next part. The functions keep no
 * state.
 */
#ifndef TIERKV_CLUSTER_PEER_CHECKSUMS_H
#define TIERKV_CLUSTER_PEER_CHECKSUMS_H

#include <raft.h>
#include <stdint.h>

/* Adds all checksums to `bytes`, the encoded prefix and head of `message`. */
void checksums_put_message(const struct raft_message *message, unsigned char *bytes);
/* These two add one checksum each. A slice has only that of the prefix. */
void checksum_put_prefix(unsigned char *prefix);
void checksum_put_head(unsigned char *prefix, const unsigned char *head);

bool checksum_prefix_holds(const unsigned char *prefix);
bool checksum_head_holds(const unsigned char *prefix, const unsigned char *head);
/* Computes the checksum of the payloads, which belongs into the last 8 bytes of the head. */
uint64_t checksum_of_payloads(const struct raft_message *message);

#endif
