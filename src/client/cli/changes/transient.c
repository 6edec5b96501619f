/* Decides how an import treats transient keys, which have a lease, a lock or a TTL.
 * `wanted` is the key in the source (a file), and `stored` is the key in the
 * cluster. transient.h states the policy. */
#include "client/cli/changes/transient.h"

#include "client/cli/options.h"
#include "client/library/call.h"

#include <assert.h>

#define NAMED_MAX   100
#define KEY_COLUMNS 200

const char *transient_kind(const struct tierkv_row *row)
{
    if (row == NULL) {
        return NULL;
    }
    if (row->holder != 0) {
        return "a lock";
    }
    if (row->lease != 0) {
        return "a lease";
    }
    return row->expires_ms != 0 ? "a TTL" : NULL;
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

bool transient_loses_ttl(const struct cli *cli, const struct tierkv_row *wanted,
                         const struct tierkv_row *stored)
{
    return !cli->keep_ttl && stored->expires_ms != 0 && !is_owned(stored) &&
           transient_kind(wanted) == NULL;
}

void transient_name(size_t *n, const char *before, const struct tierkv_row *row, const char *after)
{
    if (++*n <= NAMED_MAX) {
        fprintf(stderr, "tierkv: %s%s %s\n", before,
                cli_line(row->key, row->key_len, KEY_COLUMNS).text, after);
    }
}

/* Calls transient_name() for a message such as "left out: KEY has a lease". */
static void count_and_print_key(size_t *n, const char *before, const struct tierkv_row *row,
                                const char *verb)
{
    char after[64];
    snprintf(after, sizeof(after), "%s %s", verb, transient_kind(row));
    transient_name(n, before, row, after);
}

void transients_leave(struct transients *transients, const struct tierkv_row *stored)
{
    count_and_print_key(&transients->n_left_out, "left out: ", stored, "has");
}

/* Returns the ttl_ms for the put of `wanted`. With 0 the key keeps its lease and expiry, and with
 * CALL_PERMANENT it loses them. */
static uint64_t ttl_choose(const struct cli *cli, const struct tierkv_row *wanted,
                           const struct tierkv_row *stored)
{
    const uint64_t left_ms = transient_left_ms(wanted);
    if (cli->include_transient) {
        return left_ms != 0 ? left_ms : CALL_PERMANENT;
    }
    if (stored == NULL) {
        return left_ms;
    }
    if (cli->keep_ttl || stored->expires_ms == 0 || is_owned(stored)) {
        return 0;
    }
    return wanted->expires_ms == 0                   ? CALL_PERMANENT
           : wanted->expires_ms > stored->expires_ms ? left_ms
                                                     : 0;
}

/* Returns the put that writes `wanted`; it borrows the key and the value. */
static struct tierkv_operation put_make(const struct cli *cli, struct transients *transients,
                                        const struct tierkv_row *wanted,
                                        const struct tierkv_row *stored)
{
    const uint64_t ttl_ms = ttl_choose(cli, wanted, stored);
    if (transient_kind(stored) != NULL && ttl_ms == 0) {
        count_and_print_key(&transients->n_kept, "note: ", stored, "keeps");
    } else if (transient_kind(stored) != NULL && ttl_ms == CALL_PERMANENT && stored->holder == 0) {
        count_and_print_key(&transients->n_freed, "note: ", stored, "becomes permanent; it had");
    }
    return (struct tierkv_operation){.key = wanted->key,
                                     .key_len = wanted->key_len,
                                     .value = wanted->value,
                                     .value_len = wanted->value_len,
                                     .flags = wanted->flags,
                                     .ttl_ms = ttl_ms};
}

bool transients_operation(const struct cli *cli, struct transients *transients,
                          const struct tierkv_row *wanted, const struct tierkv_row *stored,
                          struct tierkv_operation *ret_operation)
{
    assert(wanted != NULL || stored != NULL);
    if (!cli->include_transient && transient_kind(stored) != NULL &&
        (wanted == NULL || is_owned(stored))) {
        transients_leave(transients, stored);
        return false;
    }
    if (wanted == NULL) {
        *ret_operation = (struct tierkv_operation){
            .change = TIERKV_CHANGE_DELETE, .key = stored->key, .key_len = stored->key_len};
        return true;
    }
    if ((is_owned(wanted) && !cli->include_transient) ||
        (wanted->expires_ms != 0 && transient_left_ms(wanted) == 0)) {
        count_and_print_key(&transients->n_left_out, "left out: ", wanted, "had");
        return false;
    }
    *ret_operation = put_make(cli, transients, wanted, stored);
    return true;
}

bool transients_block(const struct cli *cli, struct transients *transients,
                      const struct tierkv_row *wanted, const struct tierkv_row *stored,
                      bool shows_ttls, bool skips)
{
    if (cli->include_transient || wanted == NULL || stored == NULL ||
        transient_kind(wanted) != NULL) {
        return false;
    }
    if (!is_owned(stored) && (shows_ttls || !transient_loses_ttl(cli, wanted, stored))) {
        return false;
    }
    if (skips) {
        transients_leave(transients, stored);
    } else {
        count_and_print_key(&transients->n_blocking, "", stored, "has");
    }
    return true;
}

int transients_blocking_refuse(const struct transients *transients)
{
    const size_t n = transients->n_blocking;
    if (n == 0) {
        return CLI_OK;
    }
    return cli_fail(
        CLI_REFUSED,
        "nothing was written: the import would replace %zu key%s with a lease, a lock or a TTL. "
        "Add --skip to leave them out, or --include-transient to make them permanent. With "
        "--keep-ttl, a key with a TTL gets the new value and still expires",
        n, n == 1 ? "" : "s");
}

void transients_report(const struct transients *transients)
{
    const size_t n = transients->n_left_out;
    if (n > 0) {
        fprintf(stderr,
                "tierkv: left out %zu key%s with a lease, a lock or a TTL. To change such a key, "
                "name it in put or del, or add --include-transient\n",
                n, n == 1 ? "" : "s");
    }
}

int transients_options_check(const struct cli *cli)
{
    if (cli->keep_ttl && cli->include_transient) {
        return cli_usage_error("--keep-ttl and --include-transient contradict each other", "");
    }
    return CLI_OK;
}
