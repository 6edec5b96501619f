/* What a list asks for, and what it returns. */
#include "unit/client/library/story.h"

#include <stdio.h>

/* Lists with `peek` at a server that gives this answer. The caller frees the rows. */
static struct tierkv_rows *list(struct story *story)
{
    struct stub *stub = stub_start(tell, story);
    struct tierkv_client *client = open_client(stub_endpoint(stub), ENOUGH_MS);
    struct tierkv_rows *rows = NULL;

    assert_int_equal(tierkv_list(client, &(struct tierkv_list_options){.peek = 1}, &rows), 0);
    tierkv_client_close(client);
    stub_stop(stub);
    return rows;
}

TEST(a_list_asks_for_a_peek)
{
    struct story story = {.answers = {{.status = 200, .body = "{\"revision\":1,\"keys\":[]}"}},
                          .n_answers = 1};

    tierkv_rows_free(list(&story));
    assert_non_null(strstr(story.last.path, "&peek"));
}

TEST(a_list_has_the_longest_keys_and_prefixes)
{
    char key[TIERKV_LONG_KEY_BYTES_MAX + 1] = "", body[3 * sizeof(key)];

    memset(key, 'k', TIERKV_LONG_KEY_BYTES_MAX);
    snprintf(body, sizeof(body),
             "{\"revision\":1,\"keys\":[{\"key\":\"%s\"}],\"prefixes\":[\"%s\"]}", key, key);
    struct tierkv_rows *rows =
        list(&(struct story){.answers = {{.status = 200, .body = body}}, .n_answers = 1});
    assert_int_equal(rows->n, 1);
    assert_string_equal(rows->rows[0].key, key);
    assert_int_equal(rows->n_prefixes, 1);
    assert_string_equal(rows->prefixes[0], key);
    tierkv_rows_free(rows);
}
