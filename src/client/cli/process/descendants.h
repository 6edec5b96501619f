/* Finds the descendants of this process in /proc, whatever their group or session. */
#ifndef TIERKV_CLIENT_CLI_PROCESS_DESCENDANTS_H
#define TIERKV_CLIENT_CLI_PROCESS_DESCENDANTS_H

#include <stddef.h>
#include <sys/types.h>

/* Sends the signal `number` to all descendants, except those in the process group `spared_group` (0
 * spares none). Returns how many it has signalled, including zombies. It may miss a process whose
 * ancestor starts or ends during the search. Without /proc it finds none. */
size_t descendants_signal(int number, pid_t spared_group);

#endif
