/* What the leader needs to run a check. It is stored as JSON in the check's `details`, which no API shows:
 * headers and URLs may have secrets. No I/O; any thread. */
#ifndef TIERKV_CORE_CHECKS_DEFINITION_H
#define TIERKV_CORE_CHECKS_DEFINITION_H

#include "state/naming/item.h"

#include <jansson.h>

#define CHECK_OUTPUT_BYTES_MAX 4096

/* X(member). Their names are stored. */
#define CHECK_DEFINITION_TEXTS(X)                                                                  \
    X(url)         /* Of a TCP or gRPC check: only the scheme, the host and the port */            \
    X(method)      /* Of HTTP */                                                                   \
    X(headers)     /* Of HTTP: "Name: value", each followed by a line feed */                      \
    X(body)        /* Of HTTP. For gRPC: the name of the service */                                \
    X(server_name) /* For TLS; empty: the URL's host */                                            \
    X(from)        /* See struct check_rule */                                                     \
    X(member_host) /* If the client came by loopback: of that member's peer address; else empty */
#define CHECK_DEFINITION_NUMBERS(X)                                                                \
    X(interval_ms)                                                                                 \
    X(timeout_ms)                                                                                  \
    X(skips_verify)                                                                                \
    X(stops_at_redirect)                                                                           \
    X(output_bytes) /* Of a response's body */                                                     \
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

/* The caller frees the text. NULL: out of memory. */
char *check_definition_write(const struct check_definition *definition);
/* Returns what holds the texts, for json_decref(). NULL: it is no definition, or out of memory. */
json_t *check_definition_read(const char *text, struct check_definition *ret_definition);
/* Equal on two nodes if they mean the same by this check. Not negative. */
json_int_t check_fingerprint(const struct naming_item *check);

/* Results in a row. A new leader begins with zeros for a check that has had results. */
struct check_streak {
    uint64_t successes, failures;
    bool is_whole; /* No failure of this row came before the counting began */
};

/* For a check that has had no result. As in Consul, the first one counts at once. */
struct check_streak check_streak_first(const struct check_definition *definition);
/* Counts a result, and returns the status that the check then has. As in Consul, a warning is a success. */
enum naming_status check_streak_add(struct check_streak *streak,
                                    const struct check_definition *definition,
                                    enum naming_status status, enum naming_status result);

#endif
