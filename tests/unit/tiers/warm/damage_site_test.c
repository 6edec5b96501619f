/* Error texts and log lines about a damaged index name the check that has found the damage. */
#include "lib/whole_file.h"
#include "unit/tiers/engine_fixture.h"

#include "tiers/warm/lmdb/scrub.h"

#include <fcntl.h>
#include <unistd.h>

#define KEY "the-key-that-is-damaged"

static char last_error[512];

static void on_event(void *context, enum tiers_event_level level, const char *event,
                     const char *detail)
{
    (void)context;
    if (level == TIERS_EVENT_ERROR) {
        snprintf(last_error, sizeof(last_error), "%s: %s", event, detail);
    }
}

static size_t key_make(size_t number, char *ret_key)
{
    return (size_t)snprintf(ret_key, MODEL_KEY_BYTES, KEY "%zu", number);
}

/* Leaves a closed engine whose only block has a wrong byte in its first key. */
static int set_up(void **state)
{
    struct fixture *f = *state = fixture_new();
    f->options.on_event = on_event;
    fixture_open(f, false);
    fixture_model(f, 3)->key_make = key_make;
    model_put_range(f->tiers, f->model, 0, 3, 10);
    fixture_close(f);

    char path[sizeof(f->warm_dir) + 16];
    size_t size = 0;
    snprintf(path, sizeof(path), "%s/data.mdb", f->warm_dir);
    char *file = whole_file_read(path, &size);
    const char *key = memmem(file, size, KEY "0", strlen(KEY "0"));
    const int fd = open(path, O_WRONLY | O_CLOEXEC);
    assert_true(key != NULL && fd >= 0);
    assert_int_equal(pwrite(fd, "T", 1, key - file), 1);
    close(fd);
    free(file);
    last_error[0] = '\0';
    return 0;
}

static void assert_names_one_check(const char *text, const char *expected)
{
    const char *first = strstr(text, "(found at ");
    if (strstr(text, expected) == NULL || first == NULL ||
        strstr(first + 1, "(found at ") != NULL) {
        fail_msg("expected \"%s\" once in: %s", expected, text);
    }
}

TEST_WITH(a_refused_opening_names_the_check, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    assert_int_equal(engine_open(&f->options, false, &f->tiers, f->text, sizeof(f->text)),
                     TIERS_CORRUPT);
    assert_names_one_check(f->text, " (found at block/block.c:");
}

TEST_WITH(an_opening_that_tolerates_the_damage_logs_the_check, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    f->options.repairs = true;
    fixture_open(f, false);
    assert_names_one_check(last_error, "fails its check (found at block/block.c:");
}

TEST_WITH(the_scrubber_names_its_check, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    struct warm *warm = NULL;
    struct warm_scrub *scrub = NULL;
    assert_int_equal(warm_open(f->warm_dir, 0, 1, &warm, f->text, sizeof(f->text)), 0);
    assert_int_equal(warm_scrub_open(warm, &scrub), 0);
    assert_int_equal(warm_scrub_step(scrub, UINT64_MAX, &(struct warm_scrub_piece){0}),
                     TIERS_CORRUPT);
    assert_names_one_check(warm_scrub_error_text(scrub), "its check (found at lmdb/scrub.c:");
    warm_scrub_close(scrub);
    warm_close(warm);
}

TEST_WITH(another_failure_does_not_name_earlier_damage, set_up, fixture_tear_down)
{
    struct fixture *f = *test_state;
    f->options.repairs = true;
    fixture_open(f, false);
    engine_fail(f->tiers, TIERS_IO, "a write failed");
    assert_non_null(strstr(last_error, "engine_stopped"));
    assert_null(strstr(last_error, "found at"));
}
