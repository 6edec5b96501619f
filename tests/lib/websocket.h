/* A small client of WebSocket. Whatever takes too long fails the test. */
#ifndef TIERKV_TESTS_WEBSOCKET_H
#define TIERKV_TESTS_WEBSOCKET_H

#include <stddef.h>

/* The first byte of a frame. */
enum {
    FRAME_TEXT_BEGINS = 0x01,
    FRAME_TEXT_ENDS = 0x80,
    FRAME_TEXT = 0x81,
    FRAME_CLOSE = 0x88,
    FRAME_PING = 0x89,
    FRAME_PONG = 0x8a,
};

/* `fields`: more lines of the header, each with its end. Returns the descriptor; or the status, negated. */
int websocket_client_open(const char *address, const char *path, const char *fields);
/* At most 65,535 bytes. */
void websocket_client_send(int fd, unsigned kind, const char *text);
/* The next frame but for pings, which must be of that kind. Ends with a NUL; free() it. */
char *websocket_client_next(int fd, unsigned kind);

#endif
