/* What the guard does not count as a hang. A false alarm ends this program, and so fails the test.
 * integration/tiers/hanging_policy_test has the real hangs. */
#include "core/storage/policy_guard.h"

#include "base/thread.h"
#include "lib/test.h"
#include "lib/wait.h"

#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define LONGER_THAN_A_HANG_MS 2500
#define QUICK_CALL_US         250
#define RANK                  7

/* A key's `count` tells the policy what to do. */
enum { COMPUTES, STALLS_WITH_LOCK, TAKES_LOCK };

static const struct tiers_rule *guarded;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static atomic_bool is_locked;

/* During vfork, the calling thread stands still, as it would for a disk or in a debugger. */
static void stall(void)
{
    const pid_t child = vfork();
    if (child == 0) {
        usleep(LONGER_THAN_A_HANG_MS * 1000);
        _exit(0);
    }
    waitpid(child, NULL, 0);
}

static uint64_t computed_us(void)
{
    struct timespec time;

    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
    return (uint64_t)time.tv_sec * 1000000 + (uint64_t)time.tv_nsec / 1000;
}

static unsigned rank(const struct tiers_key_use *use)
{
    if (use->count == COMPUTES) {
        const uint64_t end_us = computed_us() + QUICK_CALL_US;
        while (computed_us() < end_us) {
        }
        return RANK;
    }
    pthread_mutex_lock(&lock);
    is_locked = true;
    if (use->count == STALLS_WITH_LOCK) {
        stall();
    }
    pthread_mutex_unlock(&lock);
    return RANK;
}

static int guard_start(void **state)
{
    guarded = policy_guard_start(&(struct tiers_rule){.name = "mine", .rank = rank}, "mine.so");
    return guarded != NULL ? 0 : -1;
}

static int guard_stop(void **state)
{
    policy_guard_stop();
    return 0;
}

TEST_GROUP(guard_start, guard_stop)

TEST(a_long_row_of_quick_calls_is_no_hang)
{
    for (unsigned i = 0; i < LONGER_THAN_A_HANG_MS * 1000 / QUICK_CALL_US; i++) {
        assert_int_equal(guarded->rank(&(struct tiers_key_use){.count = COMPUTES}), RANK);
    }
}

static void holder_run(void *context)
{
    guarded->rank(&(struct tiers_key_use){.count = STALLS_WITH_LOCK});
}

TEST(a_wait_for_the_lock_of_a_stalled_thread_is_no_hang)
{
    struct thread holder = {0};

    assert_int_equal(thread_start(&holder, "holder", holder_run, NULL), 0);
    WAIT_UNTIL(is_locked);
    assert_int_equal(guarded->rank(&(struct tiers_key_use){.count = TAKES_LOCK}), RANK);
    thread_join(&holder);
}
