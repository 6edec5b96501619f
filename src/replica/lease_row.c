/* The rows of leases, as other threads read them: see replica.h. The state machine writes them
 * (state/lease.c). */
#include "replica/replica.h"

#include "state/store.h"

#include <endian.h>
#include <string.h>

#define ROW_NUMBERS_BYTES 24 /* Before the text */

void replica_lease_key(uint64_t id, unsigned char ret_key[static REPLICA_LEASE_KEY_BYTES])
{
    uint64_t stored = htobe64(id);

    ret_key[0] = STORE_ROW_LEASE;
    memcpy(ret_key + 1, &stored, sizeof(stored));
}

const char *replica_lease_text(const void *row, size_t n, size_t *ret_n)
{
    *ret_n = n > ROW_NUMBERS_BYTES ? n - ROW_NUMBERS_BYTES : 0;
    return *ret_n > 0 ? (const char *)row + ROW_NUMBERS_BYTES : "";
}
