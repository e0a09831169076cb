// The last steps of every decision: confirming the decoded event, signing it, and submitting it or passing it on.
import { askJson } from '../api.js';
import { equal, fromBase64, hex, join, toBase64 } from '../verify/bytes.js';
import { concernsNow } from './concerns.js';
import { copyButton, save } from '../ui/dom.js';
import { person } from '../ui/names.js';
import { assert } from './passkey.js';
import { addSignature, messageOf, missingSigners, readPending, writePending } from './pending.js';
import { contradicted } from './proven.js';
import { schemaNow } from '../receipts.js';
import { rememberSigner } from './signer.js';
import { actOf, statement } from './statement.js';
import { sentenceOf } from './steps.js';
import { requestSignatures, submit } from './submit.js';
import { callout, capitalised, h } from '../ui/ui.js';
import { moment, policyText, said } from '../ui/words.js';

/** The button that signs any other event is red. */
const STOPS_NOTHING = new Set([
  'approval_commented',
  'approval_granted',
  'approval_requested',
  'dataset_released',
  'incident_closed',
  'incident_updated',
  'recipe_approved',
  'risk_assessed',
  'stage_transitioned',
  'version_released',
]);

/** @typedef {import('./encoder.js').Message} Message */
/** @typedef {import('./pending.js').Pending} Pending */
/** @typedef {import('./statement.js').Owners} Owners */
/** @typedef {import('./steps.js').Steps} Steps */

const ATTEMPTS = 2; // before the user is asked whether to send again

/** @param {Pending} pending */
const fileName = ({ event, hash }) =>
  `${event.subject.replaceAll('/', '-')}-${event.chosen.replaceAll('_', '-')}-${hex(hash).slice(0, 8)}`;

/** @type {(action: string, text: string, name: string, content: string | Uint8Array) => Element} */
export const saveButton = (action, text, name, content) =>
  h.button({ type: 'button', 'data-action': action, onclick: () => save(name, content) }, text);

/**
 * @param {string} name
 * @param {import('./pending.js').Comment} comment
 */
const saveComment = (name, { content, salt }) => [
  commandLine(`tally documents add ${name}.txt`),
  h.div(
    { class: 'row' },
    saveButton('save-comment', 'Save the comment', `${name}.txt`, content),
    saveButton('save-salt', 'Save its salt', `${name}.txt.salt`, `${hex(salt)}\n`),
  ),
];

/** @param {Pending} pending */
function savePending(pending) {
  const [name, { comment }] = [fileName(pending), pending];
  return [
    h.p(saveButton('save-pending', 'Save the .pending file', `${name}.pending`, writePending(schemaNow(), pending))),
    comment &&
      h.details(
        { open: true },
        h.summary('The .pending file does not contain the comment'),
        h.p('If you use that file, send these two with it. Once the event is recorded, this command stores them:'),
        saveComment(name, comment),
      ),
  ];
}

/** @param {Uint8Array} bytes */
const base64url = (bytes) => toBase64(bytes).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');

/**
 * @param {Uint8Array} file A .pending file.
 * @param {import('./pending.js').Comment} [comment]
 */
export const cosignAddress = (file, comment) =>
  `#/cosign/${base64url(file)}${comment ? `/${base64url(join(comment.salt, comment.content))}` : ''}`;

/** @param {string} text */
export const commandLine = (text) =>
  h.p({ class: 'command' }, h.code(text.split(' ').map((part, i) => [i > 0 && ' ', h.span(part)])), copyButton(text));

/** @param {Message[]} rules The `failed_rules` of a response. */
const ruleList = (rules) =>
  h.ul(rules.map(({ name, text }) => h.li(said(sentenceOf(text)), ' ', h.span({ class: 'note' }, `(${name})`))));

/** @param {Message} expected The result of a dry run. */
export const foreseenDenial = ({ failed_rules: rules = [], why }) =>
  callout(
    'warning',
    'The ledger would deny this',
    ruleList(rules),
    why ? h.p(said(sentenceOf(why))) : null,
    h.p('Nothing was signed or recorded.'),
  );

/**
 * Ends the decision if the request that it answers has expired.
 * @param {Steps} steps
 * @param {number | undefined} expires
 */
export async function requireUnexpired(steps, expires) {
  if (!expires || Date.now() < expires) return;
  steps.changed = true;
  const text = h.p(
    'It expired at ',
    moment(Number(expires)),
    ' UTC. Nothing was signed. Ask the requester for a new request.',
  );
  await steps.end('expired', callout('warning', 'This request has expired', text));
}

/**
 * Shows the event and its effects and, when the user agrees, adds a signature with one prompt. Returns false, without a
 * signature, if the user wants to sign as another person.
 * @param {Steps} steps
 * @param {Pending} pending
 * @param {Owners} owners
 * @param {import('./identity.js').Passkey} key One of the event's missing signers.
 * @param {{comment?: string, notes?: unknown, expected: Message, expires?: number, others?: boolean}} details
 *   `expected` is as for statement(). With `others`, the step offers to sign as another person.
 */
export async function confirmAndSign(steps, pending, owners, key, { expires, others, ...details }) {
  const required = missingSigners(pending).find((one) => equal(one.key_id, key.keyId));
  if (!required || owners.get(hex(key.keyId))?.principal !== key.principal)
    return contradicted(`the passkey that the console reports for ${key.principal}`);
  const concerns = await concernsNow(pending.event);
  const shown = statement(pending, owners, { ...details, concerns, signer: key.principal });
  const kind = STOPS_NOTHING.has(pending.event.chosen) && !details.expected.effects?.refused ? 'primary' : 'primary danger';
  /** @type {import('./steps.js').Choice[]} */
  const choices = [{ text: 'Sign with passkey', id: 'sign', kind }];
  if (others) choices.unshift({ text: 'Not you?', id: 'other-person', kind: '' });
  for (let problem = null; ;) {
    if ((await steps.ask(problem ? 'unsigned' : 'confirm', [problem, shown], choices)) !== 'sign') return false;
    await requireUnexpired(steps, expires);
    steps.wait('Confirm with your passkey.', shown);
    try {
      const assertion = await assert(key, messageOf(pending, required.meaning));
      await addSignature(pending, { public_key: key.publicKey, meaning: required.meaning, ...assertion });
      return true;
    } catch (error) {
      const text = h.p(sentenceOf(/** @type {Error} */ (error).message));
      problem = h.div({ role: 'alert' }, callout('warning', 'The event is not signed', text));
    }
  }
}

/**
 * Lists what the policy still requires of the open requests for the event's version.
 * @param {Message} event
 */
async function stillNeeded({ subject, chosen, approval_granted: vote }) {
  if (chosen !== 'approval_granted' && chosen !== 'approval_withdrawn') return null;
  /** @type {Message[]} */
  const requests = (await askJson('pending').catch(() => null))?.requests ?? [];
  const own = requests.filter((one) => one.version === subject && (!vote || one.environment === vote.environment));
  const phrase = (/** @type {string} */ text) => said(capitalised(policyText(text)));
  return own.map(({ environment, policy_asks: asks = [], policy_lacks: lacks = [] }) => {
    const unmet = asks.flatMap((/** @type {string} */ text, /** @type {number} */ i) =>
      lacks[i] ? h.li(phrase(text), ':', h.div(h.b(phrase(lacks[i])))) : [],
    );
    return unmet.length > 0
      ? [h.h3(`What the policy still needs for ${environment}`), h.ul(unmet)]
      : h.p(`The policy needs nothing more for ${environment}. The version may run there once it is promoted.`);
  });
}

/**
 * @param {Pending} pending
 * @param {import('./submit.js').Recorded} outcome
 */
async function recorded(pending, { state, index, receipt, unwitnessed, rules, unstored }) {
  const link = h.a({ href: `#/record/${index}` }, `record ${index}`);
  const act = actOf(pending.event);
  const isComment = pending.event.chosen === 'approval_commented';
  const noun = isComment ? 'comment' : 'decision';
  const where = h.p(!isComment && `You decided to ${act}. `, 'The details are in ', link, '.');
  return [
    state === 'allowed'
      ? callout('success', `The ledger has recorded the ${noun}`, where)
      : callout(
          'danger',
          `The ledger denied the ${noun}`,
          h.p(`The attempt to ${act} has no effect. The details are in `, link, '.'),
          ruleList(rules),
        ),
    state === 'allowed' &&
      unstored &&
      pending.comment &&
      callout(
        'warning',
        'The comment is not stored',
        h.p('Save both files before you close this dialog. When the document store works again, this command stores them:'),
        saveComment(fileName(pending), pending.comment),
      ),
    state === 'allowed' && (await stillNeeded(pending.event)),
    unwitnessed
      ? h.p(
          h.b('Not yet witnessed. '),
          "Your browser has verified the members' signatures. Once the outside witnesses have cosigned, save the receipt from the page of ",
          h.a({ href: `#/record/${index}` }, `record ${index}`),
          '.',
        )
      : h.p('Your browser has verified the receipt, which proves this outcome without the console.'),
    h.p(saveButton('save-receipt', 'Save the receipt', `${fileName(pending)}.tlog-proof`, receipt)),
  ];
}

/**
 * Sends the same bytes until the outcome is known or the user gives up.
 * @param {Steps} steps
 * @param {Pending} pending
 * @param {boolean} [goesOn] Return after an allowed event, instead of ending the decision.
 */
async function send(steps, pending, goesOn = false) {
  for (let attempt = 1; ; attempt++) {
    steps.wait('The ledger is recording the event.');
    const outcome = await submit(pending);
    if (goesOn && outcome.state === 'allowed') return steps.insist();
    if ('receipt' in outcome) {
      const content = await recorded(pending, outcome);
      steps.insist();
      return steps.end(outcome.state, content);
    }
    if (outcome.state === 'unknown' && attempt < ATTEMPTS) continue;
    // A refusal of a later attempt says nothing about the earlier ones.
    const refused = outcome.state === 'refused' && attempt === 1;
    const content = callout(
      refused ? 'danger' : 'warning',
      refused ? 'The console reports that the event was not accepted' : 'The outcome is unknown',
      h.p(sentenceOf(outcome.why)),
      h.p(
        !refused && 'The ledger may have recorded the event. ',
        'Sending it again needs no new signature, and never records it twice. You can also save it, and open the file ',
        'later on the co-signing page.',
      ),
      savePending(pending),
    );
    steps.insist();
    const choices = [{ text: 'Send again', id: 'send-again' }];
    await steps.ask(refused ? 'refused' : 'unknown', h.div({ role: 'alert' }, content), choices, 'Close');
  }
}

/**
 * Records an event that a further one follows. Any outcome but its proven success ends the decision.
 * @param {Steps} steps
 * @param {Pending} pending
 * @param {import('./identity.js').Passkey} key The passkey that has just signed.
 */
export async function sendAndGoOn(steps, pending, key) {
  steps.changed = true;
  rememberSigner(key);
  await send(steps, pending, true);
}

/**
 * @param {Pending} pending
 * @param {Owners} owners
 * @param {{status: number, body: Message}} response That of requestSignatures().
 */
function passOn(pending, owners, { status, body }) {
  const names = missingSigners(pending).map(({ key_id: id }) => owners.get(hex(id))?.principal);
  const link = new URL(cosignAddress(writePending(schemaNow(), pending), pending.comment), location.href).href;
  return [
    callout(
      'warning',
      pending.event.chosen === 'version_revoked' ? 'The revocation is not recorded yet' : 'Nothing is recorded yet',
      h.p(
        `The event still needs the signature of ${names.map((id) => (id ? person(id) : 'an unknown key')).join(' and ')}. `,
      ),
      status === 200
        ? h.p('It is on their overview now, at the latest until ', moment(body.expires), ' UTC. You can also send them the link or the file.')
        : h.p(
            h.b('Send them the link or the file before you leave this page. '),
            `The console could not put the event on their overview: ${body.detail}.`,
          ),
    ),
    h.div(
      { class: 'row pass-on' },
      h.input({ id: 'cosign-link', readonly: true, value: link, 'aria-label': 'Link for the next signer' }),
      copyButton(link),
    ),
    savePending(pending),
  ];
}

/**
 * Adds the signatures that the server had from others, who may have signed at the same time. It ignores an invalid file.
 * @param {Pending} pending
 * @param {string} [text] A .pending file in base64.
 */
async function takeSignatures(pending, text = '') {
  const file = fromBase64(text) ?? new Uint8Array();
  const other = await readPending(schemaNow(), pending.event.ledger_id, file).catch(() => null);
  if (other && equal(other.bytes, pending.bytes))
    for (const [id, signer] of other.signatures) pending.signatures.set(id, signer);
}

/**
 * Submits the event if it has all of its signatures, and otherwise offers it for the next signer.
 * @param {Steps} steps
 * @param {Pending} pending
 * @param {Owners} owners
 * @param {import('./identity.js').Passkey} [key] The passkey that has just signed.
 * @param {unknown} [meanwhile] What holds while the event waits.
 */
export async function finish(steps, pending, owners, key, meanwhile) {
  steps.changed = true;
  try {
    if (missingSigners(pending).length === 0) return await send(steps, pending);
    steps.wait('The console is passing the event on.');
    const response = await requestSignatures(pending);
    await takeSignatures(pending, response.body.pending);
    if (missingSigners(pending).length === 0) return await send(steps, pending);
    const content = [meanwhile, passOn(pending, owners, response)];
    steps.insist();
    return await steps.end('pass-on', content);
  } finally {
    if (key) rememberSigner(key);
  }
}
