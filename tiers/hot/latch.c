/* The slow path of the lock in latch.h: spins and then sleeps on a futex while another thread holds
 * the latch. Any thread. */
#include "hot/latch.h"

#include <linux/futex.h>
#include <sys/syscall.h>
#include <unistd.h>

/* How often a waiting thread polls the latch before it sleeps. This takes several times as long as
 * a usual critical section. */
#define LOOKS_MAX 100

static void pause_briefly(void)
{
#if defined(__x86_64__) || defined(__i386__)
    __builtin_ia32_pause();
#elif defined(__aarch64__)
    __asm__ volatile("yield");
#endif
}

/* Spins until the latch is free, but not for longer than going to sleep would take. */
static void latch_spin(const struct latch *latch)
{
    for (unsigned i = 0; i < LOOKS_MAX; i++) {
        if (atomic_load_explicit(&latch->state, memory_order_relaxed) == LATCH_FREE) {
            return;
        }
        pause_briefly();
    }
}

/* Takes a contended latch: spins briefly, and then sleeps until it is free.
 *
 * A thread that has slept sets the state to LATCH_AWAITED, because other threads may still sleep,
 * and the next release must wake one of them. The futex wait may end spuriously, or not begin
 * because the state has changed. So the loop always checks the state again.
 */
void latch_wait(struct latch *latch)
{
    uint32_t expected = LATCH_FREE;
    latch_spin(latch);
    if (atomic_compare_exchange_strong_explicit(&latch->state, &expected, LATCH_TAKEN,
                                                memory_order_acquire, memory_order_relaxed)) {
        return;
    }
    while (atomic_exchange_explicit(&latch->state, LATCH_AWAITED, memory_order_acquire) !=
           LATCH_FREE) {
        (void)syscall(SYS_futex, &latch->state, FUTEX_WAIT_PRIVATE, LATCH_AWAITED, NULL, NULL, 0);
    }
}

void latch_wake(struct latch *latch)
{
    (void)syscall(SYS_futex, &latch->state, FUTEX_WAKE_PRIVATE, 1, NULL, NULL, 0);
}
