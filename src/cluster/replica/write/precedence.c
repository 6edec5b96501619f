/* Books keys for a "contender": a conditional request that keeps losing against other writes.
 * See precedence.h.
 *
 * A write waits only for bookings that are older than the write, or older than its own
 * booking if it has one. So there is no deadlock, and a stream of contenders cannot starve a
 * plain write.
 *
 * Writes that were proposed before a booking may make its contender fail once more. The
 * contender's next attempt has seen those writes.
 */
#include "cluster/replica/write/precedence.h"

#include "cluster/replica/replica_private.h"
#include "cluster/replica/write/stage.h"

#include "base/key.h"
#include "state/command/codec.h"

#include <assert.h>
#include <stdlib.h>
#include <xxhash.h>

/* The keys booked for one contender. A key is covered if it lies between the two bounds, and its
 * hash selects a bit that is set in `bits`. This is exact for a single key, and may cover too much
 * for several. */
struct booking {
    uint64_t contender, arrival, until_ms;
    uint64_t bits;
    size_t first_len, last_len; /* Lengths of the bounds; last_len 0: no upper bound */
    unsigned char bounds[];     /* The first key, then the last */
};

/* The keys that one operation of a command touches, in the same form as a booking. The
 * exclusive end of a range counts as its last key. */
struct reach {
    uint64_t bits;
    struct tiers_key first, last;
};

static struct reach reach_of(const struct command_op *op)
{
    const struct tiers_key key = {op->key, op->key_len};

    return op->type == COMMAND_OP_GUARD_RANGE || op->type == COMMAND_OP_DELETE_RANGE
               ? (struct reach){UINT64_MAX, key, {op->value, op->value_len}}
               : (struct reach){UINT64_C(1) << XXH3_64bits(key.bytes, key.len) % 64, key, key};
}

static bool sorts_after(struct tiers_key key, struct tiers_key last)
{
    return last.len > 0 && key_compare(key.bytes, key.len, last.bytes, last.len) > 0;
}

static bool covers(const struct booking *booking, const struct reach *reach)
{
    const struct tiers_key first = {booking->bounds, booking->first_len};
    const struct tiers_key last = {booking->bounds + first.len, booking->last_len};

    return (booking->bits & reach->bits) != 0 && !sorts_after(reach->first, last) &&
           !sorts_after(first, reach->last);
}

/* Decodes the write's command. Returns an empty view unless it is a COMMAND_WRITE or COMMAND_TXN.
 */
static struct command_view command_of(const struct replica_operation *operation)
{
    struct command_view command;

    return command_decode(operation->command, operation->command_bytes, &command) == 0 &&
                   (command.type == COMMAND_WRITE || command.type == COMMAND_TXN)
               ? command
               : (struct command_view){0};
}

/* ---- Holding back the writes of booked keys ---- */

/* Whether the write changes a key that an older booking covers. */
static bool must_wait(const struct precedence *precedence,
                      const struct replica_operation *operation)
{
    struct command_view command = command_of(operation);
    struct command_op op;

    for (size_t i = 0; i < command.n_ops; i++) {
        command_view_next(&command, &op);
        if (op.type > COMMAND_OP_UNLOCK) { /* Skip operations that change no key */
            continue;
        }
        const struct reach reach = reach_of(&op);
        for (size_t at = 0;
             at < precedence->n && precedence->bookings[at]->arrival < operation->arrival; at++) {
            if (covers(precedence->bookings[at], &reach)) {
                return true;
            }
        }
    }
    return false;
}

static int hold_if_booked(struct precedence *precedence, struct queue *queue,
                          struct replica_operation *write)
{
    if (!must_wait(precedence, write)) {
        return STAGE_PASS;
    }
    queue_push(queue, &precedence->writes, write, OPERATION_WAITS_FOR_CONTENDER);
    return STAGE_HOLD;
}

/* Removes `n` bookings from the index `at` on, and releases the writes that waited only for
 * them. */
static void bookings_end(struct replica *replica, size_t at, size_t n)
{
    struct precedence *precedence = replica->precedence;

    assert(at + n <= precedence->n);
    for (size_t i = at; i < at + n; i++) {
        free(precedence->bookings[i]);
    }
    precedence->n -= n;
    for (size_t i = at; i < precedence->n; i++) {
        precedence->bookings[i] = precedence->bookings[i + n];
    }
    for (size_t left = n > 0 ? precedence->writes.n : 0; left > 0; left--) {
        struct replica_operation *write = queue_pop(&replica->queue, &precedence->writes);
        stage_end(replica, write, WRITE_PRECEDENCE,
                  hold_if_booked(precedence, &replica->queue, write));
    }
    assert(precedence->n > 0 || precedence->writes.n == 0);
}

/* Returns the index of the contender's booking, or precedence->n if it has none. */
static size_t find_booking(const struct precedence *precedence, uint64_t contender)
{
    size_t at = 0;

    while (at < precedence->n && precedence->bookings[at]->contender != contender) {
        at++;
    }
    return at;
}

int precedence_take(struct precedence *precedence, struct queue *queue,
                    struct replica_operation *operation)
{
    if (precedence->n == 0 ||
        !queue_may_hold(queue, &precedence->writes, OPERATION_WAITS_FOR_CONTENDER)) {
        return STAGE_PASS;
    }
    const size_t at = find_booking(precedence, operation->contender);
    if (at < precedence->n) {
        operation->arrival = precedence->bookings[at]->arrival;
    } else {
        operation->arrival = ++precedence->arrival;
    }
    return hold_if_booked(precedence, queue, operation);
}

/* ---- Creating and expiring bookings ---- */

/* Allocates a booking for the keys that the write's conditions (guards) test. Returns NULL if
 * it has no guards, or if memory runs out. */
static struct booking *booking_new(const struct replica_operation *operation)
{
    struct command_view command = command_of(operation);
    struct command_op op;
    struct reach all = {0};

    for (size_t i = 0; i < command.n_ops; i++) {
        command_view_next(&command, &op);
        if (op.type == COMMAND_OP_GUARD || op.type == COMMAND_OP_GUARD_RANGE) {
            const struct reach reach = reach_of(&op);
            if (all.bits == 0 || sorts_after(all.first, reach.first)) {
                all.first = reach.first;
            }
            if (all.bits == 0 || reach.last.len == 0 || sorts_after(reach.last, all.last)) {
                all.last = reach.last;
            }
            all.bits |= reach.bits;
        }
    }
    if (all.bits == 0) {
        return NULL;
    }
    struct booking *booking = malloc(sizeof(*booking) + all.first.len + all.last.len);
    if (booking != NULL) {
        *booking = (struct booking){.contender = operation->contender,
                                    .bits = all.bits,
                                    .first_len = all.first.len,
                                    .last_len = all.last.len};
        memcpy(booking->bounds, all.first.bytes, all.first.len);
        memcpy(booking->bounds + all.first.len, all.last.bytes, all.last.len);
    }
    return booking;
}

void precedence_result(struct replica *replica, const struct replica_operation *operation,
                       int status)
{
    struct precedence *precedence = replica->precedence;
    const size_t at = find_booking(precedence, operation->contender);
    struct booking *booking = NULL;

    if (status == REPLICA_REFUSED && at < PRECEDENCE_BOOKINGS_MAX &&
        driver_is_leader(&replica->driver)) {
        booking = booking_new(operation);
    }
    if (booking == NULL) {
        if (at < precedence->n) {
            bookings_end(replica, at, 1);
        }
        return;
    }
    if (at < precedence->n) {
        /* Replace the contender's booking, because this attempt may test other keys. The new
         * booking inherits the old one's place in the order, and its deadline. */
        booking->arrival = precedence->bookings[at]->arrival;
        booking->until_ms = precedence->bookings[at]->until_ms;
        free(precedence->bookings[at]);
    } else {
        booking->arrival = ++precedence->arrival;
        booking->until_ms = replica_now_ms(replica) + replica->options.election_timeout_ms;
        precedence->n++;
    }
    precedence->bookings[at] = booking;
}

void precedence_turn(struct replica *replica)
{
    const struct precedence *precedence = replica->precedence;
    size_t n = 0;

    while (n < precedence->n && precedence->bookings[n]->until_ms <= replica_now_ms(replica)) {
        n++;
    }
    bookings_end(replica, 0, n);
}

void precedence_forget(struct replica *replica)
{
    bookings_end(replica, 0, replica->precedence->n);
}
