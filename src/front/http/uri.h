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
    bool force;
    bool stale_bounded;
    uint64_t stale_ms_max; /* If stale_bounded: maximum age of a `stale` answer */
    /* Only of uri_history_query_parse(); 0 if not given */
    uint64_t limit, before;
    bool values; /* True if not given */
    /* Only of uri_key_query_parse() */
    uint64_t revision; /* 0: the present one */
    bool meta;
    bool peek; /* Also of a list */
};

#define URI_LIMIT_MAX 1000

/* Decodes %XX. Nothing else is special: + is a plus. `out` has room for `n` bytes. Returns the
 * length of the result, or -1 for a malformed escape. */
long uri_decode(const char *text, size_t n, char *out);

/* For a message about a query, with its NUL. */
#define URI_ERROR_BYTES 256

/* Reads the text after the question mark, for reads of a key. Values may be in upper or lower case.
 *
 * Returns false for an unknown parameter or a value that is not allowed. It ignores no parameter,
 * because somebody may rely on the condition. `error_text` then names the parameter, and may quote
 * the client. `ret_query` stays untouched.
 */
bool uri_key_query_parse(const char *text, size_t n, struct uri_query *ret_query,
                         char error_text[URI_ERROR_BYTES]);
/* The same for /history, which has parameters of its own. */
bool uri_history_query_parse(const char *text, size_t n, struct uri_query *ret_query,
                             char error_text[URI_ERROR_BYTES]);

#endif
