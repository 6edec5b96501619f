/* A program of somebody else's that embeds libtiers: opens an engine, writes a key and reads it.
 * It is built as C and as C++, and says the same in both: `engine FOLDER`.
 */

/* Names of its own, which the headers must neither use nor take away. */
#define X 1

#include <tiers/checkpoint.h>
#include <tiers/cost.h>
#include <tiers/policy.h>
#include <tiers/range.h>
#include <tiers/testing.h>
#include <tiers/tiers.h>

#include <stdio.h>
#include <string.h>

/* libtiers has functions of these names inside. */
int file_read(void);
int file_read(void)
{
    return X;
}

int warm_open(void);
int warm_open(void)
{
    return X;
}

static int fail(const char *what, const char *why)
{
    fprintf(stderr, "engine: %s: %s\n", what, why);
    return 1;
}

static int read_back(struct tiers *tiers, const char *key, const char *value)
{
    struct tiers_reader *reader;
    const struct tiers_record *record;
    int error = tiers_reader_open(tiers, &reader);

    if (error != 0) {
        return fail("reader", tiers_strerror(error));
    }
    error = tiers_reader_get_wait(reader, TIERS_SPACE_USER, key, strlen(key), &record);
    if (error != 0) {
        return fail("get", tiers_strerror(error));
    }
    if (record->value_len != strlen(value) ||
        memcmp(tiers_record_value(record), value, strlen(value)) != 0 ||
        memcmp(tiers_record_key(record), key, strlen(key)) != 0 ||
        tiers_record_meta(record)->flags != 7 || tiers_record_meta(record)->version != 1) {
        return fail("get", "not what was put");
    }
    tiers_record_release(record);
    tiers_reader_close(reader);
    return 0;
}

int main(int argc, char **argv)
{
    struct tiers_options options;
    struct tiers *tiers;
    char cold_dir[4096];
    char error_text[256];

    if (argc != 2) {
        return fail("usage", "engine FOLDER");
    }
    if (strcmp(tiers_version(), TIERKV_VERSION) != 0) {
        return fail("library of another version than its header", tiers_version());
    }
    snprintf(cold_dir, sizeof(cold_dir), "%s/cold", argv[1]);
    tiers_options_init(&options);
    options.warm_dir = argv[1];
    options.cold_dir = cold_dir;
    options.hot_bytes = 1 << 20;
    options.warm_bytes = 1 << 20;
    options.warm_map_bytes = 64 << 20;
    static struct policy_type mine;
    mine = *policy_find("lru");
    mine.name = "mine";
    if (!tiers_policy_register(&mine)) {
        return fail("register", mine.name);
    }
    options.policy = mine.name;
    if (tiers_open(&options, &tiers, error_text, sizeof(error_text)) != 0) {
        return fail("open", error_text);
    }
    tiers_apply_begin(tiers, 1);
    int error =
        tiers_put(tiers, TIERS_SPACE_USER, "key", 3, "value", 5, 7, 0, tiers_revision_next(tiers));
    tiers_apply_end(tiers);
    if (error != 0) {
        return fail("put", tiers_strerror(error));
    }
    if (read_back(tiers, "key", "value") != 0 || tiers_close(tiers) != 0) {
        return 1;
    }
    /* Both languages must see the same structs. */
    printf("engine %s: %zu %zu %zu %zu %zu\n", TIERKV_VERSION, sizeof(struct tiers_record),
           offsetof(struct tiers_record, charge), sizeof(struct tiers_options),
           sizeof(struct tiers_cost_input), sizeof(struct tiers_placement));
    return file_read() == warm_open() ? 0 : 1;
}
