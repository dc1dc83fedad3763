// What the programs that are compared with Linux have in common. Each one runs the case that its
// first argument names, in the empty directory that its second argument names. A case prints only
// what does not depend on the speed of the machine.
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

// Prints an expression with its value, or with its error.
#define SHOW(expression) show(#expression, (errno = 0, (long)(expression)))

// A wait that a case sits out, and a timeout that never expires.
#define SHORT_MS 10
#define LONG_S 600

struct test_case {
    const char *name;
    void (*run)(void);
};

static const char *directory;

static void show(const char *expression, long value) {
    printf("%s = %ld%s%s\n", expression, value, value == -1 ? ": " : "", value == -1 ? strerror(errno) : "");
}

static inline void nap(void) { usleep(SHORT_MS * 1000); }

static inline void ignore(int signal) { (void)signal; }

static inline pthread_t spawn(void *(*function)(void *), void *argument) {
    pthread_t thread;
    pthread_create(&thread, NULL, function, argument);
    return thread;
}

// Sends SIGALRM again and again, so that one of them finds the caller in its next wait.
static inline void start_alarms(int flags) {
    sigaction(SIGALRM, &(struct sigaction){.sa_handler = ignore, .sa_flags = flags}, NULL);
    setitimer(ITIMER_REAL, &(struct itimerval){{0, SHORT_MS * 1000}, {0, SHORT_MS * 1000}}, NULL);
}

// Without arguments, this lists the cases.
static int run_case(const struct test_case *cases, int count, char **arguments) {
    setvbuf(stdout, NULL, _IOLBF, 0);
    for (; cases->name; cases++) {
        if (count < 3) {
            puts(cases->name);
        } else if (!strcmp(cases->name, arguments[1])) {
            directory = arguments[2];
            cases->run();
            return 0;
        }
    }
    return count >= 3;
}
