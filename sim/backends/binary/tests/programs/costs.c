// Moves a sample of 64 marks, or plain bytes, as a database does. Each argument is one action, which prints its name when it is done.
#include "check.h"

#define MARKS 64

static char sample[MARKS * 1024];

static void write_all(int file, const char *bytes, size_t length) {
    for (ssize_t written; length > 0 && (written = write(file, bytes, length)) > 0; bytes += written) length -= written;
}

static int create(const char *path) { return open(path, O_WRONLY | O_CREAT, 0600); }

// Passes all bytes on to `to`, or only reads them if that is negative.
static void copy(int from, int to) {
    for (ssize_t length; (length = read(from, buffer, 8192)) > 0;)
        if (to >= 0) write_all(to, buffer, length);
    close(from), close(to);
}

static int connection(int is_server) {
    struct sockaddr_in address = {AF_INET, htons(7000), {inet_addr("10.1.0.1")}};
    int own = socket(AF_INET, SOCK_STREAM, 0);
    if (!is_server) return connect(own, (void *)&address, sizeof address) ? -1 : own;
    bind(own, (void *)&address, sizeof address), listen(own, 1);
    return accept(own, 0, 0);
}

int main(int count, char **actions) {
    memset(sample, '.', sizeof sample);
    for (int mark = 0; mark < MARKS; mark++) sprintf(sample + mark * 1024, "fD~s^P%c%c0", '0' + mark % 32, '0' + mark / 32);
    // The costs apply only once the run has begun.
    sleep(1);
    for (int at = 1; at < count; at++) {
        const char *action = actions[at];
        if (!strcmp(action, "plain"))
            for (int file = create("plain"), turn = 0; turn < 32; turn++) write_all(file, buffer, sizeof buffer);
        if (!strcmp(action, "read-plain")) copy(open("plain", O_RDONLY), -1);
        if (!strcmp(action, "save")) write_all(create("dump"), sample, sizeof sample);
        if (!strcmp(action, "load")) copy(open("dump", O_RDONLY), -1);
        if (!strcmp(action, "send")) copy(open("dump", O_RDONLY), connection(0));
        if (!strcmp(action, "receive")) copy(connection(1), create("dump"));
        if (!strcmp(action, "fork") && fork() == 0) return 0;
        // A thread serves its delay between two slices, so this ends the slice.
        usleep(1);
        dprintf(1, "%s\n", action);
    }
}
