/* The definition of a health check: the parameters that the leader needs to run it.
 *
 * The definition is stored as JSON in the check's field `details`. No API shows that field, because
 * headers and URLs may contain secrets. The functions do no I/O, and any thread may call them.
 */
#ifndef TIERKV_CORE_CHECKS_DEFINITION_H
#define TIERKV_CORE_CHECKS_DEFINITION_H

#include "state/catalog/item.h"

#include <jansson.h>

#define CHECK_OUTPUT_BYTES_MAX 4096

/* X-macro lists of the string and number fields. The field names are the keys of the stored JSON,
 * so they must not change.
 *
 * `member_host` is set if the client registered the check over loopback. The field then holds the
 * host in the peer address of the member that received the request.
 */
#define CHECK_DEFINITION_TEXTS(X)                                                                  \
    X(url)         /* For TCP and gRPC checks, only scheme, host and port */                       \
    X(method)      /* The HTTP method */                                                           \
    X(headers)     /* HTTP headers as "Name: value", each followed by a line feed */               \
    X(body)        /* The HTTP request body, or the gRPC service name */                           \
    X(server_name) /* The TLS server name; if empty, the URL's host is used */                     \
    X(from)        /* The addresses of the client that registered the check */                     \
    X(member_host) /* Empty unless the check was registered over loopback */
#define CHECK_DEFINITION_NUMBERS(X)                                                                \
    X(interval_ms)                                                                                 \
    X(timeout_ms)                                                                                  \
    X(skips_verify)                                                                                \
    X(stops_at_redirect)                                                                           \
    X(output_bytes) /* Most bytes of the response body to quote in the check's result */           \
    X(successes_before_passing)                                                                    \
    X(failures_before_warning)                                                                     \
    X(failures_before_critical)

struct check_definition {
#define X(member) const char *member;
    CHECK_DEFINITION_TEXTS(X)
#undef X
#define X(member) uint64_t member;
    CHECK_DEFINITION_NUMBERS(X)
#undef X
};

/* Encodes the definition as a JSON string, which the caller frees. Returns NULL if out of memory.
 */
char *check_definition_write(const struct check_definition *definition);
/* Parses a definition. Returns the JSON object that owns the strings of *ret_definition; release it
 * with json_decref(). Returns NULL if `text` is invalid, or if out of memory. */
json_t *check_definition_read(const char *text, struct check_definition *ret_definition);
/* Returns a non-negative hash of the check's type and definition. Two nodes compare it to make sure
 * that they run the same check. */
json_int_t check_fingerprint(const struct catalog_item *check);

/* Counts the consecutive successes or failures of a check. If the check already has results, a new
 * leader starts both counts at zero. */
struct check_streak {
    uint64_t successes, failures;
    /* A success was seen since counting began. So `failures` covers the whole series of failures:
     * none of them happened under an earlier leader. */
    bool is_whole;
};

/* Returns the initial counts for a check that has never had a result. As in Consul, the first
 * result sets the status at once. */
struct check_streak check_streak_first(const struct check_definition *definition);
/* Counts a result, and returns the status that the check then has. As in Consul, a warning is a
 * success. */
enum catalog_status check_streak_add(struct check_streak *streak,
                                     const struct check_definition *definition,
                                     enum catalog_status status, enum catalog_status result);

#endif
