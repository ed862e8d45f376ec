// Runs steps on three names, and shows what the names hold. `real_ext4.rs` makes the steps.
//
//   sequence prepare | show | do STEP    One part, for a real ext4.
//   sequence cycle STEP...               Shows what the last power loss has left, prepares again, runs the steps and waits.
//
// A step is `CALL,NAME,FROM,COUNT,MARK`. NAME is an index, and so is FROM for calls with two names. Otherwise FROM and COUNT
// are in KiB. The step writes the letter MARK, and a file that it creates has MARK in its permissions, which identify the file.
#include "check.h"

#define KIB 1024
#define SECTOR 512
#define MUST(call) must(#call, (long)(call))

static const char *names[] = {"a", "b", "folder/c"};
static char bytes[1 << 17] __attribute__((aligned(4096)));

static long must(const char *call, long result) {
    if (result == -1) dprintf(2, "%s fails: %m\n", call), exit(1);
    return result;
}

static void step(const char *text) {
    char call[16], mark;
    int name, from, count;
    if (sscanf(text, "%15[^,],%d,%d,%d,%c", call, &name, &from, &count, &mark) != 5) exit(2);
#define IS(word) !strcmp(call, word)
    const char *path = names[name];
    if (IS("rename")) return (void)MUST(rename(path, names[from]));
    if (IS("link")) return (void)MUST(link(path, names[from]));
    if (IS("unlink")) return (void)MUST(unlink(path));
    int flags = IS("create") ? O_CREAT | O_TRUNC : IS("append") ? O_APPEND : IS("direct") ? O_DIRECT : 0;
    flags |= IS("o_sync") ? O_SYNC : IS("o_dsync") ? O_DSYNC : 0;
    int is_on_folder = IS("folder") || IS("syncfs");
    int file = MUST(is_on_folder ? open(name == 2 ? "folder" : ".", O_RDONLY) : open(path, O_RDWR | flags, 0600 | mark - 'A'));
    long offset = from * KIB, length = count * KIB;
    if (IS("truncate")) MUST(ftruncate(file, offset));
    else if (IS("fallocate")) MUST(fallocate(file, 0, offset, length));
    else if (IS("fsync") || IS("folder")) MUST(fsync(file));
    else if (IS("fdatasync")) MUST(fdatasync(file));
    else if (IS("syncfs")) MUST(syncfs(file));
    else if (IS("range")) MUST(sync_file_range(file, offset, length, SYNC_FILE_RANGE_WRITE_AND_WAIT));
    else if (IS("msync")) {
        void *mapping = (void *)MUST(mmap(0, length, PROT_READ | PROT_WRITE, MAP_SHARED, file, offset));
        MUST(msync(mapping, length, MS_SYNC)), munmap(mapping, length);
    } else MUST(pwrite(file, memset(bytes, mark, length), length, offset));
    close(file);
}

static void prepare(void) {
    for (int name = 0; name < 3; name++) unlink(names[name]);
    mkdir("folder", 0700);
    step("create,0,0,6,A"), step("create,1,0,8,B"), step("syncfs,0,0,0,-");
}

// Prints `-` or `FILE:CONTENT` for each name, with a letter for each sector. `_` is zeros, and `?` is a mixed or short sector.
static void show_names(void) {
    char *end = buffer;
    for (int name = 0; name < 3; name++) {
        struct stat status;
        // A new time of access would be a change for the journal.
        int file = open(names[name], O_RDONLY | O_NOATIME);
        if (file == -1 && errno == ENOENT) {
            end = stpcpy(end, "- ");
            continue;
        }
        MUST(fstat(file, &status));
        long length = MUST(read(file, bytes, sizeof bytes));
        end += sprintf(end, "%c:", 'A' + (status.st_mode & 077));
        for (char *at = bytes; at < bytes + length; at += SECTOR)
            *end++ = at + SECTOR > bytes + length || memcmp(at, at + 1, SECTOR - 1) ? '?' : *at ? *at : '_';
        *end++ = ' ', close(file);
    }
    end[-1] = '\n', write(1, buffer, end - buffer);
}

int main(int count, char **words) {
    umask(0);
    if (!strcmp(words[1], "show")) return show_names(), 0;
    // The pause lets ext4 finish the writes that it has begun, and gives the next step another time of modification.
    if (!strcmp(words[1], "prepare")) return prepare(), usleep(10000);
    if (!strcmp(words[1], "do")) return step(words[2]), usleep(10000);
    show_names(), prepare();
    for (int at = 2; at < count; at++) step(words[at]);
    dprintf(1, "done\n"), pause();
}
