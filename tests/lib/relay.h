/* A TCP proxy on loopback, in a thread, which a test points at another server. For little traffic. */
#ifndef TIERKV_TESTS_RELAY_H
#define TIERKV_TESTS_RELAY_H

struct relay;

/* Addresses are "127.0.0.1:port". */
struct relay *relay_start(const char *target);
const char *relay_address(const struct relay *relay);
/* For new connections. The others stay. */
void relay_point(struct relay *relay, const char *target);
/* From now on the relay's thread calls this before it passes any bytes of a client on. */
void relay_precede(struct relay *relay, void (*precede)(void));
void relay_stop(struct relay *relay);

#endif
