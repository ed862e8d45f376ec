/* Reports the coverage of a program that GCC has compiled with -fsanitize-coverage=trace-pc to libvoidstar.so.
 * Compile this file without that option. Each call of the hook in the program's code is one edge. */
#include <dlfcn.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

extern const char __executable_start[], etext[];
static bool (*notify)(size_t);
static size_t first;
/* The edge of each return address, or 0 if it needs no report. */
static uint32_t *edges;

void __sanitizer_cov_trace_pc(void) {
    if (!notify) return;
    uint32_t *edge = &edges[(const char *)__builtin_return_address(0) - __executable_start];
    if (*edge && !notify(first + *edge)) *edge = 0;
}

static bool follows_call_of_hook(const char *address) {
    int32_t word;
    memcpy(&word, address - 4, 4);
#ifdef __aarch64__
    bool is_call = (uintptr_t)address % 4 == 0 && (uint32_t)word >> 26 == 0x25;
    intptr_t distance = ((int32_t)((uint32_t)word << 6) >> 4) - 4;
#else
    bool is_call = (uint8_t)address[-5] == 0xe8;
    intptr_t distance = word;
#endif
    return is_call && (intptr_t)address + distance == (intptr_t)__sanitizer_cov_trace_pc;
}

__attribute__((constructor)) static void register_edges(void) {
    void *library = dlopen("/usr/lib/libvoidstar.so", RTLD_NOW);
    if (!library) return;
    size_t size = etext - __executable_start, count = 0;
    edges = calloc(size + 1, sizeof *edges);
    for (size_t at = 5; at <= size; at++)
        if (follows_call_of_hook(__executable_start + at)) edges[at] = ++count;
    size_t (*init)(size_t, const char *) = dlsym(library, "init_coverage_module");
    first = init(count, "server");
    notify = dlsym(library, "notify_coverage");
}
