/* A node's security setup: its certificates, its audit log, and the TLS rule. That rule says that
 * an HTTP, etcd, Consul or Raft port must require TLS if it listens beyond loopback. Main thread
 * only.
 *
 * The setting `insecure` disables the rule.
 */
#ifndef TIERKV_NODE_PROTECTION_H
#define TIERKV_NODE_PROTECTION_H

#include "runtime/settings/config.h"

struct audit;
struct tls;

/* The node's TLS and audit state. It is all zeros before protection_open() and after
 * protection_close(). */
struct protection {
    struct tls *tls;     /* NULL if TLS is off */
    struct audit *audit; /* NULL if there is no audit log */
    /* While no users exist, remote clients have full access, as local clients do. */
    bool trusts_all;
};

/* Checks the TLS rule, loads the certificates, and opens the audit log. Returns 0, or -1 with error_text. */
int protection_open(struct protection *protection, const struct config *config, char *error_text,
                    size_t error_text_size);
void protection_close(struct protection *protection);

#endif
