/* Reads an ID token, which is a signed JWT, from a file. */
#ifndef TIERKV_CLIENT_LIBRARY_ID_TOKEN_H
#define TIERKV_CLIENT_LIBRARY_ID_TOKEN_H

#include <stddef.h>

/* Room for a token and its NUL. A server accepts no more. */
#define ID_TOKEN_BYTES 16384

/* Reads the file's token, without the white space around it. The token needs no escaping in JSON.
 * Returns NULL, or a text that says why the file has no token; `ret_token` is then zeroed. The text
 * quotes neither the file nor its path, because either may be a secret. It is valid until this
 * thread's next call. */
const char *id_token_read(const char *path, char ret_token[static ID_TOKEN_BYTES]);

#endif
