/* Sends a history query to one member, and fetches the answer part by part. sharing.h has the
 * messages. The callers limit the number of open queries.
 *
 * A request without a response is repeated. The query fails with REPLICA_UNREACHABLE if no part
 * arrives within its patience_ms.
 */
#include "base/container.h"
#include "base/number.h"
#include "cluster/replica/history/sharing.h"
#include "cluster/replica/replica_private.h"

/* An unanswered request is repeated after this time. The repetition also tells the member that this
 * node is still waiting. */
#define REPEAT_MS 1000

/* Returns the size of the next part to request. All open queries share the flow-control window, and
 * each takes at most half of it. */
static size_t part_bytes(const struct replica *replica)
{
    const struct history_sharing *sharing = replica->sharing;
    return window_bytes(&sharing->window, replica_now_ms(replica)) /
           number_max(sharing->askings.n, 2);
}

static void part_ask(struct replica *replica, struct history_asking *asking)
{
    const size_t bytes = asking->answer.n == 0 ? asking->question_bytes : 0;
    const uint64_t words[] = {asking->answer.n, part_bytes(replica), bytes};
    history_sharing_send(
        replica,
        member_request_envelope(replica, &asking->open, MESSAGES_PART_WANTED, asking->open.to),
        words, 3, asking->question, bytes);
}

void history_ask(struct replica *replica, struct history_asking *asking, raft_id to)
{
    member_request_open(replica, &replica->sharing->askings, &asking->open, to);
    asking->progress_ms = replica_now_ms(replica);
    part_ask(replica, asking);
}

static int answer_decode(const struct history_asking *asking, struct replica_operation **ret_answer)
{
    struct history_moment moment;
    struct replica_operation *answer =
        history_question_decode(asking->question, asking->question_bytes, &moment);
    if (answer == NULL ||
        !history_answer_decode(asking->answer.bytes, asking->answer.n, moment, answer)) {
        replica_operation_free(answer);
        return REPLICA_HISTORY_FAILED;
    }
    *ret_answer = answer;
    return 0;
}

static void asking_end(struct replica *replica, struct history_asking *asking, int status)
{
    struct replica_operation *answer = NULL;
    member_request_close(&asking->open);
    if (status == 0) {
        status = answer_decode(asking, &answer);
    }
    member_request_parts_clear(&asking->answer);
    asking->done(replica, asking, status, answer);
}

/* Handles one part of an answer: checks it, appends it, and then requests the next part or
 * completes the query. */
void history_ask_receive(struct replica *replica, const struct messages_frame *frame)
{
    struct bytes_reader payload = bytes_reader_of(frame->payload, frame->bytes);
    struct member_request *open = member_request_find(replica, &replica->sharing->askings, frame);
    const uint64_t status = bytes_get(&payload, 8), stamp = bytes_get(&payload, 8);
    const uint64_t total = bytes_get(&payload, 8), offset = bytes_get(&payload, 8);
    const uint64_t n = bytes_get(&payload, 8);
    const void *bytes = bytes_take(&payload, n);
    replica->sharing->received_bytes += payload.failed ? 0 : n;
    if (open == NULL || payload.failed) {
        return;
    }
    struct history_asking *asking = container_of(open, struct history_asking, open);
    if (offset != asking->answer.n) {
        return;
    }
    if (offset == 0) {
        asking->stamp = stamp;
        asking->answer.total = total;
    }
    if (status != 0 || stamp != asking->stamp) {
        /* End the query if the member reports an error, or if `stamp`, the id of the answer, has
         * changed. A changed id means that the member has computed a new answer, which does not
         * continue the parts received so far. */
        const bool passes = status == 0 || status == (uint64_t)-REPLICA_BUSY;
        asking_end(replica, asking, passes ? REPLICA_BUSY : REPLICA_HISTORY_FAILED);
        return;
    }
    const uint64_t now = replica_now_ms(replica);
    if (total != asking->answer.total || total > HISTORY_ANSWER_BYTES_MAX ||
        !member_request_part_add(replica, &asking->answer, bytes, n, &replica->sharing->window,
                                 now - asking->progress_ms)) {
        asking_end(replica, asking, REPLICA_HISTORY_FAILED);
    } else if (asking->answer.n < total) {
        asking->progress_ms = now;
        part_ask(replica, asking);
    } else {
        asking_end(replica, asking, 0);
    }
}

static void asking_review(struct replica *replica, struct member_request *open)
{
    struct history_asking *asking = container_of(open, struct history_asking, open);
    const uint64_t now = replica_now_ms(replica);
    if (now - asking->progress_ms >= asking->patience_ms ||
        driver_server_find(&replica->driver, open->to) == NULL) {
        history_reach_doubt(replica, open->to);
        asking_end(replica, asking, REPLICA_UNREACHABLE);
    } else if (now - open->sent_ms >= REPEAT_MS) {
        part_ask(replica, asking);
    }
}

void history_ask_tick(struct replica *replica)
{
    member_request_each(replica, &replica->sharing->askings, asking_review);
}

static void asking_abandon(struct replica *replica, struct member_request *open)
{
    asking_end(replica, container_of(open, struct history_asking, open), REPLICA_SHUTDOWN);
}

void history_ask_abandon(struct replica *replica)
{
    member_request_each(replica, &replica->sharing->askings, asking_abandon);
}
