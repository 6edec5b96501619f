/* Any bytes from a peer either are refused or decode to messages. These encode to bytes that decode
 * to the same again. The first byte chooses the size of the pieces in which the bytes arrive. */
#include "peer/messages.h"

#include <assert.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void encode_again(const struct raft_message *message)
{
    struct message_decoder decoder = {0};
    struct raft_message again;
    size_t bytes = message_head_bytes(message), head_bytes;
    unsigned char *head = malloc(bytes);
    bool complete = false;

    assert(head != NULL);
    message_head_write(message, head);
    for (size_t at = 0; at < bytes; at += head_bytes) {
        unsigned char *room = message_decoder_room(&decoder, &head_bytes);
        int error;
        memcpy(room, head + at, head_bytes);
        error = message_decoder_filled(&decoder, head_bytes, &complete, &again);
        assert(error == 0);
    }
    if (complete) {
        unsigned char *second = malloc(bytes);
        assert(second != NULL && message_head_bytes(&again) == bytes);
        message_head_write(&again, second);
        second[2] = head[2]; /* The version 0 means: the one that the size tells */
        assert(memcmp(head, second, bytes) == 0);
        free(second);
        message_free(&again);
    }
    free(head);
    message_decoder_close(&decoder);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct message_decoder decoder = {0};
    size_t piece_max = size > 0 ? 1 + (size_t)data[0] * data[0] : 0;
    int error = 0;

    for (size_t at = 1; at < size && error == 0;) {
        struct raft_message message;
        size_t piece;
        unsigned char *room = message_decoder_room(&decoder, &piece);
        bool complete;
        piece = piece < piece_max ? piece : piece_max;
        piece = piece < size - at ? piece : size - at;
        memcpy(room, data + at, piece);
        at += piece;
        error = message_decoder_filled(&decoder, piece, &complete, &message);
        if (complete) {
            encode_again(&message);
            message_free(&message);
        }
    }
    message_decoder_close(&decoder);
    return 0;
}
