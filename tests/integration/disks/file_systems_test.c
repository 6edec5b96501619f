/* A node on unusual file systems and disks. Needs the rights to mount them. */
#include "lib/expect.h"
#include "lib/hosts.h"
#include "lib/process.h"
#include "lib/random.h"

#include <sched.h>
#include <sys/mount.h>
#include <sys/stat.h>

#define VALUES 20

static bool apart; /* What is mounted here is seen by nobody else, and gone with the test */
static const char *mounted;

static int teardown(void **state)
{
    if (mounted != NULL) {
        hosts_unmount(mounted);
    }
    mounted = NULL;
    return cluster_teardown(state);
}

/* `mount_script` mounts the data directory, which it gets as $0. Skips the test if it fails. */
static void all_files_are_written_and_read(const char *mount_script)
{
    static const char *const flags[] = {"--warm-bytes=1MiB", "--flush-interval=50ms",
                                        "--disk-free-bytes-min=0", NULL};
    static char value[100000];
    struct random random = random_new();
    struct cluster *cluster = cluster_new(1, flags);
    const char *directory = cluster_directory(cluster, 0), *address = cluster_address(cluster, 0);
    struct process_result result = {.status = 1};

    assert_int_equal(mkdir(directory, 0700), 0);
    if (apart) {
        result = process_run_list(WAIT_MS_MAX, "/bin/sh", "-ec", mount_script, directory, NULL);
        process_result_free(&result);
    }
    if (result.status != 0) {
        cluster_stop(cluster);
        skip();
    }
    mounted = directory;
    cluster_node_run(cluster, 0);
    for (int i = 0; i < VALUES; i++) {
        random_fill(&random, value, sizeof(value));
        expect(AT(address, .body = value, .body_len = sizeof(value)), "PUT /key/%d", 200, "", i);
    }
    WAIT_UNTIL(cluster_status_number(cluster, 0, "tiers.cold_keys") > 0);
    cluster_node_stop(cluster, 0);
    cluster_node_run(cluster, 0);
    for (int i = 0; i < VALUES; i++) {
        expect(AT(address), "GET /key/%d?raw", 200, "", i);
    }
    expect(AT(address), "GET /history/0", 200, "~'revision'");
    cluster_node_stop(cluster, 0);
    assert_int_equal(cluster_logged(cluster, 0, "history not written"), 0);
    hosts_unmount(directory);
    mounted = NULL;
    cluster_stop(cluster);
}

TEST_WITH(a_file_system_without_a_size_is_not_full, NULL, teardown)
{
    all_files_are_written_and_read("mount -t ramfs ramfs \"$0\"");
}

/* The loop device goes with the mount. Older kernels refuse such sectors. */
TEST_WITH(sectors_may_be_larger_than_the_blocks_of_the_log, NULL, teardown)
{
    all_files_are_written_and_read("truncate -s 256M \"$0.image\"; "
                                   "disk=$(losetup -f --show -b 16384 \"$0.image\"); "
                                   "trap 'losetup -d $disk' EXIT; "
                                   "mkfs.ext4 -qF -b 16384 $disk; mount $disk \"$0\"");
}

int main(void)
{
    apart = unshare(CLONE_NEWNS) == 0 && mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0;
    return test_run();
}
