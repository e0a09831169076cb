#!/usr/bin/env bash
# register.sh MODEL VERSION BASE DIR [AUTHOR]: register an adapter through a sidecar (docs/guides/gateway.md).
# A service names as AUTHOR the person who started its job, or who is responsible for it.
# It reads TALLY_GATEWAY (a URL) and TALLY_TOKEN from the environment, and needs curl, jq and tally.
set -euo pipefail
shopt -s inherit_errexit
[ $# = 4 ] || [ $# = 5 ] || { echo "usage: register.sh MODEL VERSION BASE DIR [AUTHOR]" >&2; exit 64; }
model=$1 version=$2 base=$3 dir=$4
name=$model-$version

# 1. Store the event's id, a UUID of version 7, so that a retry cannot record a second event.
if [ ! -s "$name.id" ]; then
    random=$(od -An -N9 -tx1 /dev/urandom | tr -d ' ')
    printf '%012x7%s8%s\n' "$(date +%s%3N)" "${random:0:3}" "${random:3}" >"$name.id"
    sync "$name.id"
fi

# 2. Read and check the folder as `tally register` does, because the gateway cannot see the files.
tally adapter root --describe=version -- "$dir" |
    jq --arg id "$(cat "$name.id")" --arg model "$model" --arg version "$version" --arg base "$base" \
        --arg authors "${5:-}" '{event_id: $id, artifact,
            options: ({$model, $version, $base} + if $authors == "" then {} else {$authors} end)}' >"$name.request"

# 3. Send the request. curl repeats it after status 503 or 504, and fails unless the event was allowed.
# The token goes through a pipe, because other users can read a command line.
rm -f "$name.response"
curl --silent --show-error --fail-with-body --retry 5 --retry-connrefused --max-time 60 \
    --header @<(echo "Authorization: Bearer $TALLY_TOKEN") --header 'Content-Type: application/json' \
    --data-binary "@$name.request" --output "$name.response" "$TALLY_GATEWAY/v1/commands/register" ||
    { jq -r .detail "$name.response" >&2; exit 1; }

# 4. Keep the receipt, which the sidecar has verified.
jq -j .receipt "$name.response" >"$name.tlog-proof"
echo "record $(jq .index "$name.response"): allowed; receipt in $name.tlog-proof"
