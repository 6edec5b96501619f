/* Opens HTTP clients with this node's credentials for requests to other nodes, and explains
 * failures of TLS and authentication. */
#include "node/joining/node_client.h"

#include "base/ca_certificates.h"
#include "base/clock.h"
#include "base/error_text.h"
#include "base/file.h"
#include "client/library/call.h"
#include "client/library/join.h"
#include "runtime/log.h"
#include "runtime/resolver.h"
#include "runtime/source.h"
#include "security/tls/tls.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TOKEN_BYTES         4096
#define AUTHORITY_BYTES_MAX ((size_t)16 << 20)
#define WARNING_PAUSE_MS    60000

/* ---- Reading the token and the CA certificates from files ---- */

static bool has_token(const struct node_client *node_client)
{
    return node_client != NULL && *node_client->token_file != '\0';
}

/* Reads the token from the first line of the token file. Returns NULL on success. Otherwise returns
 * the reason, and `ret_token` is empty. */
static const char *token_read(const struct node_client *node_client, char ret_token[TOKEN_BYTES])
{
    if (file_load(AT_FDCWD, node_client->token_file, ret_token, TOKEN_BYTES) < 0) {
        return strerror(errno);
    }
    size_t length = 0;
    while ((unsigned char)ret_token[length] >= ' ' && ret_token[length] != 0x7f) {
        length++;
    }
    if (length == TOKEN_BYTES - 1) {
        ret_token[0] = '\0';
        return "its first line is longer than any token. Name a file with only the token";
    }
    ret_token[length] = '\0';
    return length > 0 ? NULL : "its first line must be a token, as from `tierkv user token NAME`";
}

bool node_client_check(const struct node_client *node_client, char *ret_reason, size_t size)
{
    char token[TOKEN_BYTES];
    const char *fault = NULL;
    if (has_token(node_client)) {
        fault = token_read(node_client, token);
    }
    explicit_bzero(token, sizeof(token));
    if (fault != NULL) {
        snprintf(ret_reason, size, "join_token_file %s: %s", node_client->token_file, fault);
    }
    return fault == NULL;
}

/* Appends the file at `path` and a newline to `out`. An unreadable file is skipped silently,
 * because the thread that reloads certificates reports it. */
static void file_append(FILE *out, const char *path)
{
    FILE *file = fopen(path, "re");
    char part[4096];
    size_t n = sizeof(part);
    for (size_t total = 0; file != NULL && n == sizeof(part) && total < AUTHORITY_BYTES_MAX;
         total += n) {
        n = fread(part, 1, sizeof(part), file);
        fwrite(part, 1, n, out);
    }
    fputc('\n', out);
    if (file != NULL) {
        fclose(file);
    }
}

/* Reads the CA certificates for peers and for clients into one string, which the caller frees. If
 * `of_clients` is empty, uses the system's CA file instead. Returns NULL if out of memory. */
static char *authorities_read(const char *of_clients, const char *of_peers)
{
    char *text = NULL;
    size_t n = 0;
    FILE *out = open_memstream(&text, &n);
    if (out == NULL) {
        return NULL;
    }
    file_append(out, of_peers);
    if (*of_clients == '\0') {
        of_clients = ca_certificates_of_system(NULL).file;
    }
    if (of_clients != NULL && strcmp(of_clients, of_peers) != 0) {
        file_append(out, of_clients);
    }
    if (fclose(out) != 0) {
        free(text);
        return NULL;
    }
    return text;
}

/* ---- Opening an HTTP client ---- */

/* Resolves HOST:PORT for the HTTP client, as its exchange_resolver callback. Returns an allocated
 * string "HOST:PORT:IP,IP,...", which is empty for an IPv6 literal or an invalid address. Returns
 * NULL on failure. */
static char *addresses_find(const char *text, uint64_t ms, const atomic_bool *cancelled)
{
    struct address address;
    struct addrinfo *found;
    if (*text == '[' || !address_parse(text, &address)) {
        return strdup("");
    }
    if (resolver_wait(&address, ms, cancelled, &found) != 0) {
        return NULL;
    }
    char line[2048];
    size_t n = (size_t)snprintf(line, sizeof(line), "%s:%u", address.host, address.port);
    for (const struct addrinfo *at = found; at != NULL && n + SOURCE_TEXT_BYTES < sizeof(line);
         at = at->ai_next) {
        const struct source source = source_of_address(at->ai_addr);
        line[n++] = at == found ? ':' : ',';
        n += source_text(&source, line + n);
    }
    free(found);
    return strndup(line, n);
}

int node_client_open(const struct node_client *node_client, const char *endpoints,
                     uint32_t timeout_ms, struct tierkv_client **ret_client)
{
    const struct tierkv_client_options options = {.endpoints = endpoints, .timeout_ms = timeout_ms};
    if (node_client == NULL) {
        return tierkv_client_open(&options, ret_client);
    }
    char token[TOKEN_BYTES] = "", *authorities = NULL;
    struct tierkv_security security = {.size = sizeof(security), .token = token};
    struct client_trust trust = {.tls = node_client->requires_tls  ? CLIENT_TLS_REQUIRED
                                        : node_client->tls != NULL ? CLIENT_TLS_PREFERRED
                                                                   : CLIENT_TLS_AS_WRITTEN};
    if (node_client->tls != NULL) {
        const struct tls_side_options *clients = tls_side_options(node_client->tls, TLS_CLIENTS);
        const struct tls_side_options *peers = tls_side_options(node_client->tls, TLS_PEERS);
        security.certificate = peers->certificate;
        security.key = peers->key;
        trust.trusts_system = *clients->authority == '\0';
        if (*peers->authority != '\0') {
            trust.authorities = authorities =
                authorities_read(clients->authority, peers->authority);
            if (authorities == NULL) {
                return TIERKV_NO_MEMORY;
            }
        }
    }
    if (has_token(node_client)) {
        /* If the token cannot be read, continue without it. node_client_explain() reports the cause
         * if a request is refused. */
        token_read(node_client, token);
    }
    const int error = client_open_trusting(&options, &security, &trust, ret_client);
    if (error == 0) {
        exchange_resolver_set((*ret_client)->exchange, addresses_find);
    }
    explicit_bzero(token, sizeof(token));
    free(authorities);
    return error;
}

/* ---- Explaining failures of TLS and authentication ---- */

static const char *refusal_remedy(const struct node_client *node_client, long status)
{
    if (has_token(node_client)) {
        return status == 401 ? "the cluster does not know the token in join_token_file: make one "
                               "with `tierkv user token NAME`"
                             : "the user of the token in join_token_file needs a role with "
                               "`tierkv role grant ROLE monitor,join`";
    }
    return node_client != NULL && node_client->tls != NULL
               ? "this node needs a certificate for its own name from the peers' authority "
                 "(`tierkv certificates node NAME`), or join_token_file where nodes have no TLS"
               : "set join_token_file to a file with a token of a user who has the rights monitor "
                 "and join, or give this node a certificate (`tierkv certificates node NAME`)";
}

bool node_client_explain(const struct node_client *node_client, const struct tierkv_client *client,
                         int error, char *ret_reason, size_t size)
{
    const long status = tierkv_client_status(client);
    const char *text = tierkv_client_error_text(client);
    if (error == TIERKV_TLS && client->tls_failure == EXCHANGE_NOT_TLS) {
        snprintf(ret_reason, size,
                 "%.*s has no TLS, and this node asks only with TLS: use tls-clients optional, and "
                 "join without https://, until all nodes have certificates",
                 (int)strcspn(text, " ") - 1, text);
    } else if (error == TIERKV_TLS && client->tls_failure == EXCHANGE_ONLY_TLS) {
        snprintf(ret_reason, size,
                 "%.*s requires TLS: make a certificate with `tierkv certificates node NAME`, and "
                 "set tls-certificate, tls-key and tls-authority",
                 (int)strcspn(text, " ") - 1, text);
    } else if (error == TIERKV_TLS) {
        snprintf(ret_reason, size, "%s", text);
    } else if (error != TIERKV_REFUSED || (status != 401 && status != 403)) {
        return false;
    } else if (node_client_check(node_client, ret_reason, size)) {
        snprintf(ret_reason, size, "%.*s answered %ld: %s", (int)strcspn(text, " "), text, status,
                 refusal_remedy(node_client, status));
    }
    return true;
}

static bool warning_is_due(struct node_client *node_client, const char *address)
{
    unsigned hash = 0;
    for (const char *at = address; *at != '\0'; at++) {
        hash = hash * 31 + (unsigned char)*at;
    }
    _Atomic uint64_t *quiet_until_ms = &node_client->quiet_until_ms[hash % NODE_CLIENT_WARNINGS];
    uint64_t until_ms = atomic_load(quiet_until_ms);
    const uint64_t now_ms = clock_now_ms();
    return now_ms >= until_ms &&
           atomic_compare_exchange_strong(quiet_until_ms, &until_ms, now_ms + WARNING_PAUSE_MS);
}

enum node_client_result node_client_ask(struct node_client *node_client, const char *address,
                                        uint32_t timeout_ms, const char *target, const char *body,
                                        json_t **ret_json)
{
    const struct call call = {.method = body != NULL ? "POST" : "GET",
                              .target = target,
                              .body = body,
                              .body_len = body != NULL ? strlen(body) : 0,
                              .content_type = body != NULL ? "application/json" : NULL,
                              .anywhere = true};
    struct tierkv_client *client;
    char *text = NULL, reason[1024];
    *ret_json = NULL;
    if (node_client_open(node_client, address, timeout_ms, &client) != 0) {
        return NODE_CLIENT_SILENCE;
    }
    const int error = call_text(client, &call, &text);
    const bool is_barred = node_client_explain(node_client, client, error, reason, sizeof(reason));
    if (error == 0) {
        *ret_json = json_loads(text, 0, NULL);
    } else if (is_barred && node_client != NULL && warning_is_due(node_client, address)) {
        log_warning("another node cannot be asked for its status", LOG_TEXT("address", address),
                    LOG_TEXT("reason", reason));
    }
    free(text);
    tierkv_client_close(client);
    return is_barred           ? NODE_CLIENT_BARRED
           : *ret_json != NULL ? NODE_CLIENT_ANSWERED
                               : NODE_CLIENT_SILENCE;
}

int node_client_leave(const struct node_client *node_client, const char *endpoints,
                      const struct tierkv_node *node, uint32_t timeout_ms, char *ret_reason,
                      size_t size)
{
    struct tierkv_client *client;
    int error = node_client_open(node_client, endpoints, timeout_ms, &client);
    if (error != 0) {
        return error_text_print(ret_reason, size, "%s", tierkv_strerror(error));
    }
    error = client_leave(client, node);
    if (error != 0 && !node_client_explain(node_client, client, error, ret_reason, size)) {
        snprintf(ret_reason, size, "%s", tierkv_client_error_text(client));
    }
    tierkv_client_close(client);
    return error != 0 ? -1 : 0;
}
