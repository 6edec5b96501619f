/* A probe: one run of an HTTP, TCP or gRPC health check, as a libcurl transfer.
 *
 * Each run has its own connections and uses no proxy. The allowed addresses (allowed_addresses.h)
 * are checked whenever a socket is opened, so the check also covers resolved names and redirects.
 * The owner drives the transfer, and ends it at the timeout. HTTP behaves as in Consul, which uses
 * Go's client: only the status code counts, even if reading the body fails.
 *
 * Only the checker's thread may use a probe.
 */
#ifndef TIERKV_CORE_CHECKS_PROBE_H
#define TIERKV_CORE_CHECKS_PROBE_H

#include "core/checks/allowed_addresses.h"
#include "core/checks/definition.h"
#include "core/checks/redirect.h"

#include <curl/curl.h>
#include <netinet/in.h>

#define PROBE_SERVICE_BYTES_MAX                                                                    \
    255 /* Longest gRPC service name. Its length fits in a varint of two bytes. */

#define PROBE_RESOLVER_SILENT "the resolver does not answer"

enum probe_kind { PROBE_HTTP, PROBE_TCP, PROBE_GRPC };

enum probe_result {
    PROBE_PASSING,
    PROBE_WARNING,
    PROBE_CRITICAL,
    PROBE_REFUSED, /* The check may not call the target's address (allowed_addresses.h) */
    PROBE_VOID,    /* This node ran out of sockets or memory, so the target's health is unknown. */
};

static inline enum catalog_status probe_status_of(enum probe_result result)
{
    return result == PROBE_PASSING   ? CATALOG_PASSING
           : result == PROBE_WARNING ? CATALOG_WARNING
                                     : CATALOG_CRITICAL;
}

/* Returns the kind of probe for a check's type: "http", "tcp", or else gRPC. */
enum probe_kind probe_kind_of(const char *type);

/* The owner sets `kind`, `definition` and `rule`, and zeroes the rest. The strings in `definition`
 * and `rule` must outlive the probe. */
struct probe {
    enum probe_kind kind;
    const struct check_definition *definition;
    struct allowed_addresses rule;

    struct redirect redirect;
    CURL *transfer;
    CURLU *url;
    /* A DNS lookup is running. Ending the transfer now would leave the resolver's thread behind. */
    bool is_resolving;
    bool is_connected;
    /* The latest attempt to connect to a resolved address. libcurl may have closed `fd` since, and
     * its number may have been reused. The socket's `inode` tells whether `fd` is still the same
     * socket. */
    struct {
        int fd;
        ino_t inode;
        uint64_t began_ms; /* 0 if there was no such attempt */
    } attempt;
    bool is_void;         /* This node could not create a socket */
    bool is_cut;          /* The response body was truncated to fit `body` */
    uint64_t answered_ms; /* When the HTTP status and all headers had arrived; 0 until then */
    char refused[INET6_ADDRSTRLEN]; /* The last address that the rule has refused */
    bool is_allowed;                /* The rule has allowed an address of the current host */
    char error[CURL_ERROR_SIZE];
    struct curl_slist *headers, *connect_to;
    size_t headers_bytes, body_bytes;
    char body[CHECK_OUTPUT_BYTES_MAX + 1];
};

/* Creates the libcurl transfer, and frees the previous one. Returns false if out of memory. The
 * caller must call probe_close() in either case. */
bool probe_open(struct probe *probe);
/* Aborts a connection attempt that has had no answer for a quarter of the check's timeout, so that
 * libcurl tries the next address of the host name. Returns whether it aborted one. */
bool probe_address_skip(struct probe *probe);
/* Follows a redirect after a transfer has ended. Returns true if there is one; the caller then
 * calls probe_open() for the next request. */
bool probe_follow(struct probe *probe);
/* Returns the result of a transfer that ended with `code`, and writes an explanation to
 * `ret_cause`. */
enum probe_result probe_result(struct probe *probe, CURLcode code,
                               char ret_cause[static CHECK_OUTPUT_BYTES_MAX + 1]);
/* Writes the check's output text: the target, followed by `cause`. The text is valid UTF-8, and
 * omits the secrets of the definition. */
void probe_output(enum probe_kind kind, const struct check_definition *definition,
                  const char *cause, char ret_output[static CHECK_OUTPUT_BYTES_MAX + 1]);
void probe_close(struct probe *probe);

/* Returns one part of an http or https URL; free it with curl_free(). Returns NULL if the part is
 * absent, or if `url` is not a valid URL of these schemes. */
char *probe_url_part(const char *url, CURLUPart part);

#endif
