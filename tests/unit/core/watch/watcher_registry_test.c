/* Who is listed as a watcher, and for how long. */
#include "core/watch/watcher_registry.h"

#include "lib/test.h"

#include <stdio.h>
#include <string.h>

#define KEYS(from, to)                                                                             \
    (struct range_keys)                                                                            \
    {                                                                                              \
        (const void *)(from), (const void *)(to), strlen(from), strlen(to)                         \
    }

struct tally {
    size_t n, client_len;
    uint64_t revisions;
};

static void count(void *context, const struct watcher_description *description, uint64_t revision)
{
    struct tally *tally = context;
    tally->n++;
    tally->revisions += revision;
    tally->client_len = strlen(description->client);
}

static struct tally tally_of(struct watcher_registry *registry, const char *from, const char *to)
{
    struct tally tally = {0};
    watcher_registry_visit(registry, &KEYS(from, to), count, &tally);
    return tally;
}

static struct seat *poll_begin(struct watcher_registry *registry, const char *client,
                               uint64_t revision)
{
    const struct watcher_description description = {
        .client = client, .user = "", .polls = true, .keys = KEYS("b", "d")};
    return watcher_registry_enter(registry, &description, revision);
}

TEST(a_poll_stays_for_a_minute_and_counts_once)
{
    struct watcher_registry *registry = watcher_registry_new();
    struct seat *gone = poll_begin(registry, "twin", 1), *other = poll_begin(registry, "twin", 10);
    watcher_registry_leave(registry, gone, 1);
    watcher_registry_leave(registry, other, 2);
    watcher_registry_leave(registry, poll_begin(registry, "twin", 20), 3);
    watcher_registry_sweep(registry, WATCHER_REGISTRY_VACANT_MS);
    assert_int_equal(tally_of(registry, "", "").revisions, 21);
    watcher_registry_sweep(registry, WATCHER_REGISTRY_VACANT_MS + 1);
    assert_int_equal(tally_of(registry, "c", "e").revisions, 20);
    assert_int_equal(tally_of(registry, "a", "b").n + tally_of(registry, "d", "").n, 0);
    watcher_registry_free(registry);
}

TEST(ended_polls_and_their_names_are_bounded)
{
    enum { MOST = WATCHER_REGISTRY_VACANT_BYTES_MAX / WATCHER_REGISTRY_CLIENT_BYTES_MAX };
    struct watcher_registry *registry = watcher_registry_new();
    for (int i = 0; i < 2 * MOST; i++) {
        char client[80];
        snprintf(client, sizeof(client), "%063d\xc3\xa9", i);
        watcher_registry_leave(registry, poll_begin(registry, client, 1), 1);
    }
    assert_in_range(tally_of(registry, "", "").n, MOST / 4, MOST);
    assert_int_equal(tally_of(registry, "", "").client_len, 63);
    watcher_registry_free(registry);
}

static struct seat *delivery_begin(struct watcher_registry *registry, const char *host,
                                   uint64_t run, uint64_t revision)
{
    struct watcher_delivery_report report = {.command = "sync", .run = run};
    snprintf(report.host, sizeof(report.host), "%s", host);
    const struct watcher_description description = {
        .client = "", .user = "", .polls = true, .keys = KEYS("b", "d"), .delivery = &report};
    return watcher_registry_enter(registry, &description, revision);
}

TEST(a_delivery_replaces_only_its_own_report)
{
    struct watcher_registry *registry = watcher_registry_new();
    watcher_registry_leave(registry, delivery_begin(registry, "other", 1, 1), 1);
    struct seat *abandoned = delivery_begin(registry, "web", 2, 10);
    struct seat *twin = delivery_begin(registry, "web", 3, 100);
    watcher_registry_leave(registry, twin, 1);
    watcher_registry_leave(registry, delivery_begin(registry, "web", 2, 20), 1);
    assert_int_equal(tally_of(registry, "", "").revisions, 121);
    watcher_registry_leave(registry, abandoned, 1);
    watcher_registry_leave(registry, delivery_begin(registry, "web", 3, 200), 1);
    assert_int_equal(tally_of(registry, "", "").revisions, 221);
    /* After a restart */
    watcher_registry_leave(registry, delivery_begin(registry, "other", 4, 2), 1);
    assert_int_equal(tally_of(registry, "", "").revisions, 222);
    watcher_registry_free(registry);
}

static size_t gone_after(struct watcher_registry *registry, uint64_t now_ms)
{
    struct tally tally = {0};
    watcher_registry_sweep(registry, now_ms);
    watcher_registry_visit_left(registry, &KEYS("", ""), count, &tally);
    return tally.n;
}

TEST(a_host_that_is_lost_with_a_candidate_is_kept_for_a_day_or_until_it_returns)
{
    enum { DAY_MS = 24 * 3600 * 1000 };
    struct watcher_registry *registry = watcher_registry_new();
    struct watcher_delivery_report report = {.command = "sync", .run = 1, .candidate = "1f"};
    const struct watcher_description description = {
        .client = "", .user = "", .polls = true, .keys = KEYS("b", "d"), .delivery = &report};
    for (report.host[0] = 'a'; report.host[0] <= 'b'; report.host[0]++) {
        watcher_registry_leave(registry, watcher_registry_enter(registry, &description, 1), 1);
    }
    watcher_registry_leave(registry, delivery_begin(registry, "on the base", 1, 1), 1);
    assert_int_equal(gone_after(registry, WATCHER_REGISTRY_VACANT_MS), 0);
    assert_int_equal(gone_after(registry, WATCHER_REGISTRY_VACANT_MS + 1), 2);
    assert_int_equal(tally_of(registry, "", "").n, 0);
    watcher_registry_leave(registry, delivery_begin(registry, "a", 2, 1), DAY_MS);
    assert_int_equal(gone_after(registry, DAY_MS), 1);
    assert_int_equal(gone_after(registry, DAY_MS + 1), 0);
    watcher_registry_free(registry);
}

TEST(a_dismissed_process_is_not_listed)
{
    struct watcher_registry *registry = watcher_registry_new();
    struct seat *open = delivery_begin(registry, "web", 1, 1),
                *twin = delivery_begin(registry, "web", 2, 10);
    watcher_registry_leave(registry, twin, 1);
    watcher_registry_dismiss(registry, "stranger",
                             &(struct watcher_delivery_report){.host = "web", .run = 2});
    watcher_registry_dismiss(registry, "",
                             &(struct watcher_delivery_report){.host = "web", .run = 1});
    watcher_registry_leave(registry, open, 1);
    watcher_registry_leave(registry, delivery_begin(registry, "web", 1, 100),
                           1); /* It comes late */
    assert_int_equal(tally_of(registry, "", "").revisions, 10);
    watcher_registry_dismiss(registry, "",
                             &(struct watcher_delivery_report){.host = "web", .run = 2});
    assert_int_equal(tally_of(registry, "", "").n, 0);
    watcher_registry_free(registry);
}

TEST(a_last_report_outlives_its_dismissal_and_a_restart)
{
    struct watcher_registry *registry = watcher_registry_new();
    struct watcher_delivery_report report = {
        .command = "sync", .host = "web", .run = 1, .is_last = true};
    const struct watcher_description description = {
        .client = "", .user = "", .polls = true, .keys = KEYS("b", "d"), .delivery = &report};
    struct tally left = {0};
    watcher_registry_dismiss(registry, "", &report);
    watcher_registry_leave(registry, watcher_registry_enter(registry, &description, 1), 1);
    watcher_registry_dismiss(registry, "", &report);
    report = (struct watcher_delivery_report){.command = "sync", .host = "web", .run = 2};
    watcher_registry_leave(registry, watcher_registry_enter(registry, &description, 10), 1);
    watcher_registry_visit_left(registry, &KEYS("", ""), count, &left);
    assert_int_equal(left.revisions, 1);
    assert_int_equal(tally_of(registry, "", "").revisions, 10);
    watcher_registry_free(registry);
}
