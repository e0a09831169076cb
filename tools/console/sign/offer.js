// Leaves out a control whose event the ledger would deny to the person who uses this browser, and says who can act.
//
// The answer is a dry run on one node. It only shapes the page: the dialog makes its own dry run, and the ledger
// decides. A control therefore stays unless the denial is certainly about the person. It stays if nobody is identified,
// if no answer arrives, and if the denial is about the subject's state, a form's values or a missing second signature.
// One state is an exception: only the ledger knows whether a recorded quarantine still prevents another one.
import { hex } from '../verify/bytes.js';
import { me } from './identity.js';
import { inert } from '../ui/inert.js';
import { ledgerKeys } from './proven.js';
import { passkeyOrigin } from '../verify/pubkey.js';
import { post } from './submit.js';
import { h } from '../ui/ui.js';

/** @typedef {import('./encoder.js').Message} Message */
/**
 * The command that a control would run. An option that its form asks for has any valid value.
 * @typedef {object} Trial
 * @property {string} command As POST /v1/drafts names it, such as "incident-close".
 * @property {Record<string, string | undefined>} options They include the subject.
 * @property {boolean} [stop] The event stops something, so only a denial with a known cause removes the control.
 */

/** The value of an option that names a file, in a Trial. It is the SHA-256 of "abc". */
export const ANY_FILE = 'ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad';

const PATIENCE_MS = 1500; // after which a control appears without an answer
const POLICY_RULES_FROM = 1024; // the lower ids are those of built-in rules

/** Who can act, by the built-in rule that denies a person. */
const OTHERS = new Map([
  ['role_missing', 'only for people with the required role'],
  ['role_expired', 'only for people whose role has not expired'],
  ['suspended', 'only for people who are not suspended'],
  ['unconfirmed', 'only for people whose keys do not depend on a compromised key'],
  ['not_yours', 'only for the requester, approvers and promoters'],
  ['vote_void', 'only for people whose vote the policy counts, which can exclude authors and requesters'],
  ['recipe_approver', "only for approvers who are not responsible for the recipe's service"],
  ['comment_forbidden', 'only for the requester and people with a role for this version'],
  ['passkey_forbidden', 'only with a key file'],
]);

/** @param {string[]} roles */
const anyOf = (roles) => new Intl.ListFormat('en-GB', { type: 'disjunction' }).format(new Set(roles));

/** @param {string[]} roles */
const forRoles = (roles) => `only for people who have the ${anyOf(roles)} role for this subject`;

/** The roles of a failed rule's clauses that are certainly its cause. @param {Message} rule @returns {string[]} */
const rolesOf = ({ clauses = [] }) =>
  clauses
    .filter((/** @type {Message} */ { kind, unmet }) => kind === 'actor_role' && (unmet || clauses.length === 1))
    .flatMap((/** @type {Message} */ { roles }) => roles);

/**
 * Returns who can act if a dry run denies the event because of its actor, and otherwise null.
 * @param {Message} expected
 * @param {boolean} stop
 * @returns {string | null}
 */
function whoElse({ failed_rules: rules = [] }, stop) {
  // The permits are alternatives, so the actor is the cause only if she lacks a role for each of them.
  const permits = rules.filter((/** @type {Message} */ { effect }) => effect === 'permit').map(rolesOf);
  const lacksEveryRole = permits.every((/** @type {string[]} */ roles) => roles.length > 0);
  /** @param {Message} rule */
  function others(rule) {
    const { id, name, effect, clauses } = rule;
    const roles = rolesOf(rule);
    if (name === 'policy_permits_not') return stop ? null : 'only for people whom the policy permits to do this';
    if (id < POLICY_RULES_FROM) return OTHERS.get(name);
    if (effect === 'permit') return lacksEveryRole ? forRoles(permits.flat()) : null;
    if (effect === 'forbid' && clauses.length === 0) return `the rule ${name} forbids it`;
    if (roles.length === 0) return null;
    if (effect === 'forbid') return `not for the role ${anyOf(roles)}`;
    return effect === 'require' ? forRoles(roles) : null;
  }
  /** @type {Message[]} The policy's rules have the highest ids, and name the roles. */
  const ordered = [...rules].sort((a, b) => b.id - a.id);
  return ordered.map(others).find(Boolean) ?? null;
}

/** @type {ReturnType<typeof ledgerKeys> | undefined} The controls of a page share one query. */
let keys;

/** Returns the denial of a dry run, if there is one. @param {string} actor @param {Trial} trial */
async function tryOut(actor, { command, options }) {
  keys ??= ledgerKeys().finally(() => (keys = undefined));
  const own = (await keys).filter((key) => key.principal === actor && !key.revoked);
  const key = own.filter((one) => passkeyOrigin(one.publicKey) === location.origin).at(-1) ?? own.at(-1);
  if (!key) return null;
  const signers = [{ public_key: hex(key.publicKey) }];
  const { status, body } = await post('drafts', { command, options, actor, signers, skip_effects: true });
  return status === 200 && body.expected?.verdict === 'deny' ? body.expected : null;
}

/**
 * Returns a place that shows the control, or else a note with the name of its action.
 * @param {Element} control
 * @param {string} name Such as "Quarantine".
 * @param {Trial} trial
 */
export function offer(control, name, trial) {
  if (!me()) return control;
  const place = h.span({ class: 'offer', 'aria-busy': 'true' }, control);
  const show = () => place.removeAttribute('aria-busy');
  setTimeout(show, PATIENCE_MS);
  tryOut(me(), trial)
    .catch(() => null)
    .then((denial) => {
      const others = denial && whoElse(denial, trial.stop ?? false);
      const isRepeated = denial?.failed_rules?.some((/** @type {Message} */ rule) => rule.name === 'bytes_quarantined');
      if (isRepeated && trial.command.endsWith('quarantine')) place.replaceChildren();
      else if (others)
        place.replaceChildren(h.span({ class: 'note withheld', 'data-withheld': trial.command }, h.b(name), `: ${inert(others)}.`));
      show();
    });
  return place;
}
