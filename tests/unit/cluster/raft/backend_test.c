/* What a start and the scrubber make of damage in the files of a log. Each entry has a block of its own, and a payload of
 * zeros. The second segment begins after HALF entries. */
#include "lib/test.h"

#include "base/file.h"
#include "base/read_failures.h"
#include "cluster/raft/backend.h"
#include "lib/temp_folder.h"
#include "lib/wait.h"
#include "log/bad_blocks.h"
#include "log/disk.h"
#include "log/files.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define HALF   4
#define LAST   8
#define FIRST  "0000000000000001.log"
#define SECOND "0000000000000002.log"
#define THIRD  "0000000000000003.log" /* Only prepared */

enum harm { HARM_MAGIC, HARM_SIZE, HARM_PAYLOAD, HARM_ZEROS, HARM_BAD_SECTOR, HARM_N };

static uv_loop_t loop;
static struct backend backend;
static char text[1024];
static struct {
    int fd;
    off_t at;
    _Atomic ino_t unreadable;
    unsigned char before[LOG_BLOCK_BYTES];
} harmed;

static const char *path_of(const char *name)
{
    static char path[TEMP_FOLDER_PATH_BYTES + 32];
    snprintf(path, sizeof(path), "%s/%s", temp_folder, name);
    return path;
}

static int read_refuse(void *context, const struct file_op *op)
{
    struct stat status;
    return op->kind == FILE_READ && fstat(op->fd, &status) == 0 &&
                   status.st_ino == harmed.unreadable &&
                   (off_t)op->offset < harmed.at + LOG_BLOCK_BYTES &&
                   (off_t)(op->offset + op->bytes) > harmed.at
               ? EIO
               : 0;
}

static void harm(const char *name, raft_index number, enum harm kind)
{
    unsigned char block[LOG_BLOCK_BYTES] = {0};
    struct stat status;
    harmed.fd = open(path_of(name), O_RDWR | O_CLOEXEC);
    harmed.at = (off_t)number * LOG_BLOCK_BYTES;
    assert_int_equal(fstat(harmed.fd, &status), 0);
    assert_int_equal(pread(harmed.fd, harmed.before, sizeof(block), harmed.at), sizeof(block));
    if (kind == HARM_BAD_SECTOR) {
        harmed.unreadable = status.st_ino;
        return;
    }
    if (kind != HARM_ZEROS) {
        memcpy(block, harmed.before, sizeof(block));
        block[kind == HARM_MAGIC ? 0 : kind == HARM_SIZE ? 5 : 52] ^= 4;
    }
    assert_int_equal(pwrite(harmed.fd, block, sizeof(block), harmed.at), sizeof(block));
}

static void entry_harm(raft_index index, enum harm kind)
{
    harm(index <= HALF ? FIRST : SECOND, index <= HALF ? index : index - HALF, kind);
}

static void harm_undo(void)
{
    harmed.unreadable = 0;
    assert_int_equal(pwrite(harmed.fd, harmed.before, LOG_BLOCK_BYTES, harmed.at), LOG_BLOCK_BYTES);
    close(harmed.fd);
}

static bool starts(raft_index applied)
{
    return backend_open(&backend, &loop, temp_folder, NULL, applied, 0, text, sizeof(text)) == 0;
}

static void stop(void)
{
    backend_close(&backend);
    uv_run(&loop, UV_RUN_DEFAULT);
}

/* The number of servers, or the negative error. */
static int look(raft_index applied)
{
    struct raft_configuration configuration;
    raft_index index;
    const int rv = backend_look(NULL, temp_folder, applied, &configuration, &index);
    if (rv != 0) {
        return -rv;
    }
    const int n = (int)configuration.n;
    raft_configuration_close(&configuration);
    return n;
}

static void configure(unsigned n_servers, int role_of_others)
{
    struct raft_configuration configuration;
    raft_configuration_init(&configuration);
    for (unsigned id = 1; id <= n_servers; id++) {
        snprintf(text, sizeof(text), "n%u:1", id);
        assert_int_equal(
            raft_configuration_add(&configuration, id, text, id == 1 ? RAFT_VOTER : role_of_others),
            0);
    }
    assert_int_equal(backend_configure(&backend, &configuration), 0);
    raft_configuration_close(&configuration);
}

static void appended(struct raft_io_append *request, int status)
{
    assert_int_equal(status, 0);
}

/* Entry 1 has one server, and entry 2 has three. */
static void log_make(int role_of_others)
{
    static char zeros[2048];
    const struct raft_entry entry = {
        .term = 1, .type = RAFT_COMMAND, .buf = {zeros, sizeof(zeros)}};
    struct raft_io_append request;
    assert_true(starts(0));
    assert_int_equal(backend_vote_store(&backend, 1, 1), 0);
    configure(1, role_of_others);
    configure(3, role_of_others);
    while (backend.last < LAST) {
        assert_int_equal(backend.io.append(&backend.io, &request, &entry, 1, appended), 0);
        backend_settle(&backend);
        if (backend.last == HALF) {
            WAIT_UNTIL((log_reap(backend.log, true), log_leave(backend.log, HALF) == HALF));
        }
    }
    stop();
}

IN_FOLDER(damage_that_the_state_covers_costs_nothing)
{
    log_make(RAFT_VOTER);
    for (enum harm kind = 0; kind < HARM_N; kind++) {
        for (raft_index index = 1; index <= LAST; index++) {
            const raft_index applied = index > 2 ? index : 2;
            entry_harm(index, kind);
            assert_true(starts(applied));
            assert_int_equal(backend.loaded.base.index, applied);
            assert_int_equal(backend.loaded.base.configuration.n, 3);
            assert_int_equal(backend.loaded.n, LAST - applied);
            assert_int_equal(log_first(backend.log), applied + 1);
            assert_int_equal(backend.lost.index, 0);
            stop();
            harm_undo();
        }
    }
}

IN_FOLDER(a_damaged_header_costs_nothing)
{
    log_make(RAFT_STANDBY);
    for (unsigned i = 0; i < 2 * HARM_N; i++) {
        harm(i % 2 == 0 ? FIRST : SECOND, 0, i / 2);
        assert_int_equal(look(0), 3);
        harm_undo();
    }
}

IN_FOLDER(the_only_voter_gives_up_entries_only_on_order)
{
    log_make(RAFT_STANDBY);
    for (enum harm kind = 0; kind < HARM_N; kind++) {
        for (raft_index index = 1; index <= LAST; index++) {
            entry_harm(index, kind);
            assert_int_equal(look(index - 1),
                             kind == HARM_BAD_SECTOR ? -RAFT_IOERR : -RAFT_CORRUPT);
            assert_int_equal(look(LAST), 3);
            assert_int_equal(look(BACKEND_ANY_STATE), 3);
            harm_undo();
        }
    }
    entry_harm(LAST, HARM_PAYLOAD);
    assert_true(starts(HALF) && backend.is_cut_alone);
    configure(1, RAFT_VOTER);
    stop();
    assert_int_equal(look(HALF), 1);
    harm_undo();
}

/* The leader of term 2 may have replaced the entries in the state alone. */
IN_FOLDER(entries_that_may_not_be_committed_are_not_skipped)
{
    log_make(RAFT_VOTER);
    assert_true(starts(0));
    assert_int_equal(backend_vote_store(&backend, 2, 0), 0);
    stop();
    entry_harm(3, HARM_PAYLOAD);
    assert_true(starts(LAST));
    assert_int_equal(backend.last, 2);
    assert_int_equal(backend.lost.index, LAST);
    stop();
    harm_undo();
}

IN_FOLDER(a_read_error_or_a_missing_file_cuts_nothing)
{
    static const char *const names[] = {SECOND, "vote"};
    log_make(RAFT_VOTER);
    for (raft_index index = 1; index <= LAST; index++) {
        entry_harm(index, HARM_BAD_SECTOR);
        assert_false(starts(index - 1));
        harm_undo();
    }
    for (size_t i = 0; i < 2; i++) {
        char away[TEMP_FOLDER_PATH_BYTES + 32];
        snprintf(away, sizeof(away), "%s", path_of("away"));
        assert_int_equal(rename(path_of(names[i]), away), 0);
        assert_int_equal(look(LAST), -RAFT_IOERR);
        assert_false(starts(LAST));
        assert_non_null(strstr(text, names[i]));
        assert_int_equal(rename(away, path_of(names[i])), 0);
    }
    harm("vote", 0, HARM_BAD_SECTOR);
    assert_true(starts(0));
    assert_true(backend.loaded.n == LAST && backend.lost.index == 0 && backend.vote == 1);
    stop();
    harm_undo();
}

/* Starts with the least proof that suffices, and returns it. A proof about other blocks is worth nothing. */
static enum log_proof proof_needed(raft_index applied)
{
    static struct log_bad_blocks bad;
    bad = (struct log_bad_blocks){.proof = LOG_PROOF_DEAD};
    while (backend_open_around(&bad, &backend, &loop, temp_folder, NULL, applied, 0, text,
                               sizeof(text)) != 0) {
        assert_true(bad.n == 1 && bad.proof++ < LOG_PROOF_DEAD);
        assert_true(log_bad_blocks_fail(&bad, temp_folder) && log_reads_elsewhere(temp_folder));
    }
    return bad.proof;
}

IN_FOLDER(a_proven_bad_sector_counts_as_damage)
{
    log_make(RAFT_VOTER);
    for (raft_index index = 1; index <= LAST; index++) {
        entry_harm(index, HARM_BAD_SECTOR);
        assert_int_equal(proof_needed(index - 1), LOG_PROOF_STUCK);
        assert_true(backend.last == index - 1 && backend.lost.index == LAST);
        stop();
        harm_undo();
    }
}

IN_FOLDER(a_bad_sector_in_a_prepared_file_costs_only_that_file)
{
    struct stat status;
    log_make(RAFT_STANDBY);
    harm(THIRD, 0, HARM_BAD_SECTOR);
    assert_int_equal(proof_needed(HALF), LOG_PROOF_STUCK);
    assert_true(backend.last == LAST && !backend.is_cut_alone && backend.term == 1);
    configure(1, RAFT_VOTER);
    WAIT_UNTIL((log_reap(backend.log, true), log_leave(backend.log, LAST + 1) != 0));
    stop();
    assert_true(fstat(harmed.fd, &status) == 0 && status.st_nlink == 0);
    harm_undo();
}

/* Leaves the log open. The last entry has no receipt, as after a power cut. */
static void end_hide(void)
{
    assert_int_equal(truncate(path_of("vote"), (off_t)LOG_DISK_COPIES * LOG_BLOCK_BYTES), 0);
    entry_harm(LAST, HARM_BAD_SECTOR);
    assert_int_equal(proof_needed(HALF), LOG_PROOF_DEAD);
    harm_undo();
}

IN_FOLDER(a_member_whose_end_is_hidden_elects_only_logs_of_a_later_term)
{
    log_make(RAFT_VOTER);
    end_hide();
    stop();
    assert_true(starts(HALF));
    assert_true(backend.lost.index == UINT64_MAX && backend.lost.term == 1 && backend.term == 2);
    stop();
}

IN_FOLDER(the_only_voter_drops_nothing_for_a_bad_sector)
{
    log_make(RAFT_STANDBY);
    entry_harm(LAST, HARM_BAD_SECTOR);
    assert_true(proof_needed(HALF) == LOG_PROOF_STUCK && backend.is_cut_alone);
    stop();
    harm_undo();
    end_hide();
    assert_true(backend.is_cut_alone);
    stop();
    assert_true(starts(HALF) && backend.last == LAST);
    configure(1, RAFT_VOTER); /* The only write of a new file */
    struct log_place place;
    assert_int_equal(log_locate(backend.log, LAST + 1, &place), 0);
    stop();
    assert_int_equal(truncate(path_of("vote"), (off_t)LOG_DISK_COPIES * LOG_BLOCK_BYTES), 0);
    char name[32];
    snprintf(name, sizeof(name), LOG_DISK_SEGMENT_NAME, (unsigned long long)place.segment);
    harm(name, 0, HARM_BAD_SECTOR);
    assert_true(proof_needed(HALF) == LOG_PROOF_DEAD && backend.is_cut_alone);
    stop();
    harm_undo();
}

IN_FOLDER(damage_does_not_make_a_log_look_older)
{
    log_make(RAFT_VOTER);
    entry_harm(LAST, HARM_ZEROS);
    assert_int_equal(log_files_last_index(temp_folder), LAST);
    harm_undo();
    assert_int_equal(truncate(path_of("vote"), (off_t)LOG_DISK_COPIES * LOG_BLOCK_BYTES), 0);
    for (raft_index block = 0; block <= LAST - HALF; block++) {
        harm(SECOND, block, block < LAST - HALF ? HARM_ZEROS : HARM_PAYLOAD);
        assert_int_equal(log_files_last_index(temp_folder), LAST);
        harm_undo();
    }
}

/* Only a state that ends at the receipt needs no order. */
static void second_file_give_up(const char *cause)
{
    assert_true(starts(LAST) && !backend.is_cut_alone && backend.last == LAST);
    stop();
    assert_true(starts(LAST + 1) && backend.is_cut_alone);
    stop();
    assert_true(starts(LAST - 1) && backend.is_cut_alone);
    assert_non_null(strstr(log_damage(backend.log)->text, cause));
    configure(1, RAFT_VOTER);
    stop();
    assert_int_equal(look(LAST - 1), 1);
}

IN_FOLDER(the_only_voter_goes_on_without_its_last_file)
{
    log_make(RAFT_STANDBY);
    assert_int_equal(unlink(path_of(SECOND)), 0);
    second_file_give_up(SECOND ": it is missing");
}

IN_FOLDER(the_only_voter_goes_on_with_nothing_but_an_empty_file)
{
    log_make(RAFT_STANDBY);
    assert_int_equal(unlink(path_of(FIRST)), 0);
    assert_int_equal(truncate(path_of(SECOND), 0), 0);
    assert_false(starts(0));
    assert_non_null(strstr(text, "it is empty. The state has no write"));
    second_file_give_up(SECOND ": it is empty");
}

IN_FOLDER(the_scrubber_gives_up_a_damaged_segment)
{
    const struct log_scrub_options options = {.interval_ms = 1};
    uint64_t now_ms = 0;
    log_make(RAFT_VOTER);
    for (raft_index block = 0; block <= HALF; block++) {
        assert_true(starts(LAST));
        harm(FIRST, block, HARM_PAYLOAD);
        WAIT_UNTIL(log_scrub(backend.log, &options, ++now_ms) == HALF);
        stop();
        harm_undo();
    }
}

IN_FOLDER(the_scrubber_gives_up_nothing_for_a_read_error)
{
    const struct log_scrub_options options = {.interval_ms = 1};
    uint64_t now_ms = 0, last_old = 0;
    log_make(RAFT_VOTER);
    assert_true(starts(LAST));
    entry_harm(LAST, HARM_PAYLOAD); /* It shows that the pass has got beyond the first segment */
    close(harmed.fd);
    entry_harm(1, HARM_BAD_SECTOR);
    WAIT_UNTIL(
        (log_reap(backend.log, true), last_old = log_scrub(backend.log, &options, ++now_ms)) != 0);
    assert_int_equal(last_old, LAST);
    stop();
    harm_undo();
}

IN_FOLDER(the_scrubber_reports_a_read_error_until_it_passes_or_lasts)
{
    const struct log_scrub_options options = {.interval_ms = 1};
    uint64_t now_ms = 0;
    log_make(RAFT_VOTER);
    assert_true(starts(LAST));
    entry_harm(1, HARM_BAD_SECTOR);
    const ino_t inode = harmed.unreadable;
    WAIT_UNTIL(log_scrub(backend.log, &options, ++now_ms) == 0 &&
               log_faults(backend.log).files == 1);
    harmed.unreadable = 0;
    WAIT_UNTIL(log_scrub(backend.log, &options, ++now_ms) == 0 &&
               log_faults(backend.log).files == 0);
    harmed.unreadable = inode;
    WAIT_UNTIL(log_scrub(backend.log, &options, now_ms += READ_FAILURES_LASTING_MS) == HALF);
    assert_int_equal(log_faults(backend.log).total, 2);
    stop();
    harm_undo();
}

int main(void)
{
    static const struct file_faults faults = {.before = read_refuse};
    file_faults_set(&faults);
    uv_loop_init(&loop);
    return test_run();
}
