/* Keeps a client signed in with the ID token of a file. All work happens inside the client's calls:
 *
 * 1. The first call exchanges the ID token for a session token, at POST /login.
 * 2. A call after a third of the session's life renews it. That needs neither the ID token nor its
 *    provider. If the renewal fails, the call goes on with the present session token.
 * 3. After a 401, or if the session has expired, the call reads the file and signs in again.
 *
 * A failed sign-in keeps the session token, because the 401 may have come from a node that lags.
 *
 * Once a sign-in has succeeded, only "no_trust" is a refusal. Any other failure is an outage, since
 * the file may soon get a new token.
 *
 * The mutex is never held during a request, so no client waits for another client's node. Several
 * clients may therefore sign in at once. The server keeps all those sessions valid.
 */
#include "client/library/session.h"

#include "base/clock.h"
#include "base/number.h"
#include "client/library/call.h"
#include "client/library/id_token.h"
#include "client/library/row.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

/* Room for a session token and its NUL. A longer token is a protocol error. */
#define TOKEN_BYTES 1024
/* The shortest life that a server gives to a new session. */
#define LIFE_MS_MIN 1000
/* A failed renewal is repeated after this part of the session's life. */
#define RENEWAL_RETRY_DIVISOR 30
/* How often one call signs in after a 401, and how much longer it pauses each time. A new session
 * gets a 401 from a node that does not know its user yet. */
#define SIGN_INS_MAX    4
#define SIGN_IN_STEP_MS 50
/* An ID token that a server has found bad is not sent again during a pause, which doubles. Servers
 * limit such failures by address, so eager retries would lock out other clients. */
#define REFUSAL_PAUSE_MS_MIN 1000
#define REFUSAL_PAUSE_MS_MAX 30000

struct session {
    atomic_uint n_references;
    atomic_bool is_patient; /* A missing or refused ID token is an outage */
    pthread_mutex_t mutex;  /* Guards the fields below, except `path` */
    char token[TOKEN_BYTES];
    uint64_t serial; /* Counts the session tokens; 0 before the first one */
    uint64_t life_ms;
    uint64_t renew_ms, end_ms;     /* By clock_now_ms() */
    char id_token[ID_TOKEN_BYTES]; /* The last token that the file had */
    struct {
        uint64_t pause_ms, until_ms;
        char text[CALL_ERROR_TEXT_BYTES];
    } refusal; /* A server's refusal of `id_token`, or zeros */
    char path[];
};

struct session *session_open(const char *path)
{
    const size_t size = strlen(path) + 1;
    struct session *session = calloc(1, sizeof(*session) + size);
    if (session == NULL) {
        return NULL;
    }
    session->n_references = 1;
    pthread_mutex_init(&session->mutex, NULL);
    memcpy(session->path, path, size);
    return session;
}

struct session *session_share(struct session *session)
{
    session->n_references++;
    return session;
}

void session_close(struct session *session)
{
    if (session == NULL || --session->n_references > 0) {
        return;
    }
    pthread_mutex_destroy(&session->mutex);
    explicit_bzero(session, sizeof(*session));
    free(session);
}

void session_be_patient(struct session *session)
{
    if (session != NULL) {
        session->is_patient = true;
    }
}

uint64_t session_limit_wait(struct session *session, uint64_t wait_ms)
{
    if (session == NULL) {
        return wait_ms;
    }
    pthread_mutex_lock(&session->mutex);
    const uint64_t life_ms = number_max(session->life_ms, LIFE_MS_MIN);
    pthread_mutex_unlock(&session->mutex);
    return number_min(wait_ms, life_ms / 3);
}

/* ---- The session token ---- */

static void answer_wipe(struct exchange_answer *answer)
{
    if (answer->body != NULL) {
        explicit_bzero(answer->body, answer->body_len);
    }
    exchange_answer_free(answer);
}

/* Stores the session token of a response of POST /login. The result of a renewal is dropped if
 * another client has replaced the renewed token meanwhile. Returns 0 or TIERKV_PROTOCOL. */
static int token_store(struct tierkv_client *client, const struct exchange_answer *answer,
                       bool is_renewal)
{
    struct session *session = client->session;
    json_t *root = row_json_load(answer->body, answer->body_len);
    const char *token = row_text(root, "token");
    const uint64_t life_ms = row_number(root, "ttl_ms");
    if (*token == '\0' || strlen(token) >= TOKEN_BYTES || life_ms == 0 || life_ms > UINT32_MAX) {
        json_decref(root);
        return call_fail(client, TIERKV_PROTOCOL, "the answer names no session");
    }
    const uint64_t now_ms = clock_now_ms();
    pthread_mutex_lock(&session->mutex);
    if (!is_renewal || session->serial == client->session_serial) {
        snprintf(session->token, sizeof(session->token), "%s", token);
        session->serial++;
        session->life_ms = life_ms;
        session->renew_ms = now_ms + life_ms / 3;
        session->end_ms = now_ms + life_ms;
    }
    pthread_mutex_unlock(&session->mutex);
    json_decref(root);
    return 0;
}

/* Puts the newest session token into the client's credentials. Returns false if the client had that
 * token already. */
static bool token_adopt(struct tierkv_client *client)
{
    struct session *session = client->session;
    pthread_mutex_lock(&session->mutex);
    const bool is_new = session->serial != client->session_serial;
    client->session_serial = session->serial;
    (void)credentials_secret_replace(&client->credentials, NULL, session->token);
    pthread_mutex_unlock(&session->mutex);
    return is_new;
}

/* Sends POST /login to the node that `call` would go to. */
static int login_send(struct tierkv_client *client, const struct call *call, const char *body,
                      uint64_t until_ms, struct exchange_answer *ret_answer)
{
    const struct call login = {.method = "POST",
                               .target = "/login",
                               .body = body,
                               .body_len = strlen(body),
                               .content_type = "application/json",
                               .anywhere = call->anywhere,
                               .signs_in = true};
    return call_send(client, &login, until_ms, ret_answer);
}

/* Tries to renew the session, in a third of the time that `call` has left. */
static void token_renew(struct tierkv_client *client, const struct call *call, uint64_t until_ms)
{
    const uint64_t now_ms = number_min(clock_now_ms(), until_ms);
    struct exchange_answer answer;
    if (login_send(client, call, "{}", now_ms + (until_ms - now_ms) / 3, &answer) != 0) {
        return;
    }
    (void)token_store(client, &answer, true);
    answer_wipe(&answer);
    (void)token_adopt(client);
}

/* ---- Signing in ---- */

/* Reads the file into session->id_token. A file that is being replaced may be missing or empty, and
 * a pipe can be read only once. In these cases the last token stays. Returns NULL, or why there is
 * no token at all. Needs the mutex. */
static const char *id_token_reload(struct session *session)
{
    const bool has_token = session->id_token[0] != '\0';
    struct stat file;
    if (has_token && (stat(session->path, &file) != 0 || !S_ISREG(file.st_mode))) {
        return NULL;
    }
    char token[ID_TOKEN_BYTES];
    const char *fault = id_token_read(session->path, token);
    if (fault != NULL) {
        return has_token ? NULL : fault;
    }
    if (strcmp(token, session->id_token) != 0) {
        memcpy(session->id_token, token, strlen(token) + 1);
        memset(&session->refusal, 0, sizeof(session->refusal));
    }
    explicit_bzero(token, sizeof(token));
    return NULL;
}

/* Writes the body of a sign-in. Fails if there is no ID token, or if a server has just refused it.
 * Returns 0 or a TIERKV_ code. Needs the mutex. */
static int body_write(struct tierkv_client *client, char *ret_body, size_t size)
{
    struct session *session = client->session;
    const char *fault = id_token_reload(session);
    call_error_clear(client);
    if (fault != NULL) {
        snprintf(client->code, sizeof(client->code), SESSION_FILE_CODE);
        snprintf(client->error_text, sizeof(client->error_text),
                 "cannot use the file of the ID token: %s", fault);
        return TIERKV_INVALID;
    }
    if (clock_now_ms() < session->refusal.until_ms) {
        client->status = 401;
        snprintf(client->code, sizeof(client->code), SESSION_TOKEN_CODE);
        return call_fail(client, TIERKV_REFUSED, session->refusal.text);
    }
    snprintf(ret_body, size, "{\"id_token\":\"%s\"}", session->id_token);
    return 0;
}

/* Remembers that a server has refused the ID token in `body`, unless another client has read a new
 * one meanwhile. */
static void refusal_store(const struct tierkv_client *client, const char *body)
{
    struct session *session = client->session;
    pthread_mutex_lock(&session->mutex);
    if (strstr(body, session->id_token) != NULL) {
        const uint64_t pause_ms = number_max(2 * session->refusal.pause_ms, REFUSAL_PAUSE_MS_MIN);
        session->refusal.pause_ms = number_min(pause_ms, REFUSAL_PAUSE_MS_MAX);
        session->refusal.until_ms = clock_now_ms() + session->refusal.pause_ms;
        memcpy(session->refusal.text, client->error_text, sizeof(session->refusal.text));
    }
    pthread_mutex_unlock(&session->mutex);
}

/* Sends the ID token to a node. Returns like call_run(). */
static int id_token_send(struct tierkv_client *client, const struct call *call, uint64_t until_ms,
                         struct exchange_answer *ret_answer)
{
    char body[ID_TOKEN_BYTES + sizeof("{\"id_token\":\"\"}")];
    credentials_secret_drop(&client->credentials);
    pthread_mutex_lock(&client->session->mutex);
    int status = body_write(client, body, sizeof(body));
    pthread_mutex_unlock(&client->session->mutex);
    if (status != 0) {
        return status;
    }
    status = login_send(client, call, body, until_ms, ret_answer);
    if (status == TIERKV_REFUSED && strcmp(client->code, SESSION_TOKEN_CODE) == 0) {
        refusal_store(client, body);
    }
    explicit_bzero(body, sizeof(body));
    return status;
}

/* Returns the result of a call whose sign-in has failed with `status`. */
static int failure_translate(const struct tierkv_client *client, int status)
{
    switch (status) {
    case TIERKV_INVALID:
    case TIERKV_REFUSED:
        return client->session->is_patient && strcmp(client->code, "no_trust") != 0
                   ? TIERKV_UNAVAILABLE
                   : status;
    case TIERKV_NOT_FOUND: /* The caller would take these for facts about its keys */
    case TIERKV_CHANGED:
    case TIERKV_GONE:
        return TIERKV_UNAVAILABLE;
    default:
        return status;
    }
}

/* Exchanges the ID token for a session token. Returns like call_run(). `ret_answer` may be NULL. */
static int sign_in(struct tierkv_client *client, const struct call *call, uint64_t until_ms,
                   struct exchange_answer *ret_answer)
{
    struct exchange_answer answer;
    int status = id_token_send(client, call, until_ms, &answer);
    if (status != 0) {
        return failure_translate(client, status);
    }
    status = token_store(client, &answer, false);
    if (status == 0 && ret_answer != NULL) {
        *ret_answer = answer;
    } else {
        answer_wipe(&answer);
    }
    if (status != 0) {
        return status;
    }
    session_be_patient(client->session);
    (void)token_adopt(client);
    return 0;
}

int session_sign_in(struct tierkv_client *client, struct exchange_answer *ret_answer)
{
    const struct call call = {0};
    return sign_in(client, &call, call_deadline_ms(client, &call), ret_answer);
}

bool session_was_refused(const struct tierkv_client *client)
{
    /* A sign-in removes the Authorization header, and only its success restores it. */
    return client->session != NULL && client->credentials.authorization == NULL &&
           client->status >= 400;
}

/* ---- Sending a call ---- */

/* Gives the client a session token that has not expired. Returns 0 or a TIERKV_ code. */
static int token_prepare(struct tierkv_client *client, const struct call *call, uint64_t until_ms)
{
    struct session *session = client->session;
    const uint64_t now_ms = clock_now_ms();
    pthread_mutex_lock(&session->mutex);
    const bool has_ended = now_ms >= session->end_ms;
    const bool is_due = now_ms >= session->renew_ms;
    if (is_due) { /* Keeps other clients from renewing at the same time */
        session->renew_ms = now_ms + session->life_ms / RENEWAL_RETRY_DIVISOR;
    }
    pthread_mutex_unlock(&session->mutex);
    if (has_ended) {
        return sign_in(client, call, until_ms, NULL);
    }
    (void)token_adopt(client);
    if (is_due) {
        token_renew(client, call, until_ms);
    }
    return 0;
}

int session_send(struct tierkv_client *client, const struct call *call,
                 struct exchange_answer *ret_answer)
{
    uint64_t until_ms = call_deadline_ms(client, call);
    int status = token_prepare(client, call, until_ms);
    if (status != 0) {
        return status;
    }
    status = call_send(client, call, until_ms, ret_answer);
    if (call->wait_ms != 0) { /* A long poll may get its 401 after the deadline */
        until_ms = call_deadline_ms(client, call);
    }
    for (uint64_t n = 0; status == TIERKV_REFUSED && client->status == 401; n++) {
        if (n == SIGN_INS_MAX) {
            return TIERKV_UNAVAILABLE;
        }
        call_sleep(client, n * SIGN_IN_STEP_MS);
        if (!token_adopt(client)) {
            status = sign_in(client, call, until_ms, NULL);
            if (status != 0) {
                return status;
            }
        }
        status = call_send(client, call, until_ms, ret_answer);
    }
    return status;
}
