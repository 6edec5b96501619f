/* Requests to Consul's API of a cluster of two: the leader, and a node that never leads. */
#ifndef TIERKV_TESTS_CONSUL_H
#define TIERKV_TESTS_CONSUL_H

#include "lib/cluster.h"
#include "lib/http.h"
#include "lib/test.h"

#include <pthread.h>

extern struct cluster *consul_cluster;
extern size_t consul_node;       /* That is asked; 0: the leader */
extern const char *consul_token; /* Of the requests here and in catalog.h; NULL: none */

/* Starts the cluster, and runs the cases below on each node, with no keys at first. */
#define CONSUL_GROUPS                                                                              \
    TEST_GROUP(consul_leader_open, NULL)                                                           \
    TEST_GROUP(consul_observer_open, consul_cluster_close)
int consul_leader_open(void **state);
int consul_observer_open(void **state);
int consul_cluster_close(void **state);

/* Waits until the cluster knows the version of all its members. Conditions and sessions need that. */
void consul_wait_open(void);
const char *consul_address(void);

/* A blocking query on a thread of its own. */
struct consul_poll {
    pthread_t thread;
    char path[128];
    const char *token;
    struct http_answer answer;
};

/* The node that is asked, for lib/expect.h. */
#define AT_CONSUL_WITH(...) AT(consul_address(), .token = consul_token, __VA_ARGS__)
#define AT_CONSUL           AT_CONSUL_WITH()
/* As expect(AT_CONSUL, ...). Returns X-Consul-Index; 0: there is none. */
#define consul_index(...) (expect(AT_CONSUL, __VA_ARGS__), consul_index_answered())
uint64_t consul_index_answered(void);
/* A number of a key's entry. */
uint64_t consul_number(const char *key, const char *name);
void consul_expect_stored(const char *key, const char *value);
/* Returns when the request waits. If rights are checked, the user anonymous must be able to monitor. */
void consul_poll_start(struct consul_poll *poll, const char *path, uint64_t index);
uint64_t consul_poll_end(struct consul_poll *poll, long status, const char *text);
/* Makes a session. In the body ' stands for ". The caller frees its id. */
char *consul_session_new(const char *body);
/* PUT /v1/kv/KEY?CHANGE=SESSION must answer this. */
void consul_expect_lock(const char *key, const char *change, const char *session, const char *body,
                        const char *text);
void consul_session_end(char *session);
/* Whether the key's entry names that session; NULL: none. */
bool consul_is_held_by(const char *key, const char *session);

#endif
