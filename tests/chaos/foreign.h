/* An operator's files in the nodes' data-dir and cold-dir. Many have names that are numbers, or that
 * look almost like those of a node. They must stay, byte for byte, as long as their disk does.
 *
 * The disks must be healthy. Main thread only. */
#ifndef TIERKV_TESTS_DISTURBANCE_FOREIGN_H
#define TIERKV_TESTS_DISTURBANCE_FOREIGN_H

#include "chaos/disks.h"

/* Until this call no file is planted. */
void foreign_begin(void);
/* Puts those files on the node's disks that they lack yet, and makes them durable. Also before the
 * node's first start: then only in the two directories themselves. */
void foreign_plant(size_t node);
/* Reports the files of all disks that are gone or have changed. */
void foreign_judge(void);

#endif
