/* Watches that resume at another node and by another API each time. Now and then one goes back, also
 * to before the history, or begins anew. The chronicle judges what they tell. */
#include "chaos/nodes.h"
#include "chaos/report.h"
#include "chaos/workloads.h"

#define CLIENTS_N       5
#define DURATION_MS_MAX 2500 /* Below the client's timeout */

static struct watcher {
    char key[KEY_BYTES];
    bool is_prefix;
    uint64_t after;
} watchers[CLIENTS_N];

/* The first client keeps to all keys. */
static void begin_anew(struct client *client, struct watcher *watcher)
{
    static const char *const prefixes[] = {KEYS, KEYS "register/", ACCOUNTS_KEYS, KEYS "l",
                                           BALLAST_KEYS "1"};
    const size_t choice =
        client->number == 0 ? 0 : client_below(client, sizeof(prefixes) / sizeof(prefixes[0]));
    const uint64_t newest = chronicle_newest();

    snprintf(watcher->key, KEY_BYTES, "%s", prefixes[choice]);
    watcher->is_prefix = client->number == 0 || !client_one_in(client, 3);
    if (!watcher->is_prefix) {
        chronicle_some_key(&client->random, watcher->key);
    }
    const uint64_t back_max = client_one_in(client, 2) && newest > 200 ? 200 : newest;
    watcher->after =
        client_one_in(client, 3) ? WATCH_FROM_NOW : newest - client_below(client, back_max + 1);
}

static void turn(struct client *client)
{
    struct watcher *watcher = &watchers[client->number];

    if (watcher->key[0] == '\0' || (client->number > 0 && client_one_in(client, 3))) {
        begin_anew(client, watcher);
    }
    while (client->number == 0 && client->api->family == FAMILY_CONSUL) {
        store_choose(client); /* A blocking query leaves changes out */
    }
    struct watch watch = {.key = watcher->key,
                          .is_prefix = watcher->is_prefix,
                          .after = watcher->after,
                          .is_plain = client->number == 0,
                          .duration_ms = 1 + client_below(client, DURATION_MS_MAX)};
    client->api->watch(client, &watch);
    watcher->after = watch.is_compacted ? chronicle_newest() : watch.after;
    report_count(SECTION_JUDGED, watch.is_compacted ? "watches from before the history" : "watches",
                 1);
}

bool watch_hears(struct client *client, struct watch *watch)
{
    const uint64_t after = watch->after;

    watch->is_plain = true;
    client->api->watch(client, watch);
    watch->after = after;
    watch->duration_ms =
        2 * watch->duration_ms < DURATION_MS_MAX ? 2 * watch->duration_ms : DURATION_MS_MAX;
    return watch->n_events > 0 || watch->is_compacted;
}

const struct workload workload_watches = {.n_clients = CLIENTS_N, .pause_ms = 150, .turn = turn};

/* ---- Followers: they leave nothing out. If a node lacks the history, they ask another one ---- */

#define FOLLOWERS_N   3
#define FOLLOW_MS_MAX 500

static _Atomic uint64_t followed[FOLLOWERS_N]; /* Each has all changes up to this revision */

static uint64_t follow(struct client *client, uint64_t after, uint64_t ms_max)
{
    struct watch watch = {.key = KEYS,
                          .is_prefix = true,
                          .after = after,
                          .is_plain = true,
                          .duration_ms = 1 + client_below(client, ms_max)};

    api_native.watch(client, &watch);
    client_move(client);
    return watch.after;
}

static void followers_begin(struct client *client)
{
    for (size_t i = 0; i < FOLLOWERS_N; i++) {
        followed[i] = 1;
    }
}

static void follower_turn(struct client *client)
{
    followed[client->number] = follow(client, followed[client->number], FOLLOW_MS_MAX);
}

static void follow_to(struct client *client, uint64_t after, uint64_t upto)
{
    NODES_UNTIL((after = follow(client, after, FOLLOW_MS_MAX / 2)) >= upto,
                "a watch reaches the last write");
}

void followers_catch_up(struct client *client, uint64_t after)
{
    const uint64_t upto = store_acknowledged();

    follow_to(client, after, upto);
    for (size_t i = 0; i < FOLLOWERS_N; i++) {
        NODES_UNTIL(followed[i] >= upto, "a follower reaches the last write");
    }
}

static void followers_end(struct client *client)
{
    for (size_t i = 0; i < FOLLOWERS_N; i++) {
        follow_to(client, followed[i], store_acknowledged());
    }
}

const struct workload workload_followers = {.n_clients = FOLLOWERS_N,
                                            .pause_ms = 150,
                                            .turn = follower_turn,
                                            .begin = followers_begin,
                                            .end = followers_end};
