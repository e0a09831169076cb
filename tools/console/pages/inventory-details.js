// The details of one model of the inventory: what it is, its open incidents, and a row for each use of a version.
import { command } from './causes.js';
import { longTable } from '../ui/dom.js';
import { inert } from '../ui/inert.js';
import { personLink, prose, rootLink, subjectAddress, subjectLink } from '../ui/names.js';
import { requestButton } from '../sign/promotion.js';
import { versionLink } from './sentences.js';
import { confirmedNote, stoppedNote } from './observed.js';
import { servedPlace } from './serving.js';
import { versionState } from '../ui/state.js';
import { badge, capitalised, card, dataRow, h, linkButton } from '../ui/ui.js';
import { counted } from '../ui/words.js';

/** @typedef {any} Json A part of a response of GET /v1/inventory. */

const HEADINGS = ['Version', 'State', 'Approval', 'Inputs and licences', 'Evaluations and monitoring'];
const USES_SHOWN = 5;
const LINES_SHOWN = 5;
const DAY_MS = 86_400_000;
const NO_PURPOSE = new Map([
  ['none', 'No purpose is stated.'],
  ['erased', 'The purpose was erased.'],
  ['out_of_scope', 'The purpose is outside your scope.'],
]);
const INPUTS = new Map([
  ['base', 'Base'],
  ['dataset', 'Data'],
]);

/** @param {string} time */
const day = (time) => h.time({ datetime: time, title: time }, time.slice(0, 10));
/** @param {...unknown} content */
const note = (...content) => h.div({ class: 'note' }, content);

/** @param {unknown[]} lines */
const folded = (lines) =>
  lines.length <= LINES_SHOWN + 1
    ? lines
    : [
        lines.slice(0, LINES_SHOWN),
        h.details(h.summary(`${lines.length - LINES_SHOWN} more`), lines.slice(LINES_SHOWN)),
      ];

/**
 * The days for which a yes still holds, if somebody must act before its end; otherwise 0.
 * @param {Json} use @param {number} now @param {Json[]} actions Those of its model.
 */
export function daysLeft({ version, environment, may_run: yes, valid_until: end }, now, actions) {
  const isAbout = (/** @type {Json} */ one) => one.subject === version && one.environment === environment;
  const near = yes && end && actions.some((one) => one.cause === 'expiring' && isAbout(one));
  return near ? Math.max(1, Math.ceil((Date.parse(end) - now) / DAY_MS)) : 0;
}

/** @param {string} text @param {number} days */
export const endBadge = (text, days) => badge('warning', `${text} within ${counted(days, 'day')}`, { icon: 'clock' });

/** @param {Json} use */
const versionCell = (use) => [
  use.version ? versionLink(use.version) : rootLink(use.manifest_root),
  use.serving
    ? note(servedPlace(use), ` in ${use.environment}`, use.since && [' since ', day(use.since)])
    : note(use.environment ? `For ${use.environment}, but not serving there` : 'Newest version'),
  confirmedNote([use]),
];

export const DIFFERS = 'Endpoint serves an undeployed artifact';

/** @param {Json} use It serves or is approved. */
export function useState(use) {
  const warnings = [...use.warnings, ...use.incidents.map(() => ({ type: 'incident' }))];
  return versionState({ may_run: use.may_run, reason: use.reason, cause: use.cause, warnings }, use);
}

/** @param {Json} use @param {number} now @param {Json[]} actions */
function stateCell(use, now, actions) {
  if (use.may_run === null) return h.span({ class: 'quiet' }, 'Not approved, and not serving. Its page shows any findings.');
  const days = daysLeft(use, now, actions);
  const { tone, label, variant } = useState(use);
  return h.div(
    { class: 'state' },
    badge(tone, label, { variant }),
    days > 0 && endBadge('Ends', days),
    use.may_run && use.valid_until !== use.approval_expires && use.valid_until && note('until ', day(use.valid_until)),
    use.differs && badge('danger', use.how === 'observed' ? 'Not what was deployed' : DIFFERS),
    !use.may_run && note(prose(use.why)),
    use.observed_stopped_since && stoppedNote(use.observed_stopped_since),
  );
}

/** @param {Json} use @param {number} now */
function approvalCell({ approved, approvers, recipe, serving, approval_expires: end }, now) {
  if (!approved) return h.span({ class: 'quiet' }, 'None');
  const expired = end && Date.parse(end) <= now;
  return [
    approvers.map((/** @type {string} */ one) => h.div(personLink(one))),
    recipe && h.div('Under the recipe ', subjectLink(recipe)),
    approvers.length === 0 && !recipe && h.div('No approver is named'),
    note('Given ', day(approved)),
    expired ? h.div({ class: serving && 'no' }, 'Expired ', day(end)) : note(end ? ['Expires ', day(end)] : 'No expiry'),
  ];
}

/** @param {Json} input */
const inputLine = ({ subject, kind, link, licences }) =>
  h.div(
    h.span({ class: 'quiet' }, `${INPUTS.get(kind) ?? capitalised(kind)} `),
    subjectLink(subject),
    ' ',
    h.span(
      { class: 'quiet licences' },
      licences.length > 0 &&
        h.bdi(`(${licences.map((/** @type {string} */ one) => inert(one) || 'no licence stated').join(', ')})`),
      link === 'by_others' && ', as stated by others',
    ),
  );

/** @param {string} text @param {string} result @param {Json} record */
function resultLine(text, result, { index, time, missed_threshold: missed }) {
  const adverse = missed || ['failed', 'breach'].includes(result);
  const outcome = missed ? 'missed a threshold' : result === 'within' ? 'within limits' : result;
  return h.div(
    h.a({ class: 'plain', href: `#/record/${index}` }, h.bdi(inert(text))),
    ': ',
    h.span({ class: adverse && 'no', title: missed && inert(missed) }, outcome),
    time && [' ', h.span({ class: 'quiet' }, day(time))],
  );
}

/** @param {Json} use */
function evidenceCell({ evaluations, monitoring, breaches, serving, monitoring_overdue: overdue, monitoring_due: due }) {
  /** @type {Json[]} */
  const earlier = breaches.filter((/** @type {Json} */ { index }) => index !== monitoring?.index);
  const isGood = (/** @type {Json} */ one) => Number(one.result !== 'failed' && !one.missed_threshold);
  /** @param {Json} one */
  const evaluation = (one) => {
    const twin = evaluations.some((/** @type {Json} */ other) => other !== one && other.category === one.category);
    return resultLine(capitalised(one.category) + (twin ? ` (${one.suite})` : ''), one.result, one);
  };
  return [
    folded([...evaluations].sort((a, b) => isGood(a) - isGood(b)).map(evaluation)),
    evaluations.length === 0 && h.div({ class: 'quiet' }, 'No evaluation'),
    monitoring && resultLine(`Monitoring of ${monitoring.kind}`, monitoring.outcome, monitoring),
    earlier.map((one) => resultLine(`Monitoring of ${one.kind}`, 'breach', one)),
    serving && !monitoring && earlier.length === 0 && h.div({ class: 'quiet' }, 'No monitoring report'),
    overdue && h.div({ class: 'no' }, 'A monitoring report was due on ', day(due)),
  ];
}

/** @param {Json} use */
const mustStop = (use) => use.serving && !use.may_run;

/** @param {Json[]} uses @param {number} omitted @param {number} now @param {Json[]} [actions] */
function usesTable(uses, omitted, now, actions = []) {
  /** @param {Json} use */
  const row = (use) => {
    const inputs = [
      use.hosted && h.div('Hosted: ', h.bdi(inert(use.hosted))),
      folded(use.inputs.map(inputLine)),
      note(`Data class: ${use.data_class ?? 'unknown'}`),
    ];
    const cells = [versionCell(use), stateCell(use, now, actions), approvalCell(use, now), inputs, evidenceCell(use)];
    return dataRow(HEADINGS, cells, mustStop(use) && 'danger');
  };
  const [table, more] = longTable(HEADINGS, uses, row, USES_SHOWN);
  table.className = 'uses stacked';
  return [table, more, omitted > 0 && h.p(`${counted(omitted, 'more row is', 'more rows are')} only in the CSV file.`)];
}

/** @param {Json} purpose */
function purposeView({ state, text, truncated }) {
  if (state !== 'present')
    return h.p({ class: 'quiet' }, NO_PURPOSE.get(state) ?? 'The purpose is in a document that this console lacks.');
  return h.p(h.bdi(inert(text)), truncated && ' \u2026');
}

/** @param {Json} incident */
const incidentLine = ({ incident, about, severity, opened }) =>
  h.li(
    badge('warning', 'Open incident'),
    [' ', subjectLink(incident), ` (severity: ${severity}), `],
    [about && ['about ', subjectLink(about), ', '], 'since ', day(opened)],
  );

/** @param {Json} action */
function actionLine({ command_name: name, command: text, purpose, subject, environment }) {
  const line = (/** @type {unknown} */ what, /** @type {unknown} */ control) => h.p({ class: 'row' }, h.span(what), control);
  const use = [subjectLink(subject), ` in ${environment}`];
  if (name === 'request') return line(['Renew the approval of ', use, '.'], requestButton(subject, environment, true));
  if (name === 'incident close')
    return line(['Close the incident ', subjectLink(subject), ' once it is resolved.'], linkButton(subjectAddress(subject), 'Update or close'));
  if (name !== 'show') return h.div(`${capitalised(purpose)}:`, command(text));
  return h.div(
    line([use, ' needs attention. Its page has the cause.'], linkButton(subjectAddress(subject), 'Open the version')),
    h.details(h.summary('Commands'), h.p(`${capitalised(purpose)}:`), command(text)),
  );
}

/** @param {Json} item @param {number} now The time of the inventory, in milliseconds since 1970. */
export function modelDetails(item, now) {
  const name = inert(item.name ?? '');
  const counts = [
    counted(item.versions_count, 'version'),
    item.older_approvals > 0 && `${counted(item.older_approvals, 'older approval')} that may not run`,
  ];
  return [
    h.div(
      { class: 'row' },
      name && `model/${name}` !== item.model && h.b(h.bdi(name)),
      h.span({ class: 'quiet' }, counts.filter(Boolean).join('; ')),
    ),
    purposeView(item.purpose),
    item.actions.length > 0 && h.div({ class: 'actions' }, h.b('What to do'), folded(item.actions.map(actionLine))),
    item.incidents.length > 0 && h.ul({ class: 'places incidents' }, item.incidents.map(incidentLine)),
    item.uses.length > 0 && usesTable(item.uses, item.uses_omitted, now, item.actions),
  ];
}

/** The artifacts that serve although they are no version of a model. @param {Json} page */
export const unregisteredEntry = ({ unregistered, unregistered_omitted: omitted, time }) =>
  unregistered.length > 0 &&
  card(
    { title: 'Serving, but not registered as any model', tone: 'danger', id: 'unregistered' },
    h.p('Stop these servers. ', h.a({ href: '#/' }, 'The overview'), ' has the commands that record it.'),
    usesTable(unregistered, omitted, Date.parse(time)),
  );
