// filter KIND COMMAND...: runs a command under a seccomp filter, as some hosts do.
#include "check.h"
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/personality.h>
#include <sys/prctl.h>

static struct sock_filter rules[64] = {BPF_STMT(BPF_LD | BPF_W | BPF_ABS, 0)}, *next = rules + 1;

static void answer(unsigned action, int *calls) {
    for (; *calls; calls++) {
        *next++ = (struct sock_filter)BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, *calls, 0, 1);
        *next++ = (struct sock_filter)BPF_STMT(BPF_RET | BPF_K, action);
    }
}

int main(int count, char **words) {
#define KIND(name, action, ...) if (strstr(words[1], name)) answer(action, (int[]){__VA_ARGS__, 0})
    KIND("docker", SECCOMP_RET_ERRNO | EPERM, SYS_personality, SYS_unshare, SYS_setns, SYS_mount, SYS_perf_event_open);
    KIND("docker", SECCOMP_RET_ERRNO | ENOSYS, SYS_clone3);
    KIND("docker-20", SECCOMP_RET_ERRNO | EPERM, SYS_process_vm_readv, SYS_process_vm_writev);
    // Nothing listens to these notifications, so a call fails if it meets the filter.
    KIND("wsl", SECCOMP_RET_USER_NOTIF, SYS_bind, SYS_listen);
    KIND("deadly", SECCOMP_RET_KILL_PROCESS, SYS_bind, SYS_getppid, SYS_msync);
    KIND("no-ptrace", SECCOMP_RET_ERRNO | EPERM, SYS_ptrace);
    if (strstr(words[1], "legacy-layout")) personality(ADDR_COMPAT_LAYOUT);
    *next++ = (struct sock_filter)BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW);
    prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
    if (!prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &(struct sock_fprog){next - rules, rules})) execvp(words[2], words + 2);
    return perror(words[2]), 99;
}
