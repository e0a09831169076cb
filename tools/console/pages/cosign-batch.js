// The part of the co-signing page for a batch. A passkey signs only one event at a time, so the page shows every event
// and the command that signs them, and never offers a passkey.
import { askRoute } from '../api.js';
import { hex } from '../verify/bytes.js';
import { keyCode } from './enrol.js';
import { person } from '../ui/names.js';
import { missingSigners } from '../sign/pending.js';
import { provenSigners } from '../sign/proven.js';
import { keyId } from '../verify/pubkey.js';
import { receiptOf } from '../receipts.js';
import { commandLine, saveButton } from '../sign/signing.js';
import { actOf, everyField, signerList } from '../sign/statement.js';
import { callout, capitalised, card, h } from '../ui/ui.js';

/** @typedef {import('../sign/pending.js').Pending} Pending */

/**
 * Returns the command with which a key file signs these events. It needs the file unless they wait on the server.
 * @param {Pending[]} events
 * @param {Uint8Array} file
 */
export async function signCommand(events, file) {
  const hashes = events.map(({ hash }) => hex(hash));
  const { items } = await askRoute('signature-requests').catch(() => ({ items: [] }));
  /** @param {{event_hash: string}} one */
  const hashOf = (one) => one.event_hash;
  const waits = items.some((/** @type {any} */ item) => (item.events ?? [item]).map(hashOf).join() === hashes.join());
  // A root key is not enrolled, so the server does not accept it as a credential.
  if (waits && events[0].event.actor) return commandLine(`tally sign ${hashes[0]} --key=YOUR-KEY`);
  const name = `${hashes[0].slice(0, 12)}.pending`;
  return [commandLine(`tally sign ${name} --key=YOUR-KEY`), h.p(saveButton('save-for-command', `Save ${name}`, name, file))];
}

/** @param {Pending} pending */
async function eventItem({ event }) {
  const key = event.key_enrolled?.public_key;
  return h.li(
    h.p(h.b(`${capitalised(actOf(event))}.`)),
    key && h.p('The new key has the code ', keyCode(hex(await keyId(key))), '. Ask its owner to confirm the code.'),
    everyField(event, true),
  );
}

/**
 * @param {Pending[]} events They share their signatures.
 * @param {Uint8Array} file
 */
export async function batchView(events, file) {
  const [first] = events;
  const [owners, found, items] = await Promise.all([
    provenSigners(first.event),
    receiptOf({ event: hex(first.hash) }).catch(() => null),
    Promise.all(events.map(eventItem)),
  ]);
  const content = h.div(
    { class: 'statement' },
    h.p({ class: 'sentence' }, `${capitalised(person(first.event.actor))} proposes ${events.length} events. One signature covers all of them.`),
    h.ol({ id: 'batch' }, items),
    h.h3('Signatures'),
    signerList(first, owners),
  );
  if (found) {
    const link = h.a({ href: `#/record/${found.index}` }, `record ${found.index}`);
    const text = h.p('It is ', link, '. The ledger decides each event of a batch separately.');
    return [callout('info', 'The first event is already in the ledger', text), card('The events', content)];
  }
  const next =
    missingSigners(first).length === 0
      ? h.p('The events have all of their signatures. To record them, repeat the command that created the file.')
      : [
          h.p('A passkey cannot sign several events at once. The owner of each missing key runs:'),
          await signCommand(events, file),
        ];
  return [card('The events', content), card('Next step', next)];
}
