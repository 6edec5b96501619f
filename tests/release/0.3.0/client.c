/* Uses what the headers in include/tierkv gained with release 0.3.0, as a program of that time did:
 * `client HTTP-ADDRESS RAFT-ADDRESS FOLDER`, the addresses of a cluster's only node, n0. */
#include <tierkv/client.h>
#include <tierkv/version.h>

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

#if TIERKV_VERSION_NUMBER < 300
#error "needs 0.3.0"
#endif

static size_t count_keys(struct tierkv_client *client)
{
    const struct tierkv_list_options options = {.prefix = "k", .prefix_len = 1, .peek = 1};
    struct tierkv_rows *page = NULL;

    CHECK(tierkv_list(client, &options, &page) == 0);
    const size_t n = page->n;
    tierkv_rows_free(page);
    return n;
}

static void check_long_keys(struct tierkv_client *client, struct tierkv_client *plain)
{
    char key[TIERKV_LONG_KEY_BYTES_MAX + 1];

    memset(key, 'k', sizeof(key));
    CHECK(tierkv_put(client, key, 2048, "long", 4, NULL) == 0);
    CHECK(tierkv_put(client, key, sizeof(key), "", 0, NULL) == TIERKV_INVALID);
    CHECK(tierkv_put(plain, key, 512, "", 0, NULL) == TIERKV_INVALID);
    CHECK(count_keys(client) == 1 && count_keys(plain) == 0);
}

static void check_details(struct tierkv_client *client)
{
    const struct tierkv_list_options options = {.prefix = "a", .prefix_len = 1, .details = 1};
    struct tierkv_versions *found = NULL;
    struct tierkv_rows *page = NULL;

    CHECK(tierkv_put(client, "a", 1, "one", 3, NULL) == 0);
    CHECK(tierkv_list(client, &options, &page) == 0 && page->n == 1);
    CHECK(page->rows[0].tier != NULL && page->rows[0].size == 3 && page->rows[0].heat <= 15);
    tierkv_rows_free(page);
    CHECK(tierkv_history(client, "a", 1, TIERKV_LEVEL_CONSISTENT, 0, 1, &found) == 0);
    CHECK(found->n == 1 && found->versions[0].note == NULL);
    tierkv_versions_free(found);
}

static void check_endless_wait(struct tierkv_client *client)
{
    const struct tierkv_lock_options options = {.ttl_ms = 600000, .wait_ms = UINT64_MAX};
    struct tierkv_holding mine;

    CHECK(tierkv_lock(client, "job", 3, &options, &mine) == 0);
    CHECK(tierkv_unlock(client, "job", 3, &mine) == 0);
}

int main(int argc, char **argv)
{
    struct tierkv_client *client = NULL, *plain = NULL;

    CHECK(argc == 4);
    struct tierkv_client_options options = {.endpoints = argv[1], .timeout_ms = 30000};
    CHECK(tierkv_client_open(&options, &plain) == 0);
    options.long_keys = 1;
    CHECK(tierkv_client_open(&options, &client) == 0);
    check_long_keys(client, plain);
    check_details(client);
    check_endless_wait(client);
    tierkv_client_close(client);
    tierkv_client_close(plain);
    return 0;
}
