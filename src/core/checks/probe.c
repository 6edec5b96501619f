/* Prepares the libcurl transfer for one run of an HTTP, TCP or gRPC health check, and turns its
 * outcome into a result and an output text. */
#include "core/checks/probe.h"

#include "base/bytes.h"
#include "base/ca_certificates.h"
#include "base/clock.h"
#include "base/utf8.h"
#include "runtime/metrics.h"
#include "runtime/networks.h"

#include <errno.h>
#include <netinet/tcp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

/* Limit for the headers of a response. Headers beyond it are not read. */
#define HEADERS_BYTES_MAX 32768

enum probe_kind probe_kind_of(const char *type)
{
    return strcmp(type, "http") == 0  ? PROBE_HTTP
           : strcmp(type, "tcp") == 0 ? PROBE_TCP
                                      : PROBE_GRPC;
}

char *probe_url_part(const char *url, CURLUPart part)
{
    CURLU *parsed = curl_url();
    char *text = NULL;
    if ((strncasecmp(url, "http://", 7) == 0 || strncasecmp(url, "https://", 8) == 0) &&
        curl_url_set(parsed, CURLUPART_URL, url, 0) == CURLUE_OK) {
        (void)curl_url_get(parsed, part, &text, 0);
    }
    curl_url_cleanup(parsed);
    return text;
}

/* ---- Called by libcurl ---- */

static int resolver_starts(void *, void *, void *context)
{
    struct probe *probe = context;
    probe->is_resolving = true;
    probe->is_allowed = false;
    return 0;
}

/* libcurl's callback for opening a socket. Refuses an address that the check may not call. If the
 * address came from a host name, remembers the socket for probe_address_skip(). */
static curl_socket_t socket_open(void *context, curlsocktype, struct curl_sockaddr *address)
{
    struct probe *probe = context;
    char text[INET6_ADDRSTRLEN];
    probe->is_resolving = false;
    networks_address_write(&address->addr, text);
    if (!allowed_addresses_include(&probe->rule, text)) {
        memcpy(probe->refused, text, sizeof(text));
        return CURL_SOCKET_BAD;
    }
    probe->is_allowed = true;
    const int fd = socket(address->family, address->socktype | SOCK_CLOEXEC, address->protocol);
    probe->is_void = fd < 0 && errno != EAFNOSUPPORT;
    struct stat status;
    const bool is_named = strstr(probe->definition->url, text) == NULL;
    if (is_named && fd >= 0 && fstat(fd, &status) == 0) {
        probe->attempt.fd = fd;
        probe->attempt.inode = status.st_ino;
        probe->attempt.began_ms = clock_now_ms();
    }
    return fd;
}

static int request_starts(void *context, char *, char *, int, int)
{
    ((struct probe *)context)->is_connected = true;
    return CURL_PREREQFUNC_OK;
}

static long status_of(const struct probe *probe)
{
    long status = 0;
    curl_easy_getinfo(probe->transfer, CURLINFO_RESPONSE_CODE, &status);
    return status;
}

static bool is_redirected(const struct probe *probe)
{
    return probe->answered_ms != 0 && !probe->definition->stops_at_redirect &&
           redirect_is_followed(status_of(probe));
}

/* libcurl's callback for a response header. Notes when the headers are complete. Aborts the
 * transfer if they are too long, or if the response is a redirect to follow, whose body is not
 * needed. */
static size_t header_take(const char *bytes, size_t size, size_t n, void *context)
{
    struct probe *probe = context;
    probe->headers_bytes += size * n;
    const bool is_full = probe->headers_bytes > HEADERS_BYTES_MAX;
    if (probe->kind == PROBE_HTTP && probe->answered_ms == 0 && status_of(probe) >= 200 &&
        (is_full || *bytes == '\r' || *bytes == '\n')) {
        probe->answered_ms = clock_now_ms();
    }
    return is_full || is_redirected(probe) ? 0 : n;
}

static size_t body_take(const char *bytes, size_t size, size_t n, void *context)
{
    struct probe *probe = context;
    const size_t room = CHECK_OUTPUT_BYTES_MAX - probe->body_bytes;
    probe->is_cut = size * n > room;
    const size_t taken = probe->is_cut ? room : size * n;
    memcpy(probe->body + probe->body_bytes, bytes, taken);
    probe->body_bytes += taken;
    return taken;
}

/* ---- Preparing the request. Functions with a bool result return false if out of memory ---- */

#define SET(option, value) (curl_easy_setopt(probe->transfer, CURLOPT_##option, value) == CURLE_OK)

__attribute__((format(printf, 2, 3))) static bool line_add(struct curl_slist **list,
                                                           const char *format, ...)
{
    char *line;
    va_list arguments;
    va_start(arguments, format);
    const int n = vasprintf(&line, format, arguments);
    va_end(arguments);
    if (n < 0) {
        return false;
    }
    struct curl_slist *longer = curl_slist_append(*list, line);
    *list = longer != NULL ? longer : *list;
    free(line);
    return longer != NULL;
}

static const char *url_of(const struct probe *probe)
{
    return probe->redirect.url != NULL ? probe->redirect.url : probe->definition->url;
}

static bool headers_prepare(struct probe *probe)
{
    bool has_accept = false;
    for (const char *line = probe->definition->headers; *line != '\0';) {
        const int n = (int)strcspn(line, "\n");
        has_accept = has_accept || strncasecmp(line, "Accept:", 7) == 0;
        if (redirect_keeps_header(&probe->redirect, line) &&
            !line_add(&probe->headers, "%.*s", n, line)) {
            return false;
        }
        line += n + (line[n] == '\n');
    }
    if (!has_accept && !line_add(&probe->headers, "Accept: text/plain, text/*, */*")) {
        return false;
    }
    return line_add(&probe->headers, "Connection: close");
}

static bool http_prepare(struct probe *probe)
{
    const char *method = probe->definition->method, *body = probe->definition->body;
    if (!headers_prepare(probe) || !SET(HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1)) {
        return false;
    }
    if (strcmp(method, "HEAD") == 0) {
        return SET(NOBODY, 1L);
    }
    if (probe->redirect.is_get || (*body == '\0' && strcmp(method, "GET") == 0)) {
        return true;
    }
    if (!SET(POSTFIELDS, body)) {
        return false;
    }
    /* The empty "Content-Type:" and "Expect:" suppress the headers that libcurl would add. */
    if (!line_add(&probe->headers, "Content-Type:") || !line_add(&probe->headers, "Expect:")) {
        return false;
    }
    if (strcmp(method, "POST") == 0) {
        return true;
    }
    return SET(CUSTOMREQUEST, method);
}

/* Prepares a gRPC health request. Its message is a HealthCheckRequest, whose only field is the
 * service name. */
static bool grpc_prepare(struct probe *probe)
{
    const size_t n = strnlen(probe->definition->body, PROBE_SERVICE_BYTES_MAX);
    const size_t size = 1 + bytes_varint_size(n) + n;
    unsigned char frame[8 + PROBE_SERVICE_BYTES_MAX] = {[5] = 0x0a};
    bytes_big_endian_put(frame + 1, size, 4);
    memcpy(bytes_varint_put(frame + 6, n), probe->definition->body, n);
    return curl_url_set(probe->url, CURLUPART_PATH, "/grpc.health.v1.Health/Check", 0) ==
               CURLUE_OK &&
           line_add(&probe->headers, "Content-Type: application/grpc") &&
           line_add(&probe->headers, "TE: trailers") &&
           SET(HTTP_VERSION, (long)CURL_HTTP_VERSION_2_PRIOR_KNOWLEDGE) &&
           SET(POSTFIELDSIZE, (long)(5 + size)) && SET(COPYPOSTFIELDS, frame);
}

/* Makes the transfer use the check's TLS server name. libcurl takes that name from the URL, so the
 * URL's host is replaced. The connection and the Host header keep the original host. If the user
 * has set a Host header too, libcurl sends the user's, because it comes first. */
static bool server_name_prepare(struct probe *probe)
{
    const char *name = probe->definition->server_name;
    char *host = probe_url_part(url_of(probe), CURLUPART_HOST);
    char *port = probe_url_part(url_of(probe), CURLUPART_PORT);
    const bool done = host != NULL && line_add(&probe->connect_to, "%s::%s:", name, host) &&
                      line_add(&probe->headers, "Host: %s%s%s", host, port != NULL ? ":" : "",
                               port != NULL ? port : "") &&
                      curl_url_set(probe->url, CURLUPART_HOST, name, 0) == CURLUE_OK &&
                      SET(CONNECT_TO, probe->connect_to);
    curl_free(host);
    curl_free(port);
    return done;
}

/* Configures certificate verification. If no CA directory is set, libcurl reads the CA file only
 * once for all transfers. */
static bool tls_prepare(struct probe *probe)
{
    if (probe->definition->skips_verify) {
        (void)SET(CAPATH, NULL);
        return SET(SSL_VERIFYPEER, 0L) && SET(SSL_VERIFYHOST, 0L) && SET(CAINFO, NULL);
    }
    char *built_in = NULL;
    (void)curl_easy_getinfo(probe->transfer, CURLINFO_CAINFO, &built_in);
    const struct ca_certificates authorities = ca_certificates_of_system(built_in);
    (void)SET(CAPATH, authorities.folder);
    return SET(CAINFO, authorities.file);
}

static bool transfer_prepare(struct probe *probe)
{
    return SET(NOSIGNAL, 1L) && SET(PROXY, "") && SET(FRESH_CONNECT, 1L) && SET(FORBID_REUSE, 1L) &&
           SET(DNS_CACHE_TIMEOUT, 0L) && SET(SSL_SESSIONID_CACHE, 0L) &&
#if LIBCURL_VERSION_NUM >= 0x075700
           SET(PROTOCOLS_STR, "http,https") && SET(QUICK_EXIT, 1L) &&
#else
           SET(PROTOCOLS, (long)(CURLPROTO_HTTP | CURLPROTO_HTTPS)) &&
#endif
           SET(UPLOAD_BUFFERSIZE, 16384L) && SET(USERAGENT, "Consul Health Check") &&
           SET(ERRORBUFFER, probe->error) && SET(RESOLVER_START_FUNCTION, resolver_starts) &&
           SET(RESOLVER_START_DATA, probe) && SET(OPENSOCKETFUNCTION, socket_open) &&
           SET(OPENSOCKETDATA, probe) && SET(HEADERFUNCTION, header_take) &&
           SET(HEADERDATA, probe) && SET(PREREQFUNCTION, request_starts) &&
           SET(PREREQDATA, probe) && SET(WRITEFUNCTION, body_take) && SET(WRITEDATA, probe);
}

static bool protocol_prepare(struct probe *probe)
{
    if (probe->kind == PROBE_HTTP) {
        return http_prepare(probe);
    }
    if (probe->kind == PROBE_GRPC) {
        return grpc_prepare(probe);
    }
    return SET(CONNECT_ONLY, 1L);
}

static void transfer_free(struct probe *probe)
{
    curl_easy_cleanup(probe->transfer);
    curl_url_cleanup(probe->url);
    curl_slist_free_all(probe->headers);
    curl_slist_free_all(probe->connect_to);
}

bool probe_open(struct probe *probe)
{
    transfer_free(probe);
    *probe = (struct probe){.kind = probe->kind,
                            .definition = probe->definition,
                            .rule = probe->rule,
                            .redirect = probe->redirect,
                            .transfer = curl_easy_init(),
                            .url = curl_url()};
    if (probe->transfer == NULL || !transfer_prepare(probe) || !tls_prepare(probe)) {
        return false;
    }
    if (curl_url_set(probe->url, CURLUPART_URL, url_of(probe), 0) != CURLUE_OK) {
        return false;
    }
    if (!protocol_prepare(probe)) {
        return false;
    }
    if (*probe->definition->server_name != '\0' && !server_name_prepare(probe)) {
        return false;
    }
    return SET(CURLU, probe->url) && SET(HTTPHEADER, probe->headers);
}

bool probe_address_skip(struct probe *probe)
{
    const int fd = probe->attempt.fd;
    if (probe->attempt.began_ms == 0 ||
        clock_now_ms() - probe->attempt.began_ms < probe->definition->timeout_ms / 4) {
        return false;
    }
    struct stat status;
    if (fstat(fd, &status) != 0 || status.st_ino != probe->attempt.inode) {
        return false;
    }
    struct tcp_info info;
    if (getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &(socklen_t){sizeof(info)}) != 0 ||
        info.tcpi_state != TCP_SYN_SENT) {
        return false;
    }
    return shutdown(fd, SHUT_RDWR) == 0;
}

bool probe_follow(struct probe *probe)
{
    struct curl_header *location;
    return is_redirected(probe) &&
           curl_easy_header(probe->transfer, "Location", 0, CURLH_HEADER, -1, &location) ==
               CURLHE_OK &&
           redirect_follow(&probe->redirect, probe->definition->url, status_of(probe),
                           location->value);
}

void probe_close(struct probe *probe)
{
    transfer_free(probe);
    curl_free(probe->redirect.url);
}

/* ---- Results, and the output text that describes them ---- */

__attribute__((format(printf, 2, 3))) static void output_add(char *output, const char *format, ...)
{
    const size_t n = strlen(output);
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(output + n, CHECK_OUTPUT_BYTES_MAX + 1 - n, format, arguments);
    va_end(arguments);
}

/* Appends the check's target to `output`. Omits the URL's user, password and query, which may be
 * secrets. */
static void append_target(enum probe_kind kind, const struct check_definition *definition,
                          char *output)
{
    const char *url = definition->url;
    char *host = probe_url_part(url, CURLUPART_HOST), *port = probe_url_part(url, CURLUPART_PORT);
    char *path = NULL;
    if (kind == PROBE_HTTP) {
        output_add(output, "HTTP %s %.*s://", definition->method, (int)strcspn(url, ":"), url);
        path = probe_url_part(url, CURLUPART_PATH);
    } else {
        output_add(output, kind == PROBE_TCP ? "TCP connect " : "gRPC check ");
    }
    output_add(output, "%s%s%s%s: ", host != NULL ? host : "", port != NULL ? ":" : "",
               port != NULL ? port : "", path != NULL ? path : "");
    curl_free(host);
    curl_free(port);
    curl_free(path);
}

static enum probe_result http_judge(const struct probe *probe, long status, char *output)
{
    const uint64_t most = probe->definition->output_bytes;
    output_add(output, "%ld Output: %.*s", status,
               (int)(most < probe->body_bytes ? most : probe->body_bytes), probe->body);
    return status / 100 == 2 ? PROBE_PASSING : status == 429 ? PROBE_WARNING : PROBE_CRITICAL;
}

static enum probe_result grpc_judge(const struct probe *probe, long status, char *output)
{
    static const char serving[] = {0, 0, 0, 0, 2, 0x08, 1};
    struct curl_header *header;
    if (status != 200) {
        output_add(output, "HTTP status %ld", status);
    } else if (curl_easy_header(probe->transfer, "grpc-status", 0, CURLH_HEADER | CURLH_TRAILER, -1,
                                &header) == CURLHE_OK &&
               strcmp(header->value, "0") != 0) {
        output_add(output, "gRPC status %s%s", header->value,
                   strcmp(header->value, "5") == 0    ? ": unknown service"
                   : strcmp(header->value, "12") == 0 ? ": no grpc.health.v1 there"
                                                      : "");
    } else if (probe->body_bytes != sizeof(serving) ||
               memcmp(probe->body, serving, sizeof(serving)) != 0) {
        output_add(output, "not serving");
    } else {
        output_add(output, "success");
        return PROBE_PASSING;
    }
    return PROBE_CRITICAL;
}

enum probe_result probe_result(struct probe *probe, CURLcode code,
                               char ret_cause[static CHECK_OUTPUT_BYTES_MAX + 1])
{
    *ret_cause = '\0';
    if (probe->answered_ms != 0) {
        return http_judge(probe, status_of(probe), ret_cause);
    }
    if (code == CURLE_OUT_OF_MEMORY || (code != CURLE_OK && probe->is_void)) {
        return PROBE_VOID;
    }
    if (code == CURLE_COULDNT_CONNECT && !probe->is_allowed && *probe->refused != '\0') {
        metrics_add(METRIC_CHECKS_REFUSED, 1);
        output_add(ret_cause, ALLOWED_ADDRESSES_REFUSAL, probe->refused);
        return PROBE_REFUSED;
    }
    if (code == CURLE_OPERATION_TIMEDOUT && probe->is_resolving) {
        output_add(ret_cause, PROBE_RESOLVER_SILENT);
    } else if (code != CURLE_OK && !probe->is_cut) {
        output_add(ret_cause, "%s",
                   *probe->error != '\0' ? probe->error : curl_easy_strerror(code));
    } else if (probe->kind == PROBE_HTTP) {
        output_add(ret_cause, "the response ends within its headers");
    } else if (probe->kind == PROBE_GRPC) {
        return grpc_judge(probe, status_of(probe), ret_cause);
    } else {
        output_add(ret_cause, "Success");
        return PROBE_PASSING;
    }
    return PROBE_CRITICAL;
}

void probe_output(enum probe_kind kind, const struct check_definition *definition,
                  const char *cause, char ret_output[static CHECK_OUTPUT_BYTES_MAX + 1])
{
    *ret_output = '\0';
    append_target(kind, definition, ret_output);
    output_add(ret_output, "%s", cause);
    utf8_repair(ret_output, strlen(ret_output));
}
