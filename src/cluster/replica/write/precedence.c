/* Reserves keys for a "contender": a conditional request that keeps losing against other writes.
 * See precedence.h.
 *
 * A write waits only for reservations that are older than the write, or older than its own
 * reservation if it has one. So there is no deadlock, and a stream of contenders cannot starve a
 * plain write.
 *
 * Writes that were proposed before a reservation may make its contender fail once more. The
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

/* The keys reserved for one contender. A key is covered if it lies between the two bounds, and its
 * hash selects a bit that is set in `bits`. This is exact for a single key, and may cover too much
 * for several. */
struct reservation {
    uint64_t contender, arrival, until_ms;
    uint64_t bits;
    size_t first_len, last_len; /* Lengths of the bounds; last_len 0: no upper bound */
    unsigned char bounds[];     /* The first key, then the last */
};

/* The keys that one operation of a command touches, in the same form as a reservation. The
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

static bool covers(const struct reservation *reservation, const struct reach *reach)
{
    const struct tiers_key first = {reservation->bounds, reservation->first_len};
    const struct tiers_key last = {reservation->bounds + first.len, reservation->last_len};

    return (reservation->bits & reach->bits) != 0 && !sorts_after(reach->first, last) &&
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

/* ---- Holding back the writes of reserved keys ---- */

/* Whether the write changes a key that an older reservation covers. */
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
             at < precedence->n && precedence->reservations[at]->arrival < operation->arrival;
             at++) {
            if (covers(precedence->reservations[at], &reach)) {
                return true;
            }
        }
    }
    return false;
}

static int hold_if_reserved(struct precedence *precedence, struct queue *queue,
                            struct replica_operation *write)
{
    if (!must_wait(precedence, write)) {
        return STAGE_PASS;
    }
    queue_push(queue, &precedence->writes, write, OPERATION_WAITS_FOR_CONTENDER);
    return STAGE_HOLD;
}

/* Removes `n` reservations from the index `at` on, and releases the writes that waited only for
 * them. */
static void reservations_end(struct replica *replica, size_t at, size_t n)
{
    struct precedence *precedence = replica->precedence;

    assert(at + n <= precedence->n);
    for (size_t i = at; i < at + n; i++) {
        free(precedence->reservations[i]);
    }
    precedence->n -= n;
    for (size_t i = at; i < precedence->n; i++) {
        precedence->reservations[i] = precedence->reservations[i + n];
    }
    for (size_t left = n > 0 ? precedence->writes.n : 0; left > 0; left--) {
        struct replica_operation *write = queue_pop(&replica->queue, &precedence->writes);
        stage_end(replica, write, WRITE_PRECEDENCE,
                  hold_if_reserved(precedence, &replica->queue, write));
    }
    assert(precedence->n > 0 || precedence->writes.n == 0);
}

/* Returns the index of the contender's reservation, or precedence->n if it has none. */
static size_t find_reservation(const struct precedence *precedence, uint64_t contender)
{
    size_t at = 0;

    while (at < precedence->n && precedence->reservations[at]->contender != contender) {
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
    const size_t at = find_reservation(precedence, operation->contender);
    if (at < precedence->n) {
        operation->arrival = precedence->reservations[at]->arrival;
    } else {
        operation->arrival = ++precedence->arrival;
    }
    return hold_if_reserved(precedence, queue, operation);
}

/* ---- Creating and expiring reservations ---- */

/* Allocates a reservation for the keys that the write's conditions (guards) test. Returns NULL if
 * it has no guards, or if memory runs out. */
static struct reservation *reservation_new(const struct replica_operation *operation)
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
    struct reservation *reservation = malloc(sizeof(*reservation) + all.first.len + all.last.len);
    if (reservation != NULL) {
        *reservation = (struct reservation){.contender = operation->contender,
                                            .bits = all.bits,
                                            .first_len = all.first.len,
                                            .last_len = all.last.len};
        memcpy(reservation->bounds, all.first.bytes, all.first.len);
        memcpy(reservation->bounds + all.first.len, all.last.bytes, all.last.len);
    }
    return reservation;
}

void precedence_result(struct replica *replica, const struct replica_operation *operation,
                       int status)
{
    struct precedence *precedence = replica->precedence;
    const size_t at = find_reservation(precedence, operation->contender);
    struct reservation *reservation = NULL;

    if (status == REPLICA_REFUSED && at < PRECEDENCE_RESERVATIONS_MAX &&
        driver_is_leader(&replica->driver)) {
        reservation = reservation_new(operation);
    }
    if (reservation == NULL) {
        if (at < precedence->n) {
            reservations_end(replica, at, 1);
        }
        return;
    }
    if (at < precedence->n) {
        /* Replace the contender's reservation, because this attempt may test other keys. The new
         * reservation inherits the old one's place in the order, and its deadline. */
        reservation->arrival = precedence->reservations[at]->arrival;
        reservation->until_ms = precedence->reservations[at]->until_ms;
        free(precedence->reservations[at]);
    } else {
        reservation->arrival = ++precedence->arrival;
        reservation->until_ms = replica_now_ms(replica) + replica->options.election_timeout_ms;
        precedence->n++;
    }
    precedence->reservations[at] = reservation;
}

void precedence_turn(struct replica *replica)
{
    const struct precedence *precedence = replica->precedence;
    size_t n = 0;

    while (n < precedence->n && precedence->reservations[n]->until_ms <= replica_now_ms(replica)) {
        n++;
    }
    reservations_end(replica, 0, n);
}

void precedence_forget(struct replica *replica)
{
    reservations_end(replica, 0, replica->precedence->n);
}
