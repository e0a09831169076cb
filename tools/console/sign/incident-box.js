// The field in which a person types the id of an incident. The ledger's ids have no capitals, but those of ticket
// systems do, so the field converts them where the person can see it.
import { every } from '../api.js';
import { h } from '../ui/ui.js';

const ID = /^[a-z0-9._-]{1,64}$/;

/** @param {string} text It is not a valid id. */
function formProblem(text) {
  const proposal = text.replace(/[^a-z0-9._-]+/g, '-').replace(/^-|-$/g, '');
  return `An id has up to 64 letters, digits, ".", "_" and "-", such as ${ID.test(proposal) ? proposal : 'inc-2026-0042'}.`;
}

/** @param {boolean} isNew Whether the id is that of a new incident. Otherwise it is optional, and must exist. */
export function incidentBox(isNew = false) {
  const input = h.input({ id: 'incident', required: isNew, autocapitalize: 'none', spellcheck: 'false' });
  /** @type {Set<string> | undefined} */
  let known;
  function validate() {
    const id = input.value;
    if (id && !ID.test(id)) input.setCustomValidity(formProblem(id));
    else if (!id || !known || known.has(`incident/${id}`) !== isNew) input.setCustomValidity('');
    else if (isNew) input.setCustomValidity('An incident already has this id. Choose another one.');
    else input.setCustomValidity('No incident has this id. Correct it, or leave the field empty.');
  }
  input.addEventListener('input', () => {
    const caret = input.selectionStart;
    const id = input.value.replace(/[A-Z]/g, (letter) => letter.toLowerCase());
    if (id !== input.value) {
      input.value = id;
      input.setSelectionRange(caret, caret);
    }
    validate();
  });
  input.addEventListener('change', () => {
    input.value = input.value.trim().replace(/^incident\//, '');
    validate();
  });
  every({ type: 'incident.opened' }).then(
    (rows) => {
      known = new Set(rows.filter((row) => row.allowed).map((row) => row.subject));
      validate();
    },
    () => {}, // the draft of the event reports an unknown id too
  );
  return input;
}
