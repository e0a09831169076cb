// The start page: what must not run, then deadlines, then the requests that wait for the reader, then the rest.
// A section without entries is omitted. The page is all clear only if attention.js found nothing and no query failed.
import { askJson, askRoute, every, people } from '../api.js';
import { shortfalls } from '../ui/concerns.js';
import { readAttention, reviewAddress } from './attention.js';
import { extentText, foldReplicas, mentionsOfWarnings, refusalOf, shareText } from './affected.js';
import { causeList, command } from './causes.js';
import { dropButton } from '../sign/drop.js';
import { groupsOf } from '../ui/groups.js';
import { longList } from '../ui/long-list.js';
import { me, remember } from '../sign/identity.js';
import { person, personLink, prose, subjectAddress, subjectLink, subjectName } from '../ui/names.js';
import { isOverdue } from './observed.js';
import { pendingNotice, stopNotices } from './policy-outlook.js';
import { requestButton } from '../sign/promotion.js';
import { mark } from '../receipts.js';
import { rowMark } from '../ui/records.js';
import { foldedPlace, lazy, servedName } from './serving.js';
import { cosignAddress } from '../sign/signing.js';
import { actOf } from '../sign/statement.js';
import { severityBadge, stateBadge } from '../ui/state.js';
import { badge, button, callout, capitalised, card, h, linkButton, pageHeader, riskBadge } from '../ui/ui.js';
import { ago, counted, moment, word } from '../ui/words.js';

/** @typedef {import('./attention.js').Json} Json */

const SHOWN = 5; // entries of a section before "Show more"

const reload = () => dispatchEvent(new Event('hashchange'));

/** @param {unknown} title @param {unknown} content @param {unknown} [aside] */
const item = (title, content, aside) => h.li(h.div(h.div({ class: 'row' }, title), content), aside);

/**
 * @template Entry
 * @param {{id: string, title: string, tone?: import('../ui/ui.js').Tone}} heading
 * @param {Entry[]} entries
 * @param {(entry: Entry) => HTMLElement} view
 * @param {unknown} [summary] It precedes the entries.
 */
function section(heading, entries, view, summary) {
  if (entries.length === 0) return false;
  const textOf = (/** @type {Entry} */ entry) => namesIn(entry).join(' ').replaceAll('/version/', '/');
  return card(
    { ...heading, aside: h.span({ class: 'count' }, entries.length) },
    summary,
    longList(entries, { list: h.ul({ class: 'items' }), view, size: SHOWN, noun: 'entries', textOf }),
  );
}

/** What a filter finds an entry by. @param {Json} entry @returns {string[]} */
const namesIn = (entry) =>
  [entry, entry.row, entry.row?.payload, entry.event]
    .flat()
    .flatMap((part) => Object.values(part instanceof Object ? part : {}))
    .filter((value) => typeof value === 'string' && !/^[0-9a-f]{64}$/.test(value));

// ---- what serves ----

/** @param {Json[]} rows @param {Json[]} serving */
const stoppedSection = (rows, serving) =>
  rows.length > 0 &&
  card(
    { id: 'stopped', tone: 'danger', title: `${shareText(rows, serving)} must not run` },
    causeList(rows.map(refusalOf)),
    h.footer(`This affects ${extentText(rows)}. The ledger does not stop a server that does not keep checking.`),
  );

/**
 * @param {{id: string, title: string, tone?: import('../ui/ui.js').Tone}} heading
 * @param {import('./affected.js').Mention[]} mentions
 */
const warningSection = (heading, mentions) =>
  mentions.length > 0 &&
  card(
    { ...heading, aside: h.span(extentText(mentions.map(({ row }) => row))) },
    causeList(mentions),
  );

/** @param {Json[]} rows The overdue observations of one artifact at one endpoint. */
const overdueItem = (rows) =>
  item(h.h3(servedName(rows[0])), [
    h.div(foldedPlace(rows, ` in ${rows[0].environment}`)),
    h.p('Find out whether each replica still runs. To record one that is gone:'),
    command(`tally observe --endpoint=${rows[0].endpoint.replace('endpoint/', '')} --replica=REPLICA --stopped --key=YOUR-KEY`),
  ]);

// ---- deadlines ----

/**
 * The button for a deadline that the console can clear.
 * @param {import('./attention.js').Deadline} deadline @param {Json[]} requests The open ones.
 */
function deadlineButton({ kind, subject, environment = '', address }, requests) {
  const renewal = requests.find((one) => one.version === subject && one.environment === environment);
  if (kind === 'approval')
    return renewal ? linkButton(reviewAddress(renewal), 'Review the renewal') : requestButton(subject, environment, true);
  if (kind === 'proposal') return linkButton(subjectAddress(subject), 'Review the recipe');
  return address && linkButton(address, 'Review the request');
}

/** @param {import('./attention.js').Deadline} deadline @param {number} now @param {Json[]} requests The open ones. */
function deadlineItem(deadline, now, requests) {
  const { due, what, effect, command: action, subject, environment, address } = deadline;
  const control = deadlineButton(deadline, requests);
  const days = Math.round((due - now) / 86_400_000);
  const left = days >= 2 ? `in ${days} days` : ago(due, now);
  return item(
    h.h3(
      what,
      ': ',
      h.a({ href: address ?? subjectAddress(subject) }, subjectName(subject)),
      environment && ` in ${environment}`,
    ),
    [h.p({ class: 'quiet' }, moment(due), ' \u00b7 ', effect), action && command(action), control && h.p(control)],
    due < now
      ? badge('danger', ['Overdue, due ', ago(due, now)], { icon: 'clock', variant: 'solid' })
      : badge('warning', left, { icon: 'clock' }),
  );
}

/** A list of several pages begins with the number of each kind. @param {import('./attention.js').Deadline[]} deadlines */
const deadlineTotals = (deadlines) =>
  deadlines.length > SHOWN &&
  h.ul(
    { class: 'by-type' },
    groupsOf(deadlines, ({ what }) => what).map((group) => h.li(`${group[0].what}: ${group.length}`)),
  );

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
  const lacks = shortfalls(request).map(({ text }) => text);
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
        votes > 0 ? `It needs ${counted(votes, 'more vote')}. ` : 'It has all of its votes. ',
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

/** @param {Json} request */
const stuckItem = (request) =>
  item(
    h.h3(subjectLink(request.version), ` for ${request.environment}`),
    [requestLine(request), h.p('It cannot be completed: ', prose(request.why), '.')],
    requestButton(request.version, request.environment, false),
  );

const TASKS = new Map([
  ['breakglass.opened', 'Review the emergency access'],
  ['recipe.proposed', 'Approve the recipe'],
  ['erasure.requested', 'Carry out the erasure for'],
]);

/** @param {Json} task */
const taskItem = (task) =>
  item(h.h3(TASKS.get(task.event), ' ', subjectLink(task.subject)), [
    h.p({ class: 'quiet' }, 'Recorded by ', personLink(task.by), ', due ', moment(task.due)),
    task.event === 'recipe.proposed'
      ? h.p(linkButton(subjectAddress(task.subject), 'Review the recipe'))
      : command(`${task.answer} --key=YOUR-KEY`),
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
function unsignedItem({ hash, file, event, events, comment, signed, waiting, expires }, mine) {
  const href = cosignAddress(file, comment);
  const proposal = events.length > 1 ? `${events.length} events with one signature` : `to ${actOf(event)}`;
  const title = `${person(event.actor)} ${event.actor ? 'proposes' : 'propose'} ${proposal}`;
  const names = [...new Set(waiting)].map((one) => (one === 'root' ? 'further root keys' : person(one))).join(' and ');
  return item(
    h.h3(h.a({ href }, title)),
    [
      events.length > 1 && h.ol(events.map((/** @type {Json} */ one) => h.li(capitalised(actOf(one))))),
      h.p({ class: 'quiet' }, `It has no effect without the signature of ${names}. It is listed at the latest until `, moment(expires), '.'),
    ],
    h.div(
      { class: 'row' },
      h.a({ href, class: mine ? 'button primary' : 'button', 'aria-label': `Review: ${title}` }, 'Review'),
      dropButton(hash, event.actor, [...signed, ...waiting]),
    ),
  );
}

/** @param {Json} notice */
const droppedItem = ({ event_hash: hash, type, subject, actor, reason, denial, dropped }) =>
  item(
    h.h3(`${type} of `, subjectLink(subject), ` by ${person(actor)} has not taken effect`),
    [
      h.p('The server dropped it at ', moment(dropped), ', because ', prose(reason), '.'),
      denial && h.p(prose(capitalised(denial)), '.'),
      h.p({ class: 'quiet' }, 'Start again if it is still needed. Its actor removes this notice by withdrawing it.'),
    ],
    dropButton(hash, actor, [actor]),
  );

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
  const rows = serving.filter((row) => row.version === version);
  const places = rows.map((row) => row.environment);
  const approvals = (await every({ subject: version, type: 'stage.transitioned' })).filter((row) => row.allowed);
  const environments = [...new Set([...places, ...approvals.map((row) => row.payload.environment)])];
  const answers = await Promise.all(environments.map((environment) => askJson('check', { version, environment })));
  return answers.map((answer, i) => {
    const context = { serving: places.includes(environments[i]) };
    const serves = rows.filter((row) => row.environment === environments[i]).every(isOverdue) ? 'Possibly serving' : 'Serving';
    return h.span(
      { class: 'row' },
      `${context.serving ? serves : 'Not serving'} in ${environments[i]}`,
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
    linkButton(subjectAddress(row.subject), 'Update or close'),
  );
}

const LAPSES = new Map([
  ['giver_suspended', 'was suspended'],
  ['giver_without_key', 'lost every key that could grant it'],
  ['giver_not_permitted', 'has kept no role with which the policy permits granting it'],
]);

/** @param {Json} delegation */
const suspendedItem = ({ principal, giver, status }) =>
  item(h.h3(subjectLink(principal)), [
    h.p('Its delegation does not count, because ', personLink(giver), ` ${LAPSES.get(status) ?? 'cannot grant it'}.`),
    h.p('Somebody else can grant another. To end this one:'),
    command(`tally delegation revoke --principal=${principal.replace('principal/', '')} --key=YOUR-KEY`),
  ]);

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
      '. An administrator must record them again, and then run ',
      h.code('tally cluster acknowledge'),
      '.',
    ),
  );

/** @param {string} text */
const inventoryLink = (text) => h.a({ href: '#/inventory/show=attention' }, text);

/**
 * Only the inventory knows of missing owners and overdue monitoring. It needs the server's copy of the log, so the page
 * does not wait for it, and says what it leaves out until the inventory has answered.
 * @param {number} count The number of serving entries.
 */
function allClear(count) {
  const facts = () =>
    h.p(
      count === 0 ? 'No model is being served. ' : 'Every serving model may run and has no warning. ',
      'No incident is open, and no deadline is near.',
    );
  const omitted = h.p('This does not cover owners and monitoring. See the ', inventoryLink('inventory'), '.');
  const clear = callout('success', 'All clear', facts(), omitted);
  /** @param {{total: number}} list */
  function showInventory({ total }) {
    omitted.remove();
    if (total === 0) return;
    const title = `${counted(total, 'model')} ${total === 1 ? 'needs' : 'need'} attention`;
    const action = h.p(inventoryLink('The inventory'), ' names each cause, such as a missing owner, and its remedy.');
    clear.replaceWith(callout('warning', title, action, facts()));
  }
  askRoute('inventory', { attention: 'true', limit: 1 }).then(showInventory, () => {});
  return clear;
}

/** Names every section above the first, so that a long one hides no other. @param {HTMLElement[]} sections */
function contents(sections) {
  /** @param {HTMLElement} one */
  const link = (one) => {
    const [title, count] = ['h2', 'header > :not(h2)'].map((selector) => one.querySelector(selector)?.textContent);
    return button([title, count && ` (${count.replace(/ (at|behind) .*/, '')})`], () => one.scrollIntoView(), 'link');
  };
  return sections.length > 1 && h.nav({ class: 'row contents', 'aria-label': 'Also on this page' }, 'Further below:', sections.slice(1).map(link));
}

export async function overviewPage() {
  const found = await readAttention(me());
  const { inbox, now, serving, deadlines } = found;
  const warnings = serving.flatMap(mentionsOfWarnings);
  const isMismatch = (/** @type {{type: string}} */ { type }) => type === 'not_deployed';
  const urgent = [
    stoppedSection(found.stopped, serving),
    warningSection(
      { id: 'mismatches', tone: 'danger', title: 'Serving something other than what was deployed' },
      warnings.filter((one) => isMismatch(one) && one.row.may_run), // the section above has the others
    ),
  ];
  const others = [
    section(
      { id: 'deadlines', tone: 'warning', title: 'Expires or is due soon' },
      deadlines,
      (one) => deadlineItem(one, now, inbox?.requests ?? []),
      deadlineTotals(deadlines),
    ),
    section({ id: 'dropped', tone: 'warning', title: 'Dropped without all signatures' }, found.dropped, droppedItem),
    unsignedSections(found.unsigned),
    inbox && requestSections(inbox.requests),
    section({ id: 'incidents', title: 'Open incidents' }, found.incidents, (one) => incidentItem(one, serving)),
    warningSection(
      { id: 'warned', title: 'Serving with warnings' },
      warnings.filter((one) => !isMismatch(one)),
    ),
    section({ id: 'overdue', title: 'Not confirmed by their gates' }, foldReplicas(found.overdue), overdueItem),
    section({ id: 'tasks', title: 'Other tasks' }, found.tasks, taskItem),
    section({ id: 'stuck', title: 'Requests that must be made again' }, found.stuck, stuckItem),
    section({ id: 'suspended', title: 'Lapsed delegations' }, found.suspended, suspendedItem),
  ];
  return [
    pageHeader('Overview', {
      subtitle: ['As of ', moment(now), '. All times are in UTC.'],
      actions: !me() && chooser(),
    }),
    incomplete(found.failures),
    found.recovery && recovered(found.recovery),
    contents([urgent, others].flat(2).filter((one) => one && one.querySelector('.items'))),
    urgent,
    found.outlook && [stopNotices(found.outlook), pendingNotice(found.outlook)],
    found.allClear && allClear(serving.length),
    others,
    h.p(
      { class: 'note' },
      'Your browser cannot check the current state or whether a list is complete. Both are shown as the ledger reports them.',
      !found.allClear && [' Missing owners and overdue monitoring are in the ', inventoryLink('inventory'), '.'],
    ),
  ];
}
