/* A cold disk that answers nothing slows only the requests that need it. */
#include "unit/front/cold_fixture.h"

#include <sys/socket.h>

#define CROWD 60

static struct fixture *start_with_cold_keys(void **state)
{
    struct fixture *f = *state;

    keys_write(f, "warm/", 100, 1);
    cold_keys_write(f, "cold/", 10 * CROWD);
    f->options.buffers_bytes_max = 16 << 20;
    (void)start(state);
    cold_disk_hold();
    return f;
}

/* Several rounds, so that the crowd has arrived before the last one. */
static void others_are_answered(struct fixture *f)
{
    for (int i = 0; i < 10; i++) {
        char path[64];
        snprintf(path, sizeof(path), "/key?prefix=warm/00%d", i);
        expect_status(f, "GET", path, NULL, 200);
        expect_status(f, "GET", "/key?prefix=cold/&values=false&level=consistent", NULL, 200);
        expect_status(f, "GET", "/key/warm/0001?raw&level=consistent", NULL, 200);
        expect_status(f, "PUT", "/key/new", "1", 200);
    }
}

/* Reads the answer, and closes the connection. */
static long status_read(int fd)
{
    char *answer = raw_read_until(fd, NULL);
    const long status = strtol(answer + strlen("HTTP/1.1 "), NULL, 10);

    free(answer);
    close(fd);
    return status;
}

COLD_TEST(lists_of_warm_folders_pass_those_of_cold_ones)
{
    struct fixture *f = start_with_cold_keys(test_state);
    int crowd[CROWD];

    for (int i = 0; i < CROWD; i++) {
        char path[64];
        snprintf(path, sizeof(path), "/key?prefix=cold/%03d", i);
        crowd[i] = get_send(f, path, "");
    }
    others_are_answered(f);
    for (int i = 0; i < CROWD; i += 2) { /* Those that leave give their turns to the others */
        close(crowd[i]);
    }
    others_are_answered(f);
    cold_disk_release();
    for (int i = 1; i < CROWD; i += 2) {
        assert_int_equal(status_read(crowd[i]), 200);
    }
}

COLD_TEST(cold_reads_leave_room_for_other_requests)
{
    ((struct fixture *)*test_state)->options.requests_in_flight_max = 16;
    struct fixture *f = start_with_cold_keys(test_state);
    int crowd[CROWD], answered = 0, refused = 0;

    for (int i = 0; i < CROWD; i++) {
        char path[64];
        snprintf(path, sizeof(path), "/key/cold/%04d?raw", 10 * i);
        crowd[i] = get_send(f, path, "");
    }
    others_are_answered(f);
    cold_disk_release();
    for (int i = 0; i < CROWD; i++) {
        const long status = status_read(crowd[i]);
        answered += status == 200;
        refused += status == 503;
    }
    assert_int_equal(answered + refused, CROWD);
    assert_true(answered > 8); /* More than the engine takes at a time */
}

COLD_TEST(a_list_reads_neighbours_on_the_disk_together)
{
    struct fixture *f = *test_state;

    keys_write(f, "cold/", 8000, 400);
    WAIT_UNTIL(stats_of(f).cold_keys >= 6000);
    const unsigned before = cold_disk.reads;
    assert_int_equal(http_get_status(start(test_state)->address, "/key?prefix=cold/&limit=8000"),
                     200);
    assert_in_range(cold_disk.reads - before, 1, 150);
}

/* Sends a GET, and waits until it is at the disk. */
static int cold_get_begin(struct fixture *f, const char *path)
{
    const unsigned before = cold_disk.reads;
    const int fd = get_send(f, path, "");

    WAIT_UNTIL(cold_disk.reads > before);
    return fd;
}

/* The first of the folders of ten keys that lies only on the cold disk. */
static unsigned cold_folder_find(struct fixture *f)
{
    for (unsigned folder = 0;; folder++) {
        char path[64];
        snprintf(path, sizeof(path), "/key?prefix=cold/%03u&details&values=false", folder);
        struct http_answer answer = run(f, HTTP_1_1, "GET", path, NULL);
        const bool is_cold =
            strstr(answer.body, "\"hot\"") == NULL && strstr(answer.body, "\"warm\"") == NULL;
        http_free(&answer);
        assert_true(folder < CROWD);
        if (is_cold) {
            return folder;
        }
    }
}

COLD_TEST(a_retry_does_not_read_what_an_abandoned_list_has_read)
{
    ((struct fixture *)*test_state)->options.request_timeout_ms = 600000;
    struct fixture *f = start_with_cold_keys(test_state);
    char path[64];

    snprintf(path, sizeof(path), "/key?prefix=cold/%03u", cold_folder_find(f));
    const int fd = cold_get_begin(f, path);
    assert_int_equal(shutdown(fd, SHUT_WR), 0);
    assert_int_equal(status_read(fd), 503);
    cold_disk_release();
    WAIT_UNTIL(stats_of(f).promoted_hot_keys == 10);
    cold_disk_hold();
    assert_int_equal(http_get_status(f->address, path), 200);
}

COLD_TEST(a_short_list_reaches_the_disk_beside_long_ones)
{
    struct fixture *f = start_with_cold_keys(test_state);
    char path[64];
    int fds[4] = {cold_get_begin(f, "/key?prefix=cold/&limit=1000")};

    fds[1] = get_send(f, "/key?prefix=cold/&limit=1001", "");
    fds[2] = get_send(f, "/key?prefix=cold/&limit=1002", "");
    others_are_answered(f);
    snprintf(path, sizeof(path), "/key?prefix=cold/%03u", cold_folder_find(f));
    fds[3] = cold_get_begin(f, path);
    cold_disk_release();
    for (size_t i = 0; i < 4; i++) {
        assert_int_equal(status_read(fds[i]), 200);
    }
}
