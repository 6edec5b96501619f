/* The cluster refuses a put for a rule, a missing right or a size. If it has no rules, and the user
 * may write all of the dump's keys, only sizes remain. Then one dry run decides: of a key and a
 * value as long as the dump's longest, in a request as large as any step can be.
 */
#include "client/cli/files/worst_case.h"

#include "base/key.h"
#include "base/number.h"
#include "client/cli/own_rights.h"
#include "client/cli/rules/rulebook.h"
#include "client/library/call.h"
#include "document/json/text.h"
#include "document/json/writer.h"

#include <stdlib.h>

/* More than the names and numbers of one put and its condition take. */
#define FRAME_BYTES 160

static void run_add(struct text *text, char byte, size_t n)
{
    char *bytes = text_room(text, n + 1);
    if (bytes != NULL) {
        memset(bytes, byte, n);
        text->n += n;
    }
}

static bool sizes_pass(struct cli *cli, const struct dump_keys *keys)
{
    const size_t step_bytes = (size_t)JSON_ESCAPE_BYTES * CHANGES_BYTES_MAX +
                              CHANGES_MAX * (FRAME_BYTES + JSON_ESCAPE_BYTES * keys->key_len_max);
    struct text key = {0}, value = {0}, body = {0};
    char *answer = NULL;
    text_add(&key, keys->least.bytes, keys->least.n);
    run_add(&key, 'x', keys->key_len_max - key.n);
    run_add(&value, 'x', keys->value_len_max);
    bool passes = !key.failed && !value.failed;
    if (passes) {
        json_object_begin(&body, NULL);
        json_array_begin(&body, "then");
        json_object_begin(&body, NULL);
        json_put_bytes(&body, "put", key.bytes, key.n);
        json_put_bytes(&body, "value", value.bytes, value.n);
        text_add_string(&body, "}]}");
        run_add(&body, ' ', step_bytes > body.n ? step_bytes - body.n : 0);
        const struct call call = {.method = "POST",
                                  .target = "/txn?dry_run",
                                  .body = body.bytes,
                                  .body_len = body.n,
                                  .content_type = "application/json"};
        passes = !body.failed && call_text(cli->client, &call, &answer) == 0;
    }
    free(answer);
    free(body.bytes);
    free(value.bytes);
    free(key.bytes);
    return passes;
}

bool worst_case_passes(struct cli *cli, const struct input *input)
{
    const struct dump_keys *keys = &input->dump.keys;
    const struct text *least = &keys->least, *greatest = &keys->greatest;
    /* A TTL has limits of its own, and a larger value is not sent in a transaction. */
    if (keys->has_special || keys->value_len_max > CHANGES_BYTES_MAX ||
        keys->key_len_max > TIERKV_LONG_KEY_BYTES_MAX) {
        return false;
    }
    const json_t *rules = rulebook_read(cli);
    const size_t shared =
        key_shared(least->bytes, greatest->bytes, number_min(least->n, greatest->n));
    return rules != NULL && json_array_size(rules) == 0 &&
           own_rights_cover(cli, least->bytes, shared) && sizes_pass(cli, keys);
}
