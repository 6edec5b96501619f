/* Sends hints, the keys that clients read often, from the leader to the other members. hint_relay.h
 * has the protocol. If a member is new, has restarted or has missed hints, the leader's engine
 * repeats the keys of its hot tier. */
#include "cluster/replica/hint_relay.h"

#include "cluster/replica/health/catch_up.h"
#include "cluster/replica/leadership.h"
#include "cluster/replica/replica_private.h"

#include "cluster/replica/messages/member_request.h"
#include "tiers/hints.h"

#include <string.h>

/* The size limit of a batch of hints. hint_relay_turn sends one batch, so a member gets at most 320
 * KiB a second. */
#define BATCH_BYTES_MAX (32u << 10)
/* A member gets no hints while more than this many bytes of Raft's messages are queued for it. */
#define BACKLOG_BYTES_MAX (128u << 10)

/* A member repeats its request after this time, because the request or the response may be lost. */
#define ASK_AGAIN_MS 2000
/* The leader forgets a member that has not asked for this long. */
#define SILENT_MS_MAX 5000
/* The leader holds a batch back for at most this long, to wait until all members are ready for it.
 */
#define WAIT_MS_MAX 400
/* A member asks for no hints if its data lags behind the cluster by more than one heartbeat
 * interval plus this time. Catching up is more urgent, and the member may lack the keys. */
#define LAG_MS_MAX 5000

/* ---- As the leader ---- */

static bool is_present(const struct hint_receiver *receiver, uint64_t now_ms)
{
    return receiver->asked_ms != 0 && now_ms - receiver->asked_ms < SILENT_MS_MAX;
}

void hint_relay_asked(struct replica *replica, const struct messages_frame *frame)
{
    struct hint_receiver *receivers = replica->hint_relay->receivers, *place = NULL;
    const uint64_t now_ms = replica_now_ms(replica);
    if (!driver_is_leader(&replica->driver) ||
        driver_server_find(&replica->driver, frame->from) == NULL) {
        return;
    }
    for (size_t i = 0; i < REPLICA_MEMBERS_MAX && (place == NULL || place->id != frame->from);
         i++) {
        if (receivers[i].id == frame->from || !is_present(&receivers[i], now_ms)) {
            place = &receivers[i];
        }
    }
    if (place == NULL) {
        return;
    }
    if (!is_present(place, now_ms) || place->run != frame->run || place->losses != frame->number) {
        tiers_hints_repeat(replica->tiers);
    }
    *place = (struct hint_receiver){.id = frame->from,
                                    .run = frame->run,
                                    .losses = frame->number,
                                    .asked_ms = now_ms,
                                    .waits = true};
}

static bool is_ready(struct replica *replica, const struct hint_receiver *receiver)
{
    if (driver_server_find(&replica->driver, receiver->id) == NULL) {
        return false;
    }
    const struct driver_peer *peer = driver_peer(&replica->driver, receiver->id);
    return receiver->waits && peer != NULL && peer->queued_bytes <= BACKLOG_BYTES_MAX;
}

/* Takes one batch of hints from the engine, and sends it to each member that is ready for it. */
static void hints_send(struct replica *replica, uint64_t now_ms)
{
    struct hint_relay *relay = replica->hint_relay;
    size_t n_present = 0, n_ready = 0;
    for (size_t i = 0; i < REPLICA_MEMBERS_MAX; i++) {
        if (is_present(&relay->receivers[i], now_ms)) {
            n_present++;
            n_ready += is_ready(replica, &relay->receivers[i]);
        }
    }
    if (n_ready == 0 || (n_ready < n_present && now_ms - relay->taken_ms < WAIT_MS_MAX)) {
        return;
    }
    unsigned char batch[BATCH_BYTES_MAX];
    const size_t bytes = tiers_hints_take(replica->tiers, batch, sizeof(batch));
    relay->taken_ms = now_ms;
    for (size_t i = 0; bytes > 0 && i < REPLICA_MEMBERS_MAX; i++) {
        struct hint_receiver *receiver = &relay->receivers[i];
        if (!is_present(receiver, now_ms)) {
            continue;
        }
        if (is_ready(replica, receiver) &&
            messages_words_send(
                &replica->driver,
                (struct messages_envelope){MESSAGES_HINTS, receiver->id, replica->run, bytes, NULL},
                NULL, 0, batch, bytes)) {
            receiver->waits = false;
        } else {
            /* The member misses this batch. Its next request will make the engine repeat the hints.
             */
            receiver->losses = UINT64_MAX;
        }
    }
}

/* ---- As a follower ---- */

static void hints_ask(struct replica *replica, uint64_t now_ms)
{
    struct hint_relay *relay = replica->hint_relay;
    const raft_id leader = leadership_leader(replica);
    const uint64_t current_ms = atomic_load(&replica->catch_up->current_ms);
    if (leader == 0 || current_ms == 0 ||
        now_ms > current_ms + replica->options.heartbeat_ms + LAG_MS_MAX) {
        relay->ask_ms = 0;
    } else if (now_ms >= relay->ask_ms || leader != relay->asked) {
        member_request_send(
            replica, leader,
            (struct member_message){.kind = MESSAGES_HINTS_WANTED, .number = relay->losses});
        relay->asked = leader;
        relay->ask_ms = now_ms + ASK_AGAIN_MS;
    }
}

void hint_relay_receive(struct replica *replica, const struct messages_frame *frame)
{
    struct hint_relay *relay = replica->hint_relay;
    if (frame->from != relay->asked) {
        return;
    }
    /* If the stated size exceeds the frame, pass an empty batch, which the engine counts as
     * invalid. The engine checks the contents itself. */
    const size_t bytes = frame->number <= frame->bytes ? (size_t)frame->number : 0;
    relay->losses += tiers_hints_put(replica->tiers, frame->payload, bytes) == TIERS_BUSY;
    relay->ask_ms = 0;
    hints_ask(replica, replica_now_ms(replica));
}

void hint_relay_turn(struct replica *replica)
{
    if (driver_is_leader(&replica->driver)) {
        replica->hint_relay->asked = 0;
        hints_send(replica, replica_now_ms(replica));
    } else {
        memset(replica->hint_relay->receivers, 0, sizeof(replica->hint_relay->receivers));
        hints_ask(replica, replica_now_ms(replica));
    }
}
