/* Hosts for a test: network namespaces with one address each, connected by a bridge. A firewall on
 * the bridge can separate them.
 *
 * hosts_open() moves the whole test from the machine's network into a namespace of its own, which
 * contains the bridge. From there it reaches every host at all times, even separated ones. Nothing is
 * visible from outside, and neither are file systems that the test mounts. Everything disappears
 * with the last process in the namespace, however it ends, so that there is nothing to clean up.
 *
 * Needs root, iproute2 and nftables. Main thread only.
 */
#ifndef TIERKV_TESTS_HOSTS_H
#define TIERKV_TESTS_HOSTS_H

#include <stddef.h>

#define HOSTS_MAX    8
#define HOSTS_BRIDGE "bridge0"

/* Call this once in a program, before it starts a thread. Returns false if the machine does not
 * allow it, and prints the reason on standard error. Skip tests that need hosts then. */
bool hosts_open(size_t n);
/* Returns 0 without hosts_open(). */
size_t hosts_count(void);

/* The address of a host, without a port. Static. */
const char *hosts_address(size_t host);

/* The name of its network namespace. Static. */
const char *hosts_name(size_t host);

/* The number of the interface by which the bridge reaches the host. */
int hosts_interface(size_t host);

/* The words to put before a command, so that it runs on the host. NULL ends them. Static. The
 * started process becomes the command. */
const char *const *hosts_prefix(size_t host);

/* Threads and processes that start between these two calls run on the host: they reach only what it
 * reaches. The caller itself is back after hosts_leave(). Start and separate nothing else in between. */
void hosts_enter(size_t host);
void hosts_leave(void);

/* Blocks everything from one host to the other, even on existing connections. The other direction
 * needs its own call. */
void hosts_cut(size_t from, size_t to);
/* Blocks both directions between two hosts. */
void hosts_part(size_t one, size_t other);
/* Blocks what this host sends to all others, or what it hears of them, or both. */
#define HOSTS_SENDS 1u
#define HOSTS_HEARS 2u
void hosts_isolate(size_t host, unsigned directions);
/* Removes all blocks. */
void hosts_heal(void);

/* Mounts a new, empty ext4 file system of `bytes` on an existing folder. The file `image` contains
 * it. Returns false if the machine offers no loop devices. hosts_unmount() or the end of the test
 * removes it. */
bool hosts_mount_small(const char *folder, const char *image, size_t bytes);
/* Mounts the file system of an image again, with what it has. */
bool hosts_mount_again(const char *folder, const char *image);
/* Unmounts it for the test. A node keeps its open files until it ends. */
void hosts_unmount(const char *folder);

#endif
