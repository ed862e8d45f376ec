// timing CASE client|server: measures how TCP behaves under a fault, and prints lines `figure NAME: NUMBER`.
// The client orders each fault. Natively it runs the command in $FAULT, and in the simulation it prints `fault NAME`.
#include "check.h"

#define CONNECTIONS 40
#define EXCHANGES 50
#define IS(word) !strcmp(name, word)
#define MUST(call) must(#call, (long)(call))

static const char *name;
static struct sockaddr_in server;
static double began;

static long must(const char *call, long result) {
    if (result == -1) dprintf(2, "%s fails: %m\n", call), exit(1);
    return result;
}

static double now(void) { return seconds(CLOCK_MONOTONIC) * 1000; }
static void figure(const char *what, double value) { dprintf(1, "figure %s: %.1f\n", what, value); }
static void set(int socket, int option, int value) { MUST(setsockopt(socket, IPPROTO_TCP, option, &value, sizeof value)); }

static void until(double millis) {
    while (now() < began + millis) usleep((began + millis - now()) * 1000 + 1);
}

static void fault(const char *order) {
    char command[1000];
    if (!getenv("FAULT")) dprintf(1, "fault %s\n", order), usleep(50000);
    else if (snprintf(command, sizeof command, "%s %s", getenv("FAULT"), order), system(command)) exit(1);
}

// The stream of heartbeats stalls once, and begins with the first heartbeat of the cut.
static void watch_heartbeats(int peer) {
    char byte;
    double first = 0, last = 0;
    for (; read(peer, &byte, 1) == 1; last = now()) {
        if (!first) first = last = now();
        if (now() - last > 1000) figure("ms until the last heartbeat", last - first), figure("ms until they resume", now() - first);
    }
}

// It answers each `?`. After a `!` it does what the case needs.
static void *serve(void *argument) {
    int peer = (long)argument;
    char byte = 0;
    set(peer, TCP_NODELAY, 1);
    while (read(peer, &byte, 1) == 1 && byte != '!')
        if (byte == '?') write(peer, &byte, 1);
    if (byte == '!' && IS("one-way")) watch_heartbeats(peer);
    else if (byte == '!') sleep(IS("window-probes") ? 4 : 60);
    while (read(peer, buffer, sizeof buffer) > 0) {}
    return close(peer), NULL;
}

static void answer(int peer) {
    char byte;
    if (MUST(read(peer, &byte, 1)) != 1) exit(1);
}

static double exchange(int peer) {
    double start = now();
    MUST(write(peer, "?", 1)), answer(peer);
    return now() - start;
}

// The exchanges let the estimate of the round trip settle, so that one slow answer on a busy host does not matter.
static int connected(int exchanges) {
    int peer = socket(AF_INET, SOCK_STREAM, 0);
    for (int tries = 0; connect(peer, (void *)&server, sizeof server); tries++) {
        if (tries == 500) must("connect", -1);
        close(peer), usleep(20000), peer = socket(AF_INET, SOCK_STREAM, 0);
    }
    set(peer, TCP_NODELAY, 1);
    while (exchanges--) exchange(peer);
    return peer;
}

static void time_out(int peer) {
    if (read(peer, buffer, 1) != -1 || errno != ETIMEDOUT) dprintf(2, "no ETIMEDOUT: %m\n"), exit(1);
    figure("ms until ETIMEDOUT", now() - began);
}

static void fill_window(int peer) {
    MUST(write(peer, "!", 1));
    began = now();
    for (int round = 1; round <= 10; until(50 * round++))
        while (send(peer, buffer, sizeof buffer, MSG_DONTWAIT) > 0) {}
}

static void await_end(int peer) { MUST(shutdown(peer, SHUT_WR)), MUST(read(peer, buffer, 1)); }
static int by_size(const void *a, const void *b) { return (*(double *)a > *(double *)b) - (*(double *)a < *(double *)b); }

// Each request is written in two parts, which is the pattern that Nagle's algorithm delays.
static double median_of_split_requests(int peer) {
    double times[41];
    for (int at = 0; at < 41; at++) MUST(write(peer, ".", 1)), times[at] = exchange(peer);
    return qsort(times, 41, sizeof *times, by_size), times[20];
}

static double waits[CONNECTIONS][EXCHANGES];
static int peers[CONNECTIONS];

static void *exchange_often(void *number) {
    for (int at = 0; at < EXCHANGES; at++) waits[(long)number][at] = exchange(peers[(long)number]);
    return 0;
}

// The limits lie between the times at which a lost packet is repeated.
static void lose_packets(void) {
    pthread_t threads[CONNECTIONS];
    for (int at = 0; at < CONNECTIONS; at++) peers[at] = connected(50);
    fault("loss");
    for (long at = 0; at < CONNECTIONS; at++) pthread_create(&threads[at], 0, exchange_often, (void *)at);
    double slow = 0, slower = 0, sum = 0, all = CONNECTIONS * EXCHANGES;
    for (int at = 0; at < CONNECTIONS; at++) {
        pthread_join(threads[at], 0);
        for (double *wait = waits[at]; wait < waits[at] + EXCHANGES; wait++)
            slow += *wait > 150, slower += *wait > 350, sum += *wait < 1000 ? *wait : 1000;
    }
    figure("percent over 150 ms", 100 * slow / all), figure("percent over 350 ms", 100 * slower / all);
    figure("mean ms, counting at most 1 s each", sum / all);
}

// Each cut heals about halfway between two retransmissions, so that the moment of healing hardly matters.
static void client(void) {
    int peer = connected(50);
    if (IS("connect")) {
        fault("both"), began = now(), peer = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
        connect(peer, (void *)&server, sizeof server), until(8000), fault("heal");
        poll(&(struct pollfd){peer, POLLOUT}, 1, -1), MUST(write(peer, ".", 1));
        figure("ms until it connects", now() - began);
    } else if (IS("back-off")) {
        fault("both"), began = now(), MUST(write(peer, "?", 1)), until(4200), fault("heal"), answer(peer);
        figure("ms until the answer", now() - began);
    } else if (IS("one-way")) {
        MUST(write(peer, "!", 1)), usleep(300000), fault("inbound"), began = now();
        for (int beat = 1; beat <= 42; until(100 * beat++)) MUST(write(peer, ".", 1));
        fault("heal"), await_end(peer);
    } else if (IS("user-timeout")) {
        set(peer, TCP_USER_TIMEOUT, 3000), fault("both"), began = now(), MUST(write(peer, "?", 1)), time_out(peer);
    } else if (IS("keepalive")) {
        began = now(), MUST(setsockopt(peer, SOL_SOCKET, SO_KEEPALIVE, &(int){1}, sizeof(int)));
        set(peer, TCP_KEEPIDLE, 3), set(peer, TCP_KEEPINTVL, 1), set(peer, TCP_KEEPCNT, 3), fault("both"), time_out(peer);
    } else if (IS("window-timeout")) {
        set(peer, TCP_USER_TIMEOUT, 3000), fill_window(peer), time_out(peer);
    } else if (IS("window-probes")) {
        // The server opens its window during the cut, so only a probe can find that out.
        fill_window(peer), fault("both"), until(4500), fault("heal"), await_end(peer);
        figure("ms until all has arrived", now() - began);
    } else if (IS("nagle")) {
        figure("median ms with TCP_NODELAY", median_of_split_requests(peer));
        set(peer, TCP_NODELAY, 0), figure("median ms without it", median_of_split_requests(peer));
    } else if (IS("loss")) lose_packets();
}

int main(int count, char **words) {
    name = words[1], server = (struct sockaddr_in){AF_INET, htons(7000), {inet_addr("10.1.0.1")}};
    if (!strcmp(words[2], "client")) return client(), DONE;
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    MUST(bind(listener, (void *)&server, sizeof server)), MUST(listen(listener, 64));
    for (pthread_t thread;;) pthread_create(&thread, 0, serve, (void *)MUST(accept(listener, 0, 0)));
}
