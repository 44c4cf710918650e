#include "host/sensors.h"

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>
#include "host/clock.h"

// The start of a file; empty if it cannot be read.
static void read_start(int folder, const char *name, char *out, size_t size)
{
    int fd = openat(folder, name, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    ssize_t got = fd < 0 ? 0 : read(fd, out, size - 1);
    if (fd >= 0) close(fd);
    out[got > 0 ? got : 0] = 0;
}

// Returns `out`.
static char *read_line(int folder, const char *name, char *out, size_t size)
{
    read_start(folder, name, out, size);
    out[strcspn(out, "\n")] = 0;
    return out;
}

static bool says(int supply, const char *name, const char *value)
{
    char line[32];
    return strcmp(read_line(supply, name, line, sizeof line), value) == 0;
}

// NaN if there is none.
static double read_number(int supply, const char *name)
{
    char line[32], *end;
    long long value = strtoll(read_line(supply, name, line, sizeof line), &end, 10);
    return end == line ? NAN : (double)value;
}

// A driver counts either energy or charge. Not finite if it has neither.
static double share_of_full(int supply, const char *energy, const char *charge)
{
    double share = read_number(supply, energy) / read_number(supply, "energy_full");
    return isfinite(share) ? share : read_number(supply, charge) / read_number(supply, "charge_full");
}

static uint32_t thousandths(double share, uint32_t max)
{
    if (!isfinite(share) || share < 0) return 0;
    return share * 1000 < max ? (uint32_t)(share * 1000 + 0.5) : max;
}

// For drivers that know only a level. Low and Critical lie below the defaults of battery-low and battery-critical.
static double share_of_level(int supply)
{
    static const struct {
        const char *name;
        double share;
    } levels[] = {{"Critical", 0.05}, {"Low", 0.2}, {"Normal", 0.6}, {"High", 0.8}, {"Full", 1}};
    char level[32];
    read_line(supply, "capacity_level", level, sizeof level);
    for (size_t i = 0; i < sizeof levels / sizeof *levels; i++) {
        if (!strcmp(level, levels[i].name)) return levels[i].share;
    }
    return NAN;
}

// Mains, USB or a wireless charger. "online" is 2 for one with a programmable voltage.
static bool feeds_us(int supply)
{
    return read_number(supply, "online") > 0 && !says(supply, "type", "Battery") && !says(supply, "scope", "Device");
}

// False: it is not a battery that powers this machine. A wireless mouse has the scope Device.
static bool add_battery(int supply, bool fed, sk_profile *sum)
{
    if (!says(supply, "type", "Battery") && !says(supply, "type", "UPS")) return false;
    if (says(supply, "scope", "Device") || says(supply, "present", "0")) return false;
    double charge = read_number(supply, "capacity") / 100;
    if (!isfinite(charge)) charge = share_of_full(supply, "energy_now", "charge_now");
    if (!isfinite(charge)) charge = share_of_level(supply);
    if (!isfinite(charge)) return false;
    sum->battery += thousandths(charge, SK_PROFILE_FULL);
    char status[32];
    read_line(supply, "status", status, sizeof status);
    if (!strcmp(status, "Charging") || !strcmp(status, "Full") || !strcmp(status, "Not charging")) return true;
    if (fed && strcmp(status, "Discharging") != 0) return true; // a fuel gauge may not know
    sum->charging = false;
    sum->drain += thousandths(fabs(share_of_full(supply, "power_now", "current_now")), SK_PROFILE_DRAIN_MAX);
    return true;
}

// -1: there are no more.
static int next_supply(DIR *folder)
{
    int supply = -1;
    for (const struct dirent *entry; supply < 0 && (entry = readdir(folder));) {
        if (entry->d_name[0] != '.') supply = openat(dirfd(folder), entry->d_name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    }
    return supply;
}

// Several batteries count as their mean.
static sk_profile read_batteries(const char *path)
{
    DIR *folder = path && *path ? opendir(path) : NULL;
    if (!folder) return (sk_profile){0};
    sk_profile sum = {.has_battery = true, .charging = true};
    uint32_t count = 0;
    bool fed = false;
    for (int supply; (supply = next_supply(folder)) >= 0; close(supply)) fed |= feeds_us(supply);
    rewinddir(folder);
    for (int supply; (supply = next_supply(folder)) >= 0; close(supply)) count += add_battery(supply, fed, &sum);
    closedir(folder);
    if (!count) return (sk_profile){0};
    sum.battery /= count;
    sum.drain /= count;
    return sum;
}

// Leaves out our own time. That would follow leadership to the next node, and drive it on from there.
static uint32_t read_load(sk_sensors *sensors)
{
    enum { IDLE = 3, IO_WAIT = 4, COLUMNS = 8 };
    char line[256], *at = line + 4;
    if (strncmp(read_line(AT_FDCWD, "/proc/stat", line, sizeof line), "cpu ", 4) != 0) return 0;
    sk_cpu_time own = sk_clock_cpu();
    sk_sensors before = *sensors;
    *sensors = (sk_sensors){.own = own.user + own.system};
    sk_ns tick = SK_S / (sk_ns)sysconf(_SC_CLK_TCK);
    for (int column = 0; column < COLUMNS; column++) {
        sk_ns time = strtoull(at, &at, 10) * tick;
        sensors->total += time;
        if (column != IDLE && column != IO_WAIT) sensors->busy += time;
    }
    if (!before.total) return 0;
    double others = (double)(int64_t)(sensors->busy - before.busy) - (double)(sensors->own - before.own);
    return thousandths(others / (double)(sensors->total - before.total), SK_PROFILE_FULL);
}

sk_profile sk_sensors_read(sk_sensors *sensors, const char *power_supply)
{
    sk_profile profile = read_batteries(power_supply);
    profile.processor = read_load(sensors);
    return profile;
}

sk_capacity sk_sensors_capacity(const char *directory)
{
    sk_capacity found = {0};
    struct statvfs disk;
    if (directory && !statvfs(directory, &disk)) {
        found.disk_free = (uint64_t)disk.f_bavail * disk.f_frsize;
        found.disk_total = (uint64_t)disk.f_blocks * disk.f_frsize;
        found.inodes_free = disk.f_favail;
        found.inodes_total = disk.f_files;
    }
    char text[160]; // these are the first and third line
    read_start(AT_FDCWD, "/proc/meminfo", text, sizeof text);
    const char *total = strstr(text, "MemTotal:"), *available = strstr(text, "MemAvailable:");
    if (total && available) {
        found.memory_total = strtoull(strchr(total, ':') + 1, NULL, 10) * 1024;
        found.memory_free = strtoull(strchr(available, ':') + 1, NULL, 10) * 1024;
    }
    return found;
}

// A board has a device tree, which a PC lacks and a container hides. A Raspberry Pi 5 has a clock with or without a
// battery, and tells its voltage. Other boards keep their time only with a module on the I2C bus.
bool sk_sensors_lack_clock_battery(const char *sys)
{
    const double flat_microvolts = 1000 * 1000;
    char path[PATH_MAX], device[PATH_MAX];
    snprintf(path, sizeof path, "%s/firmware/devicetree/base/model", sys);
    if (access(path, F_OK)) return false;
    snprintf(path, sizeof path, "%s/class/rtc/rtc0", sys);
    if (!realpath(path, device)) return true;
    snprintf(path, sizeof path, "%s/class/rtc/rtc0/battery_voltage", sys);
    bool is_charged = read_number(AT_FDCWD, path) >= flat_microvolts;
    return !is_charged && !strstr(device, "/i2c-");
}
