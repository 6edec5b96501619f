/* Uses what the headers in include/tierkv gained with release 0.2.0, as a program of that time did:
 * `client HTTP-ADDRESS RAFT-ADDRESS FOLDER`, the addresses of a cluster's only node, n0. */
#include <tierkv/client.h>
#include <tierkv/version.h>

#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CHECK(condition)                                                                           \
    do {                                                                                           \
        if (!(condition)) {                                                                        \
            fprintf(stderr, "client.c:%d: not so: %s\n", __LINE__, #condition);                    \
            exit(1);                                                                               \
        }                                                                                          \
    } while (0)

#if TIERKV_VERSION_NUMBER < 200
#error "needs 0.2.0"
#endif

static void check_version(void)
{
    char text[32];

    snprintf(text, sizeof(text), "%d.%d.%d", TIERKV_VERSION_MAJOR, TIERKV_VERSION_MINOR,
             TIERKV_VERSION_PATCH);
    CHECK(strcmp(text, TIERKV_VERSION) == 0 && strcmp(text, tierkv_version()) == 0);
    CHECK(TIERKV_GONE == -11 && TIERKV_CHANGED == -12 && TIERKV_LOCKED == -13 && TIERKV_TLS == -14);
}

/* Returns the revision of the first version of "a/1". */
static uint64_t check_history(struct tierkv_client *client)
{
    struct tierkv_versions *found = NULL;
    struct tierkv_row *row = NULL;
    uint64_t first = 0, second = 0, third = 0;

    CHECK(tierkv_put(client, "a/1", 3, "one", 3, &first) == 0);
    CHECK(tierkv_delete(client, "a/1", 3, &second) == 0);
    CHECK(tierkv_history(client, "a/1", 3, TIERKV_LEVEL_CONSISTENT, 0, 1, &found) == 0);
    CHECK(found->n == 1 && found->versions[0].deleted == 1 && found->oldest <= first);
    const uint64_t before = found->next;
    tierkv_versions_free(found);
    CHECK(tierkv_history(client, "a/1", 3, TIERKV_LEVEL_DEFAULT, before, 0, &found) == 0);
    const struct tierkv_key_version *old = &found->versions[0];
    CHECK(old->revision == first && old->time_ms > 0 && old->flags == 0 && old->expires_ms == 0);
    CHECK(old->value_len == 3 && strcmp(old->value, "one") == 0);
    CHECK(old->user == NULL && (old->from == NULL || old->from[0] != '\0'));
    CHECK(found->next == 0 && found->json[0] == '{');
    tierkv_versions_free(found);
    CHECK(tierkv_get_row(client, "a/1", 3, TIERKV_LEVEL_DEFAULT, first, &row) == 0);
    CHECK(row->key_len == 3 && strcmp(row->key, "a/1") == 0 && row->value_len == 3);
    CHECK(row->revision == first && row->created == first && row->version == 1);
    tierkv_row_free(row);
    CHECK(tierkv_rollback(client, "a/1", 3, first, &third) == 0 && third > second);
    return first;
}

static void check_transactions(struct tierkv_client *client, uint64_t lease)
{
    const enum tierkv_field by_value = TIERKV_FIELD_VALUE;
    const enum tierkv_change put = TIERKV_CHANGE_PUT;
    const struct tierkv_condition conditions[] = {
        {.key = "a/2", .key_len = 3, .field = TIERKV_FIELD_REVISION, .number = 0},
        {.key = "a/1", .key_len = 3, .field = TIERKV_FIELD_CREATED, .differs = 1, .number = 0},
        {.key = "a/1", .key_len = 3, .field = TIERKV_FIELD_VERSION, .number = 1},
        {.key = "a/1", .key_len = 3, .field = TIERKV_FIELD_LEASE, .differs = 1, .number = lease},
        {.key = "a/1", .key_len = 3, .field = by_value, .value = "one", .value_len = 3}};
    const struct tierkv_operation operations[] = {
        {.change = put,
         .key = "a/2",
         .key_len = 3,
         .value = "two",
         .value_len = 3,
         .flags = 7,
         .lease = lease},
        {.change = put, .key = "a/b/3", .key_len = 5, .value = "", .ttl_ms = 600000},
        {.change = TIERKV_CHANGE_DELETE, .key = "c", .key_len = 1},
        {.change = TIERKV_CHANGE_DELETE_PREFIX, .key = "d", .key_len = 1}};
    uint64_t revision = 0;
    char *json = NULL;

    CHECK(tierkv_txn(client, conditions, 5, operations, 4, &revision) == 0 && revision > 0);
    CHECK(tierkv_txn(client, conditions, 5, operations, 4, NULL) == TIERKV_CHANGED);
    CHECK(tierkv_txn_json(client, "{\"then\":[{\"get\":\"a/2\"}]}", &json) == 0);
    CHECK(strstr(json, "\"two\"") != NULL);
    free(json);
}

static void check_lists(struct tierkv_client *client, uint64_t lease)
{
    struct tierkv_list_options options = {.prefix = "a/",
                                          .prefix_len = 2,
                                          .level = TIERKV_LEVEL_DEFAULT,
                                          .limit = 1,
                                          .keys_only = 1,
                                          .delimiter = "/",
                                          .revision = 0};
    struct tierkv_rows *page = NULL, *rest = NULL;

    CHECK(tierkv_list(client, &options, &page) == 0);
    CHECK(page->n == 1 && page->rows[0].value == NULL && page->next != NULL && page->json != NULL);
    options.next = page->next;
    options.limit = 10;
    CHECK(tierkv_list(client, &options, &rest) == 0);
    CHECK(rest->revision == page->revision && rest->n == 1 && rest->next == NULL);
    CHECK(rest->rows[0].lease == lease && rest->rows[0].flags == 7 &&
          rest->rows[0].expires_ms == 0);
    CHECK(rest->n_prefixes == 1 && strcmp(rest->prefixes[0], "a/b/") == 0);
    tierkv_rows_free(page);
    tierkv_rows_free(rest);
}

static void check_locks(struct tierkv_client *client)
{
    const struct tierkv_lock_options options = {
        .ttl_ms = 600000, .wait_ms = 0, .value = "me", .value_len = 2};
    struct tierkv_holding mine, other;
    struct tierkv_row *row = NULL;

    CHECK(tierkv_lock(client, "job", 3, &options, &mine) == 0);
    CHECK(tierkv_lock(client, "job", 3, &options, &other) == TIERKV_LOCKED);
    CHECK(tierkv_get_row(client, "job", 3, TIERKV_LEVEL_DEFAULT, 0, &row) == 0);
    CHECK(row->holder == mine.lease && row->token == mine.token);
    tierkv_row_free(row);
    const struct tierkv_condition held = {
        .key = "job", .key_len = 3, .field = TIERKV_FIELD_TOKEN, .number = mine.token};
    const struct tierkv_operation work = {.change = TIERKV_CHANGE_DELETE, .key = "c", .key_len = 1};
    CHECK(tierkv_txn(client, &held, 1, &work, 1, NULL) == 0);
    CHECK(tierkv_unlock(client, "job", 3, &mine) == 0);
}

static int stop_at_a_change(void *context, const struct tierkv_row *rows, size_t n,
                            uint64_t revision)
{
    (void)context;
    CHECK(n == 0 || (rows[0].deleted == 1 && rows[0].revision <= revision));
    return n > 0 ? 7 : 0;
}

static void ended(void *context, int result, const char *text)
{
    CHECK(result == 7 && text != NULL && sem_post(context) == 0);
}

static void check_watches(struct tierkv_client *client, const struct tierkv_client_options *to,
                          const struct tierkv_security *security, uint64_t revision)
{
    const struct tierkv_watch_options options = {
        .key = "a/", .key_len = 2, .is_prefix = 1, .after = revision, .quiet_ms = 0};
    const tierkv_changed changed = stop_at_a_change;
    struct tierkv_watcher *watchers[2];
    sem_t ends;

    CHECK(sem_init(&ends, 0, 0) == 0);
    CHECK(tierkv_watch(client, &options, changed, NULL) == 7);
    CHECK(tierkv_watch_start(to, &options, changed, ended, &ends, &watchers[0]) == 0);
    CHECK(tierkv_watch_start_secure(to, security, &options, changed, ended, &ends, &watchers[1]) ==
          0);
    CHECK(sem_wait(&ends) == 0);
    CHECK(sem_wait(&ends) == 0);
    tierkv_watch_stop(watchers[0]);
    tierkv_watch_stop(watchers[1]);
}

static int count_bytes(void *context, const void *bytes, size_t n)
{
    (void)bytes;
    *(size_t *)context += n;
    return 0;
}

static void check_cluster(struct tierkv_client *client, const char *http, const char *raft)
{
    size_t bytes = 0;
    const struct tierkv_backup_options backup = {
        .level = TIERKV_LEVEL_DEFAULT, .id = 0, .part = 0, .sink = count_bytes, .context = &bytes};
    const struct tierkv_node itself = {.name = "n0", .http_address = http, .raft_address = raft};

    CHECK(tierkv_backup(client, &backup) == 0 && bytes > 0);
    CHECK(tierkv_observe(client, &itself) == 0);
    CHECK(strstr(tierkv_client_change(client), "n0") != NULL);
    CHECK(tierkv_member_promote(client, "nobody") == TIERKV_NOT_FOUND);
    CHECK(tierkv_member_demote(client, "n0", 0) == TIERKV_REFUSED);
}

int main(int argc, char **argv)
{
    struct tierkv_security security = {.size = sizeof(security),
                                       .authority = NULL,
                                       .certificate = NULL,
                                       .key = NULL,
                                       .token = NULL,
                                       .user = NULL,
                                       .password = "lacks its user"};
    struct tierkv_client *client = NULL;
    uint64_t lease = 0;
    char *json = NULL;

    CHECK(argc == 4);
    const struct tierkv_client_options options = {.endpoints = argv[1], .timeout_ms = 30000};
    check_version();
    CHECK(tierkv_client_open_secure(&options, &security, &client) == TIERKV_INVALID);
    security.password = NULL;
    CHECK(tierkv_client_open_secure(&options, &security, &client) == 0);
    const uint64_t first = check_history(client);
    CHECK(tierkv_lease_grant(client, 600000, &lease) == 0);
    check_transactions(client, lease);
    check_lists(client, lease);
    CHECK(tierkv_lease_renew(client, lease) == 0);
    CHECK(tierkv_lease_get(client, lease, &json) == 0 && strstr(json, "a/2") != NULL);
    free(json);
    CHECK(tierkv_lease_end(client, lease) == 0);
    CHECK(tierkv_lease_renew(client, lease) == TIERKV_NOT_FOUND);
    check_locks(client);
    check_watches(client, &options, &security, first);
    check_cluster(client, argv[1], argv[2]);
    tierkv_client_close(client);
    return 0;
}
