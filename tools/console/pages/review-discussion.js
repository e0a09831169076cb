// The questions about a version's requests with their answers, and the boxes in which to write them. The threads come
// from the version's records, so the page's verification covers them.
import { commandOf, commentBox, decide, labelled } from '../sign/actions.js';
import { documentOf, documentView, loadDocument } from '../ui/documents.js';
import { me } from '../sign/identity.js';
import { contribution } from '../sign/intents.js';
import { listedFiles } from '../verify/manifest.js';
import { personLink, subjectName } from '../ui/names.js';
import { offer } from '../sign/offer.js';
import { rowMark } from '../ui/records.js';
import { badge, button, callout, h } from '../ui/ui.js';
import { counted, moment } from '../ui/words.js';

/** @typedef {import('./evaluations.js').Row} Row */
/** @typedef {import('./review-data.js').Review} Review */
/** @typedef {{question: Row, replies: Row[], current: boolean, answered: boolean, environment?: string}} Thread */

const RECORDABLE = /^[!-~]([ -~]{0,254}[!-~])?$/; // the paths that the event's field accepts

/** @type {Map<string, string>} Unsent texts by request or question, which survive when a page is built again. */
const unsent = new Map();

/** The hash of the comment that a comment answers. @param {Row} row @returns {string | undefined} */
const parentOf = (row) => row.event.refs?.find((/** @type {any} */ { rel }) => rel === 'REL_CAUSED_BY')?.event_hash;

/**
 * Oldest first. A thread is `current` if its request is the shown one or repeats it, or if neither an answer nor a
 * promotion followed its question before the shown request was made.
 * @param {Review} review
 */
function threadsOf({ rows, told, environment }) {
  const byHash = new Map(rows.map((row) => [row.hash, row]));
  const first = byHash.get(told?.request)?.index ?? Infinity;
  const promotions = rows.filter((row) => row.type === 'stage.transitioned' && row.payload.environment === environment);
  const promoted = Math.max(-1, ...promotions.map(({ index }) => index));
  /** @type {Map<string, Thread>} By the hash of each comment. */
  const threads = new Map();
  for (const row of rows.filter(({ type }) => type === 'approval.commented').sort((a, b) => a.index - b.index)) {
    const request = byHash.get(row.payload.request);
    const asked = request?.payload.environment;
    const thread = threads.get(parentOf(row) ?? '');
    thread?.replies.push(row);
    const answers = thread && parentOf(row) === thread.question.hash && row.actor !== thread.question.actor;
    if (answers && asked === thread.environment) {
      thread.answered = true;
      if (row.index < first) thread.current = false;
    }
    const current = Boolean(told) && asked === environment && row.index > promoted;
    const own = { question: row, replies: [], current, answered: false, environment: asked };
    threads.set(row.hash, thread ?? own);
  }
  return [...new Set(threads.values())];
}

/** Tells an approver at the top of the page that a question is open. @param {Review} review */
export function unansweredCallout(review) {
  const count = threadsOf(review).filter(({ current, answered }) => current && !answered).length;
  const verb = count === 1 ? 'has' : 'have';
  const show = () => document.getElementById('questions')?.scrollIntoView();
  return (
    count > 0 &&
    callout(
      'warning',
      `${counted(count, 'question')} ${review.ended ? 'had no answer' : `${verb} no answer yet`}`,
      h.p(button('Show the questions', show, 'link')),
    )
  );
}

/** A choice among the artifact's files. It stays hidden without a verified list of them. @param {Row} registered */
function fileChoice(registered) {
  const list = h.select({ id: 'question-file' }, h.option({ value: '' }, 'The whole version'));
  const place = h.div();
  async function fill() {
    const named = documentOf(registered, 'file_list');
    const text = named && (await loadDocument(named)).text;
    const root =
      registered.payload.files_root ??
      registered.event.artifacts.find((/** @type {any} */ { role }) => role === 'adapter').manifest_root;
    const paths = (text ? await listedFiles(text, root) : []).map(({ path }) => path);
    for (const path of paths) if (RECORDABLE.test(path)) list.append(h.option({ value: path }, path));
    if (paths.length > 0) place.append(labelled('About', list));
  }
  fill().catch(() => {}); // a question needs no file
  return { list, place };
}

/** The box for a new question, or for a reply to `question`. @param {Review} review @param {Row} [question] */
function form({ open, registered, rows }, question) {
  const [command, key] = question ? ['answer', question.hash] : ['ask', open.request];
  // Once the reader's comment is recorded, the box has a new slot and is empty.
  const sent = rows.filter(({ type, actor }) => type === 'approval.commented' && actor === `principal/${me()}`);
  const slot = `${key} ${sent.length}`;
  const box = commentBox(question ? `reply-${question.index}` : 'question', unsent.get(slot));
  const files = question ? undefined : fileChoice(registered);
  box.required = true;
  box.addEventListener('input', () => unsent.set(slot, box.value));
  /** @param {Event} event */
  function send(event) {
    event.preventDefault();
    box.value = box.value.trim();
    if (!box.reportValidity()) return;
    decide(
      `${question ? 'Reply to a question' : 'Ask'} about ${subjectName(open.version)}`,
      commandOf(command, `${open.options}${question ? ` --question=${question.index}` : ''} --comment=TEXT`),
      async () => ({
        intent: await contribution(open, { file: files?.list.value, question: question?.hash }),
        comment: box.value,
      }),
    );
  }
  const control = h.form(
    { onsubmit: send },
    labelled(question ? 'Your reply' : 'Ask a question', box),
    files?.place,
    h.div(
      { class: 'row' },
      h.button({ type: 'submit', 'data-action': command }, question ? 'Reply\u2026' : 'Ask\u2026'),
      !question && h.span({ class: 'note' }, 'A question is not a vote.'),
    ),
  );
  // Whoever may ask may also reply.
  const trial = { command: 'ask', options: { version: open.version, request: open.request, comment: '?' } };
  return offer(control, question ? 'Reply' : 'Ask a question', trial);
}

/** @param {Row} row @param {string} verb @param {unknown} [state] */
const entry = (row, verb, state) =>
  h.div(
    { class: verb === 'asked' ? 'question' : 'reply' },
    h.p(
      { class: 'byline' },
      [personLink(row.actor), ` ${verb}`, row.payload.file && [' about ', h.code(row.payload.file)], ' '],
      [h.span({ class: 'note when' }, moment(row.time), ' ', rowMark(row)), ' ', state],
    ),
    documentView(documentOf(row, 'comment')) ?? h.p({ class: 'quiet' }, 'The record has no text.'),
  );

/** @param {Review} review */
export function discussion(review) {
  const threads = threadsOf(review);
  /** @param {Thread} thread */
  const item = ({ question, replies, current, answered, environment }) =>
    h.li(
      entry(question, 'asked', [
        !answered && badge(current ? 'warning' : 'neutral', 'Unanswered'),
        !current && review.told && environment === review.environment && [' ', badge('neutral', 'Earlier request')],
        environment !== review.environment && [' ', badge('neutral', `Request for ${environment}`)],
      ]),
      replies.map((row) => entry(row, 'replied')),
      current && review.open && h.details({ class: 'folded' }, h.summary('Reply'), form(review, question)),
    );
  return (
    (threads.length > 0 || review.open) &&
    h.section(
      { id: 'questions' },
      h.h3('Questions'),
      h.ol({ class: 'thread' }, threads.map(item)),
      review.open && form(review),
    )
  );
}
