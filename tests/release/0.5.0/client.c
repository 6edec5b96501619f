/* Uses what the headers in include/tierkv gained with release 0.5.0, as a program of that time did:
 * `client HTTP-ADDRESS RAFT-ADDRESS FOLDER`, the addresses of a cluster's only node, n0. */
#include <tierkv/client.h>
#include <tierkv/version.h>

#include <stdio.h>
#include <stdlib.h>

#define CHECK(condition)                                                                           \
    do {                                                                                           \
        if (!(condition)) {                                                                        \
            fprintf(stderr, "client.c:%d: not so: %s\n", __LINE__, #condition);                    \
            exit(1);                                                                               \
        }                                                                                          \
    } while (0)

#if TIERKV_VERSION_NUMBER < 500
#error "needs 0.5.0"
#endif

static int count_bytes(void *context, const void *bytes, size_t n)
{
    (void)bytes;
    *(size_t *)context += n;
    return 0;
}

int main(int argc, char **argv)
{
    struct tierkv_client *client = NULL;

    CHECK(argc == 4);
    const struct tierkv_client_options options = {.endpoints = argv[1], .timeout_ms = 60000};
    CHECK(tierkv_client_open(&options, &client) == 0);
    CHECK(tierkv_put(client, "a", 1, "one", 3, NULL) == 0);
    for (int skips_damaged = 0; skips_damaged < 2; skips_damaged++) {
        size_t bytes = 0;
        const struct tierkv_backup_options backup = {.sink = count_bytes, .context = &bytes};
        CHECK(tierkv_backup_with(client, &backup, skips_damaged) == 0 && bytes > 0);
    }
    tierkv_client_close(client);
    return 0;
}
