/* Generates keys and certificates with libcrypto. Does no file I/O, and prints nothing. */
#ifndef TIERKV_CLIENT_CLI_CERTIFICATES_ISSUE_H
#define TIERKV_CLIENT_CLI_CERTIFICATES_ISSUE_H

#include <openssl/x509v3.h>

/* Servers treat a certificate as a node's certificate if one of its DNS names has this suffix. */
#define ISSUE_NODE_SUFFIX ".node.tierkv"
/* Validity begins this many seconds in the past, because other machines' clocks may be behind. */
#define ISSUE_BACKDATE_S 3600

enum issue_kind { ISSUE_AUTHORITY, ISSUE_NODE, ISSUE_CLIENT };

struct issue_key_pair {
    X509 *certificate;
    EVP_PKEY *key;
};

struct issue_order {
    enum issue_kind kind;
    const char *name;     /* The common name */
    GENERAL_NAMES *hosts; /* A node's DNS names and IP addresses; NULL for the other kinds */
    int days;             /* Lifetime; shortened if the authority expires earlier */
};

/* Generates a key, and a certificate that is signed by `authority`. Pass NULL to create a
 * self-signed authority. Returns false on failure; issue_error_text() gives the reason. Call
 * issue_key_pair_close() even after a failure. */
bool issue(const struct issue_order *order, const struct issue_key_pair *authority,
           struct issue_key_pair *ret_pair);
void issue_key_pair_close(struct issue_key_pair *pair);

/* Adds an IP address or a DNS name to `hosts`, unless it is already there. Returns false if `host`
 * is neither an address nor a DNS name. */
bool issue_host_add(GENERAL_NAMES *hosts, const char *host);
/* Whether the name ends with ISSUE_NODE_SUFFIX, in upper or lower case. */
bool issue_names_node(const char *name);

/* Returns the reason for libcrypto's last failure, as a constant string. */
const char *issue_error_text(void);

#endif
