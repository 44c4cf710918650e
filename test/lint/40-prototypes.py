# all: needs the headers of the libraries that are loaded on use
"""Holds the prototypes and constants that Skein copies from libraries loaded on use against those libraries' headers.

Skein builds without these headers, so nothing else would notice a slip. A new library is one more row in LIBRARIES, and its
-dev package in script/bootstrap.

Two types agree if they have the same size and are both integers, both floating or both pointers. Skein's `void *` stands for any
pointer. Other pointers must lead to the same size, and those to functions to the same number and kinds of arguments.
"""
import re
import subprocess
import sys
import tempfile
from dataclasses import dataclass, field
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT))
from tools.common import standard_flag  # noqa: E402

OWN = None  # a constant that is Skein's own, though it shares an enum with copies


@dataclass
class Library:
    listed: str  # the macro that lists its functions, as base/loader.h shows; or else the path of its file
    headers: str
    constants: dict = field(default_factory=dict)  # an expression of Skein's: the header's
    declare: str = ""  # for a list of another shape: C that declares ours_NAME for each function


LIBRARIES = [
    Library("SK_CURL_FUNCTIONS", "curl/curl.h", {
        "SK_CURL_NO_PROGRESS": "CURLOPT_NOPROGRESS", "SK_CURL_BODY_SIZE": "CURLOPT_POSTFIELDSIZE", "SK_CURL_NO_SIGNAL": "CURLOPT_NOSIGNAL",
        "SK_CURL_WRITE_DATA": "CURLOPT_WRITEDATA", "SK_CURL_URL": "CURLOPT_URL", "SK_CURL_ERROR_BUFFER": "CURLOPT_ERRORBUFFER",
        "SK_CURL_BODY": "CURLOPT_POSTFIELDS", "SK_CURL_USER_AGENT": "CURLOPT_USERAGENT", "SK_CURL_HEADERS": "CURLOPT_HTTPHEADER",
        "SK_CURL_RANGE": "CURLOPT_RANGE", "SK_CURL_ACCESS_DENIED": "CURLE_REMOTE_ACCESS_DENIED", "SK_CURL_BEYOND_END": "CURLE_BAD_DOWNLOAD_RESUME",
        "SK_CURL_UNKNOWN_PEER": "CURLE_PEER_FAILED_VERIFICATION", "SK_CURL_LOGIN_DENIED": "CURLE_LOGIN_DENIED",
        "SK_CURL_NO_FILE": "CURLE_REMOTE_FILE_NOT_FOUND",
        "SK_CURL_CERTIFICATE": "CURLOPT_SSLCERT", "SK_CURL_HEADER_DATA": "CURLOPT_HEADERDATA",
        "SK_CURL_PROGRESS_DATA": "CURLOPT_XFERINFODATA", "SK_CURL_AUTHORITIES": "CURLOPT_CAINFO", "SK_CURL_KEY": "CURLOPT_SSLKEY",
        "SK_CURL_AUTHORITY_FOLDER": "CURLOPT_CAPATH", "SK_CURL_SOCKET_DATA": "CURLOPT_SOCKOPTDATA", "SK_CURL_USER": "CURLOPT_USERNAME",
        "SK_CURL_PASSWORD": "CURLOPT_PASSWORD", "SK_CURL_WRITE_FUNCTION": "CURLOPT_WRITEFUNCTION",
        "SK_CURL_HEADER_FUNCTION": "CURLOPT_HEADERFUNCTION", "SK_CURL_SOCKET_FUNCTION": "CURLOPT_SOCKOPTFUNCTION",
        "SK_CURL_PROGRESS_FUNCTION": "CURLOPT_XFERINFOFUNCTION", "SK_CURL_STATUS": "CURLINFO_RESPONSE_CODE",
        "SK_CURL_NO_BODY": "CURLOPT_NOBODY", "SK_CURL_UPLOAD": "CURLOPT_UPLOAD", "SK_CURL_NAMES_ONLY": "CURLOPT_DIRLISTONLY",
        "SK_CURL_SSH_METHODS": "CURLOPT_SSH_AUTH_TYPES", "SK_CURL_FILE_MODE": "CURLOPT_NEW_FILE_PERMS",
        "SK_CURL_READ_DATA": "CURLOPT_READDATA", "SK_CURL_KEY_PASSWORD": "CURLOPT_KEYPASSWD", "SK_CURL_COMMANDS": "CURLOPT_QUOTE",
        "SK_CURL_METHOD": "CURLOPT_CUSTOMREQUEST", "SK_CURL_SSH_KEY": "CURLOPT_SSH_PRIVATE_KEYFILE",
        "SK_CURL_SSH_KNOWN_HOSTS": "CURLOPT_SSH_KNOWNHOSTS", "SK_CURL_READ_FUNCTION": "CURLOPT_READFUNCTION",
        "SK_CURL_SEEK_DATA": "CURLOPT_SEEKDATA", "SK_CURL_SEEK_FUNCTION": "CURLOPT_SEEKFUNCTION",
        "SK_CURL_RESUME_FROM": "CURLOPT_RESUME_FROM_LARGE",
        "SK_CURL_UPLOAD_SIZE": "CURLOPT_INFILESIZE_LARGE", "SK_CURL_SSH_BY_KEY": "CURLSSH_AUTH_PUBLICKEY",
        "SK_CURL_SSH_BY_PASSWORD": "CURLSSH_AUTH_PASSWORD", "SK_CURL_SSH_BY_KEYBOARD": "CURLSSH_AUTH_KEYBOARD",
        "SK_CURL_USE_TLS": "CURLOPT_USE_SSL", "SK_CURL_LOGIN_OPTIONS": "CURLOPT_LOGIN_OPTIONS",
        "SK_CURL_CONNECT_SECONDS": "CURLOPT_CONNECTTIMEOUT", "SK_CURL_CONNECT_ONLY": "CURLOPT_CONNECT_ONLY",
        "SK_CURL_MAIL_FROM": "CURLOPT_MAIL_FROM", "SK_CURL_MAIL_TO": "CURLOPT_MAIL_RCPT", "SK_CURL_TLS_REQUIRED": "CURLUSESSL_ALL",
        "SK_CURL_REQUEST_SIZE": "CURLINFO_REQUEST_SIZE", "SK_CURL_ERROR_SIZE": "CURL_ERROR_SIZE"}),
    Library("KAFKA", "librdkafka/rdkafka.h", {
        "PRODUCER": "RD_KAFKA_PRODUCER", "COPY": "RD_KAFKA_MSG_F_COPY", "PURGE_ALL": "RD_KAFKA_PURGE_F_QUEUE | RD_KAFKA_PURGE_F_INFLIGHT",
        "ALL_BROKERS_DOWN": "RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN", "V_END": "RD_KAFKA_VTYPE_END", "V_TOPIC": "RD_KAFKA_VTYPE_TOPIC",
        "V_VALUE": "RD_KAFKA_VTYPE_VALUE", "V_KEY": "RD_KAFKA_VTYPE_KEY", "V_FLAGS": "RD_KAFKA_VTYPE_MSGFLAGS",
        "V_HEADER": "RD_KAFKA_VTYPE_HEADER", "MESSAGE_TOO_LARGE": "RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE",
        "BATCH_TOO_LARGE": "RD_KAFKA_RESP_ERR_RECORD_LIST_TOO_LARGE", "INVALID_RECORD": "RD_KAFKA_RESP_ERR_INVALID_RECORD",
        "UNKNOWN_ERROR": "RD_KAFKA_RESP_ERR_UNKNOWN", "CORRUPT_MESSAGE": "RD_KAFKA_RESP_ERR_INVALID_MSG",
        "POLICY_VIOLATION": "RD_KAFKA_RESP_ERR_POLICY_VIOLATION",
        "0": "offsetof(rd_kafka_message_t, err)", "sizeof(int)": "sizeof(rd_kafka_resp_err_t)"}),
    Library("NATS", "nats/nats.h", {
        "STATUS_MAX_PAYLOAD": "NATS_MAX_PAYLOAD", "STATUS_NO_RESPONDERS": "NATS_NO_RESPONDERS",
        "STATUS_AUTH_FAILED": "NATS_CONNECTION_AUTH_FAILED", "STATUS_TIMEOUT": "NATS_TIMEOUT",
        "JETSTREAM_ACCOUNT_FULL": "JSAccountResourcesExceededErr", "JETSTREAM_MEMORY_FULL": "JSMemoryResourcesExceededErr",
        "JETSTREAM_STORAGE_FULL": "JSStorageResourcesExceededErr", "JETSTREAM_REPEAT_UNDER_WAY": OWN,  # newer than Debian 12's header
        "JETSTREAM_TOO_LARGE": "JSStreamMessageExceedsMaximumErr"}),
    Library("LZ4", "lz4.h"),
    Library("ZSTD", "zstd.h", {"ZSTD_USUAL_LEVEL": "ZSTD_CLEVEL_DEFAULT", "GZIP_WINDOW": OWN, "GZIP_MEMORY_LEVEL": OWN}),
    Library("SNAPPY", "snappy-c.h", {"0": "SNAPPY_OK"}),
    Library("ZLIB", "zlib.h"),
    Library("SK_BOX_FUNCTIONS", "sodium.h", {"SK_BOX_KEY_SIZE": "crypto_box_PUBLICKEYBYTES", "SK_BOX_OVERHEAD": "crypto_box_SEALBYTES"}),
    Library("src/crypto/sign.c", "sodium.h", {
        "sizeof(sk_key_pair)": "crypto_sign_ed25519_SECRETKEYBYTES", "sizeof(sk_public_key)": "crypto_sign_ed25519_PUBLICKEYBYTES",
        "sizeof(sk_signature)": "crypto_sign_ed25519_BYTES"},
        """int ours_sodium_init(void);
        __typeof__(*sodium.derive) ours_crypto_sign_ed25519_seed_keypair;
        __typeof__(*sodium.sign) ours_crypto_sign_ed25519_detached;
        __typeof__(*sodium.verify) ours_crypto_sign_ed25519_verify_detached;"""),
    Library("src/eval/lua/lua51.c", "luajit-2.1/luajit.h luajit-2.1/lauxlib.h luajit-2.1/lualib.h", {
        "SK_LUA_GLOBALS": "LUA_GLOBALSINDEX", "SK_LUA_REGISTRY": "LUA_REGISTRYINDEX", "SK_LUA_UPVALUES": "lua_upvalueindex(0)",
        "SK_LUA_MANY": "LUA_MULTRET", "SK_LUA_COLLECT": "LUA_GCCOLLECT", "SK_LUA_COUNT": "LUA_GCCOUNT",
        "SK_LUA_HOOK_COUNT": "LUA_MASKCOUNT", "SK_LUA_ENGINE": "LUAJIT_MODE_ENGINE", "SK_LUA_LIGHT": "LUA_TLIGHTUSERDATA",
        **{f"SK_LUA_{name}": f"LUA_T{name}" for name in "NONE NIL BOOLEAN NUMBER STRING TABLE FUNCTION".split()},
        "SK_LUA_OK": "LUA_OK", "SK_LUA_YIELD": "LUA_YIELD", "SK_LUA_ERROR": "LUA_ERRRUN", "SK_LUA_SYNTAX": "LUA_ERRSYNTAX",
        "SK_LUA_NO_MEMORY": "LUA_ERRMEM", "SK_LUA_ERROR_IN_ERROR": "LUA_ERRERR",
        **{f"offsetof(sk_lua_debug, {ours})": f"offsetof(lua_Debug, {theirs})" for ours, theirs in
           (("name", "name"), ("what", "what"), ("source", "source"), ("line", "currentline"), ("short_source", "short_src"))}},
        "#define X(field, name, result, arguments) DECLARE(result, name, arguments)\nSK_LUA_SYMBOLS(X)"),
]
# These take each function's type from its header, or know no function.
NO_COPIES = {"src/tls/openssl.c", "src/daemon/sandbox.c", "src/base/loader.c"}
SOURCES = {str(path.relative_to(ROOT)): path.read_text() for path in sorted((ROOT / "src").rglob("*.[ch]"))}


def compile_c(text, *options):
    """The compiler's errors."""
    done = subprocess.run(["gcc", "-xc", standard_flag(), "-D_GNU_SOURCE", "-fsyntax-only", "-Werror=cast-function-type", "-Isrc", "-Iinclude",
                           *options, "-"], cwd=ROOT, input=text, capture_output=True, text=True)
    return re.findall(r"error: (.*)", done.stderr) or [done.stderr] if done.returncode else []


def prototypes(text):
    """name: [result, argument...], of each function that `text` declares, as gcc spells them."""
    with tempfile.NamedTemporaryFile("r", prefix="skein-test.") as listing:
        errors = compile_c(text, "-aux-info", listing.name)
        assert not errors, errors
        declared = re.findall(r"\*/ extern ([^(\n]*?)(\w+) \((.*)\);", Path(listing.name).read_text())
    # A comma within brackets belongs to a callback.
    return {name: [result.strip(), *re.split(r", (?![^(]*\))", arguments)] for result, name, arguments in declared}


def agreement(what, ours, theirs):
    """C that compiles if the two types agree."""
    if ours == theirs:
        return ""
    if {ours, theirs} & {"void", "..."}:
        return f'_Static_assert(0, "{what}");\n'
    a, b = (f"(*(__typeof__({one}) *)0)" for one in (ours, theirs))
    same = f"sizeof{a} == sizeof{b} && __builtin_classify_type{a} == __builtin_classify_type{b}"
    if "*" not in ours or ours in ("void *", "const void *"):
        return f'_Static_assert({same}, "{what}");\n'
    return f'_Static_assert({same} && sizeof *{a} == sizeof *{b}, "{what}");\n_Static_assert(sizeof(({theirs}){a}), "");\n'


def file_of(library):
    found = [path for path, text in SOURCES.items() if path == library.listed or f"\n#define {library.listed}(F)" in text]
    assert len(found) == 1, f"{library.listed} is defined in {found}: correct its row, or remove it"
    return found[0]


def faults(library, source):
    """What differs between `source`, which has the library's list, and its headers; and how many functions it lists."""
    text = source + "".join(f"#include <{header}>\n" for header in library.headers.split())
    text += "#define DECLARE(result, name, arguments) result ours_##name arguments;\n"
    text += (library.declare or f"{library.listed}(DECLARE)") + "\n"
    known = prototypes(text)
    names = [name[5:] for name in known if name.startswith("ours_")]
    assert names, f"{library.listed} lists no function"
    found = []
    for name in names:
        ours, theirs = known["ours_" + name], known.get(name, [])
        if len(ours) != len(theirs):
            found.append(f"{name} is {ours}, but {theirs or 'missing'} in the header")
        for a, b in zip(ours, theirs):
            text += agreement(f"{name} has {a} for {b}", a, b)
    for ours, theirs in library.constants.items():
        text += f'_Static_assert((long)({ours}) == (long)({theirs}), "{ours} is not {theirs}");\n' if theirs else ""
    own_header = SOURCES.get(file_of(library)[:-1] + "h", "")
    for members in re.findall(r"\benum \{(.*?)\}", re.sub(r"//.*", "", source + own_header), re.S):
        members = set(re.findall(r"(?:^|,)\s*(\w+)", members))
        if members & library.constants.keys():
            found += [f"{name} is missing from the row's constants" for name in members - library.constants.keys()]
    return found + compile_c(text), len(names)


def every_library_has_a_row():
    rows = {library.listed for library in LIBRARIES}
    for path, text in SOURCES.items():
        text = re.sub(r"//.*", "", text)
        for listed in re.findall(r"(\w+)\(SK_LOADER_NAME\)", text):
            assert listed in rows, f"{path}: {listed} needs a row in LIBRARIES"
        assert "dlsym(" not in text or path in rows | NO_COPIES, f"{path} should load its library by base/loader.h"


def slips_are_found():
    source = """#include <stddef.h>
        typedef void kafka_problem(void *, int, const char *, void *);
        enum { COPY = 2 };
        #define KAFKA(F) F(int, rd_kafka_poll, (void *, int)) F(int, rd_kafka_producev, (void *, ...)) \\
            F(void, rd_kafka_conf_set_error_cb, (void *, kafka_problem *)) F(int, rd_kafka_conf_get, (void *, const char *, char *, size_t *))
    """
    library = Library("KAFKA", "librdkafka/rdkafka.h", {"COPY": "RD_KAFKA_MSG_F_COPY"})
    assert faults(library, source) == ([], 4)
    for right, wrong in (("(void *, int))", "(void *, long))"), ("(void *, int))", "(void *, float))"), ("(void *, int))", "(void *))"),
                         ("(int, rd_kafka_poll", "(void, rd_kafka_poll"), ("rd_kafka_poll", "rd_kafka_pol"), ("...", "int"),
                         ("size_t *", "int *"), ("const char *, void *);", "const char *);"), ("= 2", "= 1"), ("= 2", "= 2, FREE = 1")):
        assert faults(library, source.replace(right, wrong))[0], f"{wrong} for {right} is not found"


def main():
    every_library_has_a_row()
    for header in (header for library in LIBRARIES for header in library.headers.split()):
        if compile_c(f"#if !__has_include(<{header}>)\n#error missing\n#endif\n"):
            print(f"could not run: {header} is not installed; script/bootstrap installs it")
            return 77
    slips_are_found()
    wrong = 0
    for library in LIBRARIES:
        path = file_of(library)
        found, count = faults(library, SOURCES[path])
        print(f"{path}: {count} functions of {library.headers.split()[0]}", *found, sep="\n    ")
        wrong += len(found)
    return 1 if wrong else 0


sys.exit(main())
