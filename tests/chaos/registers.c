/* Registers with few values, which all APIs read, write, delete, and compare and set. Their
 * histories must be linearizable.
 *
 * A client mostly uses a register of its own, where no other write can explain a lost one away. Now
 * and then it uses one that all share. A register with a long history gives way to a new one. */
#include "chaos/api_native.h"
#include "chaos/nodes.h"
#include "chaos/report.h"
#include "chaos/workloads.h"
#include "lib/history.h"
#include "lib/test.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define CLIENTS_N     12
#define VALUES_N      3
#define REGISTERS_MAX 4096
#define OPS_ENOUGH    200
#define UNKNOWN_MAX   8
#define OPS_MAX       (OPS_ENOUGH + 4 * CLIENTS_N + 1) /* Turns under way still end */

struct key_register {
    char key[KEY_BYTES];
    struct history_op ops[OPS_MAX];
    char notes[OPS_MAX][24];
    size_t n_ops, n_unknown, n_glances;
    size_t n_turns; /* Under way */
    /* Reads that may be old. A session is one client with one node, from a start of the node to its end. */
    struct glance {
        struct history_read read;
        size_t client, node, life;
    } glances[OPS_MAX];
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct key_register *registers[REGISTERS_MAX], *in_use[CLIENTS_N + 1];
static size_t n_registers;
static bool seeks_breach, has_breach;

static struct key_register *register_take(size_t place)
{
    pthread_mutex_lock(&mutex);
    struct key_register *reg = in_use[place];
    if (reg == NULL || reg->n_ops >= OPS_ENOUGH || reg->n_unknown >= UNKNOWN_MAX) {
        assert_true(n_registers < REGISTERS_MAX);
        reg = calloc(1, sizeof(*reg));
        assert_non_null(reg);
        snprintf(reg->key, KEY_BYTES, KEYS "register/%zu", n_registers);
        in_use[place] = registers[n_registers++] = reg;
    }
    reg->n_turns++;
    pthread_mutex_unlock(&mutex);
    return reg;
}

/* Between turns the history lacks no write. So nothing that comes later can explain a breach away. */
static void register_release(struct key_register *reg)
{
    pthread_mutex_lock(&mutex);
    if (--reg->n_turns == 0 && seeks_breach && !has_breach) {
        has_breach = history_check(reg->ops, reg->n_ops) == HISTORY_NOT_LINEARIZABLE;
    }
    pthread_mutex_unlock(&mutex);
}

bool registers_seek_breach(void)
{
    pthread_mutex_lock(&mutex);
    seeks_breach = true;
    const bool has = has_breach;
    pthread_mutex_unlock(&mutex);
    return has;
}

static uint64_t now_us(void)
{
    return (uint64_t)(report_seconds(clock_now_us()) * 1e6);
}

static void record(struct key_register *reg, const struct client *client, struct history_op op)
{
    op.end = op.end == HISTORY_UNKNOWN ? op.end : now_us() + 1;
    pthread_mutex_lock(&mutex);
    assert_true(reg->n_ops < OPS_MAX);
    snprintf(reg->notes[reg->n_ops], sizeof(reg->notes[0]), "n%u, %s",
             (unsigned)client->node % CLUSTER_NODES_MAX, client->api->name);
    op.note = reg->notes[reg->n_ops];
    reg->ops[reg->n_ops++] = op;
    reg->n_unknown += op.end == HISTORY_UNKNOWN;
    pthread_mutex_unlock(&mutex);
}

/* An absent key is all zeros. */
static bool get(struct client *client, struct key_register *reg, struct entry *ret_entry)
{
    const uint64_t begin = now_us();
    struct reading reading;

    if (!store_read(client, &(struct query){.key = reg->key}, &reading)) {
        return false;
    }
    *ret_entry = reading.entries[0];
    record(reg, client, (struct history_op){.value = ret_entry->number, .begin = begin});
    return true;
}

static void glance(struct client *client, struct key_register *reg)
{
    const unsigned life = client_node_life(client->node);
    struct entry seen;

    if (api_native_glance(client, reg->key, &seen) && client_node_life(client->node) == life) {
        const struct history_read read = {
            .value = seen.number, .revision = seen.revision, .end = now_us() + 1};
        pthread_mutex_lock(&mutex);
        if (reg->n_glances < OPS_MAX) {
            reg->glances[reg->n_glances++] =
                (struct glance){read, client->number, client->node, life};
        }
        pthread_mutex_unlock(&mutex);
    }
}

/* `seen`: what the register must have; NULL: anything. The value 0 deletes. */
static void set(struct client *client, struct key_register *reg, uint64_t value,
                const struct entry *seen)
{
    const char text[] = {(char)('0' + value), '\0'};
    const char expected[] = {(char)('0' + (seen != NULL ? seen->number : 0)), '\0'};
    struct change change = {.key = reg->key, .value = value > 0 ? text : NULL};
    struct history_op op = {.write = true, .value = value, .begin = now_us()};

    if (seen != NULL) {
        const bool by_value =
            seen->number > 0 && client->api->family != FAMILY_CONSUL && client_one_in(client, 2);
        change.condition = by_value ? CONDITION_VALUE : CONDITION_REVISION;
        change.revision = seen->revision;
        change.expected = expected;
        op.compares = true;
        op.expected = seen->number;
    }
    const enum outcome outcome = store_write(client, &change, 1, NULL);
    op.refused = outcome == OUTCOME_REFUSED;
    op.end = outcome == OUTCOME_UNKNOWN ? HISTORY_UNKNOWN : 0;
    /* Another revision may have the same value. */
    const bool tells_nothing =
        op.refused && (!op.compares || (change.condition == CONDITION_REVISION && op.expected > 0));
    if (outcome != OUTCOME_NOT_APPLIED && !tells_nothing) {
        record(reg, client, op);
    }
}

static void begin(struct client *client)
{
    while (n_registers > 0) {
        free(registers[--n_registers]);
    }
    memset(in_use, 0, sizeof(in_use));
    seeks_breach = has_breach = false;
}

static void register_use(struct client *client, struct key_register *reg, bool is_shared)
{
    static uint64_t last[CLIENTS_N]; /* What each client has written to its own register */
    const uint64_t value = 1 + client_below(client, VALUES_N);
    struct entry seen;

    if (client_is_in_trial()) {
        glance(client, reg);
        client_move(client);
    }
    switch (client_below(client, 4)) {
    case 0:
        if (get(client, reg, &seen)) {
            store_choose(client);
            set(client, reg, value, &seen);
            last[client->number] = is_shared ? last[client->number] : value;
        }
        return;
    case 1:
        last[client->number] = client_one_in(client, 3) ? 0 : value;
        set(client, reg, last[client->number], NULL);
        break;
    default: /* There and back again: for a node that lags, the second write changes nothing */
        client_move_to(client, false);
        set(client, reg, last[client->number] % VALUES_N + 1, NULL);
        store_choose(client);
        client_move_to(client, !client_one_in(client, 4));
        set(client, reg, last[client->number], NULL);
    }
    store_choose(client);
    get(client, reg, &seen);
}

static void turn(struct client *client)
{
    const bool is_shared = client_one_in(client, 4);
    struct key_register *reg = register_take(is_shared ? CLIENTS_N : client->number);

    register_use(client, reg, is_shared);
    register_release(reg);
}

static void glances_judge(const struct key_register *reg)
{
    for (const struct glance *one = reg->glances; one < reg->glances + reg->n_glances; one++) {
        if (!history_was_written(reg->ops, reg->n_ops, &one->read, 1)) {
            report_finding("a read returns what nobody wrote",
                           "%s through n%zu at revision %" PRIu64, reg->key, one->node,
                           one->read.revision);
        }
        for (const struct glance *before = reg->glances; before < one; before++) {
            if (before->client == one->client && before->node == one->node &&
                before->life == one->life &&
                !history_is_monotonic((struct history_read[]){before->read, one->read}, 2)) {
                report_finding("reads from one node go back",
                               "%s through n%zu: revision %" PRIu64 " after %" PRIu64, reg->key,
                               one->node, one->read.revision, before->read.revision);
            }
        }
    }
    report_count(SECTION_JUDGED, "reads of sessions", reg->n_glances);
}

static void judge(const struct key_register *reg)
{
    const enum history_verdict verdict = history_check(reg->ops, reg->n_ops);
    char *text = NULL;
    size_t size;

    report_count(SECTION_JUDGED,
                 verdict == HISTORY_UNDECIDED ? REGISTERS_UNDECIDED : "operations on registers",
                 reg->n_ops);
    if (verdict == HISTORY_NOT_LINEARIZABLE) {
        FILE *out = open_memstream(&text, &size);
        assert_non_null(out);
        history_explain(out, reg->ops, reg->n_ops);
        fclose(out);
        report_finding("not linearizable", "%s, with times in microseconds:\n%s", reg->key, text);
        free(text);
    }
}

/* In a trial a node may be gone for good. */
static bool get_last(struct client *client, struct key_register *reg)
{
    struct entry seen;

    if (client_is_in_trial()) {
        client_move(client);
    }
    return get(client, reg, &seen);
}

static void end(struct client *client)
{
    for (size_t i = 0; i < n_registers; i++) {
        store_choose(client);
        NODES_UNTIL(get_last(client, registers[i]), "n%zu answers a read by %s", client->node,
                    client->api->name);
        judge(registers[i]);
        glances_judge(registers[i]);
    }
}

const struct workload workload_registers = {
    .n_clients = CLIENTS_N, .pause_ms = 700, .turn = turn, .begin = begin, .end = end};
