// The controls with which a person decides: approve, reject, withdraw, quarantine and revoke. Pages place them. Each
// opens a dialog that builds the event, shows it, and signs it with a passkey; afterwards the page is built again.
import { hex } from '../verify/bytes.js';
import { acceptedKeys, keyOption, otherKeys } from './cosigners.js';
import { hasDocuments } from '../ui/documents.js';
import { me } from './identity.js';
import { incidentBox } from './incident-box.js';
import { approval, causeWord, closing, finding, prepare, rejection, withdrawal } from './intents.js';
import { person, subjectName } from '../ui/names.js';
import { offer } from './offer.js';
import { proveKey, provenSigners } from './proven.js';
import { quarantineFirst } from './quarantine-first.js';
import { schemaNow } from '../receipts.js';
import { chooseSigner } from './signer.js';
import { commandLine, confirmAndSign, finish, foreseenDenial, requireUnexpired } from './signing.js';
import { runSteps } from './steps.js';
import { isReadOnly } from './submit.js';
import { callout, h } from '../ui/ui.js';
import { moment, policyText, requirementsOf, word } from '../ui/words.js';

/** @typedef {import('./encoder.js').Message} Message */
/** @typedef {import('./steps.js').Steps} Steps */
/**
 * @typedef {object} Decision
 * @property {import('./intents.js').Intent} intent
 * @property {string} comment
 * @property {'always' | 'if needed'} [cosigned] When the dialog asks for a second signer. The default is never.
 * @property {unknown} [notes]
 * @property {() => Promise<import('./intents.js').Intent>} [again] Builds a revocation's intent after its quarantine.
 */
/**
 * Verifies the evidence that a page shows, and throws if it cannot. The page may have been built without a trust file.
 * @typedef {() => Promise<{outdated: boolean, abridged: boolean}>} VerifyPage
 */


// ---- the steps of a decision ----

/**
 * @param {string} command
 * @param {string} options
 */
export const commandOf = (command, options) => `tally ${command} --key=${me() || 'YOUR-KEY'} ${options}`;

/**
 * Builds the event with one signer, after the quarantine if it is a revocation. `meanwhile` then says what is stopped.
 * Returns null if the user wants to sign as another person.
 * @param {Steps} steps
 * @param {import('./identity.js').Passkey} key
 * @param {Decision} decision
 */
async function prepareAlone(steps, key, { intent, comment, again }) {
  const alone = await prepare(intent, [key], comment.trim());
  if (!again || alone.companions.length === 0) return { intent, alone };
  const meanwhile = await quarantineFirst(steps, key, alone.pending.event, alone.companions[0]);
  if (!meanwhile) return null;
  const renewed = await again();
  return { intent: renewed, alone: await prepare(renewed, [key], comment.trim()), meanwhile };
}

/**
 * @param {string} title
 * @param {string} command The equivalent command, for a person without a passkey.
 * @param {(steps: Steps, actor: string) => Promise<Decision>} ask Runs once the browser has a trust file.
 */
export const decide = (title, command, ask) =>
  runSteps(title, async (steps) => {
    const fallback = [h.p('If you have a key file, you can run this command instead:'), commandLine(command)];
    if (await isReadOnly())
      await steps.end('read-only', [
        callout(
          'info',
          'This console is read-only',
          h.p('Ask its operator to start it with a trust file, and without --read-only.'),
        ),
        fallback,
      ]);
    for (let again = false; ; again = true) {
      const key = await chooseSigner(steps, fallback, again);
      const decision = await ask(steps, key.principal);
      const { comment, cosigned, notes } = decision;
      await requireUnexpired(steps, decision.intent.expires);
      const prepared = await prepareAlone(steps, key, decision);
      if (!prepared) continue;
      const { intent, alone, meanwhile } = prepared;
      const needsSecond = cosigned === 'always' || (cosigned === 'if needed' && alone.expected.verdict === 'deny');
      const second = needsSecond ? await secondSigner(steps, alone.pending.event, alone.expected) : undefined;
      const { pending, expected, text } = second ? await prepare(intent, [key, second], comment.trim()) : alone;
      const [denied, unaided] = [expected.verdict === 'deny', needsSecond && !second];
      if (denied || unaided) {
        const content = h.div(
          { role: 'alert' },
          h.p(`You would sign as ${person(key.principal)}.`),
          denied && foreseenDenial(expected),
          unaided && nobodyCanSign(),
          meanwhile,
        );
        await steps.ask('foreseen', content, [{ text: 'Not you?', id: 'other-person', kind: '' }], 'Close');
        continue;
      }
      const owners = await provenSigners(pending.event);
      const masked = text !== comment.trim() && h.p('The console removed what appears to be a credential from the comment.');
      const details = { comment: text, notes: [notes, masked], expected, expires: intent.expires, others: true };
      if (await confirmAndSign(steps, pending, owners, key, details))
        return finish(steps, pending, owners, key, meanwhile);
    }
  });

// ---- forms ----

/**
 * @param {string} label
 * @param {Element} control
 */
export const labelled = (label, control) => h.label({ class: 'control' }, h.span(label), control);

/** @param {string} id */
export function commentBox(id, text = '') {
  const box = h.textarea({ id, rows: 3, dir: 'auto' }, text);
  const placeholder = 'This console cannot store comments. Its operator can start it with --documents.';
  hasDocuments().then(
    (has) => has || Object.assign(box, { disabled: true, placeholder }),
    () => {},
  );
  return box;
}

/**
 * @param {string} id
 * @param {[value: string, text: string][]} options
 */
export const selection = (id, options) =>
  h.select(
    { id, required: true },
    h.option({ value: '' }, 'Choose\u2026'),
    options.map(([value, text]) => h.option({ value }, text)),
  );

/**
 * @param {string} id
 * @param {string} name An enum of event.proto.
 */
export const enumSelection = (id, name, text = word) =>
  selection(
    id,
    [...schemaNow().get(name).rows.values()].slice(1).map((value) => [value, text(value)]),
  );

/** @param {string} name An enum of event.proto. */
const causes = (name) => enumSelection('cause', name, causeWord);

/** A value of an enum as a command takes it. @param {string} value */
export const optionWord = (value) => word(value).replaceAll(' ', '-');

/** A version as a command takes it. @param {string} subject */
export const versionOption = (subject) => `--version=${subjectName(subject).replace(' ', '/')}`;

/**
 * Returns the button for a decision, or a note if the ledger would deny the decision to this person.
 * @param {string} action
 * @param {string} text
 * @param {() => unknown} onclick
 * @param {string} kind The button's class, or "".
 * @param {import('./offer.js').Trial} [trial] Without it, everybody gets the button.
 */
export function actionButton(action, text, onclick, kind = '', trial = undefined) {
  const control = h.button({ type: 'button', class: kind, 'data-action': action, onclick }, `${text}\u2026`);
  return trial ? offer(control, text, trial) : control;
}

/**
 * Shows controls until their values are valid.
 * @param {Steps} steps
 * @param {unknown[]} controls
 */
export async function fillIn(steps, ...controls) {
  const form = h.form({ onsubmit: (/** @type {Event} */ event) => event.preventDefault() }, controls);
  await steps.ask('form', form, [{ text: 'Continue', id: 'continue', valid: () => form.reportValidity() }]);
  steps.wait('Your browser is verifying the records.');
}

/**
 * Asks for the second signer, among those whom the ledger would accept. The event names the key, so the first signer
 * must choose it. Returns the verified key, or undefined if there is nobody.
 * @param {Steps} steps
 * @param {Message} event It requires only its actor's signature.
 * @param {Message} expected Its dry run. If that has failed, a stop goes on, and everybody is offered.
 */
async function secondSigner(steps, event, { verdict }) {
  steps.wait('The ledger is checking who may sign with you.');
  const keys = await (verdict === 'unknown' ? otherKeys : acceptedKeys)(event);
  if (keys.length === 0) return undefined;
  const options = keys.map(keyOption).sort((a, b) => a[1].localeCompare(b[1]));
  const chosen = selection('second-signer', options);
  const text = h.p(
    'This decision needs a second signature. ',
    verdict === 'unknown'
      ? 'The dry run failed, so the list also has people whom the ledger would not accept:'
      : 'The ledger would accept these people:',
  );
  const choices = [{ text: 'Continue', id: 'continue', valid: () => chosen.reportValidity() }];
  await steps.ask('second-signer', [text, labelled('Second signer', chosen)], choices);
  steps.wait('Your browser is verifying the records.');
  const second = keys.find((key) => hex(key.keyId) === chosen.value);
  if (second) await proveKey(second);
  return second;
}

const nobodyCanSign = () =>
  callout(
    'warning',
    'Nobody can sign this with you',
    h.p(
      'The ledger would not accept this decision with any other person as the second signer. ',
      'If the policy requires one, ask an administrator to give a colleague a key and the required role.',
    ),
  );

// ---- votes ----

export const abridgedWarning = () =>
  callout(
    'warning',
    'Only a part of the history was verified',
    h.p('To prove that no record is omitted, cancel and choose "Read and verify all records".'),
  );

/** @param {Message} request */
const titleOf = (request) => `${subjectName(request.version)} for ${request.environment}`;

/**
 * @param {Message} request
 * @param {string} comment
 * @param {VerifyPage} verifyPage
 */
const approve = (request, comment, verifyPage) =>
  decide(`Approve ${titleOf(request)}`, commandOf('approve', request.options), async () => {
    const [intent, { outdated, abridged }] = await Promise.all([approval(request), verifyPage()]);
    const limits = requirementsOf(request).filter(({ kind }) => kind === 'valid_for');
    const notes = [
      outdated &&
        callout(
          'warning',
          'This version has new records',
          h.p('They were added after this page was loaded. To read them first, cancel and reload the page.'),
        ),
      abridged && abridgedWarning(),
      limits.map(({ text }) => h.p(`The policy requires ${policyText(text)}, counted from the promotion.`)),
      intent.expires && h.p('The request expires on ', moment(Number(intent.expires)), ' UTC.'),
    ];
    return { intent, comment, notes };
  });

/**
 * @param {Message} request
 * @param {string} text
 */
function reject(request, text) {
  const [cause, comment] = [causes('RejectionCause'), commentBox('reason', text)];
  return decide(
    `Reject ${titleOf(request)}`,
    commandOf('reject', `${request.options} --cause=CAUSE`),
    async (steps) => {
      await fillIn(steps, labelled('Cause', cause), labelled('What should the requester change? (optional)', comment));
      return { intent: await rejection(request, cause.value), comment: comment.value };
    },
  );
}

/**
 * Returns a button that withdraws a vote, or null unless the vote is by the person whom this browser remembers.
 * @param {Message} request An element of the `requests` of `tally pending --json`.
 * @param {Message} [vote] An element of its `approvals`. The default is the remembered person's vote.
 */
export function withdrawButton(request, vote = request.approvals?.find(isMine)) {
  if (!vote || !isMine(vote)) return null;
  const comment = commentBox('reason');
  const withdraw = () =>
    decide(`Withdraw your vote on ${titleOf(request)}`, commandOf('withdraw', request.options), async (steps) => {
      await fillIn(steps, labelled('Reason (optional)', comment));
      const notes = h.p(`It is the vote for ${request.environment} by ${person(vote.by)}.`);
      return { intent: await withdrawal(request, vote), comment: comment.value, notes };
    });
  const trial = { command: 'withdraw', options: { version: request.version, event: vote.event }, stop: true };
  return actionButton('withdraw', 'Withdraw my vote', withdraw, '', trial);
}

/** @param {Message} request @param {string} comment */
const closeRequest = (request, comment) =>
  decide(
    `Close the request for ${titleOf(request)}`,
    commandOf('withdraw', `${request.options} --event=${request.request}`),
    async () => ({
      intent: await closing(request),
      comment,
      notes: h.p('This is no rejection. The votes end, and the next request shows the unanswered questions.'),
    }),
  );

/** @param {Message} vote */
const isMine = (vote) => vote.by === `principal/${me()}`;

/** @type {Map<string, string>} Unsent comments by request, which survive when a page is built again. */
const unsent = new Map();

/**
 * Returns the comment box and the buttons for an open request, and the equivalent commands. A person who has approved
 * gets withdrawButton() in place of "Approve".
 * @param {Message} request An element of the `requests` of `tally pending --json`.
 * @param {VerifyPage} verifyPage Runs before an approval is built.
 */
export function voteButtons(request, verifyPage) {
  const { version, environment, request: hash } = request;
  const withdraw = withdrawButton(request);
  const counts = request.approvals?.some((/** @type {Message} */ vote) => isMine(vote) && !vote.lost);
  if (counts) unsent.delete(request.request);
  const comment = commentBox('comment', unsent.get(request.request));
  comment.addEventListener('input', () => unsent.set(request.request, comment.value));
  return h.div(
    { class: 'vote' },
    counts ? h.p('You have voted to approve.') : labelled('Comment (optional)', comment),
    h.div(
      { class: 'row' },
      !counts &&
        actionButton('approve', 'Approve', () => approve(request, comment.value, verifyPage), 'primary', {
          command: 'approve',
          options: { version, environment, request: hash },
        }),
      withdraw,
      actionButton('reject', 'Reject', () => reject(request, comment.value), 'danger', {
        command: 'reject',
        options: { version, request: hash, cause: 'safety' },
        stop: true,
      }),
      actionButton('close-request', 'Close the request', () => closeRequest(request, comment.value), '', {
        command: 'withdraw',
        options: { version, event: hash },
        stop: true,
      }),
    ),
    h.details(
      h.summary('Use the command line'),
      commandLine(commandOf(counts ? 'withdraw' : 'approve', request.options)),
      commandLine(commandOf('reject', `${request.options} --cause=CAUSE`)),
    ),
  );
}

// ---- findings ----

/**
 * @param {'quarantine' | 'revoke'} command
 * @param {string} subject
 */
function report(command, subject) {
  const revokes = command === 'revoke';
  const [cause, comment] = [causes(revokes ? 'EndCause' : 'QuarantineCause'), commentBox('reason')];
  const incident = incidentBox();
  const options = `${versionOption(subject)} --cause=CAUSE${revokes ? ' --with=SECOND.pub' : ''}`;
  const title = `${revokes ? 'Revoke' : 'Quarantine'} ${subjectName(subject)}`;
  return decide(title, commandOf(command, options), async (steps) => {
    await fillIn(
      steps,
      h.p(
        revokes
          ? 'A revocation is permanent, and takes effect only when a second person has signed. You first sign a quarantine if you may, which stops the version at once.'
          : 'A quarantine takes effect as soon as you sign, and lasts until it is released or overridden.',
      ),
      labelled('Cause', cause),
      labelled('Incident id (optional)', incident),
      labelled('Comment (optional)', comment),
    );
    const build = () => finding(command, subject, cause.value, incident.value);
    const decision = { intent: await build(), comment: comment.value };
    return revokes ? { ...decision, cosigned: 'always', again: build } : decision;
  });
}

/**
 * Returns the buttons that quarantine and revoke a version. A stopped version needs them too, because a further stop
 * can reach copies that the first one does not.
 * @param {string} subject Such as "model/scorer/version/2".
 */
export function statusButtons(subject) {
  /** @type {(command: 'quarantine' | 'revoke', text: string) => Element} */
  const action = (command, text) =>
    actionButton(command, text, () => report(command, subject), 'danger', {
      command,
      options: { version: subject, cause: 'safety' },
      stop: true,
    });
  return h.div({ class: 'row' }, action('quarantine', 'Quarantine'), action('revoke', 'Revoke'));
}
