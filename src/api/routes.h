/* Maps paths to endpoints. The HTTP server gets all of src/api from here. */
#ifndef TIERKV_API_ROUTES_H
#define TIERKV_API_ROUTES_H

struct http_api;
struct route_table;

extern const struct route_table native_routes;

extern const struct http_api api_routes;
/* For a node with wrong data: only the paths that tell how it is. All others get 503. */
extern const struct http_api api_probes;

#endif
