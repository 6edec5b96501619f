/* Identifies the sender of a request by token or client certificate, and checks the sender's
 * rights. Each connection caches its last valid credentials. */
#include "front/loop/caller.h"

#include "base/clock.h"
#include "runtime/metrics.h"
#include "security/audit.h"
#include "security/tls/tls.h"
#include "security/token.h"

#include <openssl/crypto.h>

#define REMEMBERED_BYTES_MAX 512

struct remembered_caller {
    struct grants_identity identity;
    uint64_t until_ms;
    uint64_t version; /* The version of users and roles at which the identity was last verified */
    size_t n;
    char credentials[];
};

/* ---- Identifying the sender of a request ---- */

void caller_forget(struct loop_connection *connection)
{
    if (connection->remembered != NULL) {
        OPENSSL_cleanse(connection->remembered->credentials, connection->remembered->n);
    }
    free(connection->remembered);
    connection->remembered = NULL;
}

void caller_remember(struct loop_connection *connection, h2o_iovec_t credentials,
                     const struct grants_identity *identity, uint64_t until_ms)
{
    caller_forget(connection);
    if (credentials.len > REMEMBERED_BYTES_MAX) {
        return;
    }
    struct remembered_caller *remembered = malloc(sizeof(*remembered) + credentials.len);
    if (remembered != NULL) {
        *remembered = (struct remembered_caller){*identity, until_ms, UINT64_MAX, credentials.len};
        memcpy(remembered->credentials, credentials.base, credentials.len);
        connection->remembered = remembered;
    }
}

/* Looks up the cached credentials with a constant-time comparison. A proxy sends the requests of
 * many clients over one connection, so timing must not reveal another client's credentials. */
bool caller_recall(struct loop_connection *connection, h2o_iovec_t credentials,
                   struct caller *ret_caller)
{
    struct remembered_caller *remembered = connection->remembered;
    const struct grants *grants = loop_grants(connection->loop);
    if (remembered == NULL || remembered->n != credentials.len ||
        CRYPTO_memcmp(remembered->credentials, credentials.base, credentials.len) != 0 ||
        (remembered->until_ms != UINT64_MAX && clock_wall_ms() >= remembered->until_ms) ||
        (remembered->version != grants->version &&
         !grants_identity_holds(grants, &remembered->identity))) {
        return false;
    }
    remembered->version = grants->version;
    *ret_caller = (struct caller){remembered->identity, connection->source};
    return true;
}

/* Derives an identity from a client certificate. Uses the first name in the certificate that
 * belongs to a local user, or else its first name. */
static void certificate_identify(const struct grants *grants, const struct tls_names *names,
                                 struct grants_identity *identity)
{
    const char *chosen = names->names[0];
    for (size_t i = 0; i < names->n && names->n > 1 && !names->is_node; i++) {
        const struct grants_user *user = grants_user(grants, names->names[i]);
        if (user != NULL && grants_user_is_local(user)) {
            chosen = names->names[i];
            break;
        }
    }
    static_assert(sizeof(identity->name) == TLS_NAME_BYTES, "every name fits");
    identity->kind = names->is_node ? GRANTS_IDENTITY_NODE : GRANTS_IDENTITY_CERTIFICATE;
    memcpy(identity->name, chosen, strlen(chosen) + 1);
}

void caller_identify(struct loop_connection *connection, h2o_iovec_t token,
                     struct caller *ret_caller)
{
    if (token.len > 0 && caller_recall(connection, token, ret_caller)) {
        return;
    }
    const struct grants *grants = loop_grants(connection->loop);
    struct grants_identity *identity = &ret_caller->identity;
    ret_caller->source = connection->source;
    identity->kind = GRANTS_IDENTITY_NONE;
    identity->trusted = connection->is_local || connection->loop->server->options.trusts_all;
    identity->proof = 0;
    identity->session = 0;
    identity->session_end_ms = 0;
    identity->name[0] = '\0';
    if (token.len > 0) {
        const uint64_t until_ms =
            token_identify(grants, token.base, token.len, clock_wall_ms(), identity);
        if (identity->kind != GRANTS_IDENTITY_WRONG) {
            caller_remember(connection, token, identity, until_ms);
        }
    } else if (connection->certificate != NULL) {
        certificate_identify(grants, connection->certificate, identity);
    }
}

bool caller_sign(struct loop *loop, const struct caller *caller,
                 struct replica_operation *operation)
{
    const struct grants_identity *identity = &caller->identity;
    if (operation->type != REPLICA_WRITE ||
        (loop->server->options.audit == NULL && identity->name[0] == '\0' &&
         !grants_identity_is_checked(loop_grants(loop), identity))) {
        return true;
    }
    return replica_operation_sign(operation, identity->name, caller->source.bytes);
}

/* ---- Checking the sender's rights ---- */

void caller_outlast_token(struct loop *loop, struct caller *caller)
{
    struct grants_identity *identity = &caller->identity;

    if (identity->session_end_ms == 0) {
        return;
    }
    const struct grants_user *user = grants_user(loop_grants(loop), identity->name);
    if (user != NULL && grants_user_is_local(user)) {
        identity->session_end_ms = 0;
    }
}

bool caller_has_expired(struct loop *loop, const struct caller *caller)
{
    const struct grants_identity *identity = &caller->identity;

    return identity->session_end_ms != 0 && clock_wall_ms() >= identity->session_end_ms &&
           grants_identity_is_checked(loop_grants(loop), identity);
}

bool caller_has_ended(struct loop *loop, const struct caller *caller)
{
    const struct grants *grants = loop_grants(loop);

    if (grants_identity_is_checked(grants, &caller->identity) &&
        !grants_identity_holds(grants, &caller->identity)) {
        return true;
    }
    return caller_has_expired(loop, caller);
}

enum grants_verdict caller_authorize(struct loop *loop, const struct caller *caller,
                                     unsigned rights, struct grants_scope scope)
{
    const enum grants_verdict verdict =
        caller_has_expired(loop, caller)
            ? GRANTS_VERDICT_UNKNOWN
            : authorize(loop_grants(loop), &caller->identity, rights, scope);
    if (verdict != GRANTS_VERDICT_ALLOWED) {
        metrics_add(verdict == GRANTS_VERDICT_UNKNOWN ? METRIC_DENIED_UNKNOWN : METRIC_DENIED_RIGHT,
                    1);
        audit_refusal(loop->server->options.audit, &caller->identity, &caller->source, verdict,
                      rights, &scope);
    }
    return verdict;
}
