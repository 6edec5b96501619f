/* Any bytes as an ID token, or as lines with its header, its payload, its signature and a key set.
 * The first byte chooses. No token passes with the issuer's key, whose private half nobody has, and
 * each user's name is valid and belongs to the issuer. */
#include "base/base64.h"
#include "base/cluster_version_table.h"
#include "security/audit_claims.h"
#include "security/sign_in/id_token.h"
#include "state/grants/change.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void change(struct grants **grants, const struct grants_change *change)
{
    char *text = grants_change_encode(change);
    struct grants *before = *grants;
    assert(grants_change_apply(before, text, strlen(text), CLUSTER_VERSION_NOW, grants) ==
           GRANTS_ACCEPTED);
    grants_release(before);
    free(text);
}

static struct grants *grants_make(void)
{
    struct grants *grants = grants_empty();
    change(&grants,
           &(struct grants_change){
               .verb = GRANTS_ISSUER_SET,
               .name = "ci",
               .settings = "{\"client_id\":\"c\",\"audit_claims\":[\"groups\",\"/a/b\"],"
                           "\"url\":\"u\",\"audience\":\"a\",\"keys\":{\"keys\":[{\"kty\":\"EC\","
                           "\"x\":\"E2MHEa7sHJ_gcbcEIASA7JKGRJkPD5CsTXvi0jjnKW8\","
                           "\"y\":\"ZEafuuEUTeBIp5xdTwFYyvmhUagnhIGayMDiWpYmliQ\"},"
                           "{\"kty\":\"RSA\",\"e\":\"AQAB\",\"n\":\""
                           "vWW3KNePQ7yjch8G2p5fgc2paqOVrmd614fJwUpWnb8WSphhHf94ErkVqvVw9ChJ5NiigA"
                           "qN8Y1uoIH6LeChDLROHXjcyvvqTeHjP8ugDObfkJj7CvxO-jMBlqaO2um5sLT9YOfK7oJb"
                           "QEAZREUJEwy7f-GO0QT0rwtlF5Az46cTQch7QAwk5k0Djum_pojwOq9OZXx9fkHt2YzTsJ"
                           "XNyXB0d2XRVojmYzWauSjeBkIdNEDfovdfmkamaxT58_iZJENKoFCbUzrw2zv9zsL4hRNd"
                           "shH6wq48hUWU5ObUFlh3VSBg_T3CLSe74VZ9F54wVpUpeAhk4GZEY095VUYxZQ"
                           "\"}]}}"});
    change(&grants, &(struct grants_change){.verb = GRANTS_ROLE_TRUST,
                                            .name = GRANTS_ROOT,
                                            .issuer = "ci",
                                            .claims = "{\"groups\":\"1\"}"});
    assert(id_token_keys_are_usable(grants_issuer(grants, "ci")->keys));
    return grants;
}

/* Runs all checks, also those that a server would reach only after a right signature. */
static void token_check(const struct grants *grants, const char *text, size_t n, const json_t *keys)
{
    const struct grants_issuer *issuer = grants_issuer(grants, "ci");
    char reason[ID_TOKEN_REASON_BYTES], user[GRANTS_NAME_BYTES_MAX + 1];
    struct id_token token;
    if (!id_token_parse(text, n, &token, reason)) {
        id_token_free(&token);
        return;
    }
    const struct grants_issuer *candidates[ISSUERS_MAX];
    assert(id_token_issuers(&token, grants, candidates, reason) <= grants->issuers.n);
    if (id_token_check_header(&token, reason)) {
        assert(id_token_verify(&token, issuer->keys, SIZE_MAX, reason) != ID_TOKEN_SIGNED);
        (void)id_token_verify(&token, keys, SIZE_MAX, reason);
    }
    (void)id_token_check_claims(&token, issuer, NULL, 1000000, reason);
    if (id_token_user(&token, issuer, user, reason)) {
        assert(grants_name_valid(user, strlen(user)) && grants_issuer_of(grants, user) == issuer);
    }
    struct issuer_roles roles;
    assert(issuer_roles_find(grants, issuer, token.claims, &roles));
    /* The header lends a pointer, so that any bytes are tried as one. */
    const char *pointer = json_string_value(json_object_get(token.header, "kid"));
    (void)issuer_claim_find(token.claims, pointer != NULL ? pointer : "/", true);
    json_t *described = audit_claims_json(issuer, token.claims, true);
    /* Each of the four claims may consist of bytes that need an escape of six. */
    assert(described != NULL && json_dumpb(described, NULL, 0, JSON_COMPACT) <
                                    4 * 6 * AUDIT_CLAIMS_VALUE_BYTES_MAX + 512);
    json_decref(described);
    id_token_free(&token);
}

static void lines_check(const struct grants *grants, const char *lines, size_t n)
{
    char *text = malloc(2 * n + 16);
    size_t length = 0;
    for (int i = 0; i < 3; i++) {
        const char *end = memchr(lines, '\n', n);
        const size_t line_n = end != NULL ? (size_t)(end - lines) : n;
        length += base64_encode_url(text + length, lines, line_n);
        text[length++] = '.';
        lines += line_n + (end != NULL);
        n -= line_n + (end != NULL);
    }
    json_t *keys = json_loadb(lines, n, 0, NULL);
    (void)id_token_keys_are_usable(keys);
    token_check(grants, text, length - 1, keys);
    json_decref(keys);
    free(text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct grants *grants;
    if (grants == NULL) {
        grants = grants_make();
    }
    if (size > 0 && data[0] % 2 == 0) {
        token_check(grants, (const char *)data + 1, size - 1, NULL);
    } else if (size > 0) {
        lines_check(grants, (const char *)data + 1, size - 1);
    }
    return 0;
}
