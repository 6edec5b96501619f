/* Reads a request target: the key and the query. Works on the bytes as the client sent them. No
 * I/O. */
#ifndef TIERKV_FRONT_HTTP_URI_H
#define TIERKV_FRONT_HTTP_URI_H

#include "front/http/parameter_text.h"

#include <stddef.h>
#include <stdint.h>

enum uri_level { URI_LEVEL_DEFAULT, URI_LEVEL_CONSISTENT, URI_LEVEL_STALE };

/* One NAME=VALUE of a query, still encoded. Without "=", the name is the whole pair. */
struct uri_pair {
    struct parameter_text whole, name, value;
};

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
    struct parameter_text author; /* For /history: only the changes of this author, if not empty */
    bool values; /* For /history: include the value of each version. True by default */
    /* The read does not count as an access to the key, and moves no value between tiers. */
    bool peek;
    /* The remaining fields are set only by uri_key_query_parse(). */
    bool meta;
    bool waits; /* A long poll: the query has `after` or `wait` */
    bool has_after;
    uint64_t after, wait_ms;
    uint64_t revision;             /* The revision to read at; 0 means the current state */
    struct parameter_text pointer; /* A JSON Pointer. Its bytes are NULL if there is none */
};

#define URI_LIMIT_MAX 1000

/* Decodes %XX in a path or a header, where + is a plus. `out` has room for `n` bytes, and may be
 * `text`. Returns the length of the result, or -1 for a malformed escape. */
long uri_decode(const char *text, size_t n, char *out);
/* Like uri_decode(), for a name or value in a query, where + is a blank. */
long uri_query_decode(const char *text, size_t n, char *out);
/* Takes the first pair off the query `rest`. Returns false if the query is empty. */
bool uri_pair_take(struct parameter_text *rest, struct uri_pair *ret_pair);

/* Buffer size for an error message about a query, including the NUL. */
#define URI_ERROR_BYTES 256

/* Parses the query (the text after the question mark) of a request that reads a key. Parameter
 * values such as "true" and "stale" may be in upper or lower case.
 *
 * Returns false for an invalid value, an unknown parameter, or one that would have no effect. These
 * are not ignored, because the client may rely on them. On failure, `ret_query` is unchanged, and
 * `error_text` names the parameter and may quote the client's input. `buffer` is a buffer of `n`
 * bytes, into which ret_query->pointer will point.
 */
bool uri_key_query_parse(const char *text, size_t n, char *buffer, struct uri_query *ret_query,
                         char error_text[URI_ERROR_BYTES]);
/* Like uri_key_query_parse(), with the parameters of /history. ret_query->author will point into
 * `buffer`. */
bool uri_history_query_parse(const char *text, size_t n, char *buffer, struct uri_query *ret_query,
                             char error_text[URI_ERROR_BYTES]);
/* Notes that the query has the parameter max_stale. Returns false, with a message in `error_text`,
 * if its level has no use for that. */
bool uri_staleness_bound(struct uri_query *query, char error_text[URI_ERROR_BYTES]);

#endif
