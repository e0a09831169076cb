// The sidebar of the review page: the state of the request, the votes, what the policy still needs, and the buttons.
import { voteButtons, withdrawButton } from '../sign/actions.js';
import { copyButton } from '../ui/dom.js';
import { decodedName, inert } from '../ui/inert.js';
import { personLink, subjectLink } from '../ui/names.js';
import { promoteButton } from '../sign/promotion.js';
import { rowMark } from '../ui/records.js';
import { stateBadge } from '../ui/state.js';
import { badge, capitalised, card, h, icon } from '../ui/ui.js';
import { ago, counted, moment, policyText, said, word } from '../ui/words.js';

/** @typedef {import('./review-data.js').Review} Review */
/** @typedef {import('../ui/ui.js').Tone} Tone */

/** @type {Record<Review['state'], [Tone, string]>} */
const STATES = {
  open: ['info', 'Open'],
  ready: ['success', 'Ready to promote'],
  approved: ['neutral', 'Completed'], // only stateBadge() says whether the version may run now
  rejected: ['danger', 'Rejected'],
  withdrawn: ['neutral', 'Withdrawn'],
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

/** @param {Review} review */
function approvals({ votes }) {
  /** @param {import('./review-data.js').Vote} vote */
  function line({ row, withdrawn, lost }) {
    const note = withdrawn
      ? ['Withdrawn ', ago(withdrawn.time)]
      : lost
        ? ['No longer counts: ', said(lost)]
        : ['Approved ', ago(row.time)];
    return item(
      withdrawn || lost ? 'neutral' : 'success',
      personLink(row.actor),
      h.div({ class: 'note' }, note, ' ', rowMark(row)),
    );
  }
  return votes.length > 0 && [h.h3('Approvals'), h.ul({ class: 'checklist votes' }, votes.map(line))];
}

/** @param {string} text */
const requirement = (text) => phrase(policyText(text));

/** @param {{text: string, lacks: string}} unmet */
function unmetItem({ text, lacks }) {
  const [, found, wanted] = (/^\d+ approvals? /.test(text) && /^(\d+) of (\d+) found$/.exec(lacks)) || [];
  const missing = Number(wanted) - Number(found);
  const title = missing > 0 ? h.b(counted(missing, 'more approval')) : requirement(lacks);
  return item('warning', title, h.div({ class: 'note' }, requirement(text)));
}

/** @param {any} open */
function requirements(open) {
  /** @type {{text: string, lacks: string}[]} */
  const all = open.policy_asks.map((/** @type {string} */ text, /** @type {number} */ i) => ({
    text,
    lacks: open.policy_lacks[i],
  }));
  const [unmet, met] = [all.filter(({ lacks }) => lacks), all.filter(({ lacks }) => !lacks)];
  return [
    h.h3(unmet.length > 0 ? 'The policy still needs' : 'The policy needs nothing more'),
    h.ul({ class: 'checklist unmet' }, unmet.map(unmetItem)),
    met.length > 0 &&
      h.details(
        h.summary(`${met.length} of ${all.length} requirements are met`),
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
  if (state === 'expired')
    return ['The request expired on ', moment(asked.payload.expires_ms), ', before it was completed.'];
  if (state === 'stuck') return ['The request cannot be completed', why && [': ', said(why)], '.'];
  return `Nobody has requested approval of this version for ${environment}.`;
}

/** @param {Review} review */
function closed(review) {
  const { state, version, environment, asked, votes, answer } = review;
  const request = {
    request: asked?.hash,
    version,
    environment,
    options: optionsOf(review),
    approvals: votes.filter(({ withdrawn }) => !withdrawn).map(({ row }) => ({ by: row.actor, event: row.hash })),
  };
  const withdraw = withdrawButton(request);
  return [
    h.p({ class: 'outcome' }, outcome(review)),
    answer && [
      h.h3(`State in ${environment} now`),
      h.p(stateBadge(answer)),
      !answer.approved && h.p({ class: 'note' }, phrase(answer.why)),
    ],
    approvals(review),
    withdraw && h.div({ class: 'decision-buttons' }, withdraw),
    state !== 'approved' &&
      commandFor(state === 'none' ? 'How to request approval' : 'How to request approval again', 'request', review),
  ];
}

/** @param {Review} review @param {import('../sign/actions.js').VerifyPage} verifyPage */
function undecided(review, verifyPage) {
  const { open } = review;
  const voted = open.not_for_you === 'you have already approved it';
  return [
    approvals(review),
    requirements(open),
    review.state === 'ready' && [
      h.p({ class: 'promotion' }, promoteButton(open, verifyPage)),
      commandFor('How to promote the version with a key file', 'promote', review),
    ],
    h.div(
      { class: 'decision-buttons' },
      open.not_for_you && !voted && h.p({ class: 'note' }, phrase(open.not_for_you), '.'),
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
