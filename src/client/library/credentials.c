/* Validates and copies a client's security options, and builds its Authorization header. Secrets
 * are zeroed before they are freed. */
#include "client/library/credentials.h"

#include "base/base64.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Size of struct tierkv_security in its first release. Fields added later count as zero for
 * programs that were built without them. */
#define SECURITY_BYTES_MIN (offsetof(struct tierkv_security, password) + sizeof(const char *))

static bool is_set(const char *text)
{
    return text != NULL && *text != '\0';
}

static void secret_free(char *text)
{
    if (text != NULL) {
        explicit_bzero(text, strlen(text));
    }
    free(text);
}

/* Copies the caller's struct, whose size depends on the header that the program was built with.
 * Returns false if it is too small, or sets fields that this library does not know. Security
 * options must not be ignored silently. */
static bool security_copy(const struct tierkv_security *security, struct tierkv_security *ret_copy)
{
    const unsigned char *bytes = (const unsigned char *)security;
    for (size_t i = sizeof(*ret_copy); i < security->size; i++) {
        if (bytes[i] != 0) {
            return false;
        }
    }
    memcpy(ret_copy, security,
           security->size < sizeof(*ret_copy) ? security->size : sizeof(*ret_copy));
    return security->size >= SECURITY_BYTES_MIN;
}

static bool security_is_valid(const struct tierkv_security *security)
{
    for (const char *at = security->token; is_set(at); at++) {
        if ((unsigned char)*at < ' ' || *at == 0x7f) {
            return false;
        }
    }
    if (is_set(security->key) && !is_set(security->certificate)) {
        return false;
    }
    if (is_set(security->id_token_file) && (is_set(security->token) || is_set(security->user))) {
        return false;
    }
    return is_set(security->user) ? security->password != NULL && !is_set(security->token) &&
                                        strchr(security->user, ':') == NULL
                                  : !is_set(security->password);
}

/* Returns the Authorization header line for the token, or for the user and password. The caller
 * frees it. Returns NULL if out of memory. */
static char *authorization_make(const struct tierkv_security *security)
{
    char *line = NULL, *pair = NULL;
    if (is_set(security->token)) {
        return asprintf(&line, "Authorization: Bearer %s", security->token) < 0 ? NULL : line;
    }
    if (asprintf(&pair, "%s:%s", security->user, security->password) < 0) {
        return NULL;
    }
    char *coded = base64_string(pair, strlen(pair));
    if (coded != NULL && asprintf(&line, "Authorization: Basic %s", coded) < 0) {
        line = NULL;
    }
    secret_free(pair);
    secret_free(coded);
    return line;
}

static bool path_copy(const char *path, char **ret_copy)
{
    return !is_set(path) || (*ret_copy = strdup(path)) != NULL;
}

int credentials_open(const struct tierkv_security *security, struct credentials *ret_credentials)
{
    struct tierkv_security own = {0};
    *ret_credentials = (struct credentials){0};
    if (security != NULL && !(security_copy(security, &own) && security_is_valid(&own))) {
        return TIERKV_INVALID;
    }
    if ((is_set(own.token) || is_set(own.user)) &&
        (ret_credentials->authorization = authorization_make(&own)) == NULL) {
        return TIERKV_NO_MEMORY;
    }
    return path_copy(own.authority, &ret_credentials->authority) &&
                   path_copy(own.certificate, &ret_credentials->certificate) &&
                   path_copy(own.key, &ret_credentials->key) &&
                   path_copy(own.id_token_file, &ret_credentials->id_token_file)
               ? 0
               : TIERKV_NO_MEMORY;
}

bool credentials_secret_replace(struct credentials *credentials, const char *user,
                                const char *secret)
{
    const struct tierkv_security security = {.token = user == NULL ? secret : NULL,
                                             .user = user,
                                             .password = user != NULL ? secret : NULL};
    if (!is_set(secret) || !security_is_valid(&security)) {
        return false;
    }
    char *old = credentials->authorization;
    char *line = authorization_make(&security);
    const bool is_new = line != NULL && (old == NULL || strcmp(line, old) != 0);
    credentials->authorization = is_new ? line : old;
    secret_free(is_new ? old : line);
    return is_new;
}

void credentials_secret_drop(struct credentials *credentials)
{
    secret_free(credentials->authorization);
    credentials->authorization = NULL;
}

void credentials_close(struct credentials *credentials)
{
    free(credentials->authority);
    free(credentials->certificate);
    free(credentials->key);
    free(credentials->id_token_file);
    free(credentials->authorities);
    secret_free(credentials->authorization);
    *credentials = (struct credentials){0};
}
