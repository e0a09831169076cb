// The public keys of principals and their signatures, as docs/reference/formats.md ("Typed keys") defines them.
import { hex, tagged } from './bytes.js';
import { verify as verifyEd25519 } from './ed25519.js';

/** @typedef {Uint8Array<ArrayBuffer>} Bytes */

const P256_ORDER = 0xffffffff00000000ffffffffffffffffbce6faada7179e84f3b9cac2fc632551n;

/**
 * Returns null if the bytes are not the encoding of a key.
 * @param {Bytes} key
 * @returns {'ed25519' | 'p256' | null}
 */
export function keyType(key) {
  if (key.length === 32) return 'ed25519';
  return key.length === 66 && key[0] === 1 && key[1] === 4 ? 'p256' : null;
}

/** @param {Bytes} key */
export const keyId = (key) => tagged(key.length === 32 ? 'tally/key/v1' : 'tally/key/v2', key);

/**
 * The browser refuses a point that is not on the curve, and verifies. Tally also demands a low s.
 * @param {Bytes} point
 * @param {Bytes} message
 * @param {Bytes} signature
 */
async function verifyP256(point, message, signature) {
  if (BigInt(`0x${hex(signature.subarray(32))}`) > P256_ORDER / 2n) return false;
  try {
    const key = await crypto.subtle.importKey('raw', point, { name: 'ECDSA', namedCurve: 'P-256' }, false, ['verify']);
    return await crypto.subtle.verify({ name: 'ECDSA', hash: 'SHA-256' }, key, signature, message);
  } catch (error) {
    if (error instanceof DOMException && error.name === 'DataError') return false;
    throw error;
  }
}

/**
 * Is the signature of `signer`, a Signer message of a record, valid for this key and message?
 * @param {Bytes} key
 * @param {Bytes} message
 * @param {{signature?: Bytes}} signer
 */
export async function verifySigner(key, message, signer) {
  if (signer.signature?.length !== 64) return false;
  if (keyType(key) === 'p256') return verifyP256(key.subarray(1), message, signer.signature);
  return verifyEd25519(key, message, signer.signature);
}
