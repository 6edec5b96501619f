/* Reads the body of POST /txn. No I/O; any thread.
 *
 *   {"if": [{"key":"a","revision":120}, …], "then": [{"put":"a","value":"2"}, …], "else": […]} */
#ifndef TIERKV_API_NATIVE_TXN_BODY_H
#define TIERKV_API_NATIVE_TXN_BODY_H

#include "base/when.h"
#include "core/kv/request.h"
#include "document/json/body_object.h"

/* The one time that a transaction's conditions may have in `unchanged_since`. */
struct txn_time {
    struct when when;  /* Set by the parser. It stays a WHEN_REVISION if the body has no time */
    uint64_t revision; /* Set by the caller: the parser puts it in place of the time */
};

/* Parses a transaction, and allocates the result in the arena. On failure, returns NULL and fills
 * `ret_error`, which names the place, such as then[2]. */
struct kv_branch *txn_body_read(struct arena *arena, const char *bytes, size_t n,
                                size_t value_bytes_max, struct txn_time *time,
                                struct body_error *ret_error);
/* Like txn_body_read(), but parses a response of GET /key?prefix= into a transaction that puts all
 * its keys. */
struct kv_branch *txn_body_read_rows(struct arena *arena, const char *bytes, size_t n,
                                     size_t value_bytes_max, struct body_error *ret_error);
/* Parses the body of POST /check/..., which is {"keys":[...]}. A change without a value, or with
 * `has_sizes` without a size, is a delete, and gets the mod_revision 0. A size becomes the length of a
 * value without bytes. *ret_changes is also set on failure. */
bool txn_body_read_changes(struct arena *arena, const char *bytes, size_t n, bool has_sizes,
                           struct kv_rows *ret_changes, struct body_error *ret_error);

#endif
