"""The MkDocs hooks that supply the site's pages, navigation, search data and list of libraries."""

# mypy: disable-error-code="import-not-found"
# mypy: allow-subclassing-any

import json
import os
import re
from importlib import metadata
from pathlib import Path

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.exceptions import PluginError
from mkdocs.structure.files import File, Files
from mkdocs.structure.pages import Page

from manual import Manual, ManualError
from render import Section, code_styles, render

ROOT = Path(__file__).resolve().parents[2]
TOOLS = Path(os.environ["TALLY_SITE_TOOLS"])
TITLES = {"index.html": "Introduction", "contents.html": "Contents"}


class PageFile(File):
    """A page that the navigation names by its address."""

    def is_documentation_page(self) -> bool:
        return True


class RenderedPage(Page):
    """A page whose HTML comes from render.py."""

    def __init__(self, config: MkDocsConfig, address: str, html: str, sections: list[Section]) -> None:
        file = PageFile.generated(config, address, content=html)
        file.dest_uri = address
        super().__init__(TITLES.get(address, sections[0].title), file, config)
        self.sections = sections

    def render(self, config: MkDocsConfig, files: Files) -> None:
        self.content = self.file.content_string


def render_pages(manual: Manual, config: MkDocsConfig) -> list[RenderedPage]:
    pages: dict[str, RenderedPage] = {}
    while waiting := sorted(manual.pages.keys() - pages.keys()):  # links add pages
        for address in waiting:
            pages[address] = RenderedPage(config, address, *render(manual, manual.pages[address], TOOLS))
    manual.check_fragments({address: {one.anchor for one in page.sections} for address, page in pages.items()})
    return list(pages.values())


def search_sections(pages: list[RenderedPage]) -> str:
    """Return the text to search as a script, because a page on disk may not fetch JSON."""
    sections = [
        {
            "address": page.url if section.level == 1 else f"{page.url}#{section.anchor}",
            "page": page.title,
            "title": section.title,
            "text": " ".join(section.text.split()),
        }
        for page in pages
        if not page.url.startswith("source/")
        for section in page.sections
    ]
    return f"window.manualSections = {json.dumps(sections, indent=0)};\n"


def library_entry(supplier: str, name: str, version: str, licence: str) -> dict[str, str]:
    """Return what tools/dev/sbom.py needs to know about a library from npm or PyPI."""
    purl = f"pkg:{supplier.lower()}/{name.replace('@', '%40')}@{version}"
    return {"name": name, "version": version, "purl": purl, "licence": licence, "supplier": supplier}


def library_files() -> dict[str, str]:
    """Return MiniSearch, and the list and licences of it and of the libraries whose styles the site contains."""
    pygments = metadata.distribution("pygments")
    libraries = [library_entry("PyPI", "pygments", pygments.version, pygments.metadata["License-Expression"])]
    notices = [f"pygments {pygments.version}\n\n{pygments.read_text('licenses/LICENSE')}"]
    for folder, package in json.loads((TOOLS / "package-lock.json").read_text())["packages"].items():
        if not folder:
            continue
        name, version = folder.rpartition("node_modules/")[2], package["version"]
        libraries.append(library_entry("npm", name, version, package["license"]))
        (licence,) = (TOOLS / folder).glob("LICENSE*")
        notices.append(f"{name} {version}\n\n{licence.read_text(encoding='utf-8')}")
    return {
        "minisearch.js": (TOOLS / "node_modules/minisearch/dist/umd/index.js").read_text(encoding="utf-8"),
        "libraries.json": json.dumps(libraries, indent=2) + "\n",
        "licences.txt": "\n\n".join(notices),
    }


def on_config(config: MkDocsConfig) -> None:
    (config.extra["version"],) = re.findall(r"project\(tally VERSION ([\d.]+)", (ROOT / "CMakeLists.txt").read_text())
    config.theme.static_templates.discard("sitemap.xml")  # it needs a public address, and contains the date


def on_files(files: Files, config: MkDocsConfig) -> Files:
    manual = Manual(ROOT)
    try:
        pages = render_pages(manual, config)
    except ManualError as error:
        raise PluginError(str(error)) from error
    config.nav = manual.navigation()
    texts = {"search-sections.js": search_sections(pages), "code.css": code_styles(), **library_files()}
    site = [file for file in files if file.src_dir == config.theme.custom_dir]
    site += [page.file for page in pages]
    site += [File.generated(config, address, content=text) for address, text in texts.items()]
    site += [File.generated(config, address, abs_src_path=str(path)) for address, path in manual.copies.items()]
    return Files(site)
