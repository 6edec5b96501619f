#include "lib/test.h"

#include "cluster/peer/identity.h"
#include "lib/faults/crash_points.h"
#include "lib/temp_folder.h"
#include "lib/whole_file.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define PATH_BYTES (TEMP_FOLDER_PATH_BYTES + 16)

static char path[PATH_BYTES];

static int set_up(void **state)
{
    int error = temp_folder_set_up(state);
    snprintf(path, sizeof(path), "%s/node", temp_folder);
    return error;
}

/* Fails if another file was left behind. */
static int tear_down(void **unused)
{
    unlink(path);
    return rmdir(temp_folder);
}

static struct identity open_as(const char *name)
{
    struct identity identity;
    char error_text[256] = "";
    if (identity_open(path, name, &identity, error_text, sizeof(error_text)) != 0) {
        fail_msg("%s", error_text);
    }
    return identity;
}

static void assert_refused(const char *name, const char *part)
{
    struct identity identity;
    char error_text[256] = "";
    assert_int_equal(identity_open(path, name, &identity, error_text, sizeof(error_text)), -1);
    assert_non_null(strstr(error_text, part));
}

TEST_WITH(an_identity_stays_the_same_once_it_is_made, set_up, tear_down)
{
    struct identity first = open_as("east-1");
    struct identity again = open_as("east-1");
    assert_string_equal(again.name, "east-1");
    assert_true(again.raft_id == identity_raft_id("east-1"));
    assert_true(again.incarnation == first.incarnation && first.incarnation != 0);
    assert_true(again.cluster_id == 0);
}

TEST_WITH(no_name_means_the_stored_one, set_up, tear_down)
{
    struct identity first = open_as("east-1");
    struct identity again = open_as("");
    assert_string_equal(again.name, "east-1");
    assert_true(again.incarnation == first.incarnation);
}

TEST_WITH(no_name_in_a_new_directory_means_node1, set_up, tear_down)
{
    assert_string_equal(open_as("").name, "node1");
}

TEST_WITH(a_name_that_a_proxy_removes_is_refused_only_if_it_is_new, set_up, tear_down)
{
    assert_refused("..", "Set another node-id");
    struct identity identity = open_as("east-1");
    strcpy(identity.name, "..");
    assert_int_equal(identity_store(path, &identity), 0);
    assert_string_equal(open_as("..").name, "..");
}

TEST_WITH(another_name_is_refused, set_up, tear_down)
{
    open_as("east-1");
    assert_refused("east-2", "belongs to node \"east-1\"");
}

TEST_WITH(the_cluster_is_remembered, set_up, tear_down)
{
    struct identity identity = open_as("east-1");
    identity.cluster_id = 0xfedcba9876543210;
    assert_int_equal(identity_store(path, &identity), 0);
    assert_true(open_as("east-1").cluster_id == 0xfedcba9876543210);
}

TEST_WITH(a_damaged_or_unknown_file_is_refused, set_up, tear_down)
{
    whole_file_write_text(path, "{\"format\": 3}\n");
    assert_refused("", "format 3");
    whole_file_write_text(path, "{\"format\": 1}\n");
    assert_refused("", "damaged");
    whole_file_write_text(path, "");
    assert_refused("", path);
}

TEST_WITH(a_file_without_a_check_is_still_read, set_up, tear_down)
{
    whole_file_write_text(
        path, "{\"format\": 1, \"name\": \"a\", \"raft_id\": \"7\", \"incarnation\": \"8\","
              " \"cluster_id\": \"9\"}\n");
    assert_int_equal(open_as("a").cluster_id, 9);
}

static bool same(const struct identity *a, const struct identity *b)
{
    return strcmp(a->name, b->name) == 0 && a->raft_id == b->raft_id &&
           a->incarnation == b->incarnation && a->cluster_id == b->cluster_id;
}

TEST_WITH(no_flipped_bit_makes_another_node, set_up, tear_down)
{
    char error_text[2 * PATH_BYTES];
    struct identity identity = open_as("east-1");
    identity.cluster_id = 0x123456789abcdef0;
    assert_int_equal(identity_store(path, &identity), 0);
    size_t n;
    char *text = whole_file_read(path, &n);
    assert_true(n > 0);
    for (size_t bit = 0; bit < n * 8; bit++) {
        struct identity found;
        text[bit / 8] = (char)(text[bit / 8] ^ 1 << bit % 8);
        whole_file_write(path, text, n);
        if (identity_open(path, "", &found, error_text, sizeof(error_text)) == 0) {
            assert_true(same(&found, &identity));
        } else {
            assert_non_null(strstr(error_text, path));
        }
        text[bit / 8] = (char)(text[bit / 8] ^ 1 << bit % 8);
    }
    free(text);
}

/* ---- Crashes ---- */

#define CLUSTER_ID 0x123456789abcdef0u

static struct identity before;

static void story_reset(void *unused)
{
    before = open_as("east-1");
}

static bool story_join(void *unused)
{
    struct identity joined = before;
    joined.cluster_id = CLUSTER_ID;
    return identity_store(path, &joined) == 0;
}

static bool story_prove(void *unused, bool complete)
{
    struct identity found, expected = before;
    char error_text[256];
    if (identity_open(path, "east-1", &found, error_text, sizeof(error_text)) != 0) {
        fprintf(stderr, "%s\n", error_text);
        return false;
    }
    expected.cluster_id = found.cluster_id == 0 && !complete ? 0 : CLUSTER_ID;
    return same(&found, &expected);
}

TEST_WITH(a_change_may_be_cut_off_anywhere, set_up, tear_down)
{
    char root[PATH_BYTES], graves[PATH_BYTES];
    snprintf(root, sizeof(root), "%s/root", temp_folder);
    snprintf(graves, sizeof(graves), "%s/graves", temp_folder);
    snprintf(path, sizeof(path), "%s/root/node", temp_folder);
    const struct crash_story story = {.root = root,
                                      .graves = graves,
                                      .reset = story_reset,
                                      .run = story_join,
                                      .proves = story_prove};
    uint64_t points = 0;
    const char *found = crash_story_try(&story, &points);
    temp_folder_remove(root);
    temp_folder_remove(graves);
    if (found != NULL) {
        fail_msg("%s", found);
    }
    assert_int_equal(points, 5); /* Create, write, sync, rename, sync of the folder */
}
