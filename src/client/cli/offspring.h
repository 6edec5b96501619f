/* Finds the descendants of this process in /proc, whatever their group or session. */
#ifndef TIERKV_CLIENT_CLI_OFFSPRING_H
#define TIERKV_CLIENT_CLI_OFFSPRING_H

#include <stddef.h>
#include <sys/types.h>

/* Sends the signal to all of them but those of one process group (0: none). Returns how many it has found, with
 * the zombies. It may miss a process whose ancestor is born or dies meanwhile. Without /proc it finds none. */
size_t offspring_signal(int number, pid_t spared_group);

#endif
