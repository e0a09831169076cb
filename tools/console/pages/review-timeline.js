// The timeline of the review page: requests, votes, rejections and comments, oldest first. It includes the rejections of
// the model's other versions, because a new version usually answers them.
import { documentOf, documentView, documentsOf, foldedDocument } from '../ui/documents.js';
import { outcomeOf } from './evaluations.js';
import { personLink, subjectAddress, subjectLink } from '../ui/names.js';
import { rowMark, undoneNote } from '../ui/records.js';
import { h, icon } from '../ui/ui.js';
import { eventName } from '../ui/event-names.js';
import { moment, word } from '../ui/words.js';

/** @typedef {import('./evaluations.js').Row} Row */
/** @typedef {import('./review-data.js').Review} Review */
/** @typedef {[tone: import('../ui/ui.js').Tone, ...text: unknown[]]} Entry */

const ENTRIES_MAX = 50;
const EARLIER_REJECTIONS_MAX = 5;

/** Returns null for a record that has no place in the timeline. @param {Row} row @param {Review} review @returns {Entry | null} */
function entryOf(row, { version, rows, votes, ended }) {
  const { type, payload, subject } = row;
  const find = (/** @type {string} */ hash) => rows.find((one) => one.hash === hash);
  const place = (/** @type {Row} */ one) => one?.payload.environment && ` for ${one.payload.environment}`;
  const cause = payload.cause && [', with the cause ', h.b(word(payload.cause))];
  switch (type) {
    case 'approval.requested':
      return ['info', 'requested approval', place(row)];
    case 'approval.granted':
      if (ended && votes.some((vote) => vote.row === row && vote.lost))
        return ['neutral', 'voted to approve', place(row), ', but the vote ', h.b('did not count')];
      return ['success', h.b('voted to approve'), place(row)];
    case 'approval.rejected':
      return [
        'danger',
        h.b('rejected'),
        ' ',
        subject === version ? ['the request', place(find(payload.request))] : subjectLink(subject),
        cause,
      ];
    case 'approval.withdrawn': {
      const target = find(payload.withdrawn);
      return [
        'warning',
        h.b('withdrew'),
        target?.type === 'approval.requested' ? ' the request' : target?.type === 'approval.granted' ? ' a vote' : ' an approval',
        place(target),
      ];
    }
    case 'stage.transitioned':
      return ['success', `promoted the version to ${payload.environment}`];
    case 'version.quarantined':
    case 'version.revoked':
      return ['danger', h.b(word(type).split(' ')[1]), ' the version', cause];
    case 'version.released':
      return ['neutral', 'released the version from a quarantine', row.undone && ['.', undoneNote(row)]];
    case 'version.deprecated':
    case 'version.retired':
      return ['warning', h.b(word(type).split(' ')[1]), ' the version', cause];
    case 'evaluation.retracted':
    case 'attestation.retracted':
      return ['warning', h.b('retracted'), ` an ${word(type).split(' ')[0]}`, cause];
    case 'evaluation.recorded':
      if (outcomeOf(row) === 'failed')
        return ['danger', `recorded a result of ${payload.suite} that counts as `, h.b('failed')];
      break;
    case 'approval.commented': // see review-discussion.js
      return null;
    case 'annotation.added':
      return ['neutral', `added a note of the kind ${payload.kind}`];
  }
  return documentOf(row, 'comment') ? ['neutral', `commented on the event "${eventName(type)}"`] : null;
}

/** The documents of a request or a note. The page shows the current reason at its top. @param {Row} row @param {Review} review */
function attachments(row, { asked }) {
  const listed = ['approval.requested', 'annotation.added'].includes(row.type) ? documentsOf(row) : [];
  return listed
    .filter(({ role }) => role !== 'comment' && !(role === 'reason' && row === asked))
    .map((named) => foldedDocument(named, `Show the ${word(named.role)}`));
}

/** @param {Review} review */
export function timeline(review) {
  const decision = review.ended ? [review.ended] : [];
  const rows = [...review.rows, ...decision, ...review.rejections.slice(0, EARLIER_REJECTIONS_MAX)].sort(
    (a, b) => a.index - b.index,
  );
  const entries = rows.flatMap((row) => {
    const entry = entryOf(row, review);
    return entry ? [{ row, entry }] : [];
  });
  /** @param {{row: Row, entry: Entry}} item */
  function line({ row, entry: [tone, ...text] }) {
    const comment = documentOf(row, 'comment');
    return h.li(
      h.span({ class: `point ${tone}` }, icon(tone)),
      h.div(
        h.p(personLink(row.actor), ' ', text, ' ', h.span({ class: 'note when' }, moment(row.time), ' ', rowMark(row))),
        comment && h.div({ class: 'comment' }, documentView(comment)),
        attachments(row, review),
      ),
    );
  }
  const omitted = review.abridged || entries.length > ENTRIES_MAX || review.rejections.length > EARLIER_REJECTIONS_MAX;
  return [
    omitted &&
      h.p(
        { class: 'note' },
        'Older entries are in ',
        h.a({ href: subjectAddress(review.model) }, "the model's history"),
        '.',
      ),
    entries.length > 0
      ? h.ol({ class: 'timeline' }, entries.slice(-ENTRIES_MAX).map(line))
      : h.p({ class: 'quiet' }, 'There are no requests or comments.'),
  ];
}
