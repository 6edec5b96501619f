/* The warm tier on btrfs. Needs mkfs.btrfs and the right to mount. The engine has no threads. */
#include "unit/tiers/engine_fixture.h"

#include "base/file.h"
#include "tiers/defragment.h"
#include "warm/private.h"

#include <errno.h>
#include <sched.h>
#include <sys/mount.h>

#define MIB         (UINT64_C(1) << 20)
#define KEYS        400
#define VALUE_BYTES 40000

/* Runs a script in the fixture's folder. Returns whether it has succeeded. */
static bool script_run(const struct fixture *f, const char *script)
{
    char command[TEMP_FOLDER_PATH_BYTES + 256];
    snprintf(command, sizeof(command), "cd '%s' && { %s; } >/dev/null 2>&1", f->folder, script);
    return system(command) == 0; /* NOLINT(bugprone-command-processor): our own scripts */
}

static int set_up(void **state)
{
    struct fixture *f = *state = fixture_new();
    f->options.now_ms = fixture_clock;
    f->options.hot_bytes = 64 * MIB;
    f->options.warm_bytes = 100 * MIB;
    f->options.scrub_interval_ms = 0;
    return 0;
}

static int tear_down(void **state)
{
    struct fixture *f = *state;
    file_faults_set(NULL);
    (void)umount2(f->warm_dir, MNT_DETACH);
    return fixture_tear_down(state);
}

/* Fills a store on btrfs, and deletes every other key. Without --mixed, the free space of so small a
 * disk would jump whenever btrfs sets some aside for its metadata. */
static void store_thin_out(struct fixture *f)
{
    if (unshare(CLONE_NEWNS) != 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0 ||
        !script_run(f, "mkdir warm && truncate -s 96M image && mkfs.btrfs --mixed image && "
                       "mount -o loop image warm")) {
        skip();
    }
    fixture_model(f, KEYS);
    fixture_open(f, false);
    model_put_range(f->tiers, f->model, 0, KEYS, VALUE_BYTES);
    assert_int_equal(tiers_flush(f->tiers), 0);
    for (size_t i = 0; i < KEYS; i += 2) {
        model_delete_group(f->tiers, f->model, i);
    }
    assert_int_equal(tiers_flush(f->tiers), 0);
}

static uint64_t free_bytes(struct fixture *f)
{
    assert_true(script_run(f, "sync -f warm"));
    return warm_disk_free_bytes(f->tiers->warm);
}

static int defragment(struct fixture *f)
{
    const uint64_t ticket = tiers_defragment(f->tiers);
    for (unsigned i = 0; tiers_defragment_status(f->tiers, ticket) == TIERS_PENDING; i++) {
        assert_true(i < 100);
        f->clock_ms += 1000;
        fixture_settle(f);
    }
    return tiers_defragment_status(f->tiers, ticket);
}

static void other_file_leave(struct fixture *f, uint64_t left_bytes)
{
    char script[64];
    snprintf(script, sizeof(script), "fallocate -l %llu warm/other",
             (unsigned long long)(free_bytes(f) - left_bytes));
    assert_true(script_run(f, script));
}

TEST_WITH(deletes_free_space, set_up, tear_down)
{
    struct fixture *f = *test_state;
    store_thin_out(f);
    const uint64_t before = free_bytes(f);
    assert_int_equal(defragment(f), 0);
    assert_in_range(warm_disk_free_bytes(f->tiers->warm), before + KEYS * VALUE_BYTES / 3,
                    UINT64_MAX);
    fixture_reopen(f, false);
    model_expect_all(f->model, f->tiers);
}

TEST_WITH(pages_that_a_snapshot_shares_are_not_doubled, set_up, tear_down)
{
    struct fixture *f = *test_state;
    store_thin_out(f);
    assert_true(script_run(f, "cp --reflink=always warm/data.mdb warm/snapshot"));
    const uint64_t before = free_bytes(f);
    assert_int_equal(defragment(f), 0);
    assert_in_range(free_bytes(f), before - MIB, UINT64_MAX);
}

TEST_WITH(without_room_the_round_says_so_and_a_later_one_frees_the_space, set_up, tear_down)
{
    struct fixture *f = *test_state;
    store_thin_out(f);
    const uint64_t before = free_bytes(f);
    other_file_leave(f, 16 * MIB);
    assert_int_equal(defragment(f), TIERS_NO_SPACE);
    assert_true(script_run(f, "rm warm/other && sync -f warm"));
    assert_int_equal(defragment(f), 0);
    assert_in_range(free_bytes(f), before + KEYS * VALUE_BYTES / 3, UINT64_MAX);
}

static unsigned n_failed;

static int direct_reads_fail(void *context, const struct file_op *op)
{
    struct warm *warm = context;
    if (op->kind != FILE_READ || op->fd != atomic_load(&warm->direct_fd)) {
        return 0;
    }
    n_failed++;
    return EIO;
}

TEST_WITH(pages_that_cannot_be_read_are_not_overwritten, set_up, tear_down)
{
    struct fixture *f = *test_state;
    store_thin_out(f);
    const struct file_faults faults = {.context = f->tiers->warm, .before = direct_reads_fail};
    file_faults_set(&faults);
    assert_int_equal(defragment(f), 0);
    file_faults_set(NULL);
    assert_true(n_failed > 0);
    fixture_reopen(f, false);
    model_expect_all(f->model, f->tiers);
}

TEST_WITH(opening_on_a_full_disk_gives_a_message, set_up, tear_down)
{
    struct fixture *f = *test_state;
    store_thin_out(f);
    other_file_leave(f, 4 * MIB);
    fixture_close(f);
    assert_true(script_run(f, "for size in 1M 4k; do "
                              "dd if=/dev/zero of=warm/$size bs=$size; sync -f warm; done"));
    assert_int_equal(engine_open(&f->options, false, &f->tiers, f->text, sizeof(f->text)),
                     TIERS_NO_SPACE);
    assert_non_null(strstr(f->text, strerror(ENOSPC)));
    assert_true(script_run(f, "rm warm/other && sync -f warm"));
    fixture_open(f, false);
    model_expect_all(f->model, f->tiers);
}
