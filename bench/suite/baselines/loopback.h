/* A TCP connection of a program with itself, for baselines that measure what the kernel allows. */
#ifndef TIERKV_BENCH_SUITE_BASELINES_LOOPBACK_H
#define TIERKV_BENCH_SUITE_BASELINES_LOOPBACK_H

/* Opens both ends of the connection. Returns 0, or -1 with errno. */
int loopback_pair(int ret_fds[2]);

#endif
