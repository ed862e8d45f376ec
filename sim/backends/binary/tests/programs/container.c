// Runs as process 1 and as root in the container that `container.sh` and `containers.rs` both build.
#include "check.h"
#include <grp.h>
#include <linux/capability.h>
#include <sys/auxv.h>
#include <sys/fsuid.h>
#include <sys/prctl.h>
#include <sys/statvfs.h>
#include <sys/un.h>

#define CHILD(...) do { pid_t child = fork(); if (!child) { __VA_ARGS__; _exit(0); } T(status_of(child)); } while (0)

static struct __user_cap_header_struct header = {_LINUX_CAPABILITY_VERSION_3};

static void who(void) {
    unsigned u[3], g[3];
    struct __user_cap_data_struct sets[2];
    getresuid(u, u + 1, u + 2), getresgid(g, g + 1, g + 2), syscall(SYS_capget, &header, sets);
    dprintf(1, "users %d %d %d %d, groups %d %d %d, capabilities %x %x %x, secure %ld\n", u[0], u[1], u[2], setfsuid(-1), g[0], g[1],
            g[2], sets->effective, sets->permitted, sets->inheritable, getauxval(AT_SECURE));
}

static int set_capabilities(unsigned effective, unsigned permitted, unsigned inheritable) {
    struct __user_cap_data_struct sets[2] = {{effective, permitted, inheritable}};
    return syscall(SYS_capset, &header, sets);
}

static void become(int id) { setgroups(1, (gid_t[]){50}), setgid(id), setuid(id); }
static void run(const char *path) { T(execl(path, path, "who", NULL)); }
static void *idle(void *unused) { for (;;) pause(); }

static void look(const char *path) {
    struct stat it = {0};
    stat(path, &it);
    dprintf(1, "%s has mode %o and owner %d:%d\n", path, it.st_mode, it.st_uid, it.st_gid);
}

static void users(void) {
    pthread_t thread;
    who();
    CHILD(pthread_create(&thread, 0, idle, 0), become(7), who(), T(setuid(0)), T(setgid(0)), T(setgroups(0, 0)), run("/program"));
    CHILD(T(seteuid(7)), who(), T(seteuid(8)), T(seteuid(0)), who(), T(setreuid(7, 8)), who(), T(setreuid(8, 7)), who());
    CHILD(T(setresuid(1, 2, 3)), T(setuid(2)), T(setreuid(3, -1)), T(setuid(3)), who(), T(setuid(-1)));
    CHILD(T(setfsuid(7)), who(), T(mkdir("/no", 0)), T(setfsuid(0)), who());
    CHILD(T(setgroups(2, (gid_t[]){9, 4})), T(getgroups(1, (gid_t *)buffer)), T(getgroups(9, (gid_t *)buffer)), T(*buffer));
    CHILD(T(prctl(PR_SET_KEEPCAPS, 1)), become(7), who(), T(prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_RAISE, CAP_KILL, 0, 0)),
          T(set_capabilities(32, 33, 32)), T(set_capabilities(2, 35, 32)),
          T(prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_RAISE, CAP_KILL, 0, 0)), run("/program"));
    CHILD(T(prctl(PR_CAPBSET_DROP, CAP_CHOWN)), T(prctl(PR_CAPBSET_READ, CAP_CHOWN)), T(prctl(PR_CAPBSET_READ, 99)), run("/program"));
    CHILD(T(prctl(PR_SET_SECUREBITS, 3)), T(prctl(PR_SET_SECUREBITS, 2)), run("/program"));
    CHILD(OK(socket(AF_INET, SOCK_RAW, 112)), become(7), OK(socket(AF_INET, SOCK_RAW, 112)));
    chmod("/program", 06755);
    CHILD(become(7), run("/program"));
    CHILD(become(7), T(prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0)), run("/program"));
    chmod("/program", 0750);
    CHILD(become(7), run("/program"));
}

static void permissions(void) {
    umask(0), mkdir("/closed", 0700), mkdir("/sticky", 01777), mkdir("/team", 02770), look("/team");
    chown("/team", 0, 50), chmod("/team", 02770), creat("/sticky/root", 04666), creat("/secret", 0), mkdir("/team/root", 0755), umask(027);
    T(access("/secret", R_OK | W_OK)), T(access("/secret", X_OK));
    CHILD(seteuid(7), T(access("/secret", R_OK)), T(syscall(SYS_faccessat2, AT_FDCWD, "/secret", R_OK, AT_EACCESS)));
    CHILD(become(7), OK(open("/secret", O_RDONLY)), OK(open("/closed/none", O_RDONLY)), OK(open("/closed", O_RDONLY)), T(chdir("/closed")),
          T(mkdir("/closed", 0)), T(symlink("a", "/link")), T(unlink("/secret")), T(truncate("/secret", 0)), T(chmod("/secret", 0777)),
          T(unlink("/sticky/root")), T(rename("/sticky/root", "/sticky/other")), T(rename("/team/root", "/sticky/folder")),
          T(utimensat(AT_FDCWD, "/secret", 0, 0)), T(utimensat(AT_FDCWD, "/sticky/root", 0, 0)),
          T(utimensat(AT_FDCWD, "/sticky/root", (struct timespec[2]){0}, 0)), T(write(open("/sticky/root", O_WRONLY), "x", 1)),
          T(mkdir("/team/sub", 0777)), OK(creat("/sticky/own", 06777)), look("/sticky/own"), T(chown("/sticky/own", 8, -1)),
          T(chown("/sticky/own", -1, 51)), T(chown("/sticky/own", 7, 50)), T(chroot("/")));
    look("/sticky/root"), look("/sticky/own"), look("/team/sub");
    CHILD(T(chroot("/team")), T(chdir("/../../sub")), TEXT(getcwd(buffer, 99), 99), T(access("/program", F_OK)));
}

static void mounts(void) {
    struct statvfs it;
    T(rename("/secret", "/volume/f")), T(link("/secret", "/volume/f")), T(rename("/secret", "/memory/f")), T(rmdir("/volume"));
    T(rename("/secret", "/bound")), T(rename("/bound", "/other")), T(unlink("/bound")), T(write(creat("/bound", 0), "x", 1));
    OK(creat("/fixed/f", 0600)), T(mkdir("/fixed/d", 0700)), T(unlink("/fixed/none")), T(chmod("/fixed", 0)), T(chown("/fixed", 1, 1));
    T(access("/fixed", W_OK)), T(statvfs("/fixed", &it)), T(it.f_flag & ST_RDONLY), look("/memory");
    T(mkdir("/volume/d", 0700)), T(chdir("/volume/d")), TEXT(getcwd(buffer, 99), 99), T(chdir("../../memory/..")), TEXT(getcwd(buffer, 99), 99);
    dup2(open("/volume/d/../../bound", O_PATH), 40), TEXT(buffer, readlink("/proc/self/fd/40", buffer, 99));
}

static void peers(void) {
    struct sockaddr_un address = {AF_UNIX, "/volume/socket"};
    struct ucred peer;
    int listener = socket(AF_UNIX, SOCK_STREAM, 0), size = sizeof peer, ends[2];
    bind(listener, (void *)&address, sizeof address), listen(listener, 5), pipe(ends), dup2(ends[1], 41);
    for (int round = 0; round < 2; round++) {
        CHILD(become(7), T(connect(socket(AF_UNIX, SOCK_STREAM, 0), (void *)&address, sizeof address)),
              OK(open("/proc/self/fd/41", O_WRONLY)), OK(open("/proc/1/fd/41", O_WRONLY)));
        chmod(address.sun_path, 0777), T(chown("/proc/1/fd/41", 7, 7));
    }
    CHILD(OK(open("/proc/1/fd/41", O_WRONLY)));
    getsockopt(accept(listener, 0, 0), SOL_SOCKET, SO_PEERCRED, &peer, (socklen_t *)&size), T(peer.uid), T(peer.gid);
}

static void process_1(void) {
    sigset_t set = {0};
    siginfo_t info;
    T(getpid()), T(getppid()), T(raise(SIGTERM));
    CHILD(T(getpid()), T(kill(1, SIGKILL)), T(kill(1, SIGSTOP)), T(kill(1, SIGINT)), T(kill(-1, 0)), become(7), T(kill(1, 0)));
    sigaddset(&set, SIGTERM), sigprocmask(SIG_BLOCK, &set, 0);
    CHILD(setreuid(7, 0), kill(1, SIGTERM));
    T(sigwaitinfo(&set, &info)), T(info.si_uid), raise(SIGTERM), sigprocmask(SIG_UNBLOCK, &set, 0);
    CHILD(if (!fork()) { while (getppid() != 1) usleep(1000); _exit(3); });
    T(status_of(-1));
}

int main(int count, char **words) {
    // The other modes let the tests look at a container that has no shell.
    if (count == 1) return process_1(), users(), permissions(), mounts(), peers(), DONE;
    if (!strcmp(words[1], "who")) who();
    for (int at = 2; at < count; at++) {
        if (!strcmp(words[1], "look")) look(words[at]);
        for (int fd = open(words[at], O_RDONLY), n; !strcmp(words[1], "cat") && (n = read(fd, buffer, sizeof buffer)) > 0;) write(1, buffer, n);
    }
}
