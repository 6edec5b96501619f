/* Pages and locks on three nodes. Each node has its own caches of counts and orders (core/kv/count_cache.h,
 * core/kv/order_cache.h), and these must follow the writes that other nodes take. The ranges have enough keys to
 * be cached. */
#include "lib/cluster.h"
#include "lib/etcd_ask.h"
#include "lib/http.h"
#include "lib/leader.h"
#include "lib/port.h"
#include "lib/random.h"
#include "lib/wait.h"

#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NODES  3
#define READER 2 /* Stays a follower, while the other two nodes take turns as the leader */

#define KEYS    800
#define LIMIT   25
#define WAITERS 90

static struct cluster *cluster;
static char addresses[NODES][32]; /* For gRPC */
static struct random numbers;
static size_t leader;
/* The model: the create revision of each key, or 0 if the key is absent. */
static uint64_t created[KEYS];

static int nodes_start(void **state)
{
    const char *const flags[] = {"--log-cache-bytes=1MiB", "--log-retained-bytes=0",
                                 "--flush-interval=50ms", NULL};
    char listen[160];

    numbers = random_new();
    cluster = cluster_new(NODES, flags);
    for (size_t i = 0; i < NODES; i++) {
        snprintf(addresses[i], sizeof(addresses[i]), "127.0.0.1:%u", port_free());
        snprintf(listen, sizeof(listen), "--etcd-listen=%s", addresses[i]);
        cluster_node_flag(cluster, i, listen);
        cluster_node_run(cluster, i);
    }
    leader_make(cluster, leader);
    return 0;
}

TEST_GROUP(nodes_start, cluster_teardown)

/* The request must succeed. Its answer is valid until the next request. */
[[gnu::format(printf, 3, 4)]] static struct field ask(size_t node, const char *path,
                                                      const char *format, ...)
{
    static struct etcd_reply reply;
    char body[512];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(body, sizeof(body), format, arguments);
    va_end(arguments);
    reply = etcd_ask(addresses[node], NULL, path, body);
    assert_string_equal(reply.error, "");
    return (struct field){.bytes = reply.bytes, .n = reply.n};
}

static uint64_t revision_of(struct field answer)
{
    return protobuf_field(protobuf_field(answer, 1, 0), 3, 0).number;
}

static uint64_t count_of(struct field range)
{
    return protobuf_field(range, 4, 0).number;
}

static struct field key_at(struct field range, size_t index)
{
    return protobuf_field(protobuf_field(range, 2, index), 1, 0);
}

static void expect_key(struct field key, const char *prefix, unsigned number)
{
    char expected[32], found[32];

    snprintf(expected, sizeof(expected), "%s%03x", prefix, number);
    snprintf(found, sizeof(found), "%.*s", (int)key.n, key.n > 0 ? key.bytes : "");
    assert_string_equal(found, expected);
}

static void leader_change(void)
{
    leader = 1 - leader;
    leader_make(cluster, leader);
    cluster_expect_agreement(cluster);
}

/* ---- Pages ---- */

/* Deletes the key if it exists, and creates it otherwise. */
static void key_toggle(unsigned number)
{
    if (created[number] != 0) {
        ask(leader, RPC "KV/DeleteRange", "{'key#1': <p/%03x>}", number);
        created[number] = 0;
        return;
    }
    created[number] = revision_of(ask(leader, RPC "KV/Put", "{'key#1': <p/%03x>}", number));
}

/* Leaves every second key, and creates ten of them in each transaction. */
static void keys_fill(void)
{
    ask(leader, RPC "KV/DeleteRange", "{'key#1': <p/>, 'range_end#2': <p0>}");
    memset(created, 0, sizeof(created));
    for (unsigned first = 0; first < KEYS; first += 20) {
        char puts[480];
        int n = 0;
        for (unsigned number = first; number < first + 20; number += 2) {
            n += sprintf(puts + n, ",{'request_put#2': {'key#1': <p/%03x>}}", number);
        }
        const uint64_t revision =
            revision_of(ask(leader, RPC "KV/Txn", "{'success#2': [%s]}", puts + 1));
        for (unsigned number = first; number < first + 20; number += 2) {
            created[number] = revision;
        }
    }
}

static uint64_t keys_count(unsigned from, unsigned to)
{
    uint64_t count = 0;

    for (unsigned number = from; number < to; number++) {
        count += created[number] != 0;
    }
    return count;
}

/* Asks for the key that was created last, which the order cache knows. */
static void expect_newest(void)
{
    const struct field range = ask(READER, RPC "KV/Range",
                                   "{'key#1': <p/>, 'range_end#2': <p0>, 'limit#3': 1, "
                                   "'sort_order#5': 2, 'sort_target#6': 2}");
    unsigned newest = 0;

    for (unsigned number = 0; number < KEYS; number++) {
        newest = created[number] > created[newest] ? number : newest;
    }
    expect_key(key_at(range, 0), "p/", newest);
    assert_int_equal(count_of(range), keys_count(0, KEYS));
}

/* The keys that a walk through the pages has yet to read. */
struct walk {
    unsigned from, to;
    bool descends;
};

/* Reads and checks the next page. Returns whether more follow. */
static bool page_read(struct walk *walk)
{
    const uint64_t count = keys_count(walk->from, walk->to);
    const struct field range =
        ask(READER, RPC "KV/Range",
            "{'key#1': <p/%03x>, 'range_end#2': <p/%03x>, 'limit#3': %d, 'sort_order#5': %d}",
            walk->from, walk->to, LIMIT, walk->descends ? 2 : 0);
    size_t n = 0;

    assert_int_equal(count_of(range), count);
    assert_int_equal(protobuf_field(range, 3, 0).number, count > LIMIT);
    while (n < LIMIT && walk->from < walk->to) {
        const unsigned number = walk->descends ? --walk->to : walk->from++;
        if (created[number] != 0) {
            expect_key(key_at(range, n++), "p/", number);
        }
    }
    assert_null(protobuf_field(range, 2, n).bytes);
    return count > LIMIT;
}

/* Reads all pages, and changes an unread key before each. `event` happens before the third page. */
static void pages_walk(bool descends, void (*event)(void))
{
    struct walk walk = {.to = KEYS, .descends = descends};
    unsigned n_pages = 0;

    do {
        key_toggle(walk.from + (unsigned)random_below(&numbers, walk.to - walk.from));
        if (++n_pages == 3) {
            event();
        }
        expect_newest();
    } while (page_read(&walk));
    assert_true(n_pages > 3);
}

static void ballast_put(size_t bytes)
{
    static char value[512 << 10];
    const struct http_request request = {.method = "PUT",
                                         .address = cluster_address(cluster, leader),
                                         .path = "/key/ballast",
                                         .body = value,
                                         .body_len = bytes};

    random_fill(&numbers, value, bytes);
    assert_int_equal(http_status(request), 200);
}

/* The reader misses a change, and the leader's log drops it. */
static void state_transfer(void)
{
    cluster_node_signal(cluster, READER, SIGSTOP);
    for (unsigned i = 0; i < 48; i++) {
        ballast_put(512 << 10);
    }
    key_toggle(KEYS / 2 + 1);
    const uint64_t missed = cluster_status_number(cluster, leader, "applied_index") - 24;
    REPEAT_UNTIL(
        (ballast_put(4), cluster_status_number(cluster, leader, "raft.first_log_index") > missed));
    cluster_node_signal(cluster, READER, SIGCONT);
    cluster_wait_logged(cluster, READER, "state received", 1);
    cluster_node_wait_ready(cluster, READER);
    cluster_expect_agreement(cluster);
}

TEST(pages_under_writes_are_right_across_a_change_of_leader)
{
    keys_fill();
    pages_walk(false, leader_change);
    pages_walk(true, leader_change);
}

/* ---- A lock ---- */

/* A later waiter has a smaller key, so the order of the keys is not that of the queue. */
static unsigned lease_of(unsigned waiter)
{
    return 0xfff - waiter;
}

/* Asks for the holder's key and the number of candidates, as the Mutex of etcd's Go client does. */
static struct field holder_ask(void)
{
    return ask(READER, RPC "KV/Range",
               "{'key#1': <job/>, 'range_end#2': <job0>, 'limit#3': 1, 'sort_order#5': 1, "
               "'sort_target#6': 2}");
}

static struct grpc_client_call *waiter_begin(struct grpc_client *client, unsigned waiter)
{
    char body[64];

    ask(leader, RPC "Lease/LeaseGrant", "{'TTL#1': 600, 'ID#2': %u}", lease_of(waiter));
    snprintf(body, sizeof(body), "{'name#1': <job>, 'lease#2': %u}", lease_of(waiter));
    return etcd_ask_begin(client, NULL, "/v3lockpb.Lock/Lock", body, true);
}

TEST(waiters_on_all_nodes_get_the_lock_in_turn_across_a_change_of_leader)
{
    struct grpc_client *clients[NODES];
    struct grpc_client_call *calls[WAITERS];
    uint64_t released = 0;

    for (size_t node = 0; node < NODES; node++) {
        clients[node] = grpc_client_open(addresses[node]);
    }
    for (unsigned i = 0; i < WAITERS; i++) {
        calls[i] = waiter_begin(clients[i % NODES], i);
        WAIT_UNTIL(count_of(holder_ask()) == i + 1);
    }
    for (unsigned i = 0; i < WAITERS; i++) {
        struct field granted = {0};
        if (i == 10) {
            leader_change();
        }
        assert_true(grpc_client_next(calls[i], &granted.bytes, &granted.n));
        expect_key(protobuf_field(granted, 2, 0), "job/", lease_of(i));
        assert_true(revision_of(granted) >= released);
        const struct field holder = holder_ask();
        expect_key(key_at(holder, 0), "job/", lease_of(i));
        assert_int_equal(count_of(holder), WAITERS - i);
        released = revision_of(
            ask((i + 1) % NODES, "/v3lockpb.Lock/Unlock", "{'key#1': <job/%03x>}", lease_of(i)));
    }
    for (size_t node = 0; node < NODES; node++) {
        grpc_client_close(clients[node]);
    }
}

TEST(pages_under_writes_are_right_across_a_state_transfer)
{
    keys_fill();
    pages_walk(false, state_transfer);
    cluster_stop(cluster);
}
