// The policy in force (tools/server/console/policy_page.h). The filter is kept in the address:
// #/policy/event=version.revoked
import { askJson, newestFirst, rowOf } from '../api.js';
import { later as promised } from '../ui/dom.js';
import { unverifiedNote } from '../ui/mirrored.js';
import { personLink } from '../ui/names.js';
import { rowMark } from '../ui/records.js';
import { callout, card, fields, h, pageHeader } from '../ui/ui.js';
import { hash, moment, policyText } from '../ui/words.js';
import { readOutlook, stopNotices } from './policy-outlook.js';
import { filteredRules } from './policy-rules.js';
import { policyTabs, policyVersionPage, versionAddress, versionsPage } from './policy-versions.js';

/** @typedef {any} Row A record as rowOf() returns it. */

/**
 * Finds the record of the version in force, and the newest of any later publications.
 * @param {number} version @returns {Promise<{published?: Row, later?: Row}>}
 */
async function readPublications(version) {
  let later;
  for await (const row of newestFirst({ type: 'policy.published', limit: 2 })) {
    if (!row.allowed) continue;
    if (row.payload.version === version) return { published: row, later };
    later ??= row;
  }
  if (version > 1) throw new Error(`the node has no record of version ${version} of the policy`);
  return { published: version === 1 && rowOf(await askJson('record', { index: 0 })), later };
}

/** @param {Row} row */
const publication = (row) => [moment(row.time), ' UTC by ', personLink(row.actor)];

/** @param {Row} row */
function laterNotice(row) {
  const due = row.time + Number(row.payload.delay_ms ?? 0);
  const status =
    due > Date.now()
      ? ['It is due to take effect at ', moment(due), ' UTC. ']
      : 'The ledger does not apply it, for example because it depends on a compromised key. ';
  return callout(
    'warning',
    `Version ${row.payload.version} is published, but not in force`,
    h.p('It was published at ', publication(row), '. ', status, rowMark(row)),
    h.p(h.a({ href: versionAddress(row.payload.version) }, 'Read it, and see what it changes')),
  );
}

/** @param {any} policy @param {Row} published */
const aboutCard = (policy, published) =>
  card(
    '',
    fields([
      ['Published', [publication(published), ' ', rowMark(published)]],
      ['Digest', hash(policy.digest)],
      ['Withdrawn data', policyText(`A grace period of ${policy.keep_withdrawn}`)],
    ]),
    h.p(
      "The ledger's built-in rules also apply. The policy does not govern the root keys, emergency actions or the ",
      'event types that the built-in rules exempt.',
    ),
    unverifiedNote('The server says which policy is in force, and puts its rules into words.'),
  );

/** @param {...string} parts The decoded segments of the address after "policy". */
export async function policyPage(...parts) {
  if (parts[0] === 'versions') return versionsPage(parts.slice(1));
  if (parts[0] === 'version') return policyVersionPage(parts[1], parts.slice(2));
  const policy = await askJson('policy');
  const { published, later } = await readPublications(policy.version);
  const subtitle = published
    ? `Version ${policy.version} of the policy ${policy.name} is in force.`
    : "No policy is in force, so people's roles and the built-in rules decide each event.";
  return [
    pageHeader('Policy', { subtitle }),
    policyTabs('#/policy'),
    later && laterNotice(later),
    h.div({ id: 'outlook' }, promised(readOutlook().then(stopNotices))),
    published && [aboutCard(policy, published), filteredRules(policy.rules, '#/policy', parts)],
  ];
}
