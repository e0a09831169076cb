// The two decisions about authority that a passkey can sign: approving a recipe, and suspending a person.
import { commandOf, decide, enumSelection, fillIn, labelled } from './actions.js';
import { incidentBox } from './incident-box.js';
import { hex } from '../verify/bytes.js';
import { causeWord } from './intents.js';
import { subjectName } from '../ui/names.js';
import { provenEvent } from './proven.js';
import { h } from '../ui/ui.js';

/** @typedef {import('./encoder.js').Message} Message */

/**
 * The terms without links, which would leave the dialog.
 * @param {unknown} terms
 */
export function termsNote(terms) {
  const note = h.div(terms);
  for (const link of note.querySelectorAll('a')) link.removeAttribute('href');
  return note;
}

/**
 * @param {string} subject A recipe.
 * @param {string} proposal The hash of its proposal.
 * @param {(terms: Message) => unknown} termsView Shows the verified terms in the dialog.
 */
export function approveRecipe(subject, proposal, termsView) {
  const name = subjectName(subject);
  return decide(`Approve the recipe ${name}`, commandOf('recipe approve', `--recipe=${name}`), async () => {
    const { event, eventHash } = await provenEvent(proposal, subject, 'recipe_proposed');
    const intent = {
      command: 'recipe-approve',
      options: { proposal: hex(eventHash) },
      fields: { subject, recipe_approved: { proposal: eventHash } },
      meaning: 'MEANING_APPROVE',
    };
    return { intent, comment: '', notes: termsNote(termsView(event.recipe_proposed)) };
  });
}

/** @param {string} subject A principal. */
export function suspend(subject) {
  const incident = incidentBox();
  const command = commandOf('principal suspend', `--principal=${subject.replace('principal/', '')} --cause=CAUSE`);
  return decide(`Suspend ${subjectName(subject)}`, command, async (steps) => {
    const cause = enumSelection('cause', 'SuspensionCause', causeWord);
    await fillIn(
      steps,
      h.p('A passkey can suspend a person, but cannot reinstate them.'),
      labelled('Cause', cause),
      labelled('Incident id (optional)', incident),
    );
    const payload = { cause: cause.value, incident: incident.value && `incident/${incident.value}` };
    const intent = {
      command: 'principal-suspend',
      options: { cause: causeWord(cause.value), incident: incident.value || undefined },
      fields: { subject, principal_suspended: payload },
      meaning: 'MEANING_AUTHOR',
    };
    const notes = h.p('The id of this principal is ', h.code(subject), '.');
    return { intent, comment: '', notes, cosigned: 'if needed' };
  });
}
