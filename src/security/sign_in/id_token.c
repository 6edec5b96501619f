/* Parses and checks ID tokens. Of cjose only the functions for keys and signatures are used, and
 * they see only keys and tokens whose form and algorithm have been checked here. */
#include "security/sign_in/id_token.h"

#include "base/base64.h"
#include "base/number.h"
#include "base/utf8.h"

#include <cjose/cjose.h>
#include <errno.h>
#include <openssl/err.h>
#include <openssl/sha.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define SKEW_S          60
#define RSA_BITS_MIN    2048
#define NAME_HASH_BYTES 18 /* The part of a long name's SHA-256 that replaces its end */
#define BASE64_URL      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"

bool id_token_refuse(char ret_reason[static ID_TOKEN_REASON_BYTES], const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(ret_reason, ID_TOKEN_REASON_BYTES, format, arguments);
    va_end(arguments);
    ret_reason[utf8_prefix(ret_reason, strlen(ret_reason))] = '\0';
    return false;
}

/* Returns a string member of an object, or "" if there is none. */
static const char *text_of(const json_t *object, const char *member)
{
    const char *text = json_string_value(json_object_get(object, member));
    return text != NULL ? text : "";
}

/* ---- The form, the issuer and the header ---- */

/* Whether the `n` bytes at `text`, which a non-digit follows, are an integer that jansson refuses. */
static bool is_big_integer(const char *text, size_t n)
{
    char *end;
    errno = 0;
    (void)strtoll(text, &end, 10);
    return errno == ERANGE && end == text + n && text[*text == '-'] != '0';
}

/* Copies JSON, and puts quotes around each integer beyond 64 bits. A trust matches a number by its
 * text, so all digits still count. `text` ends with a NUL. `out` has room for 2 * n bytes. Returns
 * the length of the copy. */
static size_t big_integers_quote(const char *text, size_t n, char *out)
{
    size_t used = 0, step;
    bool is_in_string = false;
    for (size_t i = 0; i < n; i += step) {
        const size_t number_n = is_in_string ? 0 : strspn(text + i, "+-.0123456789Ee");
        const bool is_big = number_n > 0 && is_big_integer(text + i, number_n);
        const bool is_escape = is_in_string && text[i] == '\\' && i + 1 < n;
        step = is_escape ? 2 : number_max(number_n, 1);
        is_in_string ^= text[i] == '"';
        if (is_big) {
            out[used++] = '"';
        }
        memcpy(out + used, text + i, step);
        used += step;
        if (is_big) {
            out[used++] = '"';
        }
    }
    return used;
}

/* Parses the JSON of a token's part, which is called `name`. Returns NULL unless it is an object. */
static json_t *object_parse(const char *name, const char *text, size_t n,
                            char ret_reason[static ID_TOKEN_REASON_BYTES])
{
    json_error_t error;
    json_t *json = json_loadb(text, n, JSON_REJECT_DUPLICATES | JSON_DECODE_ANY, &error);
    if (json == NULL) {
        /* The parser's quote is left out, because it may have any bytes of the token. */
        const char *near = strstr(error.text, " near ");
        id_token_refuse(
            ret_reason, "the token has the wrong form: its %s cannot be read as JSON: %.*s", name,
            near != NULL ? (int)(near - error.text) : JSON_ERROR_TEXT_LENGTH, error.text);
    } else if (!json_is_object(json)) {
        id_token_refuse(ret_reason, "the token has the wrong form: its %s is no JSON object", name);
        json_decref(json);
        json = NULL;
    }
    return json;
}

/* Decodes the header or the payload of a token. Returns NULL unless it is a JSON object. */
static json_t *part_parse(const char *text, size_t n, bool is_payload,
                          char ret_reason[static ID_TOKEN_REASON_BYTES])
{
    const char *name = is_payload ? "payload" : "header";
    char *decoded = malloc(n + 1), *quoted = malloc(2 * n + 1);
    json_t *json = NULL;
    size_t decoded_n;
    if (decoded == NULL || quoted == NULL) {
        id_token_refuse(ret_reason, "the node has no memory to read the token");
    } else if (!base64_decode_strict(text, n, decoded, n, &decoded_n)) {
        id_token_refuse(ret_reason, "the token has the wrong form: its %s is no base64url", name);
    } else if (is_payload) {
        decoded[decoded_n] = '\0';
        json =
            object_parse(name, quoted, big_integers_quote(decoded, decoded_n, quoted), ret_reason);
    } else { /* cjose parses the header again, as it is */
        json = object_parse(name, decoded, decoded_n, ret_reason);
    }
    free(decoded);
    free(quoted);
    return json;
}

/* Finds the two dots of a token. Returns false unless all its other bytes are base64url. */
static bool dots_find(const char *text, size_t n, size_t ret_dots[static 2])
{
    size_t n_dots = 0;
    for (size_t i = 0; i < n; i++) {
        if (text[i] == '.' && n_dots < 2) {
            ret_dots[n_dots++] = i;
        } else if (text[i] == '\0' || strchr(BASE64_URL, text[i]) == NULL) {
            return false;
        }
    }
    return n_dots == 2;
}

bool id_token_parse(const char *text, size_t n, struct id_token *ret_token,
                    char ret_reason[static ID_TOKEN_REASON_BYTES])
{
    *ret_token = (struct id_token){.text = text, .n = n};
    size_t dots[2];
    if (!dots_find(text, n, dots)) {
        return id_token_refuse(ret_reason, "the token has the wrong form: a signed JWT is three "
                                           "parts in base64url, with dots between them");
    }
    ret_token->header = part_parse(text, dots[0], false, ret_reason);
    if (ret_token->header == NULL) {
        return false;
    }
    ret_token->claims = part_parse(text + dots[0] + 1, dots[1] - dots[0] - 1, true, ret_reason);
    return ret_token->claims != NULL;
}

void id_token_free(struct id_token *token)
{
    json_decref(token->header);
    json_decref(token->claims);
    *token = (struct id_token){0};
}

/* Whether the token is meant for `audience`, which may be NULL. */
static bool is_for(const struct id_token *token, const char *audience)
{
    return audience != NULL && issuer_claim_is(json_object_get(token->claims, "aud"), audience);
}

/* Returns the name of a claim which says that the token was given to another client than the
 * issuer's, or NULL. Access tokens name their client in several ways. */
static const char *other_client_claim(const struct id_token *token,
                                      const struct grants_issuer *issuer)
{
    static const char *const names[] = {"azp", "client_id", "cid", "appid"};
    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++) {
        if (json_object_get(token->claims, names[i]) != NULL) {
            return strcmp(text_of(token->claims, names[i]), issuer->client_id) != 0 ? names[i]
                                                                                    : NULL;
        }
    }
    return NULL;
}

static bool is_meant_for(const struct id_token *token, const struct grants_issuer *issuer)
{
    return is_for(token, issuer->audience) ||
           (is_for(token, issuer->client_id) && other_client_claim(token, issuer) == NULL);
}

size_t id_token_issuers(const struct id_token *token, const struct grants *grants,
                        const struct grants_issuer *ret_issuers[static ISSUERS_MAX],
                        char ret_reason[static ID_TOKEN_REASON_BYTES])
{
    const char *url = text_of(token->claims, "iss");
    size_t n = 0;
    bool are_meant = false;
    for (size_t i = 0; i < grants->issuers.n && n < ISSUERS_MAX; i++) {
        const struct grants_issuer *issuer = grants_issuer_at(grants, i);
        if (strcmp(issuer->url, url) != 0) {
            continue;
        }
        const bool is_meant = is_meant_for(token, issuer);
        if (is_meant && !are_meant) {
            are_meant = true;
            n = 0;
        }
        if (is_meant == are_meant) {
            ret_issuers[n++] = issuer;
        }
    }
    if (n == 0) {
        id_token_refuse(ret_reason, "no issuer has the token's URL (iss), \"%.180s\"", url);
    }
    return n;
}

bool id_token_check_header(const struct id_token *token,
                           char ret_reason[static ID_TOKEN_REASON_BYTES])
{
    const char *algorithm = text_of(token->header, "alg");
    if (strcmp(algorithm, "RS256") != 0 && strcmp(algorithm, "PS256") != 0 &&
        strcmp(algorithm, "ES256") != 0) {
        return id_token_refuse(
            ret_reason, "the token's algorithm is \"%.20s\"; allowed are RS256, PS256 and ES256",
            algorithm);
    }
    if (json_object_get(token->header, "crit") != NULL) {
        return id_token_refuse(ret_reason, "the token's header demands an extension (crit)");
    }
    return true;
}

/* ---- The signature ---- */

/* Whether a key's member is absent, or has this text. */
static bool allows(const json_t *key, const char *member, const char *text)
{
    return json_object_get(key, member) == NULL || strcmp(text_of(key, member), text) == 0;
}

/* Whether a number of a key is in base64url, with or without padding. cjose ends the process if
 * padding follows a single digit of a group of four. */
static bool is_number(const char *text)
{
    const size_t digits = strspn(text, BASE64_URL);
    const size_t padding = strspn(text + digits, "=");
    return digits > 0 && digits % 4 != 1 && text[digits + padding] == '\0';
}

/* Imports the public part of a key. Returns NULL if the key does not suit the algorithm. */
static cjose_jwk_t *key_import(const json_t *key, const char *algorithm)
{
    const bool is_elliptic = strcmp(algorithm, "ES256") == 0;
    if (strcmp(text_of(key, "kty"), is_elliptic ? "EC" : "RSA") != 0 ||
        !allows(key, "use", "sig") || !allows(key, "alg", algorithm) ||
        !allows(key, "crv", "P-256")) {
        return NULL;
    }
    const char *first = is_elliptic ? "x" : "n", *second = is_elliptic ? "y" : "e";
    if (!is_number(text_of(key, first)) || !is_number(text_of(key, second))) {
        return NULL;
    }
    json_t *public_part =
        json_pack("{ss ss* ss ss}", "kty", text_of(key, "kty"), "crv", is_elliptic ? "P-256" : NULL,
                  first, text_of(key, first), second, text_of(key, second));
    if (public_part == NULL) {
        return NULL;
    }
    cjose_jwk_t *imported = cjose_jwk_import_json(public_part, NULL);
    json_decref(public_part);
    ERR_clear_error();
    if (imported != NULL && !is_elliptic && cjose_jwk_get_keysize(imported, NULL) < RSA_BITS_MIN) {
        cjose_jwk_release(imported);
        return NULL;
    }
    return imported;
}

static bool is_signed_by(const struct id_token *token, const cjose_jwk_t *key)
{
    cjose_jws_t *signature = cjose_jws_import(token->text, token->n, NULL);
    const bool is_signed = signature != NULL && cjose_jws_verify(signature, key, NULL);
    cjose_jws_release(signature);
    ERR_clear_error(); /* A failure must not show in this thread's next TLS call */
    return is_signed;
}

enum id_token_signature id_token_verify(const struct id_token *token, const json_t *key_set,
                                        size_t keys_max,
                                        char ret_reason[static ID_TOKEN_REASON_BYTES])
{
    const json_t *keys = json_object_get(key_set, "keys");
    const char *algorithm = text_of(token->header, "alg"), *id = text_of(token->header, "kid");
    size_t n_tried = 0;
    bool has_named_key = false;
    for (size_t i = 0; i < json_array_size(keys) && n_tried < keys_max; i++) {
        const json_t *key = json_array_get(keys, i);
        if (*id != '\0' && !allows(key, "kid", id)) {
            continue;
        }
        cjose_jwk_t *imported = key_import(key, algorithm);
        if (imported == NULL) {
            continue;
        }
        const bool is_signed = is_signed_by(token, imported);
        cjose_jwk_release(imported);
        if (is_signed) {
            return ID_TOKEN_SIGNED;
        }
        n_tried++;
        has_named_key = has_named_key || (*id != '\0' && json_object_get(key, "kid") != NULL);
    }
    if (n_tried > 0) {
        id_token_refuse(ret_reason, "the token's signature is wrong");
    } else {
        id_token_refuse(ret_reason, "the issuer has no key \"%.64s\" for %s", id, algorithm);
    }
    return has_named_key ? ID_TOKEN_FORGED : ID_TOKEN_NO_KEY;
}

bool id_token_keys_are_usable(const json_t *key_set)
{
    static const char *const algorithms[] = {"RS256", "PS256", "ES256"};
    const json_t *keys = json_object_get(key_set, "keys");
    for (size_t i = 0; i < json_array_size(keys); i++) {
        for (size_t k = 0; k < sizeof(algorithms) / sizeof(*algorithms); k++) {
            cjose_jwk_t *imported = key_import(json_array_get(keys, i), algorithms[k]);
            if (imported != NULL) {
                cjose_jwk_release(imported);
                return true;
            }
        }
    }
    return false;
}

/* ---- The claims ---- */

static bool times_check(const json_t *claims, uint64_t now_ms,
                        char ret_reason[static ID_TOKEN_REASON_BYTES])
{
    const json_t *end = json_object_get(claims, "exp"), *start = json_object_get(claims, "nbf");
    const double now_s = (double)now_ms / 1000;
    if (!json_is_number(end)) {
        return id_token_refuse(ret_reason, "the token has no time of expiry (exp)");
    }
    if (now_s >= json_number_value(end) + SKEW_S) {
        return id_token_refuse(ret_reason, "the token has expired: its time (exp) was %.0f s ago",
                               now_s - json_number_value(end));
    }
    if (start != NULL && (!json_is_number(start) || now_s < json_number_value(start) - SKEW_S)) {
        return id_token_refuse(ret_reason,
                               "the token is not valid yet: its time (nbf) has not come");
    }
    return true;
}

static bool is_among(const char *type, const char *const *types)
{
    while (*types != NULL && strcasecmp(*types, type) != 0) {
        types++;
    }
    return *types != NULL;
}

/* A provider signs other kinds of token with the same keys, and often for the same audience. Only
 * ID tokens and access tokens say who their bearer is. */
static bool type_check(const struct id_token *token, char ret_reason[static ID_TOKEN_REASON_BYTES])
{
    /* An explicit type (RFC 8725) has a plus sign. Any that is unknown has another purpose. */
    static const char *const explicit_types[] = {"at+jwt", "id+jwt", "id_token+jwt", NULL};
    static const char *const other_kinds[] = {"logout",  "logout_token",  "offline",
                                              "refresh", "refresh_token", NULL};
    static const char *const kind_claims[] = {"typ", "token_type", "token_use"};
    const char *type = text_of(token->header, "typ");
    if (strncasecmp(type, "application/", strlen("application/")) == 0) {
        type += strlen("application/");
    }
    bool is_other =
        strchr(type, '+') != NULL ? !is_among(type, explicit_types) : is_among(type, other_kinds);
    for (size_t i = 0; !is_other && i < sizeof(kind_claims) / sizeof(*kind_claims); i++) {
        type = text_of(token->claims, kind_claims[i]);
        is_other = is_among(type, other_kinds);
    }
    if (is_other) {
        return id_token_refuse(
            ret_reason, "the token is no ID token or access token: its type is \"%.64s\"", type);
    }
    if (json_is_object(json_object_get(token->claims, "events"))) {
        return id_token_refuse(ret_reason, "the token is no ID token or access token: it reports "
                                           "a logout or other events (events)");
    }
    return true;
}

/* `audience` is the issuer's, or NULL if only its client id counts. A token for that audience may
 * come from any client: a machine asks for it under its own id. */
static bool audience_check(const struct id_token *token, const struct grants_issuer *issuer,
                           const char *audience, char ret_reason[static ID_TOKEN_REASON_BYTES])
{
    if (is_for(token, audience)) {
        return true;
    }
    if (!is_for(token, issuer->client_id)) {
        return id_token_refuse(ret_reason, "the token's audience (aud) is not \"%.180s\"",
                               audience != NULL ? audience : issuer->client_id);
    }
    const char *claim = other_client_claim(token, issuer);
    if (claim != NULL) {
        return id_token_refuse(ret_reason,
                               "the token was given to another client (%s), \"%.100s\"; such a "
                               "token must have the issuer's audience, not its client id",
                               claim, text_of(token->claims, claim));
    }
    return true;
}

bool id_token_check_claims(const struct id_token *token, const struct grants_issuer *issuer,
                           const char *nonce, uint64_t now_ms,
                           char ret_reason[static ID_TOKEN_REASON_BYTES])
{
    if (!type_check(token, ret_reason) ||
        !audience_check(token, issuer, nonce == NULL ? issuer->audience : NULL, ret_reason)) {
        return false;
    }
    if (!times_check(token->claims, now_ms, ret_reason)) {
        return false;
    }
    if (nonce != NULL && strcmp(text_of(token->claims, "nonce"), nonce) != 0) {
        return id_token_refuse(ret_reason, "the token's nonce is not that of this sign-in");
    }
    return true;
}

/* Replaces the end of `user`, which is cut off, with a tilde and a hash of the whole `name`. */
static void name_shorten(char user[static GRANTS_NAME_BYTES_MAX + 1], const char *name)
{
    unsigned char digest[SHA256_DIGEST_LENGTH];
    if (SHA256((const unsigned char *)name, strlen(name), digest) == NULL) {
        abort(); /* A wrong digest could give the name of another user */
    }
    const size_t kept =
        utf8_prefix(user, GRANTS_NAME_BYTES_MAX - 1 - BASE64_BYTES(NAME_HASH_BYTES));
    user[kept] = '~';
    base64_encode_url(user + kept + 1, digest, NAME_HASH_BYTES);
}

bool id_token_user(const struct id_token *token, const struct grants_issuer *issuer,
                   char ret_user[static GRANTS_NAME_BYTES_MAX + 1],
                   char ret_reason[static ID_TOKEN_REASON_BYTES])
{
    const char *claim = issuer->name_claim != NULL ? issuer->name_claim : "sub";
    const json_t *value = issuer_claim_find(token->claims, claim, issuer->is_name_nested);
    if (value == NULL) {
        return id_token_refuse(ret_reason, "the token lacks the claim \"%.128s\", the user's name",
                               claim);
    }
    if (issuer_claim_is_unverified(issuer, token->claims, value)) {
        return id_token_refuse(ret_reason,
                               "the token's e-mail address is not verified (email_verified or "
                               "xms_edov), so it cannot name the user");
    }
    const char *name = json_string_value(value);
    if (name == NULL || *name == '\0') {
        return id_token_refuse(
            ret_reason, "the claim \"%.128s\", the user's name, must be a non-empty string", claim);
    }
    char user[GRANTS_NAME_BYTES_MAX + 1];
    if (snprintf(user, sizeof(user), "%s:%s", issuer->item.name, name) > GRANTS_NAME_BYTES_MAX) {
        name_shorten(user, name);
    }
    if (!grants_name_valid(user, strlen(user))) {
        return id_token_refuse(
            ret_reason, "the claim \"%.128s\", the user's name, has a control character", claim);
    }
    memcpy(ret_user, user, strlen(user) + 1);
    return true;
}
