/* The quota stage of the write path (see quotas.h). verdict.c decides whether a write fits, and
 * this file queues the writes that cannot be decided at once.
 *
 * 1. A write is first judged as if all its keys were new. Far from a limit it passes at once.
 * 2. Otherwise it enters the queue `fresh`, and moves to `reading` while the present sizes of its
 *    keys are loaded.
 * 3. With these sizes it is judged again. It passes, is refused, or is "parked".
 * 4. A parked write returns to step 2 when its quota's keys are counted, the writes in flight have
 *    ended, or the rules or the leadership have changed.
 *
 * Failure: a write that cannot be parked any longer returns as REPLICA_BUSY or REPLICA_NO_LEADER.
 */
#include "cluster/replica/quota/quotas.h"

#include "cluster/replica/leadership.h"
#include "cluster/replica/operation_private.h"
#include "cluster/replica/replica_private.h"
#include "cluster/replica/write/stage.h"

#include "base/clock.h"
#include "cluster/replica/quota/verdict.h"
#include "runtime/log.h"
#include "state/command/request.h"

#include <assert.h>
#include <stdlib.h>

#define WAIT_TIMEOUTS 4
#define LOG_PAUSE_MS  60000 /* Minimum time between two warnings about the same rule */
/* A result of leader_status_of(): this node leads, but may not have applied all entries, or may
 * have been deposed. */
#define LEADER_UNCONFIRMED 1

static_assert(RULES_MAX <= REPLICA_QUOTAS_MAX, "each rule may be about room");

int quotas_open(struct replica *replica)
{
    struct quotas *quotas = replica->quotas;
    pthread_mutex_init(&quotas->mutex, NULL);
    quotas->shown.rules = rules_empty();
    quotas->ledger = ledger_new(rules_empty(), NULL);
    if (quotas->ledger == NULL) {
        return -1;
    }
    return tiers_preload_open(replica->tiers, &quotas->preload) == 0 ? 0 : -1;
}

void quotas_close(struct replica *replica)
{
    struct quotas *quotas = replica->quotas;
    if (quotas->are_in_force) {
        tiers_apply_observe_sizes(replica->tiers, NULL, NULL);
    }
    quota_counter_close(&quotas->counter);
    tiers_preload_close(quotas->preload);
    ledger_free(quotas->ledger);
    rules_release(quotas->shown.rules);
    pthread_mutex_destroy(&quotas->mutex);
}

static struct command_view command_of(const struct replica_operation *operation)
{
    return command_view_of(operation->command, operation->command_bytes);
}

static uint64_t now_ns(const struct replica *replica)
{
    return replica_now_ms(replica) * 1000000;
}

/* ---- Writes that wait ---- */

static size_t held_count(const struct quotas *quotas)
{
    return quotas->fresh.n + quotas->reading.n + quotas->parked.n;
}

/* Parks a write that waits for the quota `account`, or for a confirmed leader if `account` is NULL.
 * Returns STAGE_HOLD, or `status` if the write has timed out or too many writes wait. */
static int write_park(struct replica *replica, struct replica_operation *operation,
                      struct quota_account *account, int status)
{
    struct queue *queue = &replica->queue;
    struct limit_load own = {0};
    if (account != NULL) {
        /* Count this quota's parked writes twice. limit_may_hold() allows half of the limit on
         * waiting operations, so one quota gets a quarter. */
        own = (struct limit_load){2 * account->n_parked, 2 * account->parked_bytes};
    }
    if (replica_now_ms(replica) >= operation->until_ms ||
        !limit_may_hold(&queue->limit, queue->loads, OPERATION_WAITS_FOR_QUOTA, own)) {
        return status;
    }
    queue_push(queue, &replica->quotas->parked, operation, OPERATION_WAITS_FOR_QUOTA);
    if (account != NULL) {
        account->n_parked++;
        account->parked_bytes += operation->command_bytes;
    }
    return STAGE_HOLD;
}

/* Moves all parked writes to the front of `fresh`, so that they are judged again before the newer
 * writes. */
static void parked_wake(struct quotas *quotas)
{
    queue_join(&quotas->parked, &quotas->fresh);
    queue_join(&quotas->fresh, &quotas->parked);
    quotas->parked_are_due = false;
    for (size_t i = 0; i < 2 * quotas->ledger->n; i++) {
        struct quota_account *account = &quotas->ledger->accounts[i];
        account->n_parked = account->parked_bytes = 0;
        account->has_parked_write = false;
    }
}

/* ---- Accepting, delaying or refusing a write ---- */

/* Returns 0 if this node is a confirmed leader, whose state is current enough to refuse a write.
 * Otherwise returns LEADER_UNCONFIRMED, or the result of replica_not_leader_status(). */
static int leader_status_of(struct replica *replica)
{
    if (!driver_is_leader(&replica->driver)) {
        return replica_not_leader_status(replica);
    }
    return leadership_is_established(replica) && leadership_is_trusted(replica)
               ? 0
               : LEADER_UNCONFIRMED;
}

static void refusal_note(struct quota_account *account, int cause)
{
    static const char *const limits[] = {
        [RULE_OVER_BYTES] = "bytes", [RULE_OVER_KEYS] = "keys", [RULE_OVER_RATE] = "rate"};
    account->refusals[cause]++;
    account->refused_ms = clock_now_ms();
    if (account->logged_ms == 0 || account->refused_ms - account->logged_ms >= LOG_PAUSE_MS) {
        account->logged_ms = account->refused_ms;
        log_warning("quota refuses writes", LOG_TEXT("rule", account->rule->name),
                    LOG_TEXT("limit", limits[cause]), LOG_U64("total", account->refusals[cause]));
    }
}

static int write_refuse(struct replica *replica, struct replica_operation *operation,
                        const struct quota_verdict *verdict)
{
    const struct command_view command = command_of(operation);
    /* Let the retry of a completed request pass, because it only fetches the stored result. Its
     * first try may be what used up the quota. */
    if (!operation->is_dry && command_has_request(operation->command) &&
        state_is_repetition(replica->state, &command)) {
        return STAGE_PASS;
    }
    if (!operation->is_dry) {
        refusal_note(verdict->account->real != NULL ? verdict->account->real : verdict->account,
                     verdict->cause);
        replica->quotas->ledger->has_changed = true;
    }
    free(operation->refusal);
    operation->refusal = verdict_refusal(verdict);
    return operation->refusal != NULL ? REPLICA_OVER_QUOTA : REPLICA_NO_MEMORY;
}

static void write_charge(struct replica *replica, struct replica_operation *operation,
                         const struct command_view *command, enum verdict_kind kind)
{
    assert(!operation->is_charged && !operation->is_dry);
    verdict_charge(replica->quotas->ledger, command, kind, now_ns(replica));
    operation->is_charged = true;
}

/* Queues a write that cannot be judged yet, and sets its deadline. If `behind` is set, the write is
 * parked behind the other writes that wait for that quota. Otherwise it waits for the sizes of its
 * keys. */
static int write_delay(struct replica *replica, struct replica_operation *operation,
                       struct quota_account *behind)
{
    operation->until_ms =
        replica_now_ms(replica) + WAIT_TIMEOUTS * (uint64_t)replica->options.election_timeout_ms;
    if (behind != NULL) {
        return write_park(replica, operation, behind, REPLICA_BUSY);
    }
    /* Limit the queue only while the disk is being read. When no read is running, the write waits
     * only until the end of this iteration of the loop. */
    if (replica->quotas->preloads &&
        !queue_may_hold(&replica->queue, &replica->quotas->fresh, OPERATION_WAITS_FOR_QUOTA)) {
        return REPLICA_BUSY;
    }
    queue_push(&replica->queue, &replica->quotas->fresh, operation, OPERATION_WAITS_FOR_QUOTA);
    return STAGE_HOLD;
}

/* Judges a write without the present sizes of its keys, and queues it if that does not decide. Not
 * inlined, so that writes outside all quotas do not pay for its stack frame. */
__attribute__((noinline)) static int write_judge_unsized(struct replica *replica,
                                                         struct replica_operation *operation)
{
    const struct command_view command = command_of(operation);
    const struct quota_verdict verdict =
        verdict_find(replica->quotas->ledger, &command, NULL, now_ns(replica));
    if (verdict.kind == VERDICT_FREE) {
        return STAGE_PASS;
    }
    if (verdict.kind == VERDICT_FITS && leadership_is_established(replica)) {
        write_charge(replica, operation, &command, verdict.kind);
        return STAGE_PASS;
    }
    if (verdict.kind == VERDICT_OVER && leader_status_of(replica) == 0) {
        return write_refuse(replica, operation, &verdict);
    }
    const bool is_behind = verdict.kind == VERDICT_NEEDS_SIZES && verdict.account->has_parked_write;
    return write_delay(replica, operation, is_behind ? verdict.account : NULL);
}

int quotas_take(struct replica *replica, struct replica_operation *operation)
{
    assert(!operation->is_charged);
    if (operation->is_dry) {
        return write_delay(replica, operation, NULL);
    }
    struct command_view command = command_of(operation);
    for (size_t i = 0; i < command.n_ops && !operation_is_own(operation); i++) {
        struct command_op op;
        command_view_next(&command, &op);
        if (op.type != COMMAND_OP_REQUEST &&
            ledger_may_match(replica->quotas->ledger, op.key, op.key_len)) {
            return write_judge_unsized(replica, operation);
        }
    }
    return STAGE_PASS;
}

void quotas_settle(struct quotas *quotas, struct replica_operation *operation, bool refunds)
{
    if (operation->is_charged) {
        const struct command_view command = command_of(operation);
        operation->is_charged = false;
        quotas->parked_are_due |= verdict_settle(quotas->ledger, &command, refunds);
    }
}

void quotas_carry(struct quotas *quotas, struct replica_operation *operation)
{
    const struct command_view command = command_of(operation);
    assert(operation->state == OPERATION_IN_LOG);
    verdict_carry(quotas->ledger, &command);
    operation->is_charged = true;
}

/* Returns the length of the key's present value, or TIERS_ABSENT. A key that cannot be looked up
 * counts as absent. */
static size_t size_find(void *tiers, const void *key, size_t key_len)
{
    size_t value_len = TIERS_ABSENT;
    (void)tiers_lookup_size(tiers, key, key_len, &value_len);
    return value_len;
}

/* Judges a write once the present sizes of its keys are in memory. Returns STAGE_PASS, STAGE_HOLD
 * if the write was parked, or a REPLICA_ code. */
static int write_judge(struct replica *replica, struct replica_operation *operation)
{
    const struct command_view command = command_of(operation);
    const struct verdict_sizes sizes = {size_find, replica->tiers};
    const struct quota_verdict verdict =
        verdict_find(replica->quotas->ledger, &command, &sizes, now_ns(replica));
    if (verdict.kind == VERDICT_NO_MEMORY) {
        return REPLICA_NO_MEMORY;
    }
    if (verdict.kind == VERDICT_OVER) {
        return write_refuse(replica, operation, &verdict);
    }
    if (verdict.kind == VERDICT_UNCOUNTED) {
        ledger_wake(replica->quotas->ledger, verdict.account);
        return write_park(replica, operation, verdict.account, REPLICA_BUSY);
    }
    if (operation->is_dry) {
        return STAGE_PASS;
    }
    if (verdict.kind == VERDICT_WAITS_FOR_WRITES) {
        verdict.account->has_parked_write = true;
        return write_park(replica, operation, verdict.account, REPLICA_BUSY);
    }
    write_charge(replica, operation, &command, verdict.kind);
    return STAGE_PASS;
}

static void preload_keys(struct quotas *quotas)
{
    for (const struct replica_operation *operation = quotas->reading.first; operation != NULL;
         operation = queue_next(operation)) {
        struct command_view command = command_of(operation);
        for (size_t i = 0; i < command.n_ops; i++) {
            struct command_op op;
            command_view_next(&command, &op);
            if (command_op_puts(&op) || op.type == COMMAND_OP_DELETE) {
                (void)tiers_preload_key(quotas->preload, TIERS_SPACE_USER, op.key, op.key_len);
            }
        }
    }
}

static void reading_begin(struct quotas *quotas)
{
    const bool was_needed = tiers_preload_is_needed(quotas->preload);
    assert(quotas->reading.n == 0);
    queue_join(&quotas->reading, &quotas->fresh);
    preload_keys(quotas);
    if (!was_needed && tiers_preload_is_needed(quotas->preload)) {
        preload_keys(quotas);
    }
}

static void reading_end(struct replica *replica)
{
    struct quotas *quotas = replica->quotas;
    const int status = quotas->leader_status;
    const bool may_lead = status == LEADER_UNCONFIRMED || status == REPLICA_NO_LEADER;
    while (quotas->reading.n > 0) {
        struct replica_operation *write = queue_pop(&replica->queue, &quotas->reading);
        int answer = status;
        if (status == 0) {
            answer = write_judge(replica, write);
        } else if (may_lead) {
            answer = write_park(replica, write, NULL, REPLICA_NO_LEADER);
        }
        stage_end(replica, write, WRITE_QUOTA, answer);
    }
}

/* Advances the queued writes: wakes the parked ones if that is due, loads the sizes of their keys,
 * and judges those whose sizes are in memory. */
static void writes_turn(struct replica *replica)
{
    struct quotas *quotas = replica->quotas;
    const int leader_status = leader_status_of(replica);
    if (quotas->parked.first != NULL &&
        (quotas->parked_are_due || leader_status != quotas->leader_status ||
         replica_now_ms(replica) >= quotas->parked.due_ms)) {
        parked_wake(quotas);
    }
    quotas->leader_status = leader_status;
    if (leader_status != 0) {
        /* Only a confirmed leader judges writes, so park or fail them without loading any sizes. */
        queue_join(&quotas->reading, &quotas->fresh);
        reading_end(replica);
    }
    quotas->preloads = true;
    while (tiers_preload_run(quotas->preload)) {
        reading_end(replica);
        tiers_preload_clear(quotas->preload);
        if (quotas->fresh.first == NULL) {
            quotas->preloads = false;
            break;
        }
        reading_begin(quotas);
    }
}

void quotas_abandon(struct replica *replica, int status)
{
    struct quotas *quotas = replica->quotas;
    parked_wake(quotas);
    queue_join(&quotas->reading, &quotas->fresh);
    while (quotas->reading.n > 0) {
        stage_end(replica, queue_pop(&replica->queue, &quotas->reading), WRITE_QUOTA, status);
    }
    quota_counter_cancel(&quotas->counter);
}

/* ---- Updating and publishing the ledger, the table of each quota's usage ---- */

static void key_resized(void *context, const void *key, size_t key_len, size_t former_len,
                        size_t value_len)
{
    struct quotas *quotas = context;
    ledger_changed(quotas->ledger, quotas->applying, key, key_len, former_len, value_len);
}

bool quotas_are_outdated(const struct replica *replica)
{
    return state_rules(replica->state) != replica->quotas->ledger->rules;
}

bool quotas_renew(struct replica *replica)
{
    struct quotas *quotas = replica->quotas;
    struct ledger *ledger = ledger_new(state_rules(replica->state), quotas->ledger);
    if (ledger == NULL) {
        return false;
    }
    quota_counter_cancel(&quotas->counter);
    ledger_free(quotas->ledger);
    quotas->ledger = ledger;
    quotas->are_in_force = ledger->n > 0;
    quotas->parked_are_due = true;
    tiers_apply_observe_sizes(replica->tiers, ledger->n > 0 ? key_resized : NULL, quotas);
    return true;
}

/* Publishes the ledger's usage for other threads, which read it with replica_quotas(). */
static void publish_usage(struct quotas *quotas)
{
    struct ledger *ledger = quotas->ledger;
    struct replica_quotas *shown = &quotas->shown;
    const struct rules *former = shown->rules;
    pthread_mutex_lock(&quotas->mutex);
    shown->rules = rules_retain(ledger->rules);
    shown->n = ledger->n;
    for (size_t i = 0; i < ledger->n; i++) {
        const struct quota_account *account = &ledger->accounts[i];
        shown->items[i] =
            (struct replica_quota){.rule = account->rule,
                                   .is_counted = account->is_counted,
                                   .bytes = (uint64_t)account->used.of[QUOTA_BYTES],
                                   .keys = (uint64_t)account->used.of[QUOTA_KEYS],
                                   .share = quota_account_share(account),
                                   .refused_bytes = account->refusals[RULE_OVER_BYTES],
                                   .refused_keys = account->refusals[RULE_OVER_KEYS],
                                   .refused_rate = account->refusals[RULE_OVER_RATE],
                                   .refused_ms = account->refused_ms};
    }
    pthread_mutex_unlock(&quotas->mutex);
    rules_release(former);
    ledger->has_changed = false;
}

void replica_quotas(struct replica *replica, struct replica_quotas *ret_quotas)
{
    struct quotas *quotas = replica->quotas;
    pthread_mutex_lock(&quotas->mutex);
    ret_quotas->rules = rules_retain(quotas->shown.rules);
    ret_quotas->n = quotas->shown.n;
    memcpy(ret_quotas->items, quotas->shown.items, ret_quotas->n * sizeof(*ret_quotas->items));
    pthread_mutex_unlock(&quotas->mutex);
}

void quotas_turn(struct replica *replica)
{
    struct quotas *quotas = replica->quotas;
    struct ledger *ledger = quotas->ledger;
    const size_t n_uncounted = ledger->n_uncounted;
    if (n_uncounted > 0) {
        quota_counter_turn(&quotas->counter, replica->tiers, ledger, replica_now_ms(replica));
        quotas->parked_are_due = quotas->parked_are_due || ledger->n_uncounted < n_uncounted;
    }
    if (held_count(quotas) > 0 || quotas->preloads) {
        writes_turn(replica);
    }
    if (ledger->has_changed) {
        publish_usage(quotas);
    }
}

uint64_t quotas_due_ms(const struct quotas *quotas)
{
    const bool is_due = (quotas->fresh.first != NULL && !quotas->preloads) ||
                        (quotas->parked.first != NULL && quotas->parked_are_due) ||
                        (quotas->parked.first != NULL && quotas->ledger->n_uncounted > 0 &&
                         quotas->counter.due_ms == 0);
    return is_due ? 1 : quotas->counter.due_ms;
}
