/* Checks the relations between settings, and the form of addresses and names. Each check returns 0,
 * or -1 with the first fault that it finds. */
#include "runtime/settings/config_check.h"

#include "runtime/address.h"
#include "runtime/networks.h"
#include "runtime/settings/config_prefixes.h"
#include "runtime/settings/config_value.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

__attribute__((format(printf, 3, 4))) static int
refuse(struct config_objection *objection, enum config_setting setting, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(objection->reason, sizeof(objection->reason), format, arguments);
    va_end(arguments);
    objection->setting = setting;
    return -1;
}

static int name_check(struct config_objection *objection, const struct config *config)
{
    if (*config->node_id == '\0' || address_is_host_name(config->node_id)) {
        return 0;
    }
    return refuse(objection, CONFIG_SETTING_node_id,
                  "\"%s\" must consist of letters, digits, dots, hyphens and underscores",
                  config->node_id);
}

/* Checks a listen address and the address that is advertised for it (`told`). Others must be able
 * to connect to the advertised one. It may be omitted unless the listen address is a wildcard. */
static int addresses_check(struct config_objection *objection, enum config_setting listen_setting,
                           const char *listen, enum config_setting told_setting, const char *told)
{
    struct address address;
    if (!address_parse(listen, &address)) {
        return refuse(objection, listen_setting,
                      "\"%s\" must be HOST:PORT, with an IPv6 address in brackets", listen);
    }
    if (*told == '\0' && address_is_wildcard(&address)) {
        return refuse(
            objection, listen_setting,
            "%s is every address of this machine: set %s to the HOST:PORT that others connect to",
            listen, config_rows[told_setting].name);
    }
    if (*told != '\0' &&
        (!address_parse(told, &address) || address.port == 0 || address_is_wildcard(&address))) {
        return refuse(
            objection, told_setting,
            "\"%s\" must be the HOST:PORT that others connect to, with an IPv6 address in "
            "brackets",
            told);
    }
    return 0;
}

/* Checks etcd_listen and etcd_address. A wildcard listener needs no etcd_address, because clients
 * then get the host of the HTTP address. */
static int etcd_check(struct config_objection *objection, const struct config *config)
{
    struct address address;
    if (*config->etcd_address == '\0' &&
        (*config->etcd_listen == '\0' || address_parse(config->etcd_listen, &address))) {
        return 0;
    }
    if (*config->etcd_listen == '\0') {
        return refuse(objection, CONFIG_SETTING_etcd_address, "needs the setting etcd_listen");
    }
    return addresses_check(objection, CONFIG_SETTING_etcd_listen, config->etcd_listen,
                           CONFIG_SETTING_etcd_address, config->etcd_address);
}

/* Checks the form of etcd_version. Clients parse this version, and choose their requests by it. */
static int etcd_version_check(struct config_objection *objection, const struct config *config)
{
    int length = 0;
    if (sscanf(config->etcd_version, "3.%*[0-9].%*[0-9]%n", &length) == 0 &&
        config->etcd_version[length] == '\0') {
        return 0;
    }
    return refuse(objection, CONFIG_SETTING_etcd_version,
                  "\"%s\" must be 3.MINOR.PATCH, such as 3.7.1", config->etcd_version);
}

/* Checks the address of an optional listener. A wildcard is allowed, since this address is not
 * advertised. */
static int listen_check(struct config_objection *objection, enum config_setting setting,
                        const char *listen)
{
    struct address address;
    if (*listen == '\0' || address_parse(listen, &address)) {
        return 0;
    }
    return refuse(objection, setting, "\"%s\" must be HOST:PORT, with an IPv6 address in brackets",
                  listen);
}

/* Checks that the datacenter's name can be a DNS label. */
static int datacenter_check(struct config_objection *objection, const struct config *config)
{
    const char *name = config->datacenter;
    if (name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-_")] == '\0') {
        return 0;
    }
    return refuse(objection, CONFIG_SETTING_datacenter,
                  "\"%s\" may have only small letters, digits, - and _", name);
}

static int networks_check(struct config_objection *objection, const struct config *config)
{
    const char *fault = networks_fault(config->check_networks);
    if (fault == NULL) {
        return 0;
    }
    return refuse(objection, CONFIG_SETTING_check_networks,
                  "\"%.*s\" must be an IP address, or a network such as 10.0.0.0/8",
                  (int)strcspn(fault, ","), fault);
}

static int join_check(struct config_objection *objection, const struct config *config)
{
    const char *at = config->join;
    while (*config->join != '\0') {
        char one[sizeof(((struct address *)NULL)->host)];
        struct address address;
        at += strncmp(at, "https://", strlen("https://")) == 0 ? strlen("https://") : 0;
        const size_t length = strcspn(at, ",");
        snprintf(one, sizeof(one), "%.*s", (int)(length < sizeof(one) ? length : sizeof(one)), at);
        if (length >= sizeof(one) || !address_parse(one, &address) || address.port == 0) {
            return refuse(objection, CONFIG_SETTING_join,
                          "\"%s\" must be HOST:PORT; several are separated by commas", one);
        }
        if (at[length] == '\0') {
            break;
        }
        at += length + 1;
    }
    return 0;
}

static int keep_warm_check(struct config_objection *objection, const struct config *config)
{
    enum { SHOWN_BYTES = 60 };
    const size_t n = config_prefixes_count(config->keep_warm);
    const char *at = config->keep_warm;
    for (size_t i = 0; i < n; i++) {
        struct config_prefix prefix;
        const char *text = at;
        const size_t length = strcspn(text, ",");
        const char *problem = config_prefix_next(&at, &prefix);
        if (problem != NULL && length > 0 && length <= SHOWN_BYTES) {
            return refuse(objection, CONFIG_SETTING_keep_warm, "the prefix \"%.*s\" %s",
                          (int)length, text, problem);
        }
        if (problem != NULL) {
            return refuse(objection, CONFIG_SETTING_keep_warm, "prefix number %zu %s", i + 1,
                          problem);
        }
    }
    return 0;
}

static int restore_check(struct config_objection *objection, const struct config *config)
{
    if (*config->restore != '\0' && *config->join != '\0' && *config->initial_cluster == '\0') {
        return refuse(objection, CONFIG_SETTING_restore,
                      "founds a new cluster, and join enters another one: give only one of them");
    }
    return 0;
}

uint32_t config_idle_grace_ms(const struct config *config)
{
    enum { GRACE_MS = 15000 };

    return config->sources[CONFIG_SETTING_idle_timeout] == CONFIG_FROM_DEFAULT ? GRACE_MS : 0;
}

uint32_t config_election_timeout_ms(const struct config *config)
{
    enum { AUTO_MS_MAX = 1000 };

    return config->election_timeout != 0 ? (uint32_t)config->election_timeout : AUTO_MS_MAX;
}

/* Computes the size of the largest write, as command/codec.c encodes it: a header, and for each key
 * a header, the key and its value. A JSON request body needs only KEY_JSON bytes of punctuation for
 * each key, less than the key's header, so the encoded write may be longer than the body. A key
 * counts as 511 bytes although it may be longer. A larger figure would refuse settings that nodes
 * run with. */
uint64_t config_write_bytes_max(const struct config *config)
{
    enum { HEAD = 16, KEY_HEAD = 24, KEY_BYTES_MAX = 511, KEYS_MAX = 4096, KEY_JSON = 6 };
    const uint64_t put = HEAD + KEY_HEAD + KEY_BYTES_MAX + config->max_value_bytes;
    const uint64_t post = HEAD + KEYS_MAX * (KEY_HEAD - KEY_JSON) + config->max_body_bytes;
    return put > post ? put : post;
}

/* Checks that operations_bytes_max, the memory for waiting writes, can hold the largest write. The
 * node admits one write beyond that limit. With this check, waiting writes thus take at most twice
 * the limit. */
static int writes_check(struct config_objection *objection, const struct config *config)
{
    const uint64_t least = config_write_bytes_max(config);
    if (config->operations_bytes_max == 0 || config->operations_bytes_max >= least) {
        return 0;
    }
    return refuse(objection, CONFIG_SETTING_operations_bytes_max,
                  "must be at least %llu, the size of the largest write that max_value_bytes "
                  "(%llu) and max_body_bytes (%llu) allow",
                  (unsigned long long)least, (unsigned long long)config->max_value_bytes,
                  (unsigned long long)config->max_body_bytes);
}

static int latencies_check(struct config_objection *objection, const struct config *config)
{
    double figures[CONFIG_FIGURES_N];
    if (!config_figures_parse(config->tier_latencies, figures) || figures[0] > figures[1] ||
        figures[1] > figures[2]) {
        return refuse(objection, CONFIG_SETTING_tier_latencies,
                      "\"%s\" must be three rising numbers such as 1,100,8000",
                      config->tier_latencies);
    }
    return 0;
}

/* Refuses a path that begins with ~/, which only a shell expands. The path passes if a folder named
 * ~ really exists. */
static int folder_check(struct config_objection *objection, enum config_setting setting,
                        const char *folder)
{
    const char *home = getenv("HOME");
    if (strncmp(folder, "~/", 2) != 0 || access("~", F_OK) == 0) {
        return 0;
    }
    return refuse(objection, setting, "\"%s\": only a shell replaces ~; write %s%s", folder,
                  home != NULL ? home : "/home/USER", folder + 1);
}

static int pair_check(struct config_objection *objection, enum config_setting setting,
                      const char *certificate, const char *key, const char *key_name)
{
    if ((*certificate == '\0') == (*key == '\0')) {
        return 0;
    }
    return refuse(objection, setting, "must be set together with %s", key_name);
}

static int tls_check(struct config_objection *objection, const struct config *config)
{
    const bool certified = *config->tls_certificate != '\0' || *config->peer_certificate != '\0';
    const bool has_authority = *config->tls_authority != '\0' || *config->peer_authority != '\0';
    if (pair_check(objection, CONFIG_SETTING_tls_certificate, config->tls_certificate,
                   config->tls_key, "tls_key") != 0 ||
        pair_check(objection, CONFIG_SETTING_peer_certificate, config->peer_certificate,
                   config->peer_key, "peer_key") != 0) {
        return -1;
    }
    if (has_authority && !certified) {
        return refuse(objection, CONFIG_SETTING_tls_certificate,
                      "is needed: an authority alone does not turn TLS on");
    }
    if (certified && !has_authority && strcmp(config->tls_peers, "off") != 0) {
        return refuse(
            objection, CONFIG_SETTING_tls_authority,
            "is needed to check other nodes; a node without any can set tls_peers to off");
    }
    return 0;
}

static int trace_check(struct config_objection *objection, const struct config *config)
{
    if (*config->access_trace != '\0' && strcmp(config->access_trace, config->audit_log) == 0) {
        return refuse(objection, CONFIG_SETTING_access_trace, "must not be the file of audit_log");
    }
    return folder_check(objection, CONFIG_SETTING_access_trace, config->access_trace);
}

int config_check(const struct config *config, struct config_objection *objection)
{
    if (folder_check(objection, CONFIG_SETTING_data_dir, config->data_dir) != 0 ||
        folder_check(objection, CONFIG_SETTING_cold_dir, config->cold_dir) != 0 ||
        name_check(objection, config) != 0 || join_check(objection, config) != 0 ||
        restore_check(objection, config) != 0 || datacenter_check(objection, config) != 0) {
        return -1;
    }
    if (addresses_check(objection, CONFIG_SETTING_http_listen, config->http_listen,
                        CONFIG_SETTING_http_address, config->http_address) != 0 ||
        addresses_check(objection, CONFIG_SETTING_raft_listen, config->raft_listen,
                        CONFIG_SETTING_raft_address, config->raft_address) != 0 ||
        etcd_check(objection, config) != 0 || etcd_version_check(objection, config) != 0 ||
        listen_check(objection, CONFIG_SETTING_consul_listen, config->consul_listen) != 0 ||
        listen_check(objection, CONFIG_SETTING_metrics_listen, config->metrics_listen) != 0 ||
        listen_check(objection, CONFIG_SETTING_dns_listen, config->dns_listen) != 0) {
        return -1;
    }
    if (config->rejoin &&
        (*config->node_id == '\0' || (*config->join == '\0' && *config->initial_cluster == '\0'))) {
        return refuse(objection, CONFIG_SETTING_rejoin,
                      "needs node_id, and join or initial_cluster: an empty node knows neither its "
                      "name nor its cluster");
    }
    if (config->heartbeat * 2 > config_election_timeout_ms(config)) {
        return refuse(objection, CONFIG_SETTING_heartbeat,
                      "must be at most half of election_timeout (%ums)",
                      config_election_timeout_ms(config));
    }
    if (tls_check(objection, config) != 0 || writes_check(objection, config) != 0 ||
        latencies_check(objection, config) != 0 || trace_check(objection, config) != 0 ||
        keep_warm_check(objection, config) != 0 || networks_check(objection, config) != 0) {
        return -1;
    }
    if (strcmp(config->policy, "auto") == 0 && !config->curve) {
        return refuse(objection, CONFIG_SETTING_policy, "auto needs the setting curve to be true");
    }
    if (config->warm_map_bytes < config->warm_bytes) {
        return refuse(objection, CONFIG_SETTING_warm_map_bytes,
                      "must be at least warm_bytes (%llu)", (unsigned long long)config->warm_bytes);
    }
    return 0;
}
