/* The state of the client-facing server, of its event loops, and of their connections.
 *
 * A front loop is a thread with a libh2o event loop, its connections, an inbox for the replica's
 * replies, and a reader of the storage engine. Only that thread may touch a loop, except for the
 * fields marked "any thread".
 *
 * Terms of the front:
 * - A turn is one iteration of the loop (server/thread.c). It reads the sockets, delivers the
 *   replica's replies, resumes the runners, and at last sends its operations to the replica.
 * - A request (request.h) exists only for a client that has to wait.
 * - A call is the core's work on a request, in steps that do no I/O. Its runner carries them out
 *   (runner.h).
 * - An operation is a request's message to the replica, and returns with the result.
 *
 * The first example is `PUT /key/port` with the body "80", on the leader. A plain write needs no
 * call:
 *
 *   turn 1     libh2o reads the connection. http/entry.c checks the headers, and
 *              http/authenticate.c the caller. The endpoint encodes a command as an operation.
 *              request_new()              The request is WAITING, and its timeout runs.
 *              request_submit()           The operation passes the rules (rules/write_gate.h), and
 *                                         takes a second reference to the request.
 *              request_outgoing_flush()   All operations of the turn go to the replica together.
 *   Raft loop  The command is replicated and applied. The operation enters the loop's inbox.
 *   turn 2     request_replies()          The endpoint gets the operation with the new revision.
 *              request_take()             The request is ANSWERED, and the endpoint responds.
 *              request_leave()            libh2o has sent the response. The request is CLOSED.
 *
 * If the client is found gone between the turns, the request is closed early. The operation's
 * reference keeps it alive, and turn 2 only frees both. The write may still be applied.
 *
 * The second example is etcd's Range of the key "port", whose value lies on the cold disk:
 *
 *   turn 1     grpc/stream.c reads the message. The endpoint creates a request and a runner.
 *              KV_STEP_CONFIRM            The call needs a read index. All such reads of the turn
 *                                         share one operation (request_consistent_flush).
 *   Raft loop  A majority confirms the leader. The operation enters the loop's inbox.
 *   turn 2     KV_STEP_GET                request_read() misses the hot tier, and finds the
 *                                         value's place in the warm index. The engine starts the
 *                                         disk read, and returns TIERS_PENDING.
 *   ...        The loop serves other connections.
 *   turn 3     The engine's reader signals that the read is complete. The call gets the record.
 *              KV_STEP_DONE               The endpoint encodes the response, and takes the request.
 *              grpc_turn()                The response is sent. The stream closes, and with it the
 *                                         runner and the request.
 *
 * A native GET of one key takes the same steps without a call (api/native/short_path.c). If the
 * read lease holds and the value is in memory, it is answered in turn 1, without a request.
 */
#ifndef TIERKV_FRONT_LOOP_LOOP_H
#define TIERKV_FRONT_LOOP_LOOP_H

#define H2O_USE_LIBUV 0
#include <h2o.h>
#include <h2o/http1.h>
#include <h2o/http2.h>

#include "base/container.h"
#include "base/thread.h"
#include "cluster/replica/replica.h"
#include "front/loop/options.h"
#include "front/loop/reservation.h"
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

struct front_server {
    /* The server's settings. It owns copies of their strings, except those that options.h marks as
     * borrowed. */
    struct front_server_options options;
    h2o_globalconf_t config;
    uint16_t port, etcd_port; /* etcd_port is 0 without etcd_listen */
    uint64_t started_ms;
    struct budget *budget; /* The memory budget for requests; its limit is buffers_bytes_max */
    struct reservations_shared reservations;
    struct { /* Memory accounting, used by buffers.c and connection_monitor.c */
        _Atomic size_t held_bytes; /* Memory held by the connections of all loops */
        /* The part of held_bytes that is held for requests rather than for responses. */
        _Atomic size_t request_bytes;
        /* The memory that the kernel holds for the sockets of all loops, and the most that the node
         * has room for (front_server_sockets_limit). */
        _Atomic size_t socket_bytes, socket_bytes_max;
        _Atomic uint64_t refused_ms; /* When a response was last refused memory */
        /* Measures the memory that a loop's connections hold. */
        void (*look)(struct loop *loop, uint64_t now_ms);
    } buffers;
    struct cold_queue *cold_queue;   /* Schedules the list requests that read the cold disk */
    struct range_cache *range_cache; /* Caches the encoded results of list requests */
    struct list_sizes *list_sizes;   /* The result sizes of recent large list requests */
    struct count_cache *count_cache; /* How many keys recently listed ranges have */
    struct order_cache *order_cache; /* The keys of queues and locks, by their age */
    atomic_bool tiers_are_roomy;     /* As of the last front_server_tiers_measure() */
    /* The number of requests in progress that scan many keys, to search them or to sum their sizes.
     */
    _Atomic unsigned scans;
    _Atomic uint32_t connections;
    _Atomic uint32_t waiters; /* The number of requests that wait for changes (waiting_client.h) */
    pthread_mutex_t watching_mutex;
    /* The number of loops that need to be sent the changes of keys, for their watches. */
    int watching_loops;
    struct watcher_registry *watcher_registry; /* Records which clients watch which keys */
    struct logins *logins;                     /* The thread that hashes and verifies passwords */
    struct sign_ins *sign_ins;                 /* The thread that verifies ID tokens */
    /* The threads that check values against formats and schemas. */
    struct rule_checker *rule_checker;
    struct rule_rate *rule_rate; /* Limits how often a team changes its rules */
    struct {                     /* The rate limit for TLS handshakes (handshake.c) */
        pthread_mutex_t mutex;
        struct throttle *throttle; /* NULL if there is no limit */
    } handshakes;
    struct metrics_port *metrics_port; /* NULL without metrics_listen */
    size_t n_loops;
    struct loop *loops;
};

/* A sample of a connection's TCP counters at the time `ms`: the bytes received, and the bytes that
 * the client has acknowledged (`taken`). */
struct loop_connection_mark {
    uint64_t ms, received, taken;
};

/* The last measurement of a socket's memory in the kernel (socket_memory.h). */
struct loop_connection_socket_memory {
    uint64_t measured_ms;
    uint64_t moved_bytes, moved_ms; /* Bytes received and acknowledged, and until when */
    size_t bytes, unsent_bytes;
    bool is_fast;  /* The socket has the higher limit of unsent bytes */
    bool is_stuck; /* The socket has a queue, and has moved no byte since the measurement before */
};

struct loop_connection {
    struct loop *loop;
    h2o_socket_t *socket;
    struct loop_connection *next, **link;
    bool surplus;                /* Opened beyond connections_max */
    bool takes_grpc;             /* Accepted on etcd_listen, so the client may speak gRPC */
    struct handshake *handshake; /* The TLS handshake in progress, or NULL */
    struct tls_socket *tls;      /* NULL until a TLS handshake has completed */
    bool is_encrypted;           /* Uses TLS, or relays a stream of a TLS connection */
    struct source source;
    bool is_local; /* The client is on this machine */
    /* The names in the client certificate, from malloc; NULL without a certificate. */
    struct tls_names *certificate;
    struct remembered_caller *remembered; /* The cached credentials (caller.c), or NULL */
    struct repeated_field *repeated_field;
    bool unknown;                /* The protocol, gRPC or HTTP, is not known yet */
    struct grpc_session *grpc;   /* NULL unless the connection speaks gRPC */
    struct websocket *websocket; /* NULL unless the connection was upgraded to a WebSocket */
    /* A duplicate descriptor that keeps the socket open after the close (linger.c), or -1. */
    int lingering_fd;
    /* The connection's request is a watch or long poll that waits for a change, and is sending
     * nothing (waiter.c). Only used for HTTP/1. */
    bool quiet;
    /* The size of the shared buffers (blobs) that this connection's responses refer to. A blob is
     * charged to the budget separately. */
    size_t pinned_bytes;
    /* The memory reserved for this connection's request bodies, and the number of bodies that wait
     * for memory (reservation.c). */
    size_t granted_bytes, n_bodies_waiting;
    /* connection_monitor.c updates the remaining fields each time it checks the connections. */
    /* Memory held for requests, and memory held for responses (not counting pinned_bytes). */
    size_t held_bytes, answer_bytes;
    struct loop_connection_socket_memory socket_memory;
    /* `receiving`: at least one request is arriving. `answering`: at least one response is being
     * sent. */
    bool receiving, answering;
    bool waiting; /* The connection waits for the next HTTP/1 request */
    bool cut;     /* The server has aborted the connection; it closes as soon as libh2o notices */
    /* Since when the connection has been receiving or sending at every check, or 0. */
    uint64_t busy_ms;
    struct loop_connection_mark stall_mark, pace_mark;
    /* In about the last second, the client sent its request, or read its responses, below the
     * required minimum rate. */
    bool sends_slowly, reads_slowly;
    /* How many more bytes the client has read than the required minimum rate demands. This credit
     * lets the client pause without counting as slow. */
    uint64_t lead_bytes;
    uint64_t reading_ms; /* When the client last read responses fast enough, or 0 */
    /* When the connection became idle. written_mark holds the bytes sent until then. */
    uint64_t waiting_ms;
    size_t written_mark;
};

struct loop {
    struct front_server *server;
    h2o_context_t context;
    h2o_accept_ctx_t accept;
    struct thread thread;
    /* One listening socket for each address. The sockets from index `n_http_listeners` on also
     * accept gRPC. */
    h2o_socket_t *listeners[2 * LISTENERS_MAX];
    size_t n_listeners, n_http_listeners;
    uint64_t accept_again_ms;   /* When to accept connections again after a failure; or 0 */
    uint64_t accept_warned_ms;  /* When a failed accept was last logged */
    uint64_t surplus_warned_ms; /* When an excess of connections was last logged */
    /* The sockets that signal the inboxes and the reader (server/thread.c). */
    h2o_socket_t *signals[4];
    size_t n_signals;
    struct inbox *inbox;   /* Replies of the replica */
    bool has_replies;      /* libh2o has reported that `inbox` is readable */
    uint64_t replies_us;   /* When the current replies were taken from the inbox */
    struct inbox *jobs;    /* Results of passwords.c, id_tokens.c and schema_check.c */
    struct grants *grants; /* Cached users and roles; read them with loop_grants() */
    /* Cached formats, schemas and quotas of key prefixes; read them with loop_rules(). */
    const struct rules *rules;
    /* Validates new schemas (schema_check.c); NULL until first used. */
    struct worker *schema_worker;
    h2o_linklist_t schema_checks; /* Its jobs whose results have not been taken yet */
    struct tiers_reader *reader;
    /* The buffer in which this loop records which keys are read; NULL if reads are not traced. */
    struct access_lane *trace;
    unsigned reads_begun; /* Counts reads, to sample their latency; may wrap around */
    struct loop_connection *connections;
    struct {
        h2o_linklist_t list; /* The oldest first */
        size_t n;
    } lingering; /* Closed connections whose input is still being discarded (linger.c) */
    /* Unfinished operations and disk reads, including those whose clients have disconnected. */
    size_t n_waiting;
    struct loop_busy_reads {
        struct request *first, *last;
    } busy_warm, busy_cold;   /* For each disk: reads to retry because the engine was busy */
    h2o_linklist_t waiting;   /* The waiting requests, oldest first, for timeouts */
    uint64_t look_us;         /* When to check next for disconnected clients */
    uint64_t cut_off_look_us; /* When to check next whether the node is cut off from the leader */
    /* Operations to send to the replica at the end of this loop iteration. */
    struct replica_operation *outgoing_first, *outgoing_last;
    struct {                /* Memory accounting, used by buffers.c and connection_monitor.c */
        uint64_t check_ms;  /* When this loop next measures how much memory its connections hold */
        uint64_t looked_ms; /* When this loop last measured how much memory its connections hold */
        /* The bytes that this loop has charged to server->budget: standing_bytes for open requests,
         * and answer_bytes for responses. */
        size_t standing_bytes, answer_bytes;
        /* This loop's parts of the totals of the same names in server->buffers. */
        size_t held_bytes, request_bytes, socket_bytes;
        /* The part of answer_bytes that consists of small reservations, each at most an eighth of
         * the memory budget. They are counted separately because a part of the budget is set aside
         * for them (reservation.h). server->reservations.granted has the sum for all loops. */
        size_t small_bytes;
        size_t spare_bytes; /* The part of answer_bytes that is reserved for future responses */
        /* Bytes of responses and stream messages built since the connections' memory was last
         * measured. */
        size_t made_bytes;
        /* The most memory that a single connection of this loop holds, with and without its
         * responses. Any thread may read these. */
        _Atomic size_t largest_bytes, largest_request_bytes;
        uint64_t pressed_ms; /* Since when requests have been waiting for memory, or 0 */
        uint64_t warned_ms;
    } buffers;
    struct reservations reservations;
    struct {                                /* TLS state of this loop (handshake.c) */
        struct tls_socket_buffers *buffers; /* Shared by the TLS sockets; NULL if TLS is off */
        size_t n_waiting;                   /* Handshakes that the rate limit is delaying */
        uint64_t failure_warned_ms, flood_warned_ms;
    } handshakes;
    h2o_linklist_t compressing; /* Responses that wait for gzip compression (http/gzip.h) */
    struct runners *runners;
    struct gate *gate;
    struct topics *topics;
    /* The number of long polls on the service catalog. They watch no keys, but like watches they
     * need a leader. */
    size_t n_keyless_waiters;
    struct watching *watching; /* The state of all watches on this loop (watching.h) */
    struct grpc_front *grpc;   /* The gRPC state; NULL without etcd_listen */
    /* A preallocated struct request for the next read of a key. It is reused unless that read has
     * to wait. */
    struct request *spare;
    /* Linearizable reads that wait for the next request for a Raft read index. One such request
     * serves all of them. */
    struct request *consistent;
    struct { /* Cached replica status, needed for every response; see loop_view_renew() */
        uint64_t version;
        bool known;
        char leader[256];
        size_t leader_len;
        char term[24];
        size_t term_len;
        enum replica_role role;
        bool is_removed;                        /* This node has been removed from the cluster */
        char shut_cause[REPLICA_REFUSAL_BYTES]; /* Empty unless the node is shut */
    } view;
    /* How far this node's data may lag behind the cluster, for reads that accept stale data. The
     * value is cached, and refreshed every few milliseconds. */
    struct {
        uint64_t renewed_ms;
        uint64_t ms;         /* The upper bound of the lag, as it was at the time renewed_ms */
        bool is_sole_leader; /* This node leads as the only voter, so its state is always current */
    } age;
    struct {        /* The report of GET /status/health, which this loop's clients share */
        char *text; /* From malloc, or NULL */
        uint64_t made_ms;
        struct request *waiting; /* The requests that wait for the next report, linked by `next` */
    } health;
    _Atomic bool stopping;        /* Tells the loop to shut down; any thread */
    _Atomic uint64_t drain_until; /* The shutdown deadline, in monotonic ms; any thread */
};

/* How long a connection without a request stays open. */
static inline uint32_t front_server_keepalive_ms(const struct front_server *server)
{
    return server->options.idle_timeout_ms + server->options.idle_grace_ms;
}

/* Makes the loop call `callback` when `fd` is readable. The returned socket uses a duplicate, so
 * the caller keeps ownership of `fd`. Returns NULL if no descriptor is available. */
h2o_socket_t *loop_descriptor_watch(struct loop *loop, int fd, h2o_socket_cb callback);
/* Aborts the connection. It closes as soon as libh2o notices. */
void loop_connection_cut(struct loop_connection *connection);
/* Limits a kind of warning to one a minute. Returns whether to log it now. *warned_ms is the time
 * of the last one, or 0. */
bool loop_warning_is_due(uint64_t *warned_ms);
/* Refreshes loop->view if the replica's status has changed. */
void loop_view_renew(struct loop *loop);
/* Returns an upper bound on how far this node's state lags behind the cluster, as in
 * replica_status.state_age_ms. Call this before the read whose staleness matters. */
uint64_t loop_state_age_ms(struct loop *loop);
/* Returns whether this node is joining a cluster and has received no data yet. Such a node must
 * refuse even stale reads, because clients would conclude that their keys were deleted. */
bool loop_lacks_state(struct loop *loop);
/* Whether this node serves nobody (replica_shut_cause). If so, loop->view.shut_cause says why. */
bool loop_is_shut(struct loop *loop);

#endif
