# all: needs the linters
"""A new file with a lint error or a type error fails script/lint, which CI runs. Each has a twin without the error that passes."""
import shutil
import subprocess
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


def reading(field):
    return f'/** @param {{ReplyTo<["DEVICE", "GET", "id"]>["fields"]}} device */\nexport const f = (device) => device.{field};\n'


# path: (wrong, the finding, right)
FILES = {
    "src/null.c": ("int f(int *p)\n{\n    return p ? 0 : *p;\n}\n", "core.NullDereference", "int f(int *p)\n{\n    return p ? *p : 0;\n}\n"),
    "test/twice.h": ("#define TWICE(x) x * 2\n", "bugprone-macro-parentheses", "#define TWICE(x) ((x) * 2)\n"),
    "test/beside.h": ("extern int _Count;\n", "bugprone-reserved-identifier", "extern int count;\n"),
    "script/list": ("#!/bin/sh\nls $1\n", "SC2086", '#!/bin/sh\nls "$1"\n'),
    "test/unused.py": ("import os\n", "F401", "def tests_need_no(types):\n    return types\n"),
    "tools/typed.py": ('COUNT: int = "1"\n', "[assignment]", "COUNT: int = 1\n"),
    "src/page.js": ("export const f = (x) => x?.y ?? z;\n", "no-undef", "export const f = (x) => x?.y ?? document;\n"),
    "src/markup.js": ("document.body.innerHTML = location.hash;\n", "no-restricted-properties", "document.body.textContent = location.hash;\n"),
    "src/dashboard/reply.js": (reading("colour"), "TS2339", reading("place")),
    "src/dashboard/bare.js": ("export const f = (x) => x;\n", "TS7006", "/** @param {number} x */\nexport const f = (x) => x;\n"),
    "test/browser.mjs": ("await fetch(argv[2]);\n", "no-undef", "await fetch(process.argv[2]);\n"),
    "script/bare": ("#!/usr/bin/python3\ndef f(x):\n    return x\n", "[no-untyped-def]", "#!/usr/bin/python3\ndef f(x: int) -> int:\n    return x\n"),
}


def lint(tree, texts, *paths):
    for path, text in texts.items():
        (tree / path).parent.mkdir(exist_ok=True)
        (tree / path).write_text(text)
    done = subprocess.run([tree / "script/lint", *paths], cwd=tree, capture_output=True, text=True)
    print(done.stdout, done.stderr)
    return done.returncode, done.stdout.splitlines()


def main():
    assert "\nexec script/test --ci\n" in (ROOT / ".ci/run").read_text()
    assert "ci/lint" in subprocess.check_output([ROOT / "script/test", "--ci", "--list"], text=True).split()
    with tempfile.TemporaryDirectory(prefix="skein-test.") as folder:
        tree = Path(folder)
        for path in ("script/lint tools/lint.py tools/common.py test/lint/exempt .clang-tidy .flake8 .eslintrc.json .gitignore meson.build "
                     "src/dashboard/tsconfig.json src/dashboard/types/replies.d.ts").split():
            (tree / path).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(ROOT / path, tree / path)
        subprocess.run(["git", "init", "-q"], cwd=tree, check=True)
        right = {path: texts[2] for path, texts in FILES.items()}
        old = {"tools/train.py": "import os\n", "src/dashboard/model.js": FILES["src/dashboard/bare.js"][0]}
        assert lint(tree, right | old)[0] == 0, "right files and exempt ones pass"
        assert lint(tree, {"tools/typed.py": FILES["tools/typed.py"][0]})[0] == 1, "a type error alone fails"
        headers = [path for path in FILES if path.endswith(".h")]
        for path in headers:
            assert lint(tree, right | {path: FILES[path][0]}, *headers)[0] == 1, f"{path} fails among right headers"
        status, lines = lint(tree, {path: texts[0] for path, texts in FILES.items()})
        assert status == 1
        for path, (_, finding, _) in FILES.items():
            assert any(path in line and finding in line for line in lines), f"{finding} is not found in {path}"


main()
