/* See sim_quota.h. The usage is worked out from the changes of the model (sim_model.h). */
#include "sim/sim_quota.h"

#include "core/kv/write.h"
#include "sim/sim_checks_private.h"
#include "sim/sim_model.h"
#include "sim/sim_request.h"
#include "state/rules/change.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define WRITERS        4
#define ROUND_MS       200
#define PATIENCE_MS    1500
#define CHANGE_MS_MAX  3000 /* Between two changes of a rule */
#define CHANGES_MAX    3    /* Of one write */
#define WRITES_AT_REST 3
#define KEYS           12 /* dir/a/0 to dir/a/5, and the same in dir/b/ */
#define KEY_BYTES      7
#define SERIAL_BYTES   6  /* A value begins with the number of its write */
#define INDEX_BYTES    36 /* The manual counts them for each key */
#define RULES          2

static const char *const prefixes[RULES] = {"dir/", "dir/a/"};

enum measure { BYTES, KEY_COUNT, MEASURES };

/* The lengths of the values; 0: absent. */
struct sizes {
    size_t of[KEYS];
};

struct write {
    uint64_t confirmed;             /* sim_quotas.confirmed when it was sent */
    uint64_t peak[RULES][MEASURES]; /* The highest usage since */
    bool is_refused, is_applied;
};

struct writer {
    struct sim_request request;
    uint64_t serial;
    struct {
        size_t key, value_len; /* 0: it is deleted */
    } changes[CHANGES_MAX];
    size_t n;
    bool repeats;       /* Its next write has the same changes */
    uint64_t committed; /* The last entry of all when the write was sent */
    unsigned n_at_rest; /* Writes that were decided since */
};

struct sim_quotas {
    struct sim_world *world;
    struct random random;
    struct writer writers[WRITERS];
    struct write *writes; /* By serial, from 1 on */
    size_t n_writes, writes_capacity;
    uint64_t round_ms, rest_ms;

    struct sim_request change;
    struct rule rule; /* The operator sends it until all members have confirmed it */
    size_t n_changes;
    uint64_t change_ms;
    uint64_t confirmed; /* All members have the rules up to this log index */

    struct sizes sizes;
    uint64_t revision;      /* Of `sizes` */
    uint64_t changed_index; /* The last entry that has changed one of the keys */
};

static uint64_t below(struct sim_quotas *quotas, uint64_t bound)
{
    return random_below(&quotas->random, bound);
}

/* ---- The judge ---- */

static uint64_t usage_of(const struct sizes *sizes, size_t rule, enum measure measure)
{
    uint64_t usage = 0;

    for (size_t key = 0; key < (rule == 0 ? KEYS : KEYS / 2); key++) {
        if (sizes->of[key] > 0) {
            usage += measure == BYTES ? KEY_BYTES + sizes->of[key] + INDEX_BYTES : 1;
        }
    }
    return usage;
}

/* The highest limit that the rule has had from one log index to another. */
static uint64_t limit_of(const struct sim_quotas *quotas, size_t rule, enum measure measure,
                         uint64_t first, uint64_t last)
{
    size_t n;
    const struct sim_model_rule *all = sim_model_rules(quotas->world->model, &n);
    uint64_t highest = UINT64_MAX;

    for (const struct sim_model_rule *at = all; at < all + n && at->index <= last; at++) {
        const uint64_t set = measure == BYTES ? at->bytes_max : at->keys_max;
        const uint64_t limit = set != 0 ? set : UINT64_MAX;
        if (strcmp(at->name, prefixes[rule]) == 0 && (at->index <= first || limit > highest)) {
            highest = limit;
        }
    }
    return highest;
}

static void peak_note(struct write *write, const struct sizes *sizes)
{
    for (size_t rule = 0; rule < RULES; rule++) {
        for (enum measure measure = 0; measure < MEASURES; measure++) {
            const uint64_t usage = usage_of(sizes, rule, measure);
            if (usage > write->peak[rule][measure]) {
                write->peak[rule][measure] = usage;
            }
        }
    }
}

/* Whether the write may lead to these sizes, by the limits between two log indexes. Above a limit that was lowered, a
 * write passes if it adds nothing. A delete may still be applied before it, so its own peak is the bound there. */
static bool fits(const struct sim_quotas *quotas, const struct write *write,
                 const struct sizes *after, uint64_t first, uint64_t last)
{
    for (size_t rule = 0; rule < RULES; rule++) {
        for (enum measure measure = 0; measure < MEASURES; measure++) {
            const uint64_t usage = usage_of(after, rule, measure);
            if (usage > write->peak[rule][measure] &&
                usage > limit_of(quotas, rule, measure, first, last)) {
                return false;
            }
        }
    }
    return true;
}

static void write_applied(struct sim_quotas *quotas, uint64_t serial, const struct sizes *after,
                          uint64_t index)
{
    struct write *write = &quotas->writes[serial];

    if (write->is_refused) {
        sim_fail("write %" PRIu64 " was refused, but is applied at index %" PRIu64, serial, index);
    }
    if (!fits(quotas, write, after, write->confirmed, index)) {
        sim_fail("write %" PRIu64 " exceeds a quota at index %" PRIu64 ": %s has %" PRIu64
                 " bytes in %" PRIu64 " keys, and %s %" PRIu64 " in %" PRIu64,
                 serial, index, prefixes[0], usage_of(after, 0, BYTES),
                 usage_of(after, 0, KEY_COUNT), prefixes[1], usage_of(after, 1, BYTES),
                 usage_of(after, 1, KEY_COUNT));
    }
    write->is_applied = true;
}

/* Each revision is one write. */
static void changes_follow(struct sim_quotas *quotas)
{
    size_t n;
    const struct sim_model_change *all =
        sim_model_changes(quotas->world->model, quotas->revision, &n);
    struct sizes after = quotas->sizes;
    uint64_t serial = 0;

    for (const struct sim_model_change *at = all; at < all + n; at++) {
        quotas->revision = at->revision;
        if (memcmp(at->key, prefixes[0], strlen(prefixes[0])) != 0) {
            continue;
        }
        after.of[(size_t)(at->key[4] - 'a') * (KEYS / 2) + (size_t)(at->key[6] - '0')] =
            at->text_len;
        serial = at->deleted ? serial : strtoull(at->text, NULL, 10);
        if (at + 1 < all + n && at[1].revision == at->revision) {
            continue;
        }
        if (serial != 0) {
            write_applied(quotas, serial, &after, at->index);
        }
        quotas->sizes = after;
        for (size_t i = 1; i <= quotas->n_writes; i++) {
            peak_note(&quotas->writes[i], &after);
        }
        quotas->changed_index = at->index;
        serial = 0;
    }
}

/* It can be judged if neither keys nor rules have changed while the write was under way. */
static void refusal_check(const struct sim_quotas *quotas, const struct writer *writer)
{
    size_t n;
    const struct sim_model_rule *rules = sim_model_rules(quotas->world->model, &n);
    struct sizes after = quotas->sizes;

    if (writer->request.sent_ms < quotas->rest_ms || quotas->changed_index > writer->committed ||
        (n > 0 && rules[n - 1].index > writer->committed)) {
        return;
    }
    for (size_t i = 0; i < writer->n; i++) {
        after.of[writer->changes[i].key] = writer->changes[i].value_len;
    }
    if (fits(quotas, &quotas->writes[writer->serial], &after, writer->committed,
             writer->committed)) {
        sim_fail("write %" PRIu64 " fits its quotas, but is refused", writer->serial);
    }
}

/* Returns whether the node has counted all keys. With `checks`, the usage must be the present one. */
static bool usage_read(const struct sim_quotas *quotas, const struct sim_node *node, bool checks)
{
    struct replica_quotas shown;
    bool is_counted = true;

    replica_quotas(node->replica, &shown);
    for (const struct replica_quota *at = shown.items; at < shown.items + shown.n; at++) {
        const size_t rule = strcmp(at->rule->name, prefixes[0]) != 0;
        is_counted = is_counted && at->is_counted;
        if (checks && (at->bytes != usage_of(&quotas->sizes, rule, BYTES) ||
                       at->keys != usage_of(&quotas->sizes, rule, KEY_COUNT))) {
            sim_fail("%s counts %" PRIu64 " bytes in %" PRIu64 " keys for %s, and not %" PRIu64
                     " in %" PRIu64,
                     node->name, at->bytes, at->keys, prefixes[rule],
                     usage_of(&quotas->sizes, rule, BYTES),
                     usage_of(&quotas->sizes, rule, KEY_COUNT));
        }
    }
    rules_release(shown.rules);
    return is_counted;
}

/* ---- Writers ---- */

static void changes_choose(struct sim_quotas *quotas, struct writer *writer)
{
    writer->n = below(quotas, 2) == 0 ? 1 : 1 + below(quotas, CHANGES_MAX);
    for (size_t i = 0; i < writer->n; i++) {
        writer->changes[i].key = below(quotas, KEYS);
        writer->changes[i].value_len =
            below(quotas, 3) == 0
                ? 0
                : SERIAL_BYTES + below(quotas, SIM_MODEL_TEXT_BYTES - SERIAL_BYTES);
    }
}

static void write_send(struct sim_quotas *quotas, struct writer *writer)
{
    struct sim_node *node = sim_request_node(quotas->world, &quotas->random);
    struct kv_change changes[CHANGES_MAX];
    char keys[CHANGES_MAX][KEY_BYTES + 1], value[SIM_MODEL_TEXT_BYTES + 1];

    if (node == NULL) {
        return;
    }
    if (!writer->repeats) {
        changes_choose(quotas, writer);
    }
    writer->serial = ++quotas->n_writes;
    writer->committed = sim_checks_committed(quotas->world->checks);
    quotas->writes = sim_grow(quotas->writes, &quotas->writes_capacity, writer->serial + 1,
                              sizeof(*quotas->writes));
    quotas->writes[writer->serial].confirmed = quotas->confirmed;
    peak_note(&quotas->writes[writer->serial], &quotas->sizes);
    snprintf(value, sizeof(value), "%-*" PRIu64, SIM_MODEL_TEXT_BYTES, writer->serial);
    for (size_t i = 0; i < writer->n; i++) {
        const size_t key = writer->changes[i].key, value_len = writer->changes[i].value_len;
        snprintf(keys[i], sizeof(keys[i]), "dir/%c/%zu", key < KEYS / 2 ? 'a' : 'b',
                 key % (KEYS / 2));
        changes[i] = (struct kv_change){.type = value_len > 0 ? KV_CHANGE_PUT : KV_CHANGE_DELETE,
                                        .key = {keys[i], KEY_BYTES},
                                        .value = {value_len > 0 ? value : NULL, value_len}};
    }
    sim_event("quota write", writer->serial, node->place, writer->n);
    sim_node_current = node;
    struct replica_operation *operation =
        kv_write_operation(&(struct kv_write){0}, changes, writer->n);
    assert(operation != NULL);
    operation->forward = true;
    sim_request_send(&writer->request, operation, PATIENCE_MS);
}

static void write_answered(struct sim_quotas *quotas, struct writer *writer, int status)
{
    struct write *write = &quotas->writes[writer->serial];
    const bool is_decided = status == 0 || status == REPLICA_OVER_QUOTA;

    sim_event("quota answer", writer->serial, (uint64_t)-status, 0);
    write->is_refused = status != 0 && status != REPLICA_UNKNOWN;
    if (write->is_refused && write->is_applied) {
        sim_fail("write %" PRIu64 " is refused with status %d, but was applied", writer->serial,
                 status);
    }
    if (status == REPLICA_OVER_QUOTA) {
        sim_count(SIM_COUNT_QUOTA_REFUSALS);
        refusal_check(quotas, writer);
    } else if (status == 0 && write->confirmed > 0) {
        sim_count(SIM_COUNT_QUOTA_WRITES);
    }
    writer->repeats = !is_decided;
    writer->n_at_rest += is_decided && writer->request.sent_ms >= quotas->rest_ms;
}

/* ---- The operator ---- */

/* About half of the keys fit. Now and then one of the limits is missing. */
static void rule_choose(struct sim_quotas *quotas)
{
    const size_t rule = quotas->n_changes < RULES ? quotas->n_changes : below(quotas, RULES);
    const uint64_t keys = rule == 0 ? KEYS : KEYS / 2, kind = below(quotas, 4);
    const uint64_t key_bytes = KEY_BYTES + INDEX_BYTES + SIM_MODEL_TEXT_BYTES / 2;

    quotas->rule.prefix = (char *)(uintptr_t)prefixes[rule];
    quotas->rule.prefix_len = strlen(prefixes[rule]);
    quotas->rule.keys_max = kind == 0 ? 0 : keys / 3 + below(quotas, keys / 2);
    quotas->rule.bytes_max =
        kind == 1 ? 0 : key_bytes * keys / 3 + below(quotas, key_bytes * keys / 2);
}

static void rule_send(struct sim_quotas *quotas)
{
    struct sim_node *node = sim_request_node(quotas->world, &quotas->random);
    struct rules_change change = {0};

    if (node == NULL) {
        return;
    }
    void *row = rule_row_encode(&quotas->rule, &change.row_bytes);
    assert(row != NULL);
    change.row = row;
    snprintf(change.name, sizeof(change.name), "%s", quotas->rule.prefix);
    sim_event("rule", quotas->rule.prefix_len, quotas->rule.bytes_max, quotas->rule.keys_max);
    sim_node_current = node;
    sim_request_send(&quotas->change, replica_rule_new(&change), PATIENCE_MS);
    free(row);
}

static void rule_answered(struct sim_quotas *quotas, const struct replica_operation *reply)
{
    sim_event("rule answer", (uint64_t)-reply->status, reply->index, reply->lagging != NULL);
    if (reply->status != 0 || reply->lagging != NULL) {
        return;
    }
    sim_count(SIM_COUNT_RULES_CONFIRMED);
    quotas->confirmed = reply->index;
    if (++quotas->n_changes >= RULES) {
        quotas->change_ms = quotas->world->now_ms + below(quotas, CHANGE_MS_MAX);
    }
    rule_choose(quotas);
}

/* ---- Turns ---- */

static void replies_take(struct sim_quotas *quotas)
{
    struct replica_operation *reply = sim_request_take(&quotas->change);

    if (reply != NULL) {
        rule_answered(quotas, reply);
        replica_operation_free(reply);
    }
    for (struct writer *writer = quotas->writers; writer < quotas->writers + WRITERS; writer++) {
        if ((reply = sim_request_take(&writer->request)) != NULL) {
            write_answered(quotas, writer, reply->status);
            replica_operation_free(reply);
        }
    }
}

void sim_quotas_turn(struct sim_quotas *quotas)
{
    const uint64_t now_ms = quotas->world->now_ms;

    changes_follow(quotas);
    replies_take(quotas);
    if (now_ms < quotas->round_ms) {
        return;
    }
    quotas->round_ms = now_ms + ROUND_MS;
    if (!sim_request_waits(&quotas->change) && now_ms >= quotas->change_ms &&
        now_ms < quotas->rest_ms) {
        rule_send(quotas);
    }
    for (struct writer *writer = quotas->writers; writer < quotas->writers + WRITERS; writer++) {
        if (!sim_request_waits(&writer->request) && writer->n_at_rest < WRITES_AT_REST) {
            write_send(quotas, writer);
        }
    }
}

uint64_t sim_quotas_due_ms(const struct sim_quotas *quotas)
{
    return quotas->round_ms;
}

void sim_quotas_rest(struct sim_quotas *quotas)
{
    quotas->rest_ms = quotas->world->now_ms;
}

bool sim_quotas_idle(const struct sim_quotas *quotas)
{
    const struct sim_world *world = quotas->world;
    bool is_idle = !sim_request_waits(&quotas->change);

    for (size_t i = 0; i < WRITERS; i++) {
        is_idle = is_idle && quotas->writers[i].n_at_rest == WRITES_AT_REST;
    }
    for (size_t i = 0; i < world->n && is_idle; i++) {
        const struct sim_node *node = world->nodes[i];
        is_idle = !node->founded || (node->running && usage_read(quotas, node, false));
    }
    return is_idle || quotas->round_ms == SIM_NEVER;
}

void sim_quotas_end(const struct sim_quotas *quotas)
{
    for (size_t i = 0; i < quotas->world->n; i++) {
        if (quotas->world->nodes[i]->founded) {
            (void)usage_read(quotas, quotas->world->nodes[i], true);
        }
    }
}

struct sim_quotas *sim_quotas_new(struct sim_world *world)
{
    struct sim_quotas *quotas = calloc(1, sizeof(*quotas));

    assert(quotas != NULL);
    quotas->world = world;
    quotas->rest_ms = SIM_NEVER;
    quotas->round_ms = sim_story_has(world->story, SIM_PART_QUOTAS) ? 0 : SIM_NEVER;
    quotas->rule.suffix = (char *)(uintptr_t) "";
    random_init(&quotas->random, random_next(&world->random));
    rule_choose(quotas);
    return quotas;
}

void sim_quotas_free(struct sim_quotas *quotas)
{
    sim_request_close(&quotas->change);
    for (size_t i = 0; i < WRITERS; i++) {
        sim_request_close(&quotas->writers[i].request);
    }
    free(quotas->writes);
    free(quotas);
}
