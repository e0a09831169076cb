// Reads what was done about an incident, and which versions it affects. The results are unverified responses; the
// page gives each record that it shows a mark.
import { every } from '../api.js';
import { deployedAs } from '../ui/deployments.js';
import { affectedVersions, namesIncident, usersOf, versionsAbout } from './incident-links.js';

/** @typedef {any} Row A record as rowOf() returns it. A rollback also has the versions `from` and `to`. */
/**
 * @typedef {object} Incident
 * @property {string} subject
 * @property {string} id
 * @property {Row} opened
 * @property {Row} [closed]
 * @property {string} about A subject, or "".
 * @property {Row[]} stops The allowed records of the types in STOPS, of the whole ledger.
 * @property {Row[]} responses Those of `stops` that belong to the incident. One that does not name it is `unnamed`.
 * @property {Map<string, string>} versions The affected versions that records show, each with the reason.
 * @property {string} [gap] Why `versions` may be incomplete.
 */

const STOPS = [
  'version.quarantined',
  'version.released',
  'version.revoked',
  'dataset.quarantined',
  'dataset.released',
  'deployment.rolled_back',
  'principal.suspended',
];

/** @returns {Promise<Row[]>} */
async function readStops() {
  const lists = await Promise.all(STOPS.map((type) => every({ type })));
  return lists.flat().filter((row) => row.allowed);
}

/**
 * Whether a record follows the incident's occurrence or opening, and precedes its closure.
 * @param {Row} row @param {Row} opened @param {Row} [closed]
 */
function isDuring(row, opened, closed) {
  if (closed && row.index >= closed.index) return false;
  return row.index > opened.index || Number(row.time) >= Number(opened.payload.occurred_ms);
}

/** Adds `from` and `to` to the rollbacks. @param {Row[]} rows */
async function nameRollbacks(rows) {
  const rollbacks = rows.filter((row) => row.type === 'deployment.rolled_back');
  const name = async (/** @type {Row} */ row) => {
    const roots = [row.payload.from_root, row.payload.to_root];
    [row.from, row.to] = await Promise.all(roots.map((root) => deployedAs(row.subject, root, row.index)));
  };
  await Promise.all(rollbacks.map(name));
}

/**
 * @param {string} subject @param {Row[]} rows Its records, which include its opening. @param {any[]} serving
 * @returns {Promise<Incident>}
 */
export async function readIncident(subject, rows, serving) {
  const own = rows.filter((row) => row.allowed && row.subject === subject);
  const [opened, closed] = ['opened', 'closed'].map((what) => own.find((row) => row.type === `incident.${what}`));
  const about = opened.payload.about ?? '';
  const [direct, stops] = await Promise.all([versionsAbout(opened, closed, serving), readStops()]);

  const named = new Set(stops.filter((row) => namesIncident(row, own)));
  const meanwhile = stops.filter((row) => !named.has(row) && !row.payload.incident && isDuring(row, opened, closed));
  await nameRollbacks([...named, ...meanwhile]);
  const versions = affectedVersions(subject, direct, [...named], serving);

  // A stop that names no incident is a response too, if it is about something that this incident affects.
  const users = meanwhile.length > 0 ? await usersOf(about) : [];
  const affected = new Set([about, ...versions.keys(), ...users]);
  const concerns = (/** @type {Row} */ row) => affected.has(row.subject) || affected.has(row.from);
  const unnamed = meanwhile.filter((row) => !row.payload.quarantine && concerns(row)).map((row) => ({ ...row, unnamed: true }));

  // A release belongs to the incident of the quarantine that it ends.
  const hashes = new Set([...named, ...unnamed].map((row) => row.hash));
  const releases = stops.filter((row) => !named.has(row) && hashes.has(row.payload.quarantine));
  const responses = [...named, ...unnamed, ...releases];
  const id = subject.replace('incident/', '');
  return { subject, id, opened, closed, about, stops, responses, versions, gap: direct.gap };
}
