/* Watches a leader that must keep its term. Main thread only, and one at a time.
 *
 * On a busy machine a timeout may end the term. But a majority has heard the leader after each write that it
 * commits was sent. So no timeout explains an election that comes sooner after that. */
#ifndef TIERKV_TESTS_CHAOS_TENURE_H
#define TIERKV_TESTS_CHAOS_TENURE_H

#include <stddef.h>
#include <stdint.h>

/* `fault`: for the report. Borrowed. */
void tenure_begin(size_t leader, const char *fault);
/* Writes through the leader for this time, at least once. An election that no timeout explains is a finding. */
void tenure_watch(uint64_t duration_ms);
/* Whether there is a verdict. False: the term has ended, perhaps by a timeout. */
bool tenure_judge(void);

#endif
