"""Model folders with ignored files, and with similar names that are part of the artifact.

No case has `.git`, which Git cannot store, or `*:Zone.Identifier`, which Windows cannot."""

import re
from collections.abc import Iterable, Iterator

from generator.case import Case, Folder, read_folder, released
from generator.status import PRODUCTION, of_release

# An example of each name in docs/reference/model-folders.md.
FOLDERS = (
    ".cache/huggingface|.huggingface|._____temp|.hg|.svn|__pycache__|.ipynb_checkpoints|__MACOSX|.Spotlight-V100|"
    ".Trashes|.fseventsd|$RECYCLE.BIN|System Volume Information|.Trash-1000|lost+found|@eaDir|.idea|.vscode"
).split("|")
FILES = (
    ".msc|.mdl|.mv|.DS_Store|._resource|Thumbs.db|desktop.ini|.directory|.nfs01|.fuse_hidden01|backup~|.vim.swp|"
    "#autosave#|.#emacs|.~lock.sheet#|~$office|pid.lock"
).split("|")
TOP = [".gitattributes", "a.tlog-proof", "a.tlog-proof.pending", "a.tlog-proof.files"]
CONTENT = b"#" * 63 + b"\n"  # It has the size of the largest ignored lock file, and is a comment in .gitattributes.


def adding(case: Case, paths: Iterable[str], content: bytes = CONTENT) -> Folder:
    return {**(case.model or {}), **dict.fromkeys(paths, content)}


def slug(name: str) -> str:
    return "-".join(re.findall("[a-z0-9]+", name.lower()))


def counted_paths() -> Iterator[tuple[str, str, str]]:
    """Yield a name, a path that affects the manifest root, and a description."""
    for name in FOLDERS:
        if name != "._____temp":  # As a file, it matches `._*`.
            yield f"file-{slug(name)}", name, f"An added file is named {name}, which matches only folders."
    for name in FILES + TOP[2:]:
        yield f"folder-{slug(name)}", f"{name}/a", f"An added folder is named {name}, which matches only files."
    for name in TOP:
        yield f"nested-{slug(name)}", f"sub/{name}", f"A subfolder has {name}, which matches only at the top level."
    yield "folder-upper-case", "A.TLOG-PROOF/a", "The name of an added folder ends with .tlog-proof in upper case."
    yield "hidden", ".hidden", "An added hidden file has none of the ignored names."
    yield "other-cache", ".cache/other/a", "The folder .cache has another subfolder than huggingface."
    yield "two-bytes", ".vim.sw\u00f0", "An added file has a character of two bytes in place of the ? of .*.sw?."


def receipts() -> Iterator[Case]:
    ledger = released("fb83f7a")
    case = Case(
        "receipt-release-fb83f7a",
        "allowed",
        "Release fb83f7a wrote this receipt for version.registered, and the model folder is its artifact.",
        (ledger / "ledger.trust").read_text(),
        (ledger / "evidence-nightly/receipts/479.tlog-proof").read_bytes(),
        read_folder(ledger / "nightly"),
    )
    yield case
    anywhere = FILES + [f"{name}/a" for name in FOLDERS]
    for name, paths, description in (
        ("top", anywhere + TOP, "The model folder also has ignored files and folders."),
        ("nested", [f"sub/{path.swapcase()}" for path in anywhere], "A subfolder has ignored names in another case."),
        ("proof-folder", ["a.tlog-proof/a"], "The name of a top-level folder ends with .tlog-proof."),
    ):
        yield case.but(f"receipt-ignored-{name}", "allowed", description, model=adding(case, paths))
    for name, path, description in counted_paths():
        yield case.but(f"receipt-counted-{name}", "other-artifact", description, model=adding(case, [path]))
    yield case.but(
        "receipt-counted-large-lock",
        "other-artifact",
        "An added lock file has 65 bytes.",
        model=adding(case, ["pid.lock"], b"#" + CONTENT),
    )


def status_proofs() -> Iterator[Case]:
    plain = of_release(6, "released", "approved", "", "released")
    case = plain.but(
        "status-6-ignored",
        "approved",
        "The question is strict, and the folder has ignored files that no loader uses.",
        model=adding(plain, [".DS_Store", ".cache/huggingface/a"]),
        question=PRODUCTION | {"strict": True},
        answer={"reason": "", "warnings": []},
    )
    yield case
    for name, path in ("code", "__pycache__/a"), ("weights", ".cache/huggingface/a.safetensors"):
        yield case.but(
            f"status-6-ignored-{name}",
            "strict",
            f"The question is strict, and a loader could use the ignored file {path}.",
            model=adding(case, [path]),
            answer={"reason": "warning", "warnings": ["unchecked_file"]},
        )
    yield case.but(
        "status-6-counted-folder",
        "other-question",
        "An added folder is named backup~, which matches only files.",
        model=adding(case, ["backup~/a"]),
    )


def cases() -> Iterator[Case]:
    yield from receipts()
    yield from status_proofs()
