/* Flow control for the connection to one peer. See backlog.h.
 *
 * Large messages are cut into "slices", and the peer acknowledges each slice with a "receipt".
 * Small messages are sent whole, and their bytes are counted with the next slice. Messages with
 * payloads wait while the unacknowledged bytes fill the send window.
 */
#include "cluster/peer/backlog.h"

#include <assert.h>

#define SLICES_PER_WINDOW 4

static size_t slice_bytes(const struct backlog *backlog, uint64_t now_ms)
{
    const size_t bytes = window_bytes(&backlog->window, now_ms) / SLICES_PER_WINDOW;
    return bytes < SLICE_BYTES_MAX ? bytes : SLICE_BYTES_MAX;
}

static bool is_full(const struct backlog *backlog, uint64_t now_ms)
{
    return backlog->n_open == SLICES_OPEN_MAX ||
           backlog->open_bytes >= window_bytes(&backlog->window, now_ms);
}

static struct send_item *pop(struct backlog *backlog)
{
    struct send_item *sending = backlog->first;
    backlog->first = sending->next;
    sending->next = NULL;
    return sending;
}

/* Resets whole_bytes, the count of bytes sent in unsliced messages, if counting began more than
 * window_span_ms ago. Traffic that does not fill a slice in that time is too light to queue up in
 * the network, and needs no receipt. */
static void whole_expire(struct backlog *backlog, uint64_t now_ms)
{
    if (now_ms - backlog->whole_ms > window_span_ms(&backlog->window)) {
        backlog->whole_ms = now_ms;
        backlog->whole_bytes = 0;
    }
}

static void whole_count(struct backlog *backlog, const struct send_item *sending, uint64_t now_ms)
{
    whole_expire(backlog, now_ms);
    backlog->whole_bytes += sending->bytes;
}

/* Returns whether the message is a batch of forwarded requests or responses. Such a batch is an
 * AppendEntries with term 0, which no leader has. It is not part of the log, so it may overtake
 * other messages. */
static bool is_batch(const struct raft_message *message)
{
    return message->type == RAFT_APPEND_ENTRIES && message->append_entries.term == 0;
}

bool backlog_add(struct backlog *backlog, const struct raft_message *message,
                 struct send_item *sending, uint64_t now_ms)
{
    if (message_payloads(message) == 0) {
        return false;
    }
    const size_t most = slice_bytes(backlog, now_ms);
    if (backlog->first == NULL && sending->bytes <= most && !is_full(backlog, now_ms)) {
        whole_count(backlog, sending, now_ms);
        return false;
    }
    if (is_batch(message) && backlog->passed_bytes + sending->bytes <= most) {
        backlog->passed_bytes += sending->bytes;
        whole_count(backlog, sending, now_ms);
        return false;
    }
    *(backlog->first != NULL ? &backlog->last->next : &backlog->first) = sending;
    backlog->last = sending;
    return true;
}

/* Cuts the next `bytes` from the message `whole`, and records the slice as unacknowledged. If
 * `whole` is NULL, the slice is empty and only asks for a receipt. */
static struct send_item *slice_open(struct backlog *backlog, struct send_item *whole, size_t bytes,
                                    uint64_t now_ms)
{
    assert(backlog->n_open < SLICES_OPEN_MAX);
    struct send_item *slice = send_item_slice(whole, bytes);
    if (slice == NULL) {
        return NULL;
    }
    if (whole != NULL && whole->bytes == 0) {
        pop(backlog);
    }
    whole_expire(backlog, now_ms);
    const unsigned place = (backlog->open_first + backlog->n_open++) % SLICES_OPEN_MAX;
    backlog->open[place].bytes = backlog->whole_bytes + bytes;
    backlog->open[place].sent_ms = now_ms;
    backlog->open_bytes += backlog->open[place].bytes;
    backlog->whole_bytes = 0;
    backlog->whole_ms = now_ms;
    return slice;
}

struct send_item *backlog_next(struct backlog *backlog, uint64_t now_ms)
{
    struct send_item *first = backlog->first;
    if (first == NULL && backlog->whole_bytes < WINDOW_BYTES_MIN / SLICES_PER_WINDOW) {
        return NULL;
    }
    const size_t most = slice_bytes(backlog, now_ms);
    if (backlog->whole_bytes >= most && backlog->n_open < SLICES_OPEN_MAX &&
        now_ms - backlog->whole_ms <= window_span_ms(&backlog->window)) {
        return slice_open(backlog, NULL, 0, now_ms);
    }
    if (first == NULL || is_full(backlog, now_ms)) {
        return NULL;
    }
    if (!first->is_cut && first->bytes <= most) {
        whole_count(backlog, first, now_ms);
        return pop(backlog);
    }
    return slice_open(backlog, first, first->bytes < most ? first->bytes : most, now_ms);
}

/* Handles one receipt. The first only says that the peer accepts the connection; each later receipt
 * acknowledges the oldest open slice. Returns false if no slice is open. */
static bool receipt_take(struct backlog *backlog, uint64_t now_ms)
{
    backlog->passed_bytes = 0;
    if (!backlog->is_accepted) {
        backlog->is_accepted = true;
        return true;
    }
    if (backlog->n_open == 0) {
        return false;
    }
    const unsigned place = backlog->open_first;
    window_arrived(&backlog->window, backlog->open[place].bytes,
                   now_ms - backlog->open[place].sent_ms, now_ms);
    backlog->open_bytes -= backlog->open[place].bytes;
    backlog->open_first = (place + 1) % SLICES_OPEN_MAX;
    backlog->n_open--;
    return true;
}

bool backlog_receive(struct backlog *backlog, const char *bytes, size_t n, uint64_t now_ms)
{
    for (size_t i = 0; i < n; i++) {
        if (bytes[i] != SLICE_RECEIPT[backlog->receipt_at]) {
            return false;
        }
        backlog->receipt_at = (backlog->receipt_at + 1) % SLICE_RECEIPT_BYTES;
        if (backlog->receipt_at == 0 && !receipt_take(backlog, now_ms)) {
            return false;
        }
    }
    return true;
}

void backlog_expire(struct backlog *backlog, uint64_t since_ms)
{
    while (backlog->first != NULL && backlog->first->since_ms <= since_ms) {
        send_item_end(pop(backlog));
    }
}

void backlog_clear(struct backlog *backlog)
{
    backlog_expire(backlog, UINT64_MAX);
    *backlog = (struct backlog){0};
}
