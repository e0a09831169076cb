// Fetches the receipts that a page asks for at the same time with one request. The texts are unverified: receipts.js
// verifies each one, and that it is of the record that was asked for.
import { askText } from './api.js';

/** @typedef {{index: number, resolve: (text: string) => void, reject: (error: unknown) => void}} Wanted */

export const BATCH_MAX = 256; // as in server/console/batches.c
const LIST_MAX = 1800; // characters, so that the server accepts the URL

/** The receipts that have not been requested yet, by their number of cosignatures. @type {Map<number, Wanted[]>} */
const queues = new Map();

/** A response may end early. @param {Wanted[]} queue @param {number} least */
async function send(queue, least) {
  const cosignatures = least || '';
  while (queue.length > 0) {
    const indexes = queue.slice(0, BATCH_MAX).map(({ index }) => index);
    while (indexes.join().length > LIST_MAX) indexes.pop();
    try {
      const texts = (await askText('receipts', { indexes, cosignatures })).split('\0', indexes.length);
      for (const text of texts) queue.shift()?.resolve(text);
    } catch (/** @type {any} */ error) {
      // If the server or the nodes are down, asking for each of the others would only take as long again.
      const isOfOne = error.status === 404 || error.status === 500;
      for (const { reject } of queue.splice(0, isOfOne ? 1 : queue.length)) reject(error);
    }
  }
}

/**
 * @param {{index?: number | string, event?: string}} key
 * @param {number} least The number of cosignatures to wait for, or 0.
 * @returns {Promise<string>}
 */
export function receiptText(key, least) {
  const index = Number(key.index);
  if (!Number.isSafeInteger(index) || index < 0) return askText('receipt', { ...key, cosignatures: least || '' });
  const queue = queues.get(least) ?? [];
  if (queue.length === 0) {
    queues.set(least, queue);
    queueMicrotask(() => {
      queues.delete(least);
      // The newest record is the one that may still lack a checkpoint.
      queue.sort((a, b) => a.index - b.index);
      send(queue, least);
    });
  }
  return new Promise((resolve, reject) => queue.push({ index, resolve, reject }));
}
