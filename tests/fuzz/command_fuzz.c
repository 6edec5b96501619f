/* Any bytes either are refused or decode to commands that encode to the same bytes again; so do
 * those that are found compressed in them. Packed puts are unpacked or refused, and dictionaries
 * loaded or refused. */
#include "lib/shared_dictionary.h"
#include "state/command/codec.h"
#include "state/command/compression.h"
#include "state/command/member.h"
#include "state/command/packed_put.h"
#include "state/command/signature.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* The dictionary of the example "packed". */
static const char content[] = "{\"kind\":\"Deployment\",\"metadata\":{\"name\":\"web\","
                              "\"namespace\":\"default\"},\"replicas\":3}";

static void dictionary_check(const struct command_op *op)
{
    struct tiers_shared *shared = NULL;
    if (tiers_shared_load(op->value, op->value_len, &shared) != 0) {
        return;
    }
    unsigned char buffer[sizeof(content)], value[sizeof(content)];
    struct tiers_frame frame;
    if (tiers_frame_make(shared, content, sizeof(content), buffer, &frame)) {
        const int error = tiers_frame_open(&frame, value);
        assert(error == 0 && memcmp(value, content, sizeof(content)) == 0);
    }
    assert(tiers_shared_may_have(shared, "", 0, NULL, 0));
    (void)tiers_shared_may_have(shared, "s", 1, "t", 1);
    tiers_shared_release(shared);
}

static void unpacking_check(struct command_entry_view view)
{
    static struct tiers_shared *shared;
    if (shared == NULL) {
        shared = shared_dictionary_new(content, sizeof(content));
    }
    const size_t bytes = command_entry_unpacked_bytes(view);
    void *plain = malloc(bytes);
    assert(plain != NULL);
    if (command_entry_unpack(view, tiers_shared_dictionary(shared), plain) == 0) {
        const int error = command_entry_decode(plain, bytes, &view);
        assert(error == 0 && command_entry_unpacked_bytes(view) == bytes);
    }
    free(plain);
}

static void *encode_again(struct command_view *view, size_t *ret_bytes)
{
    struct command_op *ops = calloc(view->n_ops, sizeof(*ops));
    assert(ops != NULL);
    for (size_t i = 0; i < view->n_ops; i++) {
        command_view_next(view, &ops[i]);
    }
    size_t bytes = command_size(view->type, ops, view->n_ops);
    assert(bytes > 0);
    void *command = malloc(bytes + view->signature_bytes);
    assert(command != NULL);
    command_encode(view->type, ops, view->n_ops, view->time_ms, command);
    struct command_signature signature;
    if (command_signature_read(view, &signature)) {
        bytes = command_sign(command, bytes, &signature);
    }
    if (view->type == COMMAND_DICTIONARY) {
        dictionary_check(ops);
    }
    if (view->type == COMMAND_MEMBER_SET) {
        struct command_member member;
        if (command_member_decode(command_id_decode(ops[0].key), ops[0].value, ops[0].value_len,
                                  &member) == 0) {
            char *text = command_member_encode(&member);
            struct command_member again;
            assert(text != NULL);
            assert(command_member_decode(member.raft_id, text, strlen(text), &again) == 0);
            assert(command_member_equal(&member, &again));
            free(text);
        }
    }
    free(ops);
    *ret_bytes = bytes;
    return command;
}

static void check_entry(const uint8_t *data, size_t size)
{
    struct command_entry_view view;
    if (command_entry_decode(data, size, &view) != 0) {
        return;
    }
    unpacking_check(view);
    unsigned char *entry = malloc(size);
    assert(entry != NULL);
    struct command_entry_writer writer;
    command_entry_begin(&writer, entry);
    for (size_t i = 0; i < view.count; i++) {
        struct command_view command;
        command_entry_view_next(&view, &command);
        size_t bytes;
        void *encoded = encode_again(&command, &bytes);
        assert(command_entry_item_size(bytes) <= size - (size_t)(writer.next - entry));
        command_entry_add(&writer, encoded, bytes);
        free(encoded);
    }
    command_entry_end(&writer);
    assert((size_t)(writer.next - entry) == size);
    assert(memcmp(entry, data, size) == 0);
    free(entry);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct command_decompressor *decompressor;
    const void *entry = NULL;
    size_t bytes = 0;
    if (decompressor == NULL) {
        decompressor = command_decompressor_new();
    }
    assert(decompressor != NULL);
    if (command_entry_decompress(decompressor, data, size, &entry, &bytes) == 0) {
        check_entry(entry, bytes);
    }
    return 0;
}
