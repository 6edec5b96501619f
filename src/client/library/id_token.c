/* Reads an ID token from a file. Only the server verifies the token. This file checks its alphabet,
 * so that a wrong file, such as a private key, is never sent. */
#include "client/library/id_token.h"

#include "base/file.h"
#include "base/utf8.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>

#define SPACES   " \t\r\n"
#define ALPHABET "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_.="

/* Moves the token in the `n` bytes of `text` to their start. Returns like id_token_read(). */
static const char *token_extract(char *text, size_t n)
{
    if (n == ID_TOKEN_BYTES - 1) {
        return "it is too long for a token";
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
    memmove(text, token, length);
    text[length] = '\0';
    return NULL;
}

const char *id_token_read(const char *path, char ret_token[static ID_TOKEN_BYTES])
{
    const char *fault;
    const ssize_t n = file_load(AT_FDCWD, path, ret_token, ID_TOKEN_BYTES);
    if (n < 0) {
        fault = strerror(errno);
    } else {
        fault = token_extract(ret_token, (size_t)n);
    }
    if (fault != NULL) {
        explicit_bzero(ret_token, ID_TOKEN_BYTES);
    }
    return fault;
}
