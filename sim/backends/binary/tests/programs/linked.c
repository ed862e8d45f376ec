// Starts itself again and again, so that it gets a loaded copy, and changes what its dynamic linker finds between these rounds.
#include "check.h"
#include <dlfcn.h>
#include <link.h>
#include <sys/auxv.h>

#define STARTS 8

static unsigned long early_random;

static void before_constructors(void) { early_random = *(unsigned long *)getauxval(AT_RANDOM); }
__attribute__((section(".preinit_array"), used)) static void (*first)(void) = before_constructors;

// The C library takes the owner of a mutex from its own copy of the thread's id.
static int knows_its_id(void) {
    pthread_mutex_t mutex = PTHREAD_RECURSIVE_MUTEX_INITIALIZER_NP;
    pthread_mutex_lock(&mutex);
    return mutex.__data.__owner == gettid();
}

static int write_variables(struct dl_phdr_info *object, size_t size, void *file) {
    for (const ElfW(Phdr) *it = object->dlpi_phdr; it < object->dlpi_phdr + object->dlpi_phnum; it++)
        if (it->p_type == PT_LOAD && it->p_flags & PF_W) write(*(int *)file, (void *)(object->dlpi_addr + it->p_vaddr), it->p_memsz);
    return 0;
}

// Written bytes enter the digest of the run, which then covers all variables and what the linker has left on the stack.
static void write_memory(void) {
    int file = open("memory", O_WRONLY | O_CREAT | O_TRUNC, 0600);
    write(file, (char *)&file - 16384, 16384);
    write(file, (void *)pthread_self(), 2048);
    dl_iterate_phdr(write_variables, &file);
}

static int child(void) {
    unsigned long last = 0;
    int file = open("random", O_RDWR | O_CREAT, 0600);
    read(file, &last, sizeof last);
    pwrite(file, &early_random, sizeof last, 0);
    write_memory();
    int has_libm = dlsym(RTLD_DEFAULT, "cos") != 0, has_resolver = dlsym(RTLD_DEFAULT, "ns_initparse") != 0;
    dprintf(1, "id %d, new random bytes %d, libm %d, resolver %d\n", knows_its_id(), last != early_random, has_libm, has_resolver);
    return 0;
}

static void start_round(const char *name, char *program) {
    char *arguments[] = {program, "child", 0}, *variables[] = {"LD_LIBRARY_PATH=first:second", "LD_PRELOAD=chosen.so", 0};
    dprintf(1, "%s\n", name);
    for (int start = 0; start < STARTS; start++) {
        pid_t id = fork();
        if (id == 0) {
            dup2(open("/dev/null", O_WRONLY), 2);
            _exit(execve(program, arguments, variables));
        }
        if (status_of(id) != 0) dprintf(1, "failed\n");
    }
}

static char *path_of(const char *library) {
    struct link_map *map;
    dlinfo(dlopen(library, RTLD_LAZY), RTLD_DI_LINKMAP, &map);
    return map->l_name;
}

static void copy_file(const char *from, const char *to) {
    int input = open(from, O_RDONLY), output = open(to, O_WRONLY | O_CREAT | O_TRUNC, 0700);
    for (long length; (length = read(input, buffer, sizeof buffer)) > 0;) write(output, buffer, length);
    close(input);
    close(output);
}

int main(int count, char **arguments) {
    if (count > 1 && !strcmp(arguments[1], "child")) return child();
    char *libm = path_of("libm.so.6"), *resolver = path_of("libresolv.so.2");
    mkdir("first", 0700);
    mkdir("second", 0700);
    symlink(libm, "second/chosen.so");
    start_round("the same library", arguments[0]);
    if (count > 1) return DONE;

    symlink(resolver, "first/chosen.so");
    start_round("one that was missing", arguments[0]);
    unlink("first/chosen.so");
    start_round("the first one again", arguments[0]);
    copy_file(resolver, "first/chosen.so");
    start_round("a file that can change", arguments[0]);
    copy_file(libm, "first/chosen.so");
    start_round("that file with other bytes", arguments[0]);
    unlink("first/chosen.so");
    start_round("the first one once more", arguments[0]);
    unlink("second/chosen.so");
    start_round("no library", arguments[0]);
    return DONE;
}
