// The button with which the actor withdraws an event that waits for a signature, or a signer declines it. Nothing is
// signed: the server decides by the name of the reader's session or link.
import { me } from './identity.js';
import { commandLine } from './signing.js';
import { runSteps, sentenceOf } from './steps.js';
import { post } from './submit.js';
import { callout, capitalised, h } from '../ui/ui.js';

/**
 * @param {string} hash
 * @param {'withdraw' | 'decline'} verb
 */
const drop = (hash, verb) =>
  runSteps(`${capitalised(verb)} the request`, async (steps) => {
    const content = [
      h.p('The server then no longer offers the event for signing, and tells its other signers.'),
      h.p('Signatures stay valid, so a copy of its file or link can still be completed and recorded.'),
    ];
    await steps.ask('drop', content, [{ text: capitalised(verb), id: 'confirm-drop', kind: 'danger' }]);
    const cause = verb === 'withdraw' ? 'withdrawn' : 'declined';
    const { status, body } = await post(`signature-requests/${hash}`, { cause });
    steps.changed = true;
    if (status === 200)
      await steps.end('dropped', callout('success', `The request no longer waits, because ${body.reason}`));
    await steps.end('refused', [
      callout('danger', `The server has not confirmed that the request is ${cause}`, h.p(sentenceOf(body.detail))),
      status === 403 && [h.p('With a key file, run:'), commandLine(`tally sign ${hash} --${verb} --key=YOUR-KEY`)],
    ]);
  });

/**
 * Returns the reader's button for an event, or false if the event does not name the reader.
 * @param {string} hash
 * @param {string} actor
 * @param {string[]} signers
 */
export function dropButton(hash, actor, signers) {
  const reader = `principal/${me()}`;
  if (!signers.includes(reader)) return false;
  const verb = actor === reader ? 'withdraw' : 'decline';
  const attributes = { type: 'button', 'data-action': `${verb}-signature`, onclick: () => drop(hash, verb) };
  return h.button(attributes, `${capitalised(verb)}\u2026`);
}
