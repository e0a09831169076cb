// The replacement for sha256.js on Debian 13, which has node-openpgp-asmcrypto.js instead of libjs-cryptojs.
// @ts-expect-error Only the build finds the package.
import { Sha256 as Hash } from './nodejs/@openpgp/asmcrypto.js/dist_es8/hash/sha256/sha256.js';

export class Sha256 {
  #hash = new Hash();

  /** @param {Uint8Array} bytes */
  update(bytes) {
    this.#hash.process(bytes);
  }

  /** @returns {Uint8Array} */
  digest() {
    return this.#hash.finish().result;
  }
}
