/* A program of somebody else's that uses libtierkv: writes a key and reads it. It is built as C and
 * as C++: `client HOST:PORT`.
 */

/* A name of its own, which the header must neither use nor take away. */
#define X 1

#include <tierkv/client.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* libtierkv has a function of this name inside. */
int endpoints_parse(void);
int endpoints_parse(void)
{
    return X;
}

static int fail(const struct tierkv_client *client, const char *what)
{
    fprintf(stderr, "client: %s: %s\n", what, tierkv_client_error_text(client));
    return 1;
}

int main(int argc, char **argv)
{
    struct tierkv_client_options options;
    struct tierkv_client *client;
    void *value;
    size_t value_len;

    if (argc != 2 || strcmp(tierkv_version(), TIERKV_VERSION) != 0) {
        fprintf(stderr, "client: usage: client HOST:PORT; or the library is of another version\n");
        return 1;
    }
    memset(&options, 0, sizeof(options));
    options.endpoints = argv[1];
    options.timeout_ms = 60000;
    if (tierkv_client_open(&options, &client) != 0) {
        fprintf(stderr, "client: not opened\n");
        return 1;
    }
    if (tierkv_put(client, "key", 3, "value", 5, NULL) != 0) {
        return fail(client, "put");
    }
    if (tierkv_get(client, "key", 3, TIERKV_LEVEL_DEFAULT, &value, &value_len, NULL) != 0) {
        return fail(client, "get");
    }
    if (value_len != 5 || memcmp(value, "value", 5) != 0) {
        return fail(client, "not what was put");
    }
    free(value);
    tierkv_client_close(client);
    printf("client %s\n", TIERKV_VERSION);
    return endpoints_parse() == X ? 0 : 1;
}
