/* Finds out whether a key in the target was written by an import of the current source. Each import
 * names its source as the author of its writes, and the cluster's history keeps that name.
 *
 * The *census* runs before --follow writes anything. It counts the *strangers*: keys in the target
 * that are not known to be copies.
 */
#include "client/cli/migrate/origin.h"

#include "base/number.h"
#include "base/progress.h"
#include "client/library/call.h"
#include "client/library/row.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define HEADER    "tierkv-by: "
#define AUTHOR    "import "
#define NAMED_MAX 20

void origin_sign(const struct target *target)
{
    struct tierkv_client *client = target->cli->client;
    snprintf(client->by, sizeof(client->by), HEADER AUTHOR "%s %016" PRIx64,
             target->source->type->name, target->source->id);
}

static enum target_origin origin_read(const struct target *target, const json_t *history,
                                      uint64_t revision)
{
    const json_t *version = json_array_get(json_object_get(history, "versions"), 0);
    const char *own = target->cli->client->by + strlen(HEADER), *author = row_text(version, "by");
    if (row_number(version, "revision") != revision) {
        return TARGET_ORIGIN_UNKNOWN;
    }
    if (strcmp(author, own) == 0) {
        return TARGET_ORIGIN_OWN;
    }
    if (strncmp(author, AUTHOR, strlen(AUTHOR)) != 0) {
        return TARGET_ORIGIN_UNKNOWN;
    }
    const bool is_same_type = strncmp(author, own, (size_t)(strrchr(own, ' ') - own)) == 0;
    return is_same_type && target->source->type->is_known_by_address ? TARGET_ORIGIN_UNKNOWN
                                                                     : TARGET_ORIGIN_OTHER;
}

/* Reads the history of the row's key from the cluster. *ret_history stays NULL if the cluster has
 * no such history, or refuses to show it. Returns an exit code. */
static int history_read(struct target *target, const struct tierkv_row *row, const char *query,
                        json_t **ret_history)
{
    struct tierkv_client *client = target->cli->client;
    char *path = NULL;
    int status = call_target(client, "/history/", row->key, row->key_len, query, &path);
    if (status != 0) {
        /* TIERKV_INVALID means that the key is too long for the cluster, so it has no history. */
        if (status == TIERKV_INVALID) {
            return CLI_OK;
        }
        return cli_report(target->cli, status);
    }
    do {
        status = call_write(client, &(struct call){.method = "GET", .target = path}, ret_history);
    } while (retry_helps(status) && retry_wait(&target->retry, tierkv_client_error_text(client)));
    free(path);
    if (status != 0 && status != TIERKV_NOT_FOUND && status != TIERKV_GONE &&
        status != TIERKV_REFUSED) {
        return cli_report(target->cli, status);
    }
    retry_reset(&target->retry);
    return CLI_OK;
}

int origin_find(struct target *target, const struct tierkv_row *row, enum target_origin *ret_origin)
{
    if (target_has_written(target, row->revision)) {
        *ret_origin = TARGET_ORIGIN_OWN;
        return CLI_OK;
    }
    char query[80];
    json_t *history = NULL;
    snprintf(query, sizeof(query), "?limit=1&values=false&before=%" PRIu64, row->revision + 1);
    const int code = history_read(target, row, query, &history);
    *ret_origin = origin_read(target, history, row->revision);
    json_decref(history);
    return code;
}

int origin_in_history(struct target *target, const struct tierkv_row *row, uint64_t after,
                      bool *ret_is)
{
    json_t *history = NULL;
    const int code = history_read(target, row, "?limit=1000", &history);
    const json_t *versions = json_object_get(history, "versions");
    *ret_is = false;
    for (size_t i = 0; i < json_array_size(versions) && !*ret_is; i++) {
        char *value = NULL;
        size_t n = 0;
        *ret_is = row_number(json_array_get(versions, i), "revision") > after &&
                  row_bytes_read(json_array_get(versions, i), "value", &value, &n) == 0 &&
                  value != NULL && n == row->value_len && memcmp(value, row->value, n) == 0;
        free(value);
    }
    json_decref(history);
    return code;
}

/* ---- The census of keys that are not known to be copies ---- */

static int stranger_count(struct origin_strangers *strangers, struct target *target,
                          const struct tierkv_row *row, bool *ret_is)
{
    enum target_origin origin = TARGET_ORIGIN_UNKNOWN;
    const int code = target->type->origin_find(target, row, &origin);
    *ret_is = code == CLI_OK && origin != TARGET_ORIGIN_OWN;
    if (*ret_is && strangers->n++ == 0) {
        strangers->first_len = number_min(row->key_len, sizeof(strangers->first));
        memcpy(strangers->first, row->key, strangers->first_len);
    }
    return code;
}

int origin_census_count(struct origin_census *census, struct target *target,
                        const struct tierkv_row *there, const struct tierkv_row *here)
{
    bool is_stranger = false;
    int code = CLI_OK;
    census->n_common += there != NULL;
    if (there == NULL) {
        code = stranger_count(&census->extra, target, here, &is_stranger);
        progress_clear();
        if (is_stranger) {
            code = target_leave(target, here, ORIGIN_STAYS);
        }
    } else if (census->different.n == 0 && !cli_copy_options.overwrite &&
               (there->value_len != here->value_len ||
                memcmp(there->value, here->value, here->value_len) != 0)) {
        code = stranger_count(&census->different, target, here, &is_stranger);
    }
    if (code != CLI_OK || census->extra.n < NAMED_MAX) {
        return code;
    }
    return origin_census_judge(census, target);
}

int origin_census_judge(const struct origin_census *census, const struct target *target)
{
    const bool exports = cli_copy_options.to_etcd != NULL;
    if (census->extra.n == 0 || (census->different.n == 0 && !exports)) {
        return CLI_OK;
    }
    fprintf(stderr, "tierkv: %s has keys that are not known to come from this %s, such as %s",
            target->type->name, target->source->type->name,
            cli_line(census->extra.first, census->extra.first_len, ORIGIN_CENSUS_NAME_BYTES).text);
    if (census->different.n > 0) {
        fprintf(
            stderr, ", and --follow would replace the value of %s",
            cli_line(census->different.first, census->different.first_len, ORIGIN_CENSUS_NAME_BYTES)
                .text);
    }
    fprintf(stderr,
            "\ntierkv: nothing was written. Name the source's keys with --prefix, or add --delete "
            "to delete all others%s\n",
            exports ? "" : ", or --overwrite to keep them");
    return CLI_REFUSED;
}
