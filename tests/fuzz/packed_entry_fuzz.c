/* Any bytes are refused as a packed entry of the history, or are read within their bounds. */
#include "history/versions/packed_entry.h"
#include "state/command/packed_put.h"

#include <assert.h>
#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void puts_unpack(const struct log_entry *inner, const struct tiers_dictionary *dictionary)
{
    struct command_entry_view view;
    if (command_entry_decode(inner->payload, inner->bytes, &view) != 0) {
        return;
    }
    void *plain = malloc(command_entry_unpacked_bytes(view));
    assert(plain != NULL);
    (void)command_entry_unpack(view, dictionary, plain);
    free(plain);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct log_entry entry = {.payload = data, .bytes = size};
    const struct log_entry inner = packed_entry_inner(&entry);
    struct packed_entry_unpacker unpacking = {0};
    const size_t n = packed_entry_needs(&entry, unpacking.needed);
    assert(inner.bytes <= size && (const uint8_t *)inner.payload == data + size - inner.bytes);
    for (size_t i = 0; i < n; i++) {
        (void)packed_entry_unpacker_learn(&unpacking, &entry, unpacking.needed[i].id);
    }
    if (inner.payload != data && packed_entry_has_puts(&entry)) {
        assert(n == 1);
        puts_unpack(&inner, unpacking.known[0]);
    }
    packed_entry_unpacker_close(&unpacking);
    return 0;
}
