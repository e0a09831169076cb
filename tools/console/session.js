// The sign-in with an identity provider (tools/server/sign_in): who is signed in, and the end of a session.
import { button, callout, h, pageHeader } from './ui/ui.js';

/** @typedef {{issuer: string, sub: string, bound: boolean}} Account */
/**
 * @typedef {{sign_in?: boolean, admitted?: boolean, automatic?: boolean, name?: string, refusal?: string,
 *   account?: Account}} Session
 */

const PAGE_MAX = 500; // the server drops a longer page
const KEPT = 'kept-page'; // stands for the page that this tab has stored under that name

/** @param {string} id */
const at = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

// A server that does not answer has not ended the session.
const readSession = () =>
  fetch('session')
    .then((response) => response.json())
    .catch(() => ({}));

// Browsers send nothing after #, so the page is a parameter.
function signInAddress() {
  const page = encodeURIComponent(location.hash.slice(1));
  if (page.length <= PAGE_MAX) return `sign-in?page=${page}`;
  sessionStorage.setItem(KEPT, location.hash);
  return `sign-in?page=${KEPT}`;
}

async function signOut() {
  const response = await fetch('sign-out', { method: 'POST' }).catch(() => null);
  if (response?.ok) location.assign('sign-out');
  else at('session-ended').replaceChildren(callout('danger', 'You are still signed in', h.p('Try again.')));
}

/**
 * A sign-in in another tab keeps what the reader has typed into this one. It cannot help a person who is signed in.
 * @param {Session} session
 */
const refusalNotice = ({ name, refusal = 'your session has ended' }) =>
  callout(
    'warning',
    `${refusal[0].toUpperCase()}${refusal.slice(1)}.`,
    name
      ? null
      : h.p(
          button('Sign in', () => location.assign(signInAddress())),
          ' or ',
          h.a({ href: 'sign-in', target: '_blank' }, 'use a new tab'),
          ' to keep this page open.',
        ),
  );

/**
 * An administrator needs the issuer and the sub to bind the account to a principal.
 * @param {Session} session
 */
function toggleAccount({ account, name, admitted }) {
  const area = at('session-ended');
  if (!account || !admitted) return;
  if (area.hasChildNodes()) return area.replaceChildren();
  const title = account.bound ? `Your account is bound to the principal ${name}.` : 'Your account is bound to no principal.';
  area.replaceChildren(callout('info', title, h.p('Issuer: ', h.code(account.issuer)), h.p('Sub: ', h.code(account.sub))));
}

let displayed = '';

/** @param {Session} session */
function showSession(session) {
  if (!session.sign_in || JSON.stringify(session) === displayed) return;
  displayed = JSON.stringify(session);
  const account = session.account && session.admitted ? [' ', button('Account', () => toggleAccount(session))] : [];
  at('session').replaceChildren(
    ...(session.name ? [`Signed in as ${session.name} `, button('Sign out', signOut), ...account] : []),
  );
  at('session-ended').replaceChildren(...(session.admitted ? [] : [refusalNotice(session)]));
}

/** Resolves once the server admits this browser, or at once if the server has no sign-in. */
export async function startSession() {
  const first = await readSession();
  if (!first.sign_in) return;
  if (location.hash === `#${KEPT}`) history.replaceState(null, '', sessionStorage.getItem(KEPT) ?? '#/');
  await new Promise((admit) => {
    if (first.automatic) return location.replace(signInAddress());
    /** @param {Session} session */
    const update = (session) => {
      showSession(session);
      if (session.admitted) admit(null);
    };
    const check = async () => document.hidden || update(await readSession());
    if (!first.admitted) at('main').replaceChildren(pageHeader('No access'));
    update(first);
    for (const event of ['hashchange', 'visibilitychange', 'refused']) addEventListener(event, check);
    setInterval(check, 15000);
  });
}
