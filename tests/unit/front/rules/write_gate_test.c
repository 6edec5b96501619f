/* Writes that wait for the check of their values: their order, the lanes, and how the wait ends. The test decides when
 * a check is over. */
#include "unit/front/server_fixture.h"

#include "document/schema/rule.h"
#include "document/tree/time_limit.h"
#include "front/loop/caller.h"
#include "front/rules/write_gate.h"
#include "lib/expect.h"
#include "state/rules/change.h"
#include "unit/front/raw_client.h"

#include <semaphore.h>
#include <stdatomic.h>
#include <unistd.h>

static struct published published;
static sem_t may_end;
static atomic_uint n_submitted, n_begun, n_compiled;
static _Atomic char begun[16];   /* The first byte of each value */
static const char *_Atomic user; /* Replaces the name of the sender, unless NULL */

/* The first check of the value SLOW computes until its time is over, and so does each check of
 * ENDLESS. A check of QUICK ends at once. */
#define ENDLESS 'e'
#define SLOW    's'
#define QUICK   'q'

typeof(document_rule_check) check_held __asm__("__wrap_document_rule_check");
typeof(document_schema_new) schema_counted __asm__("__wrap_document_schema_new");
typeof(document_schema_free) schema_freed __asm__("__wrap_document_schema_free");
typeof(document_schema_bytes) schema_sized __asm__("__wrap_document_schema_bytes");
typeof(write_gate_submit) submit_counted __asm__("__wrap_write_gate_submit");
typeof(write_gate_submit) submit_real __asm__("__real_write_gate_submit");

enum document_result check_held(const struct document_rule *rule, const struct document_key *key,
                                struct document_fault *ret_fault)
{
    const char first = key->value_len > 0 ? *key->value : '-';

    begun[n_begun % sizeof(begun)] = first;
    if ((n_begun++ == 0 && first == SLOW) || first == ENDLESS) {
        while (!time_limit_is_over()) {
        }
        return DOCUMENT_BROKEN;
    }
    if (first == QUICK) {
        return DOCUMENT_FITS;
    }
    while (sem_wait(&may_end) != 0) {
    }
    return DOCUMENT_FITS;
}

enum document_result schema_counted(const char *text, size_t n, struct document_schema **ret_schema,
                                    struct document_fault *ret_fault)
{
    n_compiled++;
    *ret_schema = malloc(1);
    return DOCUMENT_FITS;
}

void schema_freed(struct document_schema *schema)
{
    free(schema);
}

size_t schema_sized(const struct document_schema *schema)
{
    return 1;
}

int submit_counted(struct request *request, struct replica_operation *operation)
{
    if (user != NULL) {
        struct grants_identity *identity = &((struct caller *)(uintptr_t)request->caller)->identity;
        snprintf(identity->name, sizeof(identity->name), "%s", user);
    }
    const int status = submit_real(request, operation);

    n_submitted++;
    return status;
}

static struct rule *rule_new(const char *prefix, struct rule_team team)
{
    char text[8], schema[] = "{}";
    struct rule *rule;
    size_t bytes;

    snprintf(text, sizeof(text), "%s", prefix);
    void *row = rule_row_encode(&(struct rule){.prefix = text,
                                               .prefix_len = strlen(text),
                                               .suffix = text,
                                               .syntax = DOCUMENT_JSON,
                                               .schema = schema,
                                               .team = team},
                                &bytes);
    assert_int_equal(rule_row_decode(prefix, 1, row, bytes, &rule), RULES_ACCEPTED);
    free(row);
    return rule;
}

static int gate_set_up(void **state)
{
    const struct rule_team admin = {0}, team = {.role = "team"};
    struct rule *items[] = {rule_new("a/", admin), rule_new("b/", admin), rule_new("b/t/", team),
                            rule_new("t/", team)};
    const struct rules *rules = rules_new(1, items, 4);

    rules_publish_first(&published);
    rules_publish(&published, rules);
    rules_release(rules);
    for (size_t i = 0; i < 4; i++) {
        rule_release(items[i]);
    }
    sem_init(&may_end, 0, 0);
    n_submitted = n_begun = n_compiled = 0;
    user = NULL;
    set_up(state);
    struct fixture *f = *state;
    f->options.rules = &published;
    f->options.loops = 1;
    return 0;
}

static void checks_end(unsigned n)
{
    for (unsigned i = 0; i < n; i++) {
        sem_post(&may_end);
    }
}

static int gate_tear_down(void **state)
{
    checks_end(sizeof(begun));
    tear_down(state);
    published_close(&published);
    sem_destroy(&may_end);
    return 0;
}

/* Returns the connection, once the gate has seen the write. */
static int put_begin(const struct fixture *f, const char *key, char value)
{
    const char *text =
        textf("PUT /key/%s HTTP/1.1\r\nhost: x\r\ncontent-length: 1\r\n\r\n%c", key, value);
    const unsigned before = n_submitted;
    const int fd = raw_connect(f->address);

    raw_send(fd, text, strlen(text));
    WAIT_UNTIL(n_submitted > before);
    return fd;
}

static void put_end(int fd, const char *wanted)
{
    free(raw_read_until(fd, wanted));
    close(fd);
}

TEST_WITH(the_writes_of_a_connection_keep_their_order_and_others_pass, gate_set_up, gate_tear_down)
{
    struct fixture *f = start(test_state);
    const int fd = raw_connect(f->address);

    raw_http2_begin(fd);
    raw_http2_request(fd, 1, "PUT", "/key/a/1");
    raw_http2_request(fd, 3, "DELETE", "/key/a/1");
    raw_http2_request(fd, 5, "PUT", "/key/last");
    WAIT_UNTIL(n_submitted == 3);
    expect(AT(f->address), "PUT /key/other 1", 200, "");
    expect(AT(f->address), "GET /key/last", 404, "");
    checks_end(1);
    eventually(AT(f->address), "GET /key/last", 200, "");
    expect(AT(f->address), "GET /key/a/1", 404, "");
    close(fd);
}

TEST_WITH(a_full_lane_neither_blocks_nor_delays_another, gate_set_up, gate_tear_down)
{
    ((struct fixture *)*test_state)->options.requests_in_flight_max = 6;
    struct fixture *f = start(test_state);
    const int fds[] = {put_begin(f, "a/1", '1'), put_begin(f, "a/2", '2'),
                       put_begin(f, "a/3", '3')};

    WAIT_UNTIL(n_begun == 1);
    expect(AT(f->address), "PUT /key/a/4 4", 503,
           "{'error':{'code':'busy','outcome':'not applied'}}");
    const int other = put_begin(f, "b/1", 'b');
    checks_end(2);
    put_end(other, "200 OK");
    assert_int_equal(begun[1], 'b');
    checks_end(2);
    for (size_t i = 0; i < 3; i++) {
        put_end(fds[i], "200 OK");
    }
    assert_int_equal(n_compiled, 2);
}

TEST_WITH(all_writes_that_a_team_checks_share_its_lane, gate_set_up, gate_tear_down)
{
    ((struct fixture *)*test_state)->options.requests_in_flight_max = 6;
    struct fixture *f = start(test_state);
    const int fds[] = {put_begin(f, "t/1", '1'), put_begin(f, "t/2", '2'),
                       put_begin(f, "t/3", '3')};

    expect(AT(f->address), "PUT /key/b/t/1 4", 503, "{'error':{'code':'busy'}}");
    expect(AT(f->address),
           "POST /txn {'then':[{'put':'a/1','value':'1'},{'put':'t/4','value':'4'}]}", 503,
           "{'error':{'code':'busy'}}");
    const int other = put_begin(f, "b/1", 'b');
    checks_end(4);
    put_end(other, "200 OK");
    for (size_t i = 0; i < 3; i++) {
        put_end(fds[i], "200 OK");
    }
}

TEST_WITH(users_take_turns_under_the_same_rule, gate_set_up, gate_tear_down)
{
    struct fixture *f = start(test_state);

    user = "shop";
    const int fds[] = {put_begin(f, "a/1", '1'), put_begin(f, "a/2", '2')};
    WAIT_UNTIL(n_begun == 1);
    user = "bank";
    const int other = put_begin(f, "a/3", 'b');
    checks_end(3);
    put_end(other, "200 OK");
    assert_int_equal(begun[1], 'b');
    put_end(fds[0], "200 OK");
    put_end(fds[1], "200 OK");
}

TEST_WITH(a_slow_check_holds_up_no_quick_one_and_may_still_pass, gate_set_up, gate_tear_down)
{
    struct fixture *f = start(test_state);
    const int slow = put_begin(f, "t/1", SLOW);

    WAIT_UNTIL(n_begun == 2);
    put_end(put_begin(f, "a/1", QUICK), "200 OK");
    put_end(put_begin(f, "t/2", QUICK), "200 OK");
    checks_end(1);
    put_end(slow, "200 OK");
}

TEST_WITH(the_write_of_a_client_that_left_is_dropped, gate_set_up, gate_tear_down)
{
    struct fixture *f = start(test_state);
    const int fd = raw_connect(f->address);

    raw_http2_begin(fd);
    raw_http2_request(fd, 1, "PUT", "/key/a/1");
    WAIT_UNTIL(n_begun == 1);
    raw_http2_reset(fd, 1);
    raw_http2_request(fd, 3, "PUT", "/key/last");
    WAIT_UNTIL(n_submitted == 2);
    checks_end(1);
    eventually(AT(f->address), "GET /key/last", 200, "");
    expect(AT(f->address), "GET /key/a/1", 404, "");
    close(fd);
}

TEST_WITH(a_write_whose_time_is_over_is_not_checked, gate_set_up, gate_tear_down)
{
    ((struct fixture *)*test_state)->options.request_timeout_ms = 500;
    struct fixture *f = start(test_state);

    while (n_begun == 0) {
        expect(AT(f->address), "PUT /key/a/1 1", 503, "");
    }
    put_end(put_begin(f, "a/2", '2'), "timeout");
    expect(AT(f->address), "PUT /key/a/2 3", 503,
           "{'error':{'code':'timeout','reason':'checks','outcome':'not applied',"
           "'message':'the checks against the rules did not finish in time'}}");
    checks_end(sizeof(begun));
    eventually(AT(f->address), "PUT /key/a/4 4", 200, "");
    assert_int_not_equal(begun[1], '2');
    expect(AT(f->address), "GET /key/a/1", 404, "");
}

TEST_WITH(a_stop_answers_the_writes_that_wait, gate_set_up, gate_tear_down)
{
    struct fixture *f = start(test_state);
    const int first = put_begin(f, "a/1", '1'), second = put_begin(f, "a/2", '2');

    stop_begin(f, 0);
    put_end(first, "shutting_down");
    put_end(second, "shutting_down");
    checks_end(2);
    stop_end(f);
}

/* Without the interruption, the write would get 422 after a second. */
TEST_WITH(a_stop_does_not_wait_for_a_slow_check, gate_set_up, gate_tear_down)
{
    struct fixture *f = start(test_state);
    const int held = put_begin(f, "a/1", SLOW);

    WAIT_UNTIL(n_begun == 2);
    const int endless = put_begin(f, "a/2", ENDLESS);
    stop_begin(f, WAIT_MS_MAX);
    checks_end(1);
    put_end(endless, "shutting_down");
    close(held);
    stop_end(f);
}
