/* Each use of a session token of etcd's API extends the token's lifetime. This file stores the
 * extended expiry times in a set-associative table of fixed size. If a set of that table is full,
 * the token whose expiry has moved least loses its extension. So clients that log in for each
 * request do not evict a client that keeps using its token. */
#include "security/login_term.h"

#include "base/number.h"

#include <pthread.h>

#define SETS   2048
#define PLACES 16

struct extension {
    struct login_term term;
    uint64_t until_ms;
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct extension sets[SETS][PLACES];
static _Atomic uint64_t ttl_ms;

void login_term_set_ttl(uint64_t ms)
{
    ttl_ms = ms;
}

static uint64_t worth_ms(const struct extension *extension, uint64_t now_ms)
{
    return now_ms < extension->until_ms ? extension->until_ms - extension->term.until_ms : 0;
}

static struct extension *place_find(uint64_t id, uint64_t now_ms)
{
    struct extension *set = sets[id % SETS], *least = set;
    for (struct extension *place = set; place < set + PLACES; place++) {
        if (place->term.id == id) {
            return place;
        }
        least = worth_ms(place, now_ms) < worth_ms(least, now_ms) ? place : least;
    }
    return least;
}

uint64_t login_term_use(struct login_term term, uint64_t now_ms)
{
    if (term.id == 0) {
        return term.until_ms;
    }
    pthread_mutex_lock(&mutex);
    struct extension *place = place_find(term.id, now_ms);
    uint64_t until_ms = place->term.id == term.id ? place->until_ms : term.until_ms;
    if (now_ms < until_ms) {
        until_ms = number_max(until_ms, now_ms + ttl_ms);
        *place = (struct extension){term, until_ms};
    }
    pthread_mutex_unlock(&mutex);
    return until_ms;
}
