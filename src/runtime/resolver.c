/* Resolves host names on background threads, and keeps the last result of each name in a table. A
 * full table forgets the name that was looked up longest ago. */
#include "runtime/resolver.h"

#include "base/clock.h"
#include "base/thread.h"

#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NAMES_MAX 256
/* If a look-up takes longer than this, callers get the name's previous result. */
#define PATIENCE_NS UINT64_C(200000000)

struct name {
    struct address address; /* The host name; the port is ignored */
    bool is_looked_up;      /* A look-up is running, so this entry must not be reused */
    uint64_t began_ns, ended_ns;
    int error;              /* The result code of the last look-up */
    struct addrinfo *found; /* The last addresses found, or NULL */
};

struct lookup {
    struct thread thread;
    struct name *name;
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct name names[NAMES_MAX];

/* Copies a non-empty list of addresses into a single allocation, which free() releases. Returns 0
 * or EAI_MEMORY. */
static int found_copy(const struct addrinfo *found, struct addrinfo **ret_copy)
{
    size_t n = 1;
    for (const struct addrinfo *at = found->ai_next; at != NULL; at = at->ai_next) {
        n++;
    }
    struct {
        struct addrinfo info;
        struct sockaddr_storage name;
    } *copy = calloc(n, sizeof(*copy));
    if (copy == NULL) {
        return EAI_MEMORY;
    }
    for (size_t i = 0; found != NULL; i++, found = found->ai_next) {
        copy[i].info = *found;
        copy[i].info.ai_addr = memcpy(&copy[i].name, found->ai_addr, found->ai_addrlen);
        copy[i].info.ai_next = i + 1 < n ? &copy[i + 1].info : NULL;
    }
    *ret_copy = &copy->info;
    return 0;
}

static int system_ask(const struct address *address, int flags, struct addrinfo **ret_found)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = flags};
    struct addrinfo *found;
    char port[8];
    snprintf(port, sizeof(port), "%u", address->port);
    int error = getaddrinfo(address->host, port, &hints, &found);
    if (error == 0) {
        error = found_copy(found, ret_found);
        freeaddrinfo(found);
    }
    return error;
}

static void lookup_run(void *context)
{
    struct name *name = ((struct lookup *)context)->name;
    struct addrinfo *found = NULL;
    const int error = system_ask(&name->address, 0, &found);
    pthread_mutex_lock(&mutex);
    if (error == 0 || error == EAI_NONAME || error == EAI_NODATA) {
        free(name->found);
        name->found = found;
    }
    name->error = error;
    name->ended_ns = clock_now_ns();
    name->is_looked_up = false;
    pthread_mutex_unlock(&mutex);
}

static void lookup_begin(struct name *name)
{
    struct lookup *lookup = malloc(sizeof(*lookup));
    name->began_ns = clock_now_ns();
    if (lookup != NULL) {
        *lookup =
            (struct lookup){.thread = {.blocks_signals = true, .release = free}, .name = name};
        name->is_looked_up = thread_start(&lookup->thread, "resolver", lookup_run, lookup) == 0;
    }
    if (lookup != NULL && name->is_looked_up) {
        thread_stop_or_leave(&lookup->thread, 0);
    } else {
        name->error = EAI_MEMORY;
        free(lookup);
    }
}

/* Returns the host's entry in the table, and reuses the oldest entry for a new host. Returns NULL
 * if all entries have a look-up running. */
static struct name *name_of(const struct address *address)
{
    struct name *oldest = NULL;
    for (struct name *name = names; name < names + NAMES_MAX; name++) {
        if (strcmp(name->address.host, address->host) == 0) {
            return name;
        }
        if (!name->is_looked_up && (oldest == NULL || name->began_ns < oldest->began_ns)) {
            oldest = name;
        }
    }
    if (oldest != NULL) {
        free(oldest->found);
        *oldest = (struct name){.address = *address};
    }
    return oldest;
}

static int name_ask(struct name *name, uint64_t asked_ns, struct addrinfo **ret_found)
{
    const bool is_answered = name->ended_ns > asked_ns;
    if (!is_answered && !name->is_looked_up) {
        lookup_begin(name);
    }
    if (!is_answered && name->is_looked_up &&
        (name->found == NULL || clock_now_ns() - name->began_ns < PATIENCE_NS)) {
        return EAI_INPROGRESS;
    }
    if (name->found == NULL) {
        return name->error;
    }
    return found_copy(name->found, ret_found);
}

int resolver_poll(const struct address *address, uint64_t asked_ns, struct addrinfo **ret_found)
{
    int error = system_ask(address, AI_NUMERICHOST, ret_found);
    if (error != EAI_NONAME) {
        return error;
    }
    pthread_mutex_lock(&mutex);
    struct name *name = name_of(address);
    error = EAI_AGAIN;
    if (name != NULL) {
        error = name_ask(name, asked_ns, ret_found);
    }
    pthread_mutex_unlock(&mutex);
    if (error != 0) {
        return error;
    }
    for (struct addrinfo *at = *ret_found; at != NULL; at = at->ai_next) {
        /* sockaddr_in6 has its port at the same offset, so this cast serves both families. */
        ((struct sockaddr_in *)(void *)at->ai_addr)->sin_port = htons(address->port);
    }
    return 0;
}

int resolver_wait(const struct address *address, uint64_t ms, const atomic_bool *stopping,
                  struct addrinfo **ret_found)
{
    const uint64_t asked_ns = clock_now_ns();
    int error;
    while ((error = resolver_poll(address, asked_ns, ret_found)) == EAI_INPROGRESS &&
           (clock_now_ns() - asked_ns) / 1000000 < ms && (stopping == NULL || !*stopping)) {
        nanosleep(&(struct timespec){.tv_nsec = RESOLVER_POLL_MS * 1000000L}, NULL);
    }
    return error;
}
