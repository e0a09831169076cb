// Collects what needs attention in a ledger, for the overview. The queries run in parallel and use only the ledger's
// state and indexes. A query that fails is listed in `failures`, and the result is then never all clear.
import { askJson, askRoute, every, serverTime } from '../api.js';
import { fromBase64, unhex } from '../verify/bytes.js';
import { unverifiedEvents } from '../sign/pending.js';
import { schemaNow } from '../receipts.js';

/**
 * @typedef {object} Deadline
 * @property {number} due In milliseconds since 1970.
 * @property {string} kind
 * @property {string} what
 * @property {string} subject
 * @property {string} effect What happens at the deadline, or what is needed before it.
 * @property {string} [command] What clears it, if the console cannot. The reader replaces the words in capitals.
 * @property {string} [environment]
 * @property {string} [address] The page on which to act, if it is not that of the subject.
 */
/** @typedef {any} Json An unverified response of the console's API. */

/** The query that a page has begun since the header asked for its number. @type {Promise<Json> | null} */
let status = null;

/**
 * Returns what pages show of `tally status` (tools/server/console/serving.h).
 * @param {string} [model] Return only the rows of this model, and no notices.
 */
export function readStatus(model) {
  status = model ? askJson('serving', { model }) : askJson('overview');
  return status;
}

/**
 * Counts the models and the unregistered artifacts that serve but must not run. A page that calls readStatus() before its
 * first `await` saves this query.
 * @returns {Promise<{models: number, unregistered: number}>}
 */
export async function countRefused() {
  status = null;
  await Promise.resolve();
  const { refused_models: models, refused_unregistered: unregistered } = await (status ?? askJson('serving'));
  return { models, unregistered };
}

/** @param {{version: string, environment: string}} request */
export const reviewAddress = ({ version, environment }) =>
  `#/review/${version.replace(/^model\/([^/]+)\/version\//, '$1/')}/${environment}`;

/** For each kind of deadline: its title, its effect with the action that clears it, and any command of that action. */
const DEADLINES = new Map([
  ['approval', ['Approval expires', 'It must then stop running. Renew the approval.']],
  [
    'grace_period',
    ['Grace period for withdrawn data ends', 'It must then stop running. Deploy a version without those data.'],
  ],
  [
    'evidence',
    [
      'Evidence becomes too old',
      'The policy requires a newer result. Repeat the test, and record it:',
      'evaluate {name} --category=CATEGORY --suite=SUITE --tests=TESTS --result=RESULT',
    ],
  ],
  ['request', ['Request expires', 'It must then be made again. Review it, and promote or withdraw it.']],
  [
    'delegation',
    [
      'Delegation expires',
      'The service can then no longer act for its giver. Grant another, or revoke this one:',
      'delegation grant --principal={name} --scope=SCOPE --events=TYPES --expires=TIME',
    ],
  ],
  [
    'recipe',
    [
      'Recipe expires',
      'It then approves no further versions. Propose a successor, and have it approved:',
      'recipe propose --recipe=NAME --file=RECIPE',
    ],
  ],
  ['proposal', ['Proposed recipe expires', 'It still lacks a vote.']],
  [
    'review',
    [
      'Emergency review is due',
      'A second person must review the use of emergency access:',
      'breakglass review --incident={name} --finding=FINDING --report=FILE',
    ],
  ],
  ['erasure', ['Erasure is due', 'Erase the documents:', 'erase execute --subject={subject} --method=METHOD']],
]);

/** @param {Json} row @returns {Deadline} */
function deadlineOf({ what: kind, subject, environment, due_ms: due }) {
  const [what, effect, template] = DEADLINES.get(kind) ?? [`Deadline (${kind})`, ''];
  const address = kind === 'request' ? reviewAddress({ version: subject, environment }) : undefined;
  const name = subject.replace(/^[^/]+\//, '').replace('/version/', '/');
  /** @type {Record<string, string>} */
  const values = { name, subject };
  const command = template && `tally ${template.replace(/\{(\w+)\}/g, (_, key) => values[key])} --key=YOUR-KEY`;
  return { due, kind, what, effect, command, subject, environment, address };
}

export const SEVERITIES = ['SEVERITY_SERIOUS', 'SEVERITY_HIGH', 'SEVERITY_MEDIUM', 'SEVERITY_LOW'];

/**
 * @typedef {object} Incident
 * @property {Json} row The record that opened it.
 * @property {string} severity The newest one.
 * @property {string} [status] The newest one.
 * @property {Json} [update] The record of its newest update.
 * @property {Json} [closed] The record that closed it.
 */

/** Returns the incidents, oldest first. @param {Json[]} rows The allowed records about incidents, newest first. */
export function allIncidents(rows) {
  /** @type {Map<string, Incident>} */
  const all = new Map();
  for (const row of [...rows].reverse()) {
    const { severity, status: state } = row.payload;
    const known = all.get(row.subject);
    if (row.type === 'incident.opened') all.set(row.subject, { row, severity });
    if (row.type === 'incident.closed' && known) known.closed = row;
    if (row.type === 'incident.updated' && known)
      Object.assign(known, { severity: severity ?? known.severity, status: state ?? known.status, update: row });
  }
  return [...all.values()];
}

/** Returns the open incidents, most severe first. @param {Json[]} rows As for allIncidents(). */
export const openIncidents = (rows) =>
  allIncidents(rows)
    .filter(({ closed }) => !closed)
    .sort((a, b) => SEVERITIES.indexOf(a.severity) - SEVERITIES.indexOf(b.severity));

/** @param {string} subject */
const allowedRecords = async (subject) => (await every({ subject })).filter((row) => row.allowed);

/**
 * Returns the events that wait for a signature, each with its file, its decoded events and any comment.
 * `event` is the first of `events`, of which only a batch has several. `dropped` has the notices of the events that the
 * server has dropped, unless their actor withdrew them.
 * @param {string} principal The reader's id, or "".
 * @param {{what: string, message: string}[]} failures Receives the reader's events that are outside the scope.
 */
export async function signatureRequests(principal, failures) {
  const { items, out_of_scope: hidden = [], dropped = [] } = await askRoute('signature-requests');
  for (const { subject, actor, waiting_for: waiting } of hidden)
    if (waiting.includes(`principal/${principal}`))
      failures.push({
        what: `an event about ${subject} that waits for your signature`,
        message: `it is outside your scope, so ask ${actor} for its link.`,
      });
  const entries = items.map((/** @type {Json} */ item) => {
    const { event_hash: hash, pending, comment, signed_by: signed, waiting_for: waiting, expires } = item;
    const file = fromBase64(pending) ?? new Uint8Array();
    // A comment without a salt is the event's report, which the page reads from the store.
    const attached = comment?.salt && { salt: unhex(comment.salt, 32), content: fromBase64(comment.content) };
    const events = unverifiedEvents(schemaNow(), file);
    return { hash, file, event: events[0], events, comment: attached, signed, waiting, expires };
  });
  return { entries, dropped: dropped.filter((/** @type {Json} */ notice) => notice.cause !== 'withdrawn') };
}

const STUCK_LISTED_MS = 14 * 86_400_000;

/**
 * A request that cannot be completed is a task only if a new one can succeed, and until it has evidently been given up.
 * @param {Json} request @param {number} now
 */
function needsNewRequest({ again, expires, time, approvals }, now) {
  const times = expires ? [expires] : [time, ...approvals.map((/** @type {Json} */ vote) => vote.time)];
  return again && now <= Math.max(...times.map(Date.parse)) + STUCK_LISTED_MS;
}

/**
 * Omits each request after which a newer version of its model was approved for its environment.
 * @param {Json[]} requests
 */
async function withoutSuperseded(requests) {
  const modelOf = (/** @type {Json} */ { version }) => version.replace(/\/version\/[^/]+$/, '');
  /** @param {string} type */
  async function read(type) {
    const lists = await Promise.all([...new Set(requests.map(modelOf))].map((subject) => every({ subject, type })));
    return lists.flat().filter((row) => row.allowed);
  }
  const [registrations, promotions] = await Promise.all(['version.registered', 'stage.transitioned'].map(read));
  const order = new Map(registrations.map(({ subject, index }) => [subject, index]));
  /** @param {Json} request @param {Json} promotion */
  const supersedes = (request, { subject, time, payload }) =>
    subject.startsWith(`${modelOf(request)}/`) &&
    payload.environment === request.environment &&
    time >= Date.parse(request.time) &&
    order.get(subject) > order.get(request.version);
  return requests.filter((request) => !promotions.some((promotion) => supersedes(request, promotion)));
}

/** @param {string} principal The reader's id, or "". */
export async function readAttention(principal) {
  /** @type {{what: string, message: string}[]} */
  const failures = [];
  const attempt = (/** @type {string} */ what, /** @type {Promise<Json>} */ query) =>
    query.catch((error) => void failures.push({ what, message: error.message }));
  const [status, due, inbox, incidents, outlook, signatures, now = Date.now()] = await Promise.all([
    attempt('what is serving, and whether it may run', readStatus()),
    attempt('the deadlines', askJson('deadlines')),
    attempt('the open requests', askJson('inbox', { principal })),
    attempt('the incidents', allowedRecords('incident')),
    attempt('the pending policy, and who can record stops', askJson('policy-outlook')),
    attempt('the events that wait for a signature', signatureRequests(principal, failures)),
    attempt("the server's time", serverTime()),
  ]);
  /** @type {Json[]} */
  const serving = status?.serving ?? [];
  /** @param {Json} notice */
  const concernsReader = ({ actor, signed_by: signed }) =>
    !principal || !actor || signed.includes(`principal/${principal}`);
  const concerns = {
    failures,
    /** @type {Json[]} */
    dropped: (signatures?.dropped ?? []).filter(concernsReader),
    impossibleStops: outlook?.impossible_stops ?? [],
    stopped: serving.filter((row) => row.may_run !== true),
    mismatches: serving.filter((row) => row.differs),
    overdue: serving.filter((row) => row.observation_overdue_since),
    /** @type {Deadline[]} */
    deadlines: (due?.deadlines ?? []).map(deadlineOf),
    incidents: openIncidents(incidents ?? []),
    warned: serving.filter((row) => row.may_run === true && !row.differs && row.warnings.length > 0),
    /** @type {Json[]} */
    suspended: (status?.delegations_at_risk ?? []).filter((/** @type {Json} */ one) => one.status.startsWith('giver_')),
  };
  const recovery = status?.unacknowledged_recovery;
  const allClear = !recovery && Object.values(concerns).every((list) => list.length === 0);
  const recent = (inbox?.stuck ?? []).filter((/** @type {Json} */ request) => needsNewRequest(request, now));
  const stuck = await withoutSuperseded(recent).catch(() => recent); // a failure hides no task
  /** @param {Json} task */
  const hasDeadline = ({ subject, due: time }) =>
    concerns.deadlines.some((one) => one.subject === subject && Math.abs(one.due - Date.parse(time)) < 1000);
  const tasks = (inbox?.others ?? []).filter((/** @type {Json} */ task) => !hasDeadline(task));
  const unsigned = signatures?.entries ?? [];
  return { ...concerns, now, serving, inbox, stuck, tasks, unsigned, recovery, outlook, allClear };
}
