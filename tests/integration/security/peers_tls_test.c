/* A cluster on its way to TLS between peers and back, and nodes with certificates that do not fit.
 *
 * With the path of an earlier release's tierkvd as its argument, the first cluster begins with that. */
#include "lib/certificates.h"
#include "lib/cluster.h"
#include "lib/http.h"
#include "lib/load.h"
#include "lib/tap.h"
#include "lib/temp_folder.h"
#include "lib/test.h"
#include "lib/wait.h"
#include "lib/whole_file.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NODES 3
/* The values of the load have this text, and so have those of put(). */
#define IN_VALUES "abcdefghijklmnopqrstuvwxyz"
/* More than the messages that can wait for one peer: 16 MiB and one further message
 * (QUEUED_BYTES_MAX in src/cluster/raft/driver/send.c). */
#define BEYOND_QUEUE_BYTES (18u << 20)

static const char *former_program;

static void flag_add(struct cluster *cluster, size_t node, const char *name, const char *value)
{
    char flag[CERTIFICATES_PATH_BYTES + 32];
    snprintf(flag, sizeof(flag), "--%s=%s", name, value);
    cluster_node_flag(cluster, node, flag);
}

static void certificate_give(struct cluster *cluster, size_t node, struct certificate_files files)
{
    flag_add(cluster, node, "tls-certificate", files.certificate);
    flag_add(cluster, node, "tls-key", files.key);
    flag_add(cluster, node, "tls-authority", certificates_files(temp_folder, "ca").certificate);
    flag_add(cluster, node, "tls-clients", "off");
}

static void own_certificate_give(struct cluster *cluster, size_t node)
{
    char name[8];
    snprintf(name, sizeof(name), "n%zu", node);
    certificate_give(cluster, node, certificates_node(temp_folder, name));
}

/* ---- To TLS and back ---- */

struct story {
    struct cluster *cluster;
    struct load *load;
    struct tap *taps[NODES];
};

/* Lets some writes pass, and waits until all nodes have them. */
static void writes_pass(struct story *story)
{
    load_resume(story->load);
    load_wait(story->load, 20, WAIT_MS_MAX);
    load_pause(story->load);
    cluster_expect_agreement(story->cluster);
}

/* The load runs while the node is away. */
static void restart(struct story *story, size_t node, const char *mode)
{
    flag_add(story->cluster, node, "tls-peers", mode);
    load_resume(story->load);
    cluster_node_stop(story->cluster, node);
    cluster_node_run(story->cluster, node);
    load_pause(story->load);
    writes_pass(story);
}

static void restart_all(struct story *story, const char *mode)
{
    for (size_t i = 0; i < NODES; i++) {
        restart(story, i, mode);
    }
}

/* Since the last call. */
static uint64_t values_seen(struct story *story)
{
    uint64_t n = 0;
    for (size_t i = 0; i < NODES; i++) {
        n += tap_take_count(story->taps[i]);
    }
    return n;
}

static void put(const struct story *story, size_t node, const char *value)
{
    const struct http_request request = {.method = "PUT",
                                         .address = cluster_address(story->cluster, node),
                                         .path = "/key/large",
                                         .body = value,
                                         .follow = true};
    WAIT_UNTIL(http_status(request) == 200);
}

/* Keeps the node away until no other has the log that it lacks. Messages that wait for its connection
 * outlast the log, so the node must lack more than they can hold. */
static void state_transfer_force(struct story *story, size_t node, const char *mode)
{
    static char value[256 << 10];
    struct cluster *cluster = story->cluster;
    for (size_t i = 0; i + 1 < sizeof(value); i++) {
        value[i] = IN_VALUES[i % strlen(IN_VALUES)];
    }
    const size_t n_received = cluster_logged(cluster, node, "state received");
    cluster_node_stop(cluster, node);
    const size_t leader = cluster_wait_leader(cluster);
    for (size_t bytes = 0; bytes < BEYOND_QUEUE_BYTES; bytes += sizeof(value)) {
        put(story, leader, value);
    }
    const uint64_t missed = cluster_status_number(cluster, leader, "applied_index") + 2;
    for (size_t i = 0; i < NODES; i++) {
        REPEAT_UNTIL(i == node ||
                     (put(story, leader, value),
                      cluster_status_number(cluster, i, "raft.first_log_index") > missed));
    }
    flag_add(cluster, node, "tls-peers", mode);
    load_resume(story->load);
    cluster_node_start(cluster, node);
    cluster_wait_logged(cluster, node, "state received", n_received + 1);
    cluster_node_wait_ready(cluster, node);
    load_pause(story->load);
    writes_pass(story);
}

static size_t all_logged(const struct story *story, const char *text)
{
    size_t n = 0;
    for (size_t i = 0; i < NODES; i++) {
        n += cluster_logged(story->cluster, i, text);
    }
    return n;
}

static struct story story_begin(void)
{
    static const char *const flags[] = {"--heartbeat=50ms",        "--flush-interval=50ms",
                                        "--log-cache-bytes=1MiB",  "--log-retained-bytes=0",
                                        "--log-compression=false", NULL};
    struct story story = {.cluster = cluster_new(NODES, flags)};
    for (size_t i = 0; i < NODES; i++) {
        story.taps[i] = tap_open(cluster_raft_address(story.cluster, i), IN_VALUES);
        flag_add(story.cluster, i, "raft-address", tap_address(story.taps[i]));
    }
    cluster_use_program(former_program);
    cluster_restart(story.cluster);
    cluster_use_program(NULL);
    story.load = load_start(&(struct load_options){.endpoints = cluster_endpoints(story.cluster),
                                                   .n_threads = 1,
                                                   .n_keys = 50,
                                                   .value_bytes = 1024,
                                                   .timeout_ms = WAIT_MS_MAX});
    load_pause(story.load);
    return story;
}

static int teardown(void **state)
{
    cluster_teardown(state);
    return temp_folder_tear_down(state);
}

TEST_WITH(a_cluster_under_load_moves_to_tls_and_back, temp_folder_set_up, teardown)
{
    certificates_authority(temp_folder, "ca");
    struct story story = story_begin();
    writes_pass(&story);
    assert_true(values_seen(&story) > 0);
    for (size_t i = 0; i < NODES; i++) {
        own_certificate_give(story.cluster, i);
    }
    /* The first node with a certificate gets the state from one without. */
    state_transfer_force(&story, 0, "optional");
    restart(&story, 1, "optional");
    restart(&story, 2, "optional");
    restart_all(&story, "required");

    (void)values_seen(&story);
    assert_int_equal(all_logged(&story, "tls=yes"), 0);
    state_transfer_force(&story, 1, "required");
    assert_true(all_logged(&story, "tls=yes") > 0);
    assert_int_equal(values_seen(&story), 0);

    restart_all(&story, "optional");
    restart_all(&story, "off");
    assert_true(values_seen(&story) > 0);
    load_verify(story.load, cluster_endpoints(story.cluster));
    /* As at any restart, the outcome of a write may be unknown if its node stops. */
    print_message("%u of %u writes failed\n", (unsigned)load_failed(story.load),
                  (unsigned)load_acknowledged(story.load));
    assert_in_range(load_failed(story.load), 0, 4 * NODES);
    load_free(story.load);
    cluster_stop(story.cluster);
    for (size_t i = 0; i < NODES; i++) {
        tap_close(story.taps[i]);
    }
}

/* ---- Certificates that do not fit ---- */

TEST_WITH(a_node_does_not_start_with_the_certificate_of_another, temp_folder_set_up, teardown)
{
    struct cluster *cluster = cluster_new(1, NULL);
    certificates_authority(temp_folder, "ca");
    certificate_give(cluster, 0, certificates_node(temp_folder, "other"));
    cluster_node_start(cluster, 0);
    assert_int_equal(cluster_node_wait_exit(cluster, 0, WAIT_MS_MAX), 1);
    assert_int_equal(cluster_logged(cluster, 0, "needs the DNS name n0.node.tierkv"), 1);
    assert_int_equal(cluster_logged(cluster, 0, "`tierkv certificates node n0`"), 1);
    /* The name may have been the mistake. */
    flag_add(cluster, 0, "node-id", "other");
    cluster_node_run(cluster, 0);
    cluster_node_stop(cluster, 0);
    /* The name in the directory counts, too. */
    flag_add(cluster, 0, "node-id", "");
    own_certificate_give(cluster, 0);
    cluster_node_start(cluster, 0);
    assert_int_equal(cluster_node_wait_exit(cluster, 0, WAIT_MS_MAX), 1);
    assert_int_equal(cluster_logged(cluster, 0, "needs the DNS name other.node.tierkv"), 1);
    cluster_stop(cluster);
}

/* Its request to join is allowed, since the clients' port is open to this machine. */
TEST_WITH(a_node_of_a_foreign_authority_joins_only_with_a_proper_certificate, temp_folder_set_up,
          teardown)
{
    struct cluster *cluster = cluster_new(2, NULL);
    const struct certificate_files authorities[] = {certificates_authority(temp_folder, "ca"),
                                                    certificates_authority(temp_folder, "foreign")};
    const struct certificate_files both = certificates_files(temp_folder, "both");
    char *ours = whole_file_read(authorities[0].certificate, NULL);
    char *theirs = whole_file_read(authorities[1].certificate, NULL), *text;
    assert_true(asprintf(&text, "%s%s", ours, theirs) > 0);
    whole_file_write_text(both.certificate, text);
    free(text);
    free(theirs);
    free(ours);
    own_certificate_give(cluster, 0);
    const struct certificate_options foreign = {
        .kind = CERTIFICATE_NODE, .name = "n1", .authority = "foreign"};
    certificate_give(cluster, 1, certificates_make(temp_folder, foreign));
    flag_add(cluster, 1, "tls-authority", both.certificate);
    cluster_node_run(cluster, 0);
    cluster_node_start(cluster, 1);
    cluster_wait_logged(cluster, 0, "its certificate is not valid", 1);
    cluster_wait_logged(cluster, 1, "its authority is not known there", 1);
    assert_int_equal(cluster_status_number(cluster, 1, "applied_index"), 0);
    assert_int_equal(cluster_logged(cluster, 1, "event=joined"), 0);
    certificates_node(temp_folder, "n1");
    cluster_node_wait_ready(cluster, 1);
    cluster_expect_agreement(cluster);
    cluster_stop(cluster);
}

int main(int n_arguments, char **arguments)
{
    former_program = n_arguments > 1 ? arguments[1] : NULL;
    return test_run();
}
