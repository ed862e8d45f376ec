// Each case changes files on a new disk, one second after its start. After a power loss the program prints what is left.
#include "check.h"

#define PAGE 4096
#define IS(name) !strcmp(wanted, name)

static int filled(const char *path, int flags, long offset, long length, char byte) {
    int file = open(path, O_RDWR | O_CREAT | flags, 0600);
    pwrite(file, memset(aligned_alloc(PAGE, 4 * PAGE), byte, length), length, offset);
    return file;
}

static char *mapped(int protection) { return mmap(0, 2 * PAGE, protection, MAP_SHARED, open("data", O_RDWR), 0); }

static void act(const char *wanted) {
    char *bytes;
    int file;
    if (IS("overwrite")) filled("data", 0, 0, 2 * PAGE, 'N');
    if (IS("range")) sync_file_range(filled("data", 0, 0, 2 * PAGE, 'N'), PAGE, PAGE, 7), fsync(filled("log", 0, 0, 1, 'x'));
    if (IS("dsync")) filled("data", 0, 0, PAGE, 'N'), filled("data", O_DSYNC, PAGE, PAGE, 'N');
    if (IS("rwf-dsync")) pwritev2(filled("data", 0, 0, PAGE, 'N'), &(struct iovec){"N", 1}, 1, PAGE, RWF_DSYNC);
    if (IS("direct")) filled("data", O_DIRECT, 0, PAGE, 'N');
    if (IS("replace")) close(filled("new", 0, 0, 2 * PAGE, 'N')), rename("new", "data");
    if (IS("rewrite")) close(filled("data", O_TRUNC, 0, 2 * PAGE, 'N')), fsync(filled("log", 0, 0, 1, 'x'));
    if (IS("rewrite-open")) filled("data", O_TRUNC, 0, PAGE, 'N');
    if (!strncmp(wanted, "rename", 6)) fsync(filled("new", 0, 0, 2 * PAGE, 'N')), rename("new", "data");
    if (IS("rename-fdatasync")) fdatasync(filled("log", 0, 0, 1, 'x'));
    if (IS("rename-fsync")) fsync(filled("log", 0, 0, 1, 'x'));
    if (IS("rename-folder")) fsync(open(".", O_RDONLY));
    if (IS("punch")) file = open("data", O_RDWR), fallocate(file, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, 0, PAGE);
    if (IS("store")) mapped(PROT_WRITE)[0] = 'N';
    if (IS("store-then-wake")) for (mapped(PROT_WRITE)[0] = 'N';;) sleep(1);
    if (IS("wake-then-store")) bytes = mapped(PROT_WRITE), sleep(57), bytes[0] = 'N';
    if (IS("mprotect")) mprotect(bytes = mapped(PROT_READ), PAGE, PROT_WRITE), bytes[0] = 'N', mprotect(bytes, PAGE, PROT_READ);
    if (IS("mremap")) {
        char *target = mmap(0, 2 * PAGE, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
        bytes = mremap(mapped(PROT_WRITE), 2 * PAGE, 2 * PAGE, MREMAP_MAYMOVE | MREMAP_FIXED, target);
        bytes[0] = bytes[PAGE] = 'N', msync(bytes + PAGE, 1, MS_SYNC);
    }
    if (IS("munmap")) {
        bytes = mapped(PROT_WRITE), bytes[0] = bytes[PAGE] = 'N', munmap(bytes, PAGE);
        mmap(bytes, PAGE, PROT_READ, MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED, -1, 0), msync(bytes, 2 * PAGE, MS_SYNC);
    }
    // The tests harm the disk during the first second of these cases.
    if (IS("msync-again")) {
        bytes = mapped(PROT_WRITE), bytes[0] = bytes[PAGE] = 'a', T(msync(bytes, 2 * PAGE, MS_SYNC));
        bytes[PAGE + 1] = 'b', T(msync(bytes, 2 * PAGE, MS_SYNC));
    }
    if (IS("openers")) {
        int other = open("data", O_RDONLY), writer = filled("data", 0, 0, 1, 'N');
        T(fsync(other)), T(fsync(open("data", O_RDONLY))), T(fsync(writer)), T(fsync(writer));
    }
    if (IS("write-direct") || IS("write-dsync")) {
        file = open("data", O_RDWR | (IS("write-direct") ? O_DIRECT : O_DSYNC)), bytes = memset(aligned_alloc(PAGE, PAGE), 'N', PAGE);
        T(write(file, bytes, PAGE)), TEXT(buffer, pread(open("data", O_RDONLY), buffer, 1, 0));
    }
    if (IS("full")) {
        int log = open("log", O_WRONLY | O_APPEND), data = open("data", O_RDWR), reserved = open("reserved", O_WRONLY);
        T(write(log, buffer, 95)), T(write(log, buffer, PAGE)), T(write(log, buffer, 1));
        T(ftruncate(data, 9 * PAGE)), T(pwrite(data, buffer, 1, 5 * PAGE)), T(fallocate(data, 0, 0, 9 * PAGE));
        T(write(data, buffer, PAGE)), T(write(reserved, buffer, PAGE));
    }
}

int main(int count, char **words) {
    if (access("log", F_OK)) {
        filled("data", 0, 0, 2 * PAGE, 'o'), filled("log", 0, 0, 1, 'o');
        fallocate(open("reserved", O_WRONLY | O_CREAT, 0600), FALLOC_FL_KEEP_SIZE, 0, PAGE);
        sync(), sleep(1), act(words[1]);
    } else {
        // The first byte of each page, with `_` for zero and `-` for none.
        char found[] = "--";
        for (int page = 0; page < 2; page++) pread(open("data", O_RDONLY), found + page, 1, page * PAGE), found[page] = found[page] ?: '_';
        dprintf(1, "%s\n", found);
    }
    pause();
}
