/*
 * Injects disk errors into a real process on Linux with glibc. Preload it:
 *
 *   cc -shared -fPIC -O2 -o diskfaults.so diskfaults.c
 *   LD_PRELOAD=./diskfaults.so DISKFAULTS_FOLDER=/data DISKFAULTS_RULES=/tmp/rules PROGRAM
 *
 * The rules apply to DISKFAULTS_FOLDER and to all files and directories below it. The file DISKFAULTS_RULES may change
 * at any time; replace it with a rename, so that nobody reads half of it. Each line is one rule:
 *
 *   CALL EFFECT [after N] [times N] [name TEXT]
 *
 * CALL    fsync (also fdatasync), fsyncdir (fsync of a directory), write, read, truncate, allocate, open, rename,
 *         unlink, close, list, lock, mkdir, chmod, stat
 * EFFECT  an error such as EIO, ENOSPC, EROFS, EACCES, EINTR;
 *         HANG: wait until the rules change, then follow the new ones;
 *         SHORT: write or read half of the bytes; KILL: end the process as kill -9 does
 * after   let the first N matching calls pass
 * times   apply to N calls only
 * name    only paths that contain TEXT below the folder; of a rename, the new path
 *
 * The first rule that applies to a call decides. A change of the file resets all counts.
 */
#define _GNU_SOURCE
#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <signal.h>
#include <stdarg.h>
#include <stdlib.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

_Static_assert(sizeof(off_t) == 8, "64-bit systems only");

enum { NONE = 0, HANG = -1, SHORT = -2, KILL = -3 }; /* Positive effects are errors. */

struct rule {
    char call[16], name[128];
    int effect;
    long after, times, seen;
};

static const struct { const char *name; int effect; } effects[] = {
    {"HANG", HANG}, {"SHORT", SHORT}, {"KILL", KILL},
    {"EIO", EIO}, {"ENOSPC", ENOSPC}, {"EROFS", EROFS}, {"EACCES", EACCES}, {"EINTR", EINTR}, {"EDQUOT", EDQUOT},
    {"EPERM", EPERM}, {"ENOENT", ENOENT}, {"EEXIST", EEXIST}, {"EINVAL", EINVAL}, {"EMFILE", EMFILE},
    {"ENOMEM", ENOMEM}, {"EFBIG", EFBIG}, {"ESTALE", ESTALE}, {"ENOLCK", ENOLCK}, {"ENOTSUP", ENOTSUP},
    {"EBUSY", EBUSY},
};

static char folder[PATH_MAX];
static const char *rules_file;
static char text[8192]; /* What the rules were made from. */
static struct rule rules[64];
static int rule_count;
static long generation; /* Counts the changes of the rules. */
static pthread_mutex_t gate = PTHREAD_MUTEX_INITIALIZER;

typedef void *(*dlsym_function)(void *, const char *);
static dlsym_function real_dlsym;

/* P/Invoke asks libc itself for its symbols and would get past the preloaded ones; so dlsym is intercepted below. */
static void find_dlsym(void) {
    static const char *const versions[] = {"GLIBC_2.34", "GLIBC_2.17", "GLIBC_2.2.5"};
    for (int i = 0; !real_dlsym && i < 3; i++) real_dlsym = (dlsym_function)dlvsym(RTLD_NEXT, "dlsym", versions[i]);
}

static void *next(const char *name) {
    if (!real_dlsym) find_dlsym();
    return real_dlsym(RTLD_NEXT, name);
}

#define REAL(name) ({ static __typeof__(&name) real; if (!real) real = (__typeof__(&name))next(#name); real; })

static void fail(const char *message, const char *what) {
    fprintf(stderr, "diskfaults: %s '%s'\n", message, what);
    abort();
}

__attribute__((constructor)) static void start(void) {
    const char *given = getenv("DISKFAULTS_FOLDER");
    rules_file = getenv("DISKFAULTS_RULES");
    if (!given || !rules_file) rules_file = NULL;
    else if (!realpath(given, folder)) strncpy(folder, given, sizeof folder - 1); /* The program will make it. */
}

static void parse(void) {
    char copy[sizeof text], *rest = copy, *line;
    strcpy(copy, text);
    rule_count = 0;
    while ((line = strsep(&rest, "\n"))) {
        char effect[16] = "", key[8], value[128];
        struct rule rule = {.times = LONG_MAX};
        int used = 0, more;
        if (sscanf(line, "%15s %15s%n", rule.call, effect, &used) < 1) continue;
        for (size_t i = 0; i < sizeof effects / sizeof *effects; i++)
            if (!strcmp(effect, effects[i].name)) rule.effect = effects[i].effect;
        for (; sscanf(line + used, "%7s %127s%n", key, value, &more) == 2; used += more) {
            if (!strcmp(key, "after")) rule.after = atol(value);
            else if (!strcmp(key, "times")) rule.times = atol(value);
            else if (!strcmp(key, "name")) strcpy(rule.name, value);
            else fail("unknown word in the rule", line);
        }
        if (!rule.effect || rule_count == sizeof rules / sizeof *rules) fail("cannot follow the rule", line);
        rules[rule_count++] = rule;
    }
}

/* Reads the rules again. A few microseconds, by system calls that nobody intercepts. */
static void refresh(void) {
    char now[sizeof text] = "";
    int file = syscall(SYS_openat, AT_FDCWD, rules_file, O_RDONLY | O_CLOEXEC);
    if (file >= 0) {
        if (syscall(SYS_read, file, now, sizeof now - 1) < 0) now[0] = 0;
        syscall(SYS_close, file);
    }
    if (!strcmp(now, text)) return;
    strcpy(text, now);
    parse();
    generation++;
}

/* The path below the folder; NULL when it is elsewhere. */
static const char *below(const char *path) {
    size_t length = strlen(folder);
    return !strncmp(path, folder, length) && (path[length] == '/' || !path[length]) ? path + length : NULL;
}

static int decide(const char *call, const char *name, long *at) {
    int effect = NONE;
    pthread_mutex_lock(&gate);
    refresh();
    *at = generation;
    for (int i = 0; !effect && i < rule_count; i++) {
        struct rule *rule = &rules[i];
        if (strcmp(rule->call, call) || !strstr(name, rule->name)) continue;
        long seen = rule->seen++;
        if (seen >= rule->after && seen - rule->after < rule->times) effect = rule->effect;
    }
    pthread_mutex_unlock(&gate);
    return effect;
}

static int has_changed(long since) {
    pthread_mutex_lock(&gate);
    refresh();
    int changed = generation != since;
    pthread_mutex_unlock(&gate);
    return changed;
}

/* What is to happen to a call: NONE, SHORT or an error. */
static int effect_on_path(const char *call, const char *path) {
    char whole[PATH_MAX * 2];
    const char *name;
    int error = errno, effect;
    long at;
    if (!rules_file || !path) return NONE;
    if (path[0] != '/' && getcwd(whole, PATH_MAX)) {
        strcat(whole, "/");
        path = strncat(whole, path, PATH_MAX - 1);
    }
    if (!(name = below(path))) return NONE;
    while ((effect = decide(call, name, &at)) == HANG)
        while (!has_changed(at)) nanosleep(&(struct timespec){.tv_nsec = 10 * 1000 * 1000}, NULL);
    if (effect == KILL) {
        kill(getpid(), SIGKILL);
        pause();
    }
    errno = error;
    return effect;
}

/* Takes no lock for what is no file of the folder: signal handlers write to pipes. */
static int effect_on(const char *call, int descriptor) {
    char entry[64], path[PATH_MAX];
    int error = errno;
    if (!rules_file) return NONE;
    snprintf(entry, sizeof entry, "/proc/self/fd/%d", descriptor);
    ssize_t length = syscall(SYS_readlinkat, AT_FDCWD, entry, path, sizeof path - 1);
    errno = error;
    if (length <= 0) return NONE;
    path[length] = 0;
    return effect_on_path(call, path);
}

static int failed(int effect) {
    if (effect <= 0) return 0;
    errno = effect;
    return 1;
}

static size_t part(int effect, size_t count) { return effect == SHORT && count > 1 ? count / 2 : count; }

static int flush_effect(int file) {
    struct stat status;
    int is_directory = rules_file && !fstat(file, &status) && S_ISDIR(status.st_mode);
    return effect_on(is_directory ? "fsyncdir" : "fsync", file);
}

#define EXPORT __attribute__((visibility("default")))

EXPORT int fsync(int file) { return failed(flush_effect(file)) ? -1 : REAL(fsync)(file); }
EXPORT int fdatasync(int file) { return failed(flush_effect(file)) ? -1 : REAL(fdatasync)(file); }

#define WITH_BYTES(function, call, pointer) \
    EXPORT ssize_t function(int file, pointer data, size_t count) { \
        int effect = effect_on(call, file); \
        return failed(effect) ? -1 : REAL(function)(file, data, part(effect, count)); \
    }
#define AT_OFFSET(function, call, pointer) \
    EXPORT ssize_t function(int file, pointer data, size_t count, off_t offset) { \
        int effect = effect_on(call, file); \
        return failed(effect) ? -1 : REAL(function)(file, data, part(effect, count), offset); \
    }
/* A short one ends within its first part. */
#define VECTOR(function, single, call) \
    EXPORT ssize_t function(int file, const struct iovec *parts, int count, off_t offset) { \
        int effect = effect_on(call, file); \
        if (failed(effect)) return -1; \
        return effect == SHORT && count > 0 \
            ? REAL(single)(file, parts[0].iov_base, part(effect, parts[0].iov_len), offset) \
            : REAL(function)(file, parts, count, offset); \
    }
WITH_BYTES(write, "write", const void *)
WITH_BYTES(read, "read", void *)
AT_OFFSET(pwrite, "write", const void *)
AT_OFFSET(pwrite64, "write", const void *)
AT_OFFSET(pread, "read", void *)
AT_OFFSET(pread64, "read", void *)
VECTOR(pwritev, pwrite, "write")
VECTOR(pwritev64, pwrite, "write")
VECTOR(preadv, pread, "read")
VECTOR(preadv64, pread, "read")

#define ON_FILE(function, call, parameters, ...) \
    EXPORT int function parameters { return failed(effect_on(call, file)) ? -1 : REAL(function)(__VA_ARGS__); }
ON_FILE(ftruncate, "truncate", (int file, off_t length), file, length)
ON_FILE(ftruncate64, "truncate", (int file, off_t length), file, length)
ON_FILE(fallocate, "allocate", (int file, int mode, off_t offset, off_t length), file, mode, offset, length)
ON_FILE(fallocate64, "allocate", (int file, int mode, off_t offset, off_t length), file, mode, offset, length)
ON_FILE(flock, "lock", (int file, int operation), file, operation)
ON_FILE(fchmod, "chmod", (int file, mode_t mode), file, mode)

/* Like the kernel, it closes the file whatever it answers. */
EXPORT int close(int file) {
    int effect = effect_on("close", file), result = REAL(close)(file);
    return failed(effect) ? -1 : result;
}

#define ON_PATH(function, call, path, parameters, ...) \
    EXPORT int function parameters { return failed(effect_on_path(call, path)) ? -1 : REAL(function)(__VA_ARGS__); }
ON_PATH(rename, "rename", to, (const char *from, const char *to), from, to)
ON_PATH(link, "rename", to, (const char *from, const char *to), from, to)
ON_PATH(unlink, "unlink", path, (const char *path), path)
ON_PATH(mkdir, "mkdir", path, (const char *path, mode_t mode), path, mode)
ON_PATH(chmod, "chmod", path, (const char *path, mode_t mode), path, mode)

/* The name that the runtime was linked with; newer headers do not have it. */
EXPORT int __xstat64(int version, const char *path, struct stat64 *status);
ON_PATH(__xstat64, "stat", path, (int version, const char *path, struct stat64 *status), version, path, status)

#define OPENS(function) \
    EXPORT int function(const char *path, int flags, ...) { \
        va_list more; \
        va_start(more, flags); \
        mode_t mode = flags & O_CREAT ? va_arg(more, mode_t) : 0; \
        va_end(more); \
        return failed(effect_on_path("open", path)) ? -1 : REAL(function)(path, flags, mode); \
    }
OPENS(open)
OPENS(open64)

EXPORT DIR *opendir(const char *path) { return failed(effect_on_path("list", path)) ? NULL : REAL(opendir)(path); }

#define LISTS(function, entry) \
    EXPORT entry *function(DIR *list) { \
        return failed(effect_on("list", dirfd(list))) ? NULL : REAL(function)(list); \
    }
LISTS(readdir, struct dirent)
LISTS(readdir64, struct dirent64)

static const struct { const char *name; void *function; } intercepted[] = {
#define ENTRY(function) {#function, (void *)function}
    ENTRY(fsync), ENTRY(fdatasync), ENTRY(write), ENTRY(read), ENTRY(pwrite), ENTRY(pwrite64), ENTRY(pread),
    ENTRY(pread64), ENTRY(pwritev), ENTRY(pwritev64), ENTRY(preadv), ENTRY(preadv64), ENTRY(ftruncate),
    ENTRY(ftruncate64), ENTRY(fallocate), ENTRY(fallocate64), ENTRY(flock), ENTRY(fchmod), ENTRY(close), ENTRY(rename),
    ENTRY(link), ENTRY(unlink), ENTRY(mkdir), ENTRY(chmod), ENTRY(open), ENTRY(open64), ENTRY(opendir), ENTRY(readdir),
    ENTRY(readdir64),
};

/* Ends in a jump when optimised, so that the loader still sees the caller, which matters for RTLD_NEXT. */
EXPORT void *dlsym(void *handle, const char *name) {
    if (!real_dlsym) find_dlsym();
    if (handle != RTLD_NEXT)
        for (size_t i = 0; i < sizeof intercepted / sizeof *intercepted; i++)
            if (!strcmp(name, intercepted[i].name)) return intercepted[i].function;
    return real_dlsym(handle, name);
}
