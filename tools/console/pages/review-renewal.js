// The card about a version's last approval in the environment, and what was recorded since. A node selects the records
// about other subjects, and says which version is in use. The browser verifies the approval and each listed record.
import { historyItem } from './history.js';
import { changeView, isChange } from '../ui/deployments.js';
import { inert } from '../ui/inert.js';
import { unverifiedNote } from '../ui/mirrored.js';
import { personLink, subjectAddress, subjectLink } from '../ui/names.js';
import { rowMark } from '../ui/records.js';
import { valueWord } from './sentences.js';
import { callout, capitalised, card, h, icon } from '../ui/ui.js';
import { eventName } from '../ui/event-names.js';
import { moment, said } from '../ui/words.js';

/** @typedef {import('./evaluations.js').Row} Row */
/** @typedef {import('./review-data.js').Review} Review */

/** @type {Record<string, string[]>} */
const DEEDS = {
  'deployment.rolled_back': ['rolled back', 'the endpoint'],
  'evaluation.recorded': ['evaluated', 'the related version'],
  'correction.recorded': ['corrected', 'a record about'],
  'version.registered': ['registered', 'the related version'],
  'version.quarantined': ['quarantined', 'the related version'],
  'version.released': ['released', 'the related version'],
  'dataset.quarantined': ['quarantined', 'the data set'],
  'dataset.released': ['released', 'the data set'],
  'dataset.consent_withdrawn': ['withdrew', 'the data set'],
  'base_model.status': ['changed', 'the status of the base'],
};

/** @param {Review} review @param {Row} approved */
function statement({ told, ended, version, environment, registered }, approved) {
  const { unchanged } = told.last_approval;
  const other = told.active && (told.active.endpoint || !unchanged) && subjectLink(told.active.version);
  return [
    h.p(
      unchanged && [h.b('Nothing has changed in the files of this version.'), ' '],
      [personLink(approved.actor), ` promoted it in ${environment} on `, moment(approved.time)],
      approved.payload.recipe && [' under the recipe ', subjectLink(`recipe/${approved.payload.recipe}`)],
      told.renewal ? '. This request replaces that approval. ' : ['. ', h.b('That approval was withdrawn.'), ' '],
      rowMark(approved),
    ),
    other &&
      h.p(
        unchanged
          ? ['The server reports that ', other, ended ? ' was in use there too.' : ' is in use there too.']
          : [h.b(other, ended ? ' was in use there.' : ' is in use there now.'), ' The changes below are those from it.'],
      ),
    unchanged && registered.payload.hosted && h.p('Tally cannot see whether the provider has changed the model.'),
    unchanged && h.p(h.a({ href: subjectAddress(version) }, 'Show the version')),
  ];
}

/** @type {Record<string, string>} */
const OUTCOMES = {
  MONITORING_OUTCOME_WITHIN: 'results within the limits',
  MONITORING_OUTCOME_WARNING: 'a warning',
  MONITORING_OUTCOME_BREACH: 'a breach',
};

/** @param {Row} row @param {boolean} breach The server reports that the record is a breach that has not ended. */
function monitoringSentence({ actor, subject, payload }, breach) {
  const what = breach ? 'a breach' : (OUTCOMES[payload.outcome] ?? 'measurements without a verdict');
  return h.span(personLink(actor), ' reported ', h.b(what), ` in the ${valueWord(payload.kind)} monitoring of `, subjectLink(subject), '.');
}

/** @param {Row} row */
function sentenceAboutOther(row) {
  const { actor, type, subject, payload } = row;
  const values = [payload.kind, payload.result, payload.status, payload.cause].filter(Boolean);
  const details = [payload.suite, ...values.map((value) => valueWord(value))];
  const rest = details.filter(Boolean).join(', ');
  const [did, what] = DEEDS[type] ?? ['recorded', `"${eventName(type)}" for`];
  const change = isChange(row) && [': ', changeView(row)];
  return h.span(personLink(actor), ' ', h.b(did), ` ${what} `, subjectLink(subject), rest && ` (${rest})`, change, '.');
}

/**
 * Lists the records after an approval or another decision.
 * @param {Review} review @param {Row[]} since @param {any[]} told The server's entries for them.
 * @param {string[]} limits Why the list may be incomplete.
 */
export function laterRecords(review, since, told, limits = []) {
  /** @param {Row} row */
  function item(row) {
    const { count, breach, note } = told.find((/** @type {any} */ { event }) => event === row.hash) ?? {};
    const isOwn = row.subject === review.version;
    const line = historyItem({ ...row, concerns: isOwn ? row.subject : review.model });
    // The sentences of a model's history cannot name other models, inputs or endpoints.
    if (!isOwn && row.subject !== review.model && !row.type.startsWith('incident.'))
      line.querySelector(':scope > div > span')?.replaceWith(row.type === 'monitoring.reported' ? monitoringSentence(row, breach) : sentenceAboutOther(row));
    if (breach || /_BREACH$/.test(row.payload.outcome ?? '')) {
      line.className = 'danger';
      line.firstElementChild?.replaceWith(icon('danger'));
    }
    if (note) line.querySelector('.row.note')?.append(h.span(`${capitalised(inert(note))}.`));
    if (count > 1)
      line
        .querySelector('.row.note')
        ?.append(h.span(`The server counts ${limits.length > 0 ? 'at least ' : ''}${count} such records.`));
    return line;
  }
  return [
    since.length > 0
      ? h.ol({ class: 'history' }, since.map(item))
      : h.p({ class: 'quiet' }, 'The server found no evaluation, monitoring report, incident or finding.'),
    limits.map((/** @type {string} */ text) => h.p({ class: 'note' }, `${capitalised(inert(text))}.`)),
  ];
}

/** It takes the place of the diff if nothing has changed. @param {Review} review */
export function renewalCard(review) {
  if (!review.last) return false;
  const { approved, since } = review.last;
  const { unchanged, stopped, limits, since: told } = review.told.last_approval;
  const refusal = review.ended ? 'This version was not allowed to run there' : 'This version may not run there now';
  return card(
    { title: review.told.renewal ? 'Renewal' : 'Earlier approval', id: unchanged ? 'diff' : 'last-approval' },
    statement(review, approved),
    stopped && callout('warning', refusal, h.p(said(capitalised(inert(stopped))), '.')),
    h.h3('Since that approval'),
    laterRecords(review, since, told, limits),
    unverifiedNote(
      unchanged && 'Only the server says that no other version has replaced this one. ',
      'The server selects the records about other subjects, such as incidents.',
    ),
  );
}
