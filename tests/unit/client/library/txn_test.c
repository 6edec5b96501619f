/* Building a transaction holds only one of its operations in jansson's blocks. */
#include "lib/port.h"
#include "lib/test.h"

#include "base/number.h"
#include "tierkv/client.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

#define OPERATIONS 4096

static size_t n_blocks, n_blocks_max;

static void *block_take(size_t bytes)
{
    n_blocks++;
    n_blocks_max = number_max(n_blocks_max, n_blocks);
    return malloc(bytes);
}

static void block_give(void *block)
{
    n_blocks--;
    free(block);
}

TEST(a_large_transaction_takes_few_blocks)
{
    static struct tierkv_operation puts[OPERATIONS];
    struct tierkv_client *client = NULL;
    char endpoint[32];
    for (size_t i = 0; i < OPERATIONS; i++) {
        puts[i] = (struct tierkv_operation){.key = "a", .key_len = 1, .value = "b", .value_len = 1};
    }
    snprintf(endpoint, sizeof(endpoint), "127.0.0.1:%d", port_free());
    const struct tierkv_client_options options = {.endpoints = endpoint, .timeout_ms = 1};
    assert_int_equal(tierkv_client_open(&options, &client), 0);
    json_set_alloc_funcs(block_take, block_give);
    assert_int_not_equal(tierkv_txn(client, NULL, 0, puts, OPERATIONS, NULL), 0);
    json_set_alloc_funcs(malloc, free);
    assert_in_range(n_blocks_max, 1, 100);
    tierkv_client_close(client);
}
