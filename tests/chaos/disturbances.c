/* See disturbances.h. Each disturbance has a victim, mostly the leader, and heals what it has done.
 * While only one node suffers, the others must go on taking writes. */
#include "chaos/disturbances.h"

#include "chaos/clocks.h"
#include "chaos/disks.h"
#include "chaos/foreign.h"
#include "chaos/holder.h"
#include "chaos/line.h"
#include "chaos/links.h"
#include "chaos/nodes.h"
#include "chaos/report.h"
#include "chaos/rot.h"
#include "chaos/service.h"
#include "chaos/tenure.h"
#include "chaos/workloads.h"
#include "lib/hosts.h"
#include "lib/test.h"

#include <fnmatch.h>
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>

/* More than a node can keep in memory and in its warm tier, if a disk takes nothing. */
#define BEYOND_TIERS_BYTES (4u << 20)
#define SOME_BYTES         (100u << 10)
#define SLOW_BYTES_PER_MS  128
#define LARGE_BYTES        1000000
#define NARROW_MBIT_PER_S  10
/* An entry may cross a link so often. Heartbeats and the headers of packets count, too. */
#define COPIES_MAX 2
/* A busy machine causes an election now and then, but not with each of so many tries. */
#define ELECTION_TRIES 3
#define SCRUB_MS_MAX   3000 /* A few passes */
#define HOUR_S         3600

struct blow {
    const char *name;
    size_t victim;
    enum disk_kind disk;
    struct random random;
};

static uint64_t between(struct blow *blow, uint64_t least, uint64_t most)
{
    return least + random_below(&blow->random, most - least + 1);
}

/* A voter that is not the victim. */
static size_t other_voter(struct blow *blow)
{
    return (blow->victim + between(blow, 1, nodes_voters() - 1)) % nodes_voters();
}

/* Waits until so many more bytes are acknowledged, or as many as a slow machine manages. Only a
 * standstill of all writes is a hang. */
static void expect_writes(const struct blow *blow, uint64_t bytes)
{
    const uint64_t goal = ballast_written() + bytes,
                   until_ms = clock_now_ms() + bytes / SLOW_BYTES_PER_MS;

    ballast_hurry_until(goal);
    do {
        const uint64_t revision = store_acknowledged();
        NODES_UNTIL(store_acknowledged() > revision, "writes go on during: %s", blow->name);
    } while (ballast_written() < goal && clock_now_ms() < until_ms && !nodes_hang());
    ballast_hurry_until(0);
    report_count(SECTION_JUDGED, "times that writes had to go on", 1);
}

/* ---- Processes ---- */

static void kill_one(struct blow *blow)
{
    node_kill(blow->victim);
    if (between(blow, 0, 1) == 0) {
        expect_writes(blow, between(blow, 0, 3) == 0 ? BEYOND_TIERS_BYTES : SOME_BYTES);
    }
    node_start(blow->victim);
}

/* Also while they start. */
static void kill_many(struct blow *blow)
{
    for (uint64_t n = between(blow, 3, 6); n > 0; n--) {
        const size_t node =
            between(blow, 0, 1) == 0 ? blow->victim : between(blow, 0, hosts_count() - 1);
        node_kill(node);
        node_start(node);
        nodes_sleep(between(blow, 0, 300));
    }
}

static void restart(struct blow *blow)
{
    nodes_expect_ready();
    node_stop(blow->victim);
    node_start(blow->victim);
}

static void power_cut(size_t first, size_t n)
{
    for (size_t node = first; node < first + n; node++) {
        node_signal(node, SIGKILL);
    }
    for (size_t node = first; node < first + n; node++) {
        node_kill(node);
        disk_fail(disk_of(node, DISK_DATA));
        disk_fail(disk_of(node, DISK_COLD));
    }
    for (size_t node = first; node < first + n; node++) {
        disk_remount(disk_of(node, DISK_DATA));
        disk_remount(disk_of(node, DISK_COLD));
        node_start(node);
    }
}

static void power_cut_one(struct blow *blow)
{
    power_cut(blow->victim, 1);
}

static void power_cut_all(struct blow *blow)
{
    power_cut(0, hosts_count());
}

static void pause_one(struct blow *blow)
{
    node_signal(blow->victim, SIGSTOP);
    nodes_sleep(between(blow, 100, 2 * nodes_election_ms()));
    if (between(blow, 0, 1) == 0) {
        expect_writes(blow, SOME_BYTES);
    }
    client_hurry_all(500);
    node_signal(blow->victim, SIGCONT);
}

static void replace(struct blow *blow)
{
    nodes_expect_ready();
    node_replace(blow->victim);
}

static void rejoin(struct blow *blow)
{
    const bool loses_cold = blow->disk == DISK_COLD || between(blow, 0, 1) == 0;

    nodes_expect_ready();
    node_rejoin(blow->victim, blow->disk == DISK_DATA, loses_cold, (unsigned)between(blow, 0, 2),
                &blow->random);
}

static void leave(struct blow *blow)
{
    nodes_expect_ready();
    node_leave(blow->victim);
    expect_writes(blow, between(blow, 0, 1) == 0 ? BEYOND_TIERS_BYTES : SOME_BYTES);
    node_return(blow->victim);
}

/* ---- The network ---- */

static void isolate(struct blow *blow, unsigned directions)
{
    hosts_isolate(blow->victim, directions);
    client_hurry_all(300);
    nodes_sleep(nodes_election_ms());
    expect_writes(blow, SOME_BYTES);
    client_hurry_all(300);
    nodes_sleep(between(blow, 0, 500));
    hosts_heal();
    report_note("the network is whole");
    nodes_sleep(between(blow, 300, 1000));
}

static void partition(struct blow *blow)
{
    isolate(blow, HOSTS_SENDS | HOSTS_HEARS);
}

static void partition_one_way(struct blow *blow)
{
    isolate(blow, between(blow, 0, 1) == 0 ? HOSTS_SENDS : HOSTS_HEARS);
}

/* Perhaps no majority is left. */
static void cut_links(struct blow *blow)
{
    hosts_part(blow->victim, other_voter(blow));
    for (uint64_t n = between(blow, 0, 4); n > 0; n--) {
        const size_t from = between(blow, 0, hosts_count() - 1);
        hosts_cut(from, (from + between(blow, 1, hosts_count() - 1)) % hosts_count());
    }
    nodes_sleep(between(blow, 500, 3 * nodes_election_ms()));
    hosts_heal();
}

/* The old leader learns late that it has a successor. All clients begin at that moment. */
static void hand_over_late(struct blow *blow)
{
    const uint64_t delay_ms = between(blow, nodes_election_ms() / 5, nodes_election_ms() / 2);
    const size_t successor = other_voter(blow);

    line_begin(blow->victim, (struct line_faults){.delay_ms = delay_ms});
    nodes_sleep(delay_ms);
    node_ask_to_hand_over(blow->victim, successor);
    const uint64_t until_ms = clock_now_ms() + 2 * nodes_election_ms();
    while (!node_leads(successor) && clock_now_ms() < until_ms) {
        nodes_sleep(5);
    }
    client_hurry_all(delay_ms);
    report_note("n%zu %s", successor, clock_now_ms() < until_ms ? "leads" : "does not lead");
    nodes_sleep(2 * delay_ms);
    line_end();
}

/* Waits until the node has applied what the leader has now. */
static void expect_caught_up(const struct blow *blow, size_t node, size_t leader)
{
    const uint64_t index = node_metric(leader, "tierkv_raft_commit_index");

    NODES_UNTIL(node_metric(node, "tierkv_raft_applied_index") >= index, "n%zu keeps up during: %s",
                node, blow->name);
}

/* One try, which may time out. Compression gains nothing on the value. */
static void large_write(struct blow *blow, size_t node)
{
    char *value = calloc(1, LARGE_BYTES + 1);

    assert_non_null(value);
    for (size_t i = 0; i < LARGE_BYTES; i++) {
        value[i] = (char)between(blow, 1, UINT8_MAX);
    }
    nodes_admin()->node = node;
    report_note(
        "a large write gets %ld",
        client_request(nodes_admin(),
                       &(struct request){.method = "PUT", .path = "/key/large", .body = value}));
    free(value);
}

/* The link to one follower, or all links. A large value must cross a link about once. That is judged
 * only if the leader stays, since its successor may have to send it again. */
static void narrow_links(struct blow *blow)
{
    nodes_expect_ready();
    const size_t leader = nodes_leader(),
                 follower = (leader + between(blow, 1, hosts_count() - 1)) % hosts_count();
    const bool are_all = between(blow, 0, 2) == 0;
    bool are_narrow = true;

    expect_caught_up(blow, follower, leader);
    const uint64_t term = node_metric(leader, "tierkv_raft_term");
    const uint64_t logged_before = node_metric(leader, "tierkv_raft_proposed_bytes_total");
    const uint64_t past_before = node_metric(follower, "tierkv_history_received_bytes_total");
    for (size_t host = 0; host < hosts_count() && are_narrow; host++) {
        are_narrow = (!are_all && host != follower) || links_narrow(host, NARROW_MBIT_PER_S);
    }
    if (are_narrow) {
        large_write(blow, leader);
        expect_writes(blow, SOME_BYTES);
        expect_caught_up(blow, follower, leader);
        const uint64_t carried = links_carried(follower);
        /* Its clients may ask for a past that only other members have. */
        const uint64_t past = node_metric(follower, "tierkv_history_received_bytes_total");
        const uint64_t fetched = past > past_before ? past - past_before : 0;
        const uint64_t logged =
            node_metric(leader, "tierkv_raft_proposed_bytes_total") - logged_before;
        report_note("%s: n%zu got %" PRIu64 " bytes for %" PRIu64 " of entries",
                    are_all ? "all are narrow" : "one is narrow", follower, carried, logged);
        if (logged_before > 0 && logged >= LARGE_BYTES &&
            node_metric(leader, "tierkv_raft_term") == term && node_leads(leader)) {
            report_count(SECTION_JUDGED, "large values on narrow links", 1);
            if (carried / COPIES_MAX > logged + fetched) {
                report_finding("entries are sent many times",
                               "n%zu got %" PRIu64 " bytes for %" PRIu64 " of entries, by %.3f s",
                               follower, carried, logged, report_seconds(clock_now_us()));
            }
        }
    } else {
        report_note("this kernel cannot narrow a link");
    }
    for (size_t host = 0; host < hosts_count(); host++) {
        links_widen(host);
    }
}

/* The victim loses many packets, or all lose some. */
static void lossy_links(struct blow *blow)
{
    const bool are_all = between(blow, 0, 1) == 0;
    const unsigned percent = (unsigned)(are_all ? between(blow, 1, 3) : between(blow, 5, 30));

    report_note("%s %u %% of the packets", are_all ? "each node loses" : "it loses", percent);
    for (size_t host = 0; host < hosts_count(); host++) {
        if (are_all || host == blow->victim) {
            links_lose(host, percent);
        }
    }
    nodes_sleep(between(blow, 500, 2 * nodes_election_ms()));
    expect_writes(blow, 4 * (uint64_t)SOME_BYTES);
    report_count(SECTION_JUDGED, "lost packets", links_keep());
}

/* Less ballast is written than the store has, so that a wrong value is still there afterwards. */
static void flip_bits(struct blow *blow)
{
    nodes_expect_ready();
    line_begin(blow->victim, (struct line_faults){.flip_every_ms = between(blow, 100, 400),
                                                  .seed = random_next(&blow->random)});
    nodes_sleep(nodes_election_ms());
    expect_writes(blow, BALLAST_BYTES / 4);
    report_count(SECTION_JUDGED, "flipped bits", line_end());
    nodes_expect_ready();
    nodes_admin()->node = blow->victim;
    ballast_read_stale(nodes_admin());
}

/* Two nodes, or all. In the end each has its own address again. */
static void swap_addresses(struct blow *blow)
{
    const size_t other = (blow->victim + between(blow, 1, hosts_count() - 1)) % hosts_count();
    const bool are_all = between(blow, 0, 1) == 0;
    size_t home[HOSTS_MAX], away[HOSTS_MAX];

    for (size_t host = 0; host < hosts_count(); host++) {
        home[host] = host;
        away[host] = are_all ? (host + hosts_count() + other - blow->victim) % hosts_count() : host;
    }
    if (!are_all) {
        away[blow->victim] = other;
        away[other] = blow->victim;
    }
    nodes_expect_ready();
    nodes_move(away);
    service_expect(nodes_admin());
    nodes_move(home);
}

/* ---- Connections that are refused or reset ---- */

/* Makes the leader the victim, once all nodes follow it. */
static void leader_choose(struct blow *blow)
{
    nodes_expect_ready();
    blow->victim = nodes_leader();
    client_suspect(blow->victim);
}

static void connections_reset(size_t host, size_t other)
{
    report_count(SECTION_JUDGED, "reset connections", links_reset(host, other));
}

/* To its followers the leader looks dead, but clients still reach it. */
static void leader_rejected(struct blow *blow)
{
    leader_choose(blow);
    const size_t leader = blow->victim;
    const uint64_t way = between(blow, 0, 3);

    holder_begin(leader);
    client_hurry_all(nodes_election_ms() * 3 / 2);
    if (way == 0) {
        report_note("n%zu rejects incoming connections", leader);
        links_reject(leader, LINKS_ALL, LINKS_INCOMING);
    } else if (way == 1) {
        report_note("n%zu rejects all connections", leader);
        links_reject(leader, LINKS_ALL, LINKS_INCOMING | LINKS_OUTGOING);
        connections_reset(leader, LINKS_ALL);
    } else { /* The worst: the leader notices nothing */
        report_note("the others reject n%zu, which sees no reset", leader);
        report_count(SECTION_JUDGED, "reset connections", links_shun(leader));
    }
    holder_renew(nodes_election_ms());
    holder_judge(other_voter(blow));
    expect_writes(blow, 1);
    for (size_t host = 0; host < hosts_count(); host++) {
        links_accept(host);
    }
}

/* A proxy before the leader's port for peers: the connections through it end, and it is back a moment later. */
static void proxy_restart(struct blow *blow)
{
    leader_choose(blow);
    holder_begin(blow->victim);
    for (uint64_t n = between(blow, 1, 3); n > 0; n--) {
        const uint64_t down_ms = between(blow, 0, 100 + 3 * line_round_trip_ms());
        report_note("the proxy of n%zu is down for %" PRIu64 " ms", blow->victim, down_ms);
        client_hurry_all(down_ms + 300);
        links_reject(blow->victim, LINKS_ALL, LINKS_INCOMING);
        connections_reset(blow->victim, LINKS_ALL);
        holder_renew(down_ms);
        links_accept(blow->victim);
        holder_renew(between(blow, 0, 300));
    }
    holder_judge(other_voter(blow));
}

/* Runs a fault after which the same node must lead in the same term. The fault waits by tenure_watch(). */
static void expect_no_election(struct blow *blow, void (*fault)(struct blow *blow, size_t follower))
{
    const struct random choices = blow->random; /* Each try is the same fault */

    for (unsigned n = 0; n < ELECTION_TRIES; n++) {
        leader_choose(blow);
        for (size_t node = 0; node < nodes_voters(); node++) {
            expect_caught_up(blow, node, blow->victim);
        }
        tenure_begin(blow->victim, blow->name);
        blow->random = choices;
        const size_t follower = other_voter(blow);
        fault(blow, follower);
        tenure_watch(100 + 3 * line_round_trip_ms());
        expect_caught_up(blow, follower, blow->victim);
        if (tenure_judge() || nodes_hang()) {
            return;
        }
    }
    report_finding("a needless election", "with each of %d tries of: %s, by %.3f s", ELECTION_TRIES,
                   blow->name, report_seconds(clock_now_us()));
}

/* One link of the leader, or all. Where all reset, new connections get the time for their handshakes. */
static void resets_repeat(struct blow *blow, size_t follower)
{
    const bool are_all = between(blow, 0, 1) == 0;
    const uint64_t pause_ms = are_all ? 150 + 5 * line_round_trip_ms() : 0;
    const uint64_t until_ms = clock_now_ms() + 2 * nodes_election_ms();

    report_note("the links of n%zu reset%s", are_all ? blow->victim : follower,
                are_all ? "" : ", but only those to the leader");
    while (clock_now_ms() < until_ms) {
        connections_reset(blow->victim, are_all ? LINKS_ALL : follower);
        tenure_watch(pause_ms + between(blow, 0, 150));
    }
}

static void resetting_link(struct blow *blow)
{
    expect_no_election(blow, resets_repeat);
}

static void follower_reject(struct blow *blow, size_t follower)
{
    const bool hears = between(blow, 0, 1) == 0;

    report_note("n%zu rejects %s n%zu", follower,
                hears ? "its own connections to" : "all connections with", blow->victim);
    links_reject(follower, blow->victim, LINKS_OUTGOING | (hears ? 0 : LINKS_INCOMING));
    connections_reset(follower, blow->victim);
    tenure_watch(between(blow, 300 + 3 * line_round_trip_ms(), 2 * nodes_election_ms()));
    expect_writes(blow, 1);
    links_accept(follower);
}

static void one_follower_rejected(struct blow *blow)
{
    expect_no_election(blow, follower_reject);
}

/* ---- Clocks ---- */

/* Writes go on under a leader that has taken over. */
static void hand_over(struct blow *blow, size_t successor)
{
    const uint64_t until_ms = clock_now_ms() + 3 * nodes_election_ms();

    while (successor < nodes_voters() && !node_leads(successor) && clock_now_ms() < until_ms) {
        node_ask_to_hand_over(nodes_leader(), successor);
        nodes_sleep(200);
    }
    client_hurry_all(300);
    nodes_sleep(between(blow, 300, 800));
    expect_writes(blow, 1);
}

/* By hours or days, forwards or backwards, and back again. The victim takes over with its wrong clock,
 * perhaps after a restart, and hands over once the clock is right again. */
static void step_clock(struct blow *blow)
{
    const int64_t hours = (int64_t)between(blow, 1, 23) * (between(blow, 0, 1) == 0 ? 1 : 24);

    clocks_shift(blow->victim, hours * (between(blow, 0, 1) == 0 ? HOUR_S : -HOUR_S));
    hand_over(blow, other_voter(blow));
    if (between(blow, 0, 2) == 0) {
        node_kill(blow->victim);
        node_start(blow->victim);
        nodes_expect_ready();
    }
    hand_over(blow, blow->victim);
    clocks_shift(blow->victim, 0);
    hand_over(blow, blow->victim);
    hand_over(blow, other_voter(blow));
}

/* ---- Disks ---- */

static void disk_full(struct blow *blow)
{
    struct disk *disk = disk_of(blow->victim, blow->disk);

    disk_fill(disk, between(blow, 0, 1) == 0 ? 0 : between(blow, 0, 50u << 20));
    nodes_sleep(between(blow, 200, 1000));
    expect_writes(blow, BEYOND_TIERS_BYTES);
    disk_free(disk);
}

static void disk_failing(struct blow *blow)
{
    struct disk *disk = disk_of(blow->victim, blow->disk);

    disk_fail(disk);
    expect_writes(blow, BEYOND_TIERS_BYTES);
    nodes_admin()->node = other_voter(blow);
    ballast_expect_readable(nodes_admin());
    node_kill(blow->victim);
    disk_remount(disk);
    node_start(blow->victim);
}

static void disk_hanging(struct blow *blow)
{
    struct disk *disk = disk_of(blow->victim, blow->disk);

    disk_freeze(disk);
    nodes_sleep(between(blow, 200, 2000));
    expect_writes(blow, BEYOND_TIERS_BYTES);
    disk_thaw(disk);
}

/* Restarts those nodes whose disk needs a new mount. False: this machine cannot make reads fail. */
static bool read_errors_prepare(enum disk_kind kind, size_t first, size_t end)
{
    bool can_fail = true;

    nodes_expect_ready();
    for (size_t node = first; node < end && can_fail; node++) {
        if (!disk_can_fail_reads(disk_of(node, kind))) {
            node_stop(node);
            can_fail = disk_remount_for_read_errors(disk_of(node, kind));
            node_start(node);
            nodes_expect_ready();
        }
    }
    return can_fail;
}

/* No stored byte changes, so every node returns with all its data. The victim may also start meanwhile. */
static void read_errors(struct blow *blow, size_t first, size_t end)
{
    if (!read_errors_prepare(blow->disk, first, end)) {
        report_note("this machine cannot make reads fail");
        return;
    }
    for (size_t node = first; node < end; node++) {
        node_excuse(node, &(struct excuse){.may_stop = true,
                                           .restarts = true,
                                           .may_miss_page = blow->disk == DISK_DATA});
        disk_read_errors_begin(disk_of(node, blow->disk));
    }
    report_note("reads fail");
    nodes_sleep(between(blow, 500, 2000));
    if (between(blow, 0, 2) == 0) {
        node_kill(blow->victim);
        node_start(blow->victim);
    }
    nodes_sleep(between(blow, 500, 2000));
    if (end - first == 1) {
        expect_writes(blow, SOME_BYTES);
    }
    for (size_t node = first; node < end; node++) {
        report_count(SECTION_JUDGED, "failed reads of a disk",
                     disk_read_errors_end(disk_of(node, blow->disk)));
    }
    report_note("reads work");
    for (size_t node = first; node < end; node++) {
        rot_expect_whole(node, "read errors");
    }
}

static void read_errors_one(struct blow *blow)
{
    read_errors(blow, blow->victim, blow->victim + 1);
}

static void read_errors_all(struct blow *blow)
{
    read_errors(blow, 0, hosts_count());
}

/* Both disks go back to the same moment. The victim cannot know what it has confirmed since, so the others first
 * take that over. */
static void disks_revert(struct blow *blow)
{
    struct disk *data = disk_of(blow->victim, DISK_DATA), *cold = disk_of(blow->victim, DISK_COLD);

    nodes_expect_ready();
    disk_freeze(data);
    disk_freeze(cold);
    disk_snapshot(data);
    disk_snapshot(cold);
    disk_thaw(cold);
    disk_thaw(data);
    expect_writes(blow, between(blow, 0, 3) == 0 ? BEYOND_TIERS_BYTES : SOME_BYTES);
    (between(blow, 0, 1) == 0 ? node_kill : node_stop)(blow->victim);
    disk_revert(data);
    disk_revert(cold);
    expect_writes(blow, SOME_BYTES);
    node_excuse(blow->victim, &(struct excuse){.may_stop = true});
    rot_expect_working_or_replace(blow->victim, "reverted disks");
}

/* The files are there all the time: see strike(). Here they meet all that makes a node remove files. */
static void tidy_up(struct blow *blow)
{
    nodes_expect_ready();
    node_stop(blow->victim);
    expect_writes(blow, BEYOND_TIERS_BYTES); /* With a short log it gets the state */
    node_start(blow->victim);
    if (!nodes_predate_rejoin()) {
        nodes_expect_ready();
        foreign_judge();
        const bool loses_data = between(blow, 0, 1) == 0;
        node_rejoin(blow->victim, loses_data, !loses_data, 0, &blow->random);
    }
}

/* ---- Damage ---- */

/* The victim runs, or is down meanwhile. */
static void damage_data(struct blow *blow, enum damage_kind kind)
{
    const uint64_t choice = between(blow, 0, 3);

    nodes_expect_ready();
    if (choice == 0) {
        node_kill(blow->victim);
    } else if (choice == 1) {
        node_stop(blow->victim);
    }
    rot_damage(blow->victim, kind, &blow->random);
    rot_expect_healed(blow->victim, kind);
}

static void damage_warm(struct blow *blow)
{
    damage_data(blow, DAMAGE_WARM);
}

static void damage_segments(struct blow *blow)
{
    damage_data(blow, DAMAGE_SEGMENTS);
}

static void damage_history(struct blow *blow)
{
    damage_data(blow, DAMAGE_HISTORY);
}

/* A node reads these files at its start. A zeroed last write of the log looks like one that was cut off, so the
 * others first take over all that the victim has confirmed. */
static void damage_for_start(struct blow *blow, enum damage_kind kind)
{
    const bool runs = between(blow, 0, 2) == 0;

    nodes_expect_ready();
    if (runs) {
        rot_damage(blow->victim, kind, &blow->random);
        nodes_sleep(between(blow, 0, 300));
    }
    (between(blow, 0, 1) == 0 ? node_kill : node_stop)(blow->victim);
    if (!runs) {
        rot_damage(blow->victim, kind, &blow->random);
    }
    expect_writes(blow, SOME_BYTES);
    rot_expect_healed(blow->victim, kind);
}

static void damage_log(struct blow *blow)
{
    damage_for_start(blow, DAMAGE_LOG);
}

static void damage_small_file(struct blow *blow)
{
    static const enum damage_kind kinds[] = {DAMAGE_VOTE, DAMAGE_IDENTITY, DAMAGE_CURRENT,
                                             DAMAGE_HEAT, DAMAGE_OWNERS};

    damage_for_start(blow, kinds[between(blow, 0, sizeof(kinds) / sizeof(kinds[0]) - 1)]);
}

/* Cuts off as many voters as a quorum can spare, but not these two. */
static void minority_isolate(size_t kept, size_t other_kept)
{
    for (size_t node = 0, n = nodes_voters() / 2; n > 0; node++) {
        if (node != kept && node != other_kept) {
            hosts_isolate(node, HOSTS_SENDS | HOSTS_HEARS);
            n--;
        }
    }
}

/* Mostly a bare quorum has the entry, and another of its voters is down while the rest could elect a leader. */
static void damage_last_entry(struct blow *blow)
{
    nodes_expect_ready();
    const size_t leader = nodes_leader(),
                 witness = blow->victim != leader ? leader : other_voter(blow);

    if (between(blow, 0, 2) > 0) {
        minority_isolate(blow->victim, witness);
        expect_writes(blow, SOME_BYTES);
        node_signal(witness, SIGKILL);
        node_kill(blow->victim);
        node_kill(witness);
        hosts_heal();
    } else {
        (between(blow, 0, 2) == 0 ? node_kill : node_stop)(blow->victim);
    }
    rot_damage_last_entry(blow->victim, &blow->random);
    node_start(blow->victim);
    nodes_sleep(between(blow, 2 * nodes_election_ms(), 4 * nodes_election_ms()));
    node_start(witness);
    rot_expect_whole(blow->victim, "last entry");
}

/* The leader dies before the victim has found the damage, or once it has. A write may replace the block first. */
static void rebuild_beside_election(struct blow *blow)
{
    leader_choose(blow);
    const size_t leader = blow->victim, victim = other_voter(blow);
    const size_t n_rebuilds = node_logged(victim, "state rebuilt");
    const uint64_t until_ms = clock_now_ms() + (between(blow, 0, 2) > 0 ? SCRUB_MS_MAX : 0);

    rot_damage_index(victim, &blow->random);
    while (clock_now_ms() < until_ms && node_is_ready(victim)) {
        nodes_sleep(5);
    }
    node_kill(leader);
    nodes_sleep(between(blow, 0, 3 * nodes_election_ms()));
    node_start(leader);
    rot_expect_whole(victim, "index beside an election");
    report_count(SECTION_JUDGED, "rebuilds beside an election",
                 node_logged(victim, "state rebuilt") - n_rebuilds);
}

/* ---- The order ---- */

#define FOREIGN_FILES "foreign files"

static const struct disturbance {
    const char *name;
    void (*run)(struct blow *blow);
    unsigned weight;
    bool may_be_slow; /* A disk of the victim may be slow meanwhile */
    enum disk_kind disk;
} disturbances[] = {
    {"kill", kill_one, 2, true, 0},
    {"kills in a row", kill_many, 1, false, 0},
    {"restart", restart, 1, true, 0},
    {"power cut", power_cut_one, 1, false, 0},
    {"power cut of all nodes", power_cut_all, 1, false, 0},
    {"pause", pause_one, 2, true, 0},
    {"replaced node", replace, 1, false, 0},
    {"lost volume, and rejoin", rejoin, 1, false, DISK_DATA},
    {"lost cold disk, and rejoin", rejoin, 1, false, DISK_COLD},
    {"node that leaves and returns", leave, 1, false, 0},
    {"partition", partition, 3, true, 0},
    {"one-way partition", partition_one_way, 2, true, 0},
    {"cut links", cut_links, 1, true, 0},
    {"late messages during a handover", hand_over_late, 4, false, 0},
    {"narrow links", narrow_links, 2, false, 0},
    {"lossy links", lossy_links, 1, true, 0},
    {"flipped bits", flip_bits, 2, false, 0},
    {"swapped addresses", swap_addresses, 1, false, 0},
    {"peers: leader behind a rejecting firewall", leader_rejected, 2, false, 0},
    {"peers: leader behind a restarting proxy", proxy_restart, 1, false, 0},
    {"peers: resetting link", resetting_link, 1, false, 0},
    {"peers: one follower is rejected", one_follower_rejected, 1, false, 0},
    {"clock step", step_clock, 2, false, 0},
    {FOREIGN_FILES, tidy_up, 1, false, 0},
    {"data disk full", disk_full, 1, false, DISK_DATA},
    {"data disk failing", disk_failing, 1, false, DISK_DATA},
    {"data disk hanging", disk_hanging, 1, false, DISK_DATA},
    {"cold disk full", disk_full, 1, false, DISK_COLD},
    {"cold disk failing", disk_failing, 1, false, DISK_COLD},
    {"cold disk hanging", disk_hanging, 1, false, DISK_COLD},
    {"read errors of a data disk", read_errors_one, 1, false, DISK_DATA},
    {"read errors of a cold disk", read_errors_one, 1, false, DISK_COLD},
    {"read errors of all data disks", read_errors_all, 1, false, DISK_DATA},
    {"read errors of all cold disks", read_errors_all, 1, false, DISK_COLD},
    {"reverted disks", disks_revert, 2, false, 0},
    {"damaged warm index", damage_warm, 1, false, 0},
    {"damaged segments", damage_segments, 1, false, 0},
    {"damaged history", damage_history, 1, false, 0},
    {"damaged log", damage_log, 1, false, 0},
    {"damaged small file", damage_small_file, 2, false, 0},
    {"damaged last entry", damage_last_entry, 2, false, 0},
    {"rebuild beside an election", rebuild_beside_election, 2, false, 0},
};
#define DISTURBANCES_N (sizeof(disturbances) / sizeof(disturbances[0]))

static const char *chosen = "*";

static bool is_chosen(const char *name)
{
    return fnmatch(chosen, name, FNM_EXTMATCH) == 0;
}

bool disturbances_choose(const char *pattern)
{
    bool has_any = false;

    chosen = pattern;
    for (size_t i = 0; i < DISTURBANCES_N; i++) {
        has_any |= is_chosen(disturbances[i].name);
    }
    for (size_t i = 0; i < DISTURBANCES_N && !has_any; i++) {
        fprintf(stderr, "%s  %s\n", i == 0 ? "chaos: the disturbances are:\n" : "",
                disturbances[i].name);
    }
    return has_any;
}

/* Like cards: none comes again before all have come as often as their weight says. */
static const struct disturbance *draw(struct random *random)
{
    static unsigned left[DISTURBANCES_N], n_left;
    size_t i = 0;

    if (n_left == 0) {
        for (size_t j = 0; j < DISTURBANCES_N; j++) {
            n_left += left[j] = is_chosen(disturbances[j].name) ? disturbances[j].weight : 0;
        }
    }
    for (uint64_t card = random_below(random, n_left--); card >= left[i]; i++) {
        card -= left[i];
    }
    left[i]--;
    return &disturbances[i];
}

static void strike(const struct disturbance *disturbance, uint64_t seed)
{
    struct blow blow = {.name = disturbance->name, .disk = disturbance->disk};

    random_init(&blow.random, seed);
    for (size_t node = 0; node < hosts_count(); node++) {
        foreign_plant(node);
    }
    const size_t leader = nodes_leader();
    blow.victim = disturbance->run != hand_over_late && between(&blow, 0, 2) == 0
                      ? between(&blow, 0, hosts_count() - 1)
                      : leader;
    report_note("%s: n%zu, while n%zu leads", blow.name, blow.victim, leader);
    report_count(SECTION_DISTURBANCES, blow.name, 1);
    client_suspect(blow.victim);
    if (blow.disk == DISK_COLD && disturbance->run != read_errors_one &&
        disturbance->run != read_errors_all) {
        node_excuse_history(blow.victim);
    }
    if (disturbance->may_be_slow && between(&blow, 0, 2) > 0) {
        const enum disk_kind kind = between(&blow, 0, 2) > 0 ? DISK_DATA : DISK_COLD;
        const char *name = kind == DISK_DATA ? "data disk slow" : "cold disk slow";
        report_note("%s: n%zu", name, blow.victim);
        report_count(SECTION_DISTURBANCES, name, 1);
        if (kind == DISK_COLD) {
            node_excuse_history(blow.victim);
        }
        disk_slow_down(disk_of(blow.victim, kind), random_next(&blow.random));
    }
    disturbance->run(&blow);
    nodes_sleep(between(&blow, 0, 500));
    disk_steady();
    report_note("healed");
    foreign_judge();
    if (between(&blow, 0, 3) > 0) { /* Else the next one meets a node that recovers */
        nodes_expect_ready();
        expect_writes(&(struct blow){.name = "no disturbance"}, 1);
    }
}

void disturbances_run(uint64_t seed, uint64_t duration_ms)
{
    struct random random;
    const bool is_released = nodes_predate_rejoin();

    random_init(&random, seed);
    if (is_chosen(FOREIGN_FILES)) {
        foreign_begin();
    }
    /* The cold tier is in use from the beginning. */
    expect_writes(&(struct blow){.name = "no disturbance"}, BALLAST_BYTES);
    const uint64_t until_ms = clock_now_ms() + duration_ms;
    do {
        const struct disturbance *disturbance = draw(&random);
        if (!is_released || (disturbance->run != rejoin && disturbance->run != leave)) {
            strike(disturbance, random_next(&random));
        }
    } while (clock_now_ms() < until_ms && !nodes_hang());
    nodes_expect_ready();
    expect_writes(&(struct blow){.name = "no disturbance"}, SOME_BYTES);
}
