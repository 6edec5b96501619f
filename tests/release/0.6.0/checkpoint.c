/* Resumes the installation of a checkpoint, as release 0.6.0 allows: `checkpoint HTTP-ADDRESS RAFT-ADDRESS FOLDER`.
 * It leaves the file `stream` and an unfinished installation in the folder, which `gather` keeps. */
#include <tiers/checkpoint.h>
#include <tiers/stats.h>

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define CHECK(condition)                                                                           \
    do {                                                                                           \
        if (!(condition)) {                                                                        \
            fprintf(stderr, "checkpoint.c:%d: not so: %s\n", __LINE__, #condition);                \
            exit(1);                                                                               \
        }                                                                                          \
    } while (0)

#define AWAIT(condition)                                                                           \
    for (int tries = 0; !(condition); tries++) {                                                   \
        CHECK(tries < 6000 && poll(NULL, 0, 10) == 0);                                             \
    }

#define USER TIERS_SPACE_USER
#define KEYS 80

static char error[256];
static long stream_end; /* Reads beyond this offset fail */
static uint64_t announced_cold_bytes;

static uint64_t cold_keys(struct tiers *tiers)
{
    struct tiers_stats stats;

    tiers_stats(tiers, &stats);
    return stats.cold_keys;
}

/* The engine does not try to compress values in which all bytes are equally frequent. */
static void fill(struct tiers *tiers)
{
    static unsigned char value[60000];

    for (size_t i = 0; i < sizeof(value); i++) {
        value[i] = (unsigned char)(i % 251);
    }
    for (unsigned char key = 1; key <= KEYS; key++) {
        tiers_apply_begin(tiers, key);
        CHECK(tiers_put(tiers, USER, &key, 1, value, sizeof(value), 0, 0,
                        tiers_revision_next(tiers)) == 0);
        tiers_apply_end(tiers);
    }
    CHECK(tiers_flush(tiers) == 0);
    AWAIT(cold_keys(tiers) >= KEYS * 3 / 4);
}

static int sink(void *stream, const void *bytes, size_t n)
{
    return n == 0 || fwrite(bytes, 1, n, stream) == n ? 0 : TIERS_IO;
}

static int source(void *stream, void *bytes, size_t n)
{
    return fread(bytes, 1, n, stream) == n && ftell(stream) <= stream_end ? 0 : TIERS_IO;
}

static int room_note(void *stream, uint64_t cold_bytes)
{
    (void)stream;
    announced_cold_bytes = cold_bytes;
    return 0;
}

static void install_whole(FILE *stream)
{
    const tiers_checkpoint_room room = room_note;
    struct tiers_position position;

    CHECK(fseek(stream, 0, SEEK_SET) == 0);
    CHECK(tiers_checkpoint_install_within("whole-warm", "whole-cold", source, NULL, room, stream,
                                          &position, error, sizeof(error)) == 0);
    CHECK(position.revision == KEYS && announced_cold_bytes > 0);
}

/* Returns the place at which the installation can resume. */
static struct tiers_checkpoint_place install_part(FILE *stream, const char *warm, const char *cold)
{
    struct tiers_checkpoint_place place = {.sender = 7, .ticket = 9, .offset = 0};
    struct tiers_position position;

    CHECK(fseek(stream, 0, SEEK_SET) == 0);
    CHECK(tiers_checkpoint_install_from(warm, cold, &place, source, NULL, room_note, stream,
                                        &position, error, sizeof(error)) == TIERS_IO);
    tiers_checkpoint_installed(warm, &place);
    CHECK(place.sender == 7 && place.ticket == 9 && place.offset > 0);
    return place;
}

static void install_rest(struct tiers_checkpoint *checkpoint, struct tiers_checkpoint_place place)
{
    struct tiers_position position;
    FILE *rest = fopen("rest", "w+e");

    CHECK(rest != NULL && tiers_checkpoint_write_from(checkpoint, place.offset, sink, rest) == 0);
    stream_end = ftell(rest);
    CHECK(fseek(rest, 0, SEEK_SET) == 0);
    CHECK(tiers_checkpoint_install_from("resumed-warm", "resumed-cold", &place, source, NULL,
                                        room_note, rest, &position, error, sizeof(error)) == 0);
    CHECK(position.revision == KEYS && fclose(rest) == 0);
}

int main(int argc, char **argv)
{
    struct tiers_options options;
    struct tiers *tiers = NULL;
    struct tiers_checkpoint *checkpoint = NULL;

    CHECK(argc == 4 && chdir(argv[3]) == 0);
    tiers_options_init(&options);
    options.warm_dir = "warm";
    options.cold_dir = "cold";
    options.hot_bytes = options.warm_bytes = options.cold_segment_bytes = 1 << 20;
    CHECK(tiers_open(&options, &tiers, NULL, 0) == 0);
    fill(tiers);

    FILE *stream = fopen("stream", "w+e");
    CHECK(stream != NULL && tiers_checkpoint_open(tiers, &checkpoint) == 0);
    CHECK(tiers_checkpoint_write(checkpoint, sink, stream) == 0);
    stream_end = ftell(stream);
    install_whole(stream);
    stream_end -= stream_end / 4;
    install_part(stream, "unfinished-warm", "unfinished-cold");
    install_rest(checkpoint, install_part(stream, "resumed-warm", "resumed-cold"));
    tiers_checkpoint_close(checkpoint);
    CHECK(fclose(stream) == 0 && tiers_close(tiers) == 0);
    return 0;
}
