/* Signs JSON Web Tokens, and writes their public keys. */
#include "lib/id_tokens.h"

#include "base/base64.h"
#include "lib/test.h"

#include <openssl/core_names.h>
#include <openssl/ecdsa.h>
#include <openssl/evp.h>
#include <openssl/rsa.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define RSA_BYTES   256
#define CURVE_BYTES 32

struct signing_key {
    EVP_PKEY *pair;
    char algorithm[8];
    char *header, *set;
};

static bool is_elliptic(const struct signing_key *key)
{
    return strcmp(key->algorithm, "ES256") == 0;
}

static void number_encode(const EVP_PKEY *pair, const char *name, int bytes, char *ret_text)
{
    BIGNUM *number = NULL;
    unsigned char padded[RSA_BYTES];
    assert_int_equal(EVP_PKEY_get_bn_param(pair, name, &number), 1);
    assert_int_equal(BN_bn2binpad(number, padded, bytes), bytes);
    base64_encode_url(ret_text, padded, (size_t)bytes);
    BN_free(number);
}

static char *quotes_replace(char *text)
{
    for (char *at = strchr(text, '\''); at != NULL; at = strchr(at, '\'')) {
        *at = '"';
    }
    return text;
}

struct signing_key *signing_key_new(const char *algorithm, const char *id)
{
    struct signing_key *key = calloc(1, sizeof(*key));
    assert_non_null(key);
    snprintf(key->algorithm, sizeof(key->algorithm), "%s", algorithm);
    char first[BASE64_BYTES(RSA_BYTES) + 1], second[BASE64_BYTES(RSA_BYTES) + 1];
    int n;
    if (is_elliptic(key)) {
        key->pair = EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
        number_encode(key->pair, OSSL_PKEY_PARAM_EC_PUB_X, CURVE_BYTES, first);
        number_encode(key->pair, OSSL_PKEY_PARAM_EC_PUB_Y, CURVE_BYTES, second);
        n = asprintf(&key->set,
                     "{'keys':[{'kty':'EC','kid':'%s','crv':'P-256','x':'%s','y':'%s'}]}", id,
                     first, second);
    } else {
        key->pair = EVP_PKEY_Q_keygen(NULL, NULL, "RSA", (size_t)RSA_BYTES * 8);
        number_encode(key->pair, OSSL_PKEY_PARAM_RSA_N, RSA_BYTES, first);
        n = asprintf(&key->set, "{'keys':[{'kty':'RSA','kid':'%s','n':'%s','e':'AQAB'}]}", id,
                     first);
    }
    assert_true(n > 0);
    quotes_replace(key->set);
    assert_true(asprintf(&key->header, "{'alg':'%s','kid':'%s'}", algorithm, id) > 0);
    return key;
}

void signing_key_free(struct signing_key *key)
{
    EVP_PKEY_free(key->pair);
    free(key->header);
    free(key->set);
    free(key);
}

const char *signing_key_set(const struct signing_key *key)
{
    return key->set;
}

/* Converts an ECDSA signature from DER to its two numbers, in place. Returns the new length. */
static size_t signature_flatten(unsigned char *signature, size_t n)
{
    const unsigned char *at = signature;
    ECDSA_SIG *numbers = d2i_ECDSA_SIG(NULL, &at, (long)n);
    assert_non_null(numbers);
    BN_bn2binpad(ECDSA_SIG_get0_r(numbers), signature, CURVE_BYTES);
    BN_bn2binpad(ECDSA_SIG_get0_s(numbers), signature + CURVE_BYTES, CURVE_BYTES);
    ECDSA_SIG_free(numbers);
    return 2 * CURVE_BYTES;
}

static size_t signature_make(const struct signing_key *key, const char *text, size_t text_n,
                             unsigned char ret_signature[static RSA_BYTES])
{
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    EVP_PKEY_CTX *options;
    size_t n = RSA_BYTES;
    assert_int_equal(EVP_DigestSignInit(context, &options, EVP_sha256(), NULL, key->pair), 1);
    if (strcmp(key->algorithm, "PS256") == 0) {
        assert_true(EVP_PKEY_CTX_set_rsa_padding(options, RSA_PKCS1_PSS_PADDING) > 0);
        assert_true(EVP_PKEY_CTX_set_rsa_pss_saltlen(options, RSA_PSS_SALTLEN_DIGEST) > 0);
    }
    assert_int_equal(
        EVP_DigestSign(context, ret_signature, &n, (const unsigned char *)text, text_n), 1);
    EVP_MD_CTX_free(context);
    if (is_elliptic(key)) {
        return signature_flatten(ret_signature, n);
    }
    return n;
}

static size_t part_encode(char *out, const char *json)
{
    char *copy = strdup(json);
    assert_non_null(copy);
    const size_t n = base64_encode_url(out, quotes_replace(copy), strlen(json));
    free(copy);
    return n;
}

char *id_token_sign(const struct signing_key *key, const char *header, const char *payload)
{
    char *token = malloc(2 * (strlen(header) + strlen(payload) + RSA_BYTES));
    assert_non_null(token);
    size_t n = part_encode(token, header);
    token[n++] = '.';
    n += part_encode(token + n, payload);
    unsigned char signature[RSA_BYTES];
    const size_t signature_n = signature_make(key, token, n, signature);
    token[n++] = '.';
    base64_encode_url(token + n, signature, signature_n);
    return token;
}

char *id_token_mint(const struct signing_key *key, long ttl_s, const char *claims, ...)
{
    char *given, *payload;
    va_list arguments;
    va_start(arguments, claims);
    const int n = vasprintf(&given, claims, arguments);
    va_end(arguments);
    assert_true(n > 2);
    assert_true(asprintf(&payload, "{'exp':%ld,%s", (long)time(NULL) + ttl_s, given + 1) > 0);
    char *token = id_token_sign(key, key->header, payload);
    free(payload);
    free(given);
    return token;
}
