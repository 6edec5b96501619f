/* Keeps gRPC clients away from a node that cannot serve them.
 *
 * A node is *unfit* while it is a newcomer (front/loop/newcomer.h), is being removed, or is shut
 * (loop_is_shut). gRPC clients use each open connection in turn, whatever errors it has brought. So
 * an unfit node makes sure that they have none:
 *
 * - It rejects each call (grpc_reject), and closes that call's connection gracefully.
 * - It withholds its HTTP/2 preface from a new connection, and closes the connection after a
 *   moment. A gRPC client sends nothing without the preface, and connects again later. Other
 *   clients, such as probes, do not wait for the preface: their request ends the silence.
 *
 * Runs on the event loop's thread. */
#ifndef TIERKV_FRONT_GRPC_UNFIT_H
#define TIERKV_FRONT_GRPC_UNFIT_H

/* How long the preface is withheld. A node that is unfit more briefly loses no connection. */
#define UNFIT_SILENCE_MS 1000

struct loop;

bool unfit_is(struct loop *loop);

#endif
