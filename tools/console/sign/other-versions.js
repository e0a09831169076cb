// Names the other versions of a model that keep their yes after the stop of one, because whoever stops a version often
// means to stop the model. The list arrives by itself, and never delays the stop. Nothing is a link, because it would
// leave the dialog.
import { askRoute } from '../api.js';
import { hex } from '../verify/bytes.js';
import { groupsOf } from '../ui/groups.js';
import { inert } from '../ui/inert.js';
import { subjectName } from '../ui/names.js';
import { callout, h } from '../ui/ui.js';
import { placeName } from '../ui/words.js';

/** @typedef {import('./encoder.js').Message} Message */

const STOPS = ['version_quarantined', 'version_revoked'];
const OPEN_MAX = 5; // further versions are folded
/** Any other kind of remark can mean that the node has not examined every version. */
const EXACT_REMARKS = new Set(['approval_change', 'claim_change', 'request_change']);

/** The model's item of the inventory, whose filter also matches longer names. @param {string} model */
async function readModel(model) {
  for (let cursor; ;) {
    const { items, next } = await askRoute('inventory', { name: model.replace('model/', ''), cursor });
    const item = items.find((/** @type {Message} */ one) => one.model === model);
    if (item) return item;
    if (!next) throw new Error('the inventory lacks this model');
    cursor = next;
  }
}

/** @param {Message[]} uses Those of one version in one environment. */
function line(uses) {
  const places = new Set(uses.filter((use) => use.serving).map((use) => placeName({ ...use, alias: use.alias.split('@')[1] })));
  const where = places.size > 0 ? `serving at ${[...places].join(', ')}` : 'not serving';
  return h.li(h.b(subjectName(uses[0].version)), ` in ${uses[0].environment}, ${where}`);
}

/** @param {string} model @param {Message} event @param {Message} expected */
async function remaining(model, event, { effects, remark_facts: remarks = [] }) {
  const { uses, uses_omitted: omitted } = await readModel(model);
  /** @type {Message[]} */
  const stopped = [
    ...remarks.filter((/** @type {Message} */ one) => one.kind === 'approval_change' && one.stops),
    ...(effects?.items ?? []).filter((/** @type {Message} */ one) => one.after && !one.after.may_run),
  ];
  const root = hex(event[event.chosen].manifest_root);
  /** @param {Message} use */
  const isStopped = ({ version, environment }) =>
    version === event.subject || stopped.some((one) => (one.version ?? one.subject) === version && one.environment === environment);
  /** @type {Message[]} */
  const kept = uses.filter((/** @type {Message} */ use) => use.may_run && !isStopped(use));
  const isCertain =
    effects?.known === true &&
    effects.complete &&
    effects.total === effects.items.length + (effects.unseen_total ?? 0) &&
    remarks.every((/** @type {Message} */ { kind }) => EXACT_REMARKS.has(kind)) &&
    kept.every((use) => use.manifest_root !== root);
  const name = subjectName(model);
  if (kept.length === 0 && omitted === 0) return h.p(`Afterwards, no other version of ${name} may run.`);
  const lines = groupsOf(kept, (use) => [use.version, use.environment]).map(line);
  return callout(
    'info',
    isCertain ? `These versions of ${name} may still run afterwards` : `These other versions of ${name} may run now`,
    h.ul(lines.slice(0, OPEN_MAX)),
    lines.length > OPEN_MAX && h.details(h.summary(`Show ${lines.length - OPEN_MAX} more`), h.ul(lines.slice(OPEN_MAX))),
    omitted > 0 && h.p('The model has more versions than this list can show.'),
    h.p(!isCertain && 'The dry run does not show that this event stops them. ', 'If they have the same fault, stop each of them too.'),
  );
}

/**
 * Returns null unless the event stops a version.
 * @param {Message} event @param {Message} expected The result of a dry run, or an empty object if there was none.
 */
export function otherVersions(event, expected) {
  if (!STOPS.includes(event.chosen)) return null;
  const model = event.subject.split('/').slice(0, 2).join('/');
  const place = h.div({ class: 'other-versions' }, h.p({ class: 'quiet' }, 'Looking for other versions that may run \u2026'));
  remaining(model, event, expected)
    .catch((error) => h.p(`It is not known which other versions of ${subjectName(model)} may run: ${inert(error.message)}.`))
    .then((content) => place.replaceChildren(content));
  return place;
}
