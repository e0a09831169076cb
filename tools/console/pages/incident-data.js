// Reads what was done about an incident, and which versions it affects. The results are unverified responses; the
// page gives each record that it shows a mark.
import { askRoute, every, newestFirst } from '../api.js';
import { deployedAs } from '../sign/containment.js';
import { hasUsers } from './impact.js';
import { namesIncident, warnsOf } from './open-incidents.js';
import { isVersion, modelOf, newestVersions } from './registry.js';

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
const MODEL_VERSIONS = 20; // the newest ones, for an incident about a model

/** The versions that were live at an endpoint when the incident occurred. @param {string} subject @param {Row} opened */
async function liveThen(subject, { index, payload: { occurred_ms: occurred } }) {
  const earlier = [];
  for await (const row of newestFirst({ subject, type: 'deployment.activated,deployment.rolled_back,deployment.retired' }, index)) {
    if (!row.allowed || (occurred && Number(row.time) > Number(occurred))) continue;
    earlier.push(row);
    if (row.type === 'deployment.activated' && !row.payload.mode) break; // it replaced everything
  }
  const live = new Set();
  for (const { type, payload } of earlier.reverse()) {
    if (type === 'deployment.activated') live.add(payload.manifest_root);
    if (type === 'deployment.retired') live.delete(payload.manifest_root);
    if (type === 'deployment.rolled_back') live.add(payload.to_root).delete(payload.from_root);
  }
  return (await Promise.all([...live].map((root) => deployedAs(subject, root)))).flatMap((one) => one ?? []);
}

/** @param {string} about @param {Row} opened @param {any[]} serving @returns {Promise<[string[], string]>} */
async function versionsAbout(about, opened, serving) {
  if (isVersion(about)) return [[about], 'The incident is about this version.'];
  if (/^endpoint\/[^/]+$/.test(about))
    return [await liveThen(about, opened), 'It was live at the endpoint at the time of the incident.'];
  if (about.startsWith('environment/'))
    return [serving.filter((row) => `environment/${row.environment}` === about).map((row) => row.version), 'It is serving in the environment.'];
  if (!/^model\/[^/]+$/.test(about)) return [[], ''];
  const newest = (await newestVersions(about, MODEL_VERSIONS)).map((row) => row.subject);
  return [[...serving.map((row) => row.version).filter((one) => modelOf(one) === about), ...newest], 'The incident is about its model.'];
}

/** The first versions that use a subject; none while the server's copy of the log is not ready. @param {string} subject */
async function usersOf(subject) {
  const page = (hasUsers(subject) || isVersion(subject)) && (await askRoute('impact', { subject }).catch(() => null));
  return page ? page.items.map((/** @type {any} */ item) => item.version) : [];
}

/** Adds `from` and `to` to the rollbacks. @param {Row[]} rows */
async function nameRollbacks(rows) {
  const rollbacks = rows.filter((row) => row.type === 'deployment.rolled_back');
  const name = async (/** @type {Row} */ row) => {
    const roots = [row.payload.from_root, row.payload.to_root];
    [row.from, row.to] = await Promise.all(roots.map((root) => deployedAs(row.subject, root)));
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
  const [[direct, reason], ...lists] = await Promise.all([versionsAbout(about, opened, serving), ...STOPS.map((type) => every({ type }))]);
  /** @type {Row[]} */
  const stops = lists.flat().filter((row) => row.allowed);
  const named = new Set(stops.filter((row) => namesIncident(row, own)));
  const since = (/** @type {Row} */ row) => row.index > opened.index || Number(row.time) >= Number(opened.payload.occurred_ms);
  const meanwhile = stops.filter((row) => !named.has(row) && !row.payload.incident && since(row) && row.index < (closed?.index ?? Infinity));
  await nameRollbacks([...named, ...meanwhile]);

  const versions = new Map(direct.filter(Boolean).map((version) => [version, reason]));
  const add = (/** @type {string} */ version, /** @type {string} */ why) => isVersion(version) && !versions.has(version) && versions.set(version, why);
  for (const row of named) add(row.from ?? row.subject, `A ${row.from ? 'rollback' : 'finding'} names the incident.`);
  for (const row of serving) if (warnsOf(row, subject)) add(row.version, 'The ledger warns about the incident.');

  const users = meanwhile.length > 0 ? await usersOf(about) : [];
  const affected = new Set([about, ...versions.keys(), ...users]);
  const concerns = (/** @type {Row} */ row) => affected.has(row.subject) || affected.has(row.from);
  const unnamed = meanwhile.filter((row) => !row.payload.quarantine && concerns(row)).map((row) => ({ ...row, unnamed: true }));
  const hashes = new Set([...named, ...unnamed].map((row) => row.hash));
  const releases = stops.filter((row) => !named.has(row) && hashes.has(row.payload.quarantine));
  const responses = [...named, ...unnamed, ...releases];
  return { subject, id: subject.replace('incident/', ''), opened, closed, about, stops, responses, versions };
}
