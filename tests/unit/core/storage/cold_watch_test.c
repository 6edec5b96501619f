/* When the watch calls a disk bad. The functions here take the place of the engine. */
#include "core/storage/cold_watch.h"

#include "lib/test.h"
#include "lib/wait.h"
#include "tiers/backlog.h"
#include "tiers/cold_disk.h"

#include <stdatomic.h>

#define TIMEOUT_MS 160
#define LOOKS      16 /* In one timeout */

static struct disk {
    atomic_bool holds;       /* A check does not end */
    atomic_bool reads;       /* Others' reads complete */
    atomic_bool writes_wait; /* The applier is stopped */
    atomic_bool pauses;      /* The next look takes long, as if the process were stopped */
    atomic_bool fails_once;
    atomic_bool in_check, suspended;
    atomic_uint checks, looks; /* The latter during a held check */
    atomic_uint looks_at_alarm;
    atomic_int state;
    atomic_uint changes;
} disk;

void tiers_cold_watch(struct tiers *tiers)
{
}

int tiers_cold_check(struct tiers *tiers, bool writes, char *error_text, size_t error_text_size)
{
    while (disk.holds) {
        disk.in_check = true;
        usleep(1000);
    }
    *error_text = '\0';
    disk.checks++;
    return atomic_exchange(&disk.fails_once, false) ? TIERS_IO : 0;
}

void tiers_cold_progress(const struct tiers *tiers, uint64_t *ret_reads, uint64_t *ret_writes)
{
    while (disk.holds && !disk.in_check) {
        usleep(1000);
    }
    if (atomic_exchange(&disk.pauses, false)) {
        usleep(3000 * TIMEOUT_MS);
    }
    disk.looks += disk.in_check;
    *ret_reads += disk.reads;
    *ret_writes = 0;
}

void tiers_cold_suspend(struct tiers *tiers, bool suspended)
{
    disk.suspended = suspended;
}

bool tiers_apply_ready(struct tiers *tiers)
{
    return !disk.writes_wait;
}

void tiers_backlog(const struct tiers *tiers, struct tiers_backlog *ret_backlog)
{
    *ret_backlog = (struct tiers_backlog){.bytes_max = 1u << 20};
}

static void changed(void *context, const struct replica_cold_disk *cold)
{
    disk.looks_at_alarm = disk.looks;
    disk.changes++;
    disk.state = (int)cold->state;
}

static struct cold_watch *watch_start(uint64_t timeout_ms)
{
    struct cold_watch *watch = cold_watch_start(&(struct cold_watch_options){
        .directory = "cold", .warm_path = ".", .timeout_ms = timeout_ms, .changed = changed});
    assert_non_null(watch);
    return watch;
}

/* The number of looks after which a check that does not end raises the alarm. */
static unsigned looks_until_alarm(void)
{
    disk.holds = true;
    struct cold_watch *watch = watch_start(TIMEOUT_MS);
    WAIT_UNTIL(disk.state == REPLICA_COLD_HANGS);
    unsigned looks = disk.looks_at_alarm;
    assert_true(disk.suspended);
    disk.holds = false;
    WAIT_UNTIL(disk.state == REPLICA_COLD_WORKS && !disk.suspended);
    cold_watch_stop(watch);
    return looks;
}

static int set_up(void **state)
{
    disk = (struct disk){0};
    return 0;
}

TEST_WITH(a_pause_of_the_process_does_not_count_as_a_wait, set_up, NULL)
{
    disk.pauses = true;
    assert_int_equal(looks_until_alarm(), LOOKS + 1);
}

TEST_WITH(a_disk_that_answers_others_gets_more_time, set_up, NULL)
{
    disk.reads = true;
    assert_int_equal(looks_until_alarm(), 2 * LOOKS + 1);
}

TEST_WITH(reads_excuse_no_disk_that_holds_writes_up, set_up, NULL)
{
    disk.reads = disk.writes_wait = true;
    assert_int_equal(looks_until_alarm(), LOOKS + 1);
}

TEST_WITH(one_failed_check_raises_no_alarm, set_up, NULL)
{
    disk.fails_once = true;
    struct cold_watch *watch = watch_start(1000);
    WAIT_UNTIL(disk.checks >= 3);
    cold_watch_stop(watch);
    assert_int_equal(disk.changes, 0);
}
