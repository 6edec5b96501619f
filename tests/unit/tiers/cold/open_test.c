/* Opening the cold tier: leftovers go, what is known must be there, and what is wrong is named. */
#include "base/bytes.h"
#include "base/file.h"
#include "lib/system_calls.h"
#include "unit/tiers/cold/fixture.h"

#include <sys/wait.h>
#include <xxhash.h>

static void write_file(const char *folder, const char *name)
{
    char path[1024];
    snprintf(path, sizeof(path), "%s/%s", folder, name);
    int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    assert_true(fd >= 0);
    assert_int_equal(write(fd, "left", 4), 4);
    close(fd);
}

TEST_WITH(leftover_segments_are_deleted_at_open_and_nothing_else, fixture_set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    struct sample *samples = samples_store(f, 1);
    fixture_close(f);
    write_file(f->folder, "00000000000000ff.seg");
    write_file(f->folder, "00000000000000ff.segment");
    write_file(f->folder, "notes.txt");
    assert_int_equal(files_in(f->folder), 4);
    fixture_reopen(f);
    assert_int_equal(files_in(f->folder), 3);
    assert_false(segment_exists(f, 0xff));
    assert_readable(f, samples, 1);
    samples_free(samples, 1);
}

TEST_WITH(what_lies_beyond_the_known_size_is_cut_off, fixture_set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    struct sample *samples = samples_make(2, &f->random);
    append(f, &samples[0]);
    sync_all(f);
    struct cold_known known = f->known[0];
    append(f, &samples[1]);
    sync_all(f);
    f->known[0] = known; /* As if the index had not committed the second sync. */
    fixture_reopen(f);
    struct stat status;
    char path[1024];
    segment_path(f, known.id, path);
    assert_int_equal(stat(path, &status), 0);
    assert_int_equal(status.st_size, known.bytes);
    struct scan scan = {.samples = samples, .stop_at = -1};
    assert_int_equal(segment_visit(f->cold, known.id, scan_item, &scan), 0);
    assert_int_equal(scan.next, 1);
    samples_free(samples, 2);
}

/* Leaves one synced segment and closes. */
static uint64_t leave_a_segment(struct fixture *f)
{
    struct sample *samples = samples_store(f, 1);
    fixture_close(f);
    samples_free(samples, 1);
    return f->known[0].id;
}

/* A crash left what was allocated ahead: with KEEP_SIZE behind the end of the file, else in it. */
static void assert_room_given_back(struct fixture *f, int mode)
{
    uint64_t id = leave_a_segment(f);
    char path[1024];
    struct stat before;
    struct stat longer;
    struct stat after;
    segment_path(f, id, path);
    assert_int_equal(stat(path, &before), 0);
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    assert_true(fd >= 0);
    bool allocated = fallocate(fd, mode, 0, 16 << 20) == 0;
    assert_int_equal(fstat(fd, &longer), 0);
    close(fd);
    if (!allocated || longer.st_blocks < 2 * 16384) {
        skip();
    }
    assert_true(mode != 0 || longer.st_size == 16 << 20);
    fixture_reopen(f);
    assert_int_equal(stat(path, &after), 0);
    assert_int_equal(after.st_size, before.st_size);
    assert_true(after.st_blocks < 16384);
}

TEST_WITH(blocks_that_a_crash_left_behind_the_end_are_given_back, fixture_set_up, fixture_tear_down)
{
    assert_room_given_back(*test_state, FALLOC_FL_KEEP_SIZE);
}

TEST_WITH(room_that_a_crash_left_in_a_segment_is_given_back, fixture_set_up, fixture_tear_down)
{
    assert_room_given_back(*test_state, 0);
}

static void assert_open_refused(struct fixture *f, int status, uint64_t id, const char *word)
{
    const struct cold_name name = cold_name_of(id);
    write_file(f->folder, "00000000000000ff.seg");
    assert_int_equal(fixture_try_open(f), status);
    assert_null(f->cold);
    if (strstr(f->text, name.text) == NULL || strstr(f->text, word) == NULL) {
        fail_msg("unclear message: %s", f->text);
    }
    /* A refused open has deleted nothing. */
    assert_true(segment_exists(f, 0xff));
}

TEST_WITH(a_missing_segment_is_named, fixture_set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    uint64_t id = leave_a_segment(f);
    char path[1024];
    segment_path(f, id, path);
    assert_int_equal(unlink(path), 0);
    assert_open_refused(f, TIERS_CORRUPT, id, "No such file");
}

TEST_WITH(a_segment_that_is_too_short_is_named, fixture_set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    uint64_t id = leave_a_segment(f);
    char path[1024];
    segment_path(f, id, path);
    assert_int_equal(truncate(path, 4096), 0);
    assert_open_refused(f, TIERS_CORRUPT, id, "4096 bytes");
}

TEST_WITH(a_segment_with_a_damaged_header_is_named, fixture_set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    uint64_t id = leave_a_segment(f);
    char path[1024];
    segment_path(f, id, path);
    file_flip(path, 17, 1);
    assert_open_refused(f, TIERS_CORRUPT, id, "header");
}

/* Gives the segment an intact header of this format. */
static void header_replace(struct fixture *f, uint64_t id, unsigned char version)
{
    char path[1024];
    segment_path(f, id, path);
    unsigned char block[COLD_BLOCK_BYTES];
    cold_header_write(id, &(struct cold_header){0}, block);
    block[8] = version;
    bytes_little_endian_put(block + 24, XXH3_64bits(block, 24), 8);
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    assert_true(fd >= 0);
    assert_int_equal(pwrite(fd, block, sizeof(block), 0), sizeof(block));
    close(fd);
}

TEST_WITH(another_format_version_is_named, fixture_set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    uint64_t id = leave_a_segment(f);
    header_replace(f, id, COLD_SEGMENT_FORMAT + 1);
    assert_open_refused(f, TIERS_VERSION, id, "version 4");
    header_replace(f, id, COLD_SEGMENT_FORMAT_OLDEST - 1);
    assert_open_refused(f, TIERS_VERSION, id, "version 1");
}

TEST_WITH(a_directory_that_cannot_be_made_is_named, fixture_set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    fixture_close(f);
    write_file(f->folder, "file");
    char path[1024];
    snprintf(path, sizeof(path), "%s/file/cold", f->folder);
    f->options.directory = path;
    assert_int_equal(fixture_try_open(f), TIERS_IO);
    assert_non_null(strstr(f->text, path));
    snprintf(path, sizeof(path), "%s/new", f->folder);
    fixture_reopen(f);
    assert_int_equal(files_in(path), 0);
    fixture_close(f);
    f->options.directory = f->folder;
}

/* In a child process: forbids io_uring as container runtimes do, and stores and reads. */
static int work_without_uring(struct fixture *f)
{
    struct sample sample;
    system_calls_refuse_io_uring();
    if (fixture_try_open(f) != 0) {
        return 2;
    }
    sample_make(&sample, &f->random, 20, 100000);
    append(f, &sample);
    sync_all(f);
    struct cold_reader *reader = reader_open(f);
    if (read_status(reader, &sample) != 0) {
        return 3;
    }
    const char *refusal = cold_io_uring_refusal(f->cold);
    return refusal != NULL && strstr(refusal, "seccomp") != NULL ? 0 : 4;
}

TEST_WITH(a_forbidden_io_uring_is_done_without_and_explained, fixture_set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    fixture_close(f);
    pid_t child = fork();
    assert_true(child >= 0);
    if (child == 0) {
        _exit(work_without_uring(f));
    }
    int status;
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFEXITED(status));
    assert_int_equal(WEXITSTATUS(status), 0);
}

static int read_refuse(void *context, const struct file_op *op)
{
    return op->kind == FILE_READ && op->offset == 0 ? EIO : 0;
}

TEST_WITH(an_unreadable_header_is_left_to_repair, fixture_set_up, fixture_tear_down)
{
    static const struct file_faults faults = {.before = read_refuse};
    struct fixture *f = *test_state;
    const uint64_t id = leave_a_segment(f);
    file_faults_set(&faults);
    const int without_repair = fixture_try_open(f);
    f->options.accepts_damage = true;
    const int with_repair = fixture_try_open(f);
    file_faults_set(NULL);
    assert_int_equal(without_repair, TIERS_IO);
    assert_int_equal(with_repair, 0);
    assert_true(segment_exists(f, id));
}
