/* A cluster founded from a backup of an earlier revision: all nodes have the same state, and keys and
 * their history go on from there. */
#include "lib/expect.h"
#include "lib/process.h"
#include "lib/temp_folder.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define NODES  3
#define WRITES 500

static uint64_t put(struct cluster *cluster, const char *value)
{
    expect(NODE(cluster, cluster_wait_leader(cluster), .body = value), "PUT /key/a", 200, "");
    assert_true(answered("^{'revision':"));
    return answered_number("revision");
}

/* Writes the backup of that revision, and founds a cluster from it. */
static struct cluster *cluster_rewind(const struct cluster *cluster, uint64_t revision)
{
    char file[TEMP_FOLDER_PATH_BYTES + 32], flag[sizeof(file) + 16], text[32];
    snprintf(file, sizeof(file), "%s/state.tierkv", temp_folder);
    snprintf(flag, sizeof(flag), "--restore=%s", file);
    snprintf(text, sizeof(text), "%" PRIu64, revision);
    (void)remove(file); /* It may hold a later state */
    struct process_result result =
        process_run_list(60000, TIERKV_PATH, "-e", cluster_endpoints(cluster), "backup",
                         "--revision", text, file, NULL);
    assert_int_equal(result.status, 0);
    process_result_free(&result);
    struct cluster *rewound = cluster_new(NODES, NULL);
    cluster_node_flag(rewound, 0, flag);
    for (size_t i = 0; i < NODES; i++) {
        cluster_node_run(rewound, i);
    }
    return rewound;
}

static void expect_everywhere(struct cluster *cluster, const char *path, const char *text)
{
    cluster_expect_agreement(cluster);
    for (size_t i = 0; i < NODES; i++) {
        expect(NODE(cluster, i), "GET %s", 200, textf("~%s", text), path);
    }
}

static int tear_down(void **state)
{
    cluster_teardown(state);
    return temp_folder_tear_down(state);
}

TEST_WITH(nodes_and_history_agree_about_a_key_that_went_back, temp_folder_set_up, tear_down)
{
    struct cluster *cluster = cluster_start(1, NULL);
    uint64_t first = put(cluster, "0"), then = first;
    char text[160];
    for (int i = 1; i < WRITES; i++) {
        then = put(cluster, "then");
    }
    put(cluster, "later");
    struct cluster *rewound = cluster_rewind(cluster, then);
    snprintf(text, sizeof(text),
             "\"value\":\"then\",\"revision\":%" PRIu64 ",\"created\":%" PRIu64 ",\"version\":%d}",
             then, first, WRITES);
    expect_everywhere(rewound, "/key/a?meta&level=stale", text);
    assert_true(put(rewound, "next") > then + 1);
    snprintf(text, sizeof(text), "\"created\":%" PRIu64 ",\"version\":%d", first, WRITES + 1);
    expect_everywhere(rewound, "/key/a?meta&level=stale", text);
    expect_everywhere(rewound, "/history/a?level=stale", text);
    cluster_stop(rewound);
    cluster_stop(cluster);
}
