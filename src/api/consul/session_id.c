/* Converts between lease ids and Consul's session ids, which are UUIDs. The first half of the UUID
 * is the lease id, and the second half is a hash of it. So a UUID that was made elsewhere maps to
 * no lease. The leases that serve as timers of health checks are never accepted as sessions. */
#include "api/consul/session_id.h"

#include "state/catalog/item.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <sys/random.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

void session_id_print(uint64_t lease, char ret_text[static SESSION_ID_BYTES])
{
    uint64_t hash = XXH3_64bits(&lease, sizeof(lease));

    snprintf(ret_text, SESSION_ID_BYTES,
             "%08" PRIx64 "-%04" PRIx64 "-%04" PRIx64 "-%04" PRIx64 "-%012" PRIx64, lease >> 32,
             lease >> 16 & 0xffff, lease & 0xffff, hash >> 48, hash & 0xffffffffffff);
}

uint64_t session_id_read(const char *text, size_t n)
{
    char copy[SESSION_ID_BYTES], digits[17];
    uint64_t lease;

    if (n != SESSION_ID_BYTES - 1) {
        return 0;
    }
    snprintf(digits, sizeof(digits), "%.8s%.4s%.4s", text, text + 9, text + 14);
    lease = strtoull(digits, NULL, 16);
    session_id_print(lease, copy);
    return strncasecmp(copy, text, n) == 0 && !catalog_is_timer(lease) ? lease : 0;
}

uint64_t session_lease_new(void)
{
    uint64_t number = 0;

    while (getrandom(&number, sizeof(number), 0) != sizeof(number) || number >> 1 == 0) {
    }
    return number >> 1;
}
