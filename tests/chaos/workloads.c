/* See workloads.h: the threads of the clients. */
#include "chaos/workloads.h"

#include "lib/hosts.h"
#include "lib/test.h"

#include <pthread.h>

#define THREADS_MAX 64

static const struct workload *const *running;
static struct thread {
    pthread_t id;
    const struct workload *workload;
    struct client client;
} threads[THREADS_MAX];
static size_t n_threads;

static void *thread_run(void *argument)
{
    struct thread *thread = argument;

    while (client_pause(&thread->client, thread->workload->pause_ms)) {
        store_choose(&thread->client);
        thread->workload->turn(&thread->client);
    }
    client_close(&thread->client);
    return NULL;
}

static void thread_start(const struct workload *workload, size_t number, uint64_t seed,
                         size_t n_hosts)
{
    struct thread *thread = &threads[n_threads];

    assert_true(n_threads < THREADS_MAX);
    thread->workload = workload;
    client_open(&thread->client, number, seed);
    if (n_hosts > 0) {
        hosts_enter(number % n_hosts);
    }
    const int error = pthread_create(&thread->id, NULL, thread_run, thread);
    if (n_hosts > 0) {
        hosts_leave();
    }
    assert_int_equal(error, 0);
    n_threads++;
}

void workloads_start(const struct workload *const workloads[], struct client *client,
                     struct random *random, size_t n_hosts)
{
    running = workloads;
    for (size_t i = 0; running[i] != NULL; i++) {
        if (running[i]->begin != NULL) {
            running[i]->begin(client);
        }
    }
    for (size_t i = 0; running[i] != NULL; i++) {
        for (size_t number = 0; number < running[i]->n_clients; number++) {
            thread_start(running[i], number, random_next(random), n_hosts);
        }
    }
}

void workloads_stop(void)
{
    client_stop_all();
    while (n_threads > 0) {
        pthread_join(threads[--n_threads].id, NULL);
    }
}

void workloads_end(struct client *client)
{
    for (size_t i = 0; running[i] != NULL; i++) {
        if (running[i]->end != NULL) {
            running[i]->end(client);
        }
    }
}
