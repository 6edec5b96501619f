/* Sign-in with an ID token, against a scripted server. The server accepts only the ID token
 * "good.id.token", and calls its session tokens s1, s2 and so on. */
#include "client/library/call.h"
#include "lib/temp_folder.h"
#include "lib/wait.h"
#include "lib/whole_file.h"
#include "unit/client/library/story.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

#define GOOD    "good.id.token"
#define EXPIRED "expired.id.token"
#define HOUR_MS 3600000

#define REFUSAL(number, code)                                                                      \
    (struct stub_answer)                                                                           \
    {                                                                                              \
        .status = (number), .body = "{\"error\":{\"code\":\"" code "\",\"message\":\"not so\"}}"   \
    }

static struct server {
    atomic_uint life_ms;
    atomic_uint newest, oldest; /* The session tokens between these two are valid */
    atomic_uint n_sign_ins, n_bad_tokens, n_renewals, n_calls;
    atomic_uint n_lagging; /* So many further calls get 401, whatever their token */
    atomic_uint n_slowed;  /* So many further sign-ins get 429 */
    atomic_bool fails_renewals;
    const struct stub_answer *_Atomic refusal; /* The answer to each sign-in, or NULL */
    struct stub_request call;                  /* The last request that was not for /login */
    char call_body[256], login_body[128];
} server;

static struct stub *stub;
static struct tierkv_client *client;
static char path[TEMP_FOLDER_PATH_BYTES + 8];

static bool has_session(const struct stub_request *request)
{
    unsigned number = 0;
    return sscanf(request->authorization, "Bearer s%u", &number) == 1 && number >= server.oldest;
}

static struct stub_answer session_make(void)
{
    snprintf(server.login_body, sizeof(server.login_body), "{\"token\":\"s%u\",\"ttl_ms\":%u}",
             ++server.newest, server.life_ms);
    return (struct stub_answer){.status = 200, .body = server.login_body};
}

static struct stub_answer login_answer(const struct stub_request *request)
{
    if (strcmp(request->body, "{}") == 0) {
        server.n_renewals++;
        if (server.fails_renewals) {
            return REFUSAL(500, "internal");
        }
        if (!has_session(request)) {
            return REFUSAL(401, "unauthenticated");
        }
        return session_make();
    }
    assert_string_equal(request->authorization, "");
    if (server.n_slowed > 0) {
        server.n_slowed--;
        struct stub_answer slowed = REFUSAL(429, "too_many_logins");
        strcpy(slowed.header, "retry-after");
        strcpy(slowed.header_value, "1");
        return slowed;
    }
    if (server.refusal != NULL) {
        return *server.refusal;
    }
    if (strcmp(request->body, "{\"id_token\":\"" GOOD "\"}") != 0) {
        server.n_bad_tokens++;
        return REFUSAL(401, "bad_id_token");
    }
    server.n_sign_ins++;
    return session_make();
}

static void serve(void *context, const struct stub_request *request, struct stub_answer *answer)
{
    if (strcmp(request->path, "/login") == 0) {
        *answer = login_answer(request);
        return;
    }
    server.call = *request;
    snprintf(server.call_body, sizeof(server.call_body), "%s", request->body);
    server.n_calls++;
    *answer = (struct stub_answer){
        .status = 200, .body = "{\"revision\":42,\"events\":[],\"lease\":\"7\",\"token\":9}"};
    if (server.n_lagging > 0) {
        server.n_lagging--;
        *answer = REFUSAL(401, "unauthenticated");
    } else if (!has_session(request)) {
        *answer = REFUSAL(401, "unauthenticated");
    }
}

static void sessions_end(void)
{
    server.oldest = server.newest + 1;
}

static struct tierkv_client *client_open(const char *id_token_file)
{
    struct tierkv_client *opened = NULL;
    const struct tierkv_client_options options = {.endpoints = stub_endpoint(stub),
                                                  .timeout_ms = ENOUGH_MS};
    const struct tierkv_security security = {.size = sizeof(security),
                                             .id_token_file = id_token_file};
    assert_int_equal(tierkv_client_open_secure(&options, &security, &opened), 0);
    return opened;
}

static int set_up(void **state)
{
    temp_folder_set_up(state);
    snprintf(path, sizeof(path), "%s/jwt", temp_folder);
    whole_file_write_text(path, GOOD "\n");
    server = (struct server){.life_ms = HOUR_MS};
    stub = stub_start(serve, NULL);
    client = client_open(path);
    return 0;
}

static int tear_down(void **state)
{
    tierkv_client_close(client);
    stub_stop(stub);
    return temp_folder_tear_down(state);
}

static int put(void)
{
    return tierkv_put(client, "k", 1, "v", 1, NULL);
}

TEST_WITH(one_sign_in_serves_many_calls, set_up, tear_down)
{
    assert_int_equal(stub_requests(stub), 0);
    assert_int_equal(put(), 0);
    assert_int_equal(put(), 0);
    assert_int_equal(stub_requests(stub), 3);
    assert_string_equal(server.call.authorization, "Bearer s1");
}

TEST_WITH(a_sign_in_waits_out_a_rate_limit, set_up, tear_down)
{
    server.n_slowed = 1;
    const uint64_t began_ms = clock_now_ms();
    assert_int_equal(put(), 0);
    assert_true(clock_now_ms() - began_ms >= 1000);
    assert_int_equal(stub_requests(stub), 3);
}

TEST_WITH(a_session_is_renewed_after_a_third_without_the_id_token, set_up, tear_down)
{
    server.life_ms = 6000;
    const uint64_t began_ms = clock_now_ms();
    assert_int_equal(put(), 0);
    whole_file_write_text(path, EXPIRED);
    WAIT_UNTIL(put() != 0 || server.n_renewals > 0);
    assert_true(clock_now_ms() - began_ms >= 2000);
    assert_string_equal(server.call.authorization, "Bearer s2");
    assert_int_equal(put(), 0);
    assert_int_equal(server.n_renewals, 1);
    assert_int_equal(server.n_bad_tokens, 0);
}

TEST_WITH(failed_renewals_fail_no_call_and_the_end_brings_a_sign_in, set_up, tear_down)
{
    server.life_ms = 1000;
    server.fails_renewals = true;
    for (struct wait wait = wait_new(); server.n_sign_ins < 2; wait_pause(&wait, 5)) {
        assert_true(clock_now_ms() < wait.end_ms);
        assert_int_equal(put(), 0);
        assert_string_equal(tierkv_client_error_text(client), "");
    }
    assert_true(server.n_renewals <= 21);
}

TEST_WITH(a_401_brings_a_sign_in_with_the_new_file, set_up, tear_down)
{
    assert_int_equal(put(), 0);
    sessions_end();
    whole_file_write_text(path, EXPIRED);
    assert_int_equal(put(), TIERKV_UNAVAILABLE);
    assert_string_equal(tierkv_client_error_code(client), "bad_id_token");
    whole_file_write_text(path, GOOD);
    assert_int_equal(put(), 0);
    assert_string_equal(server.call.authorization, "Bearer s2");
}

TEST_WITH(a_node_that_lags_costs_no_session, set_up, tear_down)
{
    server.n_lagging = 2;
    assert_int_equal(put(), 0);
    server.n_lagging = 100;
    assert_int_equal(put(), TIERKV_UNAVAILABLE);
    whole_file_write_text(path, EXPIRED);
    assert_int_equal(put(), TIERKV_UNAVAILABLE);
    server.n_lagging = 0;
    assert_int_equal(put(), 0);
}

TEST_WITH(a_bad_token_is_refused_and_not_sent_again_at_once, set_up, tear_down)
{
    whole_file_write_text(path, EXPIRED);
    const uint64_t began_ms = clock_now_ms();
    for (int i = 0; i < 20; i++) {
        assert_int_equal(put(), TIERKV_REFUSED);
        assert_int_equal(tierkv_client_status(client), 401);
        assert_non_null(strstr(tierkv_client_error_text(client), "bad_id_token: not so"));
    }
    assert_in_range(server.n_bad_tokens, 1, 1 + (clock_now_ms() - began_ms) / 1000);
    const struct tierkv_lock_options forever = {.wait_ms = UINT64_MAX};
    assert_int_equal(tierkv_lock(client, "k", 1, &forever, &(struct tierkv_holding){0}),
                     TIERKV_REFUSED);
    WAIT_UNTIL(put() == TIERKV_REFUSED && server.n_bad_tokens > 1);
    assert_int_equal(server.n_calls, 0);
}

TEST_WITH(for_a_patient_client_only_no_trust_is_a_refusal, set_up, tear_down)
{
    const struct stub_answer outages[] = {
        REFUSAL(400, "bad_request"), REFUSAL(404, "no_such_path"),
        REFUSAL(413, "too_large"),   REFUSAL(429, "too_many_logins"),
        REFUSAL(501, "old_member"),  REFUSAL(401, "bad_id_token")};
    const struct stub_answer no_trust = REFUSAL(403, "no_trust");
    session_be_patient(client->session);
    server.refusal = &no_trust;
    assert_int_equal(put(), TIERKV_REFUSED);
    assert_int_equal(tierkv_client_status(client), 403);
    for (size_t i = 0; i < sizeof(outages) / sizeof(outages[0]); i++) {
        server.refusal = &outages[i];
        assert_int_equal(put(), TIERKV_UNAVAILABLE);
        assert_int_equal(tierkv_client_status(client), outages[i].status);
    }
}

TEST_WITH(a_provider_that_is_down_leaves_no_write_in_doubt, set_up, tear_down)
{
    const struct stub_answer down = REFUSAL(503, "provider_unavailable");
    server.refusal = &down;
    client->timeout_ms = 200;
    const int status = put();
    assert_true(status == TIERKV_UNAVAILABLE || status == TIERKV_TIMEOUT);
    assert_false(client->has_written);
    assert_int_equal(server.n_calls, 0);
}

TEST_WITH(a_missing_file_is_explained_without_its_path, set_up, tear_down)
{
    tierkv_client_close(client);
    client = client_open(GOOD);
    assert_int_equal(put(), TIERKV_INVALID);
    assert_string_equal(tierkv_client_error_code(client), "id_token_file");
    assert_string_equal(tierkv_client_error_text(client),
                        "cannot use the file of the ID token: No such file or directory");
    session_be_patient(client->session);
    assert_int_equal(put(), TIERKV_UNAVAILABLE);
    assert_int_equal(stub_requests(stub), 0);
}

TEST_WITH(the_last_token_stays_while_the_file_is_replaced, set_up, tear_down)
{
    assert_int_equal(put(), 0);
    sessions_end();
    whole_file_write_text(path, "");
    assert_int_equal(put(), 0);
    sessions_end();
    assert_int_equal(unlink(path), 0);
    assert_int_equal(put(), 0);
    assert_int_equal(server.n_sign_ins, 3);
}

TEST_WITH(a_sign_in_keeps_the_id_of_a_repeated_write, set_up, tear_down)
{
    assert_int_equal(put(), 0);
    const struct stub_request first = server.call;
    sessions_end();
    client->repeat = true;
    assert_int_equal(put(), 0);
    assert_string_equal(server.call.once, first.once);
    assert_int_equal(put(), 0);
    assert_string_not_equal(server.call.once, first.once);
}

static int first_answer_take(void *context, const struct tierkv_row *rows, size_t n,
                             uint64_t revision)
{
    return 1;
}

TEST_WITH(a_watch_waits_for_a_third_of_a_session, set_up, tear_down)
{
    server.life_ms = 4500;
    assert_int_equal(put(), 0);
    const struct tierkv_watch_options watch = {.key = "k", .key_len = 1, .after = 1};
    assert_int_equal(tierkv_watch(client, &watch, first_answer_take, NULL), 1);
    assert_non_null(strstr(server.call.path, "&wait=1500ms"));
}

TEST_WITH(a_lock_waits_for_a_third_of_a_session, set_up, tear_down)
{
    server.life_ms = 60000;
    assert_int_equal(put(), 0);
    const struct tierkv_lock_options forever = {.wait_ms = UINT64_MAX};
    assert_int_equal(tierkv_lock(client, "k", 1, &forever, &(struct tierkv_holding){0}), 0);
    assert_non_null(strstr(server.call_body, "\"20000ms\""));
}

/* Spoils the session and the file after the first answer, and ends the watch after the second. */
static int session_spoil(void *context, const struct tierkv_row *rows, size_t n, uint64_t revision)
{
    if (server.n_sign_ins > 1) {
        return 1;
    }
    sessions_end();
    whole_file_write_text(path, EXPIRED);
    return 0;
}

static void file_mend(const char *reason)
{
    whole_file_write_text(path, GOOD);
}

TEST_WITH(a_watch_waits_for_a_new_token, set_up, tear_down)
{
    client->wait_tell = file_mend;
    const struct tierkv_watch_options watch = {.key = "k", .key_len = 1};
    assert_int_equal(tierkv_watch(client, &watch, session_spoil, NULL), 1);
    assert_int_equal(server.n_bad_tokens, 1);
}

enum { THREADS_N = 4, RENEWALS_N = 50 };

static void *leases_renew(void *argument)
{
    for (int i = 0; i < RENEWALS_N; i++) {
        if (tierkv_lease_renew(argument, 7) != 0) {
            return argument;
        }
    }
    return NULL;
}

TEST_WITH(threads_share_a_session_whose_id_token_has_expired, set_up, tear_down)
{
    assert_int_equal(put(), 0);
    whole_file_write_text(path, EXPIRED);
    struct tierkv_client *others[THREADS_N];
    pthread_t threads[THREADS_N];
    for (size_t i = 0; i < THREADS_N; i++) {
        others[i] = client_open(NULL);
        others[i]->session = session_share(client->session);
        assert_int_equal(pthread_create(&threads[i], NULL, leases_renew, others[i]), 0);
    }
    for (size_t i = 0; i < THREADS_N; i++) {
        void *failed;
        pthread_join(threads[i], &failed);
        assert_null(failed);
    }
    /* After a 401, a client takes the session that another one has made meanwhile. */
    sessions_end();
    whole_file_write_text(path, GOOD);
    assert_int_equal(put(), 0);
    for (size_t i = 0; i < THREADS_N; i++) {
        assert_int_equal(tierkv_lease_renew(others[i], 7), 0);
        tierkv_client_close(others[i]);
    }
    assert_int_equal(server.n_sign_ins, 2);
}

TEST_WITH(a_program_of_an_earlier_release_has_no_id_token, set_up, tear_down)
{
    const struct tierkv_client_options options = {.endpoints = stub_endpoint(stub)};
    struct tierkv_security security = {
        .size = sizeof(security), .token = "s1", .id_token_file = path};
    struct tierkv_client *earlier = NULL;
    assert_int_equal(tierkv_client_open_secure(&options, &security, &earlier), TIERKV_INVALID);
    security.size = offsetof(struct tierkv_security, id_token_file);
    assert_int_equal(tierkv_client_open_secure(&options, &security, &earlier), 0);
    assert_int_equal(tierkv_put(earlier, "k", 1, "v", 1, NULL), 0);
    tierkv_client_close(earlier);
    assert_int_equal(stub_requests(stub), 1);
}
