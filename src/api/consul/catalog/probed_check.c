/* Parses and validates the definition of an HTTP, TCP or gRPC health check. The cluster's leader
 * later runs such a check, by connecting to the check's target. */
#include "api/consul/catalog/probed_check.h"

#include "api/consul/decode.h"
#include "base/text.h"
#include "core/checks/probe.h"
#include "runtime/address.h"
#include "runtime/networks.h"

#include <stdlib.h>
#include <string.h>

#define INTERVAL_MS_MIN 1000
#define TIMEOUT_MS      10000
#define TIMEOUT_MS_MAX  300000
#define NAME_LETTERS    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"
#define TOKEN_LETTERS   NAME_LETTERS "!#$%&'*+^`|~"

static bool consists_of(const char *text, const char *letters)
{
    return *text != '\0' && text[strspn(text, letters)] == '\0';
}

/* ---- The request that the check sends ---- */

/* Converts the field "Header", a map from names to lists of values, into one header line for each
 * value. */
static const char *headers_read(struct builder *builder, json_t *object)
{
    json_t *all = decode_member(builder, object, "Header", JSON_OBJECT);
    struct text lines = {0};
    for (void *at = json_object_iter(all); at != NULL; at = json_object_iter_next(all, at)) {
        const char *name = json_object_iter_key(at);
        const json_t *values = json_object_iter_value(at);
        if (!json_is_array(values) && !json_is_null(values)) {
            builder_fail(builder, 400, DECODE_FAILED "expected lists in Header");
        }
        for (size_t i = 0; i < json_array_size(values) && lines.n <= CATALOG_ITEM_BYTES_MAX; i++) {
            const char *value =
                json_string_value(decode_element(builder, values, i, "Header", JSON_STRING));
            if (value == NULL || !consists_of(name, TOKEN_LETTERS) ||
                strpbrk(value, "\r\n") != NULL) {
                builder_fail(builder, 400, "Invalid check: \"%.64s\" is no valid Header", name);
                break;
            }
            text_add_string(&lines, name);
            /* "Name;" is libcurl's syntax for a header with an empty value. */
            text_add_string(&lines, *value != '\0' ? ": " : ";");
            text_add_string(&lines, value);
            text_add_string(&lines, "\n");
        }
    }
    if (lines.failed) {
        builder_fail(builder, 500, "out of memory");
    }
    const char *copy = "";
    if (lines.n > 0) {
        copy = h2o_strdup(builder->pool, lines.bytes, lines.n).base;
    }
    free(lines.bytes);
    return copy;
}

static void http_read(struct builder *builder, json_t *object, struct check_definition *definition)
{
    definition->url = decode_text(builder, object, "HTTP", "");
    definition->method = decode_text(builder, object, "Method", "GET");
    definition->headers = headers_read(builder, object);
    definition->body = decode_text(builder, object, "Body", "");
    definition->stops_at_redirect = decode_flag(builder, object, "DisableRedirects");
    if (!consists_of(definition->method, TOKEN_LETTERS)) {
        builder_fail(builder, 400, "Invalid check: \"%.64s\" is no valid Method",
                     definition->method);
    }
}

/* Reads the target of a TCP or gRPC check from the field `name`, which is "TCP" or "GRPC". As in
 * Go, an empty host means localhost. */
static void connection_read(struct builder *builder, json_t *object, const char *name,
                            struct check_definition *definition)
{
    const bool is_grpc = strcmp(name, "GRPC") == 0;
    const char *target = decode_text(builder, object, name, "");
    const size_t n = is_grpc ? strcspn(target, "/") : strlen(target);
    const char *where =
        builder_print(builder, "%s%.*s", *target == ':' ? "localhost" : "", (int)n, target);
    const bool has_tls = decode_flag(builder, object, is_grpc ? "GRPCUseTLS" : "TCPUseTLS");
    struct address address;
    definition->url = builder_print(builder, "%s://%s", has_tls ? "https" : "http", where);
    definition->body = target + n + (target[n] == '/');
    if (!address_parse(where, &address) || address.port == 0 ||
        strlen(definition->body) > PROBE_SERVICE_BYTES_MAX) {
        builder_fail(builder, 400, "Invalid check: %s must be HOST:PORT%s", name,
                     is_grpc ? " or HOST:PORT/SERVICE" : "");
    }
}

static void server_name_read(struct builder *builder, json_t *object,
                             struct check_definition *definition)
{
    const char *name = decode_text(builder, object, "TLSServerName", "");
    if (*name != '\0' && (!consists_of(name, NAME_LETTERS) || strlen(name) > 253)) {
        builder_fail(builder, 400, "Invalid check: TLSServerName must be a host name");
    }
    definition->server_name = strncasecmp(definition->url, "https:", 6) == 0 ? name : "";
    definition->skips_verify = decode_flag(builder, object, "TLSSkipVerify");
}

/* ---- Parsing the check's durations and its success and failure thresholds ---- */

static uint64_t count_read(struct builder *builder, json_t *object, const char *name,
                           uint64_t otherwise)
{
    const json_int_t count = json_integer_value(decode_member(builder, object, name, JSON_INTEGER));
    if (count < 0) {
        builder_fail(builder, 400, "Invalid check: %s must not be negative", name);
    }
    return count > 0 ? (uint64_t)count : otherwise;
}

static void numbers_read(struct builder *builder, json_t *object,
                         struct check_definition *definition)
{
    const uint64_t interval_ms = decode_duration_ms(builder, object, "Interval");
    const uint64_t timeout_ms = decode_duration_ms(builder, object, "Timeout");
    const uint64_t failures = count_read(builder, object, "FailuresBeforeCritical", 0);
    definition->interval_ms = interval_ms > INTERVAL_MS_MIN ? interval_ms : INTERVAL_MS_MIN;
    definition->timeout_ms = timeout_ms == 0               ? TIMEOUT_MS
                             : timeout_ms < TIMEOUT_MS_MAX ? timeout_ms
                                                           : TIMEOUT_MS_MAX;
    definition->output_bytes = count_read(builder, object, "OutputMaxSize", CHECK_OUTPUT_BYTES_MAX);
    definition->successes_before_passing = count_read(builder, object, "SuccessBeforePassing", 0);
    definition->failures_before_warning =
        count_read(builder, object, "FailuresBeforeWarning", failures);
    definition->failures_before_critical = failures;
    if (interval_ms == 0) {
        builder_fail(builder, 400,
                     "Invalid check: Interval must be > 0 for Script, HTTP, H2PING, TCP, UDP or "
                     "OSService checks");
    } else if (decode_duration_ms(builder, object, "TTL") != 0) {
        builder_fail(builder, 400, "Invalid check: Interval and TTL cannot both be specified");
    } else if (definition->failures_before_warning > failures) {
        builder_fail(
            builder, 400,
            "Invalid check: FailuresBeforeWarning can't be higher than FailuresBeforeCritical");
    }
}

/* ---- Allowed targets ---- */

/* Handles a health check that a client has registered over a loopback connection. Records this
 * member's machine in `definition` as the place where the check was registered.
 *
 * Returns the networks to which the check must not connect. These are the loopback networks if some
 * member runs on another machine, because that member may become the leader and run the check
 * there. Otherwise returns "".
 */
static const char *machine_read(struct builder *builder, const struct replica *replica,
                                struct check_definition *definition)
{
    struct replica_status status;
    struct address here = {.host = ""}, other;
    char own[NETWORKS_OWN_BYTES];
    replica_status(replica, &status);
    networks_own(own);
    (void)address_parse(status.raft_address, &here);
    definition->from = builder_print(builder, "%s", allowed_addresses_from(definition->from, own));
    definition->member_host = builder_print(builder, "%s", here.host);
    for (size_t i = 0; i < status.n_members; i++) {
        if (address_parse(status.members[i].raft_address, &other) &&
            !allowed_addresses_is_same_machine(here.host, own, other.host)) {
            return NETWORKS_LOOPBACK;
        }
    }
    return "";
}

/* Returns the URL with the host 0.0.0.0 or :: replaced by the client's address. With a Consul agent
 * these hosts mean the client's machine, and Nomad's own checks rely on that.
 *
 * `member_host` is the host in this member's Raft address if the client is on loopback and the
 * leader may run on another machine; otherwise it is NULL. If given, that host is used instead of
 * the client's address, and replaces loopback hosts too.
 */
static const char *target_complete(struct builder *builder, const char *url,
                                   const char *member_host)
{
    const char *machine = member_host != NULL ? member_host : builder->client;
    char *host = probe_url_part(url, CURLUPART_HOST), *text = NULL;
    CURLU *parsed = curl_url();
    if (host != NULL &&
        (strcmp(host, "0.0.0.0") == 0 || strcmp(host, "[::]") == 0 ||
         (member_host != NULL && (networks_is_loopback(host) || strcmp(host, "[::1]") == 0))) &&
        curl_url_set(parsed, CURLUPART_URL, url, 0) == CURLUE_OK &&
        curl_url_set(parsed, CURLUPART_HOST,
                     builder_print(builder, strchr(machine, ':') != NULL ? "[%s]" : "%s", machine),
                     0) == CURLUE_OK &&
        curl_url_get(parsed, CURLUPART_URL, &text, 0) == CURLUE_OK) {
        url = builder_print(builder, "%s", text);
    }
    curl_free(text);
    curl_free(host);
    curl_url_cleanup(parsed);
    return url;
}

static void target_verify(struct builder *builder, const char *url,
                          const struct allowed_addresses *rule)
{
    char *host = probe_url_part(url, CURLUPART_HOST);
    if (host == NULL) {
        builder_fail(builder, 400, "Invalid check: the target is no valid http or https URL");
        return;
    }
    const char *address = "127.0.0.1";
    if (strcasecmp(host, "localhost") != 0) {
        const char *start = host + (*host == '[');
        address = builder_print(builder, "%.*s", (int)strcspn(start, "]"), start);
    }
    if (networks_contain("0.0.0.0/0,::/0", address) && !allowed_addresses_include(rule, address)) {
        builder_fail(builder, 400, "Invalid check: " ALLOWED_ADDRESSES_REFUSAL, address);
    }
    curl_free(host);
}

bool probed_check_read(struct builder *builder, json_t *object,
                       const struct front_server_options *options, struct catalog_item *check)
{
    struct check_definition definition = {
        .method = "", .headers = "", .from = builder->client, .member_host = ""};
    if (decode_has(object, "HTTP")) {
        check->type = "http";
        http_read(builder, object, &definition);
    } else if (decode_has(object, "TCP")) {
        check->type = "tcp";
        connection_read(builder, object, "TCP", &definition);
    } else if (decode_has(object, "GRPC")) {
        check->type = "grpc";
        connection_read(builder, object, "GRPC", &definition);
    } else {
        return false;
    }
    numbers_read(builder, object, &definition);
    server_name_read(builder, object, &definition);
    const char *excluded = "";
    if (networks_contain(NETWORKS_LOOPBACK, builder->client)) {
        excluded = machine_read(builder, options->replica, &definition);
    }
    const char *networks = options->check_networks != NULL ? options->check_networks : "";
    definition.url =
        target_complete(builder, definition.url, *excluded != '\0' ? definition.member_host : NULL);
    target_verify(builder, definition.url,
                  &(struct allowed_addresses){
                      .networks = networks, .from = definition.from, .excluded = excluded});
    char *text = check_definition_write(&definition);
    if (text == NULL) {
        builder_fail(builder, 500, "out of memory");
    }
    check->details = builder_print(builder, "%s", text != NULL ? text : "");
    check->flags = CATALOG_PROBED;
    free(text);
    return true;
}
