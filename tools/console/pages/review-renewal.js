// The card about a version's last approval in the environment, and what was recorded since. A node selects the records
// about other subjects, and says which version is in use. The browser verifies the approval and each listed record.
import { historyItem } from './history.js';
import { inert } from '../ui/inert.js';
import { personLink, subjectAddress, subjectLink } from '../ui/names.js';
import { rowMark } from '../ui/records.js';
import { callout, capitalised, card, h } from '../ui/ui.js';
import { moment, said } from '../ui/words.js';

/** @typedef {import('./evaluations.js').Row} Row */
/** @typedef {import('./review-data.js').Review} Review */

/** @param {Review} review @param {Row} approved */
function statement({ open, version, environment, registered }, approved) {
  const { unchanged } = open.last_approval;
  const other = open.active && (open.active.endpoint || !unchanged) && subjectLink(open.active.version);
  return [
    h.p(
      unchanged && [h.b('Nothing has changed in the files of this version.'), ' '],
      [personLink(approved.actor), ` promoted it in ${environment} on `, moment(approved.time)],
      approved.payload.recipe && [' under the recipe ', subjectLink(`recipe/${approved.payload.recipe}`)],
      open.renewal ? '. This request replaces that approval. ' : ['. ', h.b('That approval was withdrawn.'), ' '],
      rowMark(approved),
    ),
    other &&
      h.p(
        unchanged
          ? ['The server reports that ', other, ' is in use there too.']
          : [h.b(other, ' is in use there now.'), ' The changes below are those from it.'],
      ),
    unchanged && registered.payload.hosted && h.p('Tally cannot see whether the provider has changed the model.'),
    unchanged && h.p(h.a({ href: subjectAddress(version) }, 'Show the version')),
  ];
}

/** It takes the place of the diff if nothing has changed. @param {Review} review */
export function renewalCard(review) {
  if (!review.last) return false;
  const { approved, since } = review.last;
  const { unchanged, stopped, limits = [], since: told } = review.open.last_approval;
  /** @param {Row} row */
  function item(row) {
    const line = historyItem(row);
    const count = told.find((/** @type {any} */ { event }) => event === row.hash)?.count;
    if (count > 1) line.querySelector('.row.note')?.append(h.span(`The server counts ${count} such records.`));
    return line;
  }
  return card(
    { title: review.open.renewal ? 'Renewal' : 'Earlier approval', id: unchanged ? 'diff' : 'last-approval' },
    statement(review, approved),
    stopped && callout('warning', 'This version may not run there now', h.p(said(capitalised(inert(stopped))), '.')),
    h.h3('Since that approval'),
    since.length > 0
      ? h.ol({ class: 'history' }, since.map(item))
      : h.p({ class: 'quiet' }, 'The server found no evaluation, monitoring report, incident or finding.'),
    limits.map((/** @type {string} */ text) => h.p({ class: 'note' }, `${capitalised(inert(text))}.`)),
  );
}
