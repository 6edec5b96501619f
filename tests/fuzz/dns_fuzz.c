/* Any bytes are refused, or get a response that the C library can read. The first byte chooses between UDP
 * and TCP, and the rest is the query. */
#include "unit/front/dns/table.h"

#include <assert.h>
#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_response(const uint8_t *response, size_t n)
{
    ns_msg message;
    assert(ns_initparse(response, (int)n, &message) == 0);
    for (ns_sect section = ns_s_qd; section < ns_s_max; section++) {
        for (int i = 0; i < ns_msg_count(message, section); i++) {
            ns_rr record;
            assert(ns_parserr(&message, section, i, &record) == 0);
        }
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static uint8_t response[DNS_MESSAGE_BYTES_MAX];
    if (size == 0) {
        return 0;
    }
    const bool by_udp = data[0] % 2 == 0;
    /* A copy that ends exactly at the end of its allocation. */
    uint8_t *query = malloc(size);
    assert(query != NULL);
    memcpy(query, data + 1, size - 1);
    query = realloc(query, size - 1 + (size == 1));
    assert(query != NULL);
    const size_t n = table_answer(query, size - 1, by_udp, response);
    assert(!by_udp || n <= DNS_UDP_BYTES_MAX);
    if (n > 0) {
        check_response(response, n);
    }
    free(query);
    return 0;
}
