/* Encodes and decodes the preamble, the first bytes of a connection between peers. preamble.h has
 * the layout. */
#include "cluster/peer/preamble.h"

#include "base/bytes.h"
#include "base/cluster_version_table.h"
#include "base/number.h"

#include <string.h>
#include <xxhash.h>

#define MAGIC 0x50564b54u /* "TKVP" */
/* The preamble's version is the needed cluster version, less this. */
#define VERSION_OFFSET 5u
#define VERSION_MIN    1
#define VERSION_MAX    (CLUSTER_VERSION_NOW - VERSION_OFFSET)

#define SEAL_MAGIC 0x4b43u /* "CK" */
#define SEAL_AT    42
#define SEAL_BYTES 6

#define CONFIRMED_MAGIC UINT64_C(0x464e4f4350564b54) /* "TKVPCONF" */
#define RESUME_MAGIC    UINT64_C(0x5553455250564b54) /* "TKVPRESU" */
#define CONFIRMED_BYTES 24
#define CONFIRMED_AT    (PREAMBLE_BYTES - CONFIRMED_BYTES)
/* The longest address that leaves room for the optional fields at the preamble's end. */
#define CONFIRMED_ADDRESS_MAX (PREAMBLE_ADDRESS_BYTES - CONFIRMED_BYTES - 1)

static uint64_t seal_of(const unsigned char bytes[PREAMBLE_BYTES])
{
    unsigned char unsealed[PREAMBLE_BYTES];
    memcpy(unsealed, bytes, sizeof(unsealed));
    memset(unsealed + SEAL_AT, 0, SEAL_BYTES);
    return (XXH3_64bits(unsealed, sizeof(unsealed)) & UINT32_MAX) << 16 | SEAL_MAGIC;
}

bool preamble_is_damaged(const unsigned char bytes[PREAMBLE_BYTES])
{
    const uint64_t seal = bytes_little_endian_get(bytes + SEAL_AT, SEAL_BYTES);
    return seal != 0 && seal != seal_of(bytes) &&
           (bytes_little_endian_get(bytes, 4) == MAGIC || (seal & UINT16_MAX) == SEAL_MAGIC);
}

void preamble_encode(const struct preamble *preamble, unsigned char ret_bytes[PREAMBLE_BYTES])
{
    struct bytes_writer out = bytes_writer_of(ret_bytes, PREAMBLE_BYTES);
    size_t length = strnlen(preamble->address, PREAMBLE_ADDRESS_BYTES - 1);
    const unsigned needed = number_max(preamble->version_needed, VERSION_OFFSET + VERSION_MIN);
    memset(ret_bytes, 0, PREAMBLE_BYTES);
    bytes_put(&out, MAGIC, 4);
    bytes_put(&out, needed - VERSION_OFFSET, 2);
    bytes_put(&out, (uint64_t)preamble->kind, 2);
    bytes_put(&out, preamble->cluster_id, 8);
    bytes_put(&out, preamble->source, 8);
    bytes_put(&out, preamble->destination, 8);
    bytes_put(&out, preamble->incarnation, 8);
    bytes_put(&out, length, 2);
    (void)bytes_skip(&out, SEAL_BYTES);
    bytes_put_string(&out, preamble->address, length);
    bytes_put(&out, CLUSTER_VERSION_NOW, 1);
    const bool resumes = preamble->can_resume;
    if ((resumes || preamble->confirmed_index != 0) && length <= CONFIRMED_ADDRESS_MAX) {
        out.at = ret_bytes + CONFIRMED_AT;
        bytes_put(&out, resumes ? RESUME_MAGIC : CONFIRMED_MAGIC, 8);
        bytes_put(&out, resumes ? preamble->ticket : preamble->confirmed_term, 8);
        bytes_put(&out, resumes ? preamble->offset : preamble->confirmed_index, 8);
    }
    if (!preamble->is_probe) {
        bytes_little_endian_put(ret_bytes + SEAL_AT, seal_of(ret_bytes), SEAL_BYTES);
    }
}

bool preamble_decode(const unsigned char bytes[PREAMBLE_BYTES], struct preamble *ret_preamble)
{
    struct bytes_reader in = bytes_reader_of(bytes, PREAMBLE_BYTES);
    struct preamble preamble = {0};
    uint64_t magic = bytes_get(&in, 4);
    uint64_t version = bytes_get(&in, 2);
    uint64_t kind = bytes_get(&in, 2);
    preamble.cluster_id = bytes_get(&in, 8);
    preamble.source = bytes_get(&in, 8);
    preamble.destination = bytes_get(&in, 8);
    preamble.incarnation = bytes_get(&in, 8);
    uint64_t length = bytes_get(&in, 2);
    preamble.is_probe = bytes_get(&in, SEAL_BYTES) == 0;
    preamble.version_needed = (unsigned)version + VERSION_OFFSET;
    if (magic != MAGIC || version < VERSION_MIN || version > VERSION_MAX ||
        (kind != PREAMBLE_RAFT && kind != PREAMBLE_STATE) || preamble.source == 0 || length == 0 ||
        length >= PREAMBLE_ADDRESS_BYTES || memchr(in.at, 0, length) != NULL ||
        preamble_is_damaged(bytes)) {
        return false;
    }
    preamble.kind = (enum preamble_kind)kind;
    memcpy(preamble.address, in.at, length);
    preamble.cluster_version = in.at[length];
    in.at = bytes + CONFIRMED_AT;
    magic = 0;
    if (length <= CONFIRMED_ADDRESS_MAX) {
        magic = bytes_get(&in, 8);
    }
    if (magic == RESUME_MAGIC) {
        preamble.can_resume = true;
        preamble.ticket = bytes_get(&in, 8);
        preamble.offset = bytes_get(&in, 8);
    } else if (magic == CONFIRMED_MAGIC) {
        preamble.confirmed_term = bytes_get(&in, 8);
        preamble.confirmed_index = bytes_get(&in, 8);
    }
    *ret_preamble = preamble;
    return true;
}
