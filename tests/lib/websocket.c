/* See websocket.h. */
#include "lib/websocket.h"

#include "lib/wait.h"
#include "lib/wire.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void bytes_read(int fd, void *to, size_t n)
{
    for (size_t at = 0; at < n;) {
        assert_int_equal(poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, WAIT_MS_MAX), 1);
        const ssize_t got = read(fd, (char *)to + at, n - at);
        assert_true(got > 0);
        at += (size_t)got;
    }
}

/* The key and its answer are the example of RFC 6455. */
int websocket_client_open(const char *address, const char *path, const char *fields)
{
    const int fd = wire_connect(address);
    char head[2048] = "";

    dprintf(
        fd,
        "GET %s HTTP/1.1\r\nHost: %s\r\n%sConnection: keep-alive, Upgrade\r\nUpgrade: WebSocket\r\n"
        "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13\r\n\r\n",
        path, address, fields);
    for (size_t n = 0; strstr(head, "\r\n\r\n") == NULL; n++) {
        assert_true(n + 1 < sizeof(head));
        bytes_read(fd, head + n, 1);
    }
    const int status = (int)strtol(head + strlen("HTTP/1.1"), NULL, 10);
    if (status != 101) {
        close(fd);
        return -status;
    }
    assert_non_null(strstr(head, ": s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n"));
    const char *offer = strstr(fields, "Sec-WebSocket-Protocol:");
    const char *choice = strcasestr(head, "Sec-WebSocket-Protocol:");
    assert_int_equal(offer != NULL, choice != NULL);
    if (offer != NULL && choice != NULL) { /* It must be the first one */
        const size_t n = strcspn(offer, ",\r");
        assert_true(strncasecmp(offer, choice, n) == 0 && choice[n] == '\r');
    }
    return fd;
}

void websocket_client_send(int fd, unsigned kind, const char *text)
{
    enum { MASK = 0x5a };
    const size_t n = strlen(text), head = n < 126 ? 6 : 8;
    uint8_t frame[8 + UINT16_MAX] = {(uint8_t)kind, (uint8_t)(128 + (n < 126 ? n : 126)),
                                     (uint8_t)(n >> 8), (uint8_t)n};

    assert_true(n <= UINT16_MAX);
    memset(frame + head - 4, MASK, 4);
    for (size_t i = 0; i < n; i++) {
        frame[head + i] = (uint8_t)(text[i] ^ MASK);
    }
    assert_true(wire_write(fd, frame, head + n));
}

char *websocket_client_next(int fd, unsigned kind)
{
    const uint64_t until_ms = clock_now_ms() + WAIT_MS_MAX;
    uint8_t head[2], byte;

    do {
        assert_true(clock_now_ms() < until_ms);
        bytes_read(fd, head, sizeof(head));
    } while (head[0] == FRAME_PING && head[1] == 0);
    size_t n = head[1] < 126 ? head[1] : 0;
    for (int more = head[1] == 127 ? 8 : head[1] == 126 ? 2 : 0; more > 0; more--) {
        bytes_read(fd, &byte, 1);
        n = n << 8 | byte;
    }
    char *text = calloc(1, n + 1);
    assert_non_null(text);
    bytes_read(fd, text, n);
    assert_int_equal(head[0], kind);
    return text;
}
