// Names the versions in the records of an endpoint. Only the start of a rollout names its version; the other records
// name artifacts, so their versions are unverified responses. These are read when a record comes into view.
import { askJson, newestFirst } from '../api.js';
import { whenSeen } from '../receipts.js';
import { rootLink, subjectLink } from './names.js';
import { h } from './ui.js';

/** @typedef {any} Row A record as rowOf() returns it. */

const CHANGES = ['deployment.activated', 'deployment.failed', 'deployment.rolled_back', 'deployment.retired'];
const VERSION = /([a-z0-9._-]+\/[a-z0-9._-]+)/;

/** @param {() => Promise<unknown>} load @returns {HTMLElement} */
function whenRead(load) {
  const place = h.span({ class: 'quiet' }, '\u2026');
  return whenSeen(place, async () => {
    const failure = (/** @type {Error} */ { message }) => h.span({ class: 'no' }, `version not available (${message})`);
    place.replaceWith(h.span([await load().catch(failure)]));
  });
}

/**
 * The version as which an artifact was last deployed at an endpoint.
 * @param {string} subject @param {string} root @param {any} [before] The index of a record; by default, the present.
 * @returns {Promise<string | undefined>}
 */
export async function deployedAs(subject, root, before) {
  const rollouts = newestFirst({ subject, type: 'deployment.started', root, limit: 10 }, before);
  for await (const { allowed, payload } of rollouts)
    if (allowed && payload.manifest_root === root) return payload.version;
  return undefined;
}

/** Names the artifact of a record about an endpoint. Other versions can have that artifact too. @param {Row} row */
export const artifactView = ({ subject, index, payload }) =>
  whenRead(async () => {
    const root = payload.manifest_root ?? payload.from_root;
    const version = await deployedAs(subject, root, index);
    return version ? subjectLink(version) : rootLink(root);
  });

/** Did the record end a rollout, or change what is live? @param {Row} row */
export const isChange = ({ allowed, type }) => allowed && CHANGES.includes(type);

/** What such a record did, as in "scorer 2 went live and replaced scorer 1". @param {Row} row */
export async function readChange({ index }) {
  const { text } = await askJson('service-change', { index });
  const parts = String(text).split(VERSION);
  return h.span(parts.map((part, i) => (i % 2 === 0 ? part : subjectLink(`model/${part.replace('/', '/version/')}`))));
}

/** @param {Row} row */
export const changeView = (row) => whenRead(() => readChange(row));

/** The versions of a record whose subject is an endpoint, or null if it is about none. @param {Row} row */
export function versionsView(row) {
  if (!row.subject?.startsWith('endpoint/')) return null;
  if (isChange(row)) return changeView(row);
  if (row.type === 'deployment.started') return subjectLink(row.payload.version);
  return row.payload.manifest_root || row.payload.from_root ? ['artifact: ', artifactView(row)] : null;
}
