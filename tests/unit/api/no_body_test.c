/* Requests that metadata can answer read no value from the cold disk. */
#include "unit/front/cold_fixture.h"

#include "tiers/replaced.h"

static char key[16];
static char etag[32];

/* Starts the server, and sets `key` and `etag` to those of a cold value. */
static struct fixture *start_with_cold_key(void **state)
{
    struct fixture *f = *state;
    const struct tiers_record *record;
    struct tiers_reader *reader;
    struct tiers_meta meta;
    int status = 0;

    cold_keys_write(f, "k", 600);
    WAIT_UNTIL(stats_of(f).hot_bytes <= 1 << 20);
    assert_int_equal(tiers_reader_open(f->tiers, &reader), 0);
    for (unsigned i = 0; i < 600 && status != TIERS_PENDING; i++) {
        snprintf(key, sizeof(key), "k%04u", i);
        status = tiers_reader_peek_warm(reader, TIERS_SPACE_USER, key, strlen(key), &record);
        if (status == 0) {
            tiers_record_release(record);
        }
    }
    assert_int_equal(status, TIERS_PENDING);
    assert_int_equal(tiers_reader_peek_meta(reader, TIERS_SPACE_USER, key, strlen(key), &meta), 0);
    snprintf(etag, sizeof(etag), "\"%llu\"", (unsigned long long)meta.mod_revision);
    tiers_reader_close(reader);
    return start(state);
}

struct step {
    const char *method, *folder, *query;
    const char *header, *tag; /* Without a tag, the header names the key's revision */
    const char *body;
    long status;
    const char *length; /* Content-Length: NULL for any, "" for none */
    const char *type;   /* Content-Type, in the same way */
};

/* Runs the request over both versions of HTTP. Returns the number of reads from the cold disk. */
static unsigned reads_of(struct fixture *f, struct step step)
{
    const unsigned before = cold_disk.reads;
    char path[96], header[64] = "";

    snprintf(path, sizeof(path), "%s%s%s", step.folder, step.query != NULL ? key : "",
             step.query != NULL ? step.query : "");
    if (step.header != NULL) {
        snprintf(header, sizeof(header), "%s: %s", step.header, step.tag != NULL ? step.tag : etag);
    }
    print_message("%s %s %s\n", step.method, path, header);
    for (int version = HTTP_1_1; version <= HTTP_2; version++) {
        struct http_answer answer;
        http_run(&(struct http_request){.method = step.method,
                                        .address = f->address,
                                        .path = path,
                                        .body = step.body,
                                        .headers = {step.header != NULL ? header : NULL},
                                        .version = (enum http_version)version},
                 &answer);
        assert_int_equal(answer.failure, 0);
        assert_int_equal(answer.status, step.status);
        if (step.length != NULL) {
            const char *length = http_header(&answer, "content-length");
            assert_string_equal(length != NULL ? length : "", step.length);
            assert_string_equal(http_header(&answer, "etag"), etag);
        }
        if (step.type != NULL) {
            const char *type = http_header(&answer, "content-type");
            assert_string_equal(type != NULL ? type : "", step.type);
        }
        http_free(&answer);
    }
    return cold_disk.reads - before;
}

COLD_TEST(an_answer_without_the_value_reads_none)
{
    static const struct step steps[] = {
        {"HEAD", "/key/", "?raw", .status = 200, .length = "6000"},
        {"HEAD", "/key/", "?raw&level=consistent", .status = 200, .length = "6000"},
        {"HEAD", "/key/", "?raw&revision=1", .status = 200, .length = "6000"},
        {"HEAD", "/key/", "?raw&after=0", .status = 200, .length = "6000"},
        {"HEAD", "/key/", "", .status = 200, .length = ""},
        {"HEAD", "/key/", "?meta", .status = 200, .length = ""},
        {"GET", "/key/", "?raw", "If-None-Match", .status = 304, .length = "6000"},
        {"GET", "/key/", "?meta&level=consistent", "If-None-Match", .status = 304, .length = ""},
        {"GET", "/key/", "?revision=1", "If-None-Match", .status = 304, .length = ""},
        {"GET", "/key/", "?wait=10ms", "If-None-Match", .status = 304},
        {"GET", "/key/", "", "If-Match", "\"99\"", .status = 412},
        {"GET", "/key?values=false&prefix=", "", .status = 200},
        {"HEAD", "/key?prefix=", "", .status = 200},
        {"GET", "/v1/kv/", "?keys", .status = 200},
    };
    struct fixture *f = start_with_cold_key(test_state);

    for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++) {
        assert_int_equal(reads_of(f, steps[i]), 0);
    }
}

COLD_TEST(head_names_a_type_only_if_any_value_would_have_it)
{
    static const struct step steps[] = {
        {"HEAD", "/key/", "", .status = 200, .type = ""},
        {"HEAD", "/key/", "?meta", .status = 200, .type = "application/json"},
        {"HEAD", "/key/", "?raw", .status = 200, .type = "application/octet-stream"},
    };
    struct fixture *f = start_with_cold_key(test_state);

    for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++) {
        assert_int_equal(reads_of(f, steps[i]), 0);
    }
}

COLD_TEST(a_failed_check_of_a_transaction_reads_no_value)
{
    static const char *const verbs[] = {"check-index", "check-not-exists", "cas", "delete-cas"};
    struct fixture *f = start_with_cold_key(test_state);
    char body[128];

    for (size_t i = 0; i < sizeof(verbs) / sizeof(verbs[0]); i++) {
        snprintf(body, sizeof(body), "[{\"KV\":{\"Verb\":\"%s\",\"Key\":\"%s\",\"Index\":99}}]",
                 verbs[i], key);
        assert_int_equal(reads_of(f, (struct step){"PUT", "/v1/txn", .body = body, .status = 409}),
                         0);
    }
}

COLD_TEST(a_condition_that_lets_the_value_pass_gets_all_of_it)
{
    static const char *const queries[] = {"?raw&peek", "?raw&peek&level=consistent",
                                          "?raw&peek&revision=1", "?raw&peek&wait=1s"};
    struct fixture *f = start_with_cold_key(test_state);

    for (size_t i = 0; i < sizeof(queries) / sizeof(queries[0]); i++) {
        const struct step step = {"GET",   "/key/",       queries[i],      "If-None-Match",
                                  "\"0\"", .status = 200, .length = "6000"};
        assert_true(reads_of(f, step) > 0);
    }
}
