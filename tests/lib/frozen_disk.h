/* A file system of the test's own that takes no writes for a while: whoever tries one hangs.
 *
 * Whatever becomes of the test, its disk goes on: a process that waits for one cannot even be killed. So a
 * process of its own freezes the disk, and thaws it when a pipe closes. One disk at a time. Needs root. */
#ifndef TIERKV_TESTS_FROZEN_DISK_H
#define TIERKV_TESTS_FROZEN_DISK_H

void disk_freeze(const char *folder);
/* Does nothing if no disk is frozen. */
void disk_thaw(void);

#endif
