/* Reads a request target: the key and the query. Works on the bytes as the client sent them. No
 * I/O. */
#ifndef TIERKV_FRONT_HTTP_URI_H
#define TIERKV_FRONT_HTTP_URI_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum uri_level { URI_LEVEL_DEFAULT, URI_LEVEL_CONSISTENT, URI_LEVEL_STALE };

struct uri_query {
    enum uri_level level;
    bool raw;
    bool stale_bounded;
    /* For a read with level=stale: how far out of date this node's data may be. Valid only if
     * `stale_bounded` is set. */
    uint64_t stale_ms_max;
    /* Parameters of /history: at most `limit` versions, older than the revision `before`. Each is 0
     * if not given. */
    uint64_t limit, before;
    bool values; /* For /history: include the value of each version. True by default */
    /* `revision` and `meta` are set only by uri_key_query_parse(). */
    uint64_t revision; /* The revision to read at; 0 means the current state */
    bool meta;
    /* The read does not count as an access to the key, and moves no value between tiers. */
    bool peek;
};

#define URI_LIMIT_MAX 1000

/* Decodes %XX. Nothing else is special: + is a plus. `out` has room for `n` bytes. Returns the
 * length of the result, or -1 for a malformed escape. */
long uri_decode(const char *text, size_t n, char *out);

/* Buffer size for an error message about a query, including the NUL. */
#define URI_ERROR_BYTES 256

/* Parses the query (the text after the question mark) of a request that reads a key. Parameter
 * values such as "true" and "stale" may be in upper or lower case.
 *
 * Returns false for an invalid value or an unknown parameter. Unknown parameters are not ignored,
 * because one might be a condition that the client relies on. On failure, `ret_query` is unchanged,
 * and `error_text` names the parameter and may quote the client's input.
 */
bool uri_key_query_parse(const char *text, size_t n, struct uri_query *ret_query,
                         char error_text[URI_ERROR_BYTES]);
/* Like uri_key_query_parse(), with the parameters of /history. */
bool uri_history_query_parse(const char *text, size_t n, struct uri_query *ret_query,
                             char error_text[URI_ERROR_BYTES]);

#endif
