/* See hosts.h. ip(8) makes namespaces and links, and nft(8) separates them, with the same commands
 * that a person would type. */
#include "lib/hosts.h"

#include "lib/process.h"
#include "lib/test.h"

#include <fcntl.h>
#include <net/if.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#define COMMAND_MS_MAX 60000
#define NETWORK        "10.77.0." /* Not visible from outside */

static size_t n_hosts;
static int own_network = -1; /* The test's namespace, which contains the bridge */
static char addresses[HOSTS_MAX][32], names[HOSTS_MAX][32];

/* Runs a line of shell. Its messages go to standard error. Adds the folders of administrators'
 * programs to the path. */
static bool __attribute__((format(printf, 1, 2))) run(const char *format, ...)
{
    char line[1024];
    struct process_result result;
    va_list arguments;

    va_start(arguments, format);
    int length = vsnprintf(line, sizeof(line), format, arguments);
    va_end(arguments);
    assert_in_range(length, 1, sizeof(line) - 1);
    process_run((const char *const[]){"/usr/bin/env", "PATH=/usr/sbin:/usr/bin:/sbin:/bin", "sh",
                                      "-ec", line, NULL},
                NULL, 0, COMMAND_MS_MAX, &result);
    bool good = result.status == 0;
    if (!good) {
        fprintf(stderr, "hosts: %s: status %d: %s%s\n", line, result.status, result.errors,
                result.output);
    }
    process_result_free(&result);
    return good;
}

/* Leaves the machine's namespaces. The names of the test's own namespaces are in /run, so that it
 * gets a /run of its own, too. Ports of closed connections may be used again at once, because
 * clients open a new connection for each request. The cuts act where frames leave the bridge, and so
 * also on frames that a test has delayed. */
static bool leave(void)
{
    if (unshare(CLONE_NEWNET | CLONE_NEWNS) != 0 ||
        mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0 ||
        mount("tmpfs", "/run", "tmpfs", 0, "mode=755,size=1m") != 0) {
        perror("hosts: namespaces of our own are not to be had");
        return false;
    }
    return run("echo 1 >/proc/sys/net/ipv4/tcp_tw_reuse;"
               "ip link set lo up; ip link add " HOSTS_BRIDGE " type bridge;"
               "ip address add " NETWORK "254/24 dev " HOSTS_BRIDGE "; ip link set " HOSTS_BRIDGE
               " up;"
               "nft 'add table bridge cuts;"
               " add set bridge cuts pairs { type ipv4_addr . ipv4_addr; };"
               " add chain bridge cuts out { type filter hook postrouting priority 0; };"
               " add rule bridge cuts out ip saddr . ip daddr @pairs drop'");
}

static bool add_host(size_t host)
{
    const char *name = names[host];

    snprintf(names[host], sizeof(names[host]), "host%zu", host);
    snprintf(addresses[host], sizeof(addresses[host]), NETWORK "%zu", host + 1);
    return run("ip netns add %s; ip link add %s type veth peer name eth0 netns %s;"
               "ip link set %s master " HOSTS_BRIDGE " up; ip -n %s address add %s/24 dev eth0;"
               "ip -n %s link set lo up; ip -n %s link set eth0 up",
               name, name, name, name, name, addresses[host], name, name);
}

bool hosts_open(size_t n)
{
    assert_in_range(n, 1, HOSTS_MAX);
    assert_int_equal(n_hosts, 0);
    if (!run("command -v ip nft") || !leave()) {
        return false;
    }
    for (size_t host = 0; host < n; host++) {
        if (!add_host(host)) {
            return false;
        }
    }
    own_network = open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC);
    n_hosts = own_network >= 0 ? n : 0;
    return n_hosts > 0;
}

size_t hosts_count(void)
{
    return n_hosts;
}

const char *hosts_address(size_t host)
{
    assert_true(host < n_hosts);
    return addresses[host];
}

const char *hosts_name(size_t host)
{
    assert_true(host < n_hosts);
    return names[host];
}

int hosts_interface(size_t host)
{
    assert_true(host < n_hosts);
    return (int)if_nametoindex(names[host]);
}

const char *const *hosts_prefix(size_t host)
{
    static const char *prefix[] = {"/bin/ip", "netns", "exec", NULL, NULL};

    assert_true(host < n_hosts);
    prefix[3] = names[host];
    return prefix;
}

void hosts_enter(size_t host)
{
    char path[64];

    assert_true(host < n_hosts);
    snprintf(path, sizeof(path), "/run/netns/%s", names[host]);
    int network = open(path, O_RDONLY | O_CLOEXEC);
    assert_true(network >= 0);
    assert_int_equal(setns(network, CLONE_NEWNET), 0);
    close(network);
}

void hosts_leave(void)
{
    assert_int_equal(setns(own_network, CLONE_NEWNET), 0);
}

void hosts_cut(size_t from, size_t to)
{
    assert_true(run("nft add element bridge cuts pairs '{ %s . %s }'", hosts_address(from),
                    hosts_address(to)));
}

void hosts_part(size_t one, size_t other)
{
    hosts_cut(one, other);
    hosts_cut(other, one);
}

void hosts_isolate(size_t host, unsigned directions)
{
    for (size_t other = 0; other < n_hosts; other++) {
        if (other != host && (directions & HOSTS_SENDS) != 0) {
            hosts_cut(host, other);
        }
        if (other != host && (directions & HOSTS_HEARS) != 0) {
            hosts_cut(other, host);
        }
    }
}

void hosts_heal(void)
{
    assert_true(run("nft flush set bridge cuts pairs"));
}

bool hosts_mount_small(const char *folder, const char *image, size_t bytes)
{
    return run("truncate -s %zu '%s'; mkfs.ext4 -q -m 0 '%s'", bytes, image, image) &&
           hosts_mount_again(folder, image);
}

bool hosts_mount_again(const char *folder, const char *image)
{
    return run("mount -t ext4 -o loop '%s' '%s'", image, folder);
}

void hosts_unmount(const char *folder)
{
    assert_int_equal(umount2(folder, MNT_DETACH), 0);
}
