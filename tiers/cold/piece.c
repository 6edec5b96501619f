/* Reads a piece of a segment file into memory, and decodes its records (cold/piece.h). Reads only
 * up to the segment's durable size, because those bytes never change. */
#include "cold/piece.h"

#include "base/bytes.h"
#include "cold/internal.h"
#include "record/record.h"

#include <stdlib.h>
#include <sys/stat.h>

#define PIECE_BYTES COLD_BUFFER_BYTES

struct cold_piece {
    struct cold *cold;
    struct cold_file *file;
    uint64_t file_bytes;
    bool is_for_client;
    struct cold_codec *codec;
    unsigned char *bytes; /* The file's bytes from `begin` to `end`, in whole blocks */
    uint64_t begin, end;
    uint64_t offset; /* File offset of the next record, or of the padding before it */
    /* The pack that was decoded last, its place (offset 0: none), and its next member. */
    struct cold_pack *pack;
    struct cold_location pack_place;
    size_t member;
    const struct tiers_dictionary *dictionary; /* The last result of cold_piece_dictionary */
};

/* Reads the piece's blocks through a ring of its own, as a cold_reader would. A short read is not
 * continued, and gives TIERS_IO. */
static int blocks_read_for_client(struct cold_piece *piece)
{
    struct cold *cold = piece->cold;
    struct uring *ring = NULL;
    char error_text[1];
    const int status = uring_open(cold->threads, 1, -1, &ring, error_text, sizeof(error_text));
    if (status != 0) {
        return status;
    }
    const struct cold_place place = {.segment = piece->file->id,
                                     .offset = piece->begin,
                                     .bytes = (uint32_t)(piece->end - piece->begin)};
    struct uring_op op = {.kind = URING_READ,
                          .fd = piece->file->fd,
                          .buffer = piece->bytes,
                          .length = place.bytes,
                          .offset = place.offset};
    cold_demand_note(cold);
    const int result = uring_run(ring, &op);
    if (!uring_close(ring)) {
        /* The ring has failed, and the kernel may still write to the buffer. Leaking it is safe. */
        piece->bytes = NULL;
        return TIERS_IO;
    }
    if (result != (int)place.bytes) {
        return TIERS_IO;
    }
    cold_health_read(&cold->health, &place, 0);
    return 0;
}

/* Replaces the piece's bytes by the blocks from the next record up to `end`, or up to the end of
 * the file. */
static int blocks_read(struct cold_piece *piece, uint64_t end)
{
    piece->begin = cold_align_down(piece->offset);
    piece->end = cold_align_up(end) < piece->file_bytes ? cold_align_up(end) : piece->file_bytes;
    const size_t n_bytes = (size_t)(piece->end - piece->begin);
    free(piece->bytes);
    piece->bytes = aligned_alloc(COLD_BLOCK_BYTES, n_bytes);
    if (piece->bytes == NULL) {
        return TIERS_NO_MEMORY;
    }
    if (piece->is_for_client) {
        return blocks_read_for_client(piece);
    }
    return cold_files_read(&piece->cold->files, piece->file, piece->bytes, n_bytes, piece->begin);
}

static const unsigned char *next_bytes(const struct cold_piece *piece)
{
    return piece->bytes + (piece->offset - piece->begin);
}

/* Skips padding, and sets *ret_end to the end of the next record. If the piece lacks a part of that
 * record's header, *ret_end is the end of the header. Returns TIERS_NOT_FOUND at the end of the
 * piece. */
static int record_find(struct cold_piece *piece, uint64_t *ret_end)
{
    if (piece->offset < piece->end && piece->offset % COLD_BLOCK_BYTES != 0 &&
        bytes_little_endian_get(next_bytes(piece), 4) == 0) {
        piece->offset = cold_align_up(piece->offset);
    }
    if (piece->offset >= piece->end) {
        return TIERS_NOT_FOUND;
    }
    size_t n_bytes = COLD_RECORD_HEADER_BYTES;
    if (piece->offset + n_bytes <= piece->end &&
        cold_record_size(next_bytes(piece), &n_bytes) != 0) {
        return TIERS_CORRUPT;
    }
    *ret_end = piece->offset + n_bytes;
    return *ret_end <= piece->file_bytes ? 0 : TIERS_CORRUPT;
}

static int piece_load(struct cold_piece *piece, uint64_t wanted_end)
{
    if (piece->offset >= piece->file_bytes) {
        return TIERS_NOT_FOUND;
    }
    int status = blocks_read(piece, wanted_end);
    /* A client's piece ends with a record, and may be of use even if its first one is damaged. */
    if (status != 0 || piece->is_for_client) {
        return status;
    }
    if (piece->offset == 0) {
        struct cold_header header = {0};
        status = cold_header_read(piece->file->id, piece->bytes, &header);
        piece->offset = COLD_BLOCK_BYTES + cold_align_up(header.dictionary_bytes);
        if (status != 0) {
            return status;
        }
    }
    uint64_t end = 0;
    status = record_find(piece, &end);
    if (status != 0) {
        return status;
    }
    if (end > piece->end) {
        return blocks_read(piece, end);
    }
    return 0;
}

int cold_piece_read(struct cold *cold, uint64_t segment, uint64_t offset,
                    struct cold_piece **ret_piece)
{
    return cold_piece_read_to(cold, segment, offset, offset + PIECE_BYTES, ret_piece);
}

bool cold_piece_has(const struct cold_piece *piece, const struct cold_location *place)
{
    return place->segment == piece->file->id && place->offset >= piece->begin &&
           place->offset + place->bytes <= piece->end;
}

static int piece_open(struct cold *cold, uint64_t segment, uint64_t offset, uint64_t end,
                      bool is_for_client, struct cold_piece **ret_piece)
{
    struct cold_piece *piece = calloc(1, sizeof(*piece));
    if (piece == NULL) {
        return TIERS_NO_MEMORY;
    }
    *piece = (struct cold_piece){.cold = cold,
                                 .offset = offset,
                                 .is_for_client = is_for_client,
                                 .codec = cold_codec_new(),
                                 .pack = cold_pack_new()};
    int status = TIERS_NO_MEMORY;
    if (piece->codec == NULL || piece->pack == NULL) {
        goto fail;
    }
    /* Load the segment's dictionary now, so that decoding the records needs no disk read. */
    status = cold_segment_prepare(cold, segment);
    if (status != 0) {
        goto fail;
    }
    status = cold_files_acquire(&cold->files, segment, &piece->file, &piece->file_bytes);
    if (status != 0) {
        goto fail;
    }
    status = piece_load(piece, end);
    if (status != 0) {
        goto fail;
    }
    *ret_piece = piece;
    return 0;

fail:
    cold_piece_close(piece);
    return status;
}

int cold_piece_read_to(struct cold *cold, uint64_t segment, uint64_t offset, uint64_t end,
                       struct cold_piece **ret_piece)
{
    return piece_open(cold, segment, offset, end, false, ret_piece);
}

int cold_piece_read_for_client(struct cold *cold, uint64_t segment, uint64_t offset, uint64_t end,
                               struct cold_piece **ret_piece)
{
    return piece_open(cold, segment, offset, end, true, ret_piece);
}

void cold_piece_close(struct cold_piece *piece)
{
    if (piece->file != NULL) {
        cold_files_release(&piece->cold->files, piece->file);
    }
    tiers_dictionary_release(piece->dictionary);
    cold_codec_free(piece->codec);
    cold_pack_free(piece->pack);
    free(piece->bytes);
    free(piece);
}

/* Verifies and decodes what lies at `place`: a pack into piece->pack, or a record into `ret_item`.
 */
static int place_decode(struct cold_piece *piece, const struct cold_location *place, bool is_pack,
                        struct cold_item *ret_item)
{
    if (is_pack && piece->pack_place.offset == place->offset) {
        return 0;
    }
    const unsigned char *bytes = piece->bytes + (place->offset - piece->begin);
    struct cold_dictionary *dictionary = NULL;
    int status = cold_dictionaries_of_record(piece->cold, piece->file, bytes, &dictionary);
    if (status != 0) {
        return status;
    }
    if (is_pack) {
        status = cold_pack_decode(piece->pack, bytes, place->bytes, dictionary);
        piece->pack_place = status == 0 ? *place : (struct cold_location){0};
        piece->member = 0;
    } else {
        status = cold_record_decode(piece->codec, bytes, place->bytes, dictionary, ret_item);
        ret_item->location = *place;
        ret_item->frame = cold_record_frame(bytes);
    }
    cold_dictionary_release(dictionary);
    return status;
}

static void member_get(struct cold_piece *piece, struct cold_item *ret_item)
{
    ret_item->location = piece->pack_place;
    cold_pack_get(piece->pack, piece->member++, ret_item);
}

int cold_piece_next(struct cold_piece *piece, struct cold_item *ret_item)
{
    for (;;) {
        uint64_t end = 0;
        int status = record_find(piece, &end);
        if (status != 0) {
            return status;
        }
        if (end > piece->end) {
            return TIERS_NOT_FOUND;
        }
        const struct cold_location place = {.segment = piece->file->id,
                                            .offset = piece->offset,
                                            .bytes = (uint32_t)(end - piece->offset)};
        const bool is_pack = cold_pack_begins(next_bytes(piece));
        status = place_decode(piece, &place, is_pack, ret_item);
        if (status != 0) {
            return status;
        }
        if (!is_pack) {
            piece->offset = end;
            return 0;
        }
        const size_t n_left = cold_pack_count(piece->pack) - piece->member;
        if (n_left <= 1) {
            piece->offset = end;
        }
        if (n_left > 0) {
            member_get(piece, ret_item);
            return 0;
        }
    }
}

int cold_piece_get(struct cold_piece *piece, const struct cold_location *place, uint64_t key_hash,
                   struct cold_item *ret_item)
{
    if (!cold_piece_has(piece, place) || place->bytes < COLD_RECORD_HEADER_BYTES) {
        return TIERS_NOT_FOUND;
    }
    const bool is_pack = place->plain_bytes != 0;
    const int status = place_decode(piece, place, is_pack, ret_item);
    if (status != 0 || !is_pack) {
        return status;
    }
    /* Search from the last result on, because callers mostly ask in key order. */
    const size_t n = cold_pack_count(piece->pack);
    for (size_t tries = 0; tries < n; tries++) {
        piece->member %= n;
        member_get(piece, ret_item);
        if (record_key_hash(ret_item->space, ret_item->key, ret_item->key_len) == key_hash) {
            return 0;
        }
    }
    return TIERS_NOT_FOUND;
}

const struct tiers_dictionary *cold_piece_dictionary(struct cold_piece *piece, uint32_t id)
{
    if (piece->dictionary != NULL && cold_dictionary_id(piece->dictionary->id) == id) {
        return piece->dictionary;
    }
    struct cold *cold = piece->cold;
    struct cold_dictionary *found = NULL;
    if (cold_dictionaries_get(&cold->dictionaries, &cold->files, piece->file, id, &found) != 0) {
        return NULL;
    }
    tiers_dictionary_release(piece->dictionary);
    piece->dictionary = tiers_dictionary_new(found->bytes, found->n_bytes);
    cold_dictionary_release(found);
    return piece->dictionary;
}

uint64_t cold_piece_offset(const struct cold_piece *piece)
{
    return piece->offset;
}

bool cold_place_is_away(struct cold *cold, const struct cold_location *place)
{
    struct cold_file *file;
    struct stat status;
    uint64_t bytes;
    const int error = cold_files_acquire(&cold->files, place->segment, &file, &bytes);
    if (error != 0) {
        return error != TIERS_STALE;
    }
    const bool is_away =
        fstat(file->fd, &status) != 0 || (uint64_t)status.st_size < place->offset + place->bytes;
    cold_files_release(&cold->files, file);
    return is_away;
}
