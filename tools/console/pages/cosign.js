// The co-signing page. It reads an event that needs several signatures from a .pending file, or from a link that holds
// the same bytes in its fragment, which a browser sends to no server.
import { askRoute } from '../api.js';
import { provenQuarantine, quarantineNote } from '../sign/assessments.js';
import { termsNote } from '../sign/authority.js';
import { equal, fromBase64, hex, refuse, toBase64 } from '../verify/bytes.js';
import { rollbackNote } from '../sign/containment.js';
import { batchView, signCommand } from './cosign-batch.js';
import { loadDocument } from '../ui/documents.js';
import { keyCode } from './enrol.js';
import { passkeysOf } from '../sign/identity.js';
import { person, subjectLink } from '../ui/names.js';
import { commitmentOf, FILE_SIZE_MAX, missingSigners, readEvents, writePending } from '../sign/pending.js';
import { provenEvent, provenSigners, provenVersion } from '../sign/proven.js';
import { keyId } from '../verify/pubkey.js';
import { receiptOf, schemaNow, trustNow } from '../receipts.js';
import { termsView } from './recipe.js';
import { reportView } from '../sign/report.js';
import { acceptTrust, trustOffer } from '../sign/signer.js';
import { confirmAndSign, cosignAddress, finish, foreseenDenial } from '../sign/signing.js';
import { statement } from '../sign/statement.js';
import { runSteps, sentenceOf } from '../sign/steps.js';
import { post } from '../sign/submit.js';
import { button, callout, card, h, pageHeader } from '../ui/ui.js';

/** @typedef {import('../sign/encoder.js').Message} Message */
/** @typedef {import('../sign/pending.js').Pending} Pending */

const TITLE = 'Co-sign an event';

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
 * @param {Pending} pending
 */
async function commentOf({ event, comment }) {
  const commitment = event.commitments?.find((/** @type {Message} */ one) => one.kind === 'comment');
  if (comment) {
    if (!equal(await commitmentOf(comment), commitment?.hash ?? []))
      refuse('MISMATCH', 'the comment in the link is incomplete, or is not the one that the first signer wrote');
    return new TextDecoder().decode(comment.content);
  }
  if (!commitment?.hash) return undefined;
  const row = /** @type {any} */ ({ subject: event.subject });
  const { state, text } = await loadDocument({ row, role: 'comment', hash: hex(commitment.hash), salted: true });
  if (state === 'altered') refuse('MISMATCH', 'the console returned another comment than the first signer wrote');
  return text;
}

/**
 * Shows the verified content of an earlier event that this one names only by its hash.
 * @param {Message} event
 */
async function referenceNote(event) {
  const { subject, chosen, [event.chosen]: payload, recipe_approved: approval } = event;
  if (payload.quarantine) return quarantineNote(await provenQuarantine(hex(payload.quarantine), subject));
  if (chosen === 'deployment_rolled_back') return rollbackNote(subject, payload);
  const proposal = approval && (await provenEvent(hex(approval.proposal), subject, 'recipe_proposed'));
  return proposal && termsNote(termsView(proposal.event.recipe_proposed));
}

/**
 * Returns either a message that explains why the event should not be signed or sent, or the result of its dry run.
 * @param {Pending} pending
 * @returns {Promise<{obstacle?: Element, expected?: Message}>}
 */
async function prospectOf({ bytes, event, hash }) {
  const found = await receiptOf({ event: hex(hash) }).catch(() => null);
  if (found) {
    const link = h.a({ href: `#/record/${found.index}` }, `record ${found.index}`);
    const title = found.allowed ? 'This event is already recorded' : 'The ledger has denied this event';
    const since = ['A later event may have undone it, so see the present state of ', subjectLink(event.subject), '.'];
    const text = h.p('It is ', link, '. ', found.allowed && since);
    return { obstacle: callout(found.allowed ? 'info' : 'danger', title, text) };
  }
  const root = event[event.chosen].manifest_root;
  if (
    root &&
    /^model\/[^/]+\/version\/[^/]+$/.test(event.subject) &&
    !equal(root, (await provenVersion(event.subject)).root)
  )
    refuse('MISMATCH', `the event names another artifact than the one that is registered as ${event.subject}`);
  // A read-only console has no dry runs, but a person can still sign there and save the file.
  const { status, body } = await post('dry-runs', { event: toBase64(bytes) });
  if (status === 200) return body.verdict === 'allow' ? { expected: body } : { obstacle: foreseenDenial(body) };
  if (status !== 400 && status !== 409) return {};
  return { obstacle: callout('warning', 'The ledger would not accept this event', h.p(sentenceOf(body.detail))) };
}

/** A link or a file outlives the request on the server. @param {Pending} pending */
async function dropNote({ hash }) {
  const { dropped = [] } = await askRoute('signature-requests').catch(() => ({}));
  const notice = dropped.find((/** @type {Message} */ one) => one.event_hash === hex(hash) && one.by);
  if (!notice) return false;
  const advice = h.p('Ask its first signer before you sign.');
  return callout('warning', `The server has dropped this request, because ${notice.reason}`, advice);
}

/**
 * Offers each missing signer the way to sign that fits the key.
 * @param {Pending} pending
 * @param {import('../sign/statement.js').Owners} owners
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
  return Promise.all(
    missing.map(async ({ key_id: id }) => {
      const principal = owners.get(hex(id))?.principal ?? '';
      const key = (await passkeysOf(principal)).find((one) => equal(one.keyId, id));
      if (!key)
        return [
          h.p(
            `The event names a key${principal && ` of ${person(principal)}`} that is not a current passkey for this console. With a key file, its owner runs:`,
          ),
          await signCommand([pending], writePending(schemaNow(), pending)),
        ];
      const sign = () =>
        runSteps(TITLE, async (steps) => {
          const { obstacle, expected = {} } = await prospectOf(pending); // the page may have been open for long
          if (obstacle) await steps.end('foreseen', obstacle);
          await confirmAndSign(steps, pending, owners, key, { ...details, expected });
          // The address then holds the new signature too, so that reloading the page does not lose it.
          history.replaceState(null, '', cosignAddress(writePending(schemaNow(), pending), pending.comment));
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

/** @param {string} text A part of the link, in base64url. */
function bytesOf(text) {
  const padded = text
    .replaceAll('-', '+')
    .replaceAll('_', '/')
    .padEnd(Math.ceil(text.length / 4) * 4, '=');
  const bytes = fromBase64(padded);
  if (!bytes) throw new Error('the link is incomplete; check that you copied all of it');
  return bytes;
}

/**
 * @param {string} text The file in base64url.
 * @param {string} [attached] The comment's salt and content in base64url.
 */
async function eventView(text, attached) {
  const file = bytesOf(text);
  const events = await readEvents(schemaNow(), trustNow().ledger, file);
  if (events.length > 1) return batchView(events, file);
  const [pending] = events;
  if (attached) {
    const bytes = bytesOf(attached);
    pending.comment = { salt: bytes.subarray(0, 32), content: bytes.subarray(32) };
  }
  const [owners, comment, reference, dropped, { obstacle, expected = {} }] = await Promise.all([
    provenSigners(pending.event),
    commentOf(pending),
    referenceNote(pending.event),
    dropNote(pending),
    prospectOf(pending),
  ]);
  const unseen = (pending.event.commitments?.length ?? 0) > (comment === undefined ? 0 : 1);
  const notes = [
    dropped,
    reference,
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
    card('The event', statement(pending, owners, { comment, notes, expected: obstacle ? undefined : expected })),
    pending.event[pending.event.chosen].report_digest && card({ title: 'The report', id: 'signed-report' }, reportView(pending)),
    !obstacle && card('Next step', await nextSteps(pending, owners, { comment, notes }), about),
  ];
}

/**
 * @param {string} [text] The file in base64url.
 * @param {string} [attached] See eventView().
 */
export async function cosignPage(text, attached) {
  const subtitle = 'Some decisions, such as a revocation, take effect only when several people have signed them.';
  const header = pageHeader(TITLE, { subtitle });
  const page = (/** @type {unknown[]} */ ...content) => [header, h.div({ class: 'cosign' }, content)];
  if (!text) return page(fileChooser());
  if (!trustNow()) {
    const accept = () => acceptTrust().then(() => dispatchEvent(new Event('hashchange')));
    return page(await trustOffer(), h.p({ id: 'accept-trust' }, button('Continue', accept, 'primary')));
  }
  try {
    return page(await eventView(text, attached));
  } catch (error) {
    const why = h.p(sentenceOf(/** @type {Error} */ (error).message));
    return page(h.div({ role: 'alert' }, callout('danger', 'This file or link cannot be signed', why)), fileChooser());
  }
}
