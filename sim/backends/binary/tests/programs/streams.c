// Without an argument, it sends back what it receives. With the address of that program, it sends numbered bytes in writes of
// many sizes, and checks what returns.
#include "check.h"

#define TOTAL 1500000

static unsigned char outgoing[TOTAL];

static int echo(int listener, struct sockaddr_in at) {
    if (bind(listener, (void *)&at, sizeof at) || listen(listener, 1)) return 1;
    int fd = accept(listener, 0, 0);
    for (long length; (length = read(fd, buffer, 5000)) > 0;)
        if (write(fd, buffer, length) != length) return 1;
    return 0;
}

int main(int count, char **words) {
    struct sockaddr_in at = {AF_INET, htons(7000)};
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    if (count == 1) return echo(fd, at);
    at.sin_addr.s_addr = inet_addr(words[1]);
    while (connect(fd, (void *)&at, sizeof at)) usleep(10000);
    fcntl(fd, F_SETFL, O_NONBLOCK);
    for (long byte = 0; byte < TOTAL; byte++) outgoing[byte] = byte % 251;
    for (long written = 0, returned = 0, round = 0, length; returned < TOTAL; round++) {
        poll(&(struct pollfd){fd, POLLIN | (written < TOTAL ? POLLOUT : 0)}, 1, -1);
        length = 1 + round * round % (round % 8 ? 300 : 20000);
        if ((length = write(fd, outgoing + written, length < TOTAL - written ? length : TOTAL - written)) > 0) written += length;
        while ((length = read(fd, buffer, sizeof buffer)) > 0) {
            if (memcmp(buffer, outgoing + returned, length)) return 1;
            returned += length;
        }
        if (length == 0 || errno != EAGAIN) return 1;
        if (round % 16 == 0) usleep(30000);
    }
    return DONE;
}
