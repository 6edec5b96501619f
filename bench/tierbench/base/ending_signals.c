/* Defers termination signals, so that a command can report its results first. The handler may run
 * on any thread, and on two threads at once. */
#include "tierbench/base/ending_signals.h"

#include "tierbench/base/clock.h"

#include <signal.h>
#include <stdatomic.h>
#include <stddef.h>

static atomic_int noted;
static _Atomic uint64_t noted_ns;

static void end_by(int number)
{
    signal(number, SIG_DFL);
    raise(number);
}

static void note_signal(int number)
{
    uint64_t first_ns = 0, now_ns = clock_now_ns();

    if (atomic_compare_exchange_strong(&noted_ns, &first_ns, now_ns)) {
        /* Ignore SIGPIPE, because Ctrl-C also ends a program that reads our output from a pipe. */
        signal(SIGPIPE, SIG_IGN);
        atomic_store(&noted, number);
    } else if (now_ns >= first_ns + NS_PER_SECOND) {
        end_by(number);
    }
}

void ending_defer(void)
{
    static const int numbers[] = {SIGHUP, SIGINT, SIGTERM};
    struct sigaction action = {.sa_handler = note_signal, .sa_flags = SA_RESTART}, before;

    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++) {
        if (sigaction(numbers[i], NULL, &before) == 0 && before.sa_handler != SIG_IGN) {
            sigaction(numbers[i], &action, NULL);
        }
    }
}

int ending_signal(void)
{
    return atomic_load(&noted);
}

void ending_raise(void)
{
    if (ending_signal() != 0) {
        end_by(ending_signal());
    }
}
