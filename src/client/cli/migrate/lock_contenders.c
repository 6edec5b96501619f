/* Collects the keys of etcd's elections and locks during an import or export, and warns that their
 * clients need a restart. Such a key ends with a slash and its own lease id in hexadecimal. */
#include "client/cli/migrate/lock_contenders.h"

#include <inttypes.h>
#include <string.h>

#define KEYS_MAX 4096

void lock_contenders_note(struct lock_contenders *contenders, const struct tierkv_row *there,
                          const struct tierkv_row *here)
{
    char end[24];
    const size_t n = (size_t)snprintf(end, sizeof(end), "/%" PRIx64, there->lease);
    (void)json_object_deln(contenders->keys, there->key, there->key_len);
    if (there->deleted || there->lease == 0 || there->key_len < n ||
        memcmp(there->key + there->key_len - n, end, n) != 0 ||
        (here != NULL && here->created == there->created)) {
        return;
    }
    if (contenders->keys == NULL) {
        contenders->keys = json_object();
    }
    if (json_object_size(contenders->keys) == KEYS_MAX ||
        json_object_setn_new_nocheck(contenders->keys, there->key, there->key_len,
                                     json_integer((json_int_t)(there->key_len - n))) != 0) {
        contenders->has_more = true;
    }
}

void lock_contenders_tell(const struct lock_contenders *contenders, const char *target_name)
{
    json_t *keys = contenders->keys, *named = json_object();
    if (json_object_size(keys) > 0 || contenders->has_more) {
        fprintf(stderr,
                "tierkv: warning: restart the leaders and candidates of these elections, and the "
                "holders of these locks. "
                "Their keys get another create_revision in %s, so a leader can neither resign nor "
                "proclaim:\n",
                target_name);
    }
    for (void *at = json_object_iter(keys); at != NULL; at = json_object_iter_next(keys, at)) {
        const char *name = json_object_iter_key(at);
        const size_t n = (size_t)json_integer_value(json_object_iter_value(at));
        if (json_object_getn(named, name, n) == NULL) {
            (void)json_object_setn_new_nocheck(named, name, n, json_true());
            fprintf(stderr, "tierkv:   %s\n", cli_line(name, n, 200).text);
        }
    }
    if (contenders->has_more) {
        fputs("tierkv:   and others\n", stderr);
    }
    json_decref(named);
}

void lock_contenders_clear(struct lock_contenders *contenders)
{
    json_decref(contenders->keys);
    *contenders = (struct lock_contenders){0};
}
