/* An index or a log that cannot be read for a while costs nothing. A page that stays unreadable is replaced. */
#include "lib/broken/disk.h"
#include "lib/damage.h"
#include "lib/expect.h"
#include "lib/whole_file.h"
#include "node/damage_policy.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define KEYS        12
#define VALUE_BYTES 3600 /* Each value has a page of its own */
#define PAGE_BYTES  4096
#define WAITS       "waits until it can read its index"

static const char *value_of(int key)
{
    static char value[VALUE_BYTES + 1];
    random_mix_fill((uint64_t)key + 1, value, VALUE_BYTES); /* It does not compress */
    for (size_t i = 0; i < VALUE_BYTES; i++) {
        value[i] = value[i] == '\0' || value[i] == '\'' || value[i] == '`' ? 1 : value[i];
    }
    value[0] = 'v';
    return value;
}

static void file_put(const char *path, const void *bytes, size_t n)
{
    char next[PATH_MAX];
    snprintf(next, sizeof(next), "%s.next", path);
    FILE *file = fopen(next, "we");
    assert_non_null(file);
    assert_int_equal(fwrite(bytes, 1, n, file), n);
    assert_int_equal(fclose(file), 0);
    assert_int_equal(rename(next, path), 0);
}

static void disk_set(const struct cluster *cluster, struct broken_disk disk)
{
    file_put(textf("%s/disk", cluster_folder(cluster)), &disk, sizeof(disk));
}

static const char *first_state(const struct cluster *cluster, size_t node, const char *name)
{
    return textf("%s/state/1/%s", cluster_directory(cluster, node), name);
}

static struct cluster *filled(void **state, size_t n)
{
    struct cluster *cluster = *state =
        cluster_new(n, (const char *const[]){"--scrub-interval=1s", "--flush-interval=10m", NULL});
    setenv("DISK_FILE", textf("%s/disk", cluster_folder(cluster)), 1);
    cluster_restart(cluster);
    for (int i = 0; i < KEYS; i++) {
        eventually(NODE(cluster, 0, .follow = true), "PUT /key/k%d %s", 200, "", i, value_of(i));
    }
    cluster_expect_agreement(cluster);
    return cluster;
}

static void finish(void **state)
{
    cluster_stop(*state);
    *state = NULL;
}

/* Each other key has its value. */
static size_t keys_failing(struct cluster *cluster, size_t node)
{
    size_t n = 0;
    eventually(NODE(cluster, node), "GET /readyz", 200, "");
    eventually(NODE(cluster, node, .headers = {"TierKV-Forward: true"}),
               "GET /key/k0?raw&level=consistent", 200, ""); /* It has caught up */
    for (int i = 0; i < KEYS; i++) {
        if (ask(NODE(cluster, node), "GET /key/k%d?raw&level=stale", i) == 500) {
            n++;
        } else {
            assert_string_equal(answer.body, value_of(i));
        }
    }
    return n;
}

static void nothing_was_replaced(struct cluster *cluster, size_t node)
{
    assert_int_equal(keys_failing(cluster, node), 0);
    assert_int_equal(cluster_logged(cluster, node, "state rebuilt"), 0);
    assert_int_equal(cluster_logged(cluster, node, "index mended"), 0);
    assert_int_equal(access(first_state(cluster, node, "damaged"), F_OK), -1);
}

/* The page of one value, in a stopped node. A second name keeps a new file from getting its inode. */
static struct broken_disk bad_sector_in(const struct cluster *cluster, const char *path,
                                        uint64_t age_ms)
{
    struct stat status;
    size_t size;
    assert_int_equal(stat(path, &status), 0);
    assert_int_equal(link(path, textf("%s/index", cluster_folder(cluster))), 0);
    char *image = whole_file_read(path, &size);
    const char *at = memmem(image, size, value_of(5), VALUE_BYTES);
    assert_non_null(at);
    const uint64_t from = (uint64_t)(at - image) / PAGE_BYTES * PAGE_BYTES;
    free(image);
    return (struct broken_disk){from, from + PAGE_BYTES, status.st_ino, age_ms};
}

static struct broken_disk bad_sector(const struct cluster *cluster, size_t node, uint64_t age_ms)
{
    return bad_sector_in(cluster, first_state(cluster, node, "warm/data.mdb"), age_ms);
}

TEST_WITH(all_members_outlast_a_disk_that_reads_nothing_for_an_hour, NULL, cluster_teardown)
{
    struct cluster *cluster = filled(test_state, 3);
    disk_set(cluster, (struct broken_disk){.to = UINT64_MAX, .age_ms = 3600000});
    for (size_t node = 0; node < 3; node++) {
        cluster_wait_logged(cluster, node, WAITS, 1);
        expect(NODE(cluster, node), "GET /livez", 200, "");
        eventually(NODE(cluster, node), "GET /readyz", 503, "~Input/output error");
        assert_true(answered("~checking: "));
    }
    cluster_node_kill(cluster, 0);
    cluster_node_start(cluster, 0);
    cluster_wait_logged(cluster, 0, WAITS, 2);
    disk_set(cluster, (struct broken_disk){0});
    for (size_t node = 0; node < 3; node++) {
        nothing_was_replaced(cluster, node);
        assert_int_equal(cluster_logged(cluster, node, "the state is damaged"), 0);
    }
    finish(test_state);
}

TEST_WITH(notes_of_an_earlier_release_are_checked, NULL, cluster_teardown)
{
    static const char *const notes[] = {"the process crashed while it read the index",
                                        "a read has met damage in the index"};
    struct cluster *cluster = filled(test_state, 2);
    cluster_kill(cluster);
    for (size_t node = 0; node < 2; node++) {
        file_put(first_state(cluster, node, "damaged"), notes[node], strlen(notes[node]));
        cluster_node_start(cluster, node);
    }
    nothing_was_replaced(cluster, 0);
    nothing_was_replaced(cluster, 1);
    finish(test_state);
}

TEST_WITH(a_member_rebuilds_unless_its_page_returns_first, NULL, cluster_teardown)
{
    struct cluster *cluster = filled(test_state, 2);
    cluster_node_stop(cluster, 1);
    cluster_node_stop(cluster, 0);
    const struct broken_disk disk = bad_sector(cluster, 1, DAMAGE_STUCK_MS);
    disk_set(cluster, disk);
    cluster_node_start(cluster, 1);
    eventually(NODE(cluster, 1), "GET /readyz", 503, "~rebuilding: ");
    disk_set(cluster, (struct broken_disk){0});
    eventually(NODE(cluster, 1), "GET /status", 200, "");

    cluster_node_kill(cluster, 1);
    disk_set(cluster, disk);
    cluster_node_start(cluster, 1);
    cluster_node_start(cluster, 0);
    cluster_wait_logged(cluster, 1, "state rebuilt", 1);
    assert_int_equal(keys_failing(cluster, 1), 0);
    finish(test_state);
}

TEST_WITH(a_sole_member_gives_a_page_up_only_as_a_bad_sector, NULL, cluster_teardown)
{
    struct cluster *cluster = filled(test_state, 1);
    cluster_node_stop(cluster, 0);
    struct broken_disk disk = bad_sector(cluster, 0, DAMAGE_BAD_SECTOR_MS - 1);
    disk_set(cluster, disk);
    cluster_node_start(cluster, 0);
    cluster_wait_logged(cluster, 0, "index not mended", 1);
    eventually(NODE(cluster, 0), "GET /readyz", 503, "~checking: ");
    disk_set(cluster, (struct broken_disk){0});
    nothing_was_replaced(cluster, 0);

    disk.age_ms++;
    disk_set(cluster, disk);
    cluster_wait_logged(cluster, 0, "index mended, but some keys are damaged", 1);
    assert_in_range(keys_failing(cluster, 0), 1, 2);
    finish(test_state);
}

TEST_WITH(a_leader_refills_a_log_unless_its_block_returns_first, NULL, cluster_teardown)
{
    struct cluster *cluster = filled(test_state, 2);
    cluster_kill(cluster);
    struct broken_disk disk =
        bad_sector_in(cluster, textf("%s/log/0000000000000001.log", cluster_directory(cluster, 1)),
                      DAMAGE_STUCK_MS - 1);
    disk_set(cluster, disk);
    cluster_node_start(cluster, 1);
    eventually(NODE(cluster, 1), "GET /readyz", 503, "~cannot read a part of its log");
    assert_int_equal(cluster_logged(cluster, 1, "the log is damaged"), 0);
    disk.age_ms++;
    disk_set(cluster, disk);
    eventually(NODE(cluster, 1), "GET /status", 200, "");
    disk_set(cluster, (struct broken_disk){0});
    cluster_wait_logged(cluster, 1, "can be read again", 1);

    cluster_node_kill(cluster, 1);
    disk_set(cluster, disk);
    cluster_node_start(cluster, 1);
    cluster_node_start(cluster, 0);
    nothing_was_replaced(cluster, 1);
    assert_int_equal(cluster_logged(cluster, 1, "the log is damaged:"), 2);
    finish(test_state);
}

int main(void)
{
    cluster_use_program(BROKEN_PATH);
    return test_run();
}
