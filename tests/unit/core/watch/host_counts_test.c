/* Which hosts a node counts, and as what. */
#include "core/watch/host_counts.h"

#include "lib/test.h"

#include <string.h>

#define POLL(prefix, ...)                                                                          \
    poll_begin(prefix, (struct watcher_delivery_report){.command = "sync", __VA_ARGS__})

static struct watcher_registry *registry;
static const uint64_t now_ms = 1;

static struct seat *poll_begin(const char *prefix, struct watcher_delivery_report report)
{
    const struct watcher_description description = {
        .client = "",
        .user = "",
        .polls = true,
        .keys = {(const void *)prefix, (const void *)"~", strlen(prefix), 1},
        .delivery = &report};
    return watcher_registry_enter(registry, &description, report.read);
}

static void assert_counts(size_t failing, size_t behind, size_t ok)
{
    size_t counts[HOST_COUNTS_STATES];
    assert_true(host_counts_take(registry, now_ms, counts));
    assert_int_equal(counts[HOST_COUNTS_FAILING], failing);
    assert_int_equal(counts[HOST_COUNTS_BEHIND], behind);
    assert_int_equal(counts[HOST_COUNTS_OK], ok);
}

TEST(a_host_counts_once_and_only_where_it_waits)
{
    registry = watcher_registry_new();
    struct seat *seats[] = {
        POLL("a/", .host = "quiet", .run = 1, .applied = 2, .read = 900),
        POLL("a/", .host = "mended", .run = 2, .applied = 5, .read = 5, .failed = 4,
             .failure = "x"),
        POLL("a/", .host = "sick", .run = 3, .applied = 5, .read = 5, .health = "failing"),
        POLL("a/", .host = "two", .run = 4, .serial = 1, .applied = 5, .read = 5),
        POLL("b/", .host = "two", .run = 4, .serial = 2, .applied = 5, .read = 6, .failed = 6),
        POLL(".rollout/a/", .host = "elsewhere", .run = 5, .applied = 5, .read = 5)};
    assert_counts(1, 1, 2);
    for (size_t i = 0; i < sizeof(seats) / sizeof(seats[0]); i++) {
        watcher_registry_leave(registry, seats[i], 1);
    }
    assert_counts(0, 0, 0);
    watcher_registry_free(registry);
}

TEST(a_host_that_crashes_again_and_again_fails_until_it_runs)
{
    registry = watcher_registry_new();
    for (uint64_t run = 1; run <= 3; run++) {
        watcher_registry_leave(registry, POLL("a/", .run = run, .failed = 4, .failure = "x"), 1);
        assert_counts(1, 0, 0);
    }
    struct seat *seat = POLL("a/", .run = 4, .applied = 5, .read = 5);
    assert_counts(0, 0, 1);
    watcher_registry_leave(registry, seat, 0);
    watcher_registry_free(registry);
}

TEST(a_host_stays_behind_while_it_tries_the_next_change)
{
    registry = watcher_registry_new();
    struct seat *seat = POLL("a/", .run = 1, .applied = 5, .read = 6, .failed = 6);
    watcher_seat_wake(seat);
    watcher_registry_leave(registry, seat, 1);
    assert_counts(0, 1, 0);
    watcher_registry_free(registry);
}

TEST(a_host_that_applies_a_change_counts_until_it_falls_silent)
{
    registry = watcher_registry_new();
    struct seat *seat = POLL("a/", .run = 1, .applied = 5, .read = 5);
    watcher_seat_wake(seat);
    watcher_registry_leave(registry, seat, now_ms);
    assert_counts(0, 0, 1);
    seat = POLL("b/", .run = 1, .applied = 5, .read = 5);
    watcher_registry_leave(registry, POLL("a/", .run = 1, .applied = 5, .read = 5, .busy_ms = 1),
                           now_ms);
    assert_counts(0, 1, 0);
    watcher_registry_leave(registry, seat, now_ms);
    size_t counts[HOST_COUNTS_STATES];
    assert_true(host_counts_take(registry, now_ms + HOST_COUNTS_SILENCE_MS, counts));
    assert_int_equal(counts[HOST_COUNTS_SILENT], 1);
    watcher_registry_free(registry);
}
