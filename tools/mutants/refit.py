"""Carries a patch over to code that has been moved, reformatted, re-commented or renamed.

A hunk is treated as a list of edits to C tokens. Its old tokens, with more context from the commit that last changed the
patch, are looked up in the whole tree and aligned with the best match; the edits are then repeated there. The fit is
*exact* if the changed lines differ in names only. Otherwise the patch loses its recorded results and must be run again.
"""
import collections
import difflib
import re
import subprocess

from tools.common import FORMATTER, ROOT, git, read, replace, tracked
from tools.mutants.patch import Broken

TOKEN = re.compile(r"""(//[^\n]*|/\*.*?\*/)|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])+'|\w+|->|&&|\|\||\+\+|--|<<=?|>>=?|[-+*/%&|^<>=!]=|\S""",
                   re.S)
CONTEXT = 50  # tokens on each side of a hunk
RUN = 4       # tokens in a key of the index


class Tokens:
    def __init__(self, text):
        self.text = text
        self.found = [match for match in TOKEN.finditer(text) if not match[1]]
        self.words = [match[0] for match in self.found]

    def span(self, first, end):
        """Offsets of tokens [first, end) with the space around them."""
        return self.found[first - 1].end() if first else 0, self.found[end].start() if end < len(self.found) else len(self.text)


def runs(words):
    return enumerate(zip(*(words[i:] for i in range(RUN))))


def differences(old, new):
    return difflib.SequenceMatcher(None, old, new, autojunk=False).get_opcodes()


class Tree:
    """The product's sources, indexed by short runs of tokens."""

    def __init__(self):
        self.files = {path: Tokens(read(path)) for path in tracked("src", "check") if path.endswith((".c", ".h", ".def"))}
        self.index = collections.defaultdict(list)
        for path, tokens in self.files.items():
            for at, run in runs(tokens.words):
                self.index[run].append((path, at))

    def find(self, words, changed, old_path):
        """The file and token where `words` most likely start. Rare runs and those of the changed lines count most."""
        votes = collections.Counter()
        for offset, run in runs(words):
            for path, at in self.index[run]:
                votes[path, at - offset] += (4 if offset in changed else 1) * (2 if path == old_path else 1) / len(self.index[run])
        if not votes:
            raise Broken("its code is gone")
        return votes.most_common(1)[0][0]


def hunks(mutant):
    """(file, lines) of each hunk; a line keeps its leading space, + or -."""
    for path, body in re.findall(r"^\+\+\+ b/(\S+)\n((?:(?!diff --git|--- a/).*\n)*)", mutant.text, re.M):
        for hunk in re.split(r"^@@.*\n", body, flags=re.M)[1:]:
            yield path, hunk.splitlines(keepends=True)


def side(lines, without):
    return "".join(line[1:] for line in lines if line[0] != without)


def align(old, new, start):
    """Where each old token is now, counted from `start`, and the identifiers that were renamed."""
    places, names = {}, {}
    for kind, i, i_end, k, k_end in differences(old, new):
        pairs = list(zip(old[i:i_end], new[k:k_end]))
        renamed = i_end - i == k_end - k and all(a.isidentifier() and b.isidentifier() and a not in new for a, b in pairs)
        if kind == "equal" or renamed:
            places.update(zip(range(i, i_end), range(start + k, start + k_end)))
            names.update(pairs)
    return places, names


def fit_hunk(tree, old_path, lines, old_file):
    """The file that holds the hunk's code now, edits to its text as (begin, end, text), and whether the fit is exact."""
    old, new = Tokens(side(lines, "+")), Tokens(side(lines, "-"))
    before, after = old_file.split(old.text) if old_file.count(old.text) == 1 else ("", "")
    lead = Tokens(before).words[-CONTEXT:]
    words = lead + old.words + Tokens(after).words[:CONTEXT]
    marked = [i for i, line in enumerate(lines) if line[0] in "+-"]
    first, end = (len(lead) + len(Tokens(side(lines[:i], "+")).words) for i in (marked[0], marked[-1] + 1))
    path, start = tree.find(words, range(first - RUN, end), old_path)
    now, start = tree.files[path], max(0, start - CONTEXT)
    places, names = align(words, now.words[start:start + len(words) + 2 * CONTEXT], start)
    margin = 1 if end > first else RUN
    exact = all(i in places and places.get(i + 1) == places[i] + 1 for i in range(max(0, first - margin), end + margin - 2))
    edits = []
    for kind, i, i_end, k, k_end in differences(old.words, new.words):
        if kind == "equal":
            continue
        i, i_end = i + len(lead), i_end + len(lead)
        low, high = places.get(i, places.get(i - 1, -2) + 1), places.get(i_end - 1, places.get(i_end, -1) - 1) + 1
        if not 0 <= low <= high <= low + 2 * (i_end - i):
            raise Broken(f"its lines have changed too much; the closest match is in {path}")
        text = TOKEN.sub(lambda match: "" if match[1] else names.get(match[0], match[0]), new.text[slice(*new.span(k, k_end))])
        edits.append((*now.span(low, high), text))
    return path, edits, exact


def write_patch(mutant, texts):
    """Makes the patch the difference between the tree and `texts`, a mutated text for each path."""
    patch = re.match(r"(#.*\n)*", mutant.text)[0]
    for path, text in sorted(texts.items()):
        if path.endswith((".c", ".h")):
            text = subprocess.run([FORMATTER, "--assume-filename=" + path], cwd=ROOT, input=text, capture_output=True, text=True,
                                  check=True).stdout
        patch += "".join(difflib.unified_diff(read(path).splitlines(True), text.splitlines(True), "a/" + path, "b/" + path))
    replace(mutant.path, patch)


def refit(tree, mutant):
    """Rewrites the patch and returns whether the fit is exact. Raises Broken, with the patch unchanged, if nothing fits."""
    commit = git("log", "-1", "--format=%H", "--", mutant.path).strip()
    edits, all_exact = [], True
    for old_path, lines in hunks(mutant):
        path, more, exact = fit_hunk(tree, old_path, lines, git("show", f"{commit}:{old_path}"))
        edits += [(path, *edit) for edit in more]
        all_exact &= exact
    texts = {path: tree.files[path].text for path, *_ in edits}
    for path, begin, end, text in sorted(edits, reverse=True):
        texts[path] = texts[path][:begin] + text + texts[path][end:]
    write_patch(mutant, texts)
    return all_exact
