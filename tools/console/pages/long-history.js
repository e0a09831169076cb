// Reads the part of a long history that a page needs. Jobs add results and reports to a subject every day, and a proof
// that none is omitted needs all of them, so a page reads the whole of a long history only if the reader asks for it.
import { askJson } from '../api.js';
import { provenCount } from '../receipts.js';
import { allRecords, newestRecords } from './registry.js';
import { h } from '../ui/ui.js';
import { Refused } from '../verify/bytes.js';

/** @typedef {import('./registry.js').Row} Row */

const WHOLE_MAX = 1000; // allowed events of a subject whose history is always read as a whole
const NEWEST = 100;
const FAILURES = 32;

/** The subjects whose whole history the reader has asked for. @type {Set<string>} */
const wanted = new Set();

/**
 * Returns the subject's decisions, newest failures and newest records, newest first; or null if the page must read all.
 * @param {string} subject @returns {Promise<Row[] | null>}
 */
export async function readAbridged(subject) {
  if (wanted.has(subject) || (await newestRecords({ subject }, 1)).length === 0) return null;
  // A subject with only denied events is unknown. The query for all records reports any other failure.
  const { events = 0 } = await askJson('subject', { subject }).catch(() => ({}));
  if (events <= WHOLE_MAX) return null;
  const lists = await Promise.all([
    allRecords({ subject, only: 'decisions' }),
    newestRecords({ subject, only: 'failures' }, FAILURES),
    newestRecords({ subject }, NEWEST),
  ]);
  return [...new Map(lists.flat().map((row) => [row.index, row])).values()].sort((a, b) => b.index - a.index);
}

/** Verifies that the history is long, so that a server cannot avoid the proof of a short one. @param {string} subject */
export async function checkLong(subject) {
  if ((await provenCount(subject)) <= WHOLE_MAX)
    throw new Refused('PROOF', 'the server reported more records about this subject than the ledger has');
}

/** Says what a page has left out, and offers to read it. @param {string} subject */
export function abridgedNote(subject, unread = 'older results and reports') {
  function readAll() {
    wanted.add(subject);
    dispatchEvent(new Event('hashchange'));
  }
  return h.span(
    `This history is long, so ${unread} were not read, and your browser has no proof that nothing is omitted. `,
    h.button({ type: 'button', id: 'read-all', onclick: readAll }, 'Read and verify all records'),
  );
}
