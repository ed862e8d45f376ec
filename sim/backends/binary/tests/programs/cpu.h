// The instructions that several programs need, for each architecture.
#ifdef __x86_64__
#define MACHINE "x86_64"
#define COUNTER() __builtin_ia32_rdtsc()
#define PAUSE() __builtin_ia32_pause()
#define ROUNDING() (__builtin_ia32_stmxcsr() >> 13)
#define SET_ROUNDING(mode) __builtin_ia32_ldmxcsr(0x1f80 | (mode) << 13)
#define DRAW(pair) __asm__ volatile("1: rdrand %0; jnc 1b; rdseed %k1" : "=r"(pair[0]), "=r"(pair[1]))
#else
#define MACHINE "aarch64"
#define READ(name) ({ unsigned long value; __asm__ volatile("mrs %0, " name : "=r"(value) : : "cc"); value; })
#define COUNTER() READ("cntvct_el0")
#define PAUSE() __asm__ volatile("yield")
#define ROUNDING() (int)(READ("fpcr") >> 22)
#define SET_ROUNDING(mode) __asm__ volatile("msr fpcr, %0" : : "r"((long)(mode) << 22))
// These are RNDR and RNDRRS.
#define DRAW(pair) (pair[0] = READ("s3_3_c2_c4_0"), pair[1] = READ("s3_3_c2_c4_1"))
#endif
