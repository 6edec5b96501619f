/* Finds the lower bound of a trace's misses: numbers the keys, and runs Belady's algorithm for each
 * capacity. If capacities count bytes, that algorithm takes all entries to be as small as the
 * smallest. The bound of reuses.h then counts where it is higher. Single-threaded. */
#include "tierbench/simulate/bound.h"

#include "tierbench/base/ending_signals.h"
#include "tierbench/simulate/belady.h"
#include "tierbench/simulate/reuses.h"
#include "tierbench/trace/listed.h"

#include <errno.h>
#include <stdlib.h>

#define REQUESTS_MAX       5000000
#define REQUESTS_NAMED_MAX 200000000

/* Maps key hashes to small integers, starting at 1. After a key is deleted, its next request gets a
 * new number, so that Belady's algorithm counts that request as a miss. */
struct numbering {
    /* Hash table of key numbers, with open addressing; 0 is a free slot. At most half full. */
    uint32_t *slots;
    size_t n_slots;
    uint64_t *hashes; /* The key's hash for each number */
    uint32_t last;
};

#define DELETED (UINT32_C(1) << 31) /* Set in a slot whose key was deleted */

/* What a cache must hold of a key to hit its next access. */
struct held {
    /* The smallest size from the key's last write on. A read that hits does not resize an entry. */
    uint32_t bytes;
    uint32_t used_at; /* The count of accesses up to the key's last one; 0 if it had none */
};

/* The reads and writes of a trace, except those that hit in any cache. */
struct accesses {
    uint32_t *keys; /* The key number of each access */
    uint32_t n, n_warmup;
    /* The other fields are set only if capacities count bytes. */
    struct held *held;    /* Indexed by key number */
    struct reuse *reuses; /* Those after the warm-up */
    size_t n_reuses;
    uint32_t bytes_least;
};

uint64_t bound_requests_max(const struct study *study)
{
    return study->options->belady_named ? REQUESTS_NAMED_MAX : REQUESTS_MAX;
}

static uint32_t *slot_of(const struct numbering *numbering, uint64_t hash)
{
    size_t i = hash % numbering->n_slots;

    while (numbering->slots[i] != 0 && numbering->hashes[numbering->slots[i] & ~DELETED] != hash) {
        i = i + 1 < numbering->n_slots ? i + 1 : 0;
    }
    return &numbering->slots[i];
}

/* Notes the size of the latest access, and its reuse. Time in the warm-up costs nothing. */
static void size_note(struct accesses *accesses, uint32_t bytes, bool writes)
{
    struct held *held = &accesses->held[accesses->keys[accesses->n - 1]];

    if (held->used_at > 0 && accesses->n > accesses->n_warmup) {
        uint32_t since = held->used_at > accesses->n_warmup ? held->used_at : accesses->n_warmup;
        accesses->reuses[accesses->n_reuses++] = (struct reuse){held->bytes, accesses->n - since};
    }
    if (held->used_at == 0 || writes || bytes < held->bytes) {
        held->bytes = bytes;
    }
    held->used_at = accesses->n;
    accesses->bytes_least = bytes < accesses->bytes_least ? bytes : accesses->bytes_least;
}

/* Appends the accesses of `view`. Deletes take effect only if `deletes` is set. */
static void number_view(struct numbering *numbering, const struct trace_view *view, bool deletes,
                        bool warms, struct accesses *accesses)
{
    for (size_t i = 0; i < view->n; i++) {
        uint32_t *slot = slot_of(numbering, view->hashes[i]);
        if (view->ops[i] == 'd') {
            *slot |= deletes && *slot != 0 ? DELETED : 0;
            continue;
        }
        if (listed_skips_tiers(view->ops[i])) {
            continue;
        }
        if (*slot == 0 || (*slot & DELETED) != 0) {
            *slot = ++numbering->last;
            numbering->hashes[*slot] = view->hashes[i];
        }
        accesses->keys[accesses->n++] = *slot;
        accesses->n_warmup += warms;
        if (accesses->held != NULL) {
            size_note(accesses, view->sizes[i], view->ops[i] == 'w');
        }
    }
}

/* Fills `accesses` from the trace. Returns 0 or a negative errno. */
static int number_keys(const struct study *study, const struct trace *trace,
                       struct accesses *accesses)
{
    struct numbering numbering = {.n_slots = 2 * trace->n_keys_all + 1};
    struct trace_block *block = malloc(sizeof(*block));

    numbering.slots = calloc(numbering.n_slots, sizeof(*numbering.slots));
    numbering.hashes = calloc(trace->n_accesses + 1, sizeof(*numbering.hashes));
    int error = block != NULL && numbering.slots != NULL && numbering.hashes != NULL ? 0 : -ENOMEM;
    for (uint64_t from = 0; from < trace->n_requests && error == 0;) {
        struct trace_view view;
        bool warms = from < study->warmup;
        error = trace_view(trace, from, warms ? study->warmup : trace->n_requests,
                           1u << TRACE_HASHES | 1u << TRACE_SIZES | 1u << TRACE_OPS, block, &view);
        if (error == 0) {
            number_view(&numbering, &view, (study->ignores & SIMULATE_DELETES) == 0, warms,
                        accesses);
            from += view.n;
        }
    }
    free(numbering.hashes);
    free(numbering.slots);
    free(block);
    return error;
}

static int misses_by_bytes(const struct accesses *accesses, uint64_t bytes, uint64_t *ret_misses)
{
    const uint64_t counted = accesses->n - accesses->n_warmup;
    const uint64_t misses =
        counted - reuses_hits_max(accesses->reuses, accesses->n_reuses, (double)bytes, counted);
    /* The cache gets one extra slot, because Belady's algorithm inserts every entry, and a policy
     * may refuse one. */
    const uint64_t objects =
        accesses->bytes_least > 0 ? bytes / accesses->bytes_least + 1 : UINT64_MAX;
    int error = belady_misses(accesses->keys, accesses->n, accesses->n_warmup, objects, ret_misses);

    if (error == 0 && misses > *ret_misses) {
        *ret_misses = misses;
    }
    return error;
}

int bound_find(const struct study *study, const struct trace *trace, uint64_t *ret_misses)
{
    const bool by_bytes = study->options->by_bytes;
    struct accesses accesses = {.keys = calloc(trace->n_accesses, sizeof(*accesses.keys)),
                                .bytes_least = UINT32_MAX};
    int error = -ENOMEM;

    if (by_bytes) {
        accesses.held = calloc(trace->n_accesses + 1, sizeof(*accesses.held));
        accesses.reuses = calloc(trace->n_accesses, sizeof(*accesses.reuses));
    }
    if (accesses.keys != NULL &&
        (!by_bytes || (accesses.held != NULL && accesses.reuses != NULL))) {
        error = number_keys(study, trace, &accesses);
    }
    free(accesses.held);
    if (error == 0 && by_bytes) {
        reuses_sort(accesses.reuses, accesses.n_reuses);
    }
    for (size_t c = 0; c < study->n_capacities && error == 0; c++) {
        const uint64_t capacity = study->capacities[c].simulated;
        if (ending_signal() != 0) {
            error = -ECANCELED;
        } else if (by_bytes) {
            error = misses_by_bytes(&accesses, capacity, &ret_misses[c]);
        } else {
            error = belady_misses(accesses.keys, accesses.n, accesses.n_warmup, capacity,
                                  &ret_misses[c]);
        }
    }
    free(accesses.reuses);
    free(accesses.keys);
    return error;
}
