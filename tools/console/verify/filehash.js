// The SHA-256 of a file of any size. Web Crypto is faster, but needs the whole file in memory, so larger files are read
// in parts and hashed in JavaScript. The page handles its events between the parts.
import { refuse } from './bytes.js';
import { Sha256 } from '../packaged/sha256.js';

/** In bytes: the largest file that is hashed at once, and the size of a part. Tests lower them. */
export const sizes = { whole: 128 << 20, part: 1 << 20 };

/**
 * Throws the signal's reason if the work is cancelled, and Refused if the file cannot be read.
 * @param {Blob} file
 * @param {string} path The file's name in messages.
 * @param {(bytes: number) => void} tell Receives the number of bytes that are hashed so far.
 * @param {AbortSignal} [signal]
 * @returns {Promise<Uint8Array>}
 */
export async function hashFile(file, path, tell, signal) {
  /** @type {(from: number, to: number) => Promise<ArrayBuffer>} */
  const read = async (from, to) => {
    const part = await file
      .slice(from, to)
      .arrayBuffer()
      .catch(() => null);
    signal?.throwIfAborted();
    if (part?.byteLength === to - from) return part;
    throw refuse('IO', `${path} cannot be read, or has changed since you chose it; choose it again`);
  };
  if (file.size <= sizes.whole) return new Uint8Array(await crypto.subtle.digest('SHA-256', await read(0, file.size)));
  const hash = new Sha256();
  for (let done = 0; done < file.size;) {
    const part = await read(done, Math.min(file.size, done + sizes.part));
    hash.update(new Uint8Array(part));
    tell((done += part.byteLength));
  }
  return hash.digest();
}
