/* without_io_uring PROGRAM [ARGUMENT]...: runs a program that the kernel refuses io_uring, as
 * Docker, containerd and Kubernetes have it. */
#include "lib/system_calls.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

int main(int argc, char **argv)
{
    if (argc < 2) {
        fprintf(stderr, "usage: without_io_uring PROGRAM [ARGUMENT]...\n");
        return 2;
    }
    system_calls_refuse_io_uring();
    setenv("TIERKV_TESTS_WITHOUT_IO_URING", "1", 1);
    execv(argv[1], argv + 1);
    perror(argv[1]);
    return 2;
}
