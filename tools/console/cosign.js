// The co-signing page. It reads an event that needs several signatures from a .pending file, or from a link that holds
// the same bytes in its fragment, which a browser sends to no server.
import { askJson } from './api.js';
import { decode, equal, fromBase64, hex, refuse } from './bytes.js';
import { keyCode } from './enrol.js';
import { passkeysOf } from './identity.js';
import { commitmentOf } from './intents.js';
import { person, subjectLink } from './names.js';
import { FILE_SIZE_MAX, missingSigners, readPending, writePending } from './pending.js';
import { provenSigners, provenVersion } from './proven.js';
import { keyId } from './pubkey.js';
import { receiptOf, schemaNow, trustNow } from './receipts.js';
import { acceptTrust, trustOffer } from './signer.js';
import { commandLine, confirmAndSign, cosignAddress, finish } from './signing.js';
import { statement } from './statement.js';
import { runSteps, sentenceOf } from './steps.js';
import { button, callout, card, h, pageHeader } from './ui.js';

/** @typedef {import('./encoder.js').Message} Message */
/** @typedef {import('./pending.js').Pending} Pending */

const TITLE = 'Co-sign an event';

// The ledger denies a passkey's signature on these events, except as the consent to enrolling another key.
const ADMINISTRATION = /^(principal|key|role|policy|ledger)_|^delegation_granted$/;

function fileChooser() {
  const problem = h.div({ role: 'alert' });
  /** @param {File | undefined} file */
  async function open(file) {
    if (!file) return;
    if (file.size > 0 && file.size <= FILE_SIZE_MAX)
      location.hash = cosignAddress(new Uint8Array(await file.arrayBuffer()));
    else
      problem.replaceChildren(
        callout('danger', `${file.name} is not a .pending file`, h.p('It is empty or too large.')),
      );
  }
  const input = h.input({
    type: 'file',
    id: 'pending-file',
    accept: '.pending',
    onchange: () => open(input.files?.[0]),
  });
  const ondrop = (/** @type {DragEvent} */ event) => {
    event.preventDefault();
    open(event.dataTransfer?.files[0]);
  };
  return h.div(
    { class: 'drop', ondragover: (/** @type {Event} */ event) => event.preventDefault(), ondrop },
    h.p('Drop a .pending file here. Your browser shows what it contains before anything is signed or sent.'),
    h.p(h.label({ class: 'button' }, 'Choose a file ', input)),
    problem,
  );
}

/**
 * Returns the event's comment, or undefined if it has none or the console cannot show it.
 * @param {Message} event
 */
async function commentOf(event) {
  const commitment = event.commitments?.find((/** @type {Message} */ one) => one.kind === 'comment');
  const response = commitment?.hash && (await fetch(`v1/documents/${hex(commitment.hash)}`).catch(() => null));
  if (!response?.ok) return undefined;
  const content = new Uint8Array(await response.arrayBuffer());
  if (!equal(await commitmentOf(response.headers.get('Tally-Salt') ?? '', content), commitment.hash))
    refuse('MISMATCH', 'the console returned another comment than the one that the first signer wrote');
  return decode(content) ?? undefined;
}

/**
 * Returns a message that explains why the event should not be signed or sent, or null.
 * @param {Pending} pending
 */
async function obstacleOf({ event, hash }) {
  const found = await receiptOf({ event: hex(hash) }).catch(() => null);
  if (found) {
    const link = h.a({ href: `#/record/${found.index}` }, `record ${found.index}`);
    const title = found.allowed ? 'This event is already recorded' : 'The ledger has denied this event';
    return callout(found.allowed ? 'success' : 'danger', title, h.p('It is ', link, '.'));
  }
  const root = event[event.chosen].manifest_root;
  if (
    root &&
    /^model\/[^/]+\/version\/[^/]+$/.test(event.subject) &&
    !equal(root, (await provenVersion(event.subject)).root)
  )
    refuse('MISMATCH', `the event names another artifact than the one that is registered as ${event.subject}`);
  const reported = event.expected_head && (await askJson('subject', { subject: event.subject }));
  if (!reported || reported.head === hex(event.expected_head)) return null;
  const text = [
    subjectLink(event.subject),
    ' has changed since the event was prepared. Ask the first signer to start again.',
  ];
  return callout('warning', 'The ledger would deny this', h.p(text));
}

/**
 * Offers each missing signer the way to sign that fits the key.
 * @param {Pending} pending
 * @param {import('./statement.js').Owners} owners
 * @param {{comment?: string, notes: unknown}} details
 */
async function nextSteps(pending, owners, details) {
  const missing = missingSigners(pending);
  if (missing.length === 0) {
    const send = () => runSteps('Submit the event', (steps) => finish(steps, pending, owners));
    const control = h.button(
      { type: 'button', class: 'primary', 'data-action': 'submit', onclick: send },
      'Submit to the ledger',
    );
    return [h.p('The event has all of its signatures.'), control];
  }
  const barred = ADMINISTRATION.test(pending.event.chosen) && pending.event.chosen !== 'key_enrolled';
  return Promise.all(
    missing.map(async ({ key_id: id }) => {
      const principal = owners.get(hex(id))?.principal ?? '';
      const key = (await passkeysOf(principal)).find((one) => equal(one.keyId, id));
      if (!key)
        return [
          h.p(
            `The event names a key${principal && ` of ${person(principal)}`} that is not a current passkey for this console. With a key file, its owner runs:`,
          ),
          commandLine('tally sign --key=KEY FILE.pending'),
        ];
      if (barred)
        return h.p(
          `A passkey cannot sign changes to people, keys, roles, the policy or the ledger. The event must name a key file of ${person(principal)}.`,
        );
      const sign = () =>
        runSteps(TITLE, async (steps) => {
          const obstacle = await obstacleOf(pending); // the page may have been open for long
          if (obstacle) await steps.end('foreseen', obstacle);
          await confirmAndSign(steps, pending, owners, key, details);
          // The address then holds the new signature too, so that reloading the page does not lose it.
          history.replaceState(null, '', cosignAddress(writePending(schemaNow(), pending)));
          await finish(steps, pending, owners, key);
        });
      return h.p(
        h.button(
          { type: 'button', class: 'primary', 'data-action': 'cosign', onclick: sign },
          `Sign as ${person(principal)}\u2026`,
        ),
      );
    }),
  );
}

/** @param {string} text The file in base64url. */
async function eventView(text) {
  const padded = text
    .replaceAll('-', '+')
    .replaceAll('_', '/')
    .padEnd(Math.ceil(text.length / 4) * 4, '=');
  const file = fromBase64(padded);
  if (!file) throw new Error('the link is incomplete; check that you copied all of it');
  const pending = await readPending(schemaNow(), trustNow().ledger, file);
  const [owners, comment, obstacle] = await Promise.all([
    provenSigners(pending.event),
    commentOf(pending.event),
    obstacleOf(pending),
  ]);
  const unseen = (pending.event.commitments?.length ?? 0) > (comment === undefined ? 0 : 1);
  const notes = [
    unseen &&
      callout(
        'info',
        '',
        h.p('The event refers to a document that this page cannot show. Ask the first signer for it.'),
      ),
    pending.event.chosen === 'key_enrolled' &&
      callout(
        'warning',
        '',
        h.p('The new key has the code ', keyCode(hex(await keyId(pending.event.key_enrolled.public_key))), '.'),
        h.p('Whoever holds it can act as this principal. Sign only if that is the code of a key that you created.'),
      ),
  ];
  const about = h.p(
    { class: 'note' },
    'Before you sign, read the history of ',
    subjectLink(pending.event.subject),
    '.',
  );
  return [
    obstacle,
    !obstacle && card('Next step', await nextSteps(pending, owners, { comment, notes }), about),
    card('The event', statement(pending, owners, { comment, notes })),
  ];
}

/** @param {string} [text] The file in base64url. */
export async function cosignPage(text) {
  const subtitle = 'Some decisions, such as a revocation, take effect only when several people have signed them.';
  const header = pageHeader(TITLE, { subtitle });
  const page = (/** @type {unknown[]} */ ...content) => [header, h.div({ class: 'cosign' }, content)];
  if (!text) return page(fileChooser());
  if (!trustNow()) {
    const accept = () => acceptTrust().then(() => dispatchEvent(new Event('hashchange')));
    return page(await trustOffer(), h.p({ id: 'accept-trust' }, button('Continue', accept, 'primary')));
  }
  try {
    return page(await eventView(text));
  } catch (error) {
    const why = h.p(sentenceOf(/** @type {Error} */ (error).message));
    return page(h.div({ role: 'alert' }, callout('danger', 'This file or link cannot be signed', why)), fileChooser());
  }
}
