/* Computes and verifies the checksums of Raft's messages. checksums.h says where they are stored.
 */
#include "cluster/peer/checksums.h"

#include "base/bytes.h"
#include "cluster/peer/messages.h"

#include <xxhash.h>

/* The multiplier of a multiplicative hash. It is chosen so that flipping any one bit of the hashed
 * number changes the upper 16 bits of the product. */
#define MIXER UINT64_C(0x9e3779b97f4a7c15)

static uint64_t size_of(const unsigned char *prefix)
{
    return bytes_little_endian_get(prefix + 8, 8);
}

static uint64_t fields_of(const unsigned char *prefix)
{
    return size_of(prefix) << 16 | (uint64_t)prefix[2] << 8 | prefix[0];
}

static uint16_t prefix_check(const unsigned char *prefix)
{
    const uint16_t check = (uint16_t)(fields_of(prefix) * MIXER >> 48);
    return check != 0 ? check : UINT16_MAX;
}

static uint32_t head_check(const unsigned char *prefix, const unsigned char *head)
{
    return (uint32_t)(XXH3_64bits(head, size_of(prefix)) ^ fields_of(prefix) * MIXER >> 32);
}

uint64_t checksum_of_payloads(const struct raft_message *message)
{
    const size_t n = message_payloads(message);
    uint64_t hash = 0;
    for (size_t i = 0; i < n; i++) {
        const struct raft_buffer payload = message_payload(message, i);
        hash = hash * MIXER + XXH3_64bits(payload.base, payload.len);
    }
    return hash;
}

void checksum_put_prefix(unsigned char *prefix)
{
    const uint16_t check = prefix_check(prefix);
    prefix[1] = (unsigned char)check;
    prefix[3] = (unsigned char)(check >> 8);
}

void checksum_put_head(unsigned char *prefix, const unsigned char *head)
{
    bytes_little_endian_put(prefix + 4, head_check(prefix, head), 4);
}

void checksums_put_message(const struct raft_message *message, unsigned char *bytes)
{
    unsigned char *head = bytes + MESSAGE_PREFIX_BYTES;
    if (message_payloads(message) > 0) {
        bytes_little_endian_put(head + size_of(bytes) - 8, checksum_of_payloads(message), 8);
    }
    checksum_put_prefix(bytes);
    checksum_put_head(bytes, head);
}

bool checksum_prefix_holds(const unsigned char *prefix)
{
    return size_of(prefix) <= UINT32_MAX && prefix_check(prefix) == (prefix[1] | prefix[3] << 8);
}

bool checksum_head_holds(const unsigned char *prefix, const unsigned char *head)
{
    return bytes_little_endian_get(prefix + 4, 4) == head_check(prefix, head);
}
