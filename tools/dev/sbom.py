#!/usr/bin/env python3
"""Print a CycloneDX 1.6 SBOM of the files in a release folder. docs/reference/installation.md describes it.

The script unpacks each file and looks for code in it. It finds the link that made a program by the program's GNU build
ID, which stripping preserves. A program, WebAssembly module or JavaScript file of unknown origin is an error.
"""

import argparse
import hashlib
import json
import re
import sys
import tempfile
import uuid
import zipfile
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

sys.dont_write_bytecode = True
from libraries import Library, distribution, embedded, output
from licences import licence_fields

Component = dict[str, Any]
ELF, WASM = b"\x7fELF", b"\0asm"
WASM_IN_BASE64 = b"AGFzbQEA"
VERIFIER = "tally-verify.html"
SITE_LIBRARIES = "libraries.json"  # tools/site/hooks.py writes the fields of each Library


def magic(path: Path) -> bytes:
    with path.open("rb") as file:
        return file.read(4)


def files_below(folder: Path) -> list[Path]:
    return sorted(path for path in folder.rglob("*") if path.is_file() and not path.is_symlink())


def build_id(path: Path) -> str:
    """The GNU build ID, or an empty string."""
    return "".join(re.findall(r"Build ID: (\w+)", output("env", "LC_ALL=C", "readelf", "--notes", path)))


def links_of(builds: list[Path]) -> dict[str, tuple[Path, str]]:
    """The build and the name of each linked file, by its build ID."""
    links = {}
    for build in builds:
        targets = output("ninja", "-t", "targets", "all", cwd=build)
        for name in re.findall(r"^(.+): \w+_LINKER", targets, re.MULTILINE):
            if (build / name).exists() and magic(build / name) == ELF and (key := build_id(build / name)):
                links[key] = (build, name)
    return links


def unpack(path: Path, folder: Path) -> None:
    """Leave the folder empty if the file is no archive, or is the uncompressed archive of the libraries' sources."""
    if path.suffix == ".deb":
        output("dpkg-deb", "--extract", path, folder)
    elif path.suffix == ".whl":
        with zipfile.ZipFile(path) as wheel:
            wheel.extractall(folder)
    elif path.name.endswith((".tar.gz", ".tgz")):
        output("tar", "--extract", "--file", path, "--directory", folder)


def library_component(reference: str, name: str, linkage: str) -> Component:
    return {
        "type": "library",
        "bom-ref": reference,
        "name": name,
        "scope": "optional" if linkage == "loaded" else "required",
        "properties": [{"name": "tally:linkage", "value": linkage}],
    }


def embedded_component(library: Library) -> Component:
    component = library_component(library.purl, library.name, "embedded")
    if library.source:
        # Debian's advisories name source packages. Trivy ignores the package URL's `upstream`, and reads these instead.
        name, version = library.source.removesuffix(")").split(" (= ")
        component["properties"] += [
            {"name": "tally:source-package", "value": library.source},
            {"name": "aquasecurity:trivy:SrcName", "value": name},
            {"name": "aquasecurity:trivy:SrcVersion", "value": version},
        ]
    component |= {"version": library.version, "purl": library.purl, "supplier": {"name": library.supplier}}
    return component | licence_fields(library)


def system_component() -> Component:
    """Scanners select the advisories of Debian packages by this component.

    It has no entry in `dependencies`, where it would appear as a file that contains libraries. Trivy assigns all Debian
    packages to it nevertheless.
    """
    name, version = distribution()
    return {
        "type": "operating-system",
        "bom-ref": f"{name}@{version}",
        "name": name,
        "version": version,
        "description": "The system whose packages supplied the embedded libraries. The release does not contain it.",
    }


def system_libraries(path: Path) -> list[Component]:
    """The libraries that the user's system supplies. Any other soname among the constants is for dlopen()."""
    needed = set(re.findall(r"\(NEEDED\).*\[(.+)\]", output("readelf", "--dynamic", path)))
    if not needed:  # the fully static tally loads nothing
        return []
    with tempfile.NamedTemporaryFile() as constants:
        output("objcopy", "--output-target=binary", "--only-section=.rodata", path, constants.name)
        names = re.findall(rb"(lib[\w+-]+\.so\.[\d.]+)\0", Path(constants.name).read_bytes())
    linkages = {name.decode(): "loaded" for name in names} | dict.fromkeys(needed, "shared")
    return [library_component(f"{linkage}:{name}", name, linkage) for name, linkage in linkages.items()]


def python_requirements(metadata: Path) -> list[Component]:
    """The packages that pip installs with a wheel, without those of its extras."""
    names = re.findall(r"^Requires-Dist: (?!.*extra ==)([\w.-]+)", metadata.read_text(encoding="utf-8"), re.MULTILINE)
    return [{**library_component(f"pkg:pypi/{name}", name, "shared"), "purl": f"pkg:pypi/{name}"} for name in names]


@dataclass
class Inventory:
    """The libraries of the files that have been described so far."""

    builds: list[Path]
    links: dict[str, tuple[Path, str]]
    libraries: dict[str, Component] = field(default_factory=dict)
    uses: dict[str, set[str]] = field(default_factory=dict)

    def libraries_in(self, path: Path, reference: str) -> list[Component]:
        if magic(path) == ELF and path.suffix != ".debug":
            if link := self.links.get(build_id(path)):
                return [*map(embedded_component, embedded(*link)), *system_libraries(path)]
        elif path.suffix == ".html" and WASM_IN_BASE64 in path.read_bytes():
            for build in self.builds:
                if (build / VERIFIER).exists() and (build / VERIFIER).read_bytes() == path.read_bytes():
                    return [*map(embedded_component, embedded(build, "tally-verify.wasm"))]
        elif path.name == "index.html" and path.with_name(SITE_LIBRARIES).exists():
            listed = json.loads(path.with_name(SITE_LIBRARIES).read_bytes())
            return [embedded_component(Library(**item)) for item in listed]
        elif path.suffix in (".js", ".mjs") or magic(path) == WASM:
            if any((folder / SITE_LIBRARIES).exists() for folder in path.parents):
                return []
        else:
            return python_requirements(path) if path.match("*.dist-info/METADATA") else []
        sys.exit(f"tools/dev/sbom.py: no build explains the code in {reference}; name its build with --build")

    def describe(self, path: Path, reference: str) -> Component:
        """The file's component. An archive contains its members that use libraries, and uses all of those."""
        found = {library["bom-ref"]: library for library in self.libraries_in(path, reference)}
        self.libraries |= found
        self.uses[reference] = set(found)
        members = []
        with tempfile.TemporaryDirectory() as folder:
            unpack(path, Path(folder))
            for file in files_below(Path(folder)):
                inner = f"{reference}/{file.relative_to(folder)}"
                member = self.describe(file, inner)
                if self.uses[inner]:
                    members.append(member)
                    self.uses[reference] |= self.uses[inner]
                else:
                    del self.uses[inner]
        hashes = [{"alg": "SHA-256", "content": hashlib.sha256(path.read_bytes()).hexdigest()}]
        return {"type": "file", "bom-ref": reference, "name": reference, "hashes": hashes, "components": members}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--version", required=True, help="the version of Tally")
    parser.add_argument("--commit", required=True, help="the commit that was built")
    parser.add_argument("--time", required=True, help="the commit's time, in the format of RFC 3339")
    parser.add_argument("--build", required=True, type=Path, action="append", help="a Ninja build; repeat it")
    parser.add_argument("folder", type=Path)
    given = parser.parse_args()

    inventory = Inventory(given.build, links_of(given.build))
    files = [inventory.describe(path, str(path.relative_to(given.folder))) for path in files_below(given.folder)]
    release = f"tally@{given.version}"
    uses = {release: {file["bom-ref"] for file in files}, **inventory.uses}
    sbom = {
        "bomFormat": "CycloneDX",
        "specVersion": "1.6",
        "serialNumber": uuid.uuid5(uuid.NAMESPACE_OID, json.dumps(files)).urn,  # a rebuild gets the same one
        "version": 1,
        "metadata": {
            "timestamp": given.time,
            "component": {"type": "application", "bom-ref": release, "name": "tally", "version": given.version},
            "properties": [{"name": "tally:commit", "value": given.commit}],
        },
        "components": [*files, system_component(), *(library for _, library in sorted(inventory.libraries.items()))],
        "dependencies": [{"ref": reference, "dependsOn": sorted(used)} for reference, used in uses.items()],
    }
    print(json.dumps(sbom, indent=2))


if __name__ == "__main__":
    main()
