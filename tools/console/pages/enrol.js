// The page of an invitation, #/enrol/PRINCIPAL. It creates a passkey, tests it, and offers the public key file that an
// administrator enrols. It writes nothing to the ledger.
import { askJson } from '../api.js';
import { encode, hex, join, sha256, unhex } from '../verify/bytes.js';
import { save } from '../ui/dom.js';
import { passkeyHistory, remember, storageKey, usable } from '../sign/identity.js';
import { person } from '../ui/names.js';
import { assert, create, levelFault, unavailable } from '../sign/passkey.js';
import { keyId } from '../verify/pubkey.js';
import { trustNow } from '../receipts.js';
import { button, callout, card, h, pageHeader } from '../ui/ui.js';

/** @typedef {import('../sign/passkey.js').Credential} Credential */
/** @typedef {{id: Uint8Array, name: string, level: number}} Ledger */
/** @typedef {{principal: string, id: string, text: string}} PublicFile `id` is the key id in hex. */

// The newest file, so that closing the tab before sending it loses nothing. It has no secret.
const CREATED = storageKey('created');

/** @returns {PublicFile | null} */
export const newestFile = () => JSON.parse(localStorage.getItem(CREATED) ?? 'null');

/**
 * The start of a key id, in the groups that `tally key show` prints.
 * @param {string} id in hex
 */
export const keyCode = (id) => h.code({ class: 'key-code' }, id.slice(0, 24).replace(/(.{4})(?=.)/g, '$1 '));

/**
 * A public key file that only names a key, as `--with` needs it.
 * @param {string} principal
 * @param {Uint8Array} key
 */
export const publicText = (principal, key) => `tally-public v2\nname ${principal}\nkey ${hex(key)}\n`;

/**
 * Signs the trial assertion with one prompt, and returns the file (docs/spec/formats.md, "Key files").
 * @param {string} principal
 * @param {Ledger} ledger
 * @param {Credential} credential
 * @returns {Promise<PublicFile>}
 */
async function trial(principal, ledger, credential) {
  const { publicKey, credentialId } = credential;
  const id = await keyId(publicKey);
  const message = join(encode('tally/enrol/v1\n'), ledger.id, id, await sha256(credentialId), encode(principal));
  const assertion = await assert(credential, message);
  const fault = levelFault(assertion, ledger.level);
  if (fault !== null) throw new Error(fault);
  const lines = Object.entries({
    ledger: ledger.id,
    credential: credentialId,
    'authenticator-data': assertion.authenticator_data,
    'client-data': assertion.client_data,
    signature: assertion.signature,
  }).map(([name, value]) => `${name} ${hex(value)}\n`);
  return { principal, id: hex(id), text: publicText(principal, publicKey) + lines.join('') };
}

/**
 * What remains to do after a passkey was created.
 * @param {PublicFile} file
 * @param {boolean} hasPasskey whether the principal can already sign here
 */
export const nextSteps = ({ principal, id, text }, hasPasskey) => [
  h.ol(
    { class: 'enrol-steps' },
    h.li(
      h.p(h.b('Send this file to your administrator.'), ' It contains no secret, so email or chat is fine.'),
      h.p(button(`Save ${principal}.pub`, () => save(`${principal}.pub`, text), 'primary')),
    ),
    h.li(
      h.p(
        h.b('Read this code to your administrator'),
        ' by phone or in person. It shows that the file that arrived is yours.',
      ),
      h.p({ id: 'code' }, keyCode(id)),
    ),
    h.li(
      hasPasskey
        ? h.p(
            h.b('Consent with a passkey that you already have.'),
            ' Your administrator sends you a file that ends in .pending. Open it on the ',
            h.a({ href: '#/cosign' }, 'co-signing page'),
            ', check that it shows the same code, and sign.',
          )
        : h.p(
            h.b('Wait until your administrator has enrolled the passkey.'),
            ' It is then active under ',
            h.a({ href: '#/passkeys' }, 'My passkeys'),
            '. If you already have a key, your administrator will ask you to confirm the new one with it.',
          ),
    ),
  ),
  h.details(h.summary('Show the contents of the file'), h.pre({ id: 'public-file' }, text)),
];

/** The ledger's id is the leaf hash of its first record. `tally key enrol` checks it again. */
const ledgerId = async () => trustNow()?.ledger ?? unhex((await askJson('record', { index: 0 })).leaf_hash, 32);

/** @param {string} principal */
const isRegistered = (principal) =>
  askJson('subject', { subject: `principal/${principal}` }).then(
    () => true,
    (error) => (error.status === 404 ? false : Promise.reject(error)),
  );

/**
 * The button that creates a passkey. It is replaced with the next steps.
 * @param {string} principal
 * @param {Ledger} ledger
 * @param {Credential[]} existing
 */
function creator(principal, ledger, existing) {
  /** @type {Credential | null} */
  let credential = null; // kept, so that a cancelled second prompt does not leave an unused passkey behind
  const status = h.div({ id: 'enrol-status', role: 'status' });
  const start = h.button(
    { type: 'button', id: 'create', class: 'primary', 'data-principal': principal, onclick: go },
    'Create a passkey',
  );
  const place = card(
    existing.length > 0 ? 'Add a passkey on another device' : 'Create your passkey',
    h.p(
      'A passkey lets you approve and reject in this console with your PIN, fingerprint or face. Its secret stays on ',
      'your device or in your password manager, and no server of the ledger receives it.',
    ),
    h.p('Your device will ask twice: first to create the passkey, and then to test it.'),
    h.p(start),
    status,
    h.p({ class: 'note' }, 'The passkey will work only at ', h.code(location.origin), '.'),
  );

  async function go() {
    start.disabled = true;
    try {
      status.replaceChildren(h.p('Follow the prompts of your device.'));
      credential ??= await create(principal, ledger, existing);
      const file = await trial(principal, ledger, credential);
      localStorage.setItem(CREATED, JSON.stringify(file));
      // A second passkey is usually a spare, so the browser keeps using the first.
      remember(principal, existing.length > 0 ? undefined : await keyId(credential.publicKey));
      const heading = { title: 'Your passkey is created, but cannot sign yet' };
      const done = card(heading, nextSteps(file, existing.length > 0));
      place.replaceWith(done);
      done.tabIndex = -1;
      done.focus();
    } catch (error) {
      const title = credential ? 'The passkey was created, but its test failed.' : 'No passkey was created.';
      const again = credential && h.p(button('Start again with another device', restart, 'link'));
      status.replaceChildren(callout('danger', title, h.p(/** @type {Error} */ (error).message), again));
      start.textContent = credential ? 'Test the passkey again' : 'Create a passkey';
      start.disabled = false;
      start.focus();
    }
  }

  function restart() {
    credential = null;
    return go();
  }
  return place;
}

/** @param {string} principal */
export async function enrolPage(principal = '') {
  if (!/^[a-z0-9_][a-z0-9._-]{0,63}$/.test(principal))
    return [
      pageHeader('This invitation is incomplete'),
      h.p('Check that you copied the whole link, or ask your administrator for a new one.'),
    ];
  const [id, { ledger: name, feature_level: level }, history, registered] = await Promise.all([
    ledgerId(),
    askJson('ledger'),
    passkeyHistory(principal),
    isRegistered(principal),
  ]);
  const obstacle = unavailable();
  return [
    pageHeader('Set up a passkey', {
      subtitle: ['For ', h.b(person(principal)), ` in the ledger ${name}. If this is not you, do not continue.`],
    }),
    h.div(
      { class: 'enrol' },
      !registered &&
        callout(
          'info',
          `The ledger has no principal ${principal} yet.`,
          h.p('You can continue if this id is right. Your administrator registers it together with the passkey.'),
        ),
      obstacle === null
        ? creator(principal, { id, name, level }, history.filter(usable))
        : callout('danger', 'You cannot create a passkey here.', h.p(obstacle)),
    ),
  ];
}
