// The sidebar of the review page: the state of the request, the votes, what the policy still needs, and the buttons.
import { voteButtons, withdrawButton } from '../sign/actions.js';
import { reviewAddress } from './attention.js';
import { shortfalls } from '../ui/concerns.js';
import { copyButton } from '../ui/dom.js';
import { decodedName, inert } from '../ui/inert.js';
import { personLink, subjectLink } from '../ui/names.js';
import { promoteButton, requestAction } from '../sign/promotion.js';
import { rowMark } from '../ui/records.js';
import { stateBadge } from '../ui/state.js';
import { badge, capitalised, card, h, icon } from '../ui/ui.js';
import { ago, counted, moment, policyText, requirementsOf, said, word } from '../ui/words.js';

/** @typedef {import('./review-data.js').Review} Review */
/** @typedef {import('../ui/ui.js').Tone} Tone */

/** @type {Record<Review['state'], [Tone, string]>} */
const STATES = {
  open: ['info', 'Open'],
  ready: ['success', 'Ready to promote'],
  approved: ['neutral', 'Completed'], // only stateBadge() says whether the version may run now
  rejected: ['danger', 'Rejected'],
  withdrawn: ['neutral', 'Withdrawn'],
  voted: ['neutral', 'At a vote'],
  expired: ['warning', 'Expired'],
  stuck: ['warning', 'Cannot be completed'],
  none: ['neutral', 'Not requested'],
};

/** @param {Review} review */
export const requestBadge = ({ state }) => badge(...STATES[state]);

/** A node's phrase, with its first letter in upper case. @param {string} text */
const phrase = (text) => said(inert(decodedName(capitalised(text))));

/** @param {Tone} tone @param {...unknown} content */
const item = (tone, ...content) => h.li({ class: tone }, icon(tone), h.div(content));

/** The options that name the request in a command. @param {Review} review */
const optionsOf = ({ version, environment }) =>
  `--version=${version.replace('model/', '').replace('/version/', '/')} --environment=${environment}`;

/** @param {string} title @param {string} command @param {Review} review */
function commandFor(title, command, review) {
  const text = `tally ${command} --key=YOUR-KEY ${optionsOf(review)}`;
  return h.details(h.summary(title), h.p({ class: 'command' }, h.code(text), copyButton(text)));
}

/** @param {import('./review-data.js').Vote} vote @param {Review} review */
function voteNote({ row, withdrawn, lost }, { ended, decided }) {
  if (withdrawn) return ['Withdrawn ', ago(withdrawn.time)];
  if (lost) return [ended ? 'Did not count: ' : 'No longer counts: ', said(lost)];
  if (!ended) return ['Voted to approve ', ago(row.time)];
  return [decided?.votes_counted ? 'Voted to approve on ' : 'Voted on ', moment(row.time)];
}

/** @param {Review} review */
function approvals(review) {
  const { votes, ended } = review;
  /** @param {import('./review-data.js').Vote} vote */
  function line(vote) {
    const { row, withdrawn, lost } = vote;
    const href = `${reviewAddress(review)}/${row.index}`;
    return item(
      withdrawn || lost ? 'neutral' : 'success',
      personLink(row.actor),
      h.div({ class: 'note' }, voteNote(vote, review), ' ', rowMark(row)),
      ended && h.div({ class: 'note' }, h.a({ href }, 'Show the review at this vote')),
    );
  }
  return votes.length > 0 && [h.h3('Votes'), h.ul({ class: 'checklist votes' }, votes.map(line))];
}

/** @param {string} text */
const requirement = (text) => phrase(policyText(text));

/** Says what an open request lacks, and which finding stops it. The card has the details. @param {Review} review */
export function stillNeeded({ open }) {
  const others = shortfalls(open).length;
  const parts = [
    open.approvals_missing > 0 && `needs ${counted(open.approvals_missing, 'more vote')}`,
    others > 0 && `fails ${counted(others, 'requirement')} that no vote can meet`,
  ].filter(Boolean);
  const stop = shortfalls(open).find(({ kind }) => kind === 'finding')?.text;
  if (parts.length > 0)
    return h.b({ class: others > 0 && 'no' }, `This request ${parts.join(', and ')}.`, stop && [' ', phrase(stop), '.']);
  return h.b(
    open.policy_lacks.some(Boolean) ? 'This request does not meet the policy.' : 'This request meets the policy.',
  );
}

/** @param {import('../ui/words.js').Requirement} unmet */
function unmetItem({ text, lacks, kind, lack, found = 0, needed = 0, by_class: byClass }) {
  const isCount = kind === 'approvals' && lack === 'count' && needed > found && !byClass;
  const title = isCount ? h.b(counted(needed - found, 'more vote')) : requirement(lacks);
  return item('warning', title, h.div({ class: 'note' }, requirement(text)));
}

/** @param {Review} review @param {boolean} lacks */
function requirementsTitle({ ended }, lacks) {
  if (ended) return lacks ? 'The policy still needed' : 'The policy needed nothing more';
  return lacks ? 'The policy still needs' : 'The policy needs nothing more';
}

/** @param {Review} review */
function requirements(review) {
  const { told, ended, state } = review;
  const unjudged = (told.metrics ?? []).filter((/** @type {any} */ metric) => metric.outcome === 'not_judged').length;
  const all = requirementsOf(told);
  const [unmet, met] = [all.filter(({ lacks }) => lacks), all.filter(({ lacks }) => !lacks)];
  return [
    h.h3(requirementsTitle(review, unmet.length > 0)),
    h.ul({ class: 'checklist unmet' }, unmet.map(unmetItem)),
    unmet.length > 0 &&
      state === 'approved' &&
      h.p({ class: 'note' }, 'The rules allowed the promotion. This list does not count its recipe, its signers or its batch.'),
    unjudged > 0 && h.p({ class: 'note' }, `Not judged, with no version in use: ${counted(unjudged, 'relative limit')}.`),
    met.length > 0 &&
      h.details(
        h.summary(`${met.length} of ${all.length} requirements ${ended ? 'were' : 'are'} met`),
        h.ul(
          { class: 'checklist note' },
          met.map(({ text }) => item('success', requirement(text))),
        ),
      ),
  ];
}

/** What became of a request that is not open. @param {Review} review */
function outcome({ state, asked, ended, why, environment }) {
  const by = ended && [personLink(ended.actor), ' on ', moment(ended.time)];
  const mark = ended && [' ', rowMark(ended)];
  const recipe = ended?.payload.recipe && [' under the recipe ', subjectLink(`recipe/${ended.payload.recipe}`)];
  if (state === 'approved')
    return [`This version was approved for ${environment}`, recipe, ', and promoted by ', by, '.', mark];
  if (state === 'rejected')
    return ['The request was rejected by ', by, ', with the cause ', h.b(word(ended.payload.cause)), '.', mark];
  if (state === 'withdrawn') return ['The request was withdrawn by ', by, '.', mark];
  if (state === 'voted') return ['A vote to approve was cast by ', by, '.', mark];
  if (state === 'expired')
    return ['The request expired on ', moment(asked.payload.expires_ms), ', before it was completed.'];
  if (state === 'stuck') return ['The request cannot be completed', why && [': ', said(why)], '.'];
  return `Nobody has requested approval of this version for ${environment}.`;
}

/** @param {Review} review */
function closed(review) {
  const { state, version, environment, asked, votes, answer, told, history, end } = review;
  const allowed = history.filter((row) => row.allowed);
  const standing = votes.filter(({ row }) => !allowed.some(({ payload }) => payload.withdrawn === row.hash));
  const request = {
    request: asked?.hash,
    version,
    environment,
    options: optionsOf(review),
    approvals: standing.map(({ row }) => ({ by: row.actor, event: row.hash })),
  };
  // Only a request, a vote and a promotion name an environment.
  const isNewest = state !== 'voted' && !allowed.some((row) => row.index > end && row.payload.environment === environment);
  const withdraw = withdrawButton(request);
  const actions = [
    withdraw && h.div({ class: 'decision-buttons' }, withdraw),
    state !== 'approved' && answer && requestAction(version, environment, answer),
  ];
  return [
    h.p({ class: 'outcome' }, outcome(review)),
    told?.why && h.p({ class: 'note' }, 'The request could no longer be completed: ', said(inert(told.why)), '.'),
    approvals(review),
    told && requirements(review),
    h.section(
      { class: 'review-present' },
      answer && [
        h.h3(`State in ${environment} now`),
        h.p(stateBadge(answer)),
        !answer.approved && h.p({ class: 'note' }, phrase(answer.why)),
      ],
      isNewest ? actions : h.p(h.a({ href: reviewAddress(review) }, 'Show the newest review')),
    ),
  ];
}

/** @param {Review} review @param {import('../sign/actions.js').VerifyPage} verifyPage */
function undecided(review, verifyPage) {
  const { open } = review;
  return [
    approvals(review),
    requirements(review),
    review.state === 'ready' && [
      h.p({ class: 'promotion' }, promoteButton(open, verifyPage)),
      commandFor('How to promote the version with a key file', 'promote', review),
    ],
    h.div(
      { class: 'decision-buttons' },
      open.not_for_you && !open.voted && h.p({ class: 'note' }, phrase(open.not_for_you), '.'),
      voteButtons(open, verifyPage),
    ),
  ];
}

/**
 * @param {Review} review @param {unknown} verification The line that tells whether the page is verified.
 * @param {import('../sign/actions.js').VerifyPage} verifyPage
 */
export const decisionCard = (review, verification, verifyPage) =>
  card(
    { title: 'Decision', id: 'decision' },
    review.open ? undecided(review, verifyPage) : closed(review),
    h.footer(verification),
  );
