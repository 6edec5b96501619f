/* Makes keys and certificates, with libcrypto. Knows no files, and prints nothing. */
#ifndef TIERKV_CLIENT_CLI_CERTIFICATES_ISSUE_H
#define TIERKV_CLIENT_CLI_CERTIFICATES_ISSUE_H

#include <openssl/x509v3.h>
#include <stdbool.h>

/* Servers take a certificate with such a DNS name for a node's. */
#define ISSUE_NODE_SUFFIX ".node.tierkv"
/* Clocks of other machines may be behind. */
#define ISSUE_BACKDATE_S 3600

enum issue_kind { ISSUE_AUTHORITY, ISSUE_NODE, ISSUE_CLIENT };

struct key_pair {
    X509 *certificate;
    EVP_PKEY *key;
};

struct issue_order {
    enum issue_kind kind;
    const char *name;     /* The common name */
    GENERAL_NAMES *hosts; /* Of a node; else NULL */
    int days;             /* No certificate outlives its authority */
};

/* `authority` is NULL for an authority, which signs itself. False: see issue_error_text(). Call
 * key_pair_close() in any case. */
bool issue(const struct issue_order *order, const struct key_pair *authority,
           struct key_pair *ret_pair);
void key_pair_close(struct key_pair *pair);

/* Adds an IP address or a DNS name, unless the list has it. False: the text is neither. */
bool issue_host_add(GENERAL_NAMES *hosts, const char *host);
/* Whether the name ends with ISSUE_NODE_SUFFIX, in upper or lower case. */
bool issue_names_node(const char *name);

/* Why libcrypto has failed last. A constant string. */
const char *issue_error_text(void);

#endif
