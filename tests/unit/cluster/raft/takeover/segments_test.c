/* What an interrupted truncation of the log leaves is removed, and nothing else. */
#include "lib/test.h"

#include "cluster/raft/takeover/segments.h"
#include "lib/temp_folder.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* As release 0.1 did before a truncation. */
static void note_truncation(unsigned long long index)
{
    char path[TEMP_FOLDER_PATH_BYTES + 16];
    snprintf(path, sizeof(path), "%s/truncation", temp_folder);
    FILE *file = fopen(path, "w");
    assert_non_null(file);
    fprintf(file, "%llu\n", index);
    assert_int_equal(fclose(file), 0);
}

static void make(const char *name)
{
    char path[TEMP_FOLDER_PATH_BYTES + 64];
    snprintf(path, sizeof(path), "%s/%s", temp_folder, name);
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL, 0600);
    assert_true(fd >= 0);
    close(fd);
}

static bool there(const char *name)
{
    char path[TEMP_FOLDER_PATH_BYTES + 64];
    snprintf(path, sizeof(path), "%s/%s", temp_folder, name);
    return access(path, F_OK) == 0;
}

static unsigned repair(void)
{
    char error_text[256] = "";
    unsigned removed = 0;
    if (segments_repair(temp_folder, &removed, error_text, sizeof(error_text)) != 0) {
        fail_msg("%s", error_text);
    }
    return removed;
}

IN_FOLDER(the_shorter_of_two_segments_with_one_beginning_goes)
{
    make("0000000000000001-0000000000000010");
    make("0000000000000011-0000000000000014");
    make("0000000000000011-0000000000000020");
    assert_int_equal(repair(), 1);
    assert_true(there("0000000000000001-0000000000000010"));
    assert_false(there("0000000000000011-0000000000000014"));
    assert_true(there("0000000000000011-0000000000000020"));
}

IN_FOLDER(a_sound_directory_stays_as_it_is)
{
    static const char *const names[] = {"0000000000000001-0000000000000010",
                                        "0000000000000011-0000000000000014",
                                        "open-1",
                                        "open-2",
                                        "metadata1",
                                        "metadata2",
                                        "snapshot-1-5-1000",
                                        "snapshot-1-5-1000.meta",
                                        "0000000000000011-0000000000000012.old"};
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        make(names[i]);
    }
    assert_int_equal(repair(), 0);
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        assert_true(there(names[i]));
    }
}

IN_FOLDER(a_truncation_that_was_interrupted_is_completed)
{
    make("0000000000000001-0000000000000010");
    make("0000000000000011-0000000000000014");
    make("0000000000000021-0000000000000030"); /* 11 to 20 is gone already */
    make("0000000000000031-0000000000000040");
    make("open-3");
    note_truncation(99);
    note_truncation(15);
    assert_int_equal(repair(), 2);
    assert_true(there("0000000000000011-0000000000000014"));
    assert_false(there("0000000000000021-0000000000000030"));
    assert_false(there("0000000000000031-0000000000000040"));
    assert_true(there("open-3"));
}

IN_FOLDER(a_gap_that_no_truncation_explains_is_left_to_people)
{
    make("0000000000000001-0000000000000010");
    make("0000000000000021-0000000000000030");
    assert_int_equal(repair(), 0);
    note_truncation(5);
    assert_int_equal(repair(), 0);
    note_truncation(110);
    assert_int_equal(repair(), 0);
    assert_true(there("0000000000000021-0000000000000030"));
}

IN_FOLDER(a_directory_that_is_not_there_is_named)
{
    char error_text[256] = "";
    unsigned removed;
    assert_int_equal(segments_repair("/nonexistent", &removed, error_text, sizeof(error_text)), -1);
    assert_string_equal(error_text, "/nonexistent: No such file or directory");
}
