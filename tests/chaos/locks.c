/* The locks of every API. A holder writes with its token, also after it has given the lock up or has
 * let its lease run out. Only the latest holder may succeed. */
#include "base/clock.h"
#include "chaos/report.h"
#include "chaos/workloads.h"
#include "lib/history.h"
#include "lib/test.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define RECORDS_MAX 16384 /* Further ones are not judged */

/* By the first API that has the lock. */
static struct book {
    struct history_grant grants[RECORDS_MAX];
    struct history_guarded writes[RECORDS_MAX];
    size_t n_grants, n_writes;
} books[APIS_N];
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;

static struct book *book_of(const struct api *api)
{
    size_t i = 0;

    while (strcmp(apis[i]->lock_key, api->lock_key) != 0) {
        i++;
    }
    return &books[i];
}

static void write_guarded(struct client *client, const struct lock *lock)
{
    struct book *book = book_of(client->api);
    struct history_guarded write = {.token = lock->token, .begin = clock_now_us()};
    char key[KEY_BYTES], value[48];

    snprintf(key, sizeof(key), KEYS "guarded/%td", book - books);
    snprintf(value, sizeof(value), "%" PRIu64 "-%" PRIu64, lock->token, write.begin);
    const struct change change = {
        .key = key, .value = value, .condition = CONDITION_LOCK, .lock = lock};
    client_move(client);
    if (store_write(client, &change, 1, &write.revision) == OUTCOME_DONE) {
        pthread_mutex_lock(&mutex);
        if (book->n_writes < RECORDS_MAX) {
            book->writes[book->n_writes++] = write;
        }
        pthread_mutex_unlock(&mutex);
    }
}

static void hold(struct client *client, const struct lock *lock)
{
    struct book *book = book_of(client->api);

    pthread_mutex_lock(&mutex);
    if (book->n_grants < RECORDS_MAX) {
        book->grants[book->n_grants++] =
            (struct history_grant){.token = lock->token, .end = clock_now_us()};
    }
    pthread_mutex_unlock(&mutex);
    write_guarded(client, lock);
    client_pause(client, client_one_in(client, 8) ? 1000 * lock->lease->ttl_s : 100);
    write_guarded(client, lock);
    client_move(client);
    client->api->unlock(client, lock);
    client_pause(client, 200);
    write_guarded(client, lock);
}

static void begin(struct client *client)
{
    for (size_t i = 0; i < APIS_N; i++) {
        books[i].n_grants = books[i].n_writes = 0;
    }
}

static void turn(struct client *client)
{
    struct lease lease = {.ttl_s = 2};
    struct lock lock = {.lease = &lease};

    if (!client->api->lease_grant(client, &lease)) {
        return;
    }
    client_move(client);
    if (client->api->lock(client, &lock)) {
        hold(client, &lock);
    }
    client_move(client);
    client->api->lease_revoke(client, &lease);
}

static void book_print(const struct book *book)
{
    for (size_t i = 0; i < book->n_grants; i++) {
        report_note("  token %" PRIu64 " was given by %.3f s", book->grants[i].token,
                    report_seconds(book->grants[i].end));
    }
    for (size_t i = 0; i < book->n_writes; i++) {
        report_note("  a write with token %" PRIu64 " began at %.3f s, and got revision %" PRIu64,
                    book->writes[i].token, report_seconds(book->writes[i].begin),
                    book->writes[i].revision);
    }
}

static void end(struct client *client)
{
    for (size_t i = 0; i < APIS_N; i++) {
        const struct book *book = &books[i];
        char name[96];
        if (book != book_of(apis[i])) {
            continue;
        }
        if (!history_is_fenced(book->grants, book->n_grants, book->writes, book->n_writes)) {
            report_finding("a lock has two holders", "%s; the journal has its tokens",
                           apis[i]->lock_key);
            book_print(book);
        }
        snprintf(name, sizeof(name), "writes under the lock %s", apis[i]->lock_key);
        report_count(SECTION_JUDGED, name, book->n_writes);
    }
}

const struct workload workload_locks = {
    .n_clients = 4, .pause_ms = 600, .turn = turn, .begin = begin, .end = end};
