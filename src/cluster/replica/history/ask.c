/* Sends a history query to one member, and fetches the answer part by part. sharing.h has the
 * messages. The callers limit the number of open queries.
 *
 * A request without a response is repeated. The query fails with REPLICA_UNREACHABLE if no part
 * arrives within its patience_ms.
 */
#include "base/array.h"
#include "cluster/replica/history/sharing.h"
#include "cluster/replica/replica_private.h"

#include <stdlib.h>

/* An unanswered request is repeated after this time. The repetition also tells the member that this
 * node is still waiting. */
#define REPEAT_MS 1000

/* Returns the size of the next part to request. All open queries share the flow-control window, and
 * each takes at most half of it. */
static size_t part_bytes(const struct replica *replica)
{
    const struct history_sharing *sharing = replica->sharing;
    size_t n = 0;
    for (const struct history_asking *at = sharing->askings; at != NULL; at = at->next) {
        n++;
    }
    return window_bytes(&sharing->window, replica_now_ms(replica)) / (n > 2 ? n : 2);
}

static void part_ask(struct replica *replica, struct history_asking *asking)
{
    const size_t bytes = asking->n == 0 ? asking->question_bytes : 0;
    const uint64_t words[] = {asking->n, part_bytes(replica), bytes};
    asking->sent_ms = replica_now_ms(replica);
    history_sharing_send(replica,
                         (struct messages_envelope){MESSAGES_PART_WANTED, asking->to, replica->run,
                                                    asking->number, NULL},
                         words, 3, asking->question, bytes);
}

void history_ask(struct replica *replica, struct history_asking *asking, raft_id to)
{
    struct history_sharing *sharing = replica->sharing;
    asking->next = sharing->askings;
    sharing->askings = asking;
    asking->to = to;
    asking->number = ++sharing->number;
    asking->progress_ms = replica_now_ms(replica);
    asking->n = asking->capacity = 0;
    part_ask(replica, asking);
}

static int answer_decode(const struct history_asking *asking, struct replica_operation **ret_answer)
{
    struct history_moment moment;
    struct replica_operation *answer =
        history_question_decode(asking->question, asking->question_bytes, &moment);
    if (answer == NULL || !history_answer_decode(asking->answer, asking->n, moment, answer)) {
        replica_operation_free(answer);
        return REPLICA_HISTORY_FAILED;
    }
    *ret_answer = answer;
    return 0;
}

static void asking_end(struct replica *replica, struct history_asking **link, int status)
{
    struct history_asking *asking = *link;
    struct replica_operation *answer = NULL;
    *link = asking->next;
    if (status == 0) {
        status = answer_decode(asking, &answer);
    }
    free(asking->answer);
    asking->answer = NULL;
    asking->done(replica, asking, status, answer);
}

/* Handles one part of an answer: checks it, appends it, and then requests the next part or
 * completes the query. */
void history_ask_receive(struct replica *replica, const struct messages_frame *frame)
{
    struct bytes_reader payload = bytes_reader_of(frame->payload, frame->bytes);
    struct history_asking **link = &replica->sharing->askings;
    while (*link != NULL && ((*link)->number != frame->number || (*link)->to != frame->from)) {
        link = &(*link)->next;
    }
    struct history_asking *asking = *link;
    const uint64_t status = bytes_get(&payload, 8), stamp = bytes_get(&payload, 8);
    const uint64_t total = bytes_get(&payload, 8), offset = bytes_get(&payload, 8);
    const uint64_t n = bytes_get(&payload, 8);
    const void *bytes = bytes_take(&payload, n);
    replica->sharing->received_bytes += payload.failed ? 0 : n;
    if (asking == NULL || payload.failed || offset != asking->n) {
        return;
    }
    if (offset == 0) {
        asking->stamp = stamp;
        asking->total = total;
    }
    if (status != 0 || stamp != asking->stamp) {
        /* End the query if the member reports an error, or if `stamp`, the id of the answer, has
         * changed. A changed id means that the member has computed a new answer, which does not
         * continue the parts received so far. */
        const bool passes = status == 0 || status == (uint64_t)-REPLICA_BUSY;
        asking_end(replica, link, passes ? REPLICA_BUSY : REPLICA_HISTORY_FAILED);
        return;
    }
    if (total != asking->total || total > HISTORY_ANSWER_BYTES_MAX || n == 0 ||
        n > total - offset || !array_reserve(&asking->answer, &asking->capacity, offset + n)) {
        asking_end(replica, link, REPLICA_HISTORY_FAILED);
        return;
    }
    const uint64_t now = replica_now_ms(replica);
    memcpy(asking->answer + offset, bytes, n);
    if (offset > 0) {
        /* Measure the network's speed from the time that this part took. Skip the first part, whose
         * time includes the member's disk reads. */
        window_arrived(&replica->sharing->window, n, now - asking->progress_ms, now);
    }
    asking->n += n;
    asking->progress_ms = now;
    if (asking->n < total) {
        part_ask(replica, asking);
    } else {
        asking_end(replica, link, 0);
    }
}

void history_ask_tick(struct replica *replica)
{
    const uint64_t now = replica_now_ms(replica);
    struct history_asking **link = &replica->sharing->askings;
    for (struct history_asking *asking; (asking = *link) != NULL;) {
        if (now - asking->progress_ms >= asking->patience_ms ||
            driver_server_find(&replica->driver, asking->to) == NULL) {
            history_reach_doubt(replica, asking->to);
            asking_end(replica, link, REPLICA_UNREACHABLE);
            link = &replica->sharing->askings; /* The callback may have changed the list */
            continue;
        }
        if (now - asking->sent_ms >= REPEAT_MS) {
            part_ask(replica, asking);
        }
        link = &asking->next;
    }
}

void history_ask_abandon(struct replica *replica)
{
    while (replica->sharing->askings != NULL) {
        asking_end(replica, &replica->sharing->askings, REPLICA_SHUTDOWN);
    }
}
