/* One front loop: a thread with an h2o event loop, connections, an inbox for replies, and a reader
 * of the engine. Only that thread may touch it, except for the members marked "any thread". */
#ifndef TIERKV_FRONT_LOOP_LOOP_H
#define TIERKV_FRONT_LOOP_LOOP_H

#define H2O_USE_LIBUV 0
#include <h2o.h>
#include <h2o/http1.h>
#include <h2o/http2.h>

#include "base/thread.h"
#include "cluster/replica/replica.h"
#include "front/loop/options.h"
#include "front/loop/room.h"
#include "runtime/budget.h"
#include "runtime/inbox.h"
#include "runtime/listeners.h"
#include "runtime/source.h"
#include "tiers/tiers.h"

#include <pthread.h>
#include <stdatomic.h>

struct access_lane;
struct grpc_front;
struct request;
struct grpc_session;
struct watching;

struct http_server {
    struct http_server_options options; /* The loop owns copies of the texts */
    h2o_globalconf_t config;
    uint16_t port, etcd_port; /* etcd_port 0: there is none */
    uint64_t started_ms;
    struct budget *budget; /* Of buffers_bytes_max */
    struct rooms_shared rooms;
    struct {                                              /* For buffers.c */
        _Atomic size_t held_bytes;                        /* By the connections of all loops */
        _Atomic size_t request_bytes;                     /* The same, without answers */
        _Atomic uint64_t refused_ms;                      /* When an answer last found no room */
        void (*look)(struct loop *loop, uint64_t now_ms); /* Measures what its connections hold */
    } buffers;
    struct cold_turns *cold_turns;   /* For runner.h */
    struct range_cache *range_cache; /* The same */
    struct list_sizes *list_sizes;   /* The same */
    _Atomic unsigned scans;          /* The same */
    _Atomic uint32_t connections;
    _Atomic uint32_t waiters; /* Requests that wait for changes: waiting_client.h */
    pthread_mutex_t watching_mutex;
    int watching_loops;                /* Those that want the feed of changes */
    struct audience *audience;         /* Who watches */
    struct logins *logins;             /* The thread for passwords */
    struct form_checker *form_checker; /* The thread for the forms of values */
    struct {                           /* For handshake.c */
        pthread_mutex_t mutex;
        struct throttle *throttle; /* NULL: there is no limit */
    } handshakes;
    struct metrics_port *metrics_port; /* NULL: there is none */
    size_t n_loops;
    struct loop *loops;
};

/* The kernel's counters of a connection at some time. */
struct connection_mark {
    uint64_t ms, received, taken;
};

struct connection {
    struct loop *loop;
    h2o_socket_t *socket;
    struct connection *next, **link;
    bool surplus;                /* Opened beyond connections_max */
    bool takes_grpc;             /* It has come to etcd_listen */
    struct handshake *handshake; /* NULL: it is over, or the port has no TLS */
    struct tls_socket *tls;      /* NULL: it has no TLS, or not yet */
    bool is_encrypted;           /* It has TLS, or relays a stream of a connection that has */
    struct source source;
    bool is_local;                 /* The client is on this machine */
    struct tls_names *certificate; /* Whom it names, from malloc; NULL: the client has shown none */
    struct remembered_caller *remembered; /* For caller.c */
    struct repeated_field *repeated_field;
    bool unknown;                /* Its first bytes have yet to say whether it is gRPC's */
    struct grpc_session *grpc;   /* NULL: libh2o's */
    struct websocket *websocket; /* NULL: it has not become one */
    int lingering_fd; /* For linger.c: a copy of the descriptor, which outlives this one; or -1 */
    /* For waiter.c */
    bool quiet; /* The HTTP/1 request waits for changes */
    size_t
        pinned_bytes; /* Of the blobs that its responses keep. Blobs count in the budget themselves */
    /* For room.c: what its bodies were granted, and how many wait */
    size_t granted_bytes, n_bodies_waiting;
    /* The rest is for patrol.c, as of its last check. */
    size_t held_bytes, answer_bytes; /* For its requests; for their answers, without blobs */
    bool receiving, answering;       /* Of at least one request */
    bool waiting;                    /* For an HTTP/1 request */
    bool cut;                        /* It closes as soon as libh2o notices */
    uint64_t busy_ms; /* Since when every check found it receiving or answering; or 0 */
    struct connection_mark stall_mark, pace_mark;
    bool sends_slowly, reads_slowly; /* In the last second or so */
    uint64_t lead_bytes;             /* How far its reading is ahead of the slowest rate allowed */
    uint64_t reading_ms; /* When it was last found to have read answers for a second; or 0 */
    uint64_t waiting_ms; /* Since when it waits, and what had been sent then */
    size_t written_mark;
};

struct loop {
    struct http_server *server;
    h2o_context_t context;
    h2o_accept_ctx_t accept;
    struct thread thread;
    /* One for each address. Those behind the first `n_http_listeners` take gRPC, too. */
    h2o_socket_t *listeners[2 * LISTENERS_MAX];
    size_t n_listeners, n_http_listeners;
    uint64_t accept_again_ms;   /* When to accept connections again after a failure; or 0 */
    uint64_t accept_warned_ms;  /* Last log line about such a failure */
    uint64_t surplus_warned_ms; /* Last log line about too many connections */
    h2o_socket_t *inbox_socket;
    h2o_socket_t *reader_socket;
    h2o_socket_t *questions_socket; /* Of other members. Only the first loop has it */
    struct inbox *inbox;            /* Replies of the replica */
    uint64_t replies_us;            /* When the current replies were taken from the inbox */
    h2o_socket_t *passwords_socket;
    struct inbox *passwords;             /* For passwords.c */
    struct grants *grants;               /* See loop_grants() */
    const struct rules *rules;           /* See loop_rules() */
    struct schema_checks *schema_checks; /* For schema_check.c; may be NULL */
    struct tiers_reader *reader;
    struct access_lane *trace; /* NULL: reads are not traced */
    unsigned reads_begun;      /* May overflow */
    struct connection *connections;
    struct {
        struct lingering *oldest, *newest;
        size_t n;
    } lingering;      /* For linger.c */
    size_t n_waiting; /* Unfinished operations and disk reads, also of vanished requests */
    struct busy_reads {
        struct request *first, *last;
    } busy_warm, busy_cold;         /* Reads for which the engine had no room, by their disk */
    struct request *waiting_oldest; /* Waiting requests by age, for the timeout */
    struct request *waiting_newest;
    uint64_t look_us;         /* When to look next whether their clients are there */
    uint64_t cut_off_look_us; /* When to ask next whether the node is cut off */
    struct replica_operation *outgoing_first, *outgoing_last; /* Submitted in this round */
    struct {                                                  /* For buffers.c */
        uint64_t check_ms;                                    /* When the next check is due */
        uint64_t looked_ms;                                   /* Time of the last check */
        size_t standing_bytes, answer_bytes; /* What it has counted in the budget */
        size_t held_bytes, request_bytes;    /* Its parts of the server's */
        size_t small_bytes;                  /* Of answer_bytes: its part of rooms.granted */
        size_t spare_bytes;                  /* Of answer_bytes: for the next answers */
        size_t made_bytes;                   /* Answers and messages since the last check */
        /* Any thread: the most that one of its connections holds; the same without answers */
        _Atomic size_t largest_bytes, largest_request_bytes;
        uint64_t pressed_ms; /* Since when requests wait for memory; or 0 */
        uint64_t warned_ms;
    } buffers;
    struct rooms rooms;
    struct {                          /* For handshake.c */
        struct tls_socket_room *room; /* NULL: clients have no TLS */
        size_t n_waiting;             /* For their turn */
        uint64_t failure_warned_ms, flood_warned_ms;
    } handshakes;
    h2o_linklist_t compressing; /* Responses that wait: see http/gzip.h */
    struct runners *runners;
    struct gate *gate;
    struct topics *topics;
    size_t n_keyless_waiters;   /* Waiting clients that watch no keys, but need a leader, too */
    struct watching *watching;  /* Requests that wait for changes */
    struct grpc_front *grpc;    /* NULL: there is no listener for it */
    struct request *spare;      /* For the next GET: most need one only for a moment */
    struct request *consistent; /* Reads that the next read-index operation will serve */
    struct {                    /* For every answer; renewed when the view's version changes */
        uint64_t version;
        bool known;
        char leader[256];
        size_t leader_len;
        char term[24];
        size_t term_len;
        enum replica_role role;
        uint64_t cluster_version;
        bool is_removed; /* This node is no member any more */
    } view;
    struct { /* For stale reads; renewed every few milliseconds */
        uint64_t renewed_ms;
        uint64_t ms;         /* Of the state, at that time */
        bool is_sole_leader; /* The only voter, whose state has no age */
    } age;
    _Atomic bool stopping;        /* Any thread */
    _Atomic uint64_t drain_until; /* Any thread: monotonic ms */
};

/* How long a connection without a request stays open. */
static inline uint32_t http_server_keepalive_ms(const struct http_server *server)
{
    return server->options.idle_timeout_ms + server->options.idle_grace_ms;
}

/* Lets the loop watch a descriptor that someone else owns. NULL: there are no more descriptors. */
h2o_socket_t *loop_descriptor_watch(struct loop *loop, int fd, h2o_socket_cb callback);
/* Updates the loop's view of the replica. */
void loop_view_renew(struct loop *loop);
/* See replica_status.state_age_ms. Never less than the true age. Ask before the read. */
uint64_t loop_state_age_ms(struct loop *loop);
/* Whether this node has yet to get its first data from a cluster. It then cannot answer even a stale read: clients
 * would take its empty store for deleted keys. */
bool loop_lacks_state(struct loop *loop);

#endif
