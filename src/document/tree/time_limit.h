/* Limits the processor time that one thread spends on one check or compilation. Waiting for a
 * processor or a disk does not count, so a busy machine exceeds no limit.
 *
 * Once the time is over, the parsers and the validator give up. Their result then
 * means nothing, so the caller must discard it if time_limit_end() returns false.
 *
 * The result depends on the machine. Never use a limit while applying an entry of the log.
 * All functions act on the calling thread. The process must leave SIGURG to this module.
 */
#ifndef TIERKV_DOCUMENT_TREE_TIME_LIMIT_H
#define TIERKV_DOCUMENT_TREE_TIME_LIMIT_H

#include <stdatomic.h>
#include <stdint.h>

/* The limits for checking one value against one rule, and for compiling a stored schema. */
#define TIME_LIMIT_CHECK_MS   1000
#define TIME_LIMIT_COMPILE_MS 4000
/* The cause of a refusal after TIME_LIMIT_CHECK_MS. */
#define TIME_LIMIT_CHECK_TEXT                                                                      \
    "checking the value takes more than 1 s of processor time; simplify the schema's patterns, "   \
    "or shorten the value"

/* Starts the thread's timer. Once *stopping is true, every limit ends early; `stopping` may be NULL.
 * Returns false with errno if the system has no timer left. No limit is enforced then. */
bool time_limit_open(const atomic_bool *stopping);
void time_limit_close(void);

/* Begins a limit, which is enforced up to 10 ms late. Makes no system call. Limits do not nest. */
void time_limit_begin(uint32_t ms);
/* Ends the limit. Returns false if its time was over. */
bool time_limit_end(void);
/* Returns the processor time that the thread has used since time_limit_open(), in steps of 10 ms.
 */
uint64_t time_limit_used_ms(void);

/* Private to time_limit_is_over(). */
extern thread_local atomic_bool time_limit_has_expired;

static inline bool time_limit_is_over(void)
{
    return atomic_load_explicit(&time_limit_has_expired, memory_order_relaxed);
}

/* Call this before work that cannot poll time_limit_is_over(), with the longest time that it may
 * take. Returns true if that time is left, or if no limit has begun. Otherwise the time is over at
 * once, and the work must not begin. */
bool time_limit_admit(uint64_t ms);

#endif
