// SHA-256 of data that arrives in parts. tools/console.cmake appends this module to the scripts of Debian's
// libjs-cryptojs, or uses sha256-asmcrypto.js in its place.
/* global CryptoJS */
// @ts-expect-error The scripts define it.
const { algo, lib } = CryptoJS;

export class Sha256 {
  #hash = algo.SHA256.create();

  /** CryptoJS takes big-endian words, of which the last may be incomplete. @param {Uint8Array} bytes */
  update(bytes) {
    const words = new Int32Array(Math.ceil(bytes.length / 4));
    new Uint8Array(words.buffer).set(bytes);
    const view = new DataView(words.buffer);
    for (let i = 0; i < words.length; i++) words[i] = view.getInt32(4 * i);
    this.#hash.update(lib.WordArray.create(words, bytes.length));
  }

  /** @returns {Uint8Array} */
  digest() {
    const { words } = this.#hash.finalize();
    const view = new DataView(new ArrayBuffer(32));
    for (let i = 0; i < 8; i++) view.setInt32(4 * i, words[i]);
    return new Uint8Array(view.buffer);
  }
}
