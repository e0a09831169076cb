// Ed25519 in JavaScript. tools/console.cmake bundles this module with Debian's node-tweetnacl.
// @ts-expect-error Only the build finds the package.
import nacl from 'tweetnacl/nacl-fast.js';

/**
 * The arguments are copied, because TweetNaCl refuses an array that another realm has made.
 * @type {(message: Uint8Array, signature: Uint8Array, key: Uint8Array) => boolean}
 */
export const verifyDetached = (...parts) => nacl.sign.detached.verify(...parts.map((part) => new Uint8Array(part)));
