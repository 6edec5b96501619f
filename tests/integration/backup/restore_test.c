/* However the settings of a restore are combined and repeated, there is one cluster, and no revision comes
 * twice. */
#include "integration/backup/backup_fixture.h"

#include "base/when.h"
#include "lib/expect.h"
#include "lib/folder_copy.h"
#include "lib/whole_file.h"

#define NODES 3

static const char *const flags[] = {"--election-timeout=500ms", "--heartbeat=50ms", NULL};

static void flag_add(struct cluster *cluster, size_t node, const char *name, const char *value)
{
    char flag[sizeof(file) + 256];
    snprintf(flag, sizeof(flag), "--%s=%s", name, value);
    cluster_node_flag(cluster, node, flag);
}

static void backup_make(void)
{
    struct cluster *cluster = cluster_start(1, flags);
    TIERKV(0, "revision", cluster, "put", "kept", "from the backup");
    TIERKV(0, "revision", cluster, "backup", file);
    cluster_stop(cluster);
}

BACKUP_TEST(a_time_after_a_restore_without_history_names_the_restored_state)
{
    backup_make();
    struct cluster *cluster = cluster_new(1, flags);
    flag_add(cluster, 0, "restore", file);
    cluster_node_run(cluster, 0);
    eventually(NODE(cluster, 0), "GET /key/kept?revision=100ms", 200, "~from the backup");
    const struct when_text good = when_format(clock_wall_ms() - 50, WHEN_UTC);
    TIERKV(0, "revision", cluster, "put", "kept", "bad");
    expect(NODE(cluster, 0), "GET /key/kept?revision=%s", 200, "~from the backup", good.text);
    cluster_stop(cluster);
}

/* ---- One cluster ---- */

/* Nodes that all have the same settings, but for the harness's join. Nothing runs yet. */
static struct cluster *cluster_of_equals(void)
{
    struct cluster *cluster = cluster_new(NODES, flags);
    for (size_t i = 0; i < NODES; i++) {
        flag_add(cluster, i, "initial-cluster", cluster_endpoints(cluster));
        flag_add(cluster, i, "restore", file);
    }
    return cluster;
}

static void expect_one_restored_cluster(struct cluster *cluster)
{
    for (size_t i = 0; i < NODES; i++) {
        WAIT_UNTIL(cluster_status_number(cluster, i, "members") == NODES);
    }
    TIERKV(0, "from the backup", cluster, "get", "kept");
    cluster_expect_agreement(cluster);
}

BACKUP_TEST(the_first_of_initial_cluster_restores_once_and_the_others_join)
{
    backup_make();
    struct cluster *cluster = cluster_of_equals();
    cluster_restart(cluster);
    cluster_wait_logged(cluster, 0, "writes are refused until more nodes", 1);
    cluster_wait_logged(cluster, 0, "backup restored", 1);
    assert_int_equal(cluster_logged(cluster, 0, " bytes=256\n"), 0);
    for (size_t i = 0; i < NODES; i++) {
        assert_int_equal(cluster_logged(cluster, i, "backup restored"), i == 0);
    }
    cluster_kill(cluster);
    cluster_restart(cluster);
    expect_one_restored_cluster(cluster);

    cluster_node_kill(cluster, 0);
    temp_folder_remove(cluster_directory(cluster, 0));
    cluster_node_start(cluster, 0);
    cluster_wait_logged(cluster, 0, "the node was the member n0 but has lost its data", 1);
    assert_int_equal(cluster_logged(cluster, 0, "backup restored"), 1);
    cluster_stop(cluster);
}

BACKUP_TEST(a_backup_on_another_node_than_the_first_yields_no_empty_cluster)
{
    backup_make();
    struct cluster *cluster = cluster_of_equals();
    cluster_node_drop_flags(cluster, 0, "--restore");
    cluster_node_drop_flags(cluster, 2, "--restore");
    for (size_t i = 0; i < NODES; i++) {
        cluster_node_start(cluster, i);
    }
    for (size_t i = 0; i < NODES; i++) {
        eventually(NODE(cluster, i), "GET /readyz", 503, "~give it the backup and that setting");
    }
    cluster_node_stop(cluster, 0);
    temp_folder_remove(cluster_directory(cluster, 0));
    flag_add(cluster, 0, "restore", file);
    cluster_restart(cluster);
    expect_one_restored_cluster(cluster);
    cluster_stop(cluster);
}

BACKUP_TEST(a_node_with_a_backup_joins_no_cluster_that_began_empty)
{
    backup_make();
    struct cluster *cluster = cluster_new(2, flags);
    cluster_node_run(cluster, 0);
    flag_add(cluster, 1, "initial-cluster", cluster_endpoints(cluster));
    flag_add(cluster, 1, "restore", file);
    cluster_node_start(cluster, 1);
    eventually(NODE(cluster, 1), "GET /readyz", 503, "~comes from no backup");
    cluster_node_stop(cluster, 1);
    cluster_node_drop_flags(cluster, 1, "--restore");
    cluster_node_run(cluster, 1);
    cluster_stop(cluster);
}

BACKUP_TEST(after_an_interrupted_restore_the_first_node_asks_the_others_again)
{
    char mark[sizeof(directory) + 32];
    backup_make();
    struct cluster *cluster = cluster_of_equals();
    cluster_node_start(cluster, 0);
    cluster_wait_logged(cluster, 0, "does not answer", 1);
    cluster_node_kill(cluster, 0);
    snprintf(mark, sizeof(mark), "%s/restore", cluster_directory(cluster, 0));
    whole_file_write_text(mark, "tierkv-restore 1\nbegun\n1\n1\n");
    const size_t asked = cluster_logged(cluster, 0, "does not answer");
    cluster_node_start(cluster, 0);
    cluster_wait_logged(cluster, 0, "does not answer", asked + 1);
    assert_int_equal(cluster_logged(cluster, 0, "backup restored"), 0);
    cluster_restart(cluster);
    TIERKV(0, "from the backup", cluster, "get", "kept");
    cluster_stop(cluster);
}

BACKUP_TEST(a_first_node_that_lost_its_disk_does_not_serve_the_backup_again)
{
    backup_make();
    struct cluster *cluster = cluster_new(NODES, flags);
    flag_add(cluster, 0, "restore", file);
    cluster_restart(cluster);
    cluster_expect_agreement(cluster);
    cluster_node_kill(cluster, 0);
    temp_folder_remove(cluster_directory(cluster, 0));
    cluster_node_start(cluster, 0);
    assert_int_equal(cluster_node_wait_exit(cluster, 0, WAIT_MS_MAX), 1);
    assert_true(cluster_logged(cluster, 0, "--join instead of --restore") > 0);
    cluster_node_start(cluster, 0);
    eventually(NODE(cluster, 0), "GET /readyz", 503, "~wrong_data");
    expect(NODE(cluster, 0), "GET /key/kept?level=stale", 503, "");
    cluster_stop(cluster);
}

/* The usual restore: the majority is lost, and the last node is emptied later. */
BACKUP_TEST(a_node_that_is_left_of_the_old_cluster_does_not_stop_the_restored_one)
{
    struct cluster *cluster = cluster_start(2, flags);
    TIERKV(0, "revision", cluster, "backup", file);
    cluster_kill(cluster);
    cluster_node_start(cluster, 1);
    temp_folder_remove(cluster_directory(cluster, 0));
    flag_add(cluster, 0, "restore", file);
    cluster_node_run(cluster, 0);
    cluster_wait_logged(cluster, 0, "it expects another incarnation", 1);
    expect(NODE(cluster, 0), "GET /readyz", 200, "");
    cluster_stop(cluster);
}

/* ---- Revisions ---- */

/* Writes to a new cluster, which must know that the revision `last` is not its own. Returns a later one. */
static uint64_t expect_later(const struct cluster *cluster, uint64_t last)
{
    struct tierkv_client *client = client_of(cluster);
    uint64_t revision = 0;
    assert_int_equal(tierkv_put(client, "a", 1, "x", 1, &revision), 0);
    tierkv_client_close(client);
    assert_in_range(revision, last + 1, UINT64_C(99999999999999)); /* Lua keeps 14 digits */
    expect(NODE(cluster, 0), "GET /watch?prefix=&after=%" PRIu64 "&wait=10s", 410,
           "~'oldest':", last);
    return revision;
}

BACKUP_TEST(revisions_rise_whichever_backup_is_restored_how_often)
{
    /* The second backup is of a restored cluster. */
    static const int order[] = {0, 0, 1, 0};
    uint64_t last = 1000; /* The old cluster went on after the backup */
    snprintf(file, sizeof(file), "%s/0", temp_folder);
    backup_make();
    for (size_t i = 0; i < sizeof(order) / sizeof(order[0]); i++) {
        snprintf(file, sizeof(file), "%s/%d", temp_folder, order[i]);
        struct cluster *restored = cluster_restore(1);
        snprintf(file, sizeof(file), "%s/1", temp_folder);
        (void)remove(file); /* It may be the backup of an earlier restored cluster */
        TIERKV(0, "revision", restored, "backup", file);
        last = expect_later(restored, last);
        cluster_stop(restored);
    }
}

BACKUP_TEST(revisions_rise_if_a_copy_of_a_directory_is_used_twice)
{
    backup_make();
    struct cluster *cluster = cluster_restore(1);
    cluster_node_stop(cluster, 0);
    folder_copy(cluster_directory(cluster, 0), directory);
    cluster_node_run(cluster, 0);
    uint64_t last = expect_later(cluster, 1000);
    cluster_node_flag(cluster, 0, "--force-new-cluster");
    for (int i = 0; i < 2; i++) {
        cluster_node_stop(cluster, 0);
        temp_folder_remove(cluster_directory(cluster, 0));
        folder_copy(directory, cluster_directory(cluster, 0));
        cluster_node_run(cluster, 0);
        last = expect_later(cluster, last);
    }
    /* Its log still begins under the id of the cluster that made the backup. */
    cluster_node_stop(cluster, 0);
    cluster_node_run(cluster, 0);
    cluster_stop(cluster);
}

/* ---- Consul's indexes ---- */

static void consul_put(const struct cluster *cluster, const char *path, const char *body,
                       char ret_id[37])
{
    expect(NODE(cluster, 0, .body = body), "PUT %s", 200, "", path);
    assert_true(ret_id == NULL || sscanf(answer.body, "{\"ID\":\"%36s", ret_id) == 1);
}

/* A query that blocks is answered with the index that it has named. */
static uint64_t index_after(const struct cluster *cluster, const char *query, uint64_t index)
{
    char path[160];
    snprintf(path, sizeof(path), "%s&index=%" PRIu64 "&wait=2s", query, index);
    ask(NODE(cluster, 0), "GET %s", path);
    const char *text = http_header(&answer, "X-Consul-Index");
    uint64_t later = 0;
    if (text == NULL || sscanf(text, "%" SCNu64, &later) != 1 || later <= index) {
        fail_msg("%s: status %ld, index %" PRIu64, path, answer.status, later);
    }
    return later;
}

BACKUP_TEST(blocking_queries_learn_that_what_they_saw_is_lost)
{
    char id[37], info[80], destroy[80];
    const char *const queries[] = {"/v1/catalog/services?", "/v1/health/service/web?", "/v1/kv/a?",
                                   "/v1/kv/?recurse",       "/v1/session/list?",       info};
    uint64_t indexes[sizeof(queries) / sizeof(queries[0])] = {0};
    struct cluster *cluster = cluster_start(1, flags);
    consul_put(cluster, "/v1/session/create", "{}", id);
    snprintf(info, sizeof(info), "/v1/session/info/%s?", id);
    snprintf(destroy, sizeof(destroy), "/v1/session/destroy/%s", id);
    TIERKV(0, "revision", cluster, "backup", file);
    /* The writes are lost by a restore, by a second one, and by a recovery from a copy. */
    for (int round = 0; round < 3; round++) {
        if (round == 2) {
            cluster_node_stop(cluster, 0);
            folder_copy(cluster_directory(cluster, 0), directory);
            cluster_node_run(cluster, 0);
        }
        consul_put(cluster, "/v1/agent/service/register", "{\"Name\":\"web\"}", NULL);
        consul_put(cluster, "/v1/kv/a", "x", NULL);
        consul_put(cluster, destroy, "", NULL);
        for (size_t i = 0; i < sizeof(queries) / sizeof(queries[0]); i++) {
            indexes[i] = index_after(cluster, queries[i], 0);
        }
        if (round < 2) {
            cluster_stop(cluster);
            cluster = cluster_restore(1);
        } else {
            cluster_node_stop(cluster, 0);
            temp_folder_remove(cluster_directory(cluster, 0));
            folder_copy(directory, cluster_directory(cluster, 0));
            cluster_node_flag(cluster, 0, "--force-new-cluster");
            cluster_node_run(cluster, 0);
        }
        for (size_t i = 0; i < sizeof(queries) / sizeof(queries[0]); i++) {
            index_after(cluster, queries[i], indexes[i]);
        }
    }
    cluster_stop(cluster);
}
