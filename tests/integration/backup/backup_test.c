/* A backup of a cluster that goes on working has the state at its revision, and so has a new cluster
 * founded from it. */
#include "integration/backup/backup_fixture.h"

#include "lib/expect.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

/* ---- Writers that remember everything ---- */

#define WRITERS    3
#define KEYS       40
#define WRITES_MAX 100000

struct write {
    uint64_t revision;
    unsigned key, number; /* number 0: deleted */
};

struct writer {
    pthread_t thread;
    unsigned id;
    const char *endpoints;
    struct write *writes;
    atomic_uint n;
};

static atomic_bool writers_stop;

static void *write_on(void *argument)
{
    struct writer *writer = argument;
    struct tierkv_client *client = NULL;
    const struct tierkv_client_options options = {.endpoints = writer->endpoints,
                                                  .timeout_ms = 60000};
    struct random random;
    random_init(&random, writer->id);
    if (tierkv_client_open(&options, &client) != 0) {
        abort();
    }
    for (unsigned i = 1; i < WRITES_MAX && !writers_stop; i++) {
        struct write write = {.key = (unsigned)random_below(&random, KEYS), .number = i};
        char key[32], value[64];
        int key_len = snprintf(key, sizeof(key), "%u/%u", writer->id, write.key);
        int value_len = snprintf(value, sizeof(value), "%u", i);
        write.number = i % 9 == 0 ? 0 : i;
        int error = write.number == 0 ? tierkv_delete(client, key, (size_t)key_len, &write.revision)
                                      : tierkv_put(client, key, (size_t)key_len, value,
                                                   (size_t)value_len, &write.revision);
        if (error != 0) {
            fprintf(stderr, "write failed: %s\n", tierkv_client_error_text(client));
            abort();
        }
        writer->writes[i - 1] = write;
        writer->n = i;
    }
    tierkv_client_close(client);
    return NULL;
}

static void writers_start(struct writer *writers, const char *endpoints)
{
    writers_stop = false;
    for (unsigned i = 0; i < WRITERS; i++) {
        writers[i] = (struct writer){
            .id = i, .endpoints = endpoints, .writes = calloc(WRITES_MAX, sizeof(struct write))};
        assert_int_equal(pthread_create(&writers[i].thread, NULL, write_on, &writers[i]), 0);
    }
}

static void writers_end(struct writer *writers)
{
    writers_stop = true;
    for (unsigned i = 0; i < WRITERS; i++) {
        pthread_join(writers[i].thread, NULL);
        free(writers[i].writes);
    }
}

/* The restored state has exactly what the writer had written up to that revision. */
static void writer_verify(const struct writer *writer, struct tierkv_client *client,
                          uint64_t revision)
{
    struct write last[KEYS] = {0};
    for (unsigned i = 0; i < writer->n; i++) {
        if (writer->writes[i].revision <= revision) {
            last[writer->writes[i].key] = writer->writes[i];
        }
    }
    for (unsigned k = 0; k < KEYS; k++) {
        char key[32];
        void *value = NULL;
        size_t length;
        uint64_t found;
        int n = snprintf(key, sizeof(key), "%u/%u", writer->id, k);
        int error =
            tierkv_get(client, key, (size_t)n, TIERKV_LEVEL_DEFAULT, &value, &length, &found);
        if (last[k].number == 0) {
            assert_int_equal(error, TIERKV_NOT_FOUND);
            continue;
        }
        assert_int_equal(error, 0);
        assert_int_equal(strtoul(value, NULL, 10), last[k].number);
        assert_int_equal(found, last[k].revision);
        free(value);
    }
}

/* ---- What a restored cluster has ---- */

BACKUP_TEST(a_backup_under_load_is_the_state_at_its_revision)
{
    struct cluster *cluster = cluster_start(3, NULL);
    struct writer writers[WRITERS];
    unsigned before[WRITERS];
    writers_start(writers, cluster_endpoints(cluster));
    for (int level = 0; level < 2; level++) {
        for (unsigned i = 0; i < WRITERS; i++) {
            unsigned n = writers[i].n;
            WAIT_UNTIL(writers[i].n > n + 200);
            before[i] = writers[i].n;
        }
        TIERKV(0, "revision ", cluster, "backup", file, level == 0 ? "--level=default" : "--stale");
        uint64_t revision = revision_of_backup(cluster);
        struct cluster *restored = cluster_restore(level == 0 ? 3 : 1);
        struct tierkv_client *client = client_of(restored);
        for (unsigned i = 0; i < WRITERS; i++) {
            if (level == 0) { /* What was acknowledged before is in it */
                assert_true(writers[i].writes[before[i] - 1].revision <= revision);
            }
            writer_verify(&writers[i], client, revision);
        }
        assert_int_equal(tierkv_put(client, "new", 3, "x", 1, &revision), 0);
        tierkv_client_close(client);
        cluster_expect_agreement(restored);
        json_t *old_status = cluster_status(cluster, 0), *status = cluster_status(restored, 0);
        assert_string_not_equal(json_string_value(json_object_get(old_status, "cluster_id")),
                                json_string_value(json_object_get(status, "cluster_id")));
        json_decref(old_status);
        json_decref(status);
        cluster_kill(restored);
        cluster_restart(restored); /* The setting may stay */
        cluster_stop(restored);
    }
    writers_end(writers);
    cluster_stop(cluster);
}

BACKUP_TEST(a_backup_as_of_an_earlier_revision_has_the_keys_as_they_were)
{
    struct cluster *cluster = cluster_start(1, NULL);
    struct writer writers[WRITERS];
    char text[32];
    writers_start(writers, cluster_endpoints(cluster));
    for (unsigned i = 0; i < WRITERS; i++) {
        WAIT_UNTIL(writers[i].n > 300);
    }
    uint64_t revision = cluster_status_number(cluster, 0, "revision");
    for (unsigned i = 0; i < WRITERS; i++) {
        unsigned n = writers[i].n;
        WAIT_UNTIL(writers[i].n > n + 100);
    }
    snprintf(text, sizeof(text), "%" PRIu64, revision);
    TIERKV(0, text, cluster, "backup", "--revision", text, file);
    assert_int_equal(revision_of_backup(cluster), revision);
    struct cluster *restored = cluster_restore(1);
    struct tierkv_client *client = client_of(restored);
    for (unsigned i = 0; i < WRITERS; i++) {
        writer_verify(&writers[i], client, revision);
    }
    tierkv_client_close(client);
    cluster_stop(restored);
    writers_end(writers);
    TIERKV(6, "has not reached that revision", cluster, "backup", "--revision", "99999999", file);
    cluster_stop(cluster);
}

/* The key as a row must contain this text. */
static void expect_row(const struct cluster *cluster, const char *key, const char *row)
{
    expect(NODE(cluster, 0), "GET /key/%s?meta", 200, textf("~%s", row), key);
}

BACKUP_TEST(former_keys_come_back_with_all_that_is_known_of_them)
{
    struct cluster *cluster = cluster_start(1, NULL);
    char text[32], row[160];
    /* Until the cluster knows that all nodes have this version, it has no leases. */
    eventually(NODE(cluster, 0), "POST /lease {'ttl':'1h','lease':'7'}", 200, "");
    expect(NODE(cluster, 0), "POST /lease {'ttl':'1h','lease':'8'}", 200, "");
    uint64_t first = cluster_status_number(cluster, 0, "revision") + 1;
    expect(NODE(cluster, 0), "PUT /key/a?flags=1 1", 200, "");
    expect(NODE(cluster, 0), "PUT /key/a?flags=5 2", 200, "");
    expect(NODE(cluster, 0), "PUT /key/b?lease=7 ", 200, "");
    expect(NODE(cluster, 0), "PUT /key/c?ttl=1h x", 200, "");
    expect(NODE(cluster, 0), "POST /lock/held {'lease':'8'}", 200, "");
    expect(NODE(cluster, 0), "POST /lock/over {'lease':'8'}", 200, "");
    snprintf(text, sizeof(text), "%" PRIu64, first + 5);
    expect(NODE(cluster, 0), "DELETE /lock/held?lease=8", 200, "");
    expect(NODE(cluster, 0), "DELETE /lease/8", 200, "");
    expect(NODE(cluster, 0), "PUT /key/a 3", 200, "");
    expect(NODE(cluster, 0), "DELETE /key/b", 200, "");
    expect(NODE(cluster, 0), "PUT /key/c y", 200, "");
    expect(NODE(cluster, 0), "PUT /key/d new", 200, "");
    TIERKV(0, text, cluster, "backup", "--revision", text, file);
    struct cluster *restored = cluster_restore(1);
    snprintf(row, sizeof(row),
             "\"value\":\"2\",\"revision\":%" PRIu64 ",\"created\":%" PRIu64
             ",\"version\":2,\"flags\":5}",
             first + 1, first);
    expect_row(restored, "a", row);
    snprintf(row, sizeof(row),
             "\"value\":\"\",\"revision\":%" PRIu64 ",\"created\":%" PRIu64
             ",\"version\":1,\"lease\":\"7\"}",
             first + 2, first + 2);
    expect_row(restored, "b", row);
    expect_row(restored, "c", "\"expires_ms\":");
    expect(NODE(restored, 0), "GET /key/d", 404, "");
    expect(NODE(restored, 0), "POST /lock/held {}", 200, "");
    expect(NODE(restored, 0), "POST /lock/over {}", 200, "");
    expect(NODE(restored, 0), "DELETE /lease/7", 200, "");
    expect(NODE(restored, 0), "GET /key/b", 404, "");
    /* The store's own revision does not go back. */
    assert_true(cluster_status_number(restored, 0, "revision") > first + 11);
    cluster_stop(restored);
    cluster_stop(cluster);
}

BACKUP_TEST(keys_of_an_ended_lease_come_back_on_demand)
{
    struct cluster *cluster = cluster_start(1, NULL);
    char text[32];
    eventually(NODE(cluster, 0), "POST /lease {'ttl':'1h','lease':'7'}", 200, "");
    expect(NODE(cluster, 0), "POST /lease {'ttl':'1h','lease':'8'}", 200, "");
    expect(NODE(cluster, 0), "PUT /key/living?lease=7 x", 200, "");
    expect(NODE(cluster, 0), "PUT /key/ended?lease=8 x", 200, "");
    snprintf(text, sizeof(text), "%" PRIu64, cluster_status_number(cluster, 0, "revision"));
    expect(NODE(cluster, 0), "DELETE /key/living", 200, "");
    expect(NODE(cluster, 0), "DELETE /lease/8", 200, "");
    TIERKV(0, text, cluster, "backup", "--revision", text, "--include-transient", file);
    struct cluster *restored = cluster_restore(1);
    expect_row(restored, "living", "\"lease\":\"7\"");
    expect_row(restored, "ended", "\"version\":1}");
    cluster_stop(restored);
    cluster_stop(cluster);
}

BACKUP_TEST(a_restored_cluster_gives_no_revision_that_the_old_one_gave)
{
    struct cluster *cluster = cluster_start(1, NULL);
    char path[64];
    expect(NODE(cluster, 0), "PUT /key/a 1", 200, "");
    TIERKV(0, "revision ", cluster, "backup", file);
    uint64_t backup = cluster_status_number(cluster, 0, "revision");
    expect(NODE(cluster, 0), "PUT /key/a 2", 200, "");
    expect(NODE(cluster, 0), "PUT /key/b 2", 200, "");
    uint64_t last = cluster_status_number(cluster, 0, "revision");
    cluster_stop(cluster);
    struct cluster *restored = cluster_restore(1);
    snprintf(path, sizeof(path), "/watch?prefix=&after=%" PRIu64 "&wait=100ms", last);
    expect(NODE(restored, 0), "GET %s", 410, "~'oldest':", path);
    expect(NODE(restored, 0), "PUT /key/c 3", 200, "");
    expect(NODE(restored, 0), "GET %s", 410, "~'oldest':", path);
    assert_true(cluster_status_number(restored, 0, "revision") > last);
    snprintf(path, sizeof(path), "\"revision\":%" PRIu64 ",", backup);
    expect_row(restored, "a", path);
    cluster_stop(restored);
}
