/* Uses what the headers in include/tierkv gained with release 0.7.0, as a program of that time did:
 * `client HTTP-ADDRESS RAFT-ADDRESS FOLDER`, the addresses of a cluster's only node, n0.
 * sign-in.workflow has the sign-ins that succeed. */
#include <tierkv/client.h>
#include <tierkv/version.h>

#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CHECK(condition)                                                                           \
    do {                                                                                           \
        if (!(condition)) {                                                                        \
            fprintf(stderr, "client.c:%d: not so: %s\n", __LINE__, #condition);                    \
            exit(1);                                                                               \
        }                                                                                          \
    } while (0)

#if TIERKV_VERSION_NUMBER < 700
#error "needs 0.7.0"
#endif

_Static_assert(offsetof(struct tierkv_security, id_token_file) ==
                   offsetof(struct tierkv_security, password) + sizeof(const char *),
               "the library finds the field in its place");

static void expect_sign_in(const struct tierkv_client_options *options, const char *path,
                           const char *token, int error, const char *code)
{
    const struct tierkv_security security = {.size = sizeof(security), .id_token_file = path};
    struct tierkv_client *client = NULL;
    FILE *file = fopen(path, "w");

    CHECK(file != NULL && fputs(token, file) >= 0 && fclose(file) == 0);
    CHECK(tierkv_client_open_secure(options, &security, &client) == 0);
    CHECK(tierkv_put(client, "a", 1, "one", 3, NULL) == error);
    CHECK(strcmp(tierkv_client_error_code(client), code) == 0);
    tierkv_client_close(client);
}

int main(int argc, char **argv)
{
    struct tierkv_client *client = NULL;
    char path[4096];

    CHECK(argc == 4);
    const struct tierkv_client_options options = {.endpoints = argv[1], .timeout_ms = 60000};
    snprintf(path, sizeof(path), "%s/job.jwt", argv[3]);
    const struct tierkv_security both = {.size = sizeof(both), .token = "a", .id_token_file = path};
    CHECK(tierkv_client_open_secure(&options, &both, &client) == TIERKV_INVALID);
    expect_sign_in(&options, path, "", TIERKV_INVALID, "id_token_file");
    expect_sign_in(&options, path, "e30.e30.AAAA\n", TIERKV_REFUSED, "bad_id_token");
    return 0;
}
