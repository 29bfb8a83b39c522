/*
 * probe [stay]: prints what this process may do, as lines of `FACT <tab> VALUE`, and changes nothing outside its container.
 * What it lacks has no line. `DISK` has the numbers of a loop device, and `calls.h` lists the system calls.
 */
#define _GNU_SOURCE
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <glob.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>
#include <unistd.h>

#define EACH(name, ...) for (const char **at = (const char *[]){__VA_ARGS__, NULL}, *name; (name = *at); at++)

static dev_t disk;

/* The lines of the files that match. */
static void lines(const char *pattern) {
  glob_t found;
  if (glob(pattern, GLOB_BRACE, NULL, &found) != 0) return;
  for (char **path = found.gl_pathv, line[8192]; *path; path++) {
    FILE *file = fopen(*path, "r");
    while (file && fgets(line, sizeof line, file)) printf("file %s\t%s\n", *path, strtok(line, "\n") ?: "");
    if (file) fclose(file);
  }
}

static void link_of(const char *fact, const char *name, const char *path) {
  char target[256] = "";
  if (readlink(path, target, sizeof target - 1) > 0) printf("%s %s\t%s\n", fact, name, target);
}

/* It neither reads nor writes. */
static void try_open(const char *fact, const char *path) {
  for (int mode = O_RDONLY; mode <= O_WRONLY; mode++) {
    int file = open(path, mode | O_NOCTTY | O_NONBLOCK);
    if (file >= 0) printf("%s %s %s\tyes\n", mode == O_RDONLY ? "read" : "write", fact, path), close(file);
  }
}

static int device(const char *path, const struct stat *file, int kind, struct FTW *place) {
  if (S_ISLNK(file->st_mode)) link_of("link", path, path);
  if (!S_ISCHR(file->st_mode) && !S_ISBLK(file->st_mode)) return 0;
  /* Other tests add loop devices meanwhile. */
  if (strncmp(path, "/dev/loop", 9) == 0 && file->st_rdev != disk) return 0;
  printf("device %s\t%o %u:%u\n", path, file->st_mode, major(file->st_rdev), minor(file->st_rdev));
  printf("owner %s\t%u:%u\n", path, file->st_uid, file->st_gid);
  if (S_ISBLK(file->st_mode) && file->st_rdev == disk) try_open("device", path);
  return 0;
}

static void devices(void) {
  unsigned high, low;
  sscanf(getenv("DISK"), "%u:%u", &high, &low);
  disk = makedev(high, low);
  nftw("/dev", device, 16, FTW_PHYS);
  EACH(path, "/dev/null", "/dev/zero", "/dev/full", "/dev/random", "/dev/urandom", "/dev/ptmx", "/mnt/disk")
    try_open("device", path);
  EACH(path, "/dev/made", "/tmp/made", "/mnt/data/made") {
    if (mknod(path, S_IFBLK | 0600, disk) == 0) try_open("new device", path), unlink(path);
  }
}

static void files(void) {
  EACH(path, "/", "/tmp", "/dev", "/dev/shm", "/etc/hosts", "/etc/hostname", "/etc/resolv.conf", "/proc/sysrq-trigger",
       "/proc/sys/kernel/core_pattern", "/proc/sys/net/core/somaxconn", "/sys/kernel", "/sys/fs/cgroup", "/mnt/data",
       "/mnt/data/file", "/mnt/file", "/mnt/memory", "/run/secrets/key") {
    if (access(path, W_OK) == 0) printf("writable %s\tyes\n", path);
  }
  EACH(path, "/dev/shm", "/mnt/data", "/mnt/file", "/mnt/memory", "/run/secrets/key") {
    struct stat file;
    if (stat(path, &file) == 0) printf("mode %s\t%o\nowner %s\t%u:%u\n", path, file.st_mode & 07777, path, file.st_uid, file.st_gid);
  }
  EACH(path, "/dev", "/dev/shm", "/mnt/memory") {
    struct statfs system;
    if (statfs(path, &system) == 0) printf("size %s\t%lu\n", path, system.f_blocks * system.f_bsize);
  }
}

static void process(void) {
  char text[256];
  printf("process 1\t%s\n", getpid() == 1 ? "itself" : "another");
  printf("directory\t%s\n", getcwd(text, sizeof text));
  if (gethostname(text, sizeof text) == 0) printf("hostname\t%s\n", text);
  for (char **each = environ; *each; each++) printf("variable %.*s\t%s\n", (int)strcspn(*each, "="), *each, strchr(*each, '=') + 1);
  for (int file = 3; file < 1024; file++) if (fcntl(file, F_GETFD) >= 0) printf("open file %d\tyes\n", file);
  EACH(name, "cgroup", "ipc", "mnt", "net", "pid", "user", "uts") {
    snprintf(text, sizeof text, "/proc/self/ns/%s", name);
    link_of("namespace", name, text);
  }
  lines("/proc/self/{status,limits,mountinfo,oom_score_adj}");
  lines("/proc/sys/{kernel/{domainname,msgmax},net/{core/somaxconn,ipv4/{ip_unprivileged_port_start,ping_group_range}}}");
  lines("/sys/fs/cgroup/{{memory,memory.swap,cpu,pids}.max,memory/memory.{,memsw.}limit_in_bytes,cpu/cpu.cfs_quota_us,pids/pids.max}");
  lines("/etc/{hosts,resolv.conf}");
}

/*
 * No call is carried out. A second filter hands each call with MARK as its last argument to a thread, which answers
 * with PASSED. The kernel asks that thread only if the container's filter does not refuse the call.
 */
#define MARK 0x70726f62
#define PASSED 4000

static void *answer(void *listener) {
  for (;;) {
    struct seccomp_notif call = {0};
    if (ioctl((long)listener, SECCOMP_IOCTL_NOTIF_RECV, &call) != 0) continue;
    ioctl((long)listener, SECCOMP_IOCTL_NOTIF_SEND, &(struct seccomp_notif_resp){.id = call.id, .error = -PASSED});
  }
}

static void try_call(const char *name, long number, long first, long third) {
  int passed = syscall(number, first, 0L, third, 0L, 0L, (long)MARK) < 0 && errno == PASSED;
  /* Takes MARK out of its register, where a call with fewer arguments would leave it. */
  syscall(SYS_getpid, 0L, 0L, 0L, 0L, 0L, 0L);
  if (passed) printf("call %s\tyes\n", name);
}

static void calls(void) {
  struct sock_filter steps[] = {
    BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, args[5])),
    BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, MARK, 0, 1),
    BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF),
    BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
  };
  prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
  long listener = syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_NEW_LISTENER, &(struct sock_fprog){4, steps});
  pthread_t thread;
  if (listener < 0 || pthread_create(&thread, NULL, answer, (void *)listener) != 0) perror("seccomp"), exit(1);
#define CALL(name) try_call(#name, __NR_##name, 0, 0);
#include "calls.h"
  try_call("clone(CLONE_NEWUSER)", SYS_clone, CLONE_NEWUSER, 0);
  try_call("clone(CLONE_NEWNET)", SYS_clone, CLONE_NEWNET, 0);
  try_call("personality(READ_IMPLIES_EXEC)", SYS_personality, 0x400000, 0);
  try_call("socket(AF_ALG)", SYS_socket, AF_ALG, 0);
  try_call("socket(AF_VSOCK)", SYS_socket, AF_VSOCK, 0);
  try_call("socket(NETLINK_AUDIT)", SYS_socket, AF_NETLINK, 9);
}

int main(int count, char **words) {
  process();
  devices();
  files();
  calls();
  puts("end\tyes");
  fflush(stdout);
  signal(SIGTERM, _exit);
  while (count > 1) pause();
}
