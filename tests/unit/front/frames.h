/* HTTP/2 frame by frame, as no ordinary client would send it. */
#ifndef TIERKV_TESTS_HTTP_FRAMES_H
#define TIERKV_TESTS_HTTP_FRAMES_H

#include "raw_client.h"

#include "lib/wire.h"

#include <assert.h>
#include <dirent.h>
#include <errno.h>
#include <netinet/in.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum {
    FRAME_PRIORITY = 2,
    FRAME_PUSH_PROMISE = 5,
    FRAME_PING = 6,
    FRAME_GOAWAY = 7,
    FRAME_WINDOW_UPDATE = 8,
    FRAME_CONTINUATION = 9,
    FRAME_UNKNOWN = 16,
};
enum { FRAME_PADDED = 8, FRAME_WITH_PRIORITY = 32 };

#define FRAME_PAYLOAD_MAX 16384

/* Frames that are sent together. */
struct frames {
    unsigned char *bytes;
    size_t n, capacity;
};

static inline void frames_add(struct frames *frames, unsigned type, unsigned flags, uint32_t stream,
                              const void *payload, size_t n)
{
    size_t needed = frames->n + WIRE_FRAME_HEAD_BYTES + n;

    if (needed > frames->capacity) {
        frames->capacity = 2 * needed;
        frames->bytes = realloc(frames->bytes, frames->capacity);
        assert(frames->bytes != NULL);
    }
    frames->n += wire_frame(frames->bytes + frames->n, type, flags, stream, payload, n);
}

static inline void frames_add_number(struct frames *frames, unsigned type, uint32_t stream,
                                     uint32_t number)
{
    const unsigned char payload[4] = {(unsigned char)(number >> 24), (unsigned char)(number >> 16),
                                      (unsigned char)(number >> 8), (unsigned char)number};

    frames_add(frames, type, 0, stream, payload, sizeof(payload));
}

static inline void frames_add_request(struct frames *frames, unsigned flags, uint32_t stream,
                                      const char *method, const char *path)
{
    unsigned char frame[WIRE_REQUEST_BYTES_MAX];
    size_t n = wire_request(frame, flags, stream, method, path);

    frames_add(frames, WIRE_HEADERS, WIRE_END_HEADERS | flags, stream,
               frame + WIRE_FRAME_HEAD_BYTES, n - WIRE_FRAME_HEAD_BYTES);
}

/* Sends them all, though the peer may close before the end, and begins anew. */
static inline void frames_send(struct frames *frames, int fd)
{
    (void)wire_write(fd, frames->bytes, frames->n);
    free(frames->bytes);
    *frames = (struct frames){0};
}

static inline void receive(int fd, void *out, size_t n)
{
    for (size_t at = 0; at < n;) {
        ssize_t got = recv(fd, (char *)out + at, n - at, 0);
        if (got < 0 && errno == EINTR) {
            continue;
        }
        assert(got > 0);
        at += (size_t)got;
    }
}

/* Reads exactly the next frame of this type, past all others. Free its payload. */
static inline unsigned char *frame_read(int fd, unsigned type, size_t *ret_n)
{
    for (;;) {
        unsigned char head[WIRE_FRAME_HEAD_BYTES], *payload;
        size_t n;
        receive(fd, head, sizeof(head));
        n = (size_t)head[0] << 16 | (size_t)head[1] << 8 | head[2];
        payload = calloc(1, n + 1);
        assert(payload != NULL);
        receive(fd, payload, n);
        if (head[3] == type) {
            *ret_n = n;
            return payload;
        }
        free(payload);
    }
}

/* The server's end of a connection, which is a descriptor of this process. */
static inline int peer_of(int fd)
{
    struct sockaddr_in own = {0}, other = {0};
    socklen_t own_size = sizeof(own);
    DIR *folder = opendir("/proc/self/fd");
    const struct dirent *entry;
    int found = -1;

    assert(folder != NULL);
    found = getsockname(fd, (struct sockaddr *)&own, &own_size);
    assert(found == 0);
    found = -1;
    while (found < 0 && (entry = readdir(folder)) != NULL) {
        socklen_t size = sizeof(other);
        int candidate = atoi(entry->d_name);
        if (getpeername(candidate, (struct sockaddr *)&other, &size) == 0 &&
            other.sin_family == AF_INET && other.sin_port == own.sin_port) {
            found = candidate;
        }
    }
    closedir(folder);
    assert(found >= 0);
    return found;
}

/* A connection of which the kernel takes only a few KiB, so that answers wait in the server. */
static inline int connect_narrow(const char *address)
{
    static const char request[] = "GET /livez HTTP/1.1\r\nhost: x\r\n\r\n";
    const int little = 4096;
    int fd = raw_socket();
    int error = setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &little, sizeof(little));

    assert(error == 0);
    raw_connect_socket(fd, address);
    raw_send(fd, request, sizeof(request) - 1); /* By then the server has taken it */
    free(raw_read_until(fd, "ok\n"));
    error = setsockopt(peer_of(fd), SOL_SOCKET, SO_SNDBUF, &little, sizeof(little));
    assert(error == 0);
    return fd;
}

/* The fields of a request, with `extra` more of one byte each; its bytes. */
static inline size_t fields_write(unsigned char *out, const char *method, const char *path,
                                  size_t extra)
{
    unsigned char frame[WIRE_REQUEST_BYTES_MAX];
    size_t n = wire_request(frame, 0, 1, method, path) - WIRE_FRAME_HEAD_BYTES;

    memcpy(out, frame + WIRE_FRAME_HEAD_BYTES, n);
    memset(out + n, 0x90, extra); /* accept-encoding, of the static table */
    return n + extra;
}

#endif
