/* Sends raw bytes of HTTP, for clients that break the rules: raw connections, and the necessary
 * parts of HTTP/2. */
#ifndef TIERKV_TESTS_WIRE_H
#define TIERKV_TESTS_WIRE_H

#include <stddef.h>
#include <stdint.h>

enum {
    WIRE_DATA = 0,
    WIRE_HEADERS = 1,
    WIRE_RST_STREAM = 3,
    WIRE_SETTINGS = 4,
};
enum { WIRE_END_STREAM = 1, WIRE_END_HEADERS = 4 };

#define WIRE_FRAME_HEAD_BYTES  9
#define WIRE_REQUEST_BYTES_MAX (WIRE_FRAME_HEAD_BYTES + 400)

/* Connects to "IPV4:port". The caller closes the descriptor. Fails the test if nobody
 * listens. */
int wire_connect(const char *address);
/* The same with the smallest receive buffer, so that what the client does not read stays with the
 * peer. */
int wire_connect_narrow(const char *address);
/* Sends as long as the peer accepts bytes. Returns false if the peer has closed the connection. */
bool wire_write(int fd, const void *bytes, size_t length);
/* Whether the peer closes the connection within `timeout_ms`. Discards what the peer sends in the
 * meantime. */
bool wire_wait_closed(int fd, uint64_t timeout_ms);

/* Sends the preface and SETTINGS. `window` is the number of bytes that the peer may first send on
 * each stream. */
bool wire_http2_begin(int fd, uint32_t window);
/* Writes a frame to `out`, which has enough room. Returns its length. */
size_t wire_frame(unsigned char *out, unsigned type, unsigned flags, uint32_t stream,
                  const void *payload, size_t length);
/* Writes the HEADERS frame of a request. `method` and `path` have less than 127 bytes each. Returns
 * the length, at most WIRE_REQUEST_BYTES_MAX. */
size_t wire_request(unsigned char *out, unsigned flags, uint32_t stream, const char *method,
                    const char *path);

#endif
