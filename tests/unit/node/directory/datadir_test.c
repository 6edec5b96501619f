#include "lib/test.h"

#include "base/cluster_version_table.h"
#include "lib/faults/crash_points.h"
#include "lib/folder_copy.h"
#include "lib/temp_folder.h"
#include "lib/whole_file.h"
#include "node/directory/data_loss.h"
#include "node/directory/datadir.h"
#include "node/directory/owner.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define PATH_BYTES (TEMP_FOLDER_PATH_BYTES + 32)

/* The paths that most tests need. */
static char data[PATH_BYTES], cold[PATH_BYTES];

static int set_up(void **state)
{
    int error = temp_folder_set_up(state);
    snprintf(data, sizeof(data), "%s/data", temp_folder);
    snprintf(cold, sizeof(cold), "%s/hdd", temp_folder);
    return error;
}

static struct datadir open_datadir(const char *cold_directory)
{
    struct datadir datadir;
    char error_text[512] = "";
    if (datadir_open(data, cold_directory, &datadir, error_text, sizeof(error_text)) != 0) {
        fail_msg("%s", error_text);
    }
    return datadir;
}

static void assert_refused(const char *cold_directory, const char *part)
{
    struct datadir datadir;
    char error_text[512] = "";
    assert_int_equal(datadir_open(data, cold_directory, &datadir, error_text, sizeof(error_text)),
                     -1);
    if (strstr(error_text, part) == NULL) {
        fail_msg("\"%s\" is not in \"%s\"", part, error_text);
    }
}

static void write_current(const char *bytes, size_t n)
{
    char path[2 * PATH_BYTES];
    snprintf(path, sizeof(path), "%s/state/CURRENT", data);
    whole_file_write(path, bytes, n);
}

TEST_WITH(a_new_directory_gets_the_layout_for_its_owner_only, set_up, temp_folder_tear_down)
{
    struct datadir datadir = open_datadir("");
    assert_int_equal(datadir.state, 1);
    struct stat status;
    assert_int_equal(stat(data, &status), 0);
    assert_int_equal(status.st_mode & 0777, 0700);
    assert_int_equal(status.st_mode & 0777, 0700);
    assert_int_equal(stat(datadir.live.cold, &status), 0);
    char expected[2 * PATH_BYTES];
    snprintf(expected, sizeof(expected), "%s/state/1/warm", data);
    assert_string_equal(datadir.live.warm, expected);
    snprintf(expected, sizeof(expected), "%s/cold/1", data);
    assert_string_equal(datadir.live.cold, expected);
    snprintf(expected, sizeof(expected), "%s/node", data);
    assert_string_equal(datadir.identity_path, expected);
    datadir_close(&datadir);
}

TEST_WITH(opening_again_finds_the_same_state, set_up, temp_folder_tear_down)
{
    struct datadir datadir = open_datadir(cold);
    assert_int_equal(mkdir(datadir.live.warm, 0700), 0);
    datadir_close(&datadir);
    datadir = open_datadir(cold);
    assert_int_equal(datadir.state, 1);
    datadir_close(&datadir);
}

TEST_WITH(a_directory_in_use_is_refused_until_it_is_closed, set_up, temp_folder_tear_down)
{
    struct datadir datadir = open_datadir("");
    assert_refused("", "in use by another process");
    datadir_close(&datadir);
    datadir = open_datadir("");
    datadir_close(&datadir);
}

TEST_WITH(a_cold_directory_serves_one_data_directory_only, set_up, temp_folder_tear_down)
{
    struct datadir datadir = open_datadir(cold);
    snprintf(data, sizeof(data), "%s/other", temp_folder);
    assert_refused(cold, "in use by another process");
    char path[2 * PATH_BYTES];
    snprintf(path, sizeof(path), "%.1000s/0000000000000001.seg", datadir.live.cold);
    whole_file_write_text(path, "");
    datadir_close(&datadir);
    assert_refused(cold, "belongs to another data directory");
}

/* Its data directory may only be on a disk that is not mounted. */
TEST_WITH(a_new_directory_leaves_the_cold_files_of_any_state_alone, set_up, temp_folder_tear_down)
{
    static const char *const folders[] = {"2", "history"};
    static const char *const files[] = {"0000000000000001.seg", "0000000000000001.history"};
    char path[2 * PATH_BYTES];
    assert_int_equal(mkdir(cold, 0700), 0);
    for (size_t i = 0; i < sizeof(folders) / sizeof(folders[0]); i++) {
        snprintf(path, sizeof(path), "%s/%s", cold, folders[i]);
        assert_int_equal(mkdir(path, 0700), 0);
        snprintf(path, sizeof(path), "%s/%s/%s", cold, folders[i], files[i]);
        whole_file_write_text(path, "");
        assert_refused(cold, "Is its disk mounted? If that data is lost or given up, empty");
        assert_int_equal(unlink(path), 0);
    }
    struct datadir datadir = open_datadir(cold);
    datadir_close(&datadir);
}

TEST_WITH(a_member_leaves_only_if_it_can_use_both_directories, set_up, temp_folder_tear_down)
{
    const struct datadir_member member = {.name = "n1", .cluster_id = 1};
    char below[2 * PATH_BYTES], text[512];
    snprintf(below, sizeof(below), "%s/tierkv", cold);
    assert_int_equal(data_loss_member_check(data, below, &member, text, sizeof(text)), -1);
    assert_non_null(strstr(text, below));
    assert_int_equal(data_loss_member_check(data, cold, &member, text, sizeof(text)), 0);
    assert_true(access(data, F_OK) != 0 && access(cold, F_OK) != 0);
    struct datadir datadir = open_datadir(cold);
    assert_int_equal(data_loss_member_check(data, cold, &member, text, sizeof(text)), -1);
    assert_non_null(strstr(text, "in use by another process"));
    datadir_close(&datadir);
}

/* A disk may get another device number at each mount. The node then reads its identity, as it does
 * in a copy. */
TEST_WITH(an_identity_that_cannot_be_read_is_no_loss, set_up, temp_folder_tear_down)
{
    char path[2 * PATH_BYTES];
    struct owner owner;
    struct datadir datadir = open_datadir(cold);
    datadir_close(&datadir);
    assert_int_equal(owner_read(data, &owner), 0);
    owner.place++;
    assert_int_equal(owner_write(data, &owner), 0);
    snprintf(path, sizeof(path), "%s/node", data);
    assert_int_equal(symlink("node", path), 0);
    assert_null(data_loss_find(data, cold));
}

/* A link to itself stands for every error but that of an absent file: root is refused no access. */
TEST_WITH(a_file_that_cannot_be_reached_is_not_taken_for_absent, set_up, temp_folder_tear_down)
{
    char path[2 * PATH_BYTES];
    struct datadir datadir = open_datadir(cold);
    temp_folder_remove(datadir.live.cold);
    assert_int_equal(symlink("1", datadir.live.cold), 0);
    datadir_close(&datadir);
    assert_refused(cold, strerror(ELOOP));
    snprintf(path, sizeof(path), "%s/state/CURRENT", data);
    assert_int_equal(unlink(path), 0);
    assert_int_equal(symlink("CURRENT", path), 0);
    assert_refused("", strerror(ELOOP));
}

TEST_WITH(a_state_without_its_cold_directory_is_refused, set_up, temp_folder_tear_down)
{
    struct datadir datadir = open_datadir(cold);
    temp_folder_remove(datadir.live.cold);
    datadir_close(&datadir);
    assert_refused(cold, "is its disk mounted?");
}

TEST_WITH(what_else_is_in_the_directory_does_not_matter, set_up, temp_folder_tear_down)
{
    char path[2 * PATH_BYTES];
    assert_int_equal(mkdir(data, 0755), 0);
    snprintf(path, sizeof(path), "%s/lost+found", data);
    assert_int_equal(mkdir(path, 0700), 0);
    struct datadir datadir = open_datadir("");
    datadir_close(&datadir);
    assert_int_equal(access(path, F_OK), 0);
}

TEST_WITH(a_start_that_was_interrupted_is_repeated, set_up, temp_folder_tear_down)
{
    struct datadir datadir = open_datadir("");
    char path[2 * PATH_BYTES];
    snprintf(path, sizeof(path), "%s/state/CURRENT", data);
    assert_int_equal(unlink(path), 0);
    datadir_close(&datadir);
    datadir = open_datadir("");
    /* But not over a state that someone has written to. */
    assert_int_equal(mkdir(datadir.live.warm, 0700), 0);
    assert_int_equal(unlink(path), 0);
    datadir_close(&datadir);
    assert_refused("", "CURRENT is missing");
}

TEST_WITH(an_unknown_version_or_damage_of_current_is_refused, set_up, temp_folder_tear_down)
{
    struct datadir datadir = open_datadir("");
    datadir_close(&datadir);
    char text[128];
    snprintf(text, sizeof(text), "tierkv-state %d\nsomething new\n", CLUSTER_VERSION_NOW + 2);
    write_current(text, strlen(text));
    snprintf(text, sizeof(text), "format version %d, which this program does not know",
             CLUSTER_VERSION_NOW + 2);
    assert_refused("", text);
    static const char *const damaged[] = {"",
                                          "tierkv-state 1\n",
                                          "tierkv-state 1\n0\n",
                                          "tierkv-state 1\n1\nmore",
                                          "another file\n1\n",
                                          "tierkv-state 2\n1\n",
                                          "tierkv-state 2\n1\n3\n",
                                          "tierkv-state 2\n1\n1\n3\n",
                                          "tierkv-state 3\n1\n1\n"};
    for (size_t i = 0; i < sizeof(damaged) / sizeof(damaged[0]); i++) {
        write_current(damaged[i], strlen(damaged[i]));
        assert_refused("", "CURRENT is damaged");
    }
}

TEST_WITH(the_first_version_of_current_is_still_read, set_up, temp_folder_tear_down)
{
    struct datadir datadir = open_datadir("");
    datadir_close(&datadir);
    write_current("tierkv-state 1\n1\n", 17);
    datadir = open_datadir("");
    assert_int_equal(datadir.state, 1);
    datadir_close(&datadir);
}

TEST_WITH(each_cluster_version_locks_out_the_releases_before_it, set_up, temp_folder_tear_down)
{
    char error_text[512];
    struct datadir datadir = open_datadir("");
    datadir_close(&datadir);
    write_current("tierkv-state 2\n1\n1\n", 19);
    for (unsigned cluster_version = CLUSTER_VERSION_OF_FILE_FORMATS;
         cluster_version <= CLUSTER_VERSION_NOW; cluster_version++) {
        datadir = open_datadir("");
        assert_int_equal(datadir_is_old(&datadir), cluster_version <= CLUSTER_VERSION_OLDEST);
        assert_int_equal(datadir_upgrade(&datadir, cluster_version, error_text, sizeof(error_text)),
                         0);
        datadir_close(&datadir);
        datadir = open_datadir("");
        assert_int_equal(datadir.version, cluster_version + 1);
        assert_int_equal(datadir_fits_previous_release(&datadir),
                         cluster_version == CLUSTER_VERSION_OLDEST);
        datadir_close(&datadir);
    }
}

TEST_WITH(an_upgraded_directory_keeps_its_state_and_stays_upgraded, set_up, temp_folder_tear_down)
{
    char error_text[512];
    struct replica_state_paths next;
    struct datadir datadir = open_datadir("");
    assert_false(datadir_is_old(&datadir));
    assert_int_equal(datadir_upgrade(&datadir, 2, error_text, sizeof(error_text)), 0);
    datadir_close(&datadir);
    datadir = open_datadir("");
    assert_int_equal(datadir.version, CLUSTER_VERSION_OLDEST + 1);
    assert_int_equal(datadir_upgrade(&datadir, CLUSTER_VERSION_NOW, error_text, sizeof(error_text)),
                     0);
    assert_int_equal(datadir.state, 1);
    assert_int_equal(datadir_next(&datadir, &next, error_text, sizeof(error_text)), 0);
    assert_int_equal(datadir_next_commit(&datadir, error_text, sizeof(error_text)), 0);
    datadir_close(&datadir);
    datadir = open_datadir("");
    assert_int_equal(datadir.version, CLUSTER_VERSION_NOW + 1);
    assert_int_equal(datadir.state, 2);
    datadir_close(&datadir);
}

TEST_WITH(no_flipped_bit_of_current_leads_to_another_state, set_up, temp_folder_tear_down)
{
    char path[2 * PATH_BYTES], error_text[512];
    struct datadir datadir = open_datadir("");
    datadir_close(&datadir);
    snprintf(path, sizeof(path), "%s/state/CURRENT", data);
    size_t n;
    char *text = whole_file_read(path, &n);
    assert_true(n > 0);
    for (size_t bit = 0; bit < n * 8; bit++) {
        text[bit / 8] = (char)(text[bit / 8] ^ 1 << bit % 8);
        write_current(text, n);
        assert_int_equal(datadir_open(data, "", &datadir, error_text, sizeof(error_text)), -1);
        assert_non_null(strstr(error_text, "CURRENT"));
        text[bit / 8] = (char)(text[bit / 8] ^ 1 << bit % 8);
    }
    free(text);
}

TEST_WITH(paths_that_cannot_be_used_are_named_with_the_cause, set_up, temp_folder_tear_down)
{
    snprintf(data, sizeof(data), "%s/no/such", temp_folder);
    assert_refused("", "No such file or directory");
    snprintf(data, sizeof(data), "/proc/tierkv");
    assert_refused("", "cannot create the directory /proc/tierkv");
    assert_refused("", "Is its disk mounted?");
    snprintf(data, sizeof(data), "%s/data", temp_folder);
    whole_file_write_text(data, "");
    assert_refused("", "is not a directory");
}

TEST_WITH(a_directory_without_write_permission_is_refused, set_up, temp_folder_tear_down)
{
    if (geteuid() == 0) {
        skip(); /* Root may write anywhere */
    }
    assert_int_equal(mkdir(data, 0500), 0);
    assert_refused("", "Permission denied");
}

static void make_directory(const char *path)
{
    assert_int_equal(mkdir(path, 0700), 0);
}

static bool is_there(const char *path)
{
    return access(path, F_OK) == 0;
}

/* Makes the next state as far as its directories; the caller frees `ret_next`. */
static void next_begin(struct datadir *datadir, struct replica_state_paths *ret_next)
{
    char error_text[512] = "";
    if (datadir_next(datadir, ret_next, error_text, sizeof(error_text)) != 0) {
        fail_msg("%s", error_text);
    }
    assert_false(is_there(ret_next->warm));
    assert_false(is_there(ret_next->manifest));
    make_directory(ret_next->warm);
}

TEST_WITH(another_state_takes_the_place_of_the_live_one, set_up, temp_folder_tear_down)
{
    struct datadir datadir = open_datadir(cold);
    struct replica_state_paths next;
    char error_text[512] = "", before[2 * PATH_BYTES];
    make_directory(datadir.live.warm);
    snprintf(before, sizeof(before), "%.1000s", datadir.live.warm);
    next_begin(&datadir, &next);
    assert_int_equal(datadir_next_commit(&datadir, error_text, sizeof(error_text)), 0);
    assert_true(is_there(before)); /* It may still be in use */
    datadir_close(&datadir);

    datadir = open_datadir(cold);
    assert_int_equal(datadir.state, 2);
    assert_string_equal(datadir.live.warm, next.warm);
    assert_string_equal(datadir.live.cold, next.cold);
    assert_string_equal(datadir.live.manifest, next.manifest);
    assert_true(is_there(datadir.live.warm));
    assert_false(is_there(before));
    datadir_close(&datadir);
}

TEST_WITH(an_exchange_that_was_interrupted_leaves_the_live_state, set_up, temp_folder_tear_down)
{
    struct datadir datadir = open_datadir(cold);
    struct replica_state_paths next, again;
    make_directory(datadir.live.warm);
    next_begin(&datadir, &next);
    /* Begun anew in the same run: what was there is gone. */
    next_begin(&datadir, &again);
    assert_string_equal(again.warm, next.warm);
    datadir_close(&datadir);

    datadir = open_datadir(cold);
    assert_int_equal(datadir.state, 1);
    assert_true(is_there(datadir.live.warm));
    assert_false(is_there(next.warm));
    assert_false(is_there(next.cold));
    datadir_close(&datadir);
}

static const char *operators_folder(const char *parent, const char *name)
{
    static char path[3 * PATH_BYTES];
    snprintf(path, sizeof(path), "%s/%s", parent, name);
    (void)mkdir(path, 0700);
    snprintf(path, sizeof(path), "%s/%s/backup", parent, name);
    return path;
}

TEST_WITH(states_take_numbers_that_the_operator_does_not_use, set_up, temp_folder_tear_down)
{
    char error_text[512];
    struct replica_state_paths next;
    make_directory(cold);
    whole_file_write_text(operators_folder(cold, "1"), "");
    whole_file_write_text(operators_folder(cold, "3"), "");
    struct datadir datadir = open_datadir(cold);
    assert_int_equal(datadir.state, 2);
    next_begin(&datadir, &next);
    assert_int_equal(datadir_next_commit(&datadir, error_text, sizeof(error_text)), 0);
    datadir_close(&datadir);
    datadir = open_datadir(cold);
    assert_int_equal(datadir.state, 4);
    datadir_discard(&datadir);
    assert_true(is_there(operators_folder(cold, "1")) && is_there(operators_folder(cold, "3")));
}

TEST_WITH(adoption_removes_nothing_and_lets_the_live_state_be_replaced, set_up,
          temp_folder_tear_down)
{
    char error_text[512], path[2 * PATH_BYTES], left[2 * PATH_BYTES];
    struct replica_state_paths next;
    struct datadir datadir = open_datadir(cold);
    next_begin(&datadir, &next);
    snprintf(left, sizeof(left), "%.1000s/0000000000000001.seg", next.cold);
    whole_file_write_text(left, "");
    whole_file_write_text(operators_folder(cold, "3"), "");
    datadir_close(&datadir);
    static const char *const marked[] = {"data", "data/state/1", "data/state/2",
                                         "hdd",  "hdd/1",        "hdd/2"};
    for (size_t i = 0; i < sizeof(marked) / sizeof(marked[0]); i++) {
        snprintf(path, sizeof(path), "%s/%s/tierkv-owner", temp_folder, marked[i]);
        assert_int_equal(unlink(path), 0);
    }
    datadir = open_datadir(cold);
    snprintf(path, sizeof(path), "%.1000s", datadir.live.cold);
    next_begin(&datadir, &next); /* It adopts, if a full disk has prevented that so far */
    assert_int_equal(datadir_next_commit(&datadir, error_text, sizeof(error_text)), 0);
    datadir_close(&datadir);
    datadir = open_datadir(cold);
    assert_true(is_there(left) && is_there(operators_folder(cold, "3")));
    assert_false(is_there(path));
    datadir_close(&datadir);
}

TEST_WITH(an_older_copy_of_the_data_directory_is_refused, set_up, temp_folder_tear_down)
{
    char error_text[512], copy[PATH_BYTES];
    struct datadir datadir = open_datadir(cold);
    snprintf(copy, sizeof(copy), "%s/copy", temp_folder);
    folder_copy(data, copy);
    assert_int_equal(datadir_adopt(&datadir, error_text, sizeof(error_text)), 0);
    datadir_close(&datadir);
    datadir = open_datadir(cold);
    datadir_close(&datadir);
    memcpy(data, copy, sizeof(data));
    assert_refused(cold, "one is an older copy");
}

TEST_WITH(a_cold_directory_of_a_release_is_no_data_directory_and_not_that_of_a_marked_one, set_up,
          temp_folder_tear_down)
{
    char path[2 * PATH_BYTES];
    struct datadir datadir = open_datadir("");
    datadir_close(&datadir);
    make_directory(cold);
    (void)operators_folder(cold, "1");
    assert_refused(cold, "belongs to another data directory");
    snprintf(path, sizeof(path), "%s/1/0000000000000001.seg", cold);
    whole_file_write_text(path, "");
    memcpy(data, cold, sizeof(data));
    assert_refused("", "cannot be a data_dir");
}

TEST_WITH(a_folder_of_a_node_is_no_directory_for_another_one, set_up, temp_folder_tear_down)
{
    struct datadir datadir = open_datadir(cold);
    snprintf(data, sizeof(data), "%s/second", temp_folder);
    assert_refused(datadir.live.cold, "within the directories of a node");
    assert_refused(data, "both data_dir and cold_dir");
    snprintf(data, sizeof(data), "%s/data/state/1", temp_folder);
    assert_refused("", "within the directories of a node");
    datadir_close(&datadir);
}

/* ---- Crashes ---- */

/* Tries the story with the data directory below its root. */
static void try_story(struct crash_story story, uint64_t points_min)
{
    char root[PATH_BYTES], graves[PATH_BYTES];
    uint64_t points = 0;
    snprintf(root, sizeof(root), "%s/root", temp_folder);
    snprintf(graves, sizeof(graves), "%s/graves", temp_folder);
    snprintf(data, sizeof(data), "%s/root/data", temp_folder);
    story.root = root;
    story.graves = graves;
    const char *found = crash_story_try(&story, &points);
    if (found != NULL) {
        fail_msg("%s", found);
    }
    assert_true(points > points_min);
}

static bool story_open(void *unused)
{
    struct datadir datadir;
    char error_text[512];
    if (datadir_open(data, "", &datadir, error_text, sizeof(error_text)) != 0) {
        fprintf(stderr, "%s\n", error_text);
        return false;
    }
    bool first = datadir.state == 1;
    datadir_close(&datadir);
    return first;
}

/* What lies in a directory that was opened once must not be lost with its names. */
static bool story_prove(void *unused, bool complete)
{
    char path[2 * PATH_BYTES];
    snprintf(path, sizeof(path), "%s/state/CURRENT", data);
    return (!complete || is_there(path)) && story_open(unused) && story_open(unused);
}

TEST_WITH(a_first_start_may_be_cut_off_anywhere, set_up, temp_folder_tear_down)
{
    try_story((struct crash_story){.run = story_open, .proves = story_prove}, 10);
}

static void exchange_reset(void *unused)
{
    struct datadir datadir = open_datadir("");
    make_directory(datadir.live.warm);
    datadir_close(&datadir);
}

static bool folder_make_durably(const char *path)
{
    char parent[2 * PATH_BYTES];
    snprintf(parent, sizeof(parent), "%.1000s", path);
    *strrchr(parent, '/') = '\0';
    int fd = open(parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    bool made = mkdir(path, 0700) == 0 && fsync(fd) == 0;
    close(fd);
    return made;
}

static bool exchange_run(void *unused)
{
    char error_text[512];
    struct datadir datadir;
    struct replica_state_paths next;
    return datadir_open(data, "", &datadir, error_text, sizeof(error_text)) == 0 &&
           datadir_next(&datadir, &next, error_text, sizeof(error_text)) == 0 &&
           folder_make_durably(next.warm) &&
           datadir_next_commit(&datadir, error_text, sizeof(error_text)) == 0;
}

/* One of the two states is live, and all of it is there. */
static bool exchange_prove(void *unused, bool complete)
{
    char error_text[512] = "";
    struct datadir datadir;
    if (datadir_open(data, "", &datadir, error_text, sizeof(error_text)) != 0) {
        fprintf(stderr, "%s\n", error_text);
        return false;
    }
    bool whole = is_there(datadir.live.warm) && is_there(datadir.live.cold) && datadir.state <= 2 &&
                 (!complete || datadir.state == 2);
    datadir_close(&datadir);
    return whole;
}

TEST_WITH(an_exchange_of_states_may_be_cut_off_anywhere, set_up, temp_folder_tear_down)
{
    try_story((struct crash_story){.reset = exchange_reset,
                                   .run = exchange_run,
                                   .proves = exchange_prove},
              5);
}
