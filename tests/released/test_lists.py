#!/usr/bin/env python3
"""Goal: what the last release offered is still there: commands and options, exit statuses, the C interface, schemas, the gateway's
API and the Python package. Method: that release left sorted lists in a folder here; the same lists, made from this build,
must say all that they say, except for its removals. They may say more.

test_lists.py [DIR]     with DIR: write the lists of this build there (tests/released/make)"""
import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile

import openapi_names
import promises
import python_names

HERE = pathlib.Path(__file__).resolve().parent
SOURCE = pathlib.Path(os.environ.get("TALLY_SOURCE_DIR") or HERE.parent.parent)
BUILD = pathlib.Path(os.environ.get("TALLY_BUILD_DIR") or SOURCE / "build/release")
INCLUDE = SOURCE / "lib/include"


def said(*words):
    return subprocess.run([str(word) for word in words], check=True, stdout=subprocess.PIPE, text=True).stdout


def usage(command, words):
    """"tally model create: --key= --model= [--json]": what must be given, then what may be. The name of a value is for people; of
    words to choose from, each one counts."""
    line = []
    for word in words:
        left, right = ("[", "]") if word[0] == "[" else ("", "")
        option, equals, value = word.strip("[]").partition("=")
        choices = value.split("|") if re.fullmatch(r"[a-z]+(\|[a-z]+)+", value) else [""]
        line += [left + option + equals + choice + right for choice in choices]
    return " ".join([command + ":"] + sorted(line, key=lambda word: (word[0] == "[", word)))


def commands():
    page = said(BUILD / "bin/tally", "man").replace("\\", "").partition("\n.SH EXIT STATUS")[0]
    described = re.compile(r"^\.B (--.*)\n(.*)", re.M)
    common = {option.partition("=")[0]: (option, text) for option, text in described.findall(page.partition("\n.SS ")[0])}
    for section in page.split("\n.SS ")[1:]:
        name, arguments = re.match(r"([a-z ]+)(.*)", section).groups()
        words = ["ARGUMENT-%d" % number for number, _ in enumerate(arguments.split(), 1)]
        if arguments.startswith("["):
            words = ["[%s]" % word for word in words]
        named = re.findall(r"(--[a-z-]+)( \(required\))?", "".join(re.findall(r"^Common options: .*", section, re.M)))
        for option, text in described.findall(section) + [(common[one][0], common[one][1] + mark) for one, mark in named]:
            words.append(option if text.endswith("(required)") else "[%s]" % option)
            words += ["[%s]" % variable for variable in re.findall(r"\(default: (\$\w+)\)", text)]
        yield usage("tally " + name.strip(), words)
    for command, options in re.findall(r"^(tallyd [a-z]+)((?: \S+)*)", said(BUILD / "bin/tallyd", "help"), re.M):
        yield usage(command, options.split())


def errors():
    for name, number in re.findall(r"X\((\w+), (\d+),", (INCLUDE / "tally/err.h").read_text()):
        yield "%2s %s" % (number, name)


def interface():
    """The functions that libtally.so exports, as gcc reads their prototypes; constants; and where the members of structures lie,
    which is part of every program that was compiled with the released headers."""
    headers = sorted(INCLUDE.glob("tally/*.h"))
    text = re.sub(r"/\*.*?\*/", "", "".join(header.read_text() for header in headers), flags=re.S)
    growing = re.findall(r"may add fields\. \*/\n(struct \w+) \{", "".join(header.read_text() for header in headers))
    program = ['#include "%s"' % header for header in headers] + ["#include <stdio.h>", "int main(void) {"]
    for constant in re.findall(r"^(?:#define|   ) (TALLY_[A-Z_]+) +(?:= )?\d", text, re.M):
        program.append('printf("%s: %%d\\n", (int)%s);' % (constant, constant))
    for struct, members in re.findall(r"^(struct \w+) \{\n(.*?)^\};", text, re.M | re.S):
        # Otherwise only the library makes it, one at a time, so it may grow at its end.
        if not re.search(struct + r" \*\*", text) and struct not in growing:
            program.append('printf("%s: %%zu bytes\\n", sizeof(%s));' % (struct, struct))
        for member in re.findall(r"(\w+)(?:\[\w+\])?[,;]", members):
            program.append('printf("%s: %s at %%zu, %%zu bytes\\n", offsetof(%s, %s), sizeof((%s){0}.%s));'
                           % (struct, member, struct, member, struct, member))
    with tempfile.TemporaryDirectory() as folder:
        main = pathlib.Path(folder, "main.c")
        main.write_text("\n".join(program + ["}"]))
        said("gcc", "-I", INCLUDE, "-aux-info", main.with_suffix(".txt"), main, "-o", main.with_suffix(""))
        yield from said(main.with_suffix("")).splitlines()
        exported = re.findall(r" T (\w+)", said("nm", "-D", "--defined-only", BUILD / "lib/libtally.so"))
        for header, prototype, name in re.findall(r"/(tally/\w+\.h):.* extern (.*?(\w+) \(.*);", main.with_suffix(".txt").read_text()):
            if name in exported:
                yield "%s: %s" % (header, re.sub(r"\bbool\b", "_Bool", prototype))  # one type, whose name C23 changed


def schemas():
    """What is signed, stored and sent."""
    for file in SOURCE.glob("proto/*.proto"):
        for name, body in re.findall(r"^(?:message|enum) (\w+) \{\n(.*?)^\}", file.read_text(), re.M | re.S):
            for field in re.findall(r"^ +([\w. ]+ = \d+);", body, re.M):
                yield "%s: %s" % (name, field)


def openapi():
    return openapi_names.names(json.loads(said(BUILD / "bin/tally", "gateway", "--openapi")))


def python():
    return python_names.names(SOURCE / "lib/python")


LISTS = (commands, errors, interface, schemas, openapi, python)


def main():
    for make in LISTS:
        name = make.__name__ + ".txt"
        if sys.argv[1:]:
            promises.write(pathlib.Path(sys.argv[1], name), set(make()))
        else:
            promises.compare(name, set(make()))


main()
