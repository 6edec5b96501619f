/* Replaces libuv in simulated time. A program links this instead of the library.
 *
 * It offers the functions that a replica uses. It has no thread, clock or descriptor of its own. The
 * simulation decides when a loop turns, and sets its clock. The descriptors of inboxes are real,
 * and are polled without waiting. One thread.
 */
#ifndef TIERKV_TESTS_SIM_LOOP_H
#define TIERKV_TESTS_SIM_LOOP_H

#include <stddef.h>
#include <stdint.h>
#include <uv.h>

#define SIM_HANDLES_MAX 32
#define SIM_NEVER       UINT64_MAX

struct sim_handle {
    uv_handle_t *handle;
    bool active;
    bool closing;
    bool pending; /* For an async: it was sent */
    uint64_t due_ms;
    uint64_t repeat_ms;
    union {
        uv_timer_cb timer;
        uv_async_cb async;
        uv_poll_cb poll;
        uv_prepare_cb prepare;
        uv_check_cb check;
        uv_idle_cb idle;
    } run;
    uv_close_cb closed;
};

/* uv_loop_init() takes the loop of the current node. */
struct sim_loop {
    uint64_t (*now_ms)(void *context);
    /* Called in the middle of a turn, to deliver events of disk and network. With `wait` the loop
     * would wait for them, so that everything slow has to complete at once. */
    void (*poll)(void *context, bool wait);
    void *context;
    uv_loop_t *uv; /* NULL if not initialised */
    struct sim_handle handles[SIM_HANDLES_MAX];
    size_t n;
};

/* When the loop itself has something to do; SIM_NEVER if nothing. */
uint64_t sim_loop_due_ms(const struct sim_loop *loop);
/* Runs one turn in libuv's order: timers, prepare, asyncs and descriptors, check, closed
 * handles. */
void sim_loop_turn(struct sim_loop *loop);
/* Runs the asyncs that were sent, and nothing else of a turn. */
void sim_loop_asyncs_run(struct sim_loop *loop);

#endif
