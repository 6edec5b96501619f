/* Implements tierkv_erase() and tierkv_erase_prefix(), which remove earlier versions of keys from
 * the history. */
#include "client/library/call.h"
#include "client/library/row.h"

#include <stdlib.h>
#include <string.h>

void tierkv_erasure_free(struct tierkv_erasure *erasure)
{
    if (erasure == NULL) {
        return;
    }
    for (size_t i = 0; i < erasure->n_lagging; i++) {
        free(erasure->lagging[i]);
    }
    free(erasure->lagging);
    free(erasure);
}

/* Parses the response into `erasure`. Returns 0 or a TIERKV_ code. The caller frees `erasure` even
 * after a failure. */
static int erasure_read(const json_t *root, struct tierkv_erasure *erasure)
{
    const json_t *lagging = json_object_get(root, "lagging");

    erasure->serial = row_number(root, "erasure");
    erasure->revision = row_number(root, "revision");
    erasure->lagging = calloc(json_array_size(lagging) + 1, sizeof(*erasure->lagging));
    if (erasure->lagging == NULL) {
        return TIERKV_NO_MEMORY;
    }
    for (; erasure->n_lagging < json_array_size(lagging); erasure->n_lagging++) {
        const char *name = json_string_value(json_array_get(lagging, erasure->n_lagging));
        if (name == NULL || (erasure->lagging[erasure->n_lagging] = strdup(name)) == NULL) {
            return name == NULL ? TIERKV_PROTOCOL : TIERKV_NO_MEMORY;
        }
    }
    return erasure->serial != 0 ? 0 : TIERKV_PROTOCOL;
}

/* Sends the DELETE request for `target`, and parses the response. Frees `target`. */
static int erase_run(struct tierkv_client *client, char *target,
                     struct tierkv_erasure **ret_erasure)
{
    json_t *root = NULL;

    int status = call_write_at(
        client, target, (struct call){.method = "DELETE", .write = true, .once = true}, &root);
    if (status != 0) {
        return status;
    }
    struct tierkv_erasure *erasure = calloc(1, sizeof(*erasure));
    if (erasure == NULL) {
        status = TIERKV_NO_MEMORY;
    } else {
        status = erasure_read(root, erasure);
    }
    json_decref(root);
    if (status == 0 && ret_erasure != NULL) {
        *ret_erasure = erasure;
        return 0;
    }
    tierkv_erasure_free(erasure);
    if (status != 0) {
        return call_fail(client, status, "the answer to the erasure cannot be read");
    }
    return 0;
}

int tierkv_erase(struct tierkv_client *client, const void *key, size_t key_len,
                 struct tierkv_erasure **ret_erasure)
{
    char *target = NULL;
    const int status = call_target(client, "/history/", key, key_len, "", &target);

    if (status != 0) {
        return status;
    }
    return erase_run(client, target, ret_erasure);
}

int tierkv_erase_prefix(struct tierkv_client *client, const void *prefix, size_t prefix_len,
                        struct tierkv_erasure **ret_erasure)
{
    const int status = call_key_check(client, prefix_len);
    if (status != 0) {
        return status;
    }
    char *target =
        endpoint_parameter_add(strdup("/history?all=false"), "prefix", prefix, prefix_len);

    return erase_run(client, target, ret_erasure);
}
