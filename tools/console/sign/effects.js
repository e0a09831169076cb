// Shows what an event would change for the artifacts that are serving (docs/reference/effects.md). Unknown or
// incomplete effects never look like an absence of effects. Nothing is a link, because it would leave the dialog.
import { inert } from '../ui/inert.js';
import { plainProse, subjectName } from '../ui/names.js';
import { stateBadge } from '../ui/state.js';
import { badge, callout, h } from '../ui/ui.js';
import { counted, moment, word } from '../ui/words.js';

/** @typedef {import('./encoder.js').Message} Message */

const OPEN_MAX = 5; // further effects are folded, so that the rest of the event stays near

const WAYS = new Map([
  ['live', 'live at'],
  ['rollout', 'rolling out to'],
  ['observed', 'observed at'],
]);

/** The kinds of remarks that report a change. Any other may mean that the event misses its purpose. */
const CHANGES = new Set(['claim_change', 'approval_change', 'request_change', 'unlisted_changes']);

/** @param {string} text */
const nodeText = (text) => h.bdi(inert(plainProse(text)));

/** @param {Message} item */
function title({ how, endpoint, replica, alias, environment, version, manifest_root: root }) {
  const place = how === 'alias' ? `target of the alias ${alias}` : `${WAYS.get(how) ?? how} ${subjectName(endpoint)}`;
  return h.p(
    h.b(inert(version ? subjectName(version) : `Artifact ${root.slice(0, 12)}`)),
    inert(`, ${place}${replica ? `, replica ${replica}` : ''}${environment ? ` (${environment})` : ''}`),
  );
}

/** @param {Message | null} answer */
const state = (answer) => (answer ? stateBadge(answer, { serving: true }) : badge('neutral', 'Not serving'));

/**
 * The warnings of one answer that the other lacks.
 * @param {Message | null} answer
 * @param {Message | null} other
 * @param {string} label
 */
const onlyIn = (answer, other, label) =>
  (answer?.warnings ?? [])
    .filter((/** @type {Message} */ { type, text }) =>
      (other?.warnings ?? []).every((/** @type {Message} */ one) => one.type !== type || one.text !== text),
    )
    .map((/** @type {Message} */ { type, text }) => h.p(`${label} (${inert(word(type))}): `, nodeText(text)));

/** @param {Message} item */
function effect(item) {
  const { before, after, from_ms: from } = item;
  const until = after?.valid_until_ms;
  return h.li(
    title(item),
    item.last_confirmed ? h.p('It was last confirmed at ', moment(item.last_confirmed), ' UTC.') : null,
    h.p(state(before), ' becomes ', state(after), from ? [' from ', moment(from), ' UTC'] : null),
    after && !after.may_run ? h.p('The answer would be: ', nodeText(after.why)) : null,
    after?.may_run && before?.may_run && until !== before.valid_until_ms
      ? h.p(until ? ['It may then run until ', moment(until), ' UTC.'] : 'Its approval then has no end.')
      : null,
    onlyIn(after, before, 'New warning'),
    after?.may_run ? onlyIn(before, after, 'Warning that ends') : null,
  );
}

/**
 * @param {Message} effects
 * @returns {[import('../ui/ui.js').Tone, string]}
 */
function headline({ complete, total: all, refused, items, unseen_total: unseen = 0 }) {
  const total = all - unseen;
  const stopped = items.filter((/** @type {Message} */ item) => item.effect === 'stops').length;
  const some = (/** @type {number} */ count, isAll = complete) =>
    `${isAll ? '' : 'at least '}${counted(count, 'serving artifact')}`;
  if (refused > 0) return ['danger', `After this event, ${some(refused)} must not run`];
  if (stopped > 0) return ['danger', `This event stops ${some(stopped, complete && total === items.length)}`];
  if (unseen > 0) return ['danger', 'This event stops something that may be running'];
  if (total > 0) return ['warning', `This event affects ${some(total)}`];
  return ['warning', 'The effects on serving artifacts are not fully known'];
}

/** @param {Message | undefined} effects */
function content(effects) {
  if (effects?.known !== true)
    return callout(
      'warning',
      'The effects on serving artifacts are unknown',
      h.p(
        'This event may stop something that is serving. The console has no report of its effects, for example ',
        'because the dry run failed or the console is read-only.',
      ),
    );
  const { complete, total, items, unseen = [], unseen_unknown: isUnseenUnknown = false } = effects;
  if (complete && total === 0 && !isUnseenUnknown)
    return h.p('The node reports that this changes nothing for any serving artifact, and stops no approved version.');
  const lines = [...items.map(effect), ...unseen.map((/** @type {Message} */ stop) => h.li(h.p(nodeText(stop.text))))];
  const folded = lines.slice(OPEN_MAX);
  return callout(
    ...headline(effects),
    lines.length > 0 && h.ul(lines.slice(0, OPEN_MAX)),
    folded.length > 0 && h.details(h.summary(`Show ${folded.length} more`), h.ul(folded)),
    total > lines.length && h.p(`The list omits ${counted(total - lines.length, 'further effect')}.`),
    !complete && h.p('The node has not examined everything that is serving, so the event may have further effects.'),
    isUnseenUnknown &&
      h.p(
        'This older node does not search for what may be running unseen, so the event may stop an approved version ',
        'or a gate that no record shows as serving.',
      ),
    h.p({ class: 'note' }, 'This is the unverified result of a dry run on one node.'),
  );
}

/** @param {import('../ui/ui.js').Tone} tone @param {string} heading @param {Message[]} remarks */
const remarksView = (tone, heading, remarks) =>
  remarks.length > 0 && callout(tone, heading, h.ul(remarks.map(({ text }) => h.li(nodeText(text)))));

/** @param {Message} expected The result of a dry run, or an empty object if there was none. */
export function effectsView({ effects, remarks: texts = [], remark_facts: facts = [] }) {
  /** @type {Message[]} */
  const remarks = texts.map((/** @type {string} */ text, /** @type {number} */ i) => ({ ...facts[i], text }));
  const [changes, misses] = [true, false].map((is) => remarks.filter(({ kind }) => CHANGES.has(kind) === is));
  const stops = changes.some((change) => change.stops);
  return h.div(
    { class: 'effects' },
    content(effects),
    remarksView('warning', 'This event may not do what you intend', misses),
    remarksView(stops ? 'warning' : 'info', 'Effects on versions', changes),
  );
}
