#include "check.h"
#include <spawn.h>
#include <sys/prctl.h>

static void *replace(void *path) { execl(path, "second", "from a thread", 0); }

int main(int count, char **words) {
    if (count > 1) {
        dprintf(1, "%s, %s, %s\n", words[0], words[1], getenv("WORD"));
        T(fcntl(50, F_GETFD));
        T(fcntl(51, F_GETFD));
        T(signal(SIGUSR1, SIG_DFL) == SIG_IGN);
        return 7;
    }
    char self[999] = "";
    int status, ends[2];
    siginfo_t info;
    OK(readlink("/proc/self/exe", self, sizeof self));
    T(wait(&status));
    pid_t parent = getpid(), child = fork();
    if (!child) _exit(getppid() == parent && gettid() == getpid() ? 3 : 4);
    T(waitid(P_PID, child, &info, WEXITED | WNOWAIT) ?: info.si_code * 10 + info.si_status);
    T(status_of(child));
    T(kill(child, 0));

    T(execl("missing", "x", 0));
    T(execl(".", "x", 0));
    int script = creat("script", 0600);
    T(write(script, "nonsense", 8) + close(script));
    T(execl("script", "x", 0));
    T(chmod("script", 0700) ?: execl("script", "x", 0));
    T(execve(self, BAD, 0));
    dup2(1, 50), dup3(1, 51, O_CLOEXEC), signal(SIGUSR1, SIG_IGN);
    if (!(child = vfork())) execle(self, "first", "after vfork", 0, (char *[]){"WORD=set", 0});
    T(status_of(child));
    T(posix_spawn(&child, "missing", 0, 0, (char *[]){"x", 0}, 0));
    if (!(child = fork())) pthread_create(&(pthread_t){0}, 0, replace, self), pause();
    T(status_of(child));
    script = open("script", O_WRONLY | O_TRUNC);
    dprintf(script, "#!/bin/sh -e\necho \"$0 $1\"\nexit 5\n"), close(script);
    T(system("./script word"));

    // A group gets a signal together.
    if (!(child = fork())) pause();
    T(setpgid(child, child) ?: getpgid(child) == child && getpgrp() != child && getsid(child) == getsid(0));
    T(waitpid(child, &status, WNOHANG));
    T(kill(-child, SIGTERM));
    T(waitpid(-child, &status, 0) == child ? status : -2);
    if (!(child = fork())) _exit((setsid() == getpid()) * 2 + (setsid() == -1));
    T(status_of(child));

    // An orphan can ask to hear of its parent's end.
    T(pipe(ends));
    if (!(child = fork())) {
        int ready[2];
        pipe(ready);
        if (!fork()) prctl(PR_SET_PDEATHSIG, SIGKILL), close(ready[1]), pause();
        close(ready[1]), _exit(read(ready[0], buffer, 1));
    }
    T(close(ends[1]) ?: read(ends[0], buffer, 1) + status_of(child));
    T(prctl(PR_SET_PDEATHSIG, 99));
    T(prctl(PR_SET_NAME, "renamed") ?: prctl(PR_GET_NAME, buffer) ?: strcmp(buffer, "renamed"));
    signal(SIGCHLD, SIG_IGN);
    if (!fork()) _exit(0);
    T(wait(&status));
    return DONE;
}
