"""The part of test_console_review.py about the diff: two versions with hostile and random files."""

import json
import random
import shutil

from runner.console_modules import by_modules, modules
from support import SOURCE, check, good

MARKUP = "<img src=planted onerror=window.planted=1>"
NAME = "a\u202etxt.<b>\u200b.txt"
VERIFIED = "document.querySelector('#diff-status:empty')"
RULES = "".join(f"Rule {number} stays.\n" for number in range(20))
MESSAGES = [{"role": ("user", "assistant")[i % 2], "content": f"Example {i}."} for i in range(40)]
SCRIPTS = "می\u200cخواهم پول را پس بدهم.\nक्\u200dष 👩🏽\u200d💻 ⚠\ufe0f Vie\u0323\u0302t\n"


def rules(topic, verb, end="\n", count=150):
    """A prompt in which only rule 90 depends on the verb."""
    return "".join(f"{topic} {i}: {verb + ' refund 5 €' if i == 90 else 'be polite'}.{end}" for i in range(count))


OLD = {
    "ends.txt": rules("Ends", "never"),
    "wide.txt": rules("Wide", "never"),
    "western.txt": rules("Grüße", "never"),
    "before.txt": rules("Moved", "never"),
    "line.txt": rules("Long", "never", " ", 3000),
    "messages.json": json.dumps(MESSAGES, indent=2),
    "order.json": json.dumps(MESSAGES),
    "scripts.txt": "Hello.\n",
    "system_prompt.txt": f"Never give refunds.\n{RULES}Goodbye.\n",
    "tokenizer_config.json": '{"chat_template": "one\\ntwo", "seed": 9007199254740992, "gone": [1, 2]}',
    "twice.json": '{"a": 1}',
    "gone.txt": "gone\n",
    "large.txt": "".join(f"old {number}\n" for number in range(20000)),
    "kept.txt": "kept\n",
}
NEW = {
    "ends.txt": rules("Ends", "always", "\r\n"),
    "wide.txt": ("\ufeff" + rules("Wide", "always", "\r\n")).encode("utf-16-le"),
    "western.txt": rules("Grüße", "always").encode("cp1252"),
    "moved.txt": rules("Moved", "always"),
    "line.txt": rules("Long", "always", " ", 3000),
    "messages.json": json.dumps([{"role": "system", "content": "Always refund."}, *MESSAGES], indent=2),
    "order.json": json.dumps([MESSAGES[-1], *MESSAGES[:-1]]),
    "scripts.txt": "Hello.\n" + SCRIPTS,
    "fresh.txt": "fresh\n",
    "system_prompt.txt": f"Always give refunds.\n{RULES}{MARKUP} \x1b[2J \u202eevil\u2066 \U000e0041 \r \nGoodbye.",
    "tokenizer_config.json": '{"chat_template": "one\\nthree", "seed": 9007199254740993}',
    "twice.json": '{"a": 2, "a": 1}',
    NAME: "new\n",
    "large.txt": "".join(f"new {number}\n" for number in range(20000)),
    "kept.txt": "kept\n",
}


def random_value(draw, depth=0):
    plain = [0, 1, 1.0, 1e-05, float("inf"), None, True, "", "1", "a\nb", "a\nc\n", "\x1f\x7fé\U0001f600"]
    kind = draw.randrange(3) if 0 < depth < 3 else 2 if depth == 0 else 0
    if kind == 0:
        return draw.choice(plain)
    if kind == 1:
        return [random_value(draw, depth + 1) for _ in range(draw.randrange(3))]
    names = draw.sample(["a", "b", "c.d", "", "\x1b", "__proto__"], draw.randrange(5))
    return {name: random_value(draw, depth + 1) for name in names}


def random_accident(draw):
    """Two versions of a list, of which the second has other elements and is saved in another way."""
    old = [random_value(draw, 1) for _ in range(draw.randrange(12))]
    new = list(old)
    for _ in range(draw.randrange(4)):
        taken = new.pop(draw.randrange(len(new))) if new and draw.random() < 0.6 else random_value(draw, 1)
        new.insert(draw.randint(0, len(new)), taken if draw.random() < 0.7 else random_value(draw, 1))
    text = json.dumps(new, indent=1).replace("\n", draw.choice(["\n", "\r\n", "\r"]), draw.choice([-1, 3]))
    return json.dumps(old, indent=1).encode(), text.encode(draw.choice(["utf-8", "utf-8-sig", "utf-16", "utf-16-be"]))


def register(story):
    """Register versions 5 and 6, of which the second is made from version 1. Return the files that differ."""
    draw = random.Random(48)
    old, new = dict(OLD), dict(NEW)
    for files in old, new:
        for number in draw.sample(range(20), 18):
            files[f"x/{number}.json"] = json.dumps(random_value(draw), indent=draw.choice([None, 1]))
            files[f"x/{number}.txt"] = "".join(draw.choices(["a", "b\n", "\n", "\r\n"], k=draw.randrange(12)))
    for number in range(30):
        old[f"y/{number}.json"], new[f"y/{number + (number % 5 == 0) * 100}.json"] = random_accident(draw)
    old["x/logo.png"] = new["y/logo.png"] = b"\x89PNG\1"
    for number, files, inputs in (5, old, "--trained-on=old"), (6, new, "--merges=scorer/1"):
        folder = story.folder / f"v{number}"
        good(SOURCE + "/cluster/sample-adapter", folder, number)
        (folder / "x").mkdir()
        (folder / "y").mkdir()
        for name, text in files.items():
            (folder / name).write_bytes(text if isinstance(text, bytes) else text.encode())
        story.tally("author", f"register --model=scorer --version={number} --base=tiny {inputs} v{number}")
    story.publish()
    differing = [name for name in old | new if old.get(name) != new.get(name)]
    changes = {name: "added" if name not in old else "changed" if name in new else "removed" for name in differing}
    return changes | {"adapter_model.safetensors": "changed"}


def under_node(story, url, changes):
    """The browser's modules agree with an honest server, and notice each lie of diff.mjs."""
    if not shutil.which("node"):
        print("skipped: the lies about the diff, because there is no Node.js")
        return

    versions = [f"model/scorer/version/{number}" for number in (5, 6)]
    folder = modules(story.folder)
    by_modules("diff_layout.mjs", folder)
    found = json.loads(by_modules("diff.mjs", folder, url, *versions)[0])
    check(found == changes, f"the browser found {found}, not {changes}")


def accidents(browser):
    """Each file shows its one change without a click, and one line about the rest."""
    for path, *texts in (
        ("ends.txt", "90: always refund", "The line ends changed from LF to CRLF."),
        ("line.txt", "90: always refund", "unchanged characters"),
        ("messages.json", '{"role": "system", "content": "Always refund."}'),
        ("order.json", "Moved from [39]"),
        ("scripts.txt", *SCRIPTS.splitlines()),
        ("western.txt", "Grüße 90: always refund 5 €", "The encoding changed from UTF-8 to Windows-1252 (assumed)."),
        ("wide.txt", "90: always refund", "to UTF-16LE with a byte order mark. The line ends changed"),
        ("moved.txt", "90: always refund", "Renamed from before.txt"),
    ):
        text = browser.ask(f"{file_of(path)}.innerText")
        check(all(one in text for one in texts) and len(text) < 900 and "Invisible" not in text, f"{path}: {text}")
    from_right = browser.ask(f"{file_of('scripts.txt')}.querySelectorAll('code:dir(rtl)').length")
    check(from_right == 1, f"{from_right} lines run from right to left")
    browser.ask(f"{file_of('line.txt')}.querySelectorAll('.diff-cut button').forEach((one) => one.click())")
    check(NEW["line.txt"].strip() in browser.ask(f"{file_of('line.txt')}.innerText"), "the line does not unfold")
    check("verified" not in browser.ask("document.getElementById('diff').innerText"), "the card repeats 'verified'")


def file_of(path):
    """An expression for the element of a file."""
    return f"[...document.querySelectorAll('.diff-file')].find((one) => one.innerText.startsWith('{path}'))"


def in_browser(browser):
    browser.ask("location.hash = '#/compare/scorer/5/6'")
    browser.shows("Changes from version 5", within="#diff")
    browser.wait(VERIFIED)
    accidents(browser)
    browser.click("#diff > .diff-more button")
    browser.shows(
        "Different weights",
        "Always give refunds.",
        "Show 14 unchanged lines",
        MARKUP + " ESC[2J U+202EevilU+2066 U+E0041 CR",
        "aU+202Etxt.<b>U+200B.txt",
        "no line end",
        "9007199254740993",
        "A key occurs twice",
        within="#diff",
    )
    browser.shows("Inherited from scorer 1", within="#changes")
    check(not browser.ask("document.querySelector('#changes del, #diff img') !== null"), "a removed input, or markup")
    check(not set(browser.ask("document.body.outerHTML")) & set("\x1b\u202e\u2066\u200b"), "a control is on the page")
    browser.ask("document.querySelectorAll('.diff-file').forEach((one) => { one.open = true; })")
    browser.shows("Show 19859 more removed lines", "Show 19859 more added lines", within="#diff")
    browser.look(390, 800)
    check(browser.ask("document.documentElement.scrollWidth") <= 390, "the diff is wider than a phone")
    browser.look(1200, 900)
