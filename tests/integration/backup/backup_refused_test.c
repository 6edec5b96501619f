/* A backup or a restore that cannot be done names the cause, and leaves files as they were. */
#include "integration/backup/backup_fixture.h"

#include "lib/whole_file.h"

#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

static void expect_no_trace(void)
{
    assert_int_equal(access(directory, F_OK), -1);
}

BACKUP_TEST(what_is_no_whole_backup_is_refused_by_cause_and_leaves_nothing)
{
    struct cluster *cluster = cluster_start(1, NULL);
    char restore[sizeof(file) + 16];
    fill(cluster);
    TIERKV(0, "revision", cluster, "backup", file);
    snprintf(restore, sizeof(restore), "--restore=%s", file);
    off_t whole = size_of(file);
    assert_int_equal(truncate(file, whole + 1), 0);
    TIERKV(6, "has something behind its end", cluster, "backup", "--check", file);
    REFUSED("has something behind its end", restore);
    expect_no_trace();
    assert_int_equal(truncate(file, whole - 10), 0);
    TIERKV(6, "is cut off after", cluster, "backup", "--check", file);
    REFUSED("is cut off after", restore);
    expect_no_trace();
    FILE *out = fopen(file, "r+e");
    assert_non_null(out);
    fseek(out, whole / 2, SEEK_SET);
    fputs("something else", out);
    fclose(out);
    TIERKV(6, "is damaged after", cluster, "backup", "--check", file);
    REFUSED("is damaged after", restore);
    expect_no_trace();
    out = fopen(file, "r+e");
    fseek(out, 8, SEEK_SET);
    fputc(9, out);
    fclose(out);
    REFUSED("later release", restore);
    static const char program[] = "--restore=" TIERKV_PATH;
    REFUSED("is not a backup of TierKV", program);
    REFUSED("No such file", "--restore=/nowhere");
    command_expect(2, "give only one of them",
                   (const char *const[]){TIERKVD_PATH, "--data-dir", directory, restore, "--join",
                                         cluster_address(cluster, 0), NULL});
    expect_no_trace();
    cluster_stop(cluster);
}

BACKUP_TEST(a_backup_takes_the_place_of_no_other_kind_of_file)
{
    struct cluster *cluster = cluster_start(1, NULL);
    struct stat status;
    char partial[sizeof(file) + 16];
    snprintf(partial, sizeof(partial), "%s.partial", file);
    assert_int_equal(mkfifo(file, 0600), 0);
    TIERKV(6, "is no regular file", cluster, "backup", file);
    assert_int_equal(lstat(file, &status), 0);
    assert_true(S_ISFIFO(status.st_mode));
    assert_int_equal(access(partial, F_OK), -1);
    assert_int_equal(unlink(file), 0);
    TIERKV(6, "is no regular file", cluster, "backup", temp_folder);
    whole_file_write_text(file, "mine");
    TIERKV(6, "is not a backup of TierKV, so it is not replaced", cluster, "backup", file);
    assert_int_equal(size_of(file), 4);
    assert_int_equal(truncate(file, 0), 0);
    TIERKV(0, "revision", cluster, "backup", file);
    TIERKV(0, "complete", cluster, "backup", "--check", file);
    cluster_stop(cluster);
}

BACKUP_TEST(a_directory_that_is_in_use_is_not_touched)
{
    struct cluster *cluster = cluster_start(1, NULL);
    char restore[sizeof(file) + 16];
    TIERKV(0, "revision", cluster, "put", "kept", "x");
    TIERKV(0, "revision", cluster, "backup", file);
    snprintf(restore, sizeof(restore), "--restore=%s", file);
    snprintf(directory, sizeof(directory), "%s", cluster_directory(cluster, 0));
    REFUSED("is in use by another process", restore);
    cluster_node_stop(cluster, 0);
    REFUSED("belongs to a node already", restore);
    cluster_node_run(cluster, 0);
    TIERKV(0, "x", cluster, "get", "kept");
    cluster_stop(cluster);
}

/* A link to itself stands for every error but that of an absent file: root is refused no access. */
BACKUP_TEST(a_start_names_the_cause_if_a_file_cannot_be_read)
{
    static const char *const names[] = {"restore",
                                        "node",
                                        "state/CURRENT",
                                        "state/2/warm/data.mdb",
                                        "state/2/manifest",
                                        "cold/2",
                                        "log",
                                        "log/vote",
                                        "raft"};
    struct cluster *cluster = cluster_start(1, NULL);
    char path[sizeof(directory) + 32], aside[sizeof(path)];
    TIERKV(0, "revision", cluster, "put", "kept", "x");
    TIERKV(0, "revision", cluster, "backup", file);
    cluster_stop(cluster);
    cluster = cluster_restore(1);
    cluster_node_stop(cluster, 0);
    snprintf(directory, sizeof(directory), "%s", cluster_directory(cluster, 0));
    snprintf(aside, sizeof(aside), "%s/aside", directory);
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        snprintf(path, sizeof(path), "%s/%s", directory, names[i]);
        const bool exists = rename(path, aside) == 0;
        assert_int_equal(symlink(path, path), 0);
        REFUSED(strerror(ELOOP), "--heartbeat=100ms");
        assert_int_equal(unlink(path), 0);
        assert_true(!exists || rename(aside, path) == 0);
    }
    cluster_node_run(cluster, 0);
    TIERKV(0, "x", cluster, "get", "kept");
    cluster_node_stop(cluster, 0);
    snprintf(path, sizeof(path), "%s/restore", directory);
    whole_file_write_text(path, "tierkv-restore 1\ndome\n");
    REFUSED("restore is damaged", "--heartbeat=100ms");
    cluster_stop(cluster);
}

/* A limit on the size of files stands for a full disk. */
BACKUP_TEST(a_full_disk_ends_backup_and_restore_and_leaves_nothing)
{
    struct cluster *cluster = cluster_start(1, NULL);
    char command[4096];
    fill(cluster);
    snprintf(command, sizeof(command),
             "trap '' XFSZ; ulimit -f 8000; exec " TIERKV_PATH " -e %s backup %s",
             cluster_endpoints(cluster), file);
    command_expect(6, "cannot be written: File too large",
                   (const char *const[]){"/bin/sh", "-c", command, NULL});
    struct dirent **names = NULL;
    assert_int_equal(scandir(temp_folder, &names, NULL, NULL), 2); /* . and .. */
    free(names[0]);
    free(names[1]);
    free(names);
    TIERKV(0, "revision", cluster, "backup", file);
    snprintf(command, sizeof(command),
             "ulimit -f 8000; exec " TIERKVD_PATH
             " --data-dir %s --http-listen 127.0.0.1:0 --raft-listen 127.0.0.1:0 --restore %s",
             directory, file);
    command_expect(1, "cannot be restored", (const char *const[]){"/bin/sh", "-c", command, NULL});
    expect_no_trace();
    cluster_stop(cluster);
}
