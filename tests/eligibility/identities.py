"""The artifacts of applications and hosted models: "Prompts" in docs/reference/model-folders.md, and
"Registrations" in docs/reference/model-folders.md.

A name stands for a hash. FOLDER@WEIGHTS is the manifest root of prompts for the weights with that root, and
FOLDER@PROVIDER:ID that of a hosted model. CONTENTS&WEIGHTS is the primary digest of prompts. The folder p1+2 has the
contents of p1, and another README.
"""

from __future__ import annotations

import hashlib
from functools import cache

from history import Artifact

ANY = "*"  # the folder in a question about any prompt

GPT, NOVA = "openai:gpt-4o-2024-08-06", "bedrock:amazon.nova-pro-v1:0"
TUNED, DEPLOYMENT = "openai:ft:gpt-4o-2024-08-06:acme:a:x1", "azure:acme/chat"
UNUSED = "openai:gpt-4.1-2025-04-14"  # by the generators
PUBLISHED = (GPT, NOVA, "bedrock:us.amazon.nova-pro-v1:0", "openai:gpt-4o", UNUSED)  # the providers' own models

# Each identifier, the name to which its findings attach, and a wider name whose findings also apply.
IDENTIFIERS = {
    GPT: (GPT, ""),
    UNUSED: (UNUSED, ""),
    NOVA: (NOVA, ""),
    "bedrock:us.amazon.nova-pro-v1:0": (NOVA, ""),
    "openai:gpt-4o": ("openai:gpt-4o", ""),
    TUNED: ("openai:ft:gpt-4o:acme:a:x1", ""),
    "openai:ft:gpt-4o:acme:a:x1": ("openai:ft:gpt-4o:acme:a:x1", ""),
    TUNED + ":ckpt-step-9": ("openai:ft:gpt-4o:acme:a:x1:ckpt-step-9", "openai:ft:gpt-4o:acme:a:x1"),
    DEPLOYMENT: (DEPLOYMENT, "azure:chat"),
    "azure:chat": ("azure:chat", ""),
}


def is_tuned(identifier: str) -> bool:
    return ":ft:" in identifier


def tuned_from(identifier: str) -> str:
    """Return the base that the identifier of a fine-tune shows, or ""."""
    return "openai:" + identifier.split(":")[2] if is_tuned(identifier) else ""


def is_movable(identifier: str) -> bool:
    return identifier.startswith("azure:") or identifier == "openai:gpt-4o"


def tagged(tag: str, *parts: bytes) -> str:
    return hashlib.sha256(b"".join((f"tally/{tag}/v1\0".encode(), *parts))).hexdigest()


def digest_of_folder(folder: str) -> str:
    return tagged("hosted-any") if folder == ANY else hashlib.sha256(folder.encode()).hexdigest()


@cache
def digest(name: str) -> str:
    """Return the hash that a name stands for; the empty name stands for no hash."""
    contents, pairs, weights = as_file(name).partition("&")
    if pairs:
        return tagged("prompts", bytes.fromhex(digest(weights) + digest(contents)))
    folder, at, weights = name.partition("@")
    if at:
        tag = "hosted-root" if weights in IDENTIFIERS else "prompts-root"
        return tagged(tag, bytes.fromhex(digest(weights) + digest_of_folder(folder)))
    return tagged("hosted", name.encode()) if ":" in name else name and digest_of_folder(name)


def folder_of(root: str) -> str:
    return root.partition("@")[0]


def contents_of(folder: str) -> str:
    """Return the digest that a folder has as a data set, which omits its README."""
    name = folder.partition("+")[0]
    return name and name + "-contents"


def as_file(name: str) -> str:
    """No file has the key of an application (FOLDER on WEIGHTS) as its hash, so that name stands for another hash."""
    return name.replace(" on ", " on-")


def carrier_of(root: str) -> str:
    """Return the identifier or the manifest root of weights that a root covers, or ""."""
    return root.partition("@")[2]


def hosted(identifier: str, folder: str = "") -> Artifact:
    weights, wider = IDENTIFIERS[identifier]
    root = f"{folder}@{identifier}"
    return Artifact(root, frozenset([weights]), frozenset([wider]) - {""}, root, hosted=identifier, prompts=folder)


def prompts(folder: str, weights: str) -> Artifact:
    """Return the artifact of prompts for the weights with this manifest root."""
    contents = contents_of(folder)
    return Artifact(f"{folder}@{weights}", frozenset([f"{contents}&{weights}"]), frozenset([contents]), prompts=folder)


def repackaged(artifact: Artifact, readme: str) -> Artifact:
    """Return the same content with another README."""
    folder = artifact.prompts and f"{artifact.prompts.partition('+')[0]}+{readme}"
    if artifact.hosted:
        return hosted(artifact.hosted, folder)
    if artifact.prompts:
        return artifact._replace(root=f"{folder}@{carrier_of(artifact.root)}", prompts=folder)
    return artifact._replace(root=readme)


def is_older_form(step: int, artifact: Artifact) -> bool:
    """Does this registration give its only digest in the older form alone, and so list no primary digest?"""
    is_plain = not (artifact.hosted or artifact.prompts or artifact.secondary or artifact.behaviour)
    return step % 4 == 0 and len(artifact.primary) == 1 and is_plain


def asked_digests(root: str) -> list[str]:
    """Return the weight digests with which a client asks about a hosted model."""
    identifier = carrier_of(root)
    return [digest(identifier), digest_of_folder(folder_of(root)), digest(IDENTIFIERS[identifier][0])]
