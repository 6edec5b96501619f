/* Reads an ID token from a file. Only the server verifies the token. This file checks its alphabet,
 * so that a wrong file, such as a private key, is never sent. */
#include "client/library/id_token.h"

#include "base/file.h"
#include "base/plain_text.h"
#include "base/utf8.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SPACES   " \t\r\n"
#define ALPHABET "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_.="

/* Copies the token in the `n` bytes of `text`. Returns like id_token_read(). */
static const char *token_extract(const char *text, size_t n, char ret_token[static ID_TOKEN_BYTES])
{
    if (n >= ID_TOKEN_BYTES - 1) {
        return "it is too long for a token, which has less than 16 KiB. Name a file with only the "
               "JWT";
    }
    struct plain_text_place place;
    if (!plain_text_check(text, n, &place)) {
        static thread_local char fault[128];
        snprintf(fault, sizeof(fault), "line %zu, column %zu: " PLAIN_TEXT_NOT_UTF8, place.line,
                 place.column);
        return fault;
    }
    const char *token = text + utf8_mark_bytes(text, n);
    token += strspn(token, SPACES);
    const size_t length = strspn(token, ALPHABET);
    if (token + length + strspn(token + length, SPACES) != text + n) {
        return "it must contain a JWT and nothing else";
    }
    if (length == 0) {
        return "it is empty";
    }
    memcpy(ret_token, token, length);
    ret_token[length] = '\0';
    return NULL;
}

const char *id_token_read(const char *path, char ret_token[static ID_TOKEN_BYTES])
{
    explicit_bzero(ret_token, ID_TOKEN_BYTES);
    char *text = malloc(ID_TOKEN_BYTES);
    if (text == NULL) {
        return strerror(ENOMEM);
    }
    const ssize_t n = file_load(AT_FDCWD, path, text, ID_TOKEN_BYTES);
    const char *fault = n < 0 ? strerror(errno) : token_extract(text, (size_t)n, ret_token);
    explicit_bzero(text, ID_TOKEN_BYTES);
    free(text);
    return fault;
}
