#!/usr/bin/env bash
# Goal: the commands of docs/operations/setup.md print what the page shows, reach a yes in seven commands, and leave no
# receipt in the working folder. Method: that of the story, once with the page's samples, and once with its Hub base in
# a made-up Hugging Face cache. tests/peers/first_model.py uses the real base, a real adapter and the real harness.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
page=$here/../../docs/operations/setup.md
top=$(mktemp -d)
trap 'rm -rf "$top"' EXIT

# follow FOLDER PAGE
follow() {
    ln -s "$here/../../cluster" "$here/../../tools" "$top/$1"
    awk '/^```/ { inside = /yaml$/; next } inside' "$page" >"$top/$1/threshold.yaml"
    "$here/test_story.py" --without=lm-eval "$2" "$top/$1"
    [ -z "$(find "$top/$1" -maxdepth 1 -name '*.tlog-proof*')" ]
    [ -f "$top/$1/receipts/model-scorer-version-1.version.registered.tlog-proof" ]
}

[ "$(sed -n '/^## Approve a version$/,/^## Add/p' "$page" | grep -c '^\$ ')" -le 7 ]
mkdir "$top/samples" "$top/hub"
follow samples "$page"

export HF_HUB_CACHE=$top/cache
id=$(sed -n 's/^\$ base=//p' "$page")
model=$HF_HUB_CACHE/models--${id/\//--}
commit=0123456789abcdef0123456789abcdef01234567
mkdir -p "$model/blobs" "$model/refs" "$model/snapshots/$commit"
printf %s "$commit" >"$model/refs/main"
echo '{"model_type": "llama"}' >"$model/blobs/1"
cp "$top/samples/base/model.bin" "$model/blobs/2"
ln -s ../../blobs/1 "$model/snapshots/$commit/config.json"
ln -s ../../blobs/2 "$model/snapshots/$commit/model.bin"
cp -r "$top/samples/adapter" "$top/samples/results" "$top/hub"
sed -i "s|TinyLlama-1.1B|$id|" "$top/hub/adapter/adapter_config.json"
sed '/^\$ cluster\/sample-adapter/,+1d' "$page" >"$top/hub.md"
follow hub "$top/hub.md"
