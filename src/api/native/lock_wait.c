/* See lock_wait.h. */
#include "api/native/lock_wait.h"

#include "front/caller.h"
#include "http/respond.h"

#include <stdlib.h>
#include <string.h>

/* From malloc. */
struct lock_wait {
    const struct lock_wait_type *type;
    struct request *client;  /* NULL: it is gone */
    struct lock_wait **hook; /* In the client's pool */
    struct caller caller;
    uint64_t lease;
    char key[];
};

static void client_disposed(void *hook)
{
    struct lock_wait *wait = *(struct lock_wait **)hook;
    if (wait != NULL) {
        wait->client = NULL;
    }
}

/* Returns the client's request, if that still waits. */
static struct request *client_take(const struct lock_wait *wait)
{
    if (wait->client == NULL) {
        return NULL;
    }
    *wait->hook = NULL;
    return wait->client->waits ? wait->client : NULL;
}

static void refused(struct request *request, int status)
{
    struct request *client = client_take(request->own);
    if (client != NULL) {
        respond_replica_error(client, status, true);
    }
    free(request->own);
    request_leave(request);
}

static void replied(struct request *request, const struct replica_operation *operation)
{
    struct lock_wait *wait = request->own;
    struct request *client = client_take(wait);
    if (client != NULL) {
        wait->type->replied(client, operation);
    } else if (operation->status == 0) {
        wait->type->abandoned(request, wait->lease);
    }
    free(wait);
    request_take(request);
    request_leave(request);
}

void lock_wait_submit(struct request *client, struct replica_operation *operation, uint64_t lease,
                      const struct lock_wait_type *type)
{
    int status = REPLICA_NO_MEMORY;
    struct lock_wait *wait = malloc(sizeof(*wait) + client->key_len);
    struct request *request =
        wait != NULL ? request_new_call(client->loop, refused, &status) : NULL;
    if (request == NULL) {
        free(wait);
        replica_operation_free(operation);
        respond_replica_error(client, status, true);
        return;
    }
    *wait = (struct lock_wait){
        .type = type,
        .client = client,
        .hook = h2o_mem_alloc_shared(&client->req->pool, sizeof(*wait->hook), client_disposed),
        .caller = *client->caller,
        .lease = lease};
    *wait->hook = wait;
    memcpy(wait->key, client->key, client->key_len);
    request->own = wait;
    request->caller = &wait->caller;
    request->key = wait->key;
    request->key_len = client->key_len;
    request->no_timeout = true;
    client->outcome_known = false;
    request_submit(request, operation, replied);
}
