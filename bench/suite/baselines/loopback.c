/* Opens both ends of a TCP connection on loopback. Callers exit after a failure, so the error paths
 * close nothing. */
#include "suite/baselines/loopback.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

int loopback_pair(int ret_fds[2])
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof(address);
    int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    ret_fds[0] = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (listener < 0 || ret_fds[0] < 0 ||
        bind(listener, (struct sockaddr *)&address, sizeof(address)) != 0 ||
        listen(listener, 1) != 0 ||
        getsockname(listener, (struct sockaddr *)&address, &size) != 0 ||
        connect(ret_fds[0], (struct sockaddr *)&address, sizeof(address)) != 0) {
        return -1;
    }
    ret_fds[1] = accept(listener, NULL, NULL);
    if (ret_fds[1] < 0) {
        return -1;
    }
    close(listener);
    const int on = 1;
    if (setsockopt(ret_fds[0], IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on)) != 0 ||
        setsockopt(ret_fds[1], IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on)) != 0) {
        return -1;
    }
    return 0;
}
