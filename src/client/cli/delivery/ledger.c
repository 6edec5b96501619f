/* Keeps the ledger of a delivery in step with its stamp file, and undoes a switch. */
#include "client/cli/delivery/ledger.h"

#include "client/cli/delivery/disk.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

static uint32_t prefixes_sum(const struct snapshot_prefixes *prefixes)
{
    uint32_t sum = 0;
    for (size_t i = 0; i < prefixes->n; i++) {
        sum = disk_hash(sum, prefixes->texts[i], strlen(prefixes->texts[i]));
    }
    return sum;
}

int ledger_load(struct ledger *ledger)
{
    const struct delivery_output *output = ledger->output;
    struct stamp stamp;
    ledger->stamp = stamp_open(output->path, &stamp);
    if (ledger->stamp < 0) {
        return cli_fail(CLI_FAILED, "cannot write in the folder of %s: %s", output->path,
                        errno == EWOULDBLOCK ? "another tierkv delivers there" : strerror(errno));
    }
    if (!output->has_state) {
        return CLI_OK;
    }
    ledger->position = stamp.position;
    ledger->owes_reload = stamp.owes_reload;
    ledger->blamed_sum = stamp.blamed_sum;
    if (stamp.prefixes_sum == prefixes_sum(ledger->output->prefixes)) {
        memcpy(ledger->empty_prefixes->n_keys, stamp.n_keys, sizeof(stamp.n_keys));
    }
    return CLI_OK;
}

int ledger_save(const struct ledger *ledger)
{
    struct stamp stamp = {.position = ledger->position,
                          .owes_reload = ledger->owes_reload,
                          .blamed_sum = ledger->blamed_sum,
                          .prefixes_sum = prefixes_sum(ledger->output->prefixes)};
    memcpy(stamp.n_keys, ledger->empty_prefixes->n_keys, sizeof(stamp.n_keys));
    if (ledger->stamp >= 0 && !stamp_write(ledger->stamp, &stamp)) {
        return cli_report_errno(ledger->output->path);
    }
    return CLI_OK;
}

void ledger_keep(struct ledger *ledger)
{
    ledger->output->keep(ledger->output);
    ledger->kept = ledger->position;
    snapshot_free(&ledger->kept_cache);
    (void)cache_load(ledger->cache, &ledger->kept_cache);
}

void ledger_put_back(struct ledger *ledger)
{
    cache_put_back(ledger->cache, &ledger->kept_cache);
    ledger->position = ledger->kept;
    (void)ledger_save(ledger);
}

void ledger_close(struct ledger *ledger)
{
    if (ledger->stamp >= 0) {
        close(ledger->stamp);
    }
    snapshot_free(&ledger->kept_cache);
}
