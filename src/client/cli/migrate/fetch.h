/* A streaming HTTP client for other servers than TierKV, such as etcd or Consul. The caller reads a response piece by
 * piece, which needs little memory. A slow caller slows down the server's sending.
 *
 * A struct fetch runs one request at a time. fetch_wait() blocks, but only for a limited time.
 */
#ifndef TIERKV_CLIENT_CLI_MIGRATE_FETCH_H
#define TIERKV_CLIENT_CLI_MIGRATE_FETCH_H

#include "client/cli/migrate/splitter.h"

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

struct fetch_options {
    const char *endpoints; /* Comma-separated URLs of the servers */
    const char *port;      /* The default port, for URLs that name none */
    /* Paths of the TLS files. A NULL `authority` selects the system's CAs, and a NULL `certificate`
     * means no client certificate. */
    const char *authority;
    const char *certificate, *key;
    /* The environment variable that sets `authority`, for error messages. */
    const char *authority_variable;
    const atomic_bool *cancelled; /* Ends the wait for a connection once it is set; may be NULL */
};

struct fetch_request {
    const char *path;       /* The path and query, already URL-encoded */
    const char *body;       /* The JSON body of a POST, or ""; NULL for a GET */
    const char *headers[3]; /* Additional header lines, up to the first NULL */
    uint64_t silence_ms; /* The request fails if no byte arrives for this long; 0 means no limit */
};

enum fetch_event {
    FETCH_QUIET, /* Nothing has arrived within the waiting time */
    FETCH_BYTES, /* The HTTP status or more bytes of the body have arrived */
    FETCH_ENDED, /* The response is complete */
    FETCH_FAILED /* The request has failed; fetch_error() says why */
};

struct fetch;

/* Creates a client. Returns NULL on success, or a static error message. All strings in `options`,
 * except `endpoints`, must stay valid until fetch_close(). */
const char *fetch_open(const struct fetch_options *options, struct fetch **ret_fetch);
void fetch_close(struct fetch *fetch); /* `fetch` may be NULL */

/* Starts a request, and aborts any request that is still running. The request's strings are copied.
 * Returns false if out of memory. */
bool fetch_start(struct fetch *fetch, const struct fetch_request *request);
void fetch_stop(struct fetch *fetch);
bool fetch_runs(const struct fetch *fetch);
/* Waits up to `wait_ms` for more of the response. */
enum fetch_event fetch_wait(struct fetch *fetch, uint64_t wait_ms);

/* Returns the response's HTTP status, or 0 if it has not arrived yet. */
long fetch_status(const struct fetch *fetch);
/* Returns the value of a response header, or NULL if it is absent. The value is valid until the
 * next call. */
const char *fetch_header(const struct fetch *fetch, const char *name);
/* Consumes the next complete JSON object in the received body, such as an element of an array. The
 * text is valid until the next fetch_wait(). Returns false if no complete object is buffered. */
bool fetch_object(struct fetch *fetch, const char **ret_text, size_t *ret_n);
/* Like fetch_object(), but returns the elements of each object's member `list` singly (see
 * splitter.h). All calls for one response must name the same list. */
enum splitter_part fetch_part(struct fetch *fetch, const char *list, const char **ret_text,
                              size_t *ret_n);
/* Returns whether fetch_object() has passed the closing bracket of the top-level array. */
bool fetch_list_has_ended(const struct fetch *fetch);
/* Returns the received bytes that fetch_object() has not consumed, NUL-terminated. */
const char *fetch_text(const struct fetch *fetch, size_t *ret_n);

/* Aborts the running request, and switches to the next endpoint. */
void fetch_elsewhere(struct fetch *fetch);
/* Switches to the endpoint that `model` uses. Both clients must have the same list of endpoints. A
 * running request to another endpoint is aborted. */
void fetch_join(struct fetch *fetch, const struct fetch *model);
const char *fetch_endpoint(const struct fetch *fetch);
/* Returns the error message of the last failed request, which names the endpoint. */
const char *fetch_error(const struct fetch *fetch);
/* Returns whether the last request has failed because no connection could be made. */
bool fetch_is_unreached(const struct fetch *fetch);

#endif
