// The links between incidents and other subjects, for the page of an incident and for the notice on a subject's page.
//
// The server's views say what was live at an endpoint, what uses a subject, and about which incidents a check warns.
// This module joins their answers with the links that single records state. The results are unverified responses.
import { askJson, askRoute, every, registrationsOf } from '../api.js';
import { hasUsers } from './impact.js';
import { isVersion, modelOf, newestVersions } from './registry.js';

/** @typedef {any} Row A record as rowOf() returns it. */
/** @typedef {any} Place A row of `tally status`. */

const MODEL_VERSIONS = 200; // the newest ones, for an incident about a model
const PERIODS_MAX = 100; // the newest ones, for a closed incident
const USERS_PAGE = 500;
const LOOK_UPS_MAX = 4; // each takes two requests in turn, so a long chain is read as one list

/** @param {Place} place @param {string} incident */
const warnsOf = (place, incident) =>
  place.warnings.some((/** @type {any} */ one) => one.type === 'incident' && one.subject === incident);

/** @param {Place} place @param {string} subject An endpoint or an environment. */
const isAt = (place, subject) => place.endpoint === subject || `environment/${place.environment}` === subject;

/**
 * Whether a record names an incident, in its payload or as its cause.
 * @param {Row} row @param {Row[]} own The incident's records.
 */
export function namesIncident(row, own) {
  if (row.payload.incident === own[0].subject) return true;
  /** @type {{rel: string, event_hash: string}[]} */
  const refs = row.event.refs ?? [];
  return refs.some((ref) => ref.rel === 'REL_CAUSED_BY' && own.some(({ hash }) => hash === ref.event_hash));
}

// ---- from an incident to its versions ----

/**
 * The versions that were live at an endpoint when the incident occurred.
 * @param {string} endpoint @param {Row} opened @returns {Promise<string[]>}
 */
async function liveThen(endpoint, opened) {
  const occurred = Math.min(Number(opened.payload.occurred_ms ?? 0), Number(opened.time)); // 0: it is unknown
  const { versions } = await askJson('live-then', { endpoint, to: opened.index, time_ms: occurred });
  return versions;
}

/**
 * The versions that were live while a closed incident was open. `gap` says why some may be missing.
 * @param {{environment?: string, model?: string}} where @param {Row} opened @param {Row} closed
 * @returns {Promise<{versions: string[], gap?: string}>}
 */
async function liveMeanwhile(where, opened, closed) {
  const [from, to] = [Number(opened.time), Number(closed.time) + 1].map((time) => new Date(time).toISOString());
  const page = await askRoute('service-periods', { ...where, from, to, limit: PERIODS_MAX }).catch(() => null);
  if (!page) return { versions: [], gap: 'The server did not say what was live during the incident. Reload the page.' };
  const versions = page.items.flatMap((/** @type {any} */ period) => period.version ?? []);
  if (!page.next) return { versions };
  return { versions, gap: `It covers only the newest ${PERIODS_MAX} service periods during the incident.` };
}

/**
 * The versions of a model that were registered before an incident's closure. `gap` says why some are missing.
 * @param {string} model @param {Row} [closed] @returns {Promise<{versions: string[], gap?: string}>}
 */
async function newestOfModel(model, closed) {
  const versions = (await newestVersions(model, MODEL_VERSIONS, closed?.index)).map((row) => row.subject);
  if (versions.length < MODEL_VERSIONS) return { versions };
  return { versions, gap: `It has only the newest ${versions.length} versions of the model, and those that served.` };
}

/**
 * The versions that the subject of an incident stands for, and the reason. A closed incident does not affect what was
 * registered or deployed after its closure.
 * @param {Row} opened @param {Row | undefined} closed @param {Place[]} serving
 * @returns {Promise<{versions: string[], reason: string, gap?: string}>}
 */
export async function versionsAbout(opened, closed, serving) {
  const about = opened.payload.about ?? '';
  if (isVersion(about)) return { versions: [about], reason: 'The incident is about this version.' };
  if (/^endpoint\/[^/]+$/.test(about)) {
    const versions = await liveThen(about, opened);
    return { versions, reason: 'It was live at the endpoint at the time of the incident.' };
  }
  if (about.startsWith('environment/') && closed) {
    const live = await liveMeanwhile({ environment: about.replace('environment/', '') }, opened, closed);
    return { ...live, reason: 'It was live in the environment while the incident was open.' };
  }
  if (about.startsWith('environment/')) {
    const versions = serving.filter((place) => isAt(place, about)).map((place) => place.version);
    return { versions, reason: 'It is serving in the environment.' };
  }
  if (/^model\/[^/]+$/.test(about)) {
    /** @type {{versions: string[], gap?: string}} */
    const served = closed
      ? await liveMeanwhile({ model: about.replace('model/', '') }, opened, closed)
      : { versions: serving.map((place) => place.version).filter((version) => modelOf(version) === about) };
    const newest = await newestOfModel(about, closed);
    const gap = [served.gap, newest.gap].filter(Boolean).join(' ');
    return { versions: [...served.versions, ...newest.versions], gap, reason: 'The incident is about its model.' };
  }
  return { versions: [], reason: '' };
}

/**
 * The versions that an incident affects, each with the first reason that applies.
 * @param {string} incident
 * @param {{versions: string[], reason: string}} direct The result of versionsAbout().
 * @param {Row[]} named The records that name the incident. A rollback has the version `from`.
 * @param {Place[]} serving
 */
export function affectedVersions(incident, direct, named, serving) {
  /** @type {Map<string, string>} */
  const reasons = new Map();
  const add = (/** @type {string} */ subject, /** @type {string} */ reason) => {
    if (isVersion(subject) && !reasons.has(subject)) reasons.set(subject, reason);
  };
  for (const version of direct.versions) add(version, direct.reason);
  for (const row of named) {
    if (row.from) add(row.from, 'A rollback names the incident.');
    else add(row.subject, 'A finding names the incident.');
  }
  for (const place of serving) {
    if (warnsOf(place, incident)) add(place.version, 'The ledger warns about the incident.');
  }
  return reasons;
}

/**
 * The versions that use a subject; none while the server's copy of the log is not ready.
 * @param {string} subject @returns {Promise<string[]>}
 */
export async function usersOf(subject) {
  if (!hasUsers(subject) && !isVersion(subject)) return [];
  const versions = [];
  let cursor = '';
  do {
    const page = await askRoute('impact', { subject, only: 'input', limit: USERS_PAGE, cursor }).catch(() => null);
    if (!page) break;
    versions.push(...page.items.map((/** @type {any} */ item) => item.version));
    cursor = page.next;
  } while (cursor);
  return versions;
}

// ---- from a subject to its incidents ----

/**
 * The subjects whose incidents are also those of this one: other names of its content, its sources and its environment.
 * @param {string} subject @param {Row[]} rows
 */
async function relatives(subject, rows) {
  const found = new Set([subject]);
  const registration = rows.find((row) => row.subject === subject && row.type.endsWith('.registered'));
  if (registration?.payload.environment) found.add(`environment/${registration.payload.environment}`);
  if (!registration?.root) return found;
  const { type } = registration;
  /** @type {Row[] | undefined} */
  let all;
  for (const name of found) {
    if (found.size > LOOK_UPS_MAX) all ??= (await every({ type })).filter((row) => row.allowed);
    const own = all ?? (await every({ subject: name, type }));
    const { root, payload } = own.find((row) => row.allowed && row.subject === name) ?? {};
    for (const source of payload?.derived_from ?? []) found.add(source);
    if (!root) continue;
    for (const row of all?.filter((one) => one.root === root) ?? (await registrationsOf(root, type))) found.add(row.subject);
  }
  return found;
}

/**
 * Returns a function that tells whether an incident concerns a subject other than a model or a version.
 * @param {string} subject @param {Row[]} rows Its allowed records. @param {Place[]} serving
 * @returns {Promise<(opened: Row, own: Row[]) => boolean>} It takes the incident's opening and all its records.
 */
export async function incidentFilter(subject, rows, serving) {
  const names = await relatives(subject, rows);
  const places = serving.filter((place) => isAt(place, subject));
  return (opened, own) => {
    const { about } = opened.payload;
    if (names.has(about)) return true;
    if (places.some((place) => place.endpoint === about)) return true;
    if (places.some((place) => warnsOf(place, opened.subject))) return true;
    return rows.some((row) => namesIncident(row, own));
  };
}
