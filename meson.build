# gnu2x is C23, in the spelling that Debian 12's Meson and GCC know. Boards build with those, so use only what GCC 12 has of it.
project('skein', 'c', version: run_command('script/version', check: true).stdout().strip(),
        license: 'Apache-2.0', meson_version: '>=1.0',
        default_options: ['c_std=gnu2x', 'warning_level=2', 'optimization=2', 'debug=false',
                          'b_ndebug=false', 'b_pie=true', 'b_lundef=false'])

cc = meson.get_compiler('c')
add_project_arguments('-D_GNU_SOURCE', '-Wconversion', '-Wno-unused-parameter',
                      cc.get_supported_arguments('-Wshadow=local', '-Wstrict-prototypes', '-Wvla'), language: 'c')
# Sums of products are rounded twice on every processor, or replicas would not agree: no fused multiply and add, no x87.
add_project_arguments('-ffp-contract=off', language: 'c')
# From GCC 15 on, {0} would clear only the first member of a union.
add_project_arguments(cc.get_supported_arguments('-fzero-init-padding-bits=unions'), language: 'c')
if host_machine.cpu_family() == 'x86'
    add_project_arguments('-msse2', '-mfpmath=sse', language: 'c')
endif
if cc.get_id() == 'gcc' and host_machine.cpu_family() == 'x86_64'
    add_project_arguments('-mstringop-strategy=libcall', language: 'c') # `rep movs` starts slowly, and our structs are small
endif
if cc.get_id() == 'clang'
    add_project_arguments('-Wshadow', language: 'c') # its own is as wide as gcc's =local
endif
if get_option('fuzz')
    add_project_arguments('-fsanitize=fuzzer-no-link', language: 'c')
endif
if get_option('verify')
    add_project_arguments('-DSK_VERIFY', language: 'c')
endif
if get_option('b_sanitize') != 'none'
    # What is found ends the program: undefined behaviour that is only printed fails no test.
    add_project_arguments('-fno-sanitize-recover=all', language: 'c')
    add_project_arguments('-DSK_SANITIZED', language: 'c')
    # The checks that sanitizers add make gcc believe in null formats and overlaps.
    add_project_arguments(cc.get_supported_arguments('-Wno-format-truncation', '-Wno-restrict'), language: 'c')
endif
packed = []
if get_option('b_sanitize') == 'none'
    add_project_arguments('-fstack-protector-strong', language: 'c')
    if get_option('optimization') != '0'
        add_project_arguments('-U_FORTIFY_SOURCE', '-D_FORTIFY_SOURCE=2', language: 'c')
    endif
    add_project_link_arguments('-Wl,-z,relro', '-Wl,-z,now', '-Wl,--as-needed', language: 'c')
    add_project_arguments('-ffunction-sections', '-fdata-sections', language: 'c')
    add_project_link_arguments('-Wl,--gc-sections', language: 'c')
    # An older musl ignores packed relocations, and Debian 12's mold writes them so that glibc refuses the program.
    if cc.get_define('__GLIBC__', prefix: '#include <features.h>') != '' and cc.get_linker_id() == 'ld.bfd'
        packed = cc.get_supported_link_arguments('-Wl,-z,pack-relative-relocs')
    endif
endif
# Released programs have no unwind tables, which would be an eighth of their size. With -Ddebug=true they keep them.
lean = get_option('b_lto') and not get_option('debug')
if lean
    lean_args = ['-fno-asynchronous-unwind-tables', '-fno-unwind-tables', '-fno-plt']
    add_project_arguments(lean_args, language: 'c')
    add_project_link_arguments(lean_args, cc.get_supported_link_arguments('-flto=auto'), language: 'c')
endif

include = include_directories('src', 'include', '.')
sources = find_program('script/sources')
threads = dependency('threads')
math = cc.find_library('m', required: false)
xxhash = dependency('libxxhash')
crypto = dependency('nettle')
openssl = dependency('openssl', version: '>=3').partial_dependency(compile_args: true) # loaded on use
uv = dependency('libuv')
uring = dependency('liburing')
jansson = dependency('jansson')
zlib = dependency('zlib')
# Linked into us: LuaJIT has functions of the same names (src/eval/lua/lua51.h).
lua = dependency('lua5.4', static: true)
lzf = cc.find_library('lzf', has_headers: 'liblzf/lzf.h')
tests = get_option('tests')
cmocka = dependency('cmocka', required: tests.length() > 0)

# The core: everything that has no I/O. The simulator and the daemon link the very same objects.
core_sources = run_command(sources, 'src/base', 'src/crypto', 'src/wire', 'src/trust', 'src/tlog', 'src/clock', 'src/detect', 'src/protocol', 'src/data',
                           'src/store', 'src/rdb', 'src/resp', 'src/mqtt', 'src/redis', 'src/acl', 'src/node', 'src/site',
                           'src/server', 'src/promql', check: true).stdout().split()
core_sources += run_command(sources, '--depth1', 'src/eval', check: true).stdout().split()
subdir('src/redis') # command_index
script_sources = run_command(sources, 'src/eval/lua', check: true).stdout().split()
script_objects = []
if lean # LuaJIT's errors unwind through these functions, so they keep their tables
    script_objects = static_library('script', script_sources, c_args: '-fasynchronous-unwind-tables', override_options: ['b_lto=false'],
                                    include_directories: include, dependencies: crypto).extract_all_objects(recursive: false)
else
    core_sources += script_sources
endif
# A plain build compiles the ways of a write, a message and a query for speed, and the rest for size, which keeps the daemon
# small in memory. In the package, its profile decides.
small_args = get_option('optimization') == '2' and not lean ? cc.first_supported_argument('-Oz', '-Os') : []
compact_args = small_args.length() == 0 ? [] : cc.get_supported_arguments(
    '-fno-align-functions', '-fno-align-jumps', '-fno-align-loops', '-freorder-blocks-algorithm=simple')
fast_sources = run_command(sources, 'src/base', 'src/crypto', 'src/wire', 'src/data', 'src/resp', 'src/mqtt', 'src/protocol/raft',
                           'src/node/client', 'src/node/router', 'src/node/engine', 'src/node/space', 'src/site/broker',
                           'src/site/series/format', 'src/site/series/state', 'src/promql', check: true).stdout().split()
fast_sources += run_command(sources, '--depth1', 'src/protocol', 'src/redis', 'src/server', check: true).stdout().split()
# These lie in those folders, but run seldom or briefly: at a start, a repair, an edit, a report or a change of the time.
seldom_sources = ['src/node/engine/mend.c', 'src/node/engine/offer.c', 'src/node/engine/open.c', 'src/node/engine/preview.c',
                  'src/node/engine/transfer.c', 'src/node/space/other_times.c', 'src/node/space/timekeeper.c', 'src/promql/parser.c',
                  'src/protocol/raft/check.c', 'src/site/broker/node/link_status.c', 'src/site/broker/node/restate_retained.c',
                  'src/site/broker/node/status.c', 'src/site/broker/state/addition.c', 'src/site/broker/state/restore.c',
                  'src/site/broker/state/revoke.c', 'src/site/broker/state/unfed.c', 'src/site/series/state/held_level5.c',
                  'src/site/series/state/increase_level5.c', 'src/site/series/state/migration.c', 'src/site/series/state/policy_commands.c',
                  'src/site/series/state/policy_loss.c', 'src/site/series/state/restamp.c', 'src/site/series/state/trash_commands.c',
                  'src/site/series/state/undo.c', 'src/site/series/state/drop_oldest.c', 'src/site/series/state/promql_labels.c',
                  'src/site/series/format/remote_query.c', 'src/site/broker/state/former_rights.c',
                  'src/site/broker/state/moved.c', 'src/site/broker/node/added_subscriptions.c',
                  'src/site/broker/node/link_reports.c', 'src/node/space/controls.c', 'src/node/router/databases.c',
                  'src/protocol/raft/members.c', 'src/protocol/raft/recover.c', 'src/protocol/raft/seats.c', 'src/promql/notes.c',
                  'src/base/time_zone.c', 'src/site/broker/state/commands.c', 'src/site/broker/state/sources.c',
                  'src/site/series/state/ending.c', 'src/site/series/state/policy.c', 'src/node/engine/relog.c',
                  'src/protocol/raft/seating.c', 'src/site/series/state/describe.c', 'src/data/tree_check.c', 'src/base/json_patch.c',
                  'src/promql/lexer.c', 'src/site/broker/node/subscribe.c', 'src/site/broker/node/connect.c',
                  'src/site/broker/node/refusal.c', 'src/protocol/raft/election.c', 'src/protocol/raft/witness.c',
                  'src/site/series/state/overwritten.c', 'src/site/series/state/backfill.c', 'src/promql/doubt.c',
                  'src/site/series/state/patterns.c', 'src/site/series/state/gap_transfer.c', 'src/site/series/state/deleted.c',
                  'src/site/series/state/last_deleted.c', 'src/site/series/format/deleted_periods.c',
                  'src/site/broker/state/bypassed.c', 'src/promql/regex.c']
# An idle node asks these whether work is due. They are linked first, or each would keep the 64 KiB around it in memory.
polled_sources = ['src/site/broker/state/readers.c', 'src/site/broker/state/table.c', 'src/site/broker/state/waiting.c',
                  'src/site/registry/state/rollout.c', 'src/site/registry/state/table.c', 'src/site/rules/state/definition.c',
                  'src/site/series/state/drop_oldest.c', 'src/site/series/state/excess.c', 'src/site/series/state/policy.c',
                  'src/site/series/state/table.c', 'src/site/uplinks/state/table.c']
polled_sources += run_command(sources, 'src/site/broker/node', 'src/site/registry/node', 'src/site/rules/node', 'src/site/series/node',
                              'src/site/uplinks/node', check: true).stdout().split()
linked_sources = polled_sources
foreach file : core_sources
    if file not in polled_sources
        linked_sources += file
    endif
endforeach
hot_sources = []
small_sources = []
foreach file : linked_sources
    if file in fast_sources and file not in seldom_sources
        hot_sources += file
    else
        small_sources += file
    endif
endforeach
small_objects = static_library('small', small_sources, command_index, c_args: small_args, include_directories: include,
                               dependencies: [xxhash, crypto, lua, lzf]).extract_all_objects(recursive: false)
core = static_library('core', hot_sources, command_index, objects: [script_objects, small_objects], c_args: compact_args,
                      include_directories: include, dependencies: [xxhash, math, crypto, lua, lzf])
core_dep = declare_dependency(link_with: core, include_directories: include, dependencies: [xxhash, math, crypto, lua, lzf])

check_sources = run_command(sources, 'check', check: true).stdout().split()
check = static_library('check', check_sources, include_directories: include)
check_dep = declare_dependency(link_with: check, include_directories: include, dependencies: core_dep)

net_sources = run_command(sources, 'src/tls', 'src/net', check: true).stdout().split()
net = static_library('net', net_sources, c_args: small_args, include_directories: include, dependencies: [uring, uv, openssl])
net_dep = declare_dependency(link_with: net, include_directories: include, dependencies: [core_dep, uring, uv])

host_sources = run_command(sources, 'src/host', check: true).stdout().split()
subdir('src/dashboard') # page
llhttp = dependency('libllhttp', method: 'pkg-config', required: false)
if not llhttp.found() # Debian 12 has it as source, in node-llhttp
    if not import('fs').exists('/usr/share/llhttp/llhttp.c')
        error('llhttp is missing: install libllhttp-dev, or on Debian 12 node-llhttp')
    endif
    llhttp_include = include_directories('/usr/share/include/llhttp', is_system: true)
    llhttp = declare_dependency(include_directories: llhttp_include, link_with: static_library(
        'llhttp', '/usr/share/llhttp/api.c', '/usr/share/llhttp/http.c', '/usr/share/llhttp/llhttp.c',
        c_args: ['-w', '-DLLHTTP_STRICT_MODE=1', small_args], include_directories: llhttp_include))
endif
host = static_library('host', host_sources, page, c_args: small_args, include_directories: include, dependencies: [net_dep, uv, llhttp])
host_dep = declare_dependency(link_with: host, include_directories: include, dependencies: [net_dep, uv, threads])

client_sources = run_command(sources, 'src/client', check: true).stdout().split()
client = static_library('client', client_sources, include_directories: include)
client_dep = declare_dependency(link_with: client, include_directories: include, dependencies: net_dep)

# libskein. It has the files of src/tls that it needs, and nothing else of ours: the rest exits when memory runs out.
library_sources = run_command(sources, 'src/library', check: true).stdout().split()
library_needs = [threads, cc.find_library('dl', required: false)]
library_map = meson.project_source_root() / 'src/library/libskein.map'
libskein = both_libraries('skein', library_sources, 'src/tls/blocking.c', 'src/tls/context.c', 'src/tls/dates.c', 'src/tls/openssl.c', 'src/tls/verify.c',
                          'src/tls/x509.c', soversion: '0', install: true, include_directories: include,
                          dependencies: library_needs + [openssl], c_args: ['-fasynchronous-unwind-tables', '-fno-semantic-interposition'],
                          link_args: [packed, '-Wl,--version-script=' + library_map], link_depends: library_map,
                          override_options: ['b_lto=false', 'b_pgo=off'])
install_headers('include/skein/skein.h', subdir: 'skein')
import('pkgconfig').generate(name: 'skein', description: 'Client library for Skein clusters', libraries: ['-L${libdir}', '-lskein'],
                             libraries_private: ['-pthread', '-ldl'])
library_dep = declare_dependency(link_with: static_library('library', library_sources, include_directories: include),
                                 include_directories: include, dependencies: [net_dep, threads])

sim_sources = run_command(sources, 'sim', check: true).stdout().split()
sim_main = []
sim_parts = []
foreach file : sim_sources
    if file == 'sim/main.c'
        sim_main += file
    else
        sim_parts += file
    endif
endforeach
# The simulator and the tests draw small sizes from 64-bit random numbers.
test_args = cc.sizeof('size_t') < 8 ? ['-Wno-conversion'] : []
world = static_library('world', sim_parts, c_args: test_args, include_directories: include)
world_dep = declare_dependency(link_with: world, compile_args: test_args,
                               include_directories: include, dependencies: [core_dep, check_dep])

daemon_main = []
daemon_parts = []
foreach file : run_command(sources, 'src/daemon', check: true).stdout().split()
    if file == 'src/daemon/main.c'
        daemon_main += file
    else
        daemon_parts += file
    endif
endforeach
daemon = static_library('daemon', daemon_parts, c_args: small_args, include_directories: include)
daemon_dep = declare_dependency(link_with: daemon, include_directories: include, dependencies: [host_dep, client_dep, core_dep])
# Linked whole, the core keeps the order of its folders. Parts that a node does not use then lie together, and stay out of memory.
# Linux maps code in blocks of 64 KiB. With that alignment, each start maps the same ones.
is_plain = small_args.length() > 0
skeind = executable('skeind', daemon_main, install: true, link_whole: is_plain ? core : [],
                    link_args: [packed, is_plain ? '-Wl,-z,max-page-size=65536' : []],
                    include_directories: include, dependencies: [daemon_dep, host_dep, core_dep])
cli_main = []
cli_parts = []
foreach file : run_command(sources, 'src/kit', 'src/import', 'src/connectors', 'src/agent', 'src/tools', 'src/cli', check: true).stdout().split()
    if file == 'src/cli/main.c'
        cli_main += file
    else
        cli_parts += file
    endif
endforeach
cli = static_library('cli', cli_parts, include_directories: include, dependencies: [jansson, zlib])
cli_dep = declare_dependency(link_with: [cli, host], include_directories: include, dependencies: [library_dep, client_dep, check_dep, core_dep, jansson, zlib])
skein = executable('skein', cli_main, install: true, link_args: packed, include_directories: include, dependencies: cli_dep)
# The load generator over other systems' wires, for script/bench compare.
if not get_option('fuzz')
    executable('bench-peers', 'bench/peers.c', 'bench/load_etcd.c', 'bench/load_memcached.c', 'bench/load_nats.c', 'bench/load_zookeeper.c',
               build_by_default: tests.length() > 0, include_directories: include, dependencies: cli_dep)
    executable('bench-mqtt', 'bench/mqtt.c', build_by_default: tests.length() > 0, include_directories: include, dependencies: cli_dep)
    executable('bench-storm', 'bench/storm.c', 'bench/storm_tls.c', build_by_default: tests.length() > 0, include_directories: include,
               dependencies: [cli_dep, crypto])
    executable('bench-history', 'bench/history.c', build_by_default: tests.length() > 0, include_directories: include, dependencies: cli_dep)
    executable('bench-forecast', 'bench/forecast.c', build_by_default: tests.length() > 0, include_directories: include, dependencies: cli_dep)
endif
# Installed because `skein space advise` runs it.
executable('skein-sim', sim_main, install: true, link_args: packed, include_directories: include, dependencies: [world_dep, core_dep])
if tests.length() == 0
    subdir('packaging')
endif

# A plain build makes tests only when they are named, as script/test does for its quick set. There and under the
# sanitizers, the tests' own files are not optimised, which would take longer than they run.
test_options = []
test_flags = []
plain = tests.length() == 0
if plain and cmocka.found()
    tests = ['unit', 'paper', 'script', 'fuzz']
endif
if plain or (get_option('b_sanitize') != 'none' and not get_option('fuzz'))
    test_options = ['optimization=0']
    test_flags = ['-U_FORTIFY_SOURCE']
endif
# There are hundreds of tests, and these linkers take a third or half of the usual one's time.
test_linker = get_option('b_lto') or meson.is_cross_build() ? [] : cc.first_supported_link_argument('-fuse-ld=lld', '-fuse-ld=gold')
# The sanitizers' tables make a test large. At a fixed address they need no relocations; at a high one, a small number taken for
# a pointer still faults. Ninja keeps the cores busy without lld's threads.
if get_option('b_sanitize') != 'none' and test_linker.contains('-fuse-ld=lld')
    test_linker += ['-no-pie', '-Wl,--image-base=0x60000000', '-Wl,--threads=1', '-Wl,-O0', '-Wl,--build-id=none']
endif

# Fuzz targets: with -Dfuzz=true (clang) for libFuzzer, else with a main that replays a corpus and mutations of it.
foreach file : tests.contains('fuzz') ? run_command(sources, '--depth1', 'test/fuzz', check: true).stdout().split() : []
    name = file.split('/')[-1].replace('.c', '')
    executable('test-fuzz-@0@'.format(name), get_option('fuzz') ? [file] : [file, 'test/support/fuzz_replay.c'],
               build_by_default: not plain, override_options: test_options, c_args: test_flags,
               include_directories: include, link_args: get_option('fuzz') ? ['-fsanitize=fuzzer'] : test_linker,
               dependencies: [world_dep, cli_dep, daemon_dep, core_dep])
endforeach

# Tests: every file below these folders is one program with its own main.
foreach kind : ['unit', 'paper', 'script', 'model']
    foreach file : not tests.contains(kind) ? [] : run_command(sources, '--depth1', 'test/' + kind, check: true).stdout().split()
        name = file.split('/')[-1].replace('.c', '')
        program = executable('test-@0@-@1@'.format(kind, name), file, include_directories: include, link_args: test_linker,
                             build_by_default: not plain, override_options: test_options, c_args: test_flags,
                             dependencies: [world_dep, daemon_dep, cli_dep, host_dep, client_dep, check_dep, core_dep, cmocka])
        if not plain
            test(name, program, suite: kind, timeout: 300, workdir: meson.project_source_root())
        endif
    endforeach
endforeach

# Loaded in front of libc by script/nemesis: a disk, a clock and a memory that misbehave on command.
if get_option('b_sanitize') != 'none' # only for the compiler's warnings
    static_library('shims', 'test/nemesis/shim.c', 'test/nemesis/memory.c')
else
    shared_library('nemesis-shim', 'test/nemesis/shim.c', name_prefix: '', build_by_default: not plain,
                   dependencies: [cc.find_library('dl', required: false), threads])
    shared_library('memory-shim', 'test/nemesis/memory.c', name_prefix: '', build_by_default: not plain)
endif
