// Takes the public key of a new passkey from what the browser returns. The attestation statement is not checked. A
// wrong key does no harm, because the enrolment's trial assertion must verify with it.
import { hex, join } from '../verify/bytes.js';

/** @typedef {Uint8Array<ArrayBuffer>} Bytes */

export const ES256 = -7;
export const EDDSA = -8;
export const RS256 = -257;

// By key type: the size of the key, and the bytes before and after it in a SubjectPublicKeyInfo.
const SPKI = [
  { type: 2, size: 65, start: '3059301306072a8648ce3d020106082a8648ce3d030107034200', end: '' },
  { type: 3, size: 32, start: '302a300506032b6570032100', end: '' },
  {
    type: 4,
    size: 256,
    start: '30820122300d06092a864886f70d01010105000382010f003082010a0282010100',
    end: '0203010001',
  },
];

/** @param {Bytes} info */
function fromSpki(info) {
  for (const { type, size, start, end } of SPKI) {
    const key = info.subarray(start.length / 2, start.length / 2 + size);
    if (key.length === size && hex(info) === start + hex(key) + end) return join(Uint8Array.of(type), key);
  }
  return null;
}

/**
 * Decodes the first CBOR item, which must have definite lengths as in CTAP2. Throws if the bytes end too early.
 * @param {Bytes} bytes
 * @returns {any}
 */
function readCbor(bytes) {
  let at = 0;
  /** @param {number} size */
  function take(size) {
    if (size > bytes.length - at) throw new RangeError('the CBOR item is incomplete');
    at += size;
    return bytes.subarray(at - size, at);
  }
  /** @returns {any} */
  function item() {
    const [first] = take(1);
    const [major, short] = [first >> 5, first & 31];
    if (short > 27) throw new RangeError('the CBOR item has no definite length');
    const value = short < 24 ? short : take(2 ** (short - 24)).reduce((sum, byte) => sum * 256 + byte, 0);
    if (major === 1) return -1 - value;
    if (major === 2) return take(value);
    if (major === 3) return new TextDecoder().decode(take(value));
    if (major === 4) return Array.from({ length: value }, item);
    if (major === 5) return new Map(Array.from({ length: value }, () => [item(), item()]));
    return major === 6 ? item() : value;
  }
  return item();
}

/**
 * Returns a big-endian number in exactly `size` bytes. Some authenticators add or drop leading zeros.
 * @param {Bytes} number
 * @param {number} size
 */
function fixed(number, size) {
  const first = number.findIndex((byte) => byte !== 0);
  const digits = number.subarray(first < 0 ? number.length : first);
  return join(new Uint8Array(size - digits.length), digits);
}

/**
 * The labels of a COSE key are those of RFC 9053 and RFC 8230. Throws if a part is missing or too long.
 * @param {Bytes} attestation an attestation object
 */
function fromAttestation(attestation) {
  const data = readCbor(attestation).get('authData');
  if (!(data[32] & 0x40)) return null; // AT: a credential follows
  // The key follows 37 bytes, the AAGUID of 16, and the credential id with its size. Extensions may follow the key.
  const key = readCbor(data.subarray(55 + data[53] * 256 + data[54]));
  const [kty, alg, first, x, y] = [1, 3, -1, -2, -3].map((label) => key.get(label));
  if (alg === ES256 && kty === 2 && first === 1) return join(Uint8Array.of(2, 4), fixed(x, 32), fixed(y, 32));
  if (alg === EDDSA && kty === 1 && first === 6 && x.length === 32) return join(Uint8Array.of(3), x);
  if (alg === RS256 && kty === 3 && hex(fixed(x, 3)) === '010001') return join(Uint8Array.of(4), fixed(first, 256));
  return null;
}

/**
 * Returns the ledger's encoding of the key, without the origin, or null if the ledger has none for it.
 * @param {AuthenticatorAttestationResponse} response
 * @returns {Bytes | null}
 */
export function publicKeyOf(response) {
  // In some password managers, getPublicKey() is missing, returns null or throws.
  const sources = [
    () => fromSpki(new Uint8Array(response.getPublicKey() ?? new ArrayBuffer(0))),
    () => fromAttestation(new Uint8Array(response.attestationObject)),
  ];
  for (const source of sources) {
    try {
      const key = source();
      if (key !== null) return key;
    } catch {
      // The next source may work.
    }
  }
  return null;
}
