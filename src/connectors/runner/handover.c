#include "connectors/runner/handover.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <signal.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/list.h"
#include "connectors/runner/kinds.h"
#include "kit/process.h"

enum { DESCRIPTOR = 3, SEALS = F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_SEAL };

sk_ns sk_restart_pause(sk_ns last_pause, sk_ns started_at)
{
    const sk_ns least = SK_S, most = 30 * SK_S;
    if (!last_pause || sk_client_now() >= started_at + most) return least;
    return sk_earlier(2 * last_pause, most);
}

bool sk_connector_child_open(sk_connector_child *child, const sk_connector_machine *machine, sk_slice definition)
{
    size_t size = sizeof(sk_connector_handover) + definition.size;
    *child = (sk_connector_child){0};
    int memory = memfd_create("handover", MFD_CLOEXEC | MFD_ALLOW_SEALING);
    if (memory < 0) return false;
    bool sized = !ftruncate(memory, (off_t)size) && !fcntl(memory, F_ADD_SEALS, SEALS);
    sk_connector_handover *shared =
        sized ? mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, memory, 0) : MAP_FAILED;
    if (shared == MAP_FAILED) {
        close(memory);
        return false;
    }
    shared->machine = *machine;
    shared->size = definition.size;
    memcpy(shared->definition, definition.data, definition.size);
    *child = (sk_connector_child){.shared = shared, .mapped = size, .memory = memory};
    return true;
}

bool sk_connector_child_start(sk_connector_child *child, const char *role, const char *name, const char *address)
{
    pid_t pid = sk_fork_bound(SIGTERM);
    child->pid = pid > 0 ? pid : 0;
    if (pid) return pid > 0;
    // The running program, even if an upgrade has replaced its file: both sides must agree on sk_connector_handover.
    if (dup2(child->memory, DESCRIPTOR) == DESCRIPTOR && !fcntl(DESCRIPTOR, F_SETFD, 0))
        execl("/proc/self/exe", "skein", "connector", role, name, "--addr", address, (char *)NULL);
    perror("skein connector: cannot start itself");
    _exit(SK_EXIT_SOFTWARE);
}

void sk_connector_child_close(sk_connector_child *child)
{
    if (child->pid) kill(child->pid, SIGKILL);
    while (child->pid && waitpid(child->pid, NULL, 0) < 0 && errno == EINTR) continue;
    if (child->shared) {
        munmap(child->shared, child->mapped);
        close(child->memory);
    }
    *child = (sk_connector_child){0};
}

// ---- In the child ----

static sk_connector_handover *map_handover(void)
{
    struct stat facts;
    if (fcntl(DESCRIPTOR, F_GET_SEALS) != SEALS || fstat(DESCRIPTOR, &facts)) return NULL;
    size_t size = (size_t)facts.st_size;
    sk_connector_handover *shared = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, DESCRIPTOR, 0);
    close(DESCRIPTOR);
    bool whole = shared != MAP_FAILED && size >= sizeof *shared && shared->size == size - sizeof *shared;
    return whole ? shared : NULL;
}

static bool drop_network_capabilities(void)
{
    const uint32_t kept = ~(1u << CAP_NET_ADMIN | 1u << CAP_NET_RAW);
    struct __user_cap_header_struct head = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct sets[_LINUX_CAPABILITY_U32S_3] = {0};
    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) || syscall(SYS_capget, &head, sets)) return false;
    struct __user_cap_data_struct had = sets[0];
    sets[0] = (struct __user_cap_data_struct){had.effective & kept, had.permitted & kept, had.inheritable & kept};
    return !memcmp(&had, sets, sizeof had) || !syscall(SYS_capset, &head, sets);
}

static void set_endpoints(sk_connector *connector, const sk_connector_machine *machine)
{
    char user[sizeof SK_CONNECTOR_USER + SK_CONNECTOR_NAME_MAX];
    (void)snprintf(user, sizeof user, SK_CONNECTOR_USER "%s", connector->name);
    sk_credentials *login = &connector->node.credentials;
    login->user = sk_connector_keep(connector, sk_slice_text(user));
    login->password = sk_connector_setting(connector, SK_CONNECTOR_SECRET "password");
    if (login->password) sk_connector_hide(connector, sk_slice_text(login->password));
    if (sk_endpoint_parse(machine->mqtt, 0, &connector->mqtt)) connector->mqtt = (sk_endpoint){0};
    connector->mqtt.credentials = *login;
}

bool sk_handover_take(sk_connector *connector, const sk_arguments *arguments)
{
    // Other connectors run as the same user, and must not read this one's memory. Nor is there a core file then.
    prctl(PR_SET_DUMPABLE, 0);
    prctl(PR_SET_NAME, "skein");
    signal(SIGPIPE, SIG_IGN);
    sk_connector_handover *shared = map_handover();
    if (!shared) return sk_connector_refuse(connector, "only skein connector run starts this");
    connector->node = arguments->nodes[0];
    connector->status = &shared->status;
    connector->node_id = shared->machine.node;
    connector->cluster_id = shared->machine.cluster;
    connector->local_files = shared->machine.files;
    if (!sk_connector_decode(connector, sk_slice_make(shared->definition, shared->size)))
        return sk_connector_refuse(connector, "its definition cannot be read");
    connector->kind = sk_connector_kind_named(sk_connector_setting(connector, "kind"));
    set_endpoints(connector, &shared->machine);
    if (!(connector->kind && connector->kind->changes_network) && !drop_network_capabilities())
        return sk_connector_refuse(connector, "cannot give up capabilities: %s", strerror(errno));
    return sk_connector_check(connector);
}

const char *sk_connector_dashboard(const sk_connector *connector)
{
    return connector->status ? SK_CONTAINER(connector->status, sk_connector_handover, status)->machine.dashboard : "";
}

bool sk_handover_leaves(const sk_connector *connector)
{
    return SK_CONTAINER(connector->status, sk_connector_handover, status)->leaves;
}

bool sk_connector_is_site_replaced(const sk_connector *connector)
{
    return SK_CONTAINER(connector->status, sk_connector_handover, status)->is_replaced;
}
