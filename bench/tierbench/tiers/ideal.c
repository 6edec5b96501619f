/* See ideal.h. */
#include "tierbench/tiers/ideal.h"

#include "tierbench/simulate/belady.h"

#include <errno.h>
#include <stdlib.h>

#define DELETED UINT32_MAX

enum place { COLD, CACHED, ABSENT };

/* A key in a ring of the cached ones. The node behind the last key is the ring's head. */
struct node {
    uint32_t older, newer;
    enum place place;
};

struct lru {
    struct node *nodes;
    uint32_t head;
    uint64_t used, capacity;
};

static void lru_remove(struct lru *lru, uint32_t key, enum place place)
{
    struct node *node = &lru->nodes[key];

    if (node->place == CACHED) {
        lru->nodes[node->older].newer = node->newer;
        lru->nodes[node->newer].older = node->older;
        lru->used--;
    }
    node->place = place;
}

static void lru_use(struct lru *lru, uint32_t key)
{
    struct node *head = &lru->nodes[lru->head];

    lru_remove(lru, key, COLD);
    lru->nodes[key] = (struct node){.older = head->older, .newer = lru->head, .place = CACHED};
    lru->nodes[head->older].newer = key;
    head->older = key;
    if (++lru->used > lru->capacity) {
        lru_remove(lru, head->newer, COLD);
    }
}

int placement_lru(struct source *source, uint64_t values, struct placement_figures *ret_figures)
{
    struct placement_figures figures = {.warm_values = values};
    struct lru lru = {.head = (uint32_t)source->keys, .capacity = values};
    struct source_cursor cursor;
    struct source_request request;

    lru.nodes = calloc(source->keys + 1, sizeof(*lru.nodes));
    if (lru.nodes == NULL) {
        return -ENOMEM;
    }
    lru.nodes[lru.head] = (struct node){.older = lru.head, .newer = lru.head};
    for (uint32_t key = 0; key < lru.head; key++) {
        lru_use(&lru, key);
    }
    source_rewind(source);
    source_cursor_init(&cursor, 0);
    for (uint64_t i = 0; source_next(source, &cursor, &request); i++) {
        enum place place = lru.nodes[request.key].place;
        if (request.op == 'r' && i >= source->requests_max / 2) {
            figures.warm_reads += place == CACHED;
            figures.cold_reads += place == COLD;
        }
        if (request.op == 'd') {
            lru_remove(&lru, (uint32_t)request.key, ABSENT);
        } else if (request.op == 'w' || place != ABSENT) {
            lru_use(&lru, (uint32_t)request.key);
        }
    }
    free(lru.nodes);
    *ret_figures = figures;
    return 0;
}

/* Each version of a key is an object of its own. So the cache keeps no value that is overwritten
 * before its next read, and each write is exactly one miss. The warm-up has every key once: the cache begins the second half
 * with the best values for it. So no cache of its size can have fewer misses there. */
int placement_belady(struct source *source, uint64_t values, struct placement_figures *ret_figures)
{
    if (source->keys + source->requests_max >= DELETED) {
        return -E2BIG;
    }
    uint32_t *versions = calloc(source->keys, sizeof(*versions));
    uint32_t *objects = calloc(source->keys + source->requests_max, sizeof(*objects));
    struct source_cursor cursor;
    struct source_request request;
    uint64_t writes = 0, misses = 0;
    uint32_t n = 0;
    int error = -ENOMEM;

    if (versions == NULL || objects == NULL) {
        goto done;
    }
    for (; n < source->keys; n++) {
        objects[n] = versions[n] = n;
    }
    source_rewind(source);
    source_cursor_init(&cursor, 0);
    for (uint64_t i = 0; source_next(source, &cursor, &request); i++) {
        bool counts = i >= source->requests_max / 2;
        if (request.op != 'r') {
            versions[request.key] = request.op == 'd' ? DELETED
                                    : counts          ? n
                                                      : (uint32_t)request.key;
            writes += request.op == 'w' && counts;
        }
        if (counts && versions[request.key] != DELETED) {
            objects[n++] = versions[request.key];
        }
    }
    error = belady_misses(objects, n, source->keys, values, &misses);
    if (error == 0) {
        *ret_figures = (struct placement_figures){.warm_values = values,
                                                  .warm_reads = n - source->keys - misses,
                                                  .cold_reads = misses - writes};
    }

done:
    free(objects);
    free(versions);
    return error;
}
