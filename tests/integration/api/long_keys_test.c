/* Keys of up to 2048 bytes, through all APIs of real nodes. */
#include "integration/backup/backup_fixture.h"

#include "lib/expect.h"
#include "lib/gateway.h"

#include <stdlib.h>

#define LONGEST TIERKV_LONG_KEY_BYTES_MAX

/* The next text of many. Each is valid for the rest of a case. */
__attribute__((format(printf, 1, 2))) static const char *text_of(const char *format, ...)
{
    static char texts[64][4 * LONGEST];
    static size_t n;
    char *text = texts[n++ % 64];
    va_list arguments;
    va_start(arguments, format);
    assert_true(vsnprintf(text, sizeof(*texts), format, arguments) < (int)sizeof(*texts));
    va_end(arguments);
    return text;
}

/* Zeros, and a last digit. So a longer key with the digit 1 comes before a shorter one. */
static const char *key_of(int n, int digit)
{
    return text_of("%0*d", n, digit);
}

static void etcd_expect(const struct cluster *cluster, const char *path, const char *text,
                        long status, const char *wanted)
{
    char *body = gateway_body(text, 0);
    expect(NODE(cluster, 0, .follow = true), "POST %s %s", status, textf("~%s", wanted), path,
           body);
    free(body);
}

/* The lengths of the keys, listed one on each page. */
static const char *lengths_of(struct tierkv_client *client, uint64_t revision)
{
    struct tierkv_rows *rows = NULL, *before = NULL;
    const char *lengths = "";
    do {
        const struct tierkv_list_options options = {.limit = 1,
                                                    .revision = revision,
                                                    .level = TIERKV_LEVEL_CONSISTENT,
                                                    .next = before != NULL ? before->next : NULL};
        assert_int_equal(tierkv_list(client, &options, &rows), 0);
        lengths = rows->n > 0 ? text_of("%s%zu ", lengths, rows->rows->key_len) : lengths;
        assert_true(strlen(lengths) < 100);
        tierkv_rows_free(before);
        before = rows;
    } while (rows->next != NULL);
    tierkv_rows_free(rows);
    return lengths;
}

BACKUP_TEST(each_api_takes_long_keys_and_names_the_limit)
{
    struct cluster *cluster = cluster_start(1, NULL);
    struct tierkv_client *client = client_of(cluster);
    const char *beyond = key_of(LONGEST + 1, 1), *longest = key_of(LONGEST, 1);

    expect(NODE(cluster, 0, .follow = true), "PUT /key/%s native", 200, "", key_of(511, 1));
    expect(NODE(cluster, 0, .follow = true), "PUT /v1/kv/%s consul", 200, "~true", key_of(527, 1));
    etcd_expect(cluster, "/v3/kv/put", text_of("{'key':<%s>,'value':<etcd>}", longest), 200, "");
    expect(NODE(cluster, 0, .follow = true), "POST /txn {'then':[{'put':'%s','value':''}]}", 200,
           "", key_of(512, 1));
    TIERKV(0, "revision", cluster, "put", key_of(1005, 1), "cli");
    assert_string_equal(lengths_of(client, 0), "2048 1005 527 512 511 ");
    expect(NODE(cluster, 0, .follow = true), "GET /v1/kv/%s?raw", 200, "~etcd", longest);
    expect(NODE(cluster, 0, .follow = true), "GET /v1/kv/%s?keys", 200, textf("~%s", longest),
           key_of(600, 0));
    expect(NODE(cluster, 0, .follow = true), "GET /key?prefix=%s", 200, "~etcd", longest);
    etcd_expect(cluster, "/v3/kv/range",
                text_of("{'key':<%s>,'range_end':<%s>,'limit':1}", beyond, key_of(511, 1)), 200,
                "\"count\":\"4\"");
    TIERKV(0, "consul", cluster, "get", key_of(527, 1));
    TIERKV(0, longest, cluster, "list", key_of(2000, 0));

    expect(NODE(cluster, 0, .follow = true), "PUT /key/%s ", 400, "~longer than 2048 bytes",
           beyond);
    expect(NODE(cluster, 0, .follow = true), "GET /key?prefix=%s", 400, "~2048 bytes", beyond);
    expect(NODE(cluster, 0, .follow = true), "PUT /v1/kv/%s ", 400, "~longer than 2048 bytes",
           beyond);
    etcd_expect(cluster, "/v3/kv/put", text_of("{'key':<%s>}", beyond), 400,
                "key is longer than 2048 bytes");
    etcd_expect(cluster, "/v3/lock/lock", text_of("{'name':<%s>}", longest), 400,
                "key is longer than 2048 bytes");
    assert_int_equal(tierkv_put(client, beyond, LONGEST + 1, "", 0, NULL), TIERKV_INVALID);
    assert_non_null(strstr(tierkv_client_error_text(client), "2048 bytes"));

    expect(NODE(cluster, 0, .follow = true), "DELETE /v1/kv/%s?recurse", 200, "~true",
           key_of(526, 0));
    assert_string_equal(lengths_of(client, 0), "512 511 ");
    tierkv_client_close(client);
    cluster_stop(cluster);
}

/* Each byte takes three in the path, and again in the redirect of a follower. */
BACKUP_TEST(the_longest_path_passes_both_versions_of_http)
{
    struct cluster *cluster = cluster_start(2, (const char *const[]){CLUSTER_STEADY, NULL});
    const char *follower = cluster_address(cluster, 1 - cluster_wait_leader(cluster));
    char escaped[3 * LONGEST + 1];

    for (size_t i = 0; i < LONGEST; i++) {
        memcpy(escaped + 3 * i, "%FE", 4);
    }
    for (enum http_version version = HTTP_1_1; version <= HTTP_2; version++) {
        const struct http_request node = AT(follower, .version = version, .follow = true);
        eventually(node, "PUT /key/%s value %d", 200, "", escaped, (int)version);
        expect(node, "GET /key?prefix=%s&level=consistent", 200, textf("~value %d", (int)version),
               escaped);
        expect(node, "GET /watch?key=%s&after=0", 200, "~'value ", escaped);
    }
    cluster_stop(cluster);
}

static int lengths_tell(void *context, const struct tierkv_row *rows, size_t n, uint64_t revision)
{
    const char **lengths = context;
    for (size_t i = 0; i < n; i++) {
        *lengths = text_of("%s%zu ", *lengths, rows[i].key_len);
    }
    return n > 0 && rows[n - 1].key_len == 1;
}

static const char *lengths_watched(struct tierkv_client *client, const char *key, uint64_t after)
{
    const char *lengths = "";
    const struct tierkv_watch_options options = {.key = key, .is_prefix = 1, .after = after};
    assert_int_equal(tierkv_watch(client, &options, lengths_tell, &lengths), 1);
    return lengths;
}

BACKUP_TEST(lists_and_watches_of_the_library_have_long_keys)
{
    struct cluster *cluster = cluster_start(1, NULL);
    struct tierkv_client *client = client_of(cluster);
    const struct tierkv_operation put = {.key = key_of(512, 1), .key_len = 512, .value = ""};
    struct tierkv_rows *rows = NULL;
    uint64_t first = 0;

    assert_int_equal(tierkv_put(client, "z", 1, "", 0, &first), 0);
    assert_int_equal(tierkv_txn(client, NULL, 0, &put, 1, NULL), 0);
    assert_int_equal(tierkv_put(client, key_of(511, 1), 511, "", 0, NULL), 0);
    assert_int_equal(tierkv_put(client, "z", 1, "", 0, NULL), 0);
    assert_string_equal(lengths_of(client, 0), "512 511 1 ");
    assert_string_equal(lengths_watched(client, "", first), "512 511 1 ");
    assert_int_equal(tierkv_list(client, &(struct tierkv_list_options){.delimiter = "1"}, &rows),
                     0);
    assert_int_equal(rows->n_prefixes, 2);
    tierkv_rows_free(rows);
    tierkv_client_close(client);
    cluster_stop(cluster);
}

/* More than one command of expiry holds. */
BACKUP_TEST(long_keys_end_with_their_time_and_with_their_lease)
{
    enum { KEYS = 1100, AT_ONCE = 50 };
    struct cluster *cluster = cluster_start(1, NULL);
    struct tierkv_client *client = client_of(cluster);
    struct tierkv_operation puts[AT_ONCE];
    uint64_t lease = 0;

    assert_int_equal(tierkv_lease_grant(client, 3600000, &lease), 0);
    for (int i = 0; i < KEYS; i++) {
        puts[i % AT_ONCE] = (struct tierkv_operation){.key = key_of(LONGEST, i),
                                                      .key_len = LONGEST,
                                                      .value = "",
                                                      .ttl_ms = i > 0 ? 500 : 0,
                                                      .lease = i > 0 ? 0 : lease};
        if (i % AT_ONCE == AT_ONCE - 1) {
            assert_int_equal(tierkv_txn(client, NULL, 0, puts, AT_ONCE, NULL), 0);
        }
    }
    expect(NODE(cluster, 0, .follow = true), "GET /lease/%" PRIu64, 200,
           textf("~%s", key_of(LONGEST, 0)), lease);
    assert_int_equal(tierkv_lease_end(client, lease), 0);
    eventually(NODE(cluster, 0), "GET /key?prefix=&limit=1", 200, "~'keys':[]");
    tierkv_client_close(client);
    cluster_stop(cluster);
}

BACKUP_TEST(history_and_backups_have_long_keys)
{
    struct cluster *cluster = cluster_start(1, NULL);
    struct tierkv_client *client = client_of(cluster);
    char longest[LONGEST + 1];
    uint64_t revision = 0;

    memcpy(longest, key_of(LONGEST, 1), sizeof(longest));
    assert_int_equal(tierkv_put(client, key_of(600, 1), 600, "stays", 5, NULL), 0);
    assert_int_equal(tierkv_put(client, longest, LONGEST, "earlier", 7, &revision), 0);
    assert_int_equal(tierkv_delete(client, longest, LONGEST, NULL), 0);
    assert_string_equal(lengths_of(client, revision), "2048 600 ");
    TIERKV(0, "earlier", cluster, "history", longest);
    TIERKV(0, "revision", cluster, "backup", "--revision", text_of("%" PRIu64, revision), file);
    tierkv_client_close(client);
    cluster_stop(cluster);

    cluster = cluster_restore(1);
    TIERKV(0, "earlier", cluster, "get", longest);
    TIERKV(0, "stays", cluster, "get", key_of(600, 1));
    cluster_stop(cluster);
}
