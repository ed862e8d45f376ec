// Uses the library for Antithesis as its SDKs and its instrumented builds do.
#include "check.h"
#include <dlfcn.h>
#include <stdbool.h>
#include <stdint.h>

#define LIBRARY "/usr/lib/libvoidstar.so"
#define CALL(result, name, ...) ((result (*)())dlsym(library, #name))(__VA_ARGS__)

static void *library;
static uint32_t guards[5];

static void report(const char *text) {
    CALL(void, fuzz_json_data, text, strlen(text));
    CALL(void, fuzz_flush);
}

__attribute__((noinline)) int check_term(void) {
    report("{\"antithesis_assert\": {\"assert_type\": \"always\", \"must_hit\": true, \"hit\": true,\n"
           "\"condition\": false, \"message\": \"terms only grow\"}}");
    return 0;
}

static void cover(void) {
    size_t first = CALL(size_t, init_coverage_module, 70L, "server.sym.tsv");
    T(CALL(bool, notify_coverage, first + 3));
    sleep(2);
    double before = seconds(CLOCK_MONOTONIC);
    for (int round = 0; round < 10000; round++) CALL(bool, notify_coverage, first + 70);
    T(seconds(CLOCK_MONOTONIC) - before < 1e-6);
    // These numbers belong to no module.
    CALL(bool, notify_coverage, first + 71);
    CALL(bool, notify_coverage, -1L);
    CALL(void, __sanitizer_cov_trace_pc_guard, &guards[0]);

    CALL(void, __sanitizer_cov_trace_pc_guard_init, guards, guards + 5);
    CALL(void, __sanitizer_cov_trace_pc_guard, &guards[4]);
    CALL(void, __sanitizer_cov_trace_pc_guard_internal, &guards[1], 0L);
    T(CALL(long, instrumentation_max_abi_version));
    T(CALL(long, instrumentation_request_abi_version, 1L));
    T(CALL(long, instrumentation_request_abi_version, 3L));
    uint64_t lease = CALL(uint64_t, notify_coverage_v2, first + 35, 0L);
    T(lease >> 40 == *CALL(uint64_t *, coverage_lease_generation_addr) && (lease & 0xfffff) > 0);
}

int main(int count, char **arguments) {
    struct stat status;
    if (stat(LIBRARY, &status) || !(library = dlopen(LIBRARY, RTLD_NOW))) return dprintf(1, "no library\n"), 0;
    const char *mode = arguments[1];
    if (!strcmp(mode, "cover")) cover();
    if (!strcmp(mode, "assert")) check_term();
    if (!strcmp(mode, "malformed")) report("{\"antithesis_assert\":");
    if (!strcmp(mode, "huge")) CALL(bool, notify_coverage, CALL(size_t, init_coverage_module, -1L, "huge"));
    if (!strcmp(mode, "random")) dprintf(1, "%lx %lx\n", CALL(long, fuzz_get_random), CALL(long, fuzz_get_random));
    if (!strcmp(mode, "elsewhere")) OK(dlopen("/data/libvoidstar.so", RTLD_NOW));
    return DONE;
}
