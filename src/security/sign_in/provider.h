/* What this node has fetched from the provider behind an issuer: its discovery document (OpenID
 * Connect Discovery 1.0) and its keys. Neither is replicated.
 *
 * A *refresh* fetches the document and then the keys. One starts when they are needed and
 *
 * - are missing, at most once a second;
 * - are older than an hour, or lack a token's key, at most once in 30 s.
 *
 * A failed refresh keeps the old keys. Setting the issuer discards them, even with equal settings,
 * because that is how an administrator gets rid of a key that the provider has withdrawn.
 *
 * No function blocks, and only one thread may call them.
 */
#ifndef TIERKV_SECURITY_SIGN_IN_PROVIDER_H
#define TIERKV_SECURITY_SIGN_IN_PROVIDER_H

#include "security/sign_in/fetch.h"
#include "security/sign_in/id_token.h"

/* Initialize it with zeros. Only provider.c changes the fields. */
struct provider {
    char name[ISSUER_NAME_BYTES_MAX + 1];
    json_t *settings;         /* A copy of the issuer's settings; NULL while the struct is unused */
    uint64_t set_version;     /* That of the issuer */
    json_t *discovery, *keys; /* Each is NULL until it is fetched */
    char failure[ID_TOKEN_REASON_BYTES]; /* Why the last refresh failed; empty if it did not */
    struct fetch *fetch;                 /* The request of a running refresh, or NULL */
    bool fetches_keys;
    /* When the provider was last used, and when a refresh last succeeded, last ended, and was last
     * started for an unknown key. */
    uint64_t used_ms, refreshed_ms, ended_ms, missed_ms;
};

/* Twice the issuers, so that sign-ins which still use replaced settings displace nothing. */
#define PROVIDERS_N (2 * ISSUERS_MAX)

struct providers {
    CURLM *multi; /* Set by the owner */
    struct provider all[PROVIDERS_N];
};

enum provider_state {
    PROVIDER_READY,
    PROVIDER_PENDING, /* Ask again when a request has ended */
    PROVIDER_FAILED,  /* `failure` says why */
};

/* Returns the issuer's provider, which is valid until the next call. An issuer that was set again
 * gets another provider, which replaces the least recently used. Returns NULL if memory runs out. */
struct provider *provider_of(struct providers *providers, const struct grants_issuer *issuer,
                             uint64_t now_ms);
/* Says whether `discovery`, and `keys` unless the issuer has its own, can be used. Starts a refresh
 * if one is due. */
enum provider_state provider_prepare(struct providers *providers, struct provider *provider,
                                     uint64_t now_ms);
/* Reports that `keys` lacks a token's key. Returns true if a refresh runs, which may bring it. */
bool provider_miss_key(struct providers *providers, struct provider *provider, uint64_t now_ms);
/* Returns an HTTPS URL of the discovery document, such as "token_endpoint", or NULL. */
const char *provider_endpoint(const struct provider *provider, const char *name);

/* Continues the refreshes whose request is done. Call it after fetch_advance(). */
void providers_advance(struct providers *providers, uint64_t now_ms);
void providers_close(struct providers *providers);

#endif
