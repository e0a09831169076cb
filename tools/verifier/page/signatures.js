// The P-256 and RSA signatures that the module asks about (platform/crypto.c), verified by Web Crypto.
//
// Web Crypto is asynchronous, and the module cannot wait for it. A run therefore assumes that every new signature
// is valid. Its result counts only once all of these have proved valid; otherwise the run is repeated.

const P256_POINT_SIZE = 65;
const AT_ONCE = 256; // verifications; a log can have hundreds of thousands

/** @type {(bytes: Uint8Array) => string} */
const base64url = (bytes) =>
  btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(''))
    .replaceAll('+', '-')
    .replaceAll('/', '_')
    .replaceAll('=', '');

/** @typedef {Uint8Array<ArrayBuffer>} Bytes */

/** @type {(key: Bytes) => Promise<CryptoKey>} */
function importKey(key) {
  if (key.length === P256_POINT_SIZE)
    return crypto.subtle.importKey('raw', key, { name: 'ECDSA', namedCurve: 'P-256' }, false, ['verify']);
  const numbers = { kty: 'RSA', n: base64url(key), e: 'AQAB' };
  return crypto.subtle.importKey('jwk', numbers, { name: 'RSASSA-PKCS1-v1_5', hash: 'SHA-256' }, false, ['verify']);
}

/**
 * Without a signature, it tells whether the key is valid. Throws if the browser cannot decide.
 * @type {(key: Bytes, message: Bytes, signature: Bytes) => Promise<boolean>}
 */
async function isValid(key, message, signature) {
  const imported = await importKey(key).catch((error) => {
    if (error.name === 'DataError') return null;
    throw error;
  });
  if (!imported || signature.length === 0) return imported !== null;
  return crypto.subtle.verify({ name: imported.algorithm.name, hash: 'SHA-256' }, imported, signature, message);
}

export class Signatures {
  constructor() {
    /** @type {Map<string, boolean>} */
    this.known = new Map();
    /** @type {Map<string, Bytes[]>} */
    this.assumed = new Map();
  }

  /**
   * Answers for the module. A signature without a result is valid only if the run may assume that.
   * @param {Uint8Array[]} parts The key, the message and the signature.
   * @param {boolean} mayAssume
   */
  answer(parts, mayAssume) {
    const name = parts.map(base64url).join(' ');
    const known = this.known.get(name);
    if (known !== undefined || !mayAssume) return known ?? false;
    const copies = parts.map((part) => part.slice());
    this.assumed.set(name, copies);
    return true;
  }

  /** Verifies what was assumed, and returns whether all of it was valid. */
  async confirm() {
    const assumed = [...this.assumed];
    this.assumed.clear();
    for (let at = 0; at < assumed.length; at += AT_ONCE)
      await Promise.all(
        assumed.slice(at, at + AT_ONCE).map(async ([name, [key, message, signature]]) => {
          this.known.set(name, await isValid(key, message, signature));
        }),
      );
    return assumed.every(([name]) => this.known.get(name));
  }
}
