// The overview's lists of what must not run, differs or has a warning: by cause, then by model, with replicas folded.
// Each cause names the action that clears it.
import { askJson, rowOf } from '../api.js';
import { artifactOf, causesOf, extentText, leadOf, modelOf, placeOf } from './affected.js';
import { copyButton } from '../ui/dom.js';
import { groupsOf } from '../ui/groups.js';
import { longList } from '../ui/long-list.js';
import { personLink, prose, subjectAddress } from '../ui/names.js';
import { requestButton } from '../sign/promotion.js';
import { rowMark } from '../ui/records.js';
import { foldedPlace, lazy, searchText, servedName } from './serving.js';
import { reasonLabel, stateBadge } from '../ui/state.js';
import { capitalised, h, linkButton } from '../ui/ui.js';
import { eventName } from '../ui/event-names.js';
import { ago, counted, moment, word } from '../ui/words.js';

/** @typedef {import('./affected.js').Mention} Mention */
/** @typedef {import('./affected.js').Row} Row */

const CAUSES_SHOWN = 5;
const MODELS_SHOWN = 5;
const LINES_SHOWN = 3; // the versions of a model, and the places of a version

/** The reasons whose record is the approval or the evaluation that has lapsed, and so precedes the no. */
const EARLIER_RECORD = new Set(['approval_expired', 'key_compromised', 'evidence_retracted']);

const STOP = 'Stop the servers, and roll back or retire each deployment or move each alias.';
const RENEW = 'Request and give a new approval.';
const RETEST = 'Repeat the test, and record its result.';
const REPLACE = 'Deploy another version.';
const RELEASE = 'Release the quarantine once its cause is resolved.';

/** What ends a cause, by the reason of a no or the type of a warning. lib/auditor/status/remedies.c has the commands. */
const REMEDIES = new Map([
  ['quarantined', RELEASE],
  ['input_quarantined', RELEASE],
  ['data_quarantined', RELEASE],
  ['evaluation_failed', RETEST],
  ['evidence_retracted', RETEST],
  ['not_approved', RENEW],
  ['approval_expired', RENEW],
  ['key_compromised', RENEW],
  ['not_deployed', 'Stop the server and record that, or record the deployment.'],
  ['unacknowledged_recovery', 'Record the lost stops again, and acknowledge the recovery.'],
  ['outside_finding', 'End the finding, or override it for this version.'],
  ['data_withdrawal', 'Deploy a version that was trained without these data.'],
  ['incident', 'Close the incident once it is resolved.'],
  ['monitoring_breach', 'Report a later period that is within the limits.'],
  ['tested_on_training_data', 'Repeat the test on other data.'],
  ['tested_on_stopped_data', 'Repeat the test on other data.'],
  ['reused_report', RETEST],
  ['missed_other_tests', RETEST],
  ['missed_small_run', RETEST],
  ['stale_evaluation', RETEST],
  ['rolled_back', RENEW],
  ['approval_withdrawn', RENEW],
  ['stricter_tier', RENEW],
  ['stricter_policy', RENEW],
  ['recipe_withdrawn', RENEW],
  ['rejected', 'Deploy another version, or override the rejection.'],
]);

/** @param {string} text */
export const command = (text) => h.p({ class: 'command' }, h.code(text), copyButton(text));

/** "scorer/5", as commands name a version. @param {string} version */
const shortVersion = (version) => version.replace(/^model\/([^/]+)\/version\//, '$1/');

/** The command that records the end of a row's service. @param {Row} row */
function stopCommand({ how, endpoint, version, alias, replica, environment, manifest_root: root }) {
  const at = `--endpoint=${endpoint.replace('endpoint/', '')}`;
  if (how === 'alias')
    return `tally alias remove --model=${version.split('/')[1]} --alias=${alias} --environment=${environment}`;
  if (how === 'rollout') return `tally deploy fail ${at} --cause=cancelled`;
  if (how === 'observed' && replica) return `tally observe ${at} --root=${root} --stopped --replica=REPLICA`;
  return `tally deploy retire ${at} ${how === 'live' ? `--version=${shortVersion(version)}` : `--root=${root}`}`;
}

/** The commands are made when the reader unfolds them. @param {Row[]} rows Those of one version. */
function commandsOf(rows) {
  const stops = rows.filter((row) => !row.may_run || row.differs).map(stopCommand);
  const shows = rows
    .filter((row) => row.version)
    .map((row) => `tally show ${shortVersion(row.version)} --environment=${row.environment}`);
  const part = (/** @type {string} */ title, /** @type {string[]} */ texts) =>
    texts.length > 0 && [h.p(title), [...new Set(texts)].map(command)];
  const details = h.details(h.summary('Commands'));
  const content = () =>
    h.div(
      part('To record that it no longer serves (add --key):', stops),
      part('To list the commands that end the cause:', shows),
    );
  details.addEventListener('toggle', () => details.append(content()), { once: true });
  return details;
}

/**
 * When the answer became no. Its cause has either that time or a record.
 * @param {Mention} mention
 */
async function stoppedSince({ type, index, ended = 0 }) {
  const dated = (/** @type {number} */ time) => ['Since ', moment(time), ' (', ago(time), ')'];
  if (type === 'approval_expired' && ended) return dated(ended);
  if (!index || EARLIER_RECORD.has(type))
    return type === 'unknown' ? 'It was never allowed to run.' : 'The history of the version has the date.';
  const record = /** @type {any} */ (rowOf(await askJson('record', { index })));
  const since = Math.max(record.time, record.payload?.effective_ms ?? 0);
  if (ended > since) return dated(ended); // a grace period followed the record
  return [dated(since), `, ${eventName(record.type)} by `, personLink(record.actor), ' ', rowMark(record)];
}

/** @param {Mention} mention */
const explanation = (mention) =>
  h.p(prose(mention.why), '. ', !mention.row.may_run && h.span({ class: 'quiet' }, lazy(() => stoppedSince(mention))));

/** @param {HTMLElement[]} lines @param {string} noun */
function folded(lines, noun) {
  if (lines.length <= LINES_SHOWN + 1) return lines;
  const rest = lines.slice(LINES_SHOWN);
  return [lines.slice(0, LINES_SHOWN), h.details(h.summary(counted(rest.length, `more ${noun}`)), rest)];
}

/** @param {Mention[]} mentions */
const rowsOf = (mentions) => mentions.map(({ row }) => row);

/** The buttons for a remedy that the console can apply. @param {Mention[]} mentions Those of one version and one cause. */
function remedyButtons(mentions) {
  const [{ type, row }] = mentions;
  const remedy = REMEDIES.get(type);
  if (!row.version) return [];
  if (remedy === RENEW)
    return groupsOf(rowsOf(mentions), ({ environment }) => environment).map(([{ environment }]) =>
      requestButton(row.version, environment, type !== 'not_approved'),
    );
  if (type === 'incident') return [linkButton(`#/${modelOf(row)}/incidents`, 'Open the incidents')];
  const stopped = remedy === RELEASE && row.cause?.subject;
  return stopped ? [linkButton(subjectAddress(stopped), 'Review the quarantine')] : [];
}

/** @param {Mention[]} mentions Those of one version. @param {boolean} explained The cause has one explanation. */
function versionView(mentions, explained) {
  const [rows, buttons] = [rowsOf(mentions), remedyButtons(mentions)];
  const places = groupsOf(rows, placeOf).map((here) => h.div(foldedPlace(here, ` in ${here[0].environment}`)));
  return h.div(
    { class: 'affected-version' },
    h.div({ class: 'row' }, h.b(servedName(rows[0])), stateBadge(leadOf(rows), { serving: true })),
    h.div(folded(places, 'place'), !explained && groupsOf(mentions, ({ why }) => why).map(([one]) => explanation(one))),
    buttons.length > 0 && h.div({ class: 'row remedies' }, buttons),
    commandsOf(rows),
  );
}

/** @param {Mention[]} mentions Those of one cause. */
function causeView(mentions) {
  const [{ type, row }] = mentions;
  const explained = mentions.every(({ why }) => why === mentions[0].why);
  const isStop = !row.may_run && type === row.reason;
  const remedy = REMEDIES.get(type) ?? (isStop ? '' : REPLACE);
  const nameOf = (/** @type {Mention} */ one) => modelOf(one.row) || artifactOf(one.row);
  const versionsOf = (/** @type {Mention[]} */ model) => groupsOf(model, (one) => artifactOf(one.row));
  return h.li(
    h.div(
      h.h3(isStop ? reasonLabel(row) : capitalised(word(type)), ': ', extentText(rowsOf(mentions))),
      explained && explanation(mentions[0]),
      h.p(h.b('To clear this: '), isStop ? [STOP, remedy && ` Or end the cause: ${remedy.toLowerCase()}`] : remedy),
      longList(
        groupsOf(mentions, nameOf).sort(([a], [b]) => nameOf(a).localeCompare(nameOf(b), 'en', { numeric: true })),
        {
          list: h.ul({ class: 'affected' }),
          view: (model) => h.li(folded(versionsOf(model).map((version) => versionView(version, explained)), 'version')),
          size: MODELS_SHOWN,
          noun: type === 'unknown' ? 'artifacts' : 'models',
          textOf: (model) => searchText(rowsOf(model)),
        },
      ),
    ),
  );
}

/** With several causes, a first line names every type, including those of later pages. @param {Mention[]} mentions */
export function causeList(mentions) {
  const causes = causesOf(mentions);
  const types = groupsOf(mentions, ({ type }) => type).map((group) => `${word(group[0].type)}: ${extentText(rowsOf(group))}`);
  return [
    causes.length > 2 && h.ul({ class: 'by-type' }, types.map((text) => h.li(capitalised(text)))),
    longList(causes, { list: h.ul({ class: 'items' }), view: causeView, size: CAUSES_SHOWN, noun: 'causes' }),
  ];
}
