/* The real command line, and a scripted server whose checks are slow. */
#include "lib/process.h"
#include "lib/temp_folder.h"
#include "lib/test.h"
#include "lib/wait.h"
#include "lib/whole_file.h"
#include "unit/client/library/stub.h"

#include <jansson.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define N_FILES 25
/* The most puts that the server checks in time. A write is slower than its dry run, as it may be on
 * a real server. With all files, the request times out first. */
#define DRY_PUTS_MAX 8
#define PUTS_MAX     3

static atomic_uint n_writes[N_FILES], n_unguarded, n_single_checks;

static void transaction_answer(const struct stub_request *request, struct stub_answer *answer)
{
    const bool is_dry = strstr(request->path, "dry_run") != NULL;
    json_t *root = json_loads(request->body, 0, NULL);
    const json_t *puts = json_object_get(root, "then"), *conditions = json_object_get(root, "if");

    answer->body = "{\"succeeded\":true,\"revision\":2}";
    if (json_array_size(puts) == N_FILES) {
        answer->status = 503;
        answer->body =
            "{\"error\":{\"code\":\"timeout\",\"message\":\"late\",\"reason\":\"checks\","
            "\"outcome\":\"not applied\"}}";
    } else if (json_array_size(puts) > (is_dry ? DRY_PUTS_MAX : PUTS_MAX)) {
        answer->status = 422;
        answer->body = "{\"error\":{\"code\":\"checks_too_slow\",\"message\":\"too slow\"}}";
    }
    for (size_t i = 0; !is_dry && answer->status == 200 && i < json_array_size(puts); i++) {
        const json_t *key = json_object_get(json_array_get(puts, i), "put");
        n_writes[strtoul(json_string_value(key) + strlen("shop/"), NULL, 10) % N_FILES]++;
        n_unguarded += !json_equal(key, json_object_get(json_array_get(conditions, i), "key"));
    }
    json_decref(root);
}

static void serve(void *context, const struct stub_request *request, struct stub_answer *answer)
{
    *answer =
        (struct stub_answer){.status = 200, .body = "{\"revision\":1,\"keys\":[],\"rules\":[]}"};
    if (strncmp(request->path, "/txn", strlen("/txn")) == 0) {
        transaction_answer(request, answer);
    } else if (strcmp(request->method, "PUT") == 0 && n_single_checks++ == 0) {
        /* The client's checks of a late node take more than a third of the command's timeout. */
        answer->after_checks = 7;
    }
}

static struct process_result import(const char *option)
{
    char path[TEMP_FOLDER_PATH_BYTES + 32];
    struct stub *stub = stub_start(serve, NULL);

    for (int i = 0; i < N_FILES; i++) {
        snprintf(path, sizeof(path), "%s/%d.json", temp_folder, i);
        whole_file_write_text(path, "[1]");
    }
    const struct process_result result =
        process_run_list(WAIT_MS_MAX, TIERKV_PATH, "-t", "60s", "-e", stub_endpoint(stub), "import",
                         temp_folder, "--into", "shop/", option, NULL);
    stub_stop(stub);
    return result;
}

IN_FOLDER(an_atomic_import_is_not_split_and_names_the_option)
{
    struct process_result result = import(NULL);

    assert_int_not_equal(result.status, 0);
    assert_non_null(strstr(result.errors, "--in-steps"));
    for (size_t i = 0; i < N_FILES; i++) {
        assert_int_equal(n_writes[i], 0);
    }
    process_result_free(&result);
}

IN_FOLDER(an_import_in_steps_halves_them_until_they_pass)
{
    struct process_result result = import("--in-steps");

    assert_string_equal(result.errors, "");
    assert_int_equal(result.status, 0);
    for (size_t i = 0; i < N_FILES; i++) {
        assert_int_equal(n_writes[i], 1);
    }
    assert_int_equal(n_unguarded, 0);
    process_result_free(&result);
}

IN_FOLDER(a_slow_dry_run_is_sent_once)
{
    char endpoints[64], path[TEMP_FOLDER_PATH_BYTES + 32];
    struct stub *first = stub_start(serve, NULL), *second = stub_start(serve, NULL);

    snprintf(endpoints, sizeof(endpoints), "%s,%s", stub_endpoint(first), stub_endpoint(second));
    snprintf(path, sizeof(path), "%s/value", temp_folder);
    whole_file_write_text(path, "[1]");
    struct process_result result = process_run_list(WAIT_MS_MAX, TIERKV_PATH, "-t", "9s", "-e",
                                                    endpoints, "check", "shop/a", path, NULL);
    stub_stop(first);
    stub_stop(second);
    assert_int_equal(n_single_checks, 1);
    process_result_free(&result);
}
