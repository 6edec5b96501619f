/* Connects the sharing of histories between members (sharing.h) to the Raft loop. Sends "frames",
 * which are the messages between members. Passes received frames, the loop's iterations and timer
 * ticks on to the other files of this folder. */
#include "cluster/replica/history/sharing.h"

#include "cluster/replica/health/agreement.h"
#include "cluster/replica/replica_private.h"

int history_sharing_open(struct history_sharing *sharing)
{
    sharing->landing = inbox_new();
    return sharing->landing != NULL ? 0 : -1;
}

void history_sharing_close(struct history_sharing *sharing)
{
    inbox_free(sharing->landing);
}

bool history_sharing_is_possible(const struct replica *replica)
{
    return !replica->sharing->has_ended && !replica->has_wrong_data;
}

void history_sharing_send(struct replica *replica, struct messages_envelope envelope,
                          const uint64_t *words, size_t n_words, const void *bytes, size_t n)
{
    if (!replica->sharing->has_ended) {
        (void)messages_words_send(&replica->driver, envelope, words, n_words, bytes, n);
    }
}

void history_sharing_receive(struct replica *replica, const struct messages_frame *frame)
{
    if (replica->sharing->has_ended || replica->has_wrong_data || !agreement_allows_copy(replica) ||
        frame->from == replica->identity.raft_id ||
        driver_server_find(&replica->driver, frame->from) == NULL) {
        return;
    }
    if (frame->kind == MESSAGES_REACH_WANTED) {
        history_reach_tell(replica, frame);
    } else if (frame->kind == MESSAGES_PART_WANTED) {
        history_serve_receive(replica, frame);
    } else if (frame->kind == MESSAGES_PART) {
        history_ask_receive(replica, frame);
    } else if (frame->run == replica->run) {
        history_reach_receive(replica, frame);
    }
}

void history_sharing_turn(struct replica *replica)
{
    history_lookups_land(replica);
    history_serve_turn(replica);
    history_query_turn(replica);
    history_copier_turn(replica);
    history_repairer_turn(replica);
}

void history_sharing_tick(struct replica *replica)
{
    replica->sharing->is_due = true;
    history_reach_tick(replica);
    history_ask_tick(replica);
    history_copier_tick(replica);
    history_repairer_tick(replica);
}

void history_sharing_abandon(struct replica *replica)
{
    replica->sharing->has_ended = replica->sharing->is_due = true;
    history_ask_abandon(replica);
    history_sharing_turn(replica);
}
