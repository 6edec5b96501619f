/* Creates and verifies API tokens and session tokens. The code calls a session token a login. */
#include "security/token.h"

#include "base/base64.h"
#include "base/bytes.h"
#include "base/number.h"
#include "runtime/expiry_time.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>
#include <openssl/sha.h>
#include <stdlib.h>
#include <string.h>

#define TOKEN_PREFIX "tkv_"
#define LOGIN_PREFIX "tkl."
#define PREFIX_BYTES 4
#define SECRET_BYTES 32
#define TIME_BYTES   8
#define NUMBER_BYTES 8
#define MAC_BYTES    32
#define RENEWALS_MS  (12 * 3600 * 1000ull)
#define LOGIN_BYTES_MAX                                                                            \
    (TIME_BYTES + GRANTS_NAME_BYTES_MAX + 1 + TIME_BYTES + NUMBER_BYTES + MAC_BYTES)
static_assert(PREFIX_BYTES + (LOGIN_BYTES_MAX + 2) / 3 * 4 < TOKEN_TEXT_BYTES, "a login fits");
/* A sliding login is a session token whose lifetime each use extends. token_identify() lets its
 * caller cache the identity of such a token for 1/USES_NOTED of the remaining lifetime. Uses that
 * are served from that cache do not extend the token. */
#define USES_NOTED 256
/* The number that all of a user's sessions from before cluster version 6 share. */
#define SESSION_UNNUMBERED 1

/* Writes the prefix and the bytes in base64url, which needs no escapes in a URL or a shell. */
static void text_write(const char *prefix, const unsigned char *bytes, size_t n, char *ret_text)
{
    memcpy(ret_text, prefix, PREFIX_BYTES);
    base64_encode_url(ret_text + PREFIX_BYTES, bytes, n);
}

bool token_make(char ret_secret[static TOKEN_TEXT_BYTES])
{
    unsigned char secret[SECRET_BYTES];
    if (RAND_bytes(secret, sizeof(secret)) != 1) {
        return false;
    }
    text_write(TOKEN_PREFIX, secret, sizeof(secret), ret_secret);
    return true;
}

void token_digest(const char *secret, size_t n,
                  unsigned char ret_digest[static GRANTS_DIGEST_BYTES])
{
    if (SHA256((const unsigned char *)secret, n, ret_digest) == NULL) {
        abort(); /* A wrong digest could match another token */
    }
}

/* The key is the user's secret, followed by the cluster's salt if it has one. */
static bool login_sign(const struct grants *grants, const struct grants_user *user,
                       const unsigned char *bytes, size_t n,
                       unsigned char ret_mac[static MAC_BYTES])
{
    unsigned char key[GRANTS_PASSWORD_BYTES_MAX + NUMBER_BYTES];
    size_t key_len = strlen(user->password);
    memcpy(key, user->password, key_len);
    if (grants->session_salt != 0) {
        bytes_little_endian_put(key + key_len, grants->session_salt, NUMBER_BYTES);
        key_len += NUMBER_BYTES;
    }
    return HMAC(EVP_sha256(), key, (int)key_len, bytes, n, ret_mac, NULL) != NULL;
}

struct lifetime {
    uint64_t until_ms;
    /* The latest expiry that renewals can give this session token; 0 if it does not say. */
    uint64_t last_ms;
    uint64_t session;
    bool slides;
    /* Set by login_read(): identifies a sliding login in the table of extended expiry times; 0 for
     * other logins. */
    uint64_t id;
};

static bool login_write(const struct grants *grants, const struct grants_user *user,
                        struct lifetime lifetime, char ret_login[static TOKEN_TEXT_BYTES])
{
    unsigned char login[LOGIN_BYTES_MAX];
    struct bytes_writer out = bytes_writer_of(login, sizeof(login));

    bytes_put(&out, lifetime.until_ms, TIME_BYTES);
    bytes_put_string(&out, user->item.name, strlen(user->item.name) + 1);
    bytes_put(&out, lifetime.last_ms, TIME_BYTES);
    bytes_put(&out, lifetime.session, NUMBER_BYTES);
    const size_t n = (size_t)(out.at - login);
    if (!login_sign(grants, user, login, n, login + n)) {
        return false;
    }
    text_write(LOGIN_PREFIX, login, n + MAC_BYTES, ret_login);
    return true;
}

uint64_t token_make_login(const struct grants *grants, const struct grants_user *user,
                          struct token_terms terms, char ret_login[static TOKEN_TEXT_BYTES])
{
    uint64_t longest_ms = terms.longest_ms;
    if (longest_ms == 0) {
        longest_ms = number_max(terms.ttl_ms, RENEWALS_MS);
    }
    uint32_t random;
    if (RAND_bytes((unsigned char *)&random, sizeof(random)) != 1) {
        return 0;
    }
    const struct lifetime lifetime = {
        .until_ms = terms.now_ms + number_min(terms.ttl_ms, longest_ms),
        .last_ms = terms.slides ? 0 : terms.now_ms + longest_ms,
        .session = grants_user_session_number(grants_user(grants, user->item.name), random)};
    return login_write(grants, user, lifetime, ret_login) ? lifetime.until_ms : 0;
}

/* Returns the role set of `user` whose secret has signed the `n` bytes, or NULL. The signature
 * follows these bytes. An unknown user costs as much as a local one, so that timing does not reveal
 * which users exist. */
static const struct grants_user *signer_find(const struct grants *grants,
                                             const struct grants_user *user,
                                             const unsigned char *login, size_t n)
{
    static const struct grants_user unknown;
    user = user != NULL ? user : &unknown;
    for (size_t i = 0; i <= user->n_others; i++) {
        const struct grants_user *set = grants_user_set_at(user, i);
        unsigned char mac[MAC_BYTES];
        if (login_sign(grants, set, login, n, mac) &&
            CRYPTO_memcmp(mac, login + n, MAC_BYTES) == 0 && set->password[0] != '\0') {
            return set;
        }
    }
    return NULL;
}

/* Decodes a session token and verifies its signature. Returns its user with the session's roles, or
 * NULL. */
static const struct grants_user *login_read(const struct grants *grants, const char *text,
                                            size_t length, struct lifetime *ret_lifetime)
{
    unsigned char login[LOGIN_BYTES_MAX];
    char name[LOGIN_BYTES_MAX] = ""; /* The fields after the name follow it. Absent ones are 0 */
    size_t n;
    if (!base64_decode_strict(text, length, login, sizeof(login), &n) ||
        n <= TIME_BYTES + MAC_BYTES) {
        return NULL;
    }
    n -= MAC_BYTES;
    memcpy(name, login + TIME_BYTES, n - TIME_BYTES);
    const unsigned char *rest = (const unsigned char *)name + strlen(name) + 1;
    const uint64_t session = bytes_little_endian_get(rest + TIME_BYTES, NUMBER_BYTES);
    ret_lifetime->until_ms = bytes_little_endian_get(login, TIME_BYTES);
    ret_lifetime->last_ms = bytes_little_endian_get(rest, TIME_BYTES);
    ret_lifetime->session = session != 0 ? session : SESSION_UNNUMBERED;
    ret_lifetime->slides = n > TIME_BYTES + strlen(name) && ret_lifetime->last_ms == 0;
    ret_lifetime->id =
        ret_lifetime->slides ? bytes_little_endian_get(login + n, sizeof(uint64_t)) : 0;
    return signer_find(grants, grants_user(grants, name), login, n);
}

static void identity_set(struct grants_identity *identity, enum grants_identity_kind kind,
                         const struct grants_user *user, uint64_t proof)
{
    identity->kind = kind;
    identity->proof = proof;
    memcpy(identity->name, user->item.name, strlen(user->item.name) + 1);
}

bool token_is_login(const char *text, size_t n)
{
    return n > PREFIX_BYTES && memcmp(text, LOGIN_PREFIX, PREFIX_BYTES) == 0;
}

uint64_t token_renew_login(const struct grants *grants, const char *text, size_t n, uint64_t now_ms,
                           uint64_t ttl_ms, char ret_login[static TOKEN_TEXT_BYTES])
{
    if (!token_is_login(text, n)) {
        return 0;
    }
    struct lifetime lifetime = {0};
    const struct grants_user *user =
        login_read(grants, text + PREFIX_BYTES, n - PREFIX_BYTES, &lifetime);
    if (user == NULL || now_ms >= lifetime.until_ms ||
        grants_user_signed_out(grants_user(grants, user->item.name), lifetime.session)) {
        return 0;
    }
    if (lifetime.last_ms == 0) {
        lifetime.last_ms = lifetime.until_ms + (ttl_ms < RENEWALS_MS ? RENEWALS_MS - ttl_ms : 0);
    }
    lifetime.until_ms = now_ms + ttl_ms < lifetime.last_ms ? now_ms + ttl_ms : lifetime.last_ms;
    return login_write(grants, user, lifetime, ret_login) ? lifetime.until_ms : 0;
}

struct login_term token_read(const struct grants *grants, const char *text, size_t n,
                             struct grants_identity *identity)
{
    *identity =
        (struct grants_identity){.kind = GRANTS_IDENTITY_WRONG, .trusted = identity->trusted};
    if (token_is_login(text, n)) {
        struct lifetime lifetime = {0};
        const struct grants_user *user =
            login_read(grants, text + PREFIX_BYTES, n - PREFIX_BYTES, &lifetime);
        if (user != NULL) {
            identity_set(identity, GRANTS_IDENTITY_PASSWORD, user, user->password_id);
            identity->session = lifetime.session;
            identity->session_salt = grants->session_salt;
        }
        return (struct login_term){lifetime.until_ms, user != NULL ? lifetime.id : 0};
    }
    unsigned char digest[GRANTS_DIGEST_BYTES];
    token_digest(text, n, digest);
    const struct grants_token_place *place = grants_token(grants, digest);
    if (place != NULL) {
        identity_set(identity, GRANTS_IDENTITY_TOKEN, place->user, grants_token_id(place->token));
    }
    if (place == NULL || place->token->expires_ms == 0) {
        return (struct login_term){.until_ms = UINT64_MAX};
    }
    return (struct login_term){.until_ms = expiry_time_to_unix(place->token->expires_ms)};
}

uint64_t token_identify(const struct grants *grants, const char *text, size_t n, uint64_t now_ms,
                        struct grants_identity *identity)
{
    const struct login_term term = token_read(grants, text, n, identity);
    const uint64_t until_ms = login_term_use(term, now_ms);
    if ((until_ms != UINT64_MAX && now_ms >= until_ms) ||
        !grants_identity_holds(grants, identity)) {
        *identity =
            (struct grants_identity){.kind = GRANTS_IDENTITY_WRONG, .trusted = identity->trusted};
        return until_ms;
    }
    identity->session_end_ms = identity->kind == GRANTS_IDENTITY_PASSWORD ? until_ms : 0;
    return term.id != 0 ? now_ms + (until_ms - now_ms) / USES_NOTED : until_ms;
}
