/* See history.h: the search for an order, and the account of a history that has none.
 *
 * The search goes from answer to answer, and keeps every "world" that is still possible: a value,
 * the operations under way that have taken effect, and the writes of unknown outcome that are spent.
 * At an answer the operations under way take effect in every order, until the answered one has
 * (Lowe, 2017: just-in-time linearization). If no world is left, that operation fits no order.
 *
 * Of two worlds that differ only in what they have spent, the one that spent a subset can do all
 * that the other can. If more than `width` remain, a strict search drops one, and a lenient search
 * lets two spend only what both did. So a strict success and a lenient failure are both proofs.
 */
#include "lib/history.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define STEPS_MAX   400000000u /* Of one search */
#define WORLDS_MAX  (1u << 21)
#define WIDTH_MAX   4096
#define SLOTS       64
#define BUCKETS     4096
#define NOBODY_SAW  (UINT64_MAX - 1) /* Stands for every value that nobody read or expected */
#define PRINTED_MAX 24
#define WEIGHED_MAX 100

struct event {
    uint64_t at;
    bool is_answer;
    size_t op;
};

/* A write of unknown outcome. */
struct doubt {
    const struct history_op *op;
    size_t twin; /* The one before it that does the same, and is spent first; or its own index */
};

struct world {
    uint64_t value;
    uint64_t done; /* A bit for each slot */
    size_t next;   /* In its bucket, counted from 1 */
    bool is_replaced;
    uint64_t spent[]; /* A bit for each doubt */
};

struct search {
    struct history_op *ops;
    struct event *events;
    size_t n_events;
    size_t width, steps;
    bool is_lenient, gave_up;
    const struct history_op *slots[SLOTS]; /* The operations under way */
    uint64_t open, looking;                /* Their bits; the bits of those that change nothing */
    struct doubt *doubts;
    size_t n_doubts, words;
    char *worlds;
    size_t n_worlds, capacity, world_bytes;
    size_t buckets[BUCKETS];
    struct world *from, *to; /* Room for one each */
};

static void *must(void *memory)
{
    assert(memory != NULL);
    return memory;
}

static bool changes(const struct history_op *op)
{
    return op->write && !op->refused;
}

static bool fits(const struct history_op *op, uint64_t value)
{
    return op->write ? !op->compares || (op->expected == value) != op->refused : op->value == value;
}

static struct world *world_at(const struct search *search, size_t index)
{
    return (struct world *)(void *)(search->worlds + index * search->world_bytes);
}

static size_t *bucket_of(struct search *search, const struct world *world)
{
    const uint64_t odd = 0x9e3779b97f4a7c15u;
    return &search->buckets[((world->value * odd ^ world->done) * odd >> 32) % BUCKETS];
}

static bool has_spent(const struct world *world, size_t doubt)
{
    return world->spent[doubt / 64] >> doubt % 64 & 1;
}

/* How many doubts `one` has spent and `other` has not. */
static size_t spent_beyond(const struct search *search, const struct world *one,
                           const struct world *other)
{
    size_t n = 0;

    for (size_t i = 0; i < search->words; i++) {
        n += (size_t)__builtin_popcountll(one->spent[i] & ~other->spent[i]);
    }
    return n;
}

/* Whether `world` is worth adding. Marks those that it replaces, and may merge one into it. */
static bool world_competes(struct search *search, struct world *world)
{
    struct world *worst = NULL;
    size_t rivals = 0;

    for (size_t at = *bucket_of(search, world); at != 0; at = world_at(search, at - 1)->next) {
        struct world *other = world_at(search, at - 1);
        search->steps++;
        if (other->is_replaced || other->value != world->value || other->done != world->done) {
            continue;
        }
        if (spent_beyond(search, other, world) == 0) {
            return false;
        }
        other->is_replaced = spent_beyond(search, world, other) == 0;
        rivals += !other->is_replaced;
        if (!other->is_replaced && (worst == NULL || spent_beyond(search, other, worst) >
                                                         spent_beyond(search, worst, other))) {
            worst = other;
        }
    }
    if (worst == NULL || rivals < search->width) {
        return true;
    }
    for (size_t i = 0; search->is_lenient && i < search->words; i++) {
        world->spent[i] &= worst->spent[i];
    }
    worst->is_replaced = spent_beyond(search, worst, world) > spent_beyond(search, world, worst);
    return worst->is_replaced;
}

static void world_add(struct search *search, struct world *world)
{
    /* An operation that changes nothing takes effect as soon as it fits. */
    for (uint64_t left = search->looking & ~world->done; left != 0; left &= left - 1) {
        int slot = __builtin_ctzll(left);
        world->done |= (uint64_t)fits(search->slots[slot], world->value) << slot;
    }
    search->gave_up |= search->n_worlds == WORLDS_MAX || search->steps > STEPS_MAX;
    if (search->gave_up || !world_competes(search, world)) {
        return;
    }
    if (search->n_worlds == search->capacity) {
        search->capacity = 2 * search->capacity + 16;
        search->worlds = must(realloc(search->worlds, search->capacity * search->world_bytes));
    }
    world->next = *bucket_of(search, world);
    memcpy(world_at(search, search->n_worlds++), world, search->world_bytes);
    *bucket_of(search, world) = search->n_worlds;
}

/* Adds each world that one more write makes of search->from. */
static void world_expand(struct search *search)
{
    const struct world *from = search->from;
    struct world *to = search->to;

    for (uint64_t left = search->open & ~search->looking & ~from->done; left; left &= left - 1) {
        int slot = __builtin_ctzll(left);
        if (fits(search->slots[slot], from->value)) {
            memcpy(to, from, search->world_bytes);
            to->value = search->slots[slot]->value;
            to->done |= UINT64_C(1) << slot;
            world_add(search, to);
        }
    }
    for (size_t i = 0; i < search->n_doubts; i++) {
        const struct doubt *doubt = &search->doubts[i];
        if (!has_spent(from, i) && (doubt->twin == i || has_spent(from, doubt->twin)) &&
            doubt->op->value != from->value && fits(doubt->op, from->value)) {
            memcpy(to, from, search->world_bytes);
            to->value = doubt->op->value;
            to->spent[i / 64] |= UINT64_C(1) << i % 64;
            world_add(search, to);
        }
    }
}

static void buckets_clear(struct search *search)
{
    for (size_t i = 0; i < search->n_worlds; i++) {
        *bucket_of(search, world_at(search, i)) = 0;
    }
}

/* Leaves the worlds in which `op` has taken effect, and frees its slot. */
static void answer_take(struct search *search, const struct history_op *op)
{
    size_t slot = 0, n = search->n_worlds;

    while (search->slots[slot] != op) {
        slot++;
    }
    const uint64_t bit = UINT64_C(1) << slot;
    /* In place: no world is added behind the one that is read. */
    search->n_worlds = 0;
    for (size_t i = 0; i < n; i++) {
        memcpy(search->to, world_at(search, i), search->world_bytes);
        world_add(search, search->to);
    }
    for (size_t i = 0; i < search->n_worlds && !search->gave_up; i++) {
        if (!world_at(search, i)->is_replaced && !(world_at(search, i)->done & bit)) {
            memcpy(search->from, world_at(search, i), search->world_bytes);
            world_expand(search);
        }
    }
    buckets_clear(search);
    n = 0;
    for (size_t i = 0; i < search->n_worlds; i++) {
        struct world *world = world_at(search, i);
        if (!world->is_replaced && world->done & bit) {
            world->done &= ~bit;
            memmove(world_at(search, n++), world, search->world_bytes);
        }
    }
    search->n_worlds = n;
    search->slots[slot] = NULL;
    search->open &= ~bit;
    search->looking &= ~bit;
}

static void request_take(struct search *search, const struct history_op *op)
{
    if (op->end == HISTORY_UNKNOWN) {
        struct doubt doubt = {op, search->n_doubts};
        for (size_t i = 0; i < search->n_doubts; i++) {
            const struct history_op *other = search->doubts[i].op;
            if (other->value == op->value && other->compares == op->compares &&
                (!op->compares || other->expected == op->expected)) {
                doubt.twin = i;
            }
        }
        search->doubts[search->n_doubts++] = doubt;
    } else if (search->open == UINT64_MAX) {
        search->gave_up = true;
    } else {
        int slot = __builtin_ctzll(~search->open);
        search->slots[slot] = op;
        search->open |= UINT64_C(1) << slot;
        search->looking |= (uint64_t)!changes(op) << slot;
    }
}

/* Whether a world is left at the end. If not, *ret_misfit is the operation that ended the last. */
static bool search_run(struct search *search, size_t width, bool is_lenient, size_t *ret_misfit)
{
    search->width = width;
    search->is_lenient = is_lenient;
    search->open = search->looking = 0;
    search->n_doubts = search->n_worlds = search->steps = 0;
    memset(search->slots, 0, sizeof(search->slots));
    memset(search->to, 0, search->world_bytes);
    world_add(search, search->to);
    buckets_clear(search);
    for (size_t i = 0; i < search->n_events && !search->gave_up; i++) {
        const struct event *event = &search->events[i];
        (event->is_answer ? answer_take : request_take)(search, &search->ops[event->op]);
        if (search->n_worlds == 0) {
            *ret_misfit = event->op;
            return false;
        }
    }
    return !search->gave_up;
}

/* At the same time a request sorts before an answer: the answer may have come later. */
static int by_time(const void *left, const void *right)
{
    const struct event *a = left, *b = right;

    if (a->at != b->at) {
        return a->at < b->at ? -1 : 1;
    }
    return a->is_answer != b->is_answer ? a->is_answer - b->is_answer
                                        : (a->op > b->op) - (a->op < b->op);
}

static int by_value(const void *left, const void *right)
{
    const uint64_t a = *(const uint64_t *)left, b = *(const uint64_t *)right;
    return (a > b) - (a < b);
}

/* Makes twins of writes whose values nobody can tell apart. */
static void unseen_values_join(struct history_op *ops, size_t n)
{
    uint64_t *seen = must(calloc(n + 1, sizeof(*seen)));
    size_t n_seen = 0;

    for (size_t i = 0; i < n; i++) {
        if (!ops[i].write || ops[i].compares) {
            seen[n_seen++] = ops[i].write ? ops[i].expected : ops[i].value;
        }
    }
    qsort(seen, n_seen, sizeof(*seen), by_value);
    for (size_t i = 0; i < n; i++) {
        if (bsearch(&ops[i].value, seen, n_seen, sizeof(*seen), by_value) == NULL) {
            ops[i].value = NOBODY_SAW;
        }
    }
    free(seen);
}

static enum history_verdict judge(const struct history_op *ops, size_t n, size_t *ret_misfit)
{
    struct search *search = must(calloc(1, sizeof(*search)));
    enum history_verdict verdict = HISTORY_UNDECIDED;

    search->ops = must(calloc(n + 1, sizeof(*search->ops)));
    search->events = must(calloc(2 * n + 1, sizeof(*search->events)));
    search->doubts = must(calloc(n + 1, sizeof(*search->doubts)));
    for (size_t i = 0; i < n; i++) {
        assert(ops[i].begin <= ops[i].end && (ops[i].end != HISTORY_UNKNOWN || changes(&ops[i])));
        search->ops[i] = ops[i];
        search->events[search->n_events++] = (struct event){ops[i].begin, false, i};
        if (ops[i].end != HISTORY_UNKNOWN) {
            search->events[search->n_events++] = (struct event){ops[i].end, true, i};
        }
    }
    qsort(search->events, search->n_events, sizeof(*search->events), by_time);
    unseen_values_join(search->ops, n);
    search->words = (2 * n - search->n_events + 63) / 64;
    search->world_bytes = sizeof(struct world) + search->words * sizeof(uint64_t);
    search->from = must(malloc(search->world_bytes));
    search->to = must(malloc(search->world_bytes));
    for (size_t width = 1; width <= WIDTH_MAX && verdict == HISTORY_UNDECIDED; width *= 4) {
        if (search_run(search, width, false, ret_misfit)) {
            verdict = HISTORY_LINEARIZABLE;
        } else if (!search_run(search, width, true, ret_misfit) && !search->gave_up) {
            verdict = HISTORY_NOT_LINEARIZABLE;
        }
    }
    free(search->to);
    free(search->from);
    free(search->worlds);
    free(search->doubts);
    free(search->events);
    free(search->ops);
    free(search);
    return verdict;
}

enum history_verdict history_check(const struct history_op *ops, size_t n)
{
    size_t misfit;
    return judge(ops, n, &misfit);
}

static void op_print(FILE *out, const char *mark, const struct history_op *op)
{
    fprintf(out, "%s %s %" PRIx64, mark, op->write ? "write" : "read", op->value);
    if (op->compares) {
        fprintf(out, " in place of %" PRIx64 "%s", op->expected, op->refused ? ", refused," : "");
    }
    fprintf(out, " from %" PRIu64, op->begin);
    if (op->end == HISTORY_UNKNOWN) {
        fprintf(out, " without an answer");
    } else {
        fprintf(out, " to %" PRIu64, op->end);
    }
    fprintf(out, "%s%s\n", op->note != NULL ? ": " : "", op->note != NULL ? op->note : "");
}

static int by_begin(const void *left, const void *right)
{
    return by_value(&((const struct history_op *)left)->begin,
                    &((const struct history_op *)right)->begin);
}

/* Takes out the reads and refusals that ended after `since` and without which the conflict stays. */
static size_t bystanders_drop(struct history_op *ops, size_t n, uint64_t since)
{
    for (size_t i = n, weighed = 0; i-- > 0 && weighed < WEIGHED_MAX;) {
        const struct history_op op = ops[i];
        if (!changes(&op) && op.end >= since) {
            weighed++;
            ops[i] = ops[n - 1];
            if (history_check(ops, n - 1) == HISTORY_NOT_LINEARIZABLE) {
                n--;
            } else {
                ops[i] = op;
            }
        }
    }
    return n;
}

void history_explain(FILE *out, const struct history_op *all, size_t n_all)
{
    size_t index = 0, n = 0, printed = 0;
    enum history_verdict verdict = judge(all, n_all, &index);

    if (verdict != HISTORY_NOT_LINEARIZABLE) {
        fputs(verdict == HISTORY_UNDECIDED ? "The search for an order took too long.\n" : "", out);
        return;
    }
    const struct history_op *misfit = &all[index], *source = NULL;
    struct history_op *ops = must(calloc(n_all + 1, sizeof(*ops)));
    uint64_t since = 0; /* The begin of the last write that certainly came before it */
    for (size_t i = 0; i < n_all; i++) {
        if (all[i].begin <= misfit->end) {
            ops[n++] = all[i];
        }
        if (changes(&all[i]) && all[i].end < misfit->begin && all[i].begin > since) {
            since = all[i].begin;
        }
    }
    qsort(ops, n, sizeof(*ops), by_begin);
    n = bystanders_drop(ops, n, since);
    qsort(ops, n, sizeof(*ops), by_begin);
    for (size_t i = 0; i < n; i++) {
        if (changes(&ops[i]) &&
            ops[i].value == (misfit->write ? misfit->expected : misfit->value)) {
            source = &ops[i];
        }
    }
    fprintf(out, "Of %zu operations this one fits no order:\n", n_all);
    op_print(out, ">", misfit);
    fprintf(out, "It conflicts with:\n");
    for (size_t i = 0; i < n && printed < PRINTED_MAX; i++) {
        const struct history_op *op = &ops[i];
        bool is_near = op->end == HISTORY_UNKNOWN ? op->begin >= since : op->end >= since;
        bool is_misfit =
            op->begin == misfit->begin && op->end == misfit->end && op->value == misfit->value;
        if ((is_near || op == source) && !is_misfit) {
            op_print(out, " ", op);
            printed++;
        }
    }
    free(ops);
}
