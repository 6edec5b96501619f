/* The tree of a volume finds rows whose keys fill half of a block. */
#include "lib/test.h"

#include "history/journal/tree.h"
#include "lib/random.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#define ROWS 300

static unsigned char keys[ROWS][TREE_KEY_BYTES_MAX];
static size_t lengths[ROWS], n_calls;

static void row_give(void *context, size_t i, struct tree_row *ret_row)
{
    assert_true(n_calls++ < 100 * ROWS); /* Each level must be smaller than the one below */
    *ret_row =
        (struct tree_row){.key = keys[i], .key_len = lengths[i], .revision = 1 + i, .position = i};
}

TEST(rows_with_the_longest_keys_are_found)
{
    struct random random = random_new();
    struct tree tree = {0};
    struct block_writer writer = {.fd = memfd_create("tree", MFD_CLOEXEC), .volume = 1};
    static struct tree_cursor cursor;

    for (size_t i = 0; i < ROWS; i++) {
        lengths[i] = i < ROWS / 2 ? TREE_KEY_BYTES_MAX : 2 + random_below(&random, 2047);
        keys[i][0] = (unsigned char)(i / 2);
        keys[i][1] = (unsigned char)(i % 2);
    }
    assert_int_equal(tree_write(&tree, &writer, row_give, NULL, ROWS), 0);
    assert_int_equal(block_flush(&writer), 0);
    cursor = (struct tree_cursor){.tree = &tree, .fd = writer.fd, .volume = 1};
    for (size_t i = 0; i < ROWS; i++) {
        assert_int_equal(tree_seek(&cursor, keys[i], lengths[i], UINT64_MAX), 0);
        assert_int_equal(cursor.row.position, i);
        assert_int_equal(cursor.row.key_len, lengths[i]);
        assert_memory_equal(cursor.row.key, keys[i], lengths[i]);
    }
    assert_int_equal(tree_next(&cursor), -ENOENT);
    free(writer.buffer);
    close(writer.fd);
}
