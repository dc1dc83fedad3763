// Clocks, timers, futexes, and waits for descriptors.
#include "check.h"
#include <linux/futex.h>
#include <sched.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/timerfd.h>

static const struct timespec SHORT = {0, SHORT_MS * 1000000};
static int ends[2];

static long now_ms(clockid_t clock) {
    struct timespec now;
    clock_gettime(clock, &now);
    return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static void *write_later(void *unused) {
    nap();
    write(ends[1], "x", 1);
    return unused;
}

static void clocks(void) {
    struct timeval wall;
    struct timespec raw;
    SHOW(gettimeofday(&wall, NULL));
    SHOW(syscall(SYS_clock_gettime, CLOCK_REALTIME, &raw));
    SHOW(labs(raw.tv_sec - wall.tv_sec) < LONG_S && labs(time(NULL) - wall.tv_sec) < LONG_S);
    SHOW(labs(now_ms(CLOCK_REALTIME_COARSE) / 1000 - wall.tv_sec) < LONG_S);
    SHOW(syscall(SYS_gettimeofday, &wall, NULL));
    SHOW(syscall(SYS_clock_gettime, CLOCK_MONOTONIC, 8));

    long start = now_ms(CLOCK_MONOTONIC);
    SHOW(syscall(SYS_nanosleep, &SHORT, NULL));
    SHOW(now_ms(CLOCK_MONOTONIC) - start >= SHORT_MS);
    SHOW(clock_nanosleep(CLOCK_REALTIME, TIMER_ABSTIME, &raw, NULL));
    SHOW(nanosleep(&(struct timespec){0, 1000000000}, NULL));
    SHOW(sched_yield());
}

static void selecting(void) {
    fd_set read_set, except_set;
    struct timeval left = {LONG_S, 0};
    pipe(ends);
    FD_ZERO(&read_set);
    FD_SET(ends[0], &read_set);
    spawn(write_later, NULL);
    SHOW(select(ends[0] + 1, &read_set, NULL, NULL, &left));
    SHOW(left.tv_sec < LONG_S && left.tv_sec > 0);

    // A closed pipe is readable, but not exceptional.
    close(ends[1]);
    except_set = read_set;
    SHOW(select(ends[0] + 1, &read_set, NULL, &except_set, NULL));
    SHOW(FD_ISSET(ends[0], &except_set));
    left = (struct timeval){0, SHORT_MS * 1000};
    SHOW(select(ends[0] + 1, NULL, NULL, &read_set, &left));
    SHOW(left.tv_sec + left.tv_usec);
    FD_SET(50, &read_set);
    SHOW(pselect(51, &read_set, NULL, NULL, &SHORT, NULL));

    left = (struct timeval){LONG_S, 0};
    start_alarms(SA_RESTART);
    SHOW(select(0, NULL, NULL, NULL, &left));
    SHOW(left.tv_sec < LONG_S && left.tv_sec > 0);
}

static void polling(void) {
    pipe(ends);
    struct pollfd files[] = {{ends[0], POLLIN, POLLIN}, {-1, POLLIN, 0}, {99, POLLIN, 0}};
    SHOW(poll(files, 2, SHORT_MS));
    SHOW(files[0].revents);
    SHOW(poll(files, 3, -1));
    SHOW(files[2].revents);
    spawn(write_later, NULL);
    SHOW(ppoll(files, 2, NULL, NULL));
    SHOW(files[0].revents);

    struct epoll_event event = {EPOLLIN | EPOLLET, {.u32 = 7}};
    int epoll = epoll_create1(0);
    epoll_ctl(epoll, EPOLL_CTL_ADD, ends[0], &event);
    SHOW(epoll_wait(epoll, &event, 1, -1));
    SHOW(epoll_wait(epoll, &event, 1, SHORT_MS));
    spawn(write_later, NULL);
    SHOW(epoll_pwait(epoll, &event, 1, LONG_S * 1000, NULL));
    SHOW(event.data.u32);
}

static void unread_bytes(void) {
    int count = 0;
    pipe(ends);
    SHOW(read(ends[0], &count, 0));
    spawn(write_later, NULL);
    while (!count) ioctl(ends[0], FIONREAD, &count);
    SHOW(count);
}

static void timers(void) {
    struct itimerval old;
    SHOW(alarm(LONG_S));
    SHOW(getitimer(ITIMER_REAL, &old) == 0 && old.it_value.tv_sec > 0);
    SHOW(alarm(0) > 0);

    sigset_t set;
    siginfo_t info;
    timer_t timer;
    struct itimerspec left;
    sigemptyset(&set);
    sigaddset(&set, SIGUSR1);
    sigprocmask(SIG_BLOCK, &set, NULL);
    struct sigevent event = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGUSR1, .sigev_value.sival_int = 7};
    SHOW(timer_create(CLOCK_MONOTONIC, &event, &timer));
    SHOW(timer_settime(timer, 0, &(struct itimerspec){.it_value = SHORT}, NULL));
    SHOW(sigwaitinfo(&set, &info));
    SHOW(info.si_code == SI_TIMER && info.si_value.sival_int == 7);
    SHOW(timer_gettime(timer, &left) + left.it_value.tv_nsec + timer_getoverrun(timer));
    SHOW(timer_delete(timer));
}

static void timer_files(void) {
    long count;
    struct itimerspec left;
    int original = timerfd_create(CLOCK_MONOTONIC, 0), copy = dup(original);
    close(original);
    SHOW(timerfd_settime(copy, 0, &(struct itimerspec){.it_value = SHORT}, NULL));
    SHOW(read(copy, &count, 8));
    SHOW(count);
    SHOW(timerfd_gettime(copy, &left) + left.it_value.tv_nsec);
    SHOW(timerfd_gettime(1, &left));
}

static int word, other_word;

static long futex(int *address, int operation, int value, const void *fourth, int last) {
    return syscall(SYS_futex, address, operation | FUTEX_PRIVATE_FLAG, value, fourth, &other_word, last);
}

static void *await_word(void *unused) {
    futex(&word, FUTEX_WAIT, 0, NULL, 0);
    return unused;
}

static void futexes(void) {
    SHOW(futex(&word, FUTEX_WAIT, 1, NULL, 0));
    SHOW(futex(&word, FUTEX_WAIT, 0, &SHORT, 0));
    SHOW(futex(&word, FUTEX_WAIT_BITSET, 0, &SHORT, -1));
    SHOW(futex(&word, FUTEX_WAKE, 1, NULL, 0));

    pthread_t waiter = spawn(await_word, NULL);
    SHOW(futex(&word, FUTEX_CMP_REQUEUE, 0, (void *)1, 1));
    while (futex(&word, FUTEX_CMP_REQUEUE, 0, (void *)1, 0) == 0) nap();
    SHOW(futex(&word, FUTEX_WAKE, 1, NULL, 0));
    SHOW(futex(&other_word, FUTEX_WAKE, 1, NULL, 0));
    SHOW(pthread_join(waiter, NULL));

    SHOW(futex(&word, FUTEX_TRYLOCK_PI, 0, NULL, 0));
    SHOW(word == gettid());
    SHOW(futex(&word, FUTEX_LOCK_PI, 0, NULL, 0));
    SHOW(futex(&word, FUTEX_UNLOCK_PI, 0, NULL, 0));
    SHOW(futex(&word, FUTEX_UNLOCK_PI, 0, NULL, 0));
    SHOW(futex(&word, 99, 0, NULL, 0));
}

int main(int count, char **arguments) {
    static const struct test_case cases[] = {
        {"clocks", clocks}, {"select", selecting},        {"poll", polling},    {"unread-bytes", unread_bytes},
        {"timers", timers}, {"timer-files", timer_files}, {"futexes", futexes}, {0},
    };
    return run_case(cases, count, arguments);
}
