// The public keys of principals and their signatures, as docs/reference/formats.md ("Typed keys") defines them.
import { hex, tagged } from './bytes.js';
import { verify as verifyEd25519 } from './ed25519.js';

const P256_PRIME = 2n ** 256n - 2n ** 224n + 2n ** 192n + 2n ** 96n - 1n;
const P256_ORDER = 0xffffffff00000000ffffffffffffffffbce6faada7179e84f3b9cac2fc632551n;
const P256_B = 0x5ac635d8aa3a93e7b3ebbd55769886bc651d06b0cc53b0f63bce3c3e27d2604bn;

// The two big-endian numbers in 64 bytes.
const pair = (bytes) => [bytes.subarray(0, 32), bytes.subarray(32)].map((half) => BigInt(`0x${hex(half)}`));

// Returns 'ed25519', 'p256', or null if the bytes are not the encoding of a key.
export function keyType(key) {
  if (key.length === 32) return 'ed25519';
  return key.length === 66 && key[0] === 1 && key[1] === 4 ? 'p256' : null;
}

export const keyId = (key) => tagged(key.length === 32 ? 'tally/key/v1' : 'tally/key/v2', key);

// The browser verifies. The ranges and the curve are checked here, so that the verdict does not depend on the browser.
async function verifyP256(point, message, signature) {
  const [x, y] = pair(point.subarray(1));
  const [r, s] = pair(signature);
  if (x >= P256_PRIME || y >= P256_PRIME || (x ** 3n - 3n * x + P256_B - y ** 2n) % P256_PRIME !== 0n) return false;
  if (r === 0n || r >= P256_ORDER || s === 0n || s > P256_ORDER / 2n) return false;
  const key = await crypto.subtle.importKey('raw', point, { name: 'ECDSA', namedCurve: 'P-256' }, false, ['verify']);
  return crypto.subtle.verify({ name: 'ECDSA', hash: 'SHA-256' }, key, signature, message);
}

// Is the signature of `signer`, a Signer message of a record, valid for this key and message?
export async function verifySigner(key, message, signer) {
  if (signer.signature?.length !== 64) return false;
  if (keyType(key) === 'p256') return verifyP256(key.subarray(1), message, signer.signature);
  return verifyEd25519(key, message, signer.signature);
}
