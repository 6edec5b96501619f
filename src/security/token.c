/* Creates and verifies API tokens and session tokens. The code calls a session token a login. */
#include "security/token.h"

#include "base/base64.h"
#include "base/bytes.h"
#include "runtime/expiry_time.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>
#include <openssl/sha.h>
#include <stdlib.h>
#include <string.h>

#define TOKEN_PREFIX    "tkv_"
#define LOGIN_PREFIX    "tkl."
#define PREFIX_BYTES    4
#define SECRET_BYTES    32
#define TIME_BYTES      8
#define MAC_BYTES       32
#define RENEWALS_MS     (12 * 3600 * 1000ull)
#define LOGIN_BYTES_MAX (TIME_BYTES + GRANTS_NAME_BYTES_MAX + 1 + TIME_BYTES + MAC_BYTES)
_Static_assert(PREFIX_BYTES + (LOGIN_BYTES_MAX + 2) / 3 * 4 < TOKEN_TEXT_BYTES, "a login fits");
/* A sliding login is a session token whose lifetime each use extends. token_identify() lets its
 * caller cache the identity of such a token for 1/USES_NOTED of the remaining lifetime. Uses that
 * are served from that cache do not extend the token. */
#define USES_NOTED 256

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

static bool login_sign(const char *key, const unsigned char *bytes, size_t n,
                       unsigned char ret_mac[static MAC_BYTES])
{
    return HMAC(EVP_sha256(), key, (int)strlen(key), bytes, n, ret_mac, NULL) != NULL;
}

struct lifetime {
    uint64_t until_ms;
    /* The latest expiry that renewals can give this session token; 0 if it was never renewed. */
    uint64_t last_ms;
    bool slides;
    /* Set by login_read(): identifies a sliding login in the table of extended expiry times; 0 for
     * other logins. */
    uint64_t id;
};

static bool login_write(const struct grants_user *user, struct lifetime lifetime,
                        char ret_login[static TOKEN_TEXT_BYTES])
{
    unsigned char login[LOGIN_BYTES_MAX];
    size_t n = TIME_BYTES + strlen(user->item.name);
    little_endian_put(login, lifetime.until_ms, TIME_BYTES);
    memcpy(login + TIME_BYTES, user->item.name, n - TIME_BYTES);
    if (lifetime.last_ms != 0 || lifetime.slides) {
        login[n++] = '\0';
    }
    if (lifetime.last_ms != 0) {
        little_endian_put(login + n, lifetime.last_ms, TIME_BYTES);
        n += TIME_BYTES;
    }
    if (!login_sign(user->password, login, n, login + n)) {
        return false;
    }
    text_write(LOGIN_PREFIX, login, n + MAC_BYTES, ret_login);
    return true;
}

bool token_make_login(const struct grants_user *user, uint64_t until_ms,
                      char ret_login[static TOKEN_TEXT_BYTES])
{
    return login_write(user, (struct lifetime){.until_ms = until_ms}, ret_login);
}

bool token_make_sliding_login(const struct grants_user *user, uint64_t until_ms,
                              char ret_login[static TOKEN_TEXT_BYTES])
{
    return login_write(user, (struct lifetime){.until_ms = until_ms, .slides = true}, ret_login);
}

/* Decodes a session token and verifies its signature. Returns its user, or NULL. Does the same work
 * for an unknown user, so that timing reveals nothing. */
static const struct grants_user *login_read(const struct grants *grants, const char *text,
                                            size_t length, struct lifetime *ret_lifetime)
{
    unsigned char login[LOGIN_BYTES_MAX], mac[MAC_BYTES];
    char name[LOGIN_BYTES_MAX] = "";
    size_t n;
    if (!base64_decode_strict(text, length, login, sizeof(login), &n) ||
        n <= TIME_BYTES + MAC_BYTES) {
        return NULL;
    }
    n -= MAC_BYTES;
    memcpy(name, login + TIME_BYTES, n - TIME_BYTES);
    const struct grants_user *user = grants_user(grants, name);
    const char *key = user != NULL ? user->password : "";
    const bool is_signed =
        login_sign(key, login, n, mac) && CRYPTO_memcmp(mac, login + n, MAC_BYTES) == 0;
    ret_lifetime->until_ms = little_endian_get(login, TIME_BYTES);
    ret_lifetime->last_ms = little_endian_get((unsigned char *)name + strlen(name) + 1, TIME_BYTES);
    ret_lifetime->slides = n == TIME_BYTES + strlen(name) + 1;
    ret_lifetime->id = ret_lifetime->slides ? little_endian_get(login + n, sizeof(uint64_t)) : 0;
    return is_signed && key[0] != '\0' ? user : NULL;
}

static void identity_set(struct client_identity *identity, enum identity_kind kind,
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
    if (user == NULL || now_ms >= lifetime.until_ms) {
        return 0;
    }
    if (lifetime.last_ms == 0) {
        lifetime.last_ms = lifetime.until_ms + (ttl_ms < RENEWALS_MS ? RENEWALS_MS - ttl_ms : 0);
    }
    lifetime.until_ms = now_ms + ttl_ms < lifetime.last_ms ? now_ms + ttl_ms : lifetime.last_ms;
    return login_write(user, lifetime, ret_login) ? lifetime.until_ms : 0;
}

struct login_term token_read(const struct grants *grants, const char *text, size_t n,
                             struct client_identity *identity)
{
    *identity = (struct client_identity){.kind = IDENTITY_WRONG, .trusted = identity->trusted};
    if (token_is_login(text, n)) {
        struct lifetime lifetime = {0};
        const struct grants_user *user =
            login_read(grants, text + PREFIX_BYTES, n - PREFIX_BYTES, &lifetime);
        if (user != NULL) {
            identity_set(identity, IDENTITY_PASSWORD, user, user->password_id);
        }
        return (struct login_term){lifetime.until_ms, user != NULL ? lifetime.id : 0};
    }
    unsigned char digest[GRANTS_DIGEST_BYTES];
    token_digest(text, n, digest);
    const struct grants_token_place *place = grants_token(grants, digest);
    if (place != NULL) {
        identity_set(identity, IDENTITY_TOKEN, place->user, grants_token_id(place->token));
    }
    if (place == NULL || place->token->expires_ms == 0) {
        return (struct login_term){.until_ms = UINT64_MAX};
    }
    return (struct login_term){.until_ms = expiry_time_to_unix(place->token->expires_ms)};
}

uint64_t token_identify(const struct grants *grants, const char *text, size_t n, uint64_t now_ms,
                        struct client_identity *identity)
{
    const struct login_term term = token_read(grants, text, n, identity);
    const uint64_t until_ms = login_term_use(term, now_ms);
    if (until_ms != UINT64_MAX && now_ms >= until_ms) {
        *identity = (struct client_identity){.kind = IDENTITY_WRONG, .trusted = identity->trusted};
        return until_ms;
    }
    return term.id != 0 ? now_ms + (until_ms - now_ms) / USES_NOTED : until_ms;
}
