// Files, pipes and sockets.
#include "check.h"
#include <dirent.h>
#include <netinet/in.h>
#include <sys/file.h>
#include <sys/inotify.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/uio.h>
#include <sys/un.h>

// Returns the absolute path of a name in the case's directory. The memory is never freed.
static char *at(const char *name) {
    char *path;
    asprintf(&path, "%s/%s", directory, name);
    return path;
}

static int create(const char *name) { return open(at(name), O_CREAT | O_RDWR, 0700); }

static void paths(void) {
    char buffer[4096] = "";
    struct stat file;
    struct statfs system;
    SHOW(mkdir(at("a"), 0700));
    SHOW(mkdir(at("a"), 0700));
    SHOW(close(creat(at("a/file"), 0600)));
    SHOW(open(at("a/file/"), O_RDONLY));
    SHOW(rename(at("a/file"), at("a/moved")));
    SHOW(link(at("a/moved"), at("hard")));
    SHOW(symlink(at("a/moved"), at("soft")));
    SHOW(readlink(at("soft"), buffer, sizeof buffer) > 0 && !strcmp(buffer, at("a/moved")));
    SHOW(readlink(at("soft"), buffer, 3));
    SHOW(readlink(at("hard"), buffer, sizeof buffer));
    SHOW(strcmp(realpath(at("soft"), NULL), at("a/moved")));
    SHOW(truncate(at("soft"), 5));
    SHOW(chmod(at("soft"), 0640));
    SHOW(chown(at("soft"), -1, -1));
    SHOW(stat(at("soft"), &file) == 0 && file.st_size == 5 && file.st_nlink == 2 && (file.st_mode & 0777) == 0640);
    SHOW(lstat(at("soft"), &file) == 0 && S_ISLNK(file.st_mode));
    SHOW(access(at("hard"), R_OK));
    SHOW(statfs(at("a"), &system));
    SHOW(inotify_add_watch(inotify_init(), at("a"), IN_CREATE));
    SHOW(chdir(at("a")));
    SHOW(strcmp(getcwd(buffer, sizeof buffer), at("a")));
    SHOW(syscall(SYS_getcwd, buffer, 3));
    SHOW(rmdir(at("a")));
    SHOW(unlink("moved"));
    SHOW(rmdir(at("a")));
    SHOW(stat((char *)8, &file));
}

static void execution(void) {
    int script = create("script");
    dprintf(script, "#!/bin/sh\necho executed\n");
    close(script);
    SHOW(execl(at("missing"), "missing", NULL));
    SHOW(execl(at("script"), "script", NULL));
}

static void times_of_files(void) {
    struct stat first, later;
    struct statx extended;
    int file = create("file");
    fstat(file, &first);
    SHOW(labs(time(NULL) - first.st_mtime) < LONG_S && labs(time(NULL) - first.st_ctime) < LONG_S);
    SHOW(futimens(file, (struct timespec[]){{5, 6}, {7, 8}}));
    SHOW(stat(at("file"), &later) == 0 && later.st_atime == 5 && later.st_mtime == 7);
    SHOW(statx(AT_FDCWD, at("file"), 0, STATX_ALL, &extended) == 0 && extended.stx_mtime.tv_sec == 7);
    SHOW(utimensat(AT_FDCWD, at("file"), (struct timespec[]){{9, 0}, {0, UTIME_OMIT}}, 0));
    SHOW(fstat(file, &later) == 0 && later.st_atime == 9 && later.st_mtime == 7);
    SHOW(pwrite(file, "x", 1, 0));
    SHOW(fstat(file, &later) == 0 && later.st_mtime >= first.st_mtime);
    SHOW(fsync(file));
}

// Removes names while it lists a directory that takes several calls.
static void listing(void) {
    char name[200];
    for (int i = 0; i < 300; i++) {
        sprintf(name, "%0150d", i);
        close(create(name));
    }
    int files = 0, others = 0;
    DIR *list = opendir(directory);
    for (struct dirent *entry; (entry = readdir(list));) {
        if (unlinkat(dirfd(list), entry->d_name, 0) == 0) files++;
        else others++;
    }
    SHOW(files);
    SHOW(others);
    rewinddir(list);
    SHOW(syscall(SYS_getdents64, dirfd(list), name, 1));
    SHOW(syscall(SYS_getdents64, dirfd(list), name, sizeof name));
    SHOW(syscall(SYS_getdents64, create("file"), name, sizeof name));
}

static void copying(void) {
    char buffer[10] = "";
    int source = create("source"), target = create("target");
    SHOW(writev(source, (struct iovec[]){{"ab", 2}, {"cde", 3}}, 2));
    SHOW(sendfile(target, source, &(off_t){1}, 100));
    SHOW(ftruncate(target, 3));
    SHOW(pread(target, buffer, sizeof buffer, 0));
    puts(buffer);
}

static void *close_later(void *file) {
    nap();
    close(*(int *)file);
    return NULL;
}

static void locks(void) {
    int first = create("lock"), second = create("lock");
    SHOW(flock(first, LOCK_EX));
    SHOW(flock(second, LOCK_EX | LOCK_NB));
    start_alarms(0);
    SHOW(flock(second, LOCK_EX));
    start_alarms(SA_RESTART);
    spawn(close_later, &first);
    SHOW(flock(second, LOCK_EX));

    int third = create("lock");
    SHOW(fcntl(second, F_OFD_SETLKW, &(struct flock){.l_type = F_WRLCK}));
    spawn(close_later, &second);
    SHOW(fcntl(third, F_OFD_SETLKW, &(struct flock){.l_type = F_WRLCK}));
}

static void pipes(void) {
    int ends[2];
    char byte, block[1024] = "";
    signal(SIGPIPE, SIG_IGN);
    SHOW(pipe2(ends, O_NONBLOCK));
    SHOW(read(ends[0], &byte, 1));
    long room = fcntl(ends[1], F_GETPIPE_SZ);
    while (write(ends[1], block, sizeof block) > 0) room -= sizeof block;
    SHOW(room);
    close(ends[0]);
    SHOW(write(ends[1], "x", 1));

    SHOW(mkfifo(at("fifo"), 0600));
    if (!fork()) write(open(at("fifo"), O_WRONLY), "x", 1), _exit(0);
    SHOW(read(open(at("fifo"), O_RDONLY), &byte, 1));
    wait(NULL);
    mkfifo(at("unopened"), 0600);
    start_alarms(0);
    SHOW(open(at("unopened"), O_RDONLY));
}

static void sockets(void) {
    char buffer[10];
    struct sockaddr_un path = {AF_UNIX};
    strcpy(path.sun_path, at("socket"));
    int server = socket(AF_UNIX, SOCK_STREAM, 0), client = socket(AF_UNIX, SOCK_STREAM, 0);
    SHOW(bind(server, (void *)&path, sizeof path));
    SHOW(listen(server, 1));
    SHOW(connect(client, (void *)&path, sizeof path));
    int peer = accept(server, NULL, NULL);
    SHOW(recv(peer, buffer, sizeof buffer, MSG_DONTWAIT));
    SHOW(send(client, "abc", 3, 0));
    SHOW(sendmsg(client, &(struct msghdr){.msg_iov = &(struct iovec){"de", 2}, .msg_iovlen = 1}, 0));
    SHOW(recvmsg(peer, &(struct msghdr){.msg_iov = &(struct iovec){buffer, 4}, .msg_iovlen = 1}, 0));
    SHOW(readv(peer, &(struct iovec){buffer, sizeof buffer}, 1));
    spawn(close_later, &client);
    SHOW(recv(peer, buffer, sizeof buffer, 0));

    struct sockaddr_in address = {AF_INET, 0, {htonl(INADDR_LOOPBACK)}};
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    SHOW(bind(listener, (void *)&address, sizeof address));
    SHOW(getsockname(listener, (void *)&address, &(socklen_t){sizeof address}) == 0 && address.sin_port != 0);
}

int main(int count, char **arguments) {
    static const struct test_case cases[] = {
        {"paths", paths},     {"execution", execution}, {"times", times_of_files}, {"listing", listing},
        {"copying", copying}, {"locks", locks},         {"pipes", pipes},          {"sockets", sockets},
        {0},
    };
    return run_case(cases, count, arguments);
}
