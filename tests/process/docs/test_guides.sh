#!/usr/bin/env bash
# Goal: the commands of the listed guides work when they are pasted in order, and print what the page shows.
# Method: that of the story. In the guides of the final loop, each `sh` block is a further step, which must succeed.
# List a guide there only if none of its `sh` blocks reaches beyond its sandbox.
set -eu
if ! command -v jq >/dev/null; then
    echo "skipped: the guides need jq"
    exit 77
fi
here=$(dirname "$0")
guides=$here/../../../docs/guides
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT

# Print a page with its `sh` blocks and the blocks inside its lists in the story's form. Line numbers stay the same.
# A YAML block that begins with "# NAME.yaml" is saved as that file.
as_story() {
    awk '
        /^```yaml$/ {
            getline
            if ($0 !~ /^# .*[.]yaml$/) {
                print "```yaml\n" $0
                inside = 1
                next
            }
            print "```console\n$ cat >" $2 " <<\\END"
            while ((getline) > 0 && $0 != "```") print "  " $0
            getline
            print "  END\n```"
            next
        }
        /^ *```/ {
            indent = index($0, "`")
            shell = /sh$/
            prefix = shell ? "$ " : ""
            print shell ? "```console" : substr($0, indent)
            inside = !inside
            next
        }
        inside {
            print prefix substr($0, indent)
            if (shell) prefix = "  "
            next
        }
        { print }' "$1"
}

"$here/../test_story.py" "$guides/documents.md"
"$here/../test_story.py" "$guides/audit.md"
"$here/../test_story.py" "$guides/../reference/reports.md"
for page in "$guides"/{pipelines,policy}.md "$guides/../reference/policy-examples.md"; do
    as_story "$page" >"$folder/${page##*/}"
    "$here/../test_story.py" "$folder/${page##*/}"
done
"$here/../test_story.py" "$guides/../reference/undo.md"
