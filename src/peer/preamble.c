/* See preamble.h. */
#include "peer/preamble.h"

#include "command/little_endian.h"

#include <string.h>

#define MAGIC   0x50564b54u /* "TKVP" */
#define VERSION 1

#define CONFIRMED_MAGIC UINT64_C(0x464e4f4350564b54) /* "TKVPCONF" */
#define CONFIRMED_BYTES 24
#define CONFIRMED_AT    (PREAMBLE_BYTES - CONFIRMED_BYTES)
/* A longer address leaves no room. */
#define CONFIRMED_ADDRESS_MAX (PREAMBLE_ADDRESS_BYTES - CONFIRMED_BYTES - 1)

static unsigned char *put(unsigned char *at, uint64_t value, size_t bytes)
{
    little_endian_put(at, value, bytes);
    return at + bytes;
}

static uint64_t get(const unsigned char **at, size_t bytes)
{
    uint64_t value = little_endian_get(*at, bytes);
    *at += bytes;
    return value;
}

void preamble_encode(const struct preamble *preamble, unsigned char ret_bytes[PREAMBLE_BYTES])
{
    unsigned char *at = ret_bytes;
    size_t length = strnlen(preamble->address, PREAMBLE_ADDRESS_BYTES - 1);
    memset(ret_bytes, 0, PREAMBLE_BYTES);
    at = put(at, MAGIC, 4);
    at = put(at, VERSION, 2);
    at = put(at, (uint64_t)preamble->kind, 2);
    at = put(at, preamble->cluster_id, 8);
    at = put(at, preamble->source, 8);
    at = put(at, preamble->destination, 8);
    at = put(at, preamble->incarnation, 8);
    at = put(at, length, 2) + 6;
    memcpy(at, preamble->address, length);
    if (preamble->confirmed_index == 0 || length > CONFIRMED_ADDRESS_MAX) {
        return;
    }
    at = put(ret_bytes + CONFIRMED_AT, CONFIRMED_MAGIC, 8);
    at = put(at, preamble->confirmed_term, 8);
    put(at, preamble->confirmed_index, 8);
}

static void confirmed_decode(const unsigned char *at, struct preamble *preamble)
{
    if (get(&at, 8) != CONFIRMED_MAGIC) {
        return;
    }
    preamble->confirmed_term = get(&at, 8);
    preamble->confirmed_index = get(&at, 8);
}

bool preamble_decode(const unsigned char bytes[PREAMBLE_BYTES], struct preamble *ret_preamble)
{
    const unsigned char *at = bytes;
    struct preamble preamble = {0};
    uint64_t magic = get(&at, 4);
    uint64_t version = get(&at, 2);
    uint64_t kind = get(&at, 2);
    preamble.cluster_id = get(&at, 8);
    preamble.source = get(&at, 8);
    preamble.destination = get(&at, 8);
    preamble.incarnation = get(&at, 8);
    uint64_t length = get(&at, 2);
    at += 6;
    if (magic != MAGIC || version != VERSION || (kind != PREAMBLE_RAFT && kind != PREAMBLE_STATE) ||
        preamble.source == 0 || length == 0 || length >= PREAMBLE_ADDRESS_BYTES ||
        memchr(at, 0, length) != NULL) {
        return false;
    }
    preamble.kind = (enum preamble_kind)kind;
    memcpy(preamble.address, at, length);
    if (length <= CONFIRMED_ADDRESS_MAX) {
        confirmed_decode(bytes + CONFIRMED_AT, &preamble);
    }
    *ret_preamble = preamble;
    return true;
}
