/* The threads on both sides of a state transfer: see transfer.h. */
#include "replica/transfer/transfer.h"

#include <pthread.h>
#include <sys/resource.h>
#include <unistd.h>

#define NICE_MORE 10

void transfer_thread_begin(void)
{
    id_t thread = (id_t)gettid();
    pthread_setname_np(pthread_self(), "transfer");
    /* On Linux this changes only the calling thread. If it is refused, the priority stays the
     * same. */
    (void)setpriority(PRIO_PROCESS, thread, getpriority(PRIO_PROCESS, thread) + NICE_MORE);
}
