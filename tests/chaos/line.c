/* See line.h. A packet socket sees the frames of all interfaces before the bridge does. Each frame
 * keeps its virtio header, since its checksum and its segmentation are yet to be done. So no
 * checksum shows a flipped bit, as behind a faulty router or network card. */
#include "chaos/line.h"

#include "base/clock.h"
#include "base/number.h"
#include "chaos/client.h"
#include "chaos/links.h"
#include "lib/hosts.h"
#include "lib/test.h"

#include <arpa/inet.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <linux/virtio_net.h>
#include <net/if.h>
#include <netinet/ip.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define FRAMES_MAX      4096 /* For each host; further ones are lost */
#define FRAME_BYTES_MAX (68u << 10)
#define SOCKET_BYTES    (8 << 20)
#define IDLE_MS         20
#define BULK_BYTES_MIN  1000
#define IP_AT           (sizeof(struct virtio_net_hdr) + ETH_HLEN)

struct frame {
    uint64_t due_ms;
    void *bytes;
    size_t n;
};

/* The frames on their way to one host. */
struct lane {
    in_addr_t address;
    struct frame frames[FRAMES_MAX];
    uint64_t n_taken, n_sent;
};

/* The main thread changes it only while the thread does not run. */
static struct {
    pthread_t thread;
    int fd;
    struct sockaddr_ll bridge;
    uint64_t delay_ms;
    struct lane lanes[HOSTS_MAX];
    const struct lane *faulty; /* Or NULL */
    struct line_faults faults;
    struct random random;
    uint64_t flip_due_ms, n_flipped;
    _Atomic bool stops;
} line;

/* Where the data of a packet of the peers' protocol begins; n: it has none. */
static size_t peer_data_at(const char *bytes, size_t n)
{
    struct iphdr ip;
    struct tcphdr tcp;

    memcpy(&ip, bytes + IP_AT, sizeof(ip));
    const size_t tcp_at = IP_AT + (size_t)ip.ihl * 4;
    if (ip.protocol != IPPROTO_TCP || tcp_at + sizeof(tcp) > n) {
        return n;
    }
    memcpy(&tcp, bytes + tcp_at, sizeof(tcp));
    const bool is_peers = tcp.source == htons(PEER_PORT) || tcp.dest == htons(PEER_PORT);
    return is_peers ? tcp_at + (size_t)tcp.doff * 4 : n;
}

/* Most packets are heartbeats. So three flips in four wait for a large one, which has values. */
static void frame_flip(char *bytes, size_t n)
{
    const size_t at = peer_data_at(bytes, n);

    if (line.faults.flip_every_ms == 0 || clock_now_ms() < line.flip_due_ms ||
        at + (line.n_flipped % 4 == 3 ? 1 : BULK_BYTES_MIN) > n) {
        return;
    }
    ((unsigned char *)bytes)[at + random_below(&line.random, n - at)] ^=
        1u << random_below(&line.random, 8);
    line.flip_due_ms = clock_now_ms() + random_below(&line.random, 2 * line.faults.flip_every_ms);
    line.n_flipped++;
}

/* NULL: the bridge itself forwards the frame. */
static struct lane *lane_of(const char *bytes)
{
    for (struct lane *lane = line.lanes; lane < line.lanes + hosts_count(); lane++) {
        if (memcmp(bytes + IP_AT + offsetof(struct iphdr, daddr), &lane->address, 4) == 0) {
            return line.delay_ms > 0 || lane == line.faulty ? lane : NULL;
        }
    }
    return NULL;
}

static void frame_take(void)
{
    static char bytes[FRAME_BYTES_MAX];
    struct sockaddr_ll from = {0};
    socklen_t size = sizeof(from);
    const ssize_t n =
        recvfrom(line.fd, bytes, sizeof(bytes), MSG_DONTWAIT, (struct sockaddr *)&from, &size);

    if (n < (ssize_t)(IP_AT + sizeof(struct iphdr)) || from.sll_protocol != htons(ETH_P_IP) ||
        from.sll_pkttype != PACKET_OTHERHOST) {
        return;
    }
    struct lane *lane = lane_of(bytes);
    if (lane == NULL || lane->n_taken - lane->n_sent == FRAMES_MAX) {
        return;
    }
    uint64_t due_ms = clock_now_ms() + line.delay_ms;
    if (lane == line.faulty) {
        frame_flip(bytes, (size_t)n);
        due_ms += line.faults.delay_ms;
    }
    void *copy = malloc((size_t)n);
    assert_non_null(copy);
    lane->frames[lane->n_taken++ % FRAMES_MAX] =
        (struct frame){.due_ms = due_ms, .bytes = memcpy(copy, bytes, (size_t)n), .n = (size_t)n};
}

/* Returns the time until the next frame is due. */
static uint64_t lane_send(struct lane *lane, uint64_t now_ms)
{
    for (; lane->n_sent < lane->n_taken; lane->n_sent++) {
        const struct frame *frame = &lane->frames[lane->n_sent % FRAMES_MAX];
        if (frame->due_ms > now_ms) {
            return frame->due_ms - now_ms;
        }
        sendto(line.fd, frame->bytes, frame->n, MSG_DONTWAIT, (struct sockaddr *)&line.bridge,
               sizeof(line.bridge));
        free(frame->bytes);
    }
    return IDLE_MS;
}

static int frames_send(uint64_t now_ms)
{
    uint64_t wait_ms = IDLE_MS;

    for (size_t host = 0; host < hosts_count(); host++) {
        wait_ms = number_min(wait_ms, lane_send(&line.lanes[host], now_ms));
    }
    return (int)wait_ms;
}

static void *line_run(void *argument)
{
    while (!line.stops) {
        struct pollfd polled = {.fd = line.fd, .events = POLLIN};
        if (poll(&polled, 1, frames_send(clock_now_ms())) > 0) {
            frame_take();
        }
    }
    return NULL;
}

static void socket_open(void)
{
    line.fd = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, htons(ETH_P_ALL));
    assert_true(line.fd >= 0);
    assert_int_equal(setsockopt(line.fd, SOL_PACKET, PACKET_VNET_HDR, &(int){1}, sizeof(int)), 0);
    setsockopt(line.fd, SOL_PACKET, PACKET_IGNORE_OUTGOING, &(int){1}, sizeof(int));
    setsockopt(line.fd, SOL_SOCKET, SO_RCVBUFFORCE, &(int){SOCKET_BYTES}, sizeof(int));
    setsockopt(line.fd, SOL_SOCKET, SO_SNDBUFFORCE, &(int){SOCKET_BYTES}, sizeof(int));
}

static void line_start(void)
{
    line.stops = false;
    assert_int_equal(pthread_create(&line.thread, NULL, line_run, NULL), 0);
}

static void line_stop(void)
{
    line.stops = true;
    pthread_join(line.thread, NULL);
}

void line_open(uint64_t delay_ms)
{
    line.delay_ms = delay_ms;
    line.bridge = (struct sockaddr_ll){.sll_family = AF_PACKET,
                                       .sll_protocol = htons(ETH_P_IP),
                                       .sll_ifindex = (int)if_nametoindex(HOSTS_BRIDGE)};
    for (size_t host = 0; host < hosts_count(); host++) {
        line.lanes[host].address = inet_addr(hosts_address(host));
    }
    if (delay_ms > 0) {
        socket_open();
        line_start();
        for (size_t host = 0; host < hosts_count(); host++) {
            links_divert(host);
        }
    }
}

uint64_t line_round_trip_ms(void)
{
    return 2 * line.delay_ms;
}

void line_begin(size_t host, struct line_faults faults)
{
    if (line.delay_ms > 0) {
        line_stop();
    } else {
        socket_open();
    }
    line.faulty = &line.lanes[host];
    line.faults = faults;
    line.n_flipped = 0;
    random_init(&line.random, faults.seed);
    line_start();
    if (line.delay_ms == 0) {
        links_divert(host);
    }
}

uint64_t line_end(void)
{
    if (line.delay_ms == 0) {
        links_forward();
    }
    line_stop();
    line.faulty = NULL;
    if (line.delay_ms > 0) {
        line_start();
    } else {
        frames_send(UINT64_MAX);
        close(line.fd);
    }
    return line.n_flipped;
}
