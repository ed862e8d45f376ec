// Changes its address space with good and bad arguments.
#include "check.h"

#define PAGE 4096L
#define RW (PROT_READ | PROT_WRITE)
#define MAP(address, length, protection, flags) ((char *)mmap(address, length, protection, MAP_PRIVATE | MAP_ANONYMOUS | (flags), -1, 0))
#ifdef __x86_64__
// This is `pushf; popf; lea eax, [rdi + 1]; ret`.
#define INCREMENT "\x9c\x9d\x8d\x47\x01\xc3"
#else
// This is `again: ldxr x1, [sp]; stxr w2, x1, [sp]; cbnz w2, again; add w0, w0, 1; ret`.
#define INCREMENT "\xe1\x7f\x5f\xc8\xe1\x7f\x02\xc8\xc2\xff\xff\x35\x00\x04\x00\x11\xc0\x03\x5f\xd6"
#endif

// Tells with a call whether a byte can be read, and whether it can be written.
static int access_to(char *byte) {
    int ends[2];
    pipe(ends);
    int access = write(ends[1], byte, 1) != 1 ? 0 : read(ends[0], byte, 1) != 1 ? 1 : 2;
    return close(ends[0]), close(ends[1]), access;
}

int main(void) {
    T(MAP(0, 0, RW, 0));
    T(MAP(0, 1L << 60, RW, 0));
    T(MAP(0, -1, RW, 0));
    T(mmap(0, PAGE, RW, MAP_ANONYMOUS, -1, 0));
#ifdef MAP_32BIT
    T(MAP(0, PAGE, RW, MAP_32BIT) < (char *)(1L << 31));
#endif
    char *area = MAP(0, 16 * PAGE, RW, 0), *gap = area + 4 * PAGE;
    T(MAP(area + 1, PAGE, RW, MAP_FIXED));
    T(MAP(area, PAGE, RW, MAP_FIXED_NOREPLACE));
    T(MAP(area, PAGE, RW, 0) == area);
    T(munmap(area + 1, PAGE));
    T(munmap(area, 0));
    T(munmap(area, -1));
    T(munmap(gap, 4 * PAGE - 1) ?: munmap(gap, PAGE) ?: access_to(gap));
    T(MAP(gap + 3 * PAGE, PAGE, PROT_NONE, 0) - gap);
    T(access_to(gap + 3 * PAGE));

    T(mprotect(area + 1, PAGE, PROT_READ));
    T(mprotect(area, PAGE, 0x40));
    T(mprotect(area, -PAGE, PROT_READ));
    T(mprotect(area, PAGE, PROT_WRITE) ?: access_to(area));
    T(mprotect(gap, 0, PROT_READ));
    T(mprotect(gap, PAGE, PROT_READ));
    T(mprotect(gap - PAGE, 2 * PAGE, PROT_READ));
    T(access_to(gap - PAGE));
    T(mprotect(area, 4 * PAGE, RW) ?: access_to(gap - PAGE));
    T(msync(gap, PAGE, MS_ASYNC));
    T(msync(area, PAGE, 64));

    T(madvise(area + 1, PAGE, MADV_NORMAL));
    T(madvise(area, PAGE, 77));
    T(madvise(area, -1, MADV_NORMAL));
    T(madvise(area, 5 * PAGE, MADV_RANDOM));
    T((*area = 1, madvise(area, 5 * PAGE, MADV_DONTNEED)));
    T(*area);
    T(madvise(area, PAGE, MADV_FREE));
    T(madvise(area, PAGE, MADV_REMOVE));
    int file = open("file", O_RDONLY | O_CREAT, 0600);
    char *shown = mmap(area + 15 * PAGE, PAGE, PROT_READ, MAP_SHARED | MAP_FIXED, file, 0);
    T(madvise(shown, PAGE, MADV_FREE));
    T(mprotect(shown, PAGE, RW));

    *area = 7;
    T(mremap(area, PAGE, 0, 0));
    T(mremap(area, PAGE, PAGE, MREMAP_FIXED, gap));
    T(mremap(gap + 3 * PAGE, 2 * PAGE, 3 * PAGE, MREMAP_MAYMOVE));
    T(mremap(gap, PAGE, 2 * PAGE, MREMAP_MAYMOVE));
    T(mremap(area, 4 * PAGE, 6 * PAGE, 0) == area);
    T(mremap(area, 6 * PAGE, 8 * PAGE, 0));
    T(mremap(area, 6 * PAGE, PAGE, 0) == area ? access_to(area + PAGE) : -2);
    char *moved = mremap(area, PAGE, 600 * PAGE, MREMAP_MAYMOVE);
    T(*moved * 10 + access_to(area));
    T(mremap(moved, PAGE, PAGE, MREMAP_MAYMOVE | MREMAP_FIXED, area) == area ? *area : -2);

    // A child of `fork` lacks these pages, and one of `vfork` maps pages for its parent.
    madvise(area, PAGE, MADV_DONTFORK);
    pid_t child = fork();
    if (!child) _exit(MAP(area, PAGE, RW, MAP_FIXED_NOREPLACE) == area);
    T(status_of(child));
    if (!(child = vfork())) _exit(MAP(gap, PAGE, RW, MAP_FIXED_NOREPLACE) == gap);
    T(status_of(child));
    T(MAP(gap, PAGE, RW, MAP_FIXED_NOREPLACE));

#ifdef __aarch64__
    // Redis checks in this way that a child inherits a dirty page as dirty.
    char *dirty = MAP(MAP(0, 3 * PAGE, PROT_READ, 0) + PAGE, PAGE, RW, MAP_FIXED), start[20];
    *dirty = 1, sprintf(start, "\n%lx-", dirty);
    if (!(child = fork())) fread(buffer, 1, sizeof buffer - 1, fopen("/proc/self/smaps", "r")), _exit(atoi(strstr(strstr(buffer, start), "Shared_Dirty:") + 13));
    T(status_of(child));
#endif

    // The generated code runs more often than the supervisor follows it.
    int (*next)(int) = memcpy(MAP(0, PAGE, RW | PROT_EXEC, 0), INCREMENT, sizeof INCREMENT), sum = 0;
    __builtin___clear_cache((char *)next, (char *)next + sizeof INCREMENT);
    for (int round = 0; round < 400; round++) sum = next(sum);
    T(sum + access_to((char *)next));
    return DONE;
}
