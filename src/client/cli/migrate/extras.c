/* Shared helpers for importing etcd's users and roles, and Consul's catalog. They send requests to
 * the cluster, and report the items that were not copied. */
#include "client/cli/migrate/extras.h"

#include "base/utf8.h"
#include "client/cli/migrate/summary.h"
#include "client/library/call.h"
#include "client/library/row.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

/* The limit for one list of names in the final summary. A longer list goes to standard error. */
#define NAMES_BYTES_MAX 200

bool extras_fail(struct extras *extras, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(extras->why, sizeof(extras->why), format, arguments);
    va_end(arguments);
    extras->why[strcspn(extras->why, "\r\n")] = '\0';
    utf8_repair(extras->why, strlen(extras->why));
    return false;
}

/* ---- Requests to the cluster ---- */

json_t *extras_get(struct extras *extras, const char *path)
{
    struct tierkv_client *client = extras->cli->client;
    json_t *root = NULL;
    if (call_write(client, &(struct call){.method = "GET", .target = path}, &root) != 0) {
        extras_fail(extras, "the cluster: %s", tierkv_client_error_text(client));
    }
    return root;
}

enum extras_result extras_put(struct extras *extras, const char *path, const char *header,
                              json_t *body, const char *name)
{
    struct tierkv_client *client = extras->cli->client;
    char *text = row_json_take(body);

    if (text == NULL || path == NULL) {
        free(text);
        extras_fail(extras, "out of memory");
        return EXTRAS_FAILED;
    }
    struct exchange_answer answer = {0};
    const struct call call = {.method = "PUT",
                              .target = path,
                              .body = text,
                              .body_len = strlen(text),
                              .content_type = "application/json",
                              .header = header,
                              .write = true};
    int error = 0;
    if (!extras->cli->dry_run && extras->stage != EXTRAS_TRIAL) {
        error = call_run(client, &call, &answer);
    }
    free(text);
    if (error == 0) {
        exchange_answer_free(&answer);
        return EXTRAS_DONE;
    }
    const long status = tierkv_client_status(client);
    if (status != 400 && status != 404 && status != 409 && status != 412 && status != 413) {
        extras_fail(extras, "the cluster: %s", tierkv_client_error_text(client));
        return EXTRAS_FAILED;
    }
    fprintf(stderr, "tierkv: note: the cluster refuses %s: %s\n", cli_line_of(name).text,
            cli_line_of(tierkv_client_error_text(client)).text);
    return EXTRAS_REFUSED;
}

/* ---- Reporting skipped items ---- */

static void names_tell(const char *verdict, const char *what, const json_t *names)
{
    fprintf(stderr, "tierkv: %s: %s", verdict, what);
    for (size_t i = 0; i < json_array_size(names); i++) {
        fprintf(stderr, "%s%s", i > 0 ? ", " : ": ",
                cli_line_of(json_string_value(json_array_get(names, i))).text);
    }
    fputc('\n', stderr);
}

void extras_omit(const struct extras *extras, const char *what, json_t *names)
{
    char list[NAMES_BYTES_MAX] = "";
    const size_t n = json_array_size(names);
    size_t used = 0;
    for (size_t i = 0; i < n && used < sizeof(list); i++) {
        used += (size_t)snprintf(list + used, sizeof(list) - used, "%s%s", i > 0 ? ", " : "",
                                 json_string_value(json_array_get(names, i)));
    }
    const bool is_last = extras->stage == EXTRAS_LAST;
    if (n > 0 && (extras->stage == EXTRAS_EARLY || (is_last && used >= sizeof(list)))) {
        names_tell("note: not copied", what, names);
        snprintf(list, sizeof(list), "%zu, listed above", n);
    }
    if (n > 0 && is_last) {
        summary_omit("%s (%s)", what, list);
    }
    json_decref(names);
}

void extras_refuse(struct extras *extras, const char *what, json_t *names)
{
    if (cli_copy_options.skip || json_array_size(names) == 0) {
        extras_omit(extras, what, names);
        return;
    }
    names_tell("cannot be copied", what, names);
    extras->has_refused = true;
    json_decref(names);
}
