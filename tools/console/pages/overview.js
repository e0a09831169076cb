// The start page: what must not run, then deadlines, then the requests that wait for the reader, then the rest.
// A section without entries is omitted. The page is all clear only if attention.js found nothing and no query failed.
import { askJson, every, people, rowOf } from '../api.js';
import { readAttention, reviewAddress } from './attention.js';
import { copyButton } from '../ui/dom.js';
import { me, remember } from '../sign/identity.js';
import { person, personLink, prose, subjectAddress, subjectLink, subjectName } from '../ui/names.js';
import { mark } from '../receipts.js';
import { rowMark } from '../ui/records.js';
import { lazy, servedName, servedPlace, servingRecord, warningsOf } from './serving.js';
import { cosignAddress } from '../sign/signing.js';
import { actOf } from '../sign/statement.js';
import { reasonLabel, severityBadge, stateBadge } from '../ui/state.js';
import { badge, button, callout, capitalised, card, fields, h, pageHeader, riskBadge } from '../ui/ui.js';
import { ago, counted, moment, shortfalls, word } from '../ui/words.js';

/** @typedef {import('./attention.js').Json} Json */

const SHOWN = 10; // entries of a section before "Show all"; what must not run is always listed in full

const reload = () => dispatchEvent(new Event('hashchange'));

/** @param {number | string} time */
const dated = (time) => [moment(time), ' (', ago(time), ')'];

/** @param {unknown} title @param {unknown} content @param {unknown} [aside] */
const item = (title, content, aside) => h.li(h.div(h.div({ class: 'row' }, title), content), aside);

/**
 * @template Entry
 * @param {{id: string, title: string, tone?: import('../ui/ui.js').Tone}} heading
 * @param {Entry[]} entries
 * @param {(entry: Entry) => HTMLElement} show
 */
function section(heading, entries, show) {
  if (entries.length === 0) return false;
  const list = h.ul({ class: 'items' }, entries.slice(0, SHOWN).map(show));
  const more = h.footer(button(`Show all ${entries.length}`, showAll, 'link'));
  function showAll() {
    list.append(...entries.slice(SHOWN).map(show));
    more.remove();
  }
  return card({ ...heading, aside: h.span({ class: 'count' }, entries.length) }, list, entries.length > SHOWN && more);
}

// ---- what must not run ----

/**
 * When the answer became no. The node's explanation names either that time or the record that caused it.
 * @param {Json} row
 */
async function stoppedSince(row) {
  const [, day, time] = row.why.match(/(?:expired|ended) at (\S+) (\S+) UTC$/) ?? [];
  if (day) return dated(`${day}T${time}Z`);
  const [, index] = row.why.match(/\(record (\d+)[,)]/) ?? [];
  // The record of retracted evidence is the evaluation, not its retraction.
  if (!index || row.reason === 'evidence_retracted')
    return row.reason === 'unknown' ? 'It was never allowed to run.' : 'The history of the version has the date.';
  const record = /** @type {Json} */ (rowOf(await askJson('record', { index })));
  const since = Math.max(record.time, record.payload?.effective_ms ?? 0);
  return [dated(since), `, ${word(record.type)} by `, personLink(record.actor), ' ', rowMark(record)];
}

/** @param {Json} row */
function stoppedItem(row) {
  const servingSince = async () => {
    const found = await servingRecord(row);
    return [moment(found.record.time), ' ', found.mark];
  };
  return item(
    [h.h3(servedName(row)), stateBadge(row, { serving: true })],
    fields([
      ['Where', [servedPlace(row), ' in ', h.b(row.environment), '; serving since ', lazy(servingSince)]],
      ['Why', [h.b({ class: 'no' }, reasonLabel(row), ':'), ' ', prose(row.why), warningsOf(row)]],
      ['Since', lazy(() => stoppedSince(row))],
    ]),
  );
}

/** @param {Json[]} rows */
const stoppedSection = (rows) =>
  rows.length > 0 &&
  card(
    { id: 'stopped', tone: 'danger', title: `${counted(rows.length, 'serving model')} must not run` },
    h.ul({ class: 'items' }, rows.map(stoppedItem)),
    h.footer(
      'The ledger does not stop a server. Ask a deployer to roll back or retire the deployment, or to move the alias.',
    ),
  );

// ---- what is not deployed where it serves ----

/** @param {Json[]} rows */
const mismatchSection = (rows) =>
  section(
    { id: 'mismatches', tone: 'danger', title: 'Serving something other than what was deployed' },
    rows,
    warnedItem,
  );

// ---- deadlines ----

/** @param {import('./attention.js').Deadline} deadline @param {number} now */
function deadlineItem({ due, what, effect, subject, environment, address }, now) {
  const days = Math.round((due - now) / 86_400_000);
  const left = days >= 2 ? `in ${days} days` : ago(due);
  return item(
    h.h3(
      what,
      ': ',
      h.a({ href: address ?? subjectAddress(subject) }, subjectName(subject)),
      environment && ` in ${environment}`,
    ),
    h.p({ class: 'quiet' }, moment(due), ' \u00b7 ', effect),
    due < now
      ? badge('danger', ['Overdue, due ', ago(due)], { icon: 'clock', variant: 'solid' })
      : badge('warning', left, { icon: 'clock' }),
  );
}

// ---- requests and tasks ----

/** @param {Json} request */
function requestLine(request) {
  const payload = { environment: request.environment };
  const said = { type: 'approval.requested', subject: request.version, actor: request.by, allowed: true, payload };
  return h.p(
    { class: 'quiet' },
    personLink(request.by),
    request.renewal ? ' requested a renewal ' : ' requested approval ',
    ago(request.time),
    ' ',
    mark({ event: request.request }, said),
  );
}

/** @param {Json} request @param {boolean} mine */
function requestItem(request, mine) {
  const title = `${subjectName(request.version)} for ${request.environment}`;
  const href = reviewAddress(request);
  // The missing votes have a line of their own.
  const lacks = shortfalls(request);
  const votes = request.approvals_missing;
  const warnings = request.warnings.map((/** @type {Json} */ one) => word(one.type));
  return item(
    [
      h.h3(h.a({ href }, title)),
      request.tier && riskBadge(request.tier),
      [...new Set(warnings)].map((text) => badge('warning', capitalised(text))),
      request.unanswered > 0 && badge('warning', counted(request.unanswered, 'unanswered question')),
    ],
    [
      requestLine(request),
      h.p(
        votes > 0 ? `It needs ${counted(votes, 'more approval')}. ` : 'It has all of its approvals. ',
        request.policy_lacks.every((/** @type {string} */ text) => !text) && votes === 0 && 'It can be promoted. ',
        request.not_for_you && `${capitalised(request.not_for_you)}.`,
      ),
      lacks.length > 0 &&
        h.ul(
          { class: 'warnings' },
          lacks.map((/** @type {string} */ text) => h.li(h.b('Unmet requirement:'), ' ', prose(text))),
        ),
    ],
    h.a({ href, class: mine ? 'button primary' : 'button', 'aria-label': `Review ${title}` }, 'Review'),
  );
}

/** @param {string} text */
const command = (text) => h.p({ class: 'command' }, h.code(text), copyButton(text));

/** @param {Json} request */
const stuckItem = (request) =>
  item(h.h3(subjectLink(request.version), ` for ${request.environment}`), [
    requestLine(request),
    h.p(
      'It cannot be completed: ',
      prose(request.why),
      request.again ? '. To request approval again:' : '. To withdraw it:',
    ),
    command(`tally ${request.again ? 'request' : 'withdraw'} --key=YOUR-KEY ${request.options}`),
  ]);

const TASKS = new Map([
  ['breakglass.opened', 'Review the emergency access'],
  ['recipe.proposed', 'Approve the recipe'],
  ['erasure.requested', 'Carry out the erasure for'],
]);

/** @param {Json} task */
const taskItem = (task) =>
  item(h.h3(TASKS.get(task.event), ' ', subjectLink(task.subject)), [
    h.p({ class: 'quiet' }, 'Recorded by ', personLink(task.by), ', due ', moment(task.due)),
    command(`${task.answer} --key=YOUR-KEY`),
  ]);

// Once somebody is chosen, the header names them and links to the page that changes the choice.
function chooser() {
  const list = h.select({ id: 'who' }, h.option({ value: '' }, 'anyone'));
  list.addEventListener('change', () => {
    remember(list.value);
    reload();
  });
  people().then(
    (/** @type {string[]} */ ids) => list.append(...ids.map((id) => h.option({ value: id }, person(id)))),
    () => {}, // the page works without a choice
  );
  return h.label({ class: 'row quiet' }, 'Show requests for', list);
}

/** @param {Json[]} requests */
function requestSections(requests) {
  const show = (/** @type {Json} */ request) => requestItem(request, false);
  if (!me()) return [section({ id: 'requests', title: 'Open requests' }, requests, show)];
  const mine = requests.filter((request) => !request.not_for_you);
  const heading = { id: 'mine', title: 'Waiting for you' };
  const asked = requests.filter((request) => request.not_for_you && request.to_answer);
  return [
    section({ id: 'asked', title: 'Questions for you', tone: 'info' }, asked, (request) => requestItem(request, true)),
    section({ ...heading, tone: 'info' }, mine, (request) => requestItem(request, true)) ||
      card(heading, h.p({ class: 'quiet' }, 'No request is waiting for your vote.')),
    section(
      { id: 'requests', title: 'Other open requests' },
      requests.filter((request) => request.not_for_you && !request.to_answer),
      show,
    ),
  ];
}

/** @param {Json} entry @param {boolean} mine */
function unsignedItem({ file, event, comment, waiting, expires }, mine) {
  const [href, title] = [cosignAddress(file, comment), `${person(event.actor)} proposes to ${actOf(event)}`];
  const names = [...new Set(waiting)].map(person).join(' and ');
  return item(
    h.h3(h.a({ href }, title)),
    h.p({ class: 'quiet' }, `It has no effect without the signature of ${names}. It is listed at the latest until `, moment(expires), '.'),
    h.a({ href, class: mine ? 'button primary' : 'button', 'aria-label': `Review: ${title}` }, 'Review'),
  );
}

/** @param {Json[]} entries The events that wait for a signature. */
function unsignedSections(entries) {
  const mine = entries.filter((entry) => entry.waiting.includes(`principal/${me()}`));
  const others = entries.filter((entry) => !mine.includes(entry));
  return [
    section({ id: 'to-sign', title: 'Waiting for your signature', tone: 'info' }, mine, (one) => unsignedItem(one, true)),
    section({ id: 'unsigned', title: 'Waiting for a signature' }, others, (one) => unsignedItem(one, false)),
  ];
}

// ---- incidents and warnings ----

/**
 * The state of a version in each environment in which it serves or was ever approved.
 * @param {string} version
 * @param {Json[]} serving
 */
async function statesOf(version, serving) {
  const places = serving.filter((row) => row.version === version).map((row) => row.environment);
  const approvals = (await every({ subject: version, type: 'stage.transitioned' })).filter((row) => row.allowed);
  const environments = [...new Set([...places, ...approvals.map((row) => row.payload.environment)])];
  const answers = await Promise.all(environments.map((environment) => askJson('check', { version, environment })));
  return answers.map((answer, i) => {
    const context = { serving: places.includes(environments[i]) };
    return h.span(
      { class: 'row' },
      `${context.serving ? 'Serving' : 'Not serving'} in ${environments[i]}`,
      stateBadge(answer, context),
    );
  });
}

/** @param {Json} incident @param {Json[]} serving */
function incidentItem({ row, severity, status, update }, serving) {
  const { kind, about } = row.payload;
  return item(
    [
      h.h3(subjectLink(row.subject)),
      severityBadge(severity),
    ],
    [
      h.p(`${capitalised(word(kind))} incident`, about && [' about ', subjectLink(about)]),
      about?.includes('/version/') && h.p(lazy(() => statesOf(about, serving))),
      h.p(
        { class: 'quiet' },
        ['Opened by ', personLink(row.actor), ' ', ago(row.time), ' ', rowMark(row)],
        status && [` \u00b7 ${word(status)} `, ago(update.time), ' ', rowMark(update)],
      ),
    ],
  );
}

/** @param {Json} row */
const warnedItem = (row) =>
  item(
    [h.h3(servedName(row)), stateBadge(row, { serving: true })],
    [h.p({ class: 'quiet' }, servedPlace(row), ` in ${row.environment}`), warningsOf(row)],
  );

const LAPSES = new Map([
  ['giver_suspended', 'was suspended'],
  ['giver_without_key', 'lost every key that could grant it'],
  ['giver_not_permitted', 'has kept no role with which the policy permits granting it'],
]);

/** @param {Json} delegation */
const suspendedItem = ({ principal, giver, status }) =>
  item(
    h.h3(subjectLink(principal)),
    h.p('Its delegation does not count, because ', personLink(giver), ` ${LAPSES.get(status) ?? 'cannot grant it'}.`),
  );

// ---- the page ----

/** @param {{what: string, message: string}[]} failures */
const incomplete = (failures) =>
  failures.length > 0 &&
  callout(
    'danger',
    'This overview is incomplete, so something urgent may be missing.',
    failures.map(({ what, message }) => h.p(`Could not read ${what}: ${message}`)),
    h.p(button('Try again', reload)),
  );

/** @param {Json} recovery */
const recovered = (recovery) =>
  callout(
    'danger',
    'The ledger was recovered from a snapshot, so later revocations may be lost.',
    h.p(
      'The ',
      h.a({ href: `#/event/${recovery.event_hash}` }, 'recovery'),
      ' was at ',
      moment(recovery.time),
      '. An administrator must record them again, and then acknowledge it.',
    ),
  );

/** @param {number} count The number of serving entries. @param {number} days */
const allClear = (count, days) =>
  callout(
    'success',
    'All clear',
    h.p(
      count === 0 ? 'No model is being served. ' : 'Every serving model may run and has no warning. ',
      `No incident is open, and no deadline of a serving model, request or review falls in the next ${days} days.`,
    ),
  );

export async function overviewPage() {
  const found = await readAttention(me());
  const { inbox, now, serving } = found;
  return [
    pageHeader('Overview', {
      subtitle: ['As of ', moment(now), '. All times are in UTC.'],
      actions: !me() && chooser(),
    }),
    stoppedSection(found.stopped),
    mismatchSection(found.mismatches),
    incomplete(found.failures),
    found.recovery && recovered(found.recovery),
    found.allClear && allClear(serving.length, found.horizonDays),
    section({ id: 'deadlines', tone: 'warning', title: 'Expires or is due soon' }, found.deadlines, (one) =>
      deadlineItem(one, now),
    ),
    unsignedSections(found.unsigned),
    inbox && requestSections(inbox.requests),
    section({ id: 'incidents', title: 'Open incidents' }, found.incidents, (one) => incidentItem(one, serving)),
    section({ id: 'warned', title: 'Serving with warnings' }, found.warned, warnedItem),
    section({ id: 'tasks', title: 'Other tasks' }, inbox?.others ?? [], taskItem),
    section({ id: 'stuck', title: 'Requests that cannot be completed' }, inbox?.stuck ?? [], stuckItem),
    section({ id: 'suspended', title: 'Lapsed delegations' }, found.suspended, suspendedItem),
    h.p(
      { class: 'note' },
      'Your browser cannot check the current state or whether a list is complete. Both are shown as the ledger reports them.',
    ),
  ];
}
