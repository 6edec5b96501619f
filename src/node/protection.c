/* Sets up TLS and the audit log. Refuses to start a node that other machines could reach without
 * TLS, unless `insecure` is set. */
#include "node/protection.h"

#include "base/error_text.h"
#include "runtime/log.h"
#include "runtime/resolver.h"
#include "runtime/source.h"
#include "security/audit.h"
#include "security/tls/tls.h"

#include <netdb.h>
#include <stdlib.h>
#include <string.h>

#define ADVICE                                                                                     \
    "Make certificates with `tierkv certificates init`, `tierkv certificates node NAME` and "      \
    "`tierkv certificates client root`, then set tls-certificate, tls-key and tls-authority"

/* ---- Reading the TLS settings ---- */

static enum tls_mode mode_of(const char *setting, const char *certificate)
{
    return *certificate == '\0' || strcmp(setting, "off") == 0 ? TLS_OFF
           : strcmp(setting, "optional") == 0                  ? TLS_OPTIONAL
                                                               : TLS_REQUIRED;
}

static void sides_read(const struct config *config, struct tls_side_options ret_sides[TLS_SIDES])
{
    const bool has_own = *config->peer_certificate != '\0';
    struct tls_side_options *peers = &ret_sides[TLS_PEERS];
    ret_sides[TLS_CLIENTS] = (struct tls_side_options){
        mode_of(config->tls_clients, config->tls_certificate), config->tls_certificate,
        config->tls_key, config->tls_authority, NULL};
    *peers = (struct tls_side_options){
        .certificate = has_own ? config->peer_certificate : config->tls_certificate,
        .key = has_own ? config->peer_key : config->tls_key,
        .authority =
            *config->peer_authority != '\0' ? config->peer_authority : config->tls_authority};
    peers->mode = mode_of(config->tls_peers, peers->certificate);
}

/* ---- Ports that other machines can reach without TLS ---- */

/* Whether `listen` resolves to any address that is not a loopback address. Returns false if the
 * name does not resolve; a later step reports that with a better message. */
static bool is_beyond_loopback(const char *listen)
{
    struct addrinfo *found;
    struct address address;
    if (!address_parse(listen, &address) ||
        resolver_wait(&address, RESOLVER_FOREVER, NULL, &found) != 0) {
        return false;
    }
    bool beyond = false;
    for (const struct addrinfo *at = found; at != NULL; at = at->ai_next) {
        const struct source source = source_of_address(at->ai_addr);
        beyond = beyond || !source_is_loopback(&source);
    }
    free(found);
    return beyond;
}

struct port {
    const char *setting, *listen;
    enum tls_side side;
};

/* Finds the first port that other machines can use without TLS. */
static bool open_port_find(const struct config *config,
                           const struct tls_side_options sides[TLS_SIDES], struct port *ret_port)
{
    const struct port ports[] = {{"http-listen", config->http_listen, TLS_CLIENTS},
                                 {"etcd-listen", config->etcd_listen, TLS_CLIENTS},
                                 {"consul-listen", config->consul_listen, TLS_CLIENTS},
                                 {"raft-listen", config->raft_listen, TLS_PEERS}};
    for (size_t i = 0; i < sizeof(ports) / sizeof(ports[0]); i++) {
        if (sides[ports[i].side].mode != TLS_REQUIRED && is_beyond_loopback(ports[i].listen)) {
            *ret_port = ports[i];
            return true;
        }
    }
    return false;
}

/* Fails if other machines could use a port without TLS. Only warns if `insecure` is set. */
static int exposure_check(const struct config *config,
                          const struct tls_side_options sides[TLS_SIDES], char *error_text,
                          size_t error_text_size)
{
    struct port port;
    if (!open_port_find(config, sides, &port)) {
        return 0;
    }
    const char *advice = *config->tls_certificate == '\0' ? ADVICE
                         : port.side == TLS_PEERS         ? "Set tls-peers to required"
                                                          : "Set tls-clients to required";
    if (!config->insecure) {
        return error_text_print(
            error_text, error_text_size,
            "%s %s is open to other machines, and TLS is not required there. %s"
            ". In a network where everybody may read and change everything, --insecure "
            "starts the node as it is",
            port.setting, port.listen, advice);
    }
    log_warning("this node is open to other machines without TLS",
                LOG_TEXT("setting", port.setting), LOG_TEXT("address", port.listen),
                LOG_TEXT("advice", advice),
                LOG_TEXT("without_a_pause", "docs/operating/security.md"));
    return 0;
}

/* ---- Setting up and releasing TLS and the audit log ---- */

int protection_open(struct protection *protection, const struct config *config, char *error_text,
                    size_t error_text_size)
{
    struct tls_side_options sides[TLS_SIDES];
    sides_read(config, sides);
    protection->trusts_all = config->insecure;
    struct address told;
    if (address_parse(*config->http_address != '\0' ? config->http_address : config->http_listen,
                      &told)) {
        sides[TLS_CLIENTS].host = told.host;
    }
    if (exposure_check(config, sides, error_text, error_text_size) != 0 ||
        tls_open(sides, &protection->tls, error_text, error_text_size) != 0) {
        return -1;
    }
    if (*config->audit_log == '\0') {
        return 0;
    }
    return audit_open(config->audit_log, &protection->audit, error_text, error_text_size);
}

void protection_close(struct protection *protection)
{
    audit_close(protection->audit);
    tls_close(protection->tls);
    *protection = (struct protection){0};
}
