/* Reads the body of POST /txn. No I/O; any thread.
 *
 *   {"if": [{"key":"a","revision":120}, …], "then": [{"put":"a","value":"2"}, …], "else": […]} */
#ifndef TIERKV_API_NATIVE_TXN_BODY_H
#define TIERKV_API_NATIVE_TXN_BODY_H

#include "json/body_object.h"

#include <stdint.h>

enum txn_kind {
    /* Conditions */
    TXN_REVISION,
    TXN_CREATED,
    TXN_VERSION,
    TXN_LEASE,
    TXN_TOKEN,
    TXN_EXISTS,
    TXN_VALUE,
    /* Operations */
    TXN_PUT,
    TXN_DELETE,
    TXN_DELETE_PREFIX,
    TXN_GET,
};

struct txn_item {
    enum txn_kind kind;
    bool is_not; /* The condition is turned round */
    const void *key, *value;
    size_t key_len, value_len;
    uint64_t number; /* Of a condition */
    uint64_t flags, lease, ttl_ms;
    struct body_object object; /* Holds the texts */
};

enum txn_part { TXN_IF, TXN_THEN, TXN_ELSE, TXN_PARTS };

struct txn_items {
    struct txn_item *items;
    size_t n;
};

struct txn_body {
    struct txn_items parts[TXN_PARTS];
};

/* An error names the place, such as then[2]. */
bool txn_body_read(const char *bytes, size_t n, size_t value_bytes_max, struct txn_body *ret_body,
                   struct body_error *ret_error);
/* Reads a list of keys as GET /key answers it, into puts. */
bool txn_body_read_rows(const char *bytes, size_t n, size_t value_bytes_max,
                        struct txn_body *ret_body, struct body_error *ret_error);
void txn_body_free(struct txn_body *body);

#endif
