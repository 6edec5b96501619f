/* A store with a reader, and reads that are answered later. */
#ifndef TIERKV_TESTS_TIERS_READER_FIXTURE_H
#define TIERKV_TESTS_TIERS_READER_FIXTURE_H

#include "unit/tiers/engine_fixture.h"

#include "lib/random.h"
#include "lib/wait.h"
#include "unit/tiers/evict.h"

#include <poll.h>
#include <pthread.h>

#define READERS_MAX 4

struct story {
    struct fixture *f;
    struct model *model;
    struct tiers_reader *reader;            /* NULL: closed */
    char file[TEMP_FOLDER_PATH_BYTES + 32]; /* Of the warm tier */
};

static inline struct story *story_new(size_t n_keys)
{
    struct story *story = calloc(1, sizeof(*story));
    assert_non_null(story);
    story->f = fixture_new();
    story->model = fixture_model(story->f, n_keys);
    snprintf(story->file, sizeof(story->file), "%s/data.mdb", story->f->warm_dir);
    return story;
}

/* Empties the hot tier and opens a reader. */
static inline void story_begin(struct story *story)
{
    fixture_reopen(story->f, false);
    assert_int_equal(tiers_reader_open(story->f->tiers, &story->reader), 0);
}

static inline void story_close_reader(struct story *story)
{
    tiers_reader_close(story->reader);
    story->reader = NULL;
}

static inline int tear_down(void **state)
{
    struct story *story = *state;
    if (story->reader != NULL) {
        tiers_reader_close(story->reader);
    }
    fixture_free(story->f);
    free(story);
    return 0;
}

/* ---- One read ---- */

struct get {
    struct tiers_read read;
    size_t number;
    bool done;
    int status;
    const struct tiers_record *record;
};

static inline void get_done(struct tiers_read *read, int status, const struct tiers_record *record)
{
    struct get *get = read->owner;
    assert_false(get->done);
    get->done = true;
    get->status = status;
    get->record = record;
}

static inline int key_start(struct story *story, const char *key, struct get *get)
{
    *get = (struct get){.read = {.done = get_done, .owner = get}};
    return tiers_reader_get(story->reader, TIERS_SPACE_USER, key, strlen(key), &get->read,
                            &get->record);
}

static inline int get_start(struct story *story, size_t number, struct get *get)
{
    char key[32];
    model_key_text(number, key);
    return key_start(story, key, get);
}

/* Waits for the eventfd, as an event loop would. */
static inline void complete_until(struct story *story, const bool *done)
{
    while (!*done) {
        struct pollfd fd = {.fd = tiers_reader_fd(story->reader), .events = POLLIN};
        assert_int_equal(poll(&fd, 1, WAIT_MS_MAX), 1);
        tiers_reader_complete(story->reader);
    }
}

/* ---- Reads beside an applier ---- */

struct reading {
    struct tiers *tiers;
    uint64_t seed;
    _Atomic uint64_t *floor; /* Least revision that a reader may find, by key */
    atomic_bool *stop;
    unsigned long reads;
    unsigned long wrong;
};

/* Changes random keys while threads run `read` on a struct reading. Fails if one of them counts a
 * wrong answer. `evicts`: the warm tier's pages leave memory again and again. */
static inline void change_beside_readers(struct story *story, void *(*read)(void *),
                                         size_t n_readers, bool evicts)
{
    struct fixture *f = story->f;
    _Atomic uint64_t *floor = calloc(story->model->n, sizeof(*floor));
    atomic_bool stop = false;
    struct reading readings[READERS_MAX];
    pthread_t threads[READERS_MAX];
    uint64_t random = random_seed();
    assert_true(floor != NULL && n_readers <= READERS_MAX);
    for (size_t i = 0; i < n_readers; i++) {
        readings[i] =
            (struct reading){.tiers = f->tiers, .seed = random + i, .floor = floor, .stop = &stop};
        assert_int_equal(pthread_create(&threads[i], NULL, read, &readings[i]), 0);
    }
    for (int round = 0; round < 3000; round++) {
        size_t number = random_mix(&random) % story->model->n;
        if (round % 7 == 0) {
            model_delete_group(f->tiers, story->model, number);
        } else {
            model_put_group(f->tiers, story->model, number, random_mix(&random) % 6000);
        }
        atomic_store(&floor[number], story->model->revision);
        if (!tiers_apply_ready(f->tiers)) {
            assert_int_equal(tiers_flush(f->tiers), 0);
        }
        if (evicts && round % 50 == 0) {
            evict(story->file);
        }
    }
    atomic_store(&stop, true);
    for (size_t i = 0; i < n_readers; i++) {
        assert_int_equal(pthread_join(threads[i], NULL), 0);
        print_message("%lu reads\n", readings[i].reads);
        assert_int_equal(readings[i].wrong, 0);
    }
    free(floor);
    model_expect_all(story->model, f->tiers);
    assert_int_equal(f->failures, 0);
}

#endif
