/* The first code of a packaged program. It finds the dynamic loader in the program's RPATH and
 * starts it, as the kernel would from a fixed path. See README.md.
 *
 * There is no C library yet, and nothing here may need relocation or writable data. */
#include <elf.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stddef.h>
#include <sys/mman.h>
#include <sys/syscall.h>

#include <linux/limits.h>

#include "base/system_call.h"
#include "machine.h"

#define ORIGIN "$ORIGIN"

enum { SEGMENTS_MAX = 16, TEXT_BYTES = 4 * PATH_MAX };

/* What the program had before tools/elf.py added this code, which it follows. */
extern const struct {
    Elf64_Addr entry;
    Elf64_Phdr segments[];
} original __attribute__((visibility("hidden")));

struct program {
    bool is_secure; /* AT_SECURE, as after a change of the SELinux domain */
    const char *interpreter;
    const char *strings;
    Elf64_Dyn *rpath;
};

struct text {
    size_t len;
    char data[TEXT_BYTES];
};

static void *pointer(uintptr_t address)
{
    return (void *)address; /* NOLINT(performance-no-int-to-ptr) */
}

static size_t span(const char *text, char end)
{
    size_t len = 0;

    while (text[len] != '\0' && text[len] != end) {
        len++;
    }
    return len;
}

static bool starts_with(const char *text, const char *start)
{
    while (*start != '\0' && *start == *text++) {
        start++;
    }
    return *start == '\0';
}

/* 0 if there is none. */
static size_t last_slash(const char *path)
{
    size_t at = span(path, '\0');

    while (at > 0 && path[at] != '/') {
        at--;
    }
    return at;
}

static void require(bool ok, const char *message)
{
    if (!ok) {
        (void)SYSCALL(SYS_write, 2, (uintptr_t)message, span(message, '\0'));
        (void)SYSCALL(SYS_exit_group, 127);
        __builtin_unreachable();
    }
}

static void append(struct text *text, const char *more, size_t len)
{
    for (size_t i = 0; i < len && more[i] != '\0'; i++) {
        require(text->len + 1 < TEXT_BYTES, "keelson: the program's path is too long\n");
        text->data[text->len++] = more[i];
    }
    text->data[text->len] = '\0';
}

static uintptr_t map(uintptr_t at, size_t len, unsigned access, long fd, size_t offset)
{
    unsigned flags = MAP_PRIVATE | (at != 0 ? MAP_FIXED : 0) | (fd < 0 ? MAP_ANONYMOUS : 0);
    long result = SYSCALL(SYS_mmap, at, len, access, flags, (uintptr_t)fd, offset);

    require(result > 0, "keelson: cannot map the dynamic loader\n");
    return (uintptr_t)result;
}

/* --- the program ------------------------------------------------------------------------------ */

/* The stack has argc, the arguments, the environment and the auxiliary vector. */
static uintptr_t *auxiliary(uintptr_t *stack, uintptr_t type)
{
    uintptr_t *at = stack + stack[0] + 2;

    while (*at++ != 0) {
    }
    while (*at != type) {
        at += 2;
    }
    return at + 1;
}

static bool gains_privileges(uintptr_t *stack)
{
    return *auxiliary(stack, AT_UID) != *auxiliary(stack, AT_EUID) ||
           *auxiliary(stack, AT_GID) != *auxiliary(stack, AT_EGID) ||
           SYSCALL(SYS_getxattr, (uintptr_t) "/proc/self/exe", (uintptr_t) "security.capability") >
               0;
}

static uintptr_t segment_address(Elf64_Word type)
{
    const Elf64_Phdr *segment = original.segments;

    while (segment->p_type != type) {
        segment++;
    }
    return segment->p_vaddr;
}

static Elf64_Dyn *dynamic_entry(uintptr_t base, Elf64_Sxword tag)
{
    Elf64_Dyn *entry = pointer(base + segment_address(PT_DYNAMIC));

    while (entry->d_tag != tag) {
        entry++;
    }
    return entry;
}

/* --- finding the loader ----------------------------------------------------------------------- */

static void read_folder(const char *link, char folder[PATH_MAX])
{
    long len = SYSCALL(SYS_readlinkat, (uintptr_t)AT_FDCWD, (uintptr_t)link, (uintptr_t)folder,
                       PATH_MAX - 1);

    require(len > 0, "keelson: cannot find the program's directory; mount /proc\n");
    folder[len] = '\0';
    folder[last_slash(folder)] = '\0';
}

/* Appends the first directory of an RPATH, which begins with $ORIGIN. Returns the others. */
static const char *expand(struct text *text, const char *rpath, const char *origin)
{
    size_t len = span(rpath, ':');

    append(text, origin, PATH_MAX);
    append(text, rpath + sizeof ORIGIN - 1, len - (sizeof ORIGIN - 1));
    return rpath + len + (rpath[len] == ':');
}

static void read_parent_folder(char folder[PATH_MAX])
{
    long parent = SYSCALL(SYS_getppid, 0);
    struct text link;

    link.len = 0;
    append(&link, "/proc/", PATH_MAX);
    for (long unit = 1000000000; unit > 0; unit /= 10) {
        append(&link, &"0123456789"[parent / unit % 10], parent >= unit);
    }
    append(&link, "/exe", PATH_MAX);
    read_folder(link.data, folder);
}

/* For when the loader would get $ORIGIN wrong, or ignore it. */
static void replace_origin(const struct program *program, const char *origin)
{
    struct text *text = pointer(map(0, sizeof *text, PROT_READ | PROT_WRITE, -1, 0));

    /* What follows a colon would be relative to the working directory, for runc a container's. */
    require(origin[span(origin, ':')] == '\0', "keelson: the program's path has a colon\n");
    for (const char *rpath = program->strings + program->rpath->d_un.d_val; *rpath != '\0';) {
        append(text, ":", text->len > 0);
        rpath = expand(text, rpath, origin);
    }
    program->rpath->d_un.d_val = (uintptr_t)text->data - (uintptr_t)program->strings;
}

static long open_file(const char *path)
{
    return SYSCALL(SYS_openat, (uintptr_t)AT_FDCWD, (uintptr_t)path, O_RDONLY | O_CLOEXEC);
}

static long open_loader(const struct program *program)
{
    const char *rpath = program->strings + program->rpath->d_un.d_val;
    char origin[PATH_MAX];
    struct text path;
    long fd = -1;

    origin[0] = '\0';
    read_folder("/proc/self/exe", origin);
    if (origin[0] == '\0' || starts_with(origin, "/memfd:")) {
        /* runc executes a sealed copy of itself, which is in no directory. */
        read_parent_folder(origin);
        replace_origin(program, origin);
    } else if (program->is_secure) {
        replace_origin(program, origin);
    }
    while (fd < 0 && *rpath != '\0') {
        path.len = 0;
        rpath = expand(&path, rpath, origin);
        append(&path, program->interpreter + last_slash(program->interpreter), PATH_MAX);
        fd = open_file(path.data);
    }
    /* A program that was copied alone may still work with the system's libraries. */
    fd = fd < 0 ? open_file(program->interpreter) : fd;
    require(fd >= 0, "keelson: this program does not run without the directory lib that came with "
                     "it; link to the program instead of copying it\n");
    return fd;
}

/* --- starting it ------------------------------------------------------------------------------ */

static void map_segment(const Elf64_Phdr *segment, long fd, uintptr_t base, size_t page)
{
    unsigned access = PROT_READ | ((segment->p_flags & PF_W) != 0 ? PROT_WRITE : 0) |
                      ((segment->p_flags & PF_X) != 0 ? PROT_EXEC : 0);
    uintptr_t start = base + segment->p_vaddr;
    size_t skew = start % page;

    (void)map(start - skew, skew + segment->p_memsz, access & ~(unsigned)PROT_EXEC, -1, 0);
    (void)map(start - skew, skew + segment->p_filesz, access, fd, segment->p_offset - skew);
    if (segment->p_memsz > segment->p_filesz) {
        for (uintptr_t at = start + segment->p_filesz; at % page != 0; at++) {
            *(volatile char *)pointer(at) = 0;
        }
    }
}

/* Returns the loader's header, which is at its base address. */
static const Elf64_Ehdr *map_loader(long fd, size_t page)
{
    static const char damaged[] = "keelson: the dynamic loader is damaged; install Keelson again\n";
    long file_size = SYSCALL(SYS_lseek, (uintptr_t)fd, 0, SEEK_END);
    const Elf64_Ehdr *header = pointer(map(0, page, PROT_READ, fd, 0));
    const Elf64_Phdr *segments = (const Elf64_Phdr *)(header + 1);
    size_t size = 0;
    uintptr_t base;

    require(file_size > 0 && starts_with((const char *)header, ELFMAG) &&
                header->e_phoff == sizeof *header && header->e_phnum <= SEGMENTS_MAX,
            damaged);
    for (const Elf64_Phdr *at = segments; at < segments + header->e_phnum; at++) {
        require(at->p_offset + at->p_filesz <= (size_t)file_size, damaged);
        size = at->p_type == PT_LOAD ? at->p_vaddr + at->p_memsz : size;
    }
    base = map(0, size, PROT_NONE, -1, 0);
    for (const Elf64_Phdr *at = segments; at < segments + header->e_phnum; at++) {
        if (at->p_type == PT_LOAD) {
            map_segment(at, fd, base, page);
        }
    }
    (void)SYSCALL(SYS_munmap, (uintptr_t)header, page);
    (void)SYSCALL(SYS_close, (uintptr_t)fd);
    return pointer(base);
}

uintptr_t enter(uintptr_t *stack)
{
    uintptr_t base = (uintptr_t)original.segments - segment_address(PT_PHDR);
    const struct program program = {
        .is_secure = *auxiliary(stack, AT_SECURE) != 0,
        .interpreter = pointer(base + segment_address(PT_INTERP)),
        .strings = pointer(base + dynamic_entry(base, DT_STRTAB)->d_un.d_ptr),
        .rpath = dynamic_entry(base, DT_RPATH),
    };
    const Elf64_Ehdr *loader;

    /* Whoever can link to the program chooses the directory, and so the loader. */
    require(!program.is_secure || !gains_privileges(stack),
            "keelson: this program does not run with a set-ID bit or file capabilities\n");
    loader = map_loader(open_loader(&program), *auxiliary(stack, AT_PAGESZ));
    *auxiliary(stack, AT_BASE) = (uintptr_t)loader;
    *auxiliary(stack, AT_PHDR) = (uintptr_t)original.segments;
    *auxiliary(stack, AT_ENTRY) = base + original.entry;
    return (uintptr_t)loader + loader->e_entry;
}
