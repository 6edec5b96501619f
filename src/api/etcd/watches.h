/* Runs any number of etcd's watches on one client stream. This module is independent of the
 * protocol. The code for gRPC, HTTP or WebSocket owns the stream, decodes the requests and encodes
 * the responses.
 *
 * A client that reconnects resumes after the revision in the last response header. So a header
 * never names a revision whose events have not been sent yet.
 *
 * A watch gets the next page (batch) of events only while the client keeps reading. Otherwise the
 * watch only remembers its position. Each watch counts for the limit watches_max.
 *
 * A watch is canceled if its caller loses the right to watch its keys. If the caller's credentials
 * are no longer valid, the whole stream ends, because a client can present new credentials only on
 * a new stream.
 *
 * All functions run on the loop's thread. Any of them may end the stream through the callbacks
 * `send` or `fail`, so do not touch the stream after a call.
 */
#ifndef TIERKV_API_ETCD_WATCHES_H
#define TIERKV_API_ETCD_WATCHES_H

#include "api/etcd/watch_events.h"
#include "front/loop/waiting_client.h"
#include "front/watch/subscriber.h"
#include "security/login_term.h"

struct etcd_watch_create {
    struct kv_bytes key, range_end;
    int64_t start_revision, watch_id;
    bool progress_notify, prev_kv, fragment, no_puts, no_deletes;
};

struct etcd_watch_request {
    enum { WATCH_NOTHING, WATCH_CREATE, WATCH_CANCEL, WATCH_PROGRESS } type;
    /* The parameters of a WATCH_CREATE request. A WATCH_CANCEL request uses only create.watch_id.
     */
    struct etcd_watch_create create;
};

struct etcd_watch_answer {
    uint64_t revision; /* The revision in the response header; 0: none */
    int64_t watch_id;
    bool created, canceled, fragment;
    uint64_t compact_revision;
    const char *cancel_reason;      /* Why the watch was canceled, or NULL */
    const struct page_text *events; /* The encoded events, or NULL */
};

struct watches;

struct watches_form {
    const struct watch_events_form *events;
    /* Whether the client has read enough of the earlier responses, so that another one may be sent.
     */
    bool (*has_room)(struct watches *watches);
    /* Sends one response. Returns false if the stream has ended. */
    bool (*send)(struct watches *watches, const struct etcd_watch_answer *answer);
    /* Ends the stream. */
    void (*fail)(struct watches *watches, enum etcd_error error);
    bool copies; /* True if `send` copies the encoded events instead of sharing their buffer */
};

/* The watches of one stream. Embed this in the stream's struct. */
struct watches {
    const struct watches_form *form;
    struct loop *loop;
    const struct caller *caller;
    /* The lifetime of the caller's session token; unlimited by default. After it expires, a
     * create request ends the stream, even if the open watches continue (caller_outlast_token()) */
    struct login_term login;
    const char *client; /* The client's name for GET /watchers; borrowed. Empty by default */

    /* The remaining fields are private to watches.c. */
    /* Hash table of the watches by id. At first, `bucket` is its only bucket. */
    struct watch **buckets, *bucket;
    size_t n_buckets, n;
    int64_t next_id;
    h2o_linklist_t queue; /* The watches that wait to send a response or to ask for events */
    unsigned n_rereading, n_refused;
    struct page_text *fragments; /* The unsent fragments of a large response */
    int64_t fragments_id;
    uint64_t fragments_before, fragments_revision;
    /* The state of the client's unanswered WATCH_PROGRESS request, which asks up to which revision
     * all events have been sent. NULL if there is no such request. */
    struct catch_up *catch_up;
    bool asks_again;
    /* The response to WATCH_PROGRESS waits until all watches have sent their events. This is the
     * watch that was last found to be behind. The next check looks at it first. */
    const struct watch *lagging;
};

/* Initializes `watches`. `caller` is borrowed, and must stay valid until watches_close(). */
void watches_open(struct watches *watches, struct loop *loop, const struct caller *caller,
                  const struct watches_form *form);
void watches_close(struct watches *watches);

/* Executes a create, cancel or progress request.
 *
 * The response to WATCH_PROGRESS has the watch id -1, and reports a revision R. It is sent when all
 * watches have got the changes that this node had applied at the time of the request. It is delayed
 * while the start revision of any watch is greater than R + 1.
 */
void watches_request(struct watches *watches, const struct etcd_watch_request *request);

/* Sends pending responses. Call this when the stream has room again. */
void watches_go_on(struct watches *watches);
/* Checks the rights of all watches again, and sends the progress notifications that are due. Call
 * this about once a second. */
void watches_look(struct watches *watches, uint64_t now_ms);

#endif
