/* Transfers between accounts, as transactions of every API. Each list of the accounts has the same
 * sum, be it linearizable, stale, of the past or in a backup. */
#include "chaos/api_native.h"
#include "chaos/nodes.h"
#include "chaos/report.h"
#include "chaos/workloads.h"

#include <inttypes.h>

#define ACCOUNTS_N 5
#define BALANCE    1000 /* Of each, at first */

static const char *const keys[ACCOUNTS_N] = {
    ACCOUNTS_KEYS "0", ACCOUNTS_KEYS "1", ACCOUNTS_KEYS "2", ACCOUNTS_KEYS "3", ACCOUNTS_KEYS "4"};

void accounts_judge(const struct reading *reading, bool may_be_empty)
{
    uint64_t sum = 0;

    for (size_t i = 0; i < ENTRIES_MAX; i++) {
        sum += reading->entries[i].number;
    }
    if (reading->n == 0 ? !may_be_empty : reading->n != ACCOUNTS_N || sum != ACCOUNTS_N * BALANCE) {
        report_finding("the accounts have a wrong sum",
                       "%s by %s through n%zu at revision %" PRIu64 " and %.3f s: %" PRIu64
                       " in %zu accounts",
                       reading->witness.what, reading->witness.api, reading->witness.node,
                       reading->revision, report_seconds(clock_now_us()), sum, reading->n);
    }
    report_count(SECTION_JUDGED, "sums of the accounts", 1);
}

static void begin(struct client *client)
{
    struct change changes[ACCOUNTS_N];
    char balance[24];

    snprintf(balance, sizeof(balance), "%d", BALANCE);
    for (size_t i = 0; i < ACCOUNTS_N; i++) {
        changes[i] =
            (struct change){.key = keys[i], .value = balance, .condition = CONDITION_REVISION};
    }
    client->api = &api_native;
    NODES_UNTIL(store_write(client, changes, ACCOUNTS_N, NULL) <= OUTCOME_REFUSED,
                "the accounts are opened");
}

static void turn(struct client *client)
{
    const struct query query = {
        .key = ACCOUNTS_KEYS, .is_prefix = true, .is_stale = client_one_in(client, 3)};
    const size_t from = client_below(client, ACCOUNTS_N);
    const size_t to = (from + 1 + client_below(client, ACCOUNTS_N - 1)) % ACCOUNTS_N;
    struct reading reading;
    char balances[2][24];

    if (client->api == &api_native && !query.is_stale && client_one_in(client, 2)
            ? !api_native_get_all(client, keys, ACCOUNTS_N, &reading)
            : !store_read(client, &query, &reading)) {
        return;
    }
    accounts_judge(&reading, query.is_stale);
    if (reading.n != ACCOUNTS_N || reading.entries[from].number == 0) {
        return;
    }
    const uint64_t amount = 1 + client_below(client, reading.entries[from].number);
    snprintf(balances[0], sizeof(balances[0]), "%" PRIu64, reading.entries[from].number - amount);
    snprintf(balances[1], sizeof(balances[1]), "%" PRIu64, reading.entries[to].number + amount);
    const struct change changes[2] = {{.key = keys[from],
                                       .value = balances[0],
                                       .condition = CONDITION_REVISION,
                                       .revision = reading.entries[from].revision},
                                      {.key = keys[to],
                                       .value = balances[1],
                                       .condition = CONDITION_REVISION,
                                       .revision = reading.entries[to].revision}};
    store_choose(client);
    if (store_write(client, changes, 2, NULL) == OUTCOME_DONE) {
        report_count(SECTION_JUDGED, "transfers", 1);
    }
}

const struct workload workload_accounts = {
    .n_clients = 3, .pause_ms = 400, .turn = turn, .begin = begin};
