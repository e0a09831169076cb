// Reads what the review page shows, and verifies it. The page takes its facts from the version's records, which the
// browser can verify. A node's answer to `tally pending` adds only what the policy says about them.
//
// A decided review is read in the same way, from the records before the decision and the server's replay of them. Only
// `history`, `later`, `answer` and `decided.since` can then contain anything newer.
import { askJson, askRoute, forwards, markUndone, newestFirst, rowOf, serverTime } from '../api.js';
import { Refused } from '../verify/bytes.js';
import { judgedIn, markJudged, resultsOf } from './evaluations.js';
import { checkLong, readAbridged } from './long-history.js';
import { me } from '../sign/identity.js';
import { findPurpose } from './purpose.js';
import { NO_FURTHER_RUNS, readRuns } from './runs.js';
import { checkComplete, checkRow, receiptsAtOnce } from '../receipts.js';

/** @typedef {import('./evaluations.js').Row} Row */
/** @typedef {{row: Row, withdrawn?: Row, lost?: string}} Vote */
/**
 * @typedef {object} Review All lists of records are newest first.
 * @property {string} model A subject, like `version`.
 * @property {string} version
 * @property {string} environment
 * @property {Row[]} history Every record about the version, including denied ones.
 * @property {boolean} abridged The history is long, and `history` lacks older results.
 * @property {Row[]} rows The allowed ones before `end`.
 * @property {number} end The index of `ended`, or Infinity.
 * @property {Row[]} later The records after `ended` that concern the version.
 * @property {Row[]} incidentRows The allowed records about all incidents.
 * @property {Row[]} evidence `rows`, and the results that the version shares with other versions.
 * @property {Row[]} related The other runs and setbacks of the same weights, as a node lists them.
 * @property {import('./runs.js').Runs} runs The evaluations that an abridged history lacks. Only their marks verify them.
 * @property {any} [facts] A node's dossier of the version (lib/auditor/review/dossier.h).
 * @property {Row[]} modelRows The allowed records that create or update the model.
 * @property {Promise<import('./purpose.js').Purpose>} purpose The page does not wait for it.
 * @property {Row[]} rejections Of other versions of the model.
 * @property {'open' | 'ready' | 'approved' | 'rejected' | 'withdrawn' | 'voted' | 'expired' | 'stuck' | 'none'} state
 * @property {Row} registered
 * @property {Row} [asked] The request for the environment that is in force, or was so last.
 * @property {Row} [ended] The record that closed it, or the vote that the address names.
 * @property {Row} [change] The change request that it names.
 * @property {any} [open] The element of `requests` in `tally pending --json`.
 * @property {any} [decided] The output of `tally pending --decided --json` for `ended`.
 * @property {string} [unavailable] Why `decided` is absent.
 * @property {any} [told] `open`, or the same for the moment of `ended`.
 * @property {import('../ui/concerns.js').Concern[]} concerns Those of `told`, or else the warnings of `answer`.
 * @property {string} [why] The reason for which the request cannot be completed.
 * @property {any} [answer] The output of `tally check --json`, if the request is not open.
 * @property {Vote[]} votes
 * @property {{approved: Row, since: Row[]}} [last] The last approval there before the request.
 * @property {boolean} unchanged The request renews the approval of the version in use.
 * @property {{version: string, rows: Row[], live: boolean}} [other] The version to compare with.
 */

const SEGMENT = /^(?!\.\.?$)[a-z0-9._-]{1,64}$/;

/** The records about a subject and those below it, newest first. @param {string} subject @param {string} [type] */
const read = async (subject, type) => (await forwards({ subject, type })).reverse();

/** @param {string} subject @param {string} [type] @returns {Promise<Row[]>} */
export const allowedRecords = async (subject, type) => (await read(subject, type)).filter((row) => row.allowed);

/** The allowed records of these events. The ledger does not check every reference. @param {string[]} hashes */
export async function recordsOf(hashes) {
  /** @param {string} event @returns {Promise<Row>} */
  const find = (event) =>
    askJson('record', { event }).then(
      (record) => ({ ...rowOf(record), hash: event }),
      (error) => (error.status === 404 ? null : Promise.reject(error)),
    );
  return markUndone((await Promise.all([...new Set(hashes)].map(find))).filter((found) => found?.allowed));
}

/** Like recordsOf(), but asks only for the records that `read` lacks. @param {string[]} hashes @param {Row[]} read */
async function findRecords(hashes, read) {
  const missing = new Set(hashes);
  const found = read.filter(({ hash }) => missing.delete(hash));
  return [...found, ...(await recordsOf([...missing]))];
}

/** The allowed records that a record refers to in one way. @param {Row | undefined} row @param {string} rel */
const referred = (row, rel) =>
  recordsOf((row?.event.refs ?? []).flatMap((/** @type {any} */ ref) => (ref.rel === rel ? ref.event_hash : [])));

/**
 * Adds the results that were recorded for other versions, and that the newest request names or a node has judged.
 * @param {Row[]} rows @param {any} facts @param {Row | undefined} asked @param {Row[]} read As for findRecords().
 */
async function withEvidence(rows, facts, asked = rows.find((row) => row.type === 'approval.requested'), read = []) {
  const known = new Set(rows.map(({ hash }) => hash));
  const named = [...(asked?.payload.evidence ?? []), ...judgedIn(facts).map(({ event }) => event)];
  const missing = named.filter((hash) => !known.has(hash));
  const shared = await findRecords(missing, read);
  return markJudged([...rows, ...shared], facts).sort((a, b) => b.index - a.index);
}

/** @param {Row[]} evidence @param {any} facts @param {Row[]} read Records that need no further request. */
async function relatedTo(evidence, facts, read) {
  const known = new Set(evidence.map(({ hash }) => hash));
  const setbacks = (facts?.setbacks ?? []).flatMap((/** @type {any} */ one) => (one.released ? [one, one.released] : one));
  const told = [...(facts?.runs ?? []).flatMap((/** @type {any} */ { runs }) => runs), ...setbacks];
  return findRecords(told.map(({ event }) => event).filter((hash) => !known.has(hash)), read);
}

/** @param {Row[]} rows @param {string | undefined} environment */
const requestsOf = (rows, environment) =>
  rows.filter(({ type, payload }) => type === 'approval.requested' && payload.environment === environment);

/** @type {Record<string, Review['state']>} */
const OUTCOMES = {
  'stage.transitioned': 'approved',
  'approval.rejected': 'rejected',
  'approval.withdrawn': 'withdrawn',
  'approval.granted': 'voted',
};

/** The decisions and votes for an environment, newest first. @param {Row[]} rows @param {string} environment */
function decisionsOf(rows, environment) {
  const requests = requestsOf(rows, environment);
  return rows
    .filter(({ type }) => OUTCOMES[type])
    .map((ended) => ({
      ended,
      asked: requests.find(({ hash }) => hash === (ended.payload.request ?? ended.payload.withdrawn)),
      state: OUTCOMES[ended.type],
    }))
    .filter(({ asked, ended, state }) => (state === 'approved' ? ended.payload.environment === environment : asked));
}

/** @param {Row[]} rows @param {string} environment @param {string} record Its index, from the address. */
function decisionAt(rows, environment, record) {
  const found = decisionsOf(rows, environment).find(({ ended }) => String(ended.index) === record);
  if (!found) throw new Error(`the record in this link is not a vote or a decision on this version for ${environment}`);
  return found;
}

/**
 * Finds the current request for the environment, and what became of it. The newest request may repeat an earlier one,
 * which then stays in force. Only a node, or the record that closes the request, tells which one that is.
 * @param {Row[]} rows @param {string} environment @param {any} pending @param {number} now
 */
function stateOf(rows, environment, pending, now) {
  const requests = requestsOf(rows, environment);
  const closings = decisionsOf(rows, environment).filter(({ state }) => state !== 'voted');
  const after = closings.filter(({ ended }) => ended.index > (requests[0]?.index ?? -1));
  // A promotion needs no request, so it can follow the record that closed the newest one.
  if (after.length > 0) return after.find(({ state }) => state === 'approved') ?? after[after.length - 1];
  const listed = new Set([...pending.requests, ...pending.stuck].map(({ request }) => request));
  const current = requests.find(({ hash, index }) => listed.has(hash) && index > (closings[0]?.ended.index ?? -1));
  const asked = current ?? requests[0];
  const isAsked = (/** @type {any} */ { request }) => request === asked?.hash;
  const [open, stuck] = [pending.requests.find(isAsked), pending.stuck.find(isAsked)];
  if (open) return { asked, open, state: open.ready && !open.policy_lacks.some(Boolean) ? 'ready' : 'open' };
  if (!asked) return { state: 'none' };
  // If no new request could succeed either, the node's reason matters more than the date.
  const expired = (!stuck || stuck.again) && asked.payload.expires_ms <= now;
  return { asked, state: expired ? 'expired' : 'stuck', why: stuck?.why };
}

/**
 * Adds what the server says about the request: now if it is open, and as of its decision if it has one.
 * @param {any} request @param {Row[]} rows
 */
async function withJudgement(request, rows) {
  const { version, environment, open, ended } = request;
  if (!ended) return { ...request, end: Infinity, told: open };
  try {
    const decided = await askRoute('decided-review', { version, environment, record: ended.index });
    // A vote can name a repetition of the request.
    const asked = requestsOf(rows, environment).find(({ hash }) => hash === decided.review.request) ?? request.asked;
    return { ...request, asked, end: ended.index, decided, told: decided.review };
  } catch (error) {
    return { ...request, end: ended.index, unavailable: /** @type {Error} */ (error).message };
  }
}

/** @param {Row[]} rows @param {{asked?: Row, ended?: Row, told?: any}} request @returns {Vote[]} */
function votesOf(rows, { asked, ended, told }) {
  /** @type {Map<string, any>} */
  const listed = new Map(told?.approvals.map((/** @type {any} */ vote) => [vote.event, vote]));
  const names = requestsOf(rows, asked?.payload.environment).filter(({ index }) => asked && index >= asked.index);
  const belongs = (/** @type {Row} */ { hash, payload }) =>
    names.some((one) => one.hash === payload.request) || listed.has(hash) || ended?.payload.approvals?.includes(hash);
  return rows
    .filter((row) => row.type === 'approval.granted' && belongs(row))
    .reverse()
    .map((row) => ({
      row,
      withdrawn: rows.find((one) => one.type === 'approval.withdrawn' && one.payload.withdrawn === row.hash),
      lost: listed.get(row.hash)?.lost,
    }));
}

/** The version that was approved last before a request that no node judges. @param {Review} request */
async function approvedBefore({ model, version, environment, asked }) {
  for await (const row of newestFirst({ subject: model, type: 'stage.transitioned' }, asked?.index))
    if (row.allowed && row.subject !== version && row.payload.environment === environment) return row.subject;
  return undefined;
}

/** An open or decided request is compared only with the version in use at that moment. @param {Review} request */
async function otherOf(request) {
  const { told, ended, end } = request;
  const other = told || ended ? told?.active?.version : await approvedBefore(request);
  if (!other) return undefined;
  const part = await readAbridged(other);
  const rows = (part ?? (await read(other))).filter((row) => row.allowed && row.subject === other && row.index < end);
  const facts = told?.active ?? (part && (await askJson('version', { version: other })));
  const evidence = await withEvidence(rows, facts);
  return { version: other, rows: evidence, live: Boolean(told?.active.endpoint) };
}

/**
 * A node lists only the newest of similar records. The version's own records are added if it has left out their kind.
 * @param {Row} decision @param {any[]} listed @param {Row[]} rows
 */
async function recordsAfter(decision, listed, rows) {
  const hashes = listed.map(({ event }) => event);
  const since = (await findRecords(hashes, rows)).filter(({ index }) => index > decision.index);
  const isListed = (/** @type {Row} */ row) =>
    since.some(
      ({ subject, type, index, payload }) =>
        subject === row.subject &&
        type === row.type &&
        index >= row.index &&
        payload.suite === row.payload.suite &&
        payload.result === row.payload.result,
    );
  for (const row of rows)
    if (row.index > decision.index && !/^approval\.(requested|granted|commented)$/.test(row.type) && !isListed(row))
      since.push(row);
  return since.sort((a, b) => b.index - a.index);
}

/** @param {Row[]} rows @param {Review} request */
async function lastApproval(rows, { environment, told }) {
  const approved = rows.find((row) => row.type === 'stage.transitioned' && row.payload.environment === environment);
  if (!approved || !told?.last_approval) return undefined;
  return { approved, since: await recordsAfter(approved, told.last_approval.since, rows) };
}

/**
 * markUndone() describes the present. The dossier of a decided review tells which releases counted at that time.
 * @param {Row[]} rows @param {any[]} setbacks
 */
function markUndoneThen(rows, setbacks) {
  for (const row of rows.filter(({ undone }) => undone !== undefined)) {
    const quarantine = setbacks.find(({ event }) => event === row.payload.quarantine);
    row.undone = Boolean(quarantine) && quarantine.released?.event !== row.hash;
  }
}

/** @param {any} warning One of an answer. @returns {import('../ui/concerns.js').Concern} */
const concernOf = (warning) => ({ ...warning, kind: 'named_warning', severity: 'warning', record: warning.index });

/**
 * Returns null if the version is not registered.
 * @param {string} name @param {string} number @param {string} environment
 * @param {string} [record] The index of a decision or a vote; without it, the newest request is read.
 * @returns {Promise<Review | null>}
 */
export async function readReview(name, number, environment, record) {
  if (![name, number, environment].every((part) => SEGMENT.test(part))) return null;
  const [model, version] = [`model/${name}`, `model/${name}/version/${number}`];
  const ofModel = ['approval.rejected', 'model.created', 'model.updated'];
  const part = await readAbridged(version);
  const [first, incidents, rejected, ...others] = await Promise.all([
    part ?? read(version),
    allowedRecords('incident'),
    ...ofModel.map((type) => allowedRecords(model, type)),
  ]);
  if (!first.some((row) => row.allowed && row.type === 'version.registered')) return null;
  // This query follows the records, so that its answer covers every request among them.
  const pending = record ? undefined : await askJson('review', { version, environment, principal: me() });
  // An event can be recorded between the two queries.
  const newer = await forwards({ subject: version, from: first[0].index + 1 });
  const history = [...newer.reverse(), ...first].filter((row) => row.subject === version);
  const allowed = history.filter((row) => row.allowed);
  const found = record ? decisionAt(allowed, environment, record) : stateOf(allowed, environment, pending, await serverTime());
  const request = await withJudgement({ model, version, environment, ...found }, allowed);
  const { told, ended, end } = request;
  const isEarlier = (/** @type {Row} */ { index }) => index < end;
  const rows = allowed.filter(isEarlier);
  const purpose = findPurpose(model, ended?.index);
  purpose.catch(() => {}); // its readers report a failure
  const facts = told || ended ? told?.facts : await askJson('version', { version }).catch(() => undefined);
  const reading = Promise.resolve(part ? readRuns(version, end) : NO_FURTHER_RUNS);
  const [runs, evidence, other, causes, answer, last, later] = await Promise.all([
    reading,
    reading.then((read) => withEvidence(rows, facts, request.asked, read.rows)),
    otherOf(request),
    referred(request.asked, 'REL_CAUSED_BY'),
    request.open ? undefined : askJson('check', { version, environment }).catch(() => undefined),
    lastApproval(rows, request),
    ended ? recordsAfter(ended, request.decided?.since.records ?? [], allowed) : [],
  ]);
  const related = await relatedTo(evidence, facts, runs.rows);
  if (ended) markUndoneThen([...rows, ...related, ...(last?.since ?? [])], facts?.setbacks ?? []);
  return /** @type {Review} */ ({
    ...request,
    history,
    abridged: part !== null,
    rows,
    evidence,
    related,
    runs,
    facts,
    registered: rows.find((row) => row.type === 'version.registered'),
    modelRows: others
      .flat()
      .filter((row) => row.subject === model && isEarlier(row))
      .sort((a, b) => b.index - a.index),
    purpose,
    rejections: rejected.filter((row) => row.subject !== version && isEarlier(row)),
    incidentRows: incidents.filter(isEarlier),
    concerns: (told || ended ? told?.concerns : answer?.warnings?.map(concernOf)) ?? [],
    change: causes.find((row) => row.type === 'change.requested' && isEarlier(row)),
    votes: votesOf(rows, request),
    other,
    answer,
    last,
    later,
    unchanged: Boolean(last && told.last_approval.unchanged),
  });
}

// ---- verification ----

/** Returns how a node's summary of a request contradicts the records. @param {Review} review @returns {string[]} */
export function contradictions({ told, asked, ended, votes, rows, last }) {
  if (!told) return [];
  const isRecorded = (/** @type {any} */ { event, by }) =>
    votes.some(({ row }) => row.hash === event && row.actor === by);
  return [
    told.facts.manifest_root !== (asked ?? ended).payload.manifest_root &&
      'the node reported another artifact than the request names',
    !told.approvals.every(isRecorded) && 'the node reported an approval that no record has',
    told.last_approval?.event !== last?.approved.hash && 'the node reported another last approval than the records',
    Boolean(told.last_approval?.unchanged) &&
      rows.some(({ payload }) => payload.withdrawn === told.last_approval.event) &&
      'the node reported the renewal of an approval that was withdrawn',
  ].filter((text) => text !== false);
}

/** A proof can cover a record that was added after the page was read. @param {string} subject @param {Row[]} history */
async function checkHistory(subject, history) {
  try {
    return { ...(await checkComplete(subject, [...history].reverse())), outdated: false };
  } catch (error) {
    if (!(error instanceof Refused)) throw error;
    const newer = (await forwards({ subject, from: history[0].index + 1 })).filter((row) => row.subject === subject);
    return { ...(await checkComplete(subject, [...[...history].reverse(), ...newer])), outdated: true };
  }
}

/** No proof shows that an abridged history is complete. @param {string} subject @param {Row[]} history */
async function checkAbridged(subject, history) {
  await checkLong(subject);
  return { outdated: (await forwards({ subject, from: history[0].index + 1 })).length > 0 };
}

/** @param {any[]} errors */
const worst = (errors) => errors.find((error) => error instanceof Refused && error.kind !== 'STALE') ?? errors[0];

/** Verifies records, a batch at a time. Rejects like verifyReview(). @param {Row[]} rows */
export async function checkRows(rows) {
  const page = location.hash;
  /** @type {any[]} */
  const errors = [];
  const queue = [...new Set(rows)];
  while (queue.length > 0 && location.hash === page) {
    const batch = queue.splice(0, receiptsAtOnce());
    await Promise.all(batch.map((row) => checkRow(row).catch((error) => errors.push(error))));
  }
  if (queue.length > 0) errors.push(new Error('the page was left before it was verified'));
  if (errors.length > 0) throw worst(errors);
}

/**
 * Verifies each record of the version, that none is omitted, and the results that it is compared with. A mark verifies
 * its record only once it is scrolled into view, which a reader may not do before deciding.
 * Rejects with Refused if the ledger contradicts the page, and with another error if a proof is not available.
 * @param {Review} review @param {Promise<void>} diff The verification of the diff, whose failure counts too.
 * @returns {Promise<{records: number, time?: number, outdated: boolean, abridged: boolean, unwitnessed?: boolean, recoveries?: number[]}>}
 */
export async function verifyReview(review, diff) {
  const { version, history, abridged, evidence, related, modelRows, purpose, other, change, last, later } = review;
  /** @type {any[]} */
  const errors = [];
  const note = (/** @type {unknown} */ error) => void errors.push(error);
  const compared = diff.catch(note);
  const { stated } = await purpose;
  const rows = [
    ...new Set([...history, ...evidence, ...related, ...(last?.since ?? []), ...later]),
    ...modelRows,
    ...resultsOf(other?.rows ?? [], 'evaluation.recorded'),
    ...[stated, change].filter(Boolean),
  ];
  const [story] = await Promise.all([
    (abridged ? checkAbridged : checkHistory)(version, history).catch(note),
    checkRows(rows).catch(note),
    compared,
  ]);
  if (errors.length > 0) throw worst(errors);
  return { ...story, records: rows.length, outdated: story?.outdated === true, abridged };
}
