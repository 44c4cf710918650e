#include "host/memory.h"

#include <limits.h>
#include <link.h>
#include <stdbool.h>
#include <stdio.h>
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

// A file that holds one number. UINT64_MAX: there is none, or it says "max".
static uint64_t number_in(const char *path)
{
    unsigned long long value = 0;
    FILE *file = fopen(path, "re");
    bool found = file && fscanf(file, "%llu", &value) == 1;
    if (file) fclose(file);
    return found ? value : UINT64_MAX;
}

// The limit of a cgroup and of all above it. `group`: its path below `root`.
static uint64_t least_of_groups(const char *root, const char *group, const char *name)
{
    uint64_t least = UINT64_MAX;
    for (const char *end = strchr(group, 0); end; end = memrchr(group, '/', (size_t)(end - group))) {
        char path[PATH_MAX];
        int size = snprintf(path, sizeof path, "%s%.*s/%s", root, (int)(end - group), group, name);
        if (size > 0 && (size_t)size < sizeof path) least = sk_min(least, number_in(path));
    }
    return least;
}

// A line is "number:controllers:path", and the path may hold colons too. Above memory.high a process is all but stopped.
uint64_t sk_host_cgroup_memory(const char *list, const char *mount)
{
    uint64_t least = UINT64_MAX;
    char line[PATH_MAX], old_mount[256];
    snprintf(old_mount, sizeof old_mount, "%s/memory", mount);
    FILE *file = fopen(list, "re");
    while (file && fgets(line, sizeof line, file)) {
        line[strcspn(line, "\n")] = 0;
        char *group = line;
        (void)strsep(&group, ":");
        char *controllers = strsep(&group, ":");
        if (!group) continue;
        if (!*controllers) {
            least = sk_min(least, least_of_groups(mount, group, "memory.max"));
            least = sk_min(least, least_of_groups(mount, group, "memory.high"));
        }
        for (const char *name; (name = strsep(&controllers, ","));) {
            if (!strcmp(name, "memory"))
                least = sk_min(least, least_of_groups(old_mount, group, "memory.limit_in_bytes"));
        }
    }
    if (file) fclose(file);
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
