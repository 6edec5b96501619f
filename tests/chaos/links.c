/* See links.h. tc(8) shapes what the bridge gives to a host, and nft(8) drops packets on the bridge.
 * The kernel needs no netem. */
#include "chaos/links.h"

#include "chaos/client.h"
#include "lib/hosts.h"
#include "lib/process.h"
#include "lib/test.h"

#include <net/if.h>
#include <stdlib.h>
#include <string.h>

#define COMMAND_MS_MAX 60000

/* Runs a line of shell. Returns its output, which the caller frees; NULL: it has failed. */
__attribute__((format(printf, 1, 2))) static char *run(const char *format, ...)
{
    char line[1024];
    va_list arguments;

    va_start(arguments, format);
    assert_in_range(vsnprintf(line, sizeof(line), format, arguments), 1, sizeof(line) - 1);
    va_end(arguments);
    struct process_result result =
        process_run_list(COMMAND_MS_MAX, "/usr/bin/env", "PATH=/usr/sbin:/usr/bin:/sbin:/bin", "sh",
                         "-ec", line, NULL);
    char *output = result.status == 0 ? strdup(result.output) : NULL;
    fputs(result.errors, stderr);
    process_result_free(&result);
    return output;
}

static void expect_done(char *output)
{
    assert_non_null(output);
    free(output);
}

static const char *device_of(size_t host)
{
    static char name[IF_NAMESIZE];

    assert_non_null(if_indextoname((unsigned)hosts_interface(host), name));
    return name;
}

/* The class 1:2 has the port for peers, and 1:3 the rest. Both borrow from 1:1. The hosts are the first
 * addresses of their network, and the clients' address is the last. */
bool links_narrow(size_t host, unsigned mbit_per_s)
{
    char *output = run(
        "on='dev %s' all='ceil %umbit burst 64k cburst 64k quantum 1514'; from='match ip src "
        "%s/28';"
        "tc qdisc add $on root handle 1: htb;"
        "tc class add $on parent 1: classid 1:1 htb rate %umbit $all;"
        "for class in 1:2 1:3; do tc class add $on parent 1:1 classid $class htb rate 8kbit $all;"
        " tc qdisc add $on parent $class bfifo limit 150000; done;"
        "tc filter add $on parent 1: protocol ip prio 1 u32 $from match ip dport %d 0xffff flowid "
        "1:2;"
        "tc filter add $on parent 1: protocol ip prio 2 u32 $from flowid 1:3",
        device_of(host), mbit_per_s, hosts_address(host), mbit_per_s, PEER_PORT);
    const bool is_done = output != NULL;

    free(output);
    return is_done;
}

uint64_t links_carried(size_t host)
{
    char *output = run("tc -s class show dev %s classid 1:2", device_of(host));

    assert_non_null(output);
    const char *sent = strstr(output, "Sent ");
    assert_non_null(sent);
    const uint64_t bytes = strtoull(sent + strlen("Sent "), NULL, 10);
    free(output);
    return bytes;
}

void links_widen(size_t host)
{
    expect_done(run("tc qdisc del dev %s root 2>/dev/null || true", device_of(host)));
}

void links_lose(size_t host, unsigned percent)
{
    expect_done(run(
        "nft 'add table bridge losses;"
        " add chain bridge losses out { type filter hook postrouting priority 1; }';"
        "for ends in 'saddr %s ip daddr' 'daddr %s ip saddr'; do"
        " nft add rule bridge losses out ip $ends %s/28 numgen random mod 100 '<' %u counter drop;"
        " done",
        hosts_address(host), hosts_address(host), hosts_address(host), percent));
}

uint64_t links_keep(void)
{
    char *rules = run("nft list table bridge losses; nft delete table bridge losses");
    uint64_t n = 0;

    assert_non_null(rules);
    for (const char *at = rules; (at = strstr(at, " packets ")) != NULL; at++) {
        n += strtoull(at + strlen(" packets "), NULL, 10);
    }
    free(rules);
    return n;
}

void links_divert(size_t host)
{
    expect_done(run("nft 'add table bridge diverted;"
                    " add chain bridge diverted forward { type filter hook forward priority 0; };"
                    " add rule bridge diverted forward ip daddr %s drop'",
                    hosts_address(host)));
}

void links_forward(void)
{
    expect_done(run("nft delete table bridge diverted"));
}

/* ---- Firewalls ---- */

/* As nft(8) and ss(8) take it. Static. */
static const char *addresses_of(size_t other)
{
    static char text[32];

    snprintf(text, sizeof(text), "%s/%d", hosts_address(other == LINKS_ALL ? 0 : other),
             other == LINKS_ALL ? 28 : 32);
    return text;
}

static void rejection_add(size_t host, const char *hook, const char *end, size_t other)
{
    expect_done(run("ip netns exec %s nft 'add table ip firewall;"
                    " add chain ip firewall %s { type filter hook %s priority 0; };"
                    " add rule ip firewall %s ip %s %s tcp dport %d tcp flags & rst == 0"
                    " reject with tcp reset'",
                    hosts_name(host), hook, hook, hook, end, addresses_of(other), PEER_PORT));
}

void links_reject(size_t host, size_t other, unsigned directions)
{
    if ((directions & LINKS_INCOMING) != 0) {
        rejection_add(host, "input", "saddr", other);
    }
    if ((directions & LINKS_OUTGOING) != 0) {
        rejection_add(host, "output", "daddr", other);
    }
}

void links_accept(size_t host)
{
    expect_done(run("ip netns exec %s nft flush ruleset", hosts_name(host)));
}

/* Takes a namespace and addresses, and prints a line for each connection that it has reset. */
#define RESET_FORMAT                                                                               \
    "ss -N %s -HKtn state established dst %s '( sport = %d or dport = %d )' 2>/dev/null"

static uint64_t count_take(char *output)
{
    assert_non_null(output);
    const uint64_t n = strtoull(output, NULL, 10);
    free(output);
    return n;
}

uint64_t links_reset(size_t host, size_t other)
{
    return count_take(
        run(RESET_FORMAT " | wc -l", hosts_name(host), addresses_of(other), PEER_PORT, PEER_PORT));
}

/* All hosts act at the same time, so that the leader does not notice before it is replaced. */
uint64_t links_shun(size_t host)
{
    const char *address = hosts_address(host);

    return count_take(
        run("for name in $(ls /run/netns | grep -vx %s); do {"
            " ip netns exec $name nft 'add table ip firewall;"
            "  add chain ip firewall output { type filter hook output priority 0; };"
            "  add rule ip firewall output ip daddr %s tcp dport %d tcp flags & rst == 0 reject "
            "with tcp reset;"
            "  add rule ip firewall output ip daddr %s drop'; " RESET_FORMAT "; } & done | wc -l",
            hosts_name(host), address, PEER_PORT, address, "$name", address, PEER_PORT, PEER_PORT));
}
