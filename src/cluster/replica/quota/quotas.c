/* See quotas.h. */
#include "cluster/replica/quota/quotas.h"

#include "cluster/replica/replica_private.h"

#include "base/clock.h"
#include "cluster/replica/quota/verdict.h"
#include "runtime/log.h"
#include "state/command/request.h"

#include <assert.h>
#include <stdlib.h>

#define WAIT_TIMEOUTS 4
#define LOG_PAUSE_MS  60000 /* For each rule */
/* Beside 0 and the statuses of replica_not_leader_status(): it leads, but may lack entries or have been deposed. */
#define LEADER_UNCONFIRMED 1

static_assert(RULES_MAX <= REPLICA_QUOTAS_MAX, "each rule may be about room");

int quotas_open(struct replica *replica)
{
    struct quotas *quotas = &replica->quotas;
    pthread_mutex_init(&quotas->mutex, NULL);
    quotas->shown.rules = rules_empty();
    quotas->ledger = ledger_new(rules_empty(), NULL);
    return quotas->ledger != NULL && tiers_preload_open(replica->tiers, &quotas->preload) == 0 ? 0
                                                                                               : -1;
}

void quotas_close(struct replica *replica)
{
    struct quotas *quotas = &replica->quotas;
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

/* ---- Lists ---- */

static struct replica_operation *write_next(const struct replica_operation *operation)
{
    return (struct replica_operation *)operation->item.next;
}

static void writes_join(struct quota_writes *writes, struct quota_writes more)
{
    if (more.first == NULL) {
        return;
    }
    if (writes->first == NULL) {
        writes->first = more.first;
    } else {
        writes->last->item.next = &more.first->item;
    }
    writes->last = more.last;
}

static void write_hold(struct quotas *quotas, struct quota_writes *writes,
                       struct replica_operation *operation)
{
    operation->item.next = NULL;
    writes_join(writes, (struct quota_writes){operation, operation});
    quotas->n_held++;
    quotas->held_bytes += operation->command_bytes;
}

/* Empties the list, and returns its first write. */
static struct replica_operation *writes_release(struct quotas *quotas, struct quota_writes *writes)
{
    struct replica_operation *first = writes->first;
    for (const struct replica_operation *at = first; at != NULL; at = write_next(at)) {
        quotas->n_held--;
        quotas->held_bytes -= at->command_bytes;
    }
    writes->first = NULL;
    return first;
}

/* All together get half of the queue. Those of the account, which may be NULL, count twice: it leaves others as much
 * as it takes. */
static bool has_place(const struct replica *replica, const struct quota_account *account)
{
    const struct quotas *quotas = &replica->quotas;
    const size_t n = account != NULL ? account->n_parked : 0;
    const size_t bytes = account != NULL ? account->parked_bytes : 0;
    return quotas->n_held + n <= replica->options.operations_max / 2 &&
           quotas->held_bytes + bytes <= replica->options.operations_bytes_max / 2;
}

static void write_park(struct replica *replica, struct replica_operation *operation,
                       struct quota_account *account, int status_if_late)
{
    struct quotas *quotas = &replica->quotas;
    if (replica_now_ms(replica) >= operation->quota_until_ms || !has_place(replica, account)) {
        queue_return(replica, operation, status_if_late);
        return;
    }
    if (quotas->parked.first == NULL || operation->quota_until_ms < quotas->parked_due_ms) {
        quotas->parked_due_ms = operation->quota_until_ms;
    }
    write_hold(quotas, &quotas->parked, operation);
    if (account != NULL) {
        account->n_parked++;
        account->parked_bytes += operation->command_bytes;
    }
}

/* Parked writes go before those that have arrived since. */
static void parked_wake(struct quotas *quotas)
{
    writes_join(&quotas->parked, quotas->fresh);
    quotas->fresh = quotas->parked;
    quotas->parked.first = NULL;
    quotas->parked_are_due = false;
    for (size_t i = 0; i < quotas->ledger->n; i++) {
        struct quota_account *account = &quotas->ledger->accounts[i];
        account->n_parked = account->parked_bytes = 0;
        account->has_parked_write = false;
    }
}

/* ---- Verdicts ---- */

/* 0: this node's state may refuse a write. */
static int leader_status_of(struct replica *replica)
{
    if (!driver_is_leader(&replica->driver)) {
        return replica_not_leader_status(replica);
    }
    return leadership_is_established(replica) && leadership_has_lease(replica) ? 0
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

static void write_refuse(struct replica *replica, struct replica_operation *operation,
                         const struct quota_verdict *verdict)
{
    const struct command_view command = command_of(operation);
    /* Its first try was carried out, and may have used up the quota. It only fetches the result. */
    if (!operation->is_dry && command_has_request(operation->command) &&
        state_is_repetition(replica->state, &command)) {
        propose_pass(replica, operation);
        return;
    }
    if (!operation->is_dry) {
        refusal_note(verdict->account, verdict->cause);
        replica->quotas.ledger->has_changed = true;
    }
    free(operation->refusal);
    operation->refusal = verdict_refusal(verdict);
    queue_return(replica, operation,
                 operation->refusal != NULL ? REPLICA_OVER_QUOTA : REPLICA_NO_MEMORY);
}

static void write_charge(struct replica *replica, struct replica_operation *operation,
                         const struct command_view *command, enum verdict_kind kind)
{
    verdict_charge(replica->quotas.ledger, command, kind, now_ns(replica));
    operation->is_charged = true;
}

/* `draining`: it waits behind the parked writes of this account; or NULL. */
static void write_delay(struct replica *replica, struct replica_operation *operation,
                        struct quota_account *draining)
{
    struct quotas *quotas = &replica->quotas;
    operation->quota_until_ms =
        replica_now_ms(replica) + WAIT_TIMEOUTS * (uint64_t)replica->options.election_timeout_ms;
    if (draining != NULL) {
        write_park(replica, operation, draining, REPLICA_BUSY);
    } else if (quotas->preloads && !has_place(replica, NULL)) {
        queue_return(replica, operation, REPLICA_BUSY);
    } else {
        write_hold(quotas, &quotas->fresh, operation);
    }
}

void quotas_try(struct replica *replica, struct replica_operation *operation)
{
    if (driver_is_leader(&replica->driver)) {
        write_delay(replica, operation, NULL);
    } else {
        queue_return(replica, operation, replica_not_leader_status(replica));
    }
}

/* Not inline, so that writes outside all rules do not pay for its frame. */
__attribute__((noinline)) static bool write_take(struct replica *replica,
                                                 struct replica_operation *operation)
{
    struct quotas *quotas = &replica->quotas;
    assert(!operation->is_charged);
    if (operation->reply == NULL && operation->returned == NULL) { /* The replica's own */
        return false;
    }
    const struct command_view command = command_of(operation);
    const struct quota_verdict verdict =
        verdict_find(quotas->ledger, &command, NULL, now_ns(replica));
    if (verdict.kind == VERDICT_FREE) {
        return false;
    }
    if (verdict.kind == VERDICT_FITS && leadership_is_established(replica)) {
        write_charge(replica, operation, &command, verdict.kind);
        return false;
    }
    if (verdict.kind == VERDICT_OVER && leader_status_of(replica) == 0) {
        write_refuse(replica, operation, &verdict);
    } else {
        write_delay(replica, operation,
                    verdict.kind == VERDICT_NEEDS_SIZES && verdict.account->has_parked_write
                        ? verdict.account
                        : NULL);
    }
    return true;
}

bool quotas_take(struct replica *replica, struct replica_operation *operation)
{
    struct command_view command = command_of(operation);
    for (size_t i = 0; i < command.n_ops; i++) {
        struct command_op op;
        command_view_next(&command, &op);
        if (op.type != COMMAND_OP_REQUEST &&
            ledger_may_match(replica->quotas.ledger, op.key, op.key_len)) {
            return write_take(replica, operation);
        }
    }
    return false;
}

void quotas_settle(struct replica *replica, struct replica_operation *operation, bool refunds)
{
    struct quotas *quotas = &replica->quotas;
    const struct command_view command = command_of(operation);
    assert(operation->is_charged);
    operation->is_charged = false;
    if (verdict_settle(quotas->ledger, &command, refunds)) {
        quotas->parked_are_due = true;
    }
}

/* A key that cannot be looked up counts as new. */
static size_t size_find(void *tiers, const void *key, size_t key_len)
{
    size_t value_len = TIERS_ABSENT;
    (void)tiers_lookup_size(tiers, key, key_len, &value_len);
    return value_len;
}

static void write_judge(struct replica *replica, struct replica_operation *operation)
{
    const struct command_view command = command_of(operation);
    const struct verdict_sizes sizes = {size_find, replica->tiers};
    const struct quota_verdict verdict =
        verdict_find(replica->quotas.ledger, &command, &sizes, now_ns(replica));
    if (verdict.kind == VERDICT_NO_MEMORY) {
        queue_return(replica, operation, REPLICA_NO_MEMORY);
    } else if (verdict.kind == VERDICT_OVER) {
        write_refuse(replica, operation, &verdict);
    } else if (verdict.kind == VERDICT_UNCOUNTED) {
        write_park(replica, operation, verdict.account, REPLICA_BUSY);
    } else if (operation->is_dry) {
        queue_return(replica, operation, 0);
    } else if (verdict.kind == VERDICT_WAITS_FOR_WRITES) {
        verdict.account->has_parked_write = true;
        write_park(replica, operation, verdict.account, REPLICA_BUSY);
    } else {
        write_charge(replica, operation, &command, verdict.kind);
        propose_pass(replica, operation);
    }
}

static void keys_announce(struct quotas *quotas)
{
    for (const struct replica_operation *operation = quotas->reading.first; operation != NULL;
         operation = write_next(operation)) {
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
    quotas->reading = quotas->fresh;
    quotas->fresh.first = NULL;
    keys_announce(quotas);
    if (!was_needed && tiers_preload_is_needed(quotas->preload)) {
        keys_announce(quotas);
    }
}

static void reading_end(struct replica *replica)
{
    struct quotas *quotas = &replica->quotas;
    struct replica_operation *operation = writes_release(quotas, &quotas->reading);
    while (operation != NULL) {
        struct replica_operation *next = write_next(operation);
        if (quotas->leader_status == 0) {
            write_judge(replica, operation);
        } else if (quotas->leader_status == LEADER_UNCONFIRMED ||
                   quotas->leader_status == REPLICA_NO_LEADER) {
            write_park(replica, operation, NULL, REPLICA_NO_LEADER);
        } else {
            queue_return(replica, operation, quotas->leader_status);
        }
        operation = next;
    }
}

static void writes_turn(struct replica *replica)
{
    struct quotas *quotas = &replica->quotas;
    const int leader_status = leader_status_of(replica);
    if (quotas->parked.first != NULL &&
        (quotas->parked_are_due || leader_status != quotas->leader_status ||
         replica_now_ms(replica) >= quotas->parked_due_ms)) {
        parked_wake(quotas);
    }
    quotas->leader_status = leader_status;
    if (leader_status != 0) { /* No size is needed */
        writes_join(&quotas->reading, quotas->fresh);
        quotas->fresh.first = NULL;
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
    struct quotas *quotas = &replica->quotas;
    parked_wake(quotas);
    writes_join(&quotas->reading, quotas->fresh);
    quotas->fresh.first = NULL;
    struct replica_operation *operation = writes_release(quotas, &quotas->reading);
    while (operation != NULL) {
        struct replica_operation *next = write_next(operation);
        queue_return(replica, operation, status);
        operation = next;
    }
    quota_counter_cancel(&quotas->counter);
}

/* ---- The ledger ---- */

static void key_resized(void *context, const void *key, size_t key_len, size_t former_len,
                        size_t value_len)
{
    struct quotas *quotas = context;
    ledger_changed(quotas->ledger, quotas->applying, key, key_len, former_len, value_len);
}

/* Writes in entries cannot be refused any more, but take room. */
static void ledger_replace(struct replica *replica, struct ledger *ledger)
{
    struct quotas *quotas = &replica->quotas;
    quota_counter_cancel(&quotas->counter);
    ledger_free(quotas->ledger);
    quotas->ledger = ledger;
    quotas->are_in_force = ledger->n > 0;
    quotas->parked_are_due = true;
    tiers_apply_observe_sizes(replica->tiers, ledger->n > 0 ? key_resized : NULL, quotas);
    for (const struct write_batch *batch = replica->batcher.batches; batch != NULL;
         batch = batch->next) {
        for (size_t i = 0; i < batch->n; i++) {
            const struct command_view command = command_of(batch->operations[i]);
            verdict_carry(ledger, &command);
            batch->operations[i]->is_charged = true;
        }
    }
}

/* Pending writes are judged again: a new leader takes writes before it has applied the rules. Without memory the old
 * rules hold until the next call. */
void quotas_follow(struct replica *replica)
{
    const struct rules *rules = state_rules(replica->state);
    if (rules == replica->quotas.ledger->rules) {
        return;
    }
    struct replica_operation *pending = propose_recall(replica);
    struct ledger *ledger = ledger_new(rules, replica->quotas.ledger);
    if (ledger != NULL) {
        ledger_replace(replica, ledger);
    }
    while (pending != NULL) {
        struct replica_operation *next = write_next(pending);
        propose_hold(replica, pending);
        pending = next;
    }
}

static void usage_show(struct quotas *quotas)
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
    struct quotas *quotas = &replica->quotas;
    pthread_mutex_lock(&quotas->mutex);
    *ret_quotas = quotas->shown;
    (void)rules_retain(ret_quotas->rules);
    pthread_mutex_unlock(&quotas->mutex);
}

void quotas_turn(struct replica *replica)
{
    struct quotas *quotas = &replica->quotas;
    quotas_follow(replica);
    struct ledger *ledger = quotas->ledger;
    const size_t n_uncounted = ledger->n_uncounted;
    if (n_uncounted > 0) {
        quota_counter_turn(&quotas->counter, replica->tiers, ledger, replica_now_ms(replica));
        quotas->parked_are_due = quotas->parked_are_due || ledger->n_uncounted < n_uncounted;
    }
    if (quotas->n_held > 0 || quotas->preloads) {
        writes_turn(replica);
    }
    if (ledger->has_changed) {
        usage_show(quotas);
    }
}

uint64_t quotas_due_ms(const struct quotas *quotas)
{
    const bool is_due = (quotas->fresh.first != NULL && !quotas->preloads) ||
                        (quotas->parked.first != NULL && quotas->parked_are_due);
    return is_due ? 1 : quotas->counter.due_ms;
}
