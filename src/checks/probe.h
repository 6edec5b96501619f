/* One run of an HTTP, TCP or gRPC check, as a transfer of libcurl.
 *
 * Each run has connections of its own and uses no proxy. The rule is applied whenever a socket is opened, so it
 * holds after name resolution and for redirects. The owner drives the transfer, and ends it when its time is
 * over. The checker's thread. */
#ifndef TIERKV_CHECKS_PROBE_H
#define TIERKV_CHECKS_PROBE_H

#include "checks/definition.h"
#include "checks/rule.h"

#include <curl/curl.h>
#include <netinet/in.h>

#define PROBE_SERVICE_BYTES_MAX                                                                    \
    255 /* Of gRPC. Its length as a varint is then itself, or itself and 1 */

enum probe_kind { PROBE_HTTP, PROBE_TCP, PROBE_GRPC };

/* Of a check with this type. */
enum probe_kind probe_kind_of(const char *type);

/* The owner sets the first three members; their texts must outlive the probe. The rest begins as zeros. */
struct probe {
    enum probe_kind kind;
    const struct check_definition *definition;
    struct check_rule rule;

    CURL *transfer;
    CURLU *url;
    bool is_resolving; /* Ending the transfer now would leave the resolver's thread behind */
    bool is_void;      /* This node had no socket: the result says nothing about the target */
    bool is_cut;       /* The body was longer than the output */
    char refused[INET6_ADDRSTRLEN]; /* The last address that the rule has refused */
    bool is_allowed;                /* It has allowed an address of the present host */
    char error[CURL_ERROR_SIZE];
    struct curl_slist *headers, *connect_to;
    size_t headers_bytes, body_bytes;
    char body[CHECK_OUTPUT_BYTES_MAX + 1];
};

/* Makes the transfer. False: out of memory. probe_close() follows in either case. */
bool probe_open(struct probe *probe);
/* The result of a transfer that has ended with this code, and its cause. */
enum naming_status probe_result(struct probe *probe, CURLcode code,
                                char ret_cause[static CHECK_OUTPUT_BYTES_MAX + 1]);
/* The target and the cause, in UTF-8, without the secrets of the definition. */
void probe_output(const struct probe *probe, const char *cause,
                  char ret_output[static CHECK_OUTPUT_BYTES_MAX + 1]);
void probe_close(struct probe *probe);

/* A part of an http or https URL, for curl_free(). NULL: there is none, or it is no such URL. */
char *probe_url_part(const char *url, CURLUPart part);

#endif
