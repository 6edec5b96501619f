/* Users, roles and tokens on a test cluster, and the proof that each route needs its right.
 *
 * Call cluster_wait_leader() before rights_open(): afterwards /status and /metrics need a token. Whatever
 * does not work fails the test. Only tests that link tierkv_api may call rights_prove() and
 * rights_expect_covered(). */
#ifndef TIERKV_TESTS_RIGHTS_H
#define TIERKV_TESTS_RIGHTS_H

#include "lib/http.h"
#include "state/grants/grants.h"

#define RIGHTS_TOKEN_BYTES 128
#define RIGHTS_USERS_MAX   32

struct rights {
    const char *address; /* Of a node's http-listen; borrowed */
    const char *root;    /* The token of the administrator "root" */
    size_t n_users;
    struct {
        char name[64], token[RIGHTS_TOKEN_BYTES];
    } users[RIGHTS_USERS_MAX];
};

/* Adds the administrator. From then on the cluster checks rights. There is nothing to free. */
void rights_open(struct rights *rights, const char *address);
/* Adds or replaces the role `name`. `role` is its JSON, in which ' stands for ". The first call also adds
 * a user of this name with this role. Returns the user's token, which stays the same. */
const char *rights_user(struct rights *rights, const char *name, const char *role);

/* A request of the administrator, which must get 200. If a slow member makes it 202, this waits until all
 * members have the change. In `body`, which may be NULL, ' stands for ". */
void rights_do(const struct rights *rights, const char *method, const char *path, const char *body);

/* ---- Probes ---- */

/* One of these rights, on the names that one of the other members gives. Without one: on the cluster, or
 * on any key. */
struct rights_need {
    unsigned rights;
    const char *key, *prefix, *service, *service_prefix;
};

#define RIGHTS_NEEDS_MAX 4

struct rights_probe {
    const char *method; /* NULL: GET */
    const char *path;   /* With the query */
    const char *body;   /* NULL: none */
    size_t body_len;    /* 0: `body` is a text, in which ' stands for " */
    const char *field;  /* One more header field, or NULL */
    /* The request needs all of these. None: it is public. GRANTS_RIGHT_SELF: any identity will
     * do */
    struct rights_need needs[RIGHTS_NEEDS_MAX];
    long status;       /* With enough; 0: the API's `allowed` */
    const char *shows; /* With enough the answer has this text, and else it has not. May be NULL */
    /* A list: in place of a refusal there may be any answer without `shows` */
    bool filters;
    /* Runs before each try, and may change its copy of the probe, but not the needs. May be NULL */
    void (*prepare)(struct rights *rights, struct rights_probe *probe);
    /* Runs after each try with enough. May be NULL */
    void (*undo)(struct rights *rights);
    const void *own; /* For the callbacks */
};

struct route_table;

struct rights_api {
    const struct route_table *table; /* The product's: http/route.h */
    const char *address;             /* Where probes go */
    const char *token_field;         /* The token follows it. NULL: "Authorization: Bearer " */
    /* Statuses with enough, with no identity, with a wrong one, and with too little */
    long allowed, missing, wrong, denied;
    /* Sends a probe by another protocol. `token` is NULL for no identity. It sets `status`, and `body` and
     * `body_len`, from malloc or NULL. NULL: HTTP */
    void (*send)(const struct rights_api *api, const struct rights_probe *probe, const char *token,
                 struct http_answer *ret_answer);
    void *own; /* For `send` */
};

/* Fails for a row of the table without a probe, and for a probe without a row. */
void rights_expect_covered(const struct route_table *table, const struct rights_probe *probes,
                           size_t n);
/* rights_expect_covered(), and then tries each probe in turn, as the user "probe":
 *
 * - with no identity, and with a wrong token;
 * - for each need: with all other rights but admin; with the right on all other names; for a prefix also
 *   with the right on all names but one;
 * - with just enough, once for each right of a need that names several.
 *
 * The replicated state must be the same after each refusal, so nothing else may write meanwhile, and no
 * lease may end. Prints all faults, and then fails. */
void rights_prove(struct rights *rights, const struct rights_api *api,
                  const struct rights_probe *probes, size_t n);

/* A copy in which each ' is a ". The caller frees it. NULL for NULL. */
char *rights_quoted(const char *text);

#endif
