// Processes, signals, and questions about the machine.
#include "check.h"
#include <sched.h>
#include <sys/personality.h>
#include <sys/random.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/sysinfo.h>
#include <sys/times.h>

static void identity(void) {
    char path[64];
    struct stat file;
    struct rlimit limit;
    SHOW(getpid() == gettid());
    SHOW(getppid() != 1 && kill(getppid(), 0) == 0);
    sprintf(path, "/proc/%d/fd", getpid());
    SHOW(stat(path, &file));
    SHOW(prlimit(getpid(), RLIMIT_NOFILE, NULL, &limit) == 0 && limit.rlim_cur > 0);

    pid_t parent = getpid();
    if (!fork()) {
        SHOW(getppid() == parent);
        SHOW(getpgrp() == getpgid(parent));
        SHOW(getsid(0) == getsid(parent));
        SHOW(setpgid(0, 0) == 0 && getpgrp() == getpid());
        _exit(0);
    }
    wait(NULL);
    if (!fork()) {
        SHOW(setsid() == getpid());
        _exit(0);
    }
    wait(NULL);
}

static void children(void) {
    int status;
    siginfo_t info;
    SHOW(wait(&status));
    pid_t child = fork();
    while (!child) pause();
    SHOW(waitpid(child, &status, WNOHANG));
    SHOW(kill(child, SIGTERM));
    SHOW(waitid(P_PID, child, &info, WEXITED | WNOWAIT));
    SHOW(info.si_pid == child && info.si_code == CLD_KILLED);
    SHOW(waitpid(child, &status, 0) == child && WTERMSIG(status) == SIGTERM);

    if (!(child = vfork())) _exit(7);
    SHOW(wait(&status) == child && WEXITSTATUS(status) == 7);
    SHOW(execl("/no/such/program", "program", NULL));
    SHOW(WEXITSTATUS(system("exit 3")));
}

static void interruptions(void) {
    int ends[2], word = 0;
    struct timespec left;
    sigset_t none;
    sigemptyset(&none);
    pipe(ends);
    pid_t child = fork();
    while (!child) pause();

    start_alarms(0);
    SHOW(pause());
    SHOW(sigsuspend(&none));
    SHOW(read(ends[0], &word, 1));
    SHOW(poll(NULL, 0, -1));
    SHOW(nanosleep(&(struct timespec){LONG_S, 0}, &left));
    SHOW(left.tv_sec > 0);
    SHOW(syscall(SYS_futex, &word, 0, 0, NULL));
    SHOW(waitpid(child, NULL, 0));
    kill(child, SIGKILL);

    start_alarms(SA_RESTART);
    SHOW(waitpid(child, NULL, 0) == child);
    if (!(child = fork())) nap(), nap(), write(ends[1], "x", 1), nap(), nap(), _exit(0);
    SHOW(read(ends[0], &word, 1));
    SHOW(waitpid(child, NULL, 0) == child);
}

static void sending(void) {
    sigset_t set;
    siginfo_t info;
    sigemptyset(&set);
    sigaddset(&set, SIGRTMIN);
    sigprocmask(SIG_BLOCK, &set, NULL);
    SHOW(sigtimedwait(&set, &info, &(struct timespec){0, 1000}));
    SHOW(kill(getpid(), SIGRTMIN));
    SHOW(sigwaitinfo(&set, &info) == SIGRTMIN && info.si_pid == getpid());
    SHOW(sigqueue(getpid(), SIGRTMIN, (union sigval){7}));
    SHOW(sigwaitinfo(&set, &info) == SIGRTMIN && info.si_value.sival_int == 7);
    SHOW(pthread_sigqueue(pthread_self(), SIGRTMIN, (union sigval){8}));
    SHOW(sigwaitinfo(&set, &info) == SIGRTMIN && info.si_value.sival_int == 8);
    SHOW(raise(SIGRTMIN));
    SHOW(sigwaitinfo(&set, &info) == SIGRTMIN);
    SHOW(kill(getpid(), 99));
}

static volatile pid_t receiver;
static pthread_barrier_t started;

static void note_receiver(int signal) { (void)signal, receiver = gettid(); }

static void *idle(void *unused) {
    pthread_barrier_wait(&started);
    for (;;) pause();
    return unused;
}

// A signal for the process goes to the main thread, unless that thread blocks it.
static void main_thread(void) {
    sigaction(SIGUSR1, &(struct sigaction){.sa_handler = note_receiver}, NULL);
    pthread_barrier_init(&started, NULL, 5);
    for (int i = 0; i < 4; i++) spawn(idle, NULL);
    pthread_barrier_wait(&started);
    for (int i = 0; i < 5; i++) {
        receiver = 0;
        kill(getpid(), SIGUSR1);
        while (!receiver) nap();
        SHOW(receiver == getpid());
    }

    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, SIGUSR1);
    pthread_sigmask(SIG_BLOCK, &set, NULL);
    receiver = 0;
    kill(getpid(), SIGUSR1);
    while (!receiver) nap();
    SHOW(receiver == getpid());
}

static void machine(void) {
    char bytes[300];
    cpu_set_t cores;
    struct sysinfo system;
    struct rusage usage;
    struct tms ticks;
    struct sched_param parameters;
    SHOW(getrandom(bytes, sizeof bytes, 0));
    SHOW(read(open("/dev/urandom", O_RDONLY), bytes, sizeof bytes));
    SHOW(read(open("/proc/sys/kernel/random/uuid", O_RDONLY), bytes, sizeof bytes));
    SHOW(sched_getaffinity(0, sizeof cores, &cores));
    SHOW(CPU_ISSET(sched_getcpu(), &cores));
    SHOW(CPU_COUNT(&cores) <= get_nprocs_conf());
    SHOW(sched_setaffinity(0, sizeof cores, &cores));
    SHOW(sched_getparam(0, &parameters) + parameters.sched_priority);
    SHOW(sysinfo(&system) == 0 && system.freeram <= system.totalram);
    SHOW(getrusage(RUSAGE_SELF, &usage));
    SHOW(times(&ticks) != -1);
    SHOW(personality(0xffffffff) != -1);
    SHOW(syscall(9999));
}

int main(int count, char **arguments) {
    static const struct test_case cases[] = {
        {"identity", identity},       {"children", children}, {"interruptions", interruptions}, {"sending", sending},
        {"main-thread", main_thread}, {"machine", machine},   {0},
    };
    return run_case(cases, count, arguments);
}
