// Shows the page of a verified pack, from the very bytes that were verified, or a statement.
// No script of it can run.

/** @type {(name: string, bytes: Uint8Array<ArrayBuffer>) => void} */
export function download(name, bytes) {
  const href = URL.createObjectURL(new Blob([bytes], { type: 'application/octet-stream' }));
  Object.assign(document.createElement('a'), { href, download: name }).click();
  URL.revokeObjectURL(href);
}

/**
 * A link of the page leads to one of its parts or to a file of the pack. Neither works by itself in a frame.
 * @type {(page: Document, link: string, files: Map<string, Uint8Array<ArrayBuffer>>) => void}
 */
function follow(page, link, files) {
  const file = files.get(link);
  const target = link.startsWith('#') ? page.getElementById(link.slice(1)) : null;
  if (file) download(link.slice(link.lastIndexOf('/') + 1), file);
  for (let part = target?.closest('details'); part; part = part.parentElement?.closest('details')) part.open = true;
  target?.scrollIntoView();
}

/**
 * WebKit calls no listener in a frame without scripts, not even one that this page has added.
 * @type {(page: Document) => boolean}
 */
function callsListeners(page) {
  page.addEventListener('probe', (event) => event.preventDefault(), { once: true });
  return !page.dispatchEvent(new Event('probe', { cancelable: true }));
}

/** @type {(page: Document, clicked: (link: string) => void) => void} */
function watchClicks(page, clicked) {
  page.addEventListener('click', (event) => {
    const link = /** @type {Element} */ (event.target).closest('a')?.getAttribute('href');
    if (!link) return;
    event.preventDefault();
    clicked(link);
  });
}

/**
 * The same without a listener in the frame: each link sets the fragment of this page's address to its own number.
 * @type {(page: Document, clicked: (link: string) => void) => void}
 */
function watchAddress(page, clicked) {
  const [address] = location.href.split('#');
  const links = new Map();
  for (const anchor of page.querySelectorAll('a[href]')) {
    const fragment = `#link-${links.size}`;
    links.set(fragment, anchor.getAttribute('href'));
    anchor.setAttribute('href', address + fragment);
    anchor.setAttribute('target', '_top');
    anchor.removeAttribute('download');
  }
  window.onhashchange = () => {
    const link = links.get(location.hash);
    if (!link) return;
    history.replaceState(null, '', address);
    clicked(link);
  };
}

/**
 * Shows the file `name` in the section's frame. A frame can be printed only if it may open dialogs.
 * @param {HTMLElement} section
 * @param {Map<string, Uint8Array<ArrayBuffer>>} files
 * @param {{name: string, title: string, prints?: boolean}} how
 */
export function showDocument(section, files, { name, title, prints }) {
  const frame = document.createElement('iframe');
  frame.title = title;
  frame.setAttribute('sandbox', 'allow-same-origin allow-top-navigation-by-user-activation');
  if (prints) frame.sandbox.add('allow-modals');
  frame.srcdoc = new TextDecoder().decode(files.get(name));
  frame.addEventListener('load', () => {
    const page = /** @type {Document} */ (frame.contentDocument);
    const watch = callsListeners(page) ? watchClicks : watchAddress;
    watch(page, (link) => follow(page, link, files));
  });
  section.querySelector('iframe')?.replaceWith(frame);
  section.hidden = false;
}
