/* tierkv backup into a folder, and the progress of commands that copy all data. */
#include "integration/backup/backup_fixture.h"

#include "lib/terminal.h"
#include "lib/whole_file.h"

#include <glob.h>
#include <unistd.h>

#define OLD    "b/tierkv-20010101T000000.000Z.backup"
#define OLDER  "b/tierkv-20000101T000000.000Z.backup"
#define FUTURE "b/tierkv-29990101T000000.000Z.backup"

/* The last of them becomes `file`. */
static size_t backups_count(void)
{
    glob_t found;
    assert_int_equal(glob("b/tierkv-2*Z.backup", 0, NULL, &found), 0);
    const size_t n = found.gl_pathc;
    snprintf(file, sizeof(file), "%s", found.gl_pathv[n - 1]);
    globfree(&found);
    return n;
}

static void backup_as(struct cluster *cluster, const char *name)
{
    TIERKV(0, "revision", cluster, "backup", name);
}

BACKUP_TEST(a_folder_keeps_the_newest_backups_and_all_other_files)
{
    struct cluster *cluster = cluster_start(1, NULL);
    assert_int_equal(chdir(temp_folder), 0);
    TIERKV(2, "with a slash", cluster, "backup", "b", "--keep", "1");
    TIERKV(2, "from 1 on", cluster, "backup", "b/", "--keep", "0");
    TIERKV(0, " in b/tierkv-2", cluster, "backup", "b/");
    backup_as(cluster, OLD);
    backup_as(cluster, OLDER);
    whole_file_write_text("b/tierkv-mine.backup", "x");
    TIERKV(0, "\"name\":\"tierkv-2", cluster, "backup", "b/", "--keep", "3", "--json");
    assert_int_equal(backups_count(), 3);
    assert_int_equal(size_of(OLDER), 0);

    /* Neither a killed run nor a wrong clock costs the newest state. */
    const uint64_t revision = revision_of_backup(cluster);
    assert_int_equal(rename(file, "b/.partial"), 0);
    backup_as(cluster, FUTURE);
    TIERKV(0, "revision", cluster, "put", "a", "1");
    TIERKV(0, "revision", cluster, "backup", "b/", "--keep", "1");
    assert_int_equal(backups_count(), 1);
    assert_true(revision_of_backup(cluster) > revision);
    assert_int_equal(size_of("b/tierkv-mine.backup"), 1);

    /* A failed run removes nothing. */
    backup_as(cluster, OLD);
    cluster_node_stop(cluster, 0);
    TIERKV(3, "no endpoint answered", cluster, "backup", "b/", "--keep", "1");
    assert_int_equal(backups_count(), 2);
    cluster_stop(cluster);
}

BACKUP_TEST(files_of_others_are_neither_pruned_nor_overwritten)
{
    struct cluster *other = cluster_start(1, NULL), *cluster = cluster_start(1, NULL);
    assert_int_equal(chdir(temp_folder), 0);
    assert_int_equal(mkdir("b", 0700), 0);
    backup_as(other, OLD);
    whole_file_write_text(OLDER, "x");
    TIERKV(0, "no backups of this cluster: 2", cluster, "backup", "b/", "--keep", "1");
    assert_int_equal(backups_count(), 3);

    whole_file_write_text("a.partial", "mine");
    TIERKV(6, "no interrupted backup", cluster, "backup", "a");
    assert_int_equal(size_of("a.partial"), 4);
    const size_t size = size_of(OLD);
    assert_int_equal(symlink("../" OLD, "b/.partial"), 0);
    TIERKV(6, "b/.partial", cluster, "backup", "b/");
    assert_int_equal(size_of(OLD), size);

    assert_int_equal(symlink(OLD, "link"), 0);
    TIERKV(6, "name the target of this link", other, "backup", "link");
    whole_file_write_text("it's", "mine");
    TIERKV(6, "mv -i 'it'$'\\x27''s' ", cluster, "backup", "it's");
    cluster_stop(cluster);
    cluster_stop(other);
}

/* The command is refused for this cause, and `file` stays as it is. */
#define NOT_REPLACED(cause, cluster, ...)                                                          \
    do {                                                                                           \
        struct stat before, after;                                                                 \
        assert_int_equal(stat(file, &before), 0);                                                  \
        TIERKV(6, cause ", so it is not replaced", cluster, "backup", __VA_ARGS__);                \
        assert_int_equal(stat(file, &after), 0);                                                   \
        assert_int_equal(after.st_ino, before.st_ino);                                             \
        assert_int_equal(access("state.tierkv.partial", F_OK), -1);                                \
    } while (0)

BACKUP_TEST(a_backup_never_replaces_a_better_one)
{
    struct cluster *other = cluster_start(1, NULL), *cluster = cluster_start(1, NULL);
    char earlier[24];
    assert_int_equal(chdir(temp_folder), 0);
    TIERKV(0, "revision", cluster, "put", "a", "1");
    snprintf(earlier, sizeof(earlier), "%" PRIu64, cluster_status_number(cluster, 0, "revision"));
    TIERKV(0, "revision", cluster, "put", "a", "2");
    TIERKV(0, "revision", cluster, "backup", file, "--no-history");
    TIERKV(0, ": complete\n", cluster, "backup", "--check", file);
    NOT_REPLACED("a later state than the new backup", cluster, file, "--revision", earlier);
    backup_as(cluster, file);
    NOT_REPLACED("the history, which the new backup lacks", cluster, file, "--no-history");
    NOT_REPLACED("a backup of another cluster", other, file);
    TIERKV(0, "revision", cluster, "backup", file, "--skip-damaged", "--stale");

    /* Of the better backups in a folder, only the newest outlasts --keep. */
    TIERKV(0, "revision", cluster, "backup", "b/", "--keep", "1");
    backup_as(cluster, OLD);
    assert_int_equal(rename(file, OLDER), 0);
    TIERKV(0, "it has a later state", cluster, "backup", "b/", "--keep", "1", "--revision",
           earlier);
    assert_int_equal(size_of(OLDER), 0);
    TIERKV(0, "it has the history", cluster, "backup", "b/", "--keep", "1", "--no-history");
    TIERKV(0, "revision", cluster, "backup", "b/", "--keep", "1");
    assert_int_equal(backups_count(), 1);
    cluster_stop(cluster);
    cluster_stop(other);
}

/* The command shows the text on a terminal, and erases it. Elsewhere its standard error stays empty. */
static void progress_expect(const struct cluster *cluster, const char *command, const char *text)
{
    static struct terminal terminal;
    char line[128];
    snprintf(line, sizeof(line), "exec \"$0\" -t 60s -e \"$1\" %s", command);
    const char *const arguments[] = {"/bin/sh", "-c", line, TIERKV_PATH, cluster_endpoints(cluster),
                                     NULL};
    struct process_result result;
    process_run(arguments, NULL, 0, 120000, &result);
    assert_int_equal(result.status, 0);
    assert_string_equal(result.errors, "");
    process_result_free(&result);
    terminal_open(arguments, &terminal);
    terminal_await(&terminal, text);
    terminal_await(&terminal, "\r          ");
    assert_int_equal(terminal_close(&terminal), 0);
}

/* Each command reads the standard output of the one before, so that is clean. */
BACKUP_TEST(only_a_terminal_shows_progress)
{
    static struct terminal terminal;
    struct cluster *cluster = cluster_start(1, NULL);
    assert_int_equal(chdir(temp_folder), 0);
    TIERKV(0, "revision", cluster, "put", "a", "1");
    TIERKV(0, "revision", cluster, "put", "b", "2");
    progress_expect(cluster, "export >keys", "export: key 1");
    progress_expect(cluster, "import keys", "server check: key 2 of 2, 99 % (0:00)");
    progress_expect(cluster, "backup - >state.tierkv", "backup: 0.0 MiB");
    progress_expect(cluster, "backup --check state.tierkv", "check: 0.0 MiB");
    cluster_stop(cluster);

    terminal_open((const char *const[]){TIERKVD_PATH, "--data-dir", directory,
                                        "--http-listen=127.0.0.1:0", "--raft-listen=127.0.0.1:0",
                                        "--restore", file, NULL},
                  &terminal);
    terminal_await(&terminal, "restore: 0.0 MiB");
    terminal_await(&terminal, "backup restored");
    terminal_type(&terminal, "\003");
    assert_int_equal(terminal_close(&terminal), 0);
    cluster = cluster_restore(1);
    assert_int_equal(cluster_logged(cluster, 0, "\r"), 0);
    cluster_stop(cluster);
}
