/* A real etcd of one member on loopback, in a temporary folder. */
#ifndef TIERKV_TESTS_ETCD_H
#define TIERKV_TESTS_ETCD_H

#include "lib/temp_folder.h"

#include <sys/types.h>

struct etcd {
    pid_t pid;
    char address[32];
    char peer[32];
    char folder[TEMP_FOLDER_PATH_BYTES];
};

/* Makes the folder and starts the server. False: it is not installed, as the test then tells. */
bool etcd_start(struct etcd *etcd);
/* Ends the server, which keeps its data and its address. */
void etcd_end(struct etcd *etcd);
void etcd_again(struct etcd *etcd);
/* Ends it for good, if it runs. */
void etcd_remove(struct etcd *etcd);

#endif
