#include "host/memory.h"

#include <fcntl.h>
#include <limits.h>
#include <link.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>
#include <uv.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/numbers.h"
#include "host/heap.h"

static void *zeroed(size_t count, size_t size)
{
    SK_ASSERT(size == 0 || count <= SIZE_MAX / size);
    return sk_alloc_zeroed(count * size);
}

void sk_host_own_memory(void)
{
    sk_heap_align();
    int error = uv_replace_allocator(sk_alloc, sk_realloc, zeroed, sk_free);
    SK_ASSERT(error == 0);
}

enum { TEXT_MAX = 4096 }; // of the start of a file

// It begins with a newline, so that each line does. There is nothing more if the file cannot be read.
static void read_text(const char *folder, const char *name, char text[static TEXT_MAX])
{
    char path[PATH_MAX];
    int size = snprintf(path, sizeof path, "%s/%s", folder, name);
    int fd = size > 0 && (size_t)size < sizeof path ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    ssize_t got = fd < 0 ? 0 : read(fd, text + 1, TEXT_MAX - 2);
    if (fd >= 0) close(fd);
    text[0] = '\n';
    text[got > 0 ? got + 1 : 1] = 0;
}

static uint64_t number_after(const char *text, const char *label, uint64_t otherwise)
{
    const char *at = strstr(text, label);
    if (!at) return otherwise;
    char *end;
    uint64_t value = strtoull(at + strlen(label), &end, 10);
    return end == at + strlen(label) ? otherwise : value;
}

// A file that holds one number. UINT64_MAX: there is none, or it says "max".
static uint64_t number_in(const char *folder, const char *name)
{
    char text[TEXT_MAX];
    read_text(folder, name, text);
    return number_after(text, "\n", UINT64_MAX);
}

// The least over a process's cgroups.
typedef struct group_room {
    bool is_wanted;              // else only `limit` is found
    uint64_t limit;              // of memory
    uint64_t memory, swap, both; // what is left. Version 1 limits swap only together with memory
} group_room;

static uint64_t left_of(uint64_t limit, const char *folder, const char *usage, uint64_t cache)
{
    uint64_t used = limit == UINT64_MAX ? UINT64_MAX : number_in(folder, usage);
    return used == UINT64_MAX ? UINT64_MAX : sk_minus(limit, sk_minus(used, cache));
}

// Above memory.high a process is all but stopped. Version 1 writes a huge number for no limit.
static void look_at_group(const char *folder, bool is_old, group_room *room)
{
    uint64_t limit = is_old ? number_in(folder, "memory.limit_in_bytes")
                            : sk_min(number_in(folder, "memory.max"), number_in(folder, "memory.high"));
    room->limit = sk_min(room->limit, limit);
    if (!room->is_wanted) return;
    if (!is_old && room->swap)
        room->swap =
            sk_min(room->swap, left_of(number_in(folder, "memory.swap.max"), folder, "memory.swap.current", 0));
    if (limit > UINT64_MAX / 4) return;
    char stat[TEXT_MAX];
    read_text(folder, "memory.stat", stat);
    uint64_t cache = number_after(stat, is_old ? "\ntotal_active_file " : "\nactive_file ", UINT64_MAX);
    if (cache == UINT64_MAX) return;
    cache += number_after(stat, is_old ? "\ntotal_inactive_file " : "\ninactive_file ", 0) +
             number_after(stat, "\nslab_reclaimable ", 0);
    room->memory =
        sk_min(room->memory, left_of(limit, folder, is_old ? "memory.usage_in_bytes" : "memory.current", cache));
    if (is_old && room->swap)
        room->both = sk_min(room->both, left_of(number_in(folder, "memory.memsw.limit_in_bytes"), folder,
                                                "memory.memsw.usage_in_bytes", cache));
}

// A cgroup and all above it. `group`: its path below the mount.
static void look_at_groups(const char *mount, const char *group, bool is_old, group_room *room)
{
    for (const char *end = strchr(group, 0); end; end = memrchr(group, '/', (size_t)(end - group))) {
        char folder[PATH_MAX];
        int size =
            snprintf(folder, sizeof folder, "%s%s%.*s", mount, is_old ? "/memory" : "", (int)(end - group), group);
        if (size > 0 && (size_t)size < sizeof folder) look_at_group(folder, is_old, room);
    }
}

// A line is "number:controllers:path", and the path may hold colons too.
static void look_at_list(const char *list, const char *mount, group_room *room)
{
    char line[PATH_MAX];
    FILE *file = fopen(list, "re");
    while (file && fgets(line, sizeof line, file)) {
        line[strcspn(line, "\n")] = 0;
        char *group = line;
        (void)strsep(&group, ":");
        char *controllers = strsep(&group, ":");
        if (!group) continue;
        if (!*controllers) look_at_groups(mount, group, false, room);
        for (const char *name; (name = strsep(&controllers, ","));) {
            if (!strcmp(name, "memory")) look_at_groups(mount, group, true, room);
        }
    }
    if (file) fclose(file);
}

uint64_t sk_host_cgroup_memory(const char *list, const char *mount)
{
    group_room room = {.limit = UINT64_MAX};
    look_at_list(list, mount, &room);
    return room.limit;
}

static uint64_t left_of_resource(struct rlimit limit, const char *proc, const char *label)
{
    char status[TEXT_MAX];
    if (limit.rlim_cur == RLIM_INFINITY) return UINT64_MAX;
    read_text(proc, "self/status", status);
    return sk_minus(limit.rlim_cur, number_after(status, label, 0) * 1024);
}

uint64_t sk_host_memory_free(const char *proc, const char *mount)
{
    char text[TEXT_MAX];
    read_text(proc, "meminfo", text);
    uint64_t available = number_after(text, "\nMemAvailable:", UINT64_MAX);
    group_room room = {.is_wanted = true,
                       .memory = available == UINT64_MAX ? UINT64_MAX : available * 1024,
                       .swap = number_after(text, "\nSwapFree:", 0) * 1024,
                       .both = UINT64_MAX};
    snprintf(text, sizeof text, "%s/self/cgroup", proc);
    look_at_list(text, mount, &room);
    uint64_t least = room.memory == UINT64_MAX ? UINT64_MAX : sk_min(room.memory + room.swap, room.both);
    struct rlimit limit;
    if (!getrlimit(RLIMIT_AS, &limit)) least = sk_min(least, left_of_resource(limit, proc, "\nVmSize:"));
    if (!getrlimit(RLIMIT_DATA, &limit)) least = sk_min(least, left_of_resource(limit, proc, "\nVmData:"));
    return least;
}

uint64_t sk_host_memory_total(void)
{
    uint64_t least = sk_host_cgroup_memory("/proc/self/cgroup", "/sys/fs/cgroup");
    least = sk_min(least, SIZE_MAX / 2); // a 32-bit process cannot use all of a large machine
    long pages = sysconf(_SC_PHYS_PAGES), page = sysconf(_SC_PAGESIZE);
    if (pages > 0 && page > 0) least = sk_min(least, (uint64_t)pages * (uint64_t)page);
    struct rlimit limit;
    if (!getrlimit(RLIMIT_AS, &limit) && limit.rlim_cur != RLIM_INFINITY) least = sk_min(least, limit.rlim_cur);
    if (!getrlimit(RLIMIT_DATA, &limit) && limit.rlim_cur != RLIM_INFINITY) least = sk_min(least, limit.rlim_cur);
    return least;
}

// Code that the loader has patched differs from its file.
static bool has_text_relocations(const struct dl_phdr_info *object)
{
    for (size_t i = 0; i < object->dlpi_phnum; i++) {
        if (object->dlpi_phdr[i].p_type != PT_DYNAMIC) continue;
        const ElfW(Dyn) *entry = (const void *)(object->dlpi_addr + object->dlpi_phdr[i].p_vaddr);
        for (; entry->d_tag != DT_NULL; entry++) {
            if (entry->d_tag == DT_TEXTREL || (entry->d_tag == DT_FLAGS && entry->d_un.d_val & DF_TEXTREL)) return true;
        }
    }
    return false;
}

static int release_object(struct dl_phdr_info *object, size_t size, void *context)
{
    if (has_text_relocations(object)) return 0;
    uintptr_t mask = (uintptr_t)sysconf(_SC_PAGESIZE) - 1;
    for (size_t i = 0; i < object->dlpi_phnum; i++) {
        const ElfW(Phdr) *segment = &object->dlpi_phdr[i];
        if (segment->p_type != PT_LOAD || segment->p_flags & PF_W) continue;
        uintptr_t start = object->dlpi_addr + segment->p_vaddr;
        uintptr_t from = (start + mask) & ~mask, to = (start + segment->p_filesz) & ~mask; // whole pages only
        if (from < to) (void)madvise((void *)from, to - from, MADV_DONTNEED);
    }
    return 0;
}

void sk_host_release_code(void)
{
    (void)dl_iterate_phdr(release_object, NULL);
}
