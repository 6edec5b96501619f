/* Writes and reads entries whose versions have compressed values. packed_entry.h has the format.
 *
 * Writing:
 * 1. packed_entry_packer_add gives each such version its frame as the value, and notes the dictionary.
 * 2. packed_entry_packer_end puts the list of dictionaries before the finished entry. It includes the
 *    bytes of those that have no two copies shortly before in the volume.
 *
 * Reading:
 * 1. The reader gets the list from packed_entry_needs, and passes the entries that hold these
 *    dictionaries to packed_entry_unpacker_learn.
 * 2. packed_entry_unpacker_expand decompresses and verifies each value, and builds an ordinary entry. A
 *    reader that only moves versions takes their frames with packed_entry_unpacker_peek instead.
 *
 * An entry that does not have this format gives -EBADMSG.
 */
#include "history/versions/packed_entry.h"

#include "base/array.h"
#include "base/damage_site.h"
#include "history/journal/volume_series.h"
#include "log/format.h"
#include "state/command/codec.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define MAGIC_VERSIONS UINT32_C(0x50564b54) /* "TKVP" */
#define MAGIC_PUTS     UINT32_C(0x4a564b54) /* "TKVJ" */
/* The expires_ms of a packed version's first put. */
#define PACKED_MARK 1

#define HEAD_BYTES       8
#define LISTING_BYTES    32 /* A dictionary's item in the list, without its bytes */
#define VALUE_HEAD_BYTES 13
/* A volume repeats a dictionary after this many bytes. */
#define CARRIER_DISTANCE_BYTES (1u << 20)

/* ---- Writing ---- */

bool packed_entry_packer_is_full(const struct packed_entry_packer *packing)
{
    return packing->n_dictionaries == PACKED_ENTRY_DICTIONARIES_MAX;
}

/* Returns the dictionary's number in the entry's list, from 1. Adds it to the list if necessary. */
static size_t dictionary_number(struct packed_entry_packer *packing,
                                const struct tiers_dictionary *dictionary)
{
    for (size_t i = 0; i < packing->n_dictionaries; i++) {
        if (packing->dictionaries[i]->id == dictionary->id) {
            return i + 1;
        }
    }
    assert(!packed_entry_packer_is_full(packing));
    tiers_dictionary_retain(dictionary);
    packing->dictionaries[packing->n_dictionaries++] = dictionary;
    return packing->n_dictionaries;
}

int packed_entry_packer_add(struct packed_entry_packer *packing, const struct tiers_packed *version,
                            struct command_op puts[2])
{
    const size_t bytes = VALUE_HEAD_BYTES + version->frame_len;
    if (!array_reserve(&packing->bytes, &packing->capacity, bytes)) {
        return -ENOMEM;
    }
    size_t number = 0;
    if (version->dictionary != NULL) {
        number = dictionary_number(packing, version->dictionary);
    }
    struct bytes_writer out = bytes_writer_of(packing->bytes, bytes);
    bytes_put(&out, version->digest, 8);
    bytes_put(&out, version->value_len, 4);
    bytes_put(&out, number, 1);
    bytes_put_string(&out, version->frame, version->frame_len);
    puts[0].expires_ms = PACKED_MARK;
    puts[1].value = packing->bytes;
    puts[1].value_len = bytes;
    packing->is_needed = true;
    return 0;
}

/* Finds the dictionary in the volume's table, or adds it without a carrier. */
static struct packed_entry_dictionary_places *
places_of(struct packed_entry_dictionary_carriers *carriers, uint64_t id)
{
    for (size_t i = 0; i < PACKED_ENTRY_DICTIONARIES_MAX; i++) {
        if (carriers->places[i].id == id) {
            return &carriers->places[i];
        }
    }
    struct packed_entry_dictionary_places *places =
        &carriers->places[carriers->n_added++ % PACKED_ENTRY_DICTIONARIES_MAX];
    *places = (struct packed_entry_dictionary_places){.id = id};
    return places;
}

/* Lists a dictionary in the entry at `position`. Makes that entry a carrier if one is due. */
static void listing_put(struct bytes_writer *out, const struct tiers_dictionary *dictionary,
                        struct packed_entry_dictionary_carriers *carriers, uint64_t position)
{
    static const unsigned char zeros[8];
    struct packed_entry_dictionary_places *places = places_of(carriers, dictionary->id);
    const bool carries =
        places->positions[1] == 0 || position - places->positions[0] >= CARRIER_DISTANCE_BYTES;
    const size_t n_bytes = carries ? dictionary->n_bytes : 0;
    if (carries) {
        places->positions[1] = places->positions[0];
        places->positions[0] = position;
    }
    bytes_put(out, dictionary->id, 8);
    bytes_put(out, places->positions[0], 8);
    bytes_put(out, places->positions[1], 8);
    bytes_put(out, n_bytes, 8);
    bytes_put_string(out, dictionary->bytes, n_bytes);
    bytes_put_string(out, zeros, log_round_up(n_bytes, 8) - n_bytes);
}

static void dictionaries_release(struct packed_entry_packer *packing)
{
    while (packing->n_dictionaries > 0) {
        tiers_dictionary_release(packing->dictionaries[--packing->n_dictionaries]);
    }
}

/* Puts the head with the packer's dictionaries before the entry. */
static int head_prepend(struct packed_entry_packer *packing, uint32_t magic,
                        struct packed_entry_dictionary_carriers *carriers, uint64_t position,
                        struct log_entry *entry)
{
    size_t bytes_max = HEAD_BYTES + entry->bytes;
    for (size_t i = 0; i < packing->n_dictionaries; i++) {
        bytes_max += LISTING_BYTES + log_round_up(packing->dictionaries[i]->n_bytes, 8);
    }
    if (!array_reserve(&packing->bytes, &packing->capacity, bytes_max)) {
        return -ENOMEM;
    }
    struct bytes_writer out = bytes_writer_of(packing->bytes, bytes_max);
    bytes_put(&out, magic, 4);
    bytes_put(&out, packing->n_dictionaries, 4);
    for (size_t i = 0; i < packing->n_dictionaries; i++) {
        listing_put(&out, packing->dictionaries[i], carriers, position);
    }
    bytes_put_string(&out, entry->payload, entry->bytes);
    entry->payload = packing->bytes;
    entry->bytes = (size_t)(out.at - packing->bytes);
    dictionaries_release(packing);
    packing->is_needed = false;
    return 0;
}

int packed_entry_packer_end(struct packed_entry_packer *packing,
                            struct packed_entry_dictionary_carriers *carriers, uint64_t position,
                            struct log_entry *entry)
{
    if (!packing->is_needed) {
        return 0;
    }
    return head_prepend(packing, MAGIC_VERSIONS, carriers, position, entry);
}

int packed_entry_packer_wrap(struct packed_entry_packer *packing,
                             const struct tiers_dictionary *dictionary,
                             struct packed_entry_dictionary_carriers *carriers, uint64_t position,
                             struct log_entry *entry)
{
    dictionaries_release(packing);
    (void)dictionary_number(packing, dictionary);
    return head_prepend(packing, MAGIC_PUTS, carriers, position, entry);
}

void packed_entry_packer_close(struct packed_entry_packer *packing)
{
    dictionaries_release(packing);
    free(packing->bytes);
    *packing = (struct packed_entry_packer){0};
}

/* ---- Reading the head of an entry ---- */

struct head {
    size_t n;
    struct packed_entry_dictionary_places places[PACKED_ENTRY_DICTIONARIES_MAX];
    struct {
        const void *bytes;
        size_t n_bytes; /* 0: the entry does not hold this dictionary */
    } carried[PACKED_ENTRY_DICTIONARIES_MAX];
    struct log_entry inner;
};

/* Returns false if the entry is not packed, or if its head is damaged. */
static bool head_decode(const struct log_entry *entry, struct head *ret_head)
{
    struct bytes_reader in = bytes_reader_of(entry->payload, entry->bytes);
    const uint64_t magic = bytes_get(&in, 4);
    if (magic != MAGIC_VERSIONS && magic != MAGIC_PUTS) {
        return false;
    }
    ret_head->n = bytes_get(&in, 4);
    if (ret_head->n > PACKED_ENTRY_DICTIONARIES_MAX || (magic == MAGIC_PUTS && ret_head->n != 1)) {
        return false;
    }
    for (size_t i = 0; i < ret_head->n; i++) {
        ret_head->places[i].id = bytes_get(&in, 8);
        ret_head->places[i].positions[0] = bytes_get(&in, 8);
        ret_head->places[i].positions[1] = bytes_get(&in, 8);
        const size_t n_bytes = bytes_get(&in, 8);
        ret_head->carried[i].n_bytes = n_bytes;
        ret_head->carried[i].bytes = bytes_take(&in, n_bytes);
        (void)bytes_take(&in, log_round_up(n_bytes, 8) - n_bytes);
    }
    ret_head->inner = *entry;
    ret_head->inner.payload = in.at;
    ret_head->inner.bytes = bytes_left(&in);
    return !in.failed;
}

struct log_entry packed_entry_inner(const struct log_entry *entry)
{
    struct head head;
    return head_decode(entry, &head) ? head.inner : *entry;
}

bool packed_entry_has_puts(const struct log_entry *entry)
{
    return entry->bytes >= HEAD_BYTES && bytes_little_endian_get(entry->payload, 4) == MAGIC_PUTS;
}

size_t
packed_entry_needs(const struct log_entry *entry,
                   struct packed_entry_dictionary_places ret_needed[PACKED_ENTRY_DICTIONARIES_MAX])
{
    struct head head;
    if (!head_decode(entry, &head)) {
        return 0;
    }
    memcpy(ret_needed, head.places, head.n * sizeof(*ret_needed));
    return head.n;
}

/* ---- Remembering dictionaries ---- */

/* Returns the dictionary's index in `known`, or PACKED_ENTRY_DICTIONARIES_MAX. */
static size_t known_find(const struct packed_entry_unpacker *unpacking, uint64_t id)
{
    for (size_t i = 0; i < PACKED_ENTRY_DICTIONARIES_MAX && unpacking->known[i] != NULL; i++) {
        if (unpacking->known[i]->id == id) {
            return i;
        }
    }
    return PACKED_ENTRY_DICTIONARIES_MAX;
}

/* Puts a dictionary first in `known`. Those before index `i` move back, over that element. */
static void known_put_first(struct packed_entry_unpacker *unpacking,
                            const struct tiers_dictionary *dictionary, size_t i)
{
    memmove(unpacking->known + 1, unpacking->known, i * sizeof(struct tiers_dictionary *));
    unpacking->known[0] = dictionary;
}

bool packed_entry_unpacker_use(struct packed_entry_unpacker *unpacking, uint64_t id)
{
    const size_t i = known_find(unpacking, id);
    if (i == PACKED_ENTRY_DICTIONARIES_MAX) {
        return false;
    }
    known_put_first(unpacking, unpacking->known[i], i);
    return true;
}

int packed_entry_unpacker_learn(struct packed_entry_unpacker *unpacking,
                                const struct log_entry *entry, uint64_t id)
{
    struct head head;
    if (!head_decode(entry, &head)) {
        return DAMAGE_FOUND(-EBADMSG);
    }
    for (size_t i = 0; i < head.n; i++) {
        if (head.places[i].id != id || head.carried[i].n_bytes == 0) {
            continue;
        }
        const struct tiers_dictionary *dictionary =
            tiers_dictionary_new(head.carried[i].bytes, head.carried[i].n_bytes);
        if (dictionary == NULL) {
            return -ENOMEM;
        }
        tiers_dictionary_release(unpacking->known[PACKED_ENTRY_DICTIONARIES_MAX - 1]);
        known_put_first(unpacking, dictionary, PACKED_ENTRY_DICTIONARIES_MAX - 1);
        return 0;
    }
    return DAMAGE_FOUND(-EBADMSG);
}

/* ---- Restoring the plain values ---- */

/* Decodes the two puts of a packed version, and sets *ret_number to the number of its dictionary.
 * Returns false if they are damaged. */
static bool version_decode(const struct command_op puts[2], struct tiers_packed *ret_packed,
                           size_t *ret_number)
{
    struct volume_series_change version = {.entry.op = puts[1]};
    if (!version_metadata_decode(&puts[0], &version)) {
        return false;
    }
    *ret_packed = (struct tiers_packed){.meta = {.create_revision = version.entry.put.created,
                                                 .mod_revision = version.revision,
                                                 .version = version.entry.put.version,
                                                 .flags = puts[1].flags,
                                                 .expires_ms = puts[1].expires_ms},
                                        .claims = version.entry.put.claims};
    struct bytes_reader in = bytes_reader_of(puts[1].value, puts[1].value_len);
    ret_packed->digest = bytes_get(&in, 8);
    ret_packed->value_len = (uint32_t)bytes_get(&in, 4);
    *ret_number = bytes_get(&in, 1);
    ret_packed->frame = in.at;
    ret_packed->frame_len = (uint32_t)bytes_left(&in);
    return !in.failed && ret_packed->value_len <= TIERS_VALUE_BYTES_MAX;
}

int packed_entry_unpacker_peek(const struct packed_entry_unpacker *unpacking,
                               const struct command_op puts[2], struct tiers_packed *ret_packed)
{
    if (puts[0].expires_ms != PACKED_MARK) {
        *ret_packed = (struct tiers_packed){0};
        return 0;
    }
    size_t number;
    if (!version_decode(puts, ret_packed, &number) || number > unpacking->n_needed) {
        return DAMAGE_FOUND(-EBADMSG);
    }
    if (number == 0) {
        return 0;
    }
    const size_t i = known_find(unpacking, unpacking->needed[number - 1].id);
    if (i == PACKED_ENTRY_DICTIONARIES_MAX) {
        return DAMAGE_FOUND(-EBADMSG);
    }
    ret_packed->dictionary = unpacking->known[i];
    return 0;
}

/* If the two puts are those of a packed version, turns them into those of an ordinary one, or of a
 * lost one. */
static int version_unpack(struct packed_entry_unpacker *unpacking, struct command_op puts[2])
{
    struct tiers_packed packed;
    const int error = packed_entry_unpacker_peek(unpacking, puts, &packed);
    if (error != 0 || packed.frame == NULL) {
        return error;
    }
    if (!array_reserve(&unpacking->value, &unpacking->value_capacity,
                       packed.value_len + (size_t)1)) {
        return -ENOMEM;
    }
    puts[0].expires_ms = 0;
    puts[1].value = unpacking->value;
    puts[1].value_len = packed.value_len;
    if (tiers_unpack(unpacking->unpacker, puts[1].key, puts[1].key_len, &packed,
                     unpacking->value) != 0) {
        puts[1].value_len = 0;
        puts[1].expires_ms = COMMAND_ERASED;
    }
    return 0;
}

/* Appends the version that `command` holds to the ordinary entry. */
static int version_expand(struct packed_entry_unpacker *unpacking, struct command_view command)
{
    struct command_op puts[2];
    if (command.type != COMMAND_WRITE || command.n_ops != 2) {
        return DAMAGE_FOUND(-EBADMSG);
    }
    command_view_next(&command, &puts[0]);
    command_view_next(&command, &puts[1]);
    int error = version_unpack(unpacking, puts);
    if (error != 0) {
        return error;
    }
    error = version_entry_add(&unpacking->plain, puts, command.time_ms);
    return error == -EINVAL ? DAMAGE_FOUND(-EBADMSG) : error;
}

int packed_entry_unpacker_expand(struct packed_entry_unpacker *unpacking,
                                 struct command_entry_view inner, const void **ret_entry,
                                 size_t *ret_bytes)
{
    if (inner.count == 0) {
        return DAMAGE_FOUND(-EBADMSG);
    }
    if (unpacking->unpacker == NULL && (unpacking->unpacker = tiers_unpacker_new()) == NULL) {
        return -ENOMEM;
    }
    for (size_t i = 0; i < inner.count; i++) {
        struct command_view command;
        command_entry_view_next(&inner, &command);
        const int error = version_expand(unpacking, command);
        if (error != 0) {
            version_entry_free(&unpacking->plain);
            return error;
        }
    }
    *ret_bytes = version_entry_end(&unpacking->plain);
    *ret_entry = unpacking->plain.bytes;
    return 0;
}

void packed_entry_unpacker_close(struct packed_entry_unpacker *unpacking)
{
    for (size_t i = 0; i < PACKED_ENTRY_DICTIONARIES_MAX; i++) {
        tiers_dictionary_release(unpacking->known[i]);
    }
    tiers_unpacker_free(unpacking->unpacker);
    free(unpacking->value);
    version_entry_free(&unpacking->plain);
    *unpacking = (struct packed_entry_unpacker){0};
}
