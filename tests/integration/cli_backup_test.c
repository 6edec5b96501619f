/* tierkv backup into a folder. */
#include "backup_fixture.h"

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

static void a_folder_keeps_the_newest_backups_and_all_other_files(void **state)
{
    struct cluster *cluster = cluster_start(1, NULL);
    assert_int_equal(chdir(temp_folder), 0);
    TIERKV(2, "with a slash", cluster, "backup", "b", "--keep", "1");
    TIERKV(2, "from 1 on", cluster, "backup", "b/", "--keep", "0");
    TIERKV(0, " in b/tierkv-2", cluster, "backup", "b/");
    whole_file_write_text(OLD, "x");
    whole_file_write_text(OLDER, "x");
    whole_file_write_text("b/tierkv-mine.backup", "x");
    TIERKV(0, "\"name\":\"tierkv-2", cluster, "backup", "b/", "--keep", "3", "--json");
    assert_int_equal(backups_count(), 3);
    assert_int_equal(size_of(OLDER), 0);

    /* Neither a killed run nor a wrong clock costs the newest state. */
    const uint64_t revision = revision_of_backup(cluster);
    assert_int_equal(rename(file, "b/.partial"), 0);
    whole_file_write_text(FUTURE, "x");
    TIERKV(0, "revision", cluster, "put", "a", "1");
    TIERKV(0, "revision", cluster, "backup", "b/", "--keep", "1");
    assert_int_equal(backups_count(), 1);
    assert_true(revision_of_backup(cluster) > revision);
    assert_int_equal(size_of("b/tierkv-mine.backup"), 1);

    /* A failed run removes nothing. */
    whole_file_write_text(OLD, "x");
    cluster_node_stop(cluster, 0);
    TIERKV(3, "no endpoint answered", cluster, "backup", "b/", "--keep", "1");
    assert_int_equal(backups_count(), 2);
    cluster_stop(cluster);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_folder_keeps_the_newest_backups_and_all_other_files),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
