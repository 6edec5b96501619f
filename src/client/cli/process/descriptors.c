/* Sets close-on-exec on the file descriptors that tierkv has opened itself.
 *
 * The kernel hands out the lowest free number. So tierkv's own descriptors are among the first
 * numbers that were free at its start. This method needs neither /proc nor a recent kernel.
 */
#include "client/cli/process/descriptors.h"

#include <fcntl.h>
#include <stddef.h>

/* Upper bound for the descriptors that tierkv opens. The worst case is `tierkv exec` with 16
 * prefixes: 17 clients, each with fewer than 16 descriptors. */
#define OWN_MAX 512

static int own[OWN_MAX];
static size_t n_own;

void descriptors_note(void)
{
    for (int fd = 0; n_own < OWN_MAX; fd++) {
        if (fcntl(fd, F_GETFD) < 0) {
            own[n_own++] = fd;
        }
    }
}

void descriptors_seal(void)
{
    for (size_t i = 0; i < n_own; i++) {
        (void)fcntl(own[i], F_SETFD, FD_CLOEXEC);
    }
}
