/* Uses what the headers in include/tiers gained with release 0.7.0, as a program of that time did:
 * `tiers HTTP-ADDRESS RAFT-ADDRESS FOLDER`. */
#include <tiers/fit.h>
#include <tiers/kept.h>
#include <tiers/library.h>
#include <tiers/packed.h>
#include <tiers/replaced.h>

#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CHECK(condition)                                                                           \
    do {                                                                                           \
        if (!(condition)) {                                                                        \
            fprintf(stderr, "tiers.c:%d: not so: %s\n", __LINE__, #condition);                     \
            exit(1);                                                                               \
        }                                                                                          \
    } while (0)

#define USER TIERS_SPACE_USER

static char value[2000];

static void put(struct tiers *tiers, uint64_t index, const char *key, const void *bytes, size_t n)
{
    tiers_apply_begin(tiers, index);
    CHECK(tiers_put(tiers, USER, key, 1, bytes, n, 0, 0, tiers_revision_next(tiers)) == 0);
    tiers_apply_end(tiers);
}

static void check_fit(struct tiers *tiers, const struct tiers_options *options)
{
    struct tiers_fit fit;

    tiers_fit_measure(tiers, &fit);
    const struct tiers_fit_tier hot = fit.hot;
    CHECK(fit.tier == TIERS_TIER_HOT && !fit.disk_fills_first);
    CHECK(hot.bytes < hot.moves_from_bytes && hot.moves_from_bytes <= options->hot_bytes);
    CHECK(fit.warm.bytes > 0 && fit.warm.moves_from_bytes <= options->warm_bytes);
}

static void check_peek(struct tiers *tiers)
{
    struct tiers_reader *reader = NULL;
    const struct tiers_record *record = NULL;

    CHECK(tiers_reader_open(tiers, &reader) == 0);
    CHECK(tiers_reader_peek_warm(reader, USER, "b", 1, &record) == 0);
    CHECK(memcmp(tiers_record_value(record), value, sizeof(value)) == 0);
    tiers_record_release(record);
    CHECK(tiers_reader_peek_warm(reader, USER, "c", 1, &record) == TIERS_NOT_FOUND);
    tiers_reader_close(reader);
}

/* Unpacks a copy that the program has filled itself, as after reading it from its own file. */
static void check_packed(const char *key, const struct tiers_packed *version)
{
    struct tiers_unpacker *unpacker = tiers_unpacker_new();
    struct tiers_packed copy = {.meta = version->meta,
                                .claims = version->claims,
                                .digest = version->digest,
                                .value_len = version->value_len,
                                .frame_len = version->frame_len,
                                .frame = version->frame,
                                .dictionary = version->dictionary};
    char plain[sizeof(value)];

    CHECK(unpacker != NULL && copy.value_len == sizeof(value) && copy.frame_len < sizeof(value));
    CHECK(tiers_unpack(unpacker, key, 1, &copy, plain) == 0);
    CHECK(memcmp(plain, value, sizeof(value)) == 0);
    copy.digest++;
    CHECK(tiers_unpack(unpacker, key, 1, &copy, plain) == TIERS_CORRUPT);
    tiers_unpacker_free(unpacker);
}

static void take_kept(void *context, size_t i, int status, const struct tiers_record *record,
                      const struct tiers_packed *packed)
{
    (void)context;
    CHECK(i == 0 && status == 0 && record != NULL && packed != NULL);
    check_packed("b", packed);
}

static void refuse_plain(void *context, const struct tiers_record *by, uint64_t revision,
                         const struct tiers_record *record, bool is_durable)
{
    (void)context, (void)by, (void)revision, (void)record, (void)is_durable;
    CHECK(!"the version is not packed");
}

static void take_replaced(void *context, const struct tiers_record *by,
                          const struct tiers_packed *version)
{
    CHECK(by != NULL);
    tiers_packed_retain(version);
    *(const struct tiers_packed **)context = version;
}

/* Returns the version of the key a, which only the SSD has. */
static const struct tiers_packed *replace(struct tiers *tiers)
{
    const tiers_replaced_packed callback = take_replaced;
    const struct tiers_packed *version = NULL;

    tiers_apply_observe_replaced(tiers, UINT64_MAX, refuse_plain, &version);
    tiers_apply_observe_packed(tiers, callback);
    put(tiers, 3, "a", "new", 3);
    tiers_apply_observe_packed(tiers, NULL);
    tiers_apply_observe_replaced(tiers, 0, NULL, NULL);
    CHECK(version != NULL);
    return version;
}

static void check_dictionary(void)
{
    const struct tiers_dictionary *dictionary = tiers_dictionary_new(value, sizeof(value));
    const struct tiers_dictionary *again = tiers_dictionary_new(value, sizeof(value));

    CHECK(dictionary != NULL && again != NULL && again->id == dictionary->id);
    tiers_dictionary_release(again);
    tiers_dictionary_retain(dictionary);
    tiers_dictionary_release(dictionary);
    CHECK(dictionary->n_bytes == sizeof(value));
    CHECK(memcmp(dictionary->bytes, value, sizeof(value)) == 0);
    tiers_dictionary_release(dictionary);
}

/* plugin_test.c loads the libraries that have a policy. */
static void check_libraries(void)
{
    char text[256] = "";

    CHECK(strcmp(TIERS_LIBRARY_POLICY_SYMBOL, "tiers_policy_exported") == 0);
    CHECK(strcmp(TIERS_LIBRARY_RULE_SYMBOL, "tiers_rule_exported") == 0);
    CHECK(strchr(TIERS_LIBRARY_NAME_LETTERS, 'm') != NULL);
    CHECK(tiers_library_name_is_fit("rule", "mine", text, sizeof(text)));
    CHECK(!tiers_library_name_is_fit("policy", NULL, text, sizeof(text)));
    CHECK(tiers_library_open("absent.so", text, sizeof(text)) == NULL);
    void *program = dlopen(NULL, RTLD_NOW);
    CHECK(program != NULL && tiers_library_rule(program, text, sizeof(text)) == NULL);
}

int main(int argc, char **argv)
{
    struct tiers_options options;
    struct tiers *tiers = NULL;
    char warm[4096], cold[4096];

    CHECK(argc == 4);
    snprintf(warm, sizeof(warm), "%s/warm", argv[3]);
    snprintf(cold, sizeof(cold), "%s/cold", argv[3]);
    for (size_t i = 0; i < sizeof(value); i++) {
        value[i] = "a value that compresses, "[i % 25];
    }
    tiers_options_init(&options);
    options.warm_dir = warm;
    options.cold_dir = cold;
    options.hot_bytes = 4u << 20;
    options.warm_bytes = 4u << 20;
    CHECK(tiers_open(&options, &tiers, NULL, 0) == 0);
    put(tiers, 1, "a", value, sizeof(value));
    put(tiers, 2, "b", value, sizeof(value));
    CHECK(tiers_close(tiers) == 0);

    CHECK(tiers_open(&options, &tiers, NULL, 0) == 0);
    const struct tiers_packed *version = replace(tiers);
    const struct tiers_kept current = {.key = "b", .key_len = 1, .revision = 2, .until = 3};
    CHECK(tiers_kept_read_packed(tiers, &current, 1, take_kept, NULL) == 1);
    check_fit(tiers, &options);
    check_peek(tiers);
    CHECK(tiers_close(tiers) == 0);

    check_packed("a", version);
    tiers_packed_release(version);
    check_dictionary();
    check_libraries();
    return 0;
}
