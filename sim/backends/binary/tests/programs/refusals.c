// The host cannot judge these calls, because its answers depend on its file systems and on who runs the tests.
#include "check.h"

int main(void) {
    int direct = open("direct", O_RDWR | O_CREAT | O_DIRECT, 0400);
    char *aligned = aligned_alloc(4096, 4096);
    T(write(direct, aligned, 512));
    T(write(direct, aligned, 3));
    T(pwrite(direct, aligned, 512, 1));
    T(pread(direct, aligned + 1, 512, 0));
    T(open("direct", O_WRONLY));
    T(access("direct", W_OK));
    T(fchown(direct, 0, -1));
    T(rename("direct", "/dev/shm/moved"));
    T(link("direct", "/dev/shm/linked"));
}
