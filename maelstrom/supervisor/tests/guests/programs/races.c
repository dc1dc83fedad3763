// Answers each line with a number from a counter, in a thread of its own. The argument chooses how.
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static int counter;

// The child inherits the breakpoints of its parent.
static int child_can_unlock(void) {
    pid_t child = fork();
    if (child == 0) {
        pthread_mutex_t own = PTHREAD_MUTEX_INITIALIZER;
        pthread_mutex_lock(&own);
        _exit(pthread_mutex_unlock(&own));
    }
    int status;
    return waitpid(child, &status, 0) == child && status == 0;
}

static void *answer(void *kind) {
    pthread_mutex_lock(&lock);
    int number = ++counter;
    pthread_mutex_unlock(&lock);
    if (strcmp(kind, "read-after-unlock") == 0) number = counter;
    if (strcmp(kind, "forking") == 0 && !child_can_unlock()) number = 0;
    printf("%d\n", number);
    return NULL;
}

int main(int count, char **arguments) {
    setlinebuf(stdout);
    puts("ready");
    for (char line[16]; fgets(line, sizeof line, stdin);) {
        pthread_t thread;
        pthread_create(&thread, NULL, answer, arguments[count - 1]);
        pthread_detach(thread);
    }
}
