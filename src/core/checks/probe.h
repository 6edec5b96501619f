/* One run of an HTTP, TCP or gRPC check, as a transfer of libcurl.
 *
 * Each run has connections of its own and uses no proxy. The rule is applied whenever a socket is opened, so it
 * holds after name resolution and for redirects. The owner drives the transfer, and ends it when its time is
 * over. HTTP follows Consul, whose client is Go's: only the status is judged, whatever becomes of the body.
 * The checker's thread. */
#ifndef TIERKV_CORE_CHECKS_PROBE_H
#define TIERKV_CORE_CHECKS_PROBE_H

#include "core/checks/definition.h"
#include "core/checks/redirect.h"
#include "core/checks/rule.h"

#include <curl/curl.h>
#include <netinet/in.h>

#define PROBE_SERVICE_BYTES_MAX                                                                    \
    255 /* Of gRPC. Its length as a varint is then itself, or itself and 1 */

#define PROBE_RESOLVER_SILENT "the resolver does not answer"

enum probe_kind { PROBE_HTTP, PROBE_TCP, PROBE_GRPC };

enum probe_result {
    PROBE_PASSING,
    PROBE_WARNING,
    PROBE_CRITICAL,
    PROBE_REFUSED, /* By the rule */
    PROBE_VOID,    /* This node had no socket or memory: it says nothing about the target */
};

static inline enum naming_status probe_status_of(enum probe_result result)
{
    return result == PROBE_PASSING   ? NAMING_PASSING
           : result == PROBE_WARNING ? NAMING_WARNING
                                     : NAMING_CRITICAL;
}

/* Of a check with this type. */
enum probe_kind probe_kind_of(const char *type);

/* The owner sets the first three members; their texts must outlive the probe. The rest begins as zeros. */
struct probe {
    enum probe_kind kind;
    const struct check_definition *definition;
    struct check_rule rule;

    struct redirect redirect;
    CURL *transfer;
    CURLU *url;
    bool is_resolving; /* Ending the transfer now would leave the resolver's thread behind */
    bool is_connected;
    /* The newest socket, while it connects to an address of a host name. libcurl may have closed it */
    struct {
        int fd;
        ino_t inode;
        uint64_t began_ms; /* 0: there is none */
    } attempt;
    bool is_void;         /* This node had no socket */
    bool is_cut;          /* The body was longer than the output */
    uint64_t answered_ms; /* When the status and the headers of HTTP had come; 0: not yet */
    char refused[INET6_ADDRSTRLEN]; /* The last address that the rule has refused */
    bool is_allowed;                /* It has allowed an address of the present host */
    char error[CURL_ERROR_SIZE];
    struct curl_slist *headers, *connect_to;
    size_t headers_bytes, body_bytes;
    char body[CHECK_OUTPUT_BYTES_MAX + 1];
};

/* Makes the transfer, in place of an earlier one. False: out of memory. probe_close() follows in either case. */
bool probe_open(struct probe *probe);
/* Gives up an address that has been silent for a quarter of the timeout, so that libcurl tries the name's next one.
 * Returns whether it did. */
bool probe_address_skip(struct probe *probe);
/* After a transfer. True: it has ended with a redirect, and probe_open() makes the next one. */
bool probe_follow(struct probe *probe);
/* The result of a transfer that has ended with this code, and its cause. */
enum probe_result probe_result(struct probe *probe, CURLcode code,
                               char ret_cause[static CHECK_OUTPUT_BYTES_MAX + 1]);
/* The target and the cause, in UTF-8, without the secrets of the definition. */
void probe_output(enum probe_kind kind, const struct check_definition *definition,
                  const char *cause, char ret_output[static CHECK_OUTPUT_BYTES_MAX + 1]);
void probe_close(struct probe *probe);

/* A part of an http or https URL, for curl_free(). NULL: there is none, or it is no such URL. */
char *probe_url_part(const char *url, CURLUPart part);

#endif
