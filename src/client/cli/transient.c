/* See transient.h. */
#include "client/cli/transient.h"

#include "base/progress.h"

#include <assert.h>

#define NAMED_MAX   100
#define KEY_COLUMNS 200

const char *transient_kind(const struct tierkv_row *row)
{
    return row == NULL            ? NULL
           : row->holder != 0     ? "a lock"
           : row->lease != 0      ? "a lease"
           : row->expires_ms != 0 ? "a TTL"
                                  : NULL;
}

uint64_t transient_left_ms(const struct tierkv_row *row)
{
    const uint64_t now_ms = cli_now_ms(CLOCK_REALTIME);
    return row->expires_ms > now_ms ? row->expires_ms - now_ms : 0;
}

static bool is_owned(const struct tierkv_row *row)
{
    return row != NULL && (row->lease != 0 || row->holder != 0);
}

/* `n` counts the keys that were named in this way. */
static void key_name(size_t *n, const char *before, const struct tierkv_row *row, const char *verb)
{
    if (++*n <= NAMED_MAX) {
        progress_clear();
        fprintf(stderr, "tierkv: %s", before);
        cli_write_line(stderr, row->key, row->key_len, KEY_COLUMNS);
        fprintf(stderr, " %s %s\n", verb, transient_kind(row));
    }
}

void transients_leave(struct transients *transients, const struct tierkv_row *stored)
{
    key_name(&transients->n_left_out, "left out: ", stored, "has");
}

bool transients_plan(struct transients *transients, const struct tierkv_row *wanted,
                     const struct tierkv_row *stored, struct tierkv_operation *ret_operation)
{
    assert(wanted != NULL || stored != NULL);
    const bool is_transient = transient_kind(stored) != NULL;
    if (is_transient && (wanted == NULL || is_owned(stored))) {
        transients_leave(transients, stored);
        return false;
    }
    if (wanted == NULL) {
        *ret_operation = (struct tierkv_operation){
            .change = TIERKV_CHANGE_DELETE, .key = stored->key, .key_len = stored->key_len};
        return true;
    }
    const uint64_t left_ms = transient_left_ms(wanted);
    if (is_owned(wanted) || (wanted->expires_ms != 0 && left_ms == 0)) {
        key_name(&transients->n_left_out, "left out: ", wanted, "had");
        return false;
    }
    if (is_transient) {
        key_name(&transients->n_kept, "note: ", stored, "keeps");
    }
    *ret_operation = (struct tierkv_operation){.key = wanted->key,
                                               .key_len = wanted->key_len,
                                               .value = wanted->value,
                                               .value_len = wanted->value_len,
                                               .flags = wanted->flags,
                                               .ttl_ms = stored != NULL ? 0 : left_ms};
    return true;
}

void transients_report(const struct transients *transients)
{
    const size_t n = transients->n_left_out;
    if (n > 0) {
        fprintf(stderr,
                "tierkv: left out %zu key%s with a lease, a lock or a TTL. To change such a key, "
                "name it in put or del\n",
                n, n == 1 ? "" : "s");
    }
}
