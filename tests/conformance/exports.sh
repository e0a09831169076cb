#!/usr/bin/env bash
# What the built files ask for and offer: libtally.so exports tally_* and nothing else, libtally.a defines nothing else globally,
# and tally needs only libc, and libcurl without TALLY_CURL_ARCHIVE (not under a sanitizer, which adds its own library).
set -eu
sanitizer=${1:-}
cd "$TALLY_BUILD_DIR"
failed=0
fail() { printf 'FAIL: %s\n' "$*"; failed=1; }

exported=$(nm -D --defined-only lib/libtally.so | awk '{print $3}')
[ -n "$exported" ] || fail "libtally.so exports nothing"
others=$(grep -v '^tally_' <<<"$exported" || true)
[ -z "$others" ] || fail "libtally.so exports more than tally_*:" $others

members=$(ar t lib/libtally.a | wc -l)
[ "$members" -eq 1 ] || fail "libtally.a has $members members, not one"
# Sanitizers define __odr_asan.* and the like for their own use.
others=$(nm -g --defined-only lib/libtally.a | awk 'NF == 3 {print $3}' | grep -vE "^(tally_|__)" || true)
[ -z "$others" ] || fail "libtally.a defines globals other than tally_*:" $others

# Every function of the public headers is really there, and the other way round.
declared=$(cat "$TALLY_SOURCE_DIR"/lib/include/tally/*.h | tr '\n' ' ' | grep -oE 'TALLY_API [^;{]*' |
  grep -oE '\btally_[a-z0-9_]+ ?\(' | tr -d ' (' | sort -u)
missing=$(comm -23 <(printf '%s\n' "$declared") <(sort -u <<<"$exported"))
[ -z "$missing" ] || fail "declared in lib/include/tally and not in libtally.so:" $missing
undeclared=$(comm -13 <(printf '%s\n' "$declared") <(sort -u <<<"$exported"))
[ -z "$undeclared" ] || fail "in libtally.so and not declared TALLY_API in lib/include/tally:" $undeclared

if [ -z "$sanitizer" ] && [ -x bin/tally ]; then
  allowed='libc|libm|ld-linux.*'
  grep -q '^TALLY_CURL_ARCHIVE:[A-Z]*=.' CMakeCache.txt || allowed+='|libcurl'
  needed=$(objdump -p bin/tally | awk '$1 == "NEEDED" {print $2}' | grep -vE "^($allowed)\.so" || true)
  [ -z "$needed" ] || fail "tally needs more than libc:" $needed
fi
# The system's libcurl must use the system's OpenSSL and zlib, not the copies in tally.
offered=$(nm -D --defined-only bin/tally | awk '{print $3}' | grep -E '^(SSL_|CRYPTO_|EVP_|OPENSSL_|inflate|ZSTD_)' || true)
[ -z "$offered" ] || fail "tally exports its static libraries:" $offered
# An auditor's verdict must not depend on the node's own curve arithmetic or SHA-256.
nm bin/tallyd | grep -q ' edwards_holds$' || fail "tallyd has no edwards_holds: update this check"
for file in bin/tally lib/libtally.so lib/libtally.a; do
  if nm "$file" | grep -qE ' (edwards|known_keys|hash_lanes)_'; then fail "$file contains code of node/fastpath"; fi
done
# libtally runs in other people's processes, so it neither contains nor imports an exit after a failed allocation.
nm bin/tally | grep -q ' alloc_stop$' || fail "tally has no alloc_stop: update this check"
exits='_?exit|_Exit|quick_exit|v?errx?|alloc_stop\w*|(alloc|arena|pointer)_or_stop|region_(open|z?alloc|copy|strdup|printf|extend|map_put)'
for file in lib/libtally.so lib/libtally.a; do
  found=$(nm "$file" | grep -E " ($exits)([@.].*)?\$" || true)
  [ -z "$found" ] || fail "$file can end the process: $found"
done
if objdump -r lib/libtally.a | grep -qw alloc_on_failure; then fail "libtally sets a handler for failed allocations"; fi
[ "$failed" -eq 0 ] && echo "exports: $(wc -l <<<"$exported") functions, all tally_*"
exit "$failed"
