/* Charges the responses of one event loop to the server's memory budget. From time to time the loop
 * "measures" its connections: it counts the bytes that are still unsent, and replaces the charges
 * by that count. */
#include "front/loop/buffers.h"

#include "base/clock.h"
#include "runtime/log.h"
#include "runtime/metrics.h"

/* The shortest interval between two measurements of the connections by buffers_recount(). */
#define LOOK_AGAIN_MS 2
/* A loop reserves memory for responses in steps of at least this size, so that few responses touch
 * the shared budget. */
#define STEP_BYTES (32u << 10)

size_t buffers_weight_of(const struct loop_connection *connection)
{
    return connection->held_bytes + connection->answer_bytes + connection->pinned_bytes +
           connection->granted_bytes;
}

void buffers_tell_cut(struct loop_connection *connection, const char *reason)
{
    struct loop *loop = connection->loop;

    connection->cut = true;
    metrics_add(METRIC_CONNECTIONS_CUT, 1);
    if (loop_warning_is_due(&loop->buffers.warned_ms)) {
        log_warning("a connection was cut", LOG_TEXT("reason", reason),
                    LOG_U64("held_bytes", buffers_weight_of(connection)));
    }
}

size_t buffers_held_bytes_max(const struct front_server *server)
{
    const size_t most = budget_max(server->budget), least = reservation_bytes_max(server);

    return most > least ? most : least;
}

void buffers_recount(struct loop *loop)
{
    const uint64_t now = clock_now_ms();

    if (loop->buffers.answer_bytes > 0 && now - loop->buffers.looked_ms >= LOOK_AGAIN_MS) {
        loop->server->buffers.look(loop, now);
    }
}

bool buffers_are_crowded(const struct front_server *server)
{
    return server->reservations.standing > buffers_held_bytes_max(server) / 4 * 3;
}

bool buffers_are_full(const struct front_server *server)
{
    return server->reservations.standing > buffers_held_bytes_max(server) / 16 * 13;
}

void buffers_stand(struct front_server *server, size_t bytes)
{
    budget_force(server->budget, bytes);
    server->reservations.standing += bytes;
}

void buffers_stand_end(struct front_server *server, size_t bytes)
{
    server->reservations.standing -= bytes;
    budget_give(server->budget, bytes);
}

/* Makes sure that the loop has at least `bytes` reserved for new responses. Returns false if the
 * budget is full. With `forces`, exceeds the budget instead. */
static bool reserve_ahead(struct loop *loop, size_t bytes, bool forces)
{
    const size_t more = bytes > STEP_BYTES ? bytes : STEP_BYTES;

    if (bytes <= loop->buffers.spare_bytes) {
        return true;
    }
    if (forces) {
        reservation_force(loop->server, more);
    } else if (!reservation_take(loop->server, more)) {
        return false;
    }
    loop->buffers.answer_bytes += more;
    loop->buffers.small_bytes += reservation_small_bytes(loop->server, more);
    loop->buffers.spare_bytes += more;
    return true;
}

void buffers_count(struct loop *loop, size_t bytes)
{
    reserve_ahead(loop, bytes, true);
    loop->buffers.spare_bytes -= bytes;
    loop->buffers.made_bytes += bytes;
}

bool buffers_admit(struct loop *loop, size_t bytes)
{
    if (!reserve_ahead(loop, bytes, false)) {
        /* Measure again and retry: most earlier responses may have been sent since the last
         * measurement. */
        buffers_recount(loop);
        if (!reserve_ahead(loop, bytes, false)) {
            loop->server->buffers.refused_ms = clock_now_ms();
            return false;
        }
    }
    buffers_count(loop, bytes);
    return true;
}

/* Returns whether streamed responses may build more messages. Between two measurements of the
 * connections, they may use half of the budget that was free at the earlier measurement, and at
 * least BUFFERS_LARGE_BYTES.
 *
 * made_bytes is the size of the output built since the last measurement. budget_used() already
 * includes it, so the test below counts it twice, which gives the limit of one half.
 */
bool buffers_stream_admit(struct loop *loop)
{
    const struct budget *budget = loop->server->budget;

    if (loop->buffers.made_bytes < BUFFERS_LARGE_BYTES ||
        budget_used(budget) + loop->buffers.made_bytes < budget_max(budget)) {
        return true;
    }
    /* Measure again at the end of this loop iteration, after the kernel has accepted some output.
     */
    loop->buffers.check_ms = 0;
    return false;
}
