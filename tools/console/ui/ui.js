// The shared components of the console's pages; style.css has their styles. Content is anything that dom.js accepts
// as a child: text, an element, a list of these, or false for nothing. Text is never parsed as markup.
import { h as untypedH, svg as untypedSvg } from './dom.js';
import { whenClosed } from './modal.js';

/** @typedef {'danger' | 'warning' | 'success' | 'neutral' | 'info'} Tone */
/** @typedef {unknown} Content */

/**
 * The element makers of dom.js, with types for modules that are type-checked.
 * @type {{[Tag in keyof HTMLElementTagNameMap]: (...parts: unknown[]) => HTMLElementTagNameMap[Tag]}}
 */
export const h = /** @type {any} */ (untypedH);
/** @type {{[Tag in keyof SVGElementTagNameMap]: (...parts: unknown[]) => SVGElementTagNameMap[Tag]}} */
export const svg = /** @type {any} */ (untypedSvg);

/** @param {string} text */
export const capitalised = (text) => text.charAt(0).toUpperCase() + text.slice(1);

const CIRCLE = 'M8 1.75a6.25 6.25 0 1 0 0 12.5a6.25 6.25 0 1 0 0-12.5';
const ICONS = {
  danger: `${CIRCLE}M3.6 3.6l8.8 8.8`,
  warning: 'M8 2l6.5 11.5h-13zM8 6.5v3M8 11.5v.01',
  success: `${CIRCLE}M5.3 8.2l1.9 1.9l3.5-4`,
  neutral: `${CIRCLE}M5.5 8h5`,
  info: `${CIRCLE}M8 7.5v3.5M8 5v.01`,
  clock: `${CIRCLE}M8 4.5v3.7l2.3 1.4`,
};

/**
 * A decorative icon. Each tone has a different shape.
 * @param {keyof typeof ICONS} name
 */
export const icon = (name) =>
  svg.svg({ class: 'icon', viewBox: '0 0 16 16', 'aria-hidden': 'true' }, svg.path({ d: ICONS[name] }));

/**
 * A short status. For the state of a version, use stateBadge() of state.js instead.
 * @param {Tone} tone
 * @param {Content} text
 * @param {{icon?: keyof typeof ICONS, variant?: 'solid'}} [options] `solid` is only for `danger`.
 */
export const badge = (tone, text, options = {}) =>
  h.span({ class: `badge ${tone} ${options.variant ?? ''}`.trim() }, icon(options.icon ?? tone), h.span(text));

/** @param {string} tier A risk tier in lower case, such as "high". */
export const riskBadge = (tier) =>
  badge(tier === 'low' || tier === 'medium' ? 'neutral' : 'warning', `${capitalised(tier)} risk`);

/**
 * A message that stands out from the page. The caller sets role="alert" if it appears after the page has loaded.
 * @param {Tone} tone
 * @param {Content} title
 * @param {...Content} content
 */
export const callout = (tone, title, ...content) =>
  h.div(
    { class: `callout ${tone}` },
    icon(tone),
    h.div(title ? h.p({ class: 'callout-title' }, title) : null, content),
  );

/**
 * The top of a page, with its only h1.
 * @param {Content} title
 * @param {{breadcrumbs?: [text: string, href: string][], badges?: Content, subtitle?: Content, actions?: Content}} [parts]
 */
export const pageHeader = (title, { breadcrumbs = [], badges, subtitle, actions } = {}) =>
  h.div(
    { class: 'page-header' },
    h.div(
      breadcrumbs.length > 0 &&
        h.nav(
          { class: 'breadcrumbs', 'aria-label': 'Breadcrumbs' },
          breadcrumbs.map(([text, href], i) => [i > 0 && ' / ', h.a({ href }, text)]),
        ),
      h.div({ class: 'row' }, h.h1(title), badges),
      subtitle ? h.p(subtitle) : null,
    ),
    actions ? h.div({ class: 'row' }, actions) : null,
  );

/**
 * A section in a box. `heading` is its title, or an object with the title, a tone, an id, and content for the right
 * of the title. A card without a title has no header.
 * @param {string | {title?: Content, tone?: Tone, id?: string, aside?: Content}} heading
 * @param {...Content} content
 */
export function card(heading, ...content) {
  const { title, tone, id, aside } = typeof heading === 'string' ? { title: heading } : heading;
  return h.section(
    { class: tone ? `card ${tone}` : 'card', id },
    title ? h.header(h.h2(tone && icon(tone), h.span(title)), aside) : null,
    content,
  );
}

/**
 * Two columns. On a narrow screen the sidebar follows the main content.
 * @param {Content} main
 * @param {Content} sidebar
 */
export const withSidebar = (main, sidebar) => h.div({ class: 'with-sidebar' }, h.div(main), h.div(sidebar));

/**
 * A row of dataTable().
 * @param {string[]} headings @param {Content[]} cells @param {Tone | false} [tone] Highlights the row.
 */
export const dataRow = (headings, [first, ...rest], tone = false) =>
  h.tr(
    { class: tone },
    h.th({ scope: 'row' }, first),
    rest.map((cell, i) => h.td({ 'data-label': headings[i + 1] }, cell)),
  );

/**
 * A table whose rows become labelled blocks on a phone. The first cell of a row is its header.
 * @param {string[]} headings
 * @param {Content[][]} rows
 */
export const dataTable = (headings, rows) =>
  h.table(
    { class: 'stacked' },
    h.thead(h.tr(headings.map((text) => h.th({ scope: 'col' }, text)))),
    h.tbody(rows.map((cells) => dataRow(headings, cells))),
  );

/**
 * Labelled values. A pair without a value is omitted.
 * @param {[label: string, value: Content][]} pairs
 */
export const fields = (pairs) =>
  h.dl(
    { class: 'fields' },
    pairs.filter(([, value]) => value || value === 0).map(([label, value]) => [h.dt(label), h.dd(value)]),
  );

/**
 * Links to the views of one page.
 * @param {string} label The name of the group for screen readers.
 * @param {{text: Content, href: string, current?: boolean}[]} links
 */
export const tabs = (label, links) =>
  h.nav(
    { class: 'tabs', 'aria-label': label },
    links.map(({ text, href, current }) => h.a({ href, 'aria-current': current ? 'page' : null }, text)),
  );

/**
 * A button. A link looks the same with the class `button`.
 * @param {Content} text
 * @param {(event: MouseEvent) => unknown} onclick
 * @param {'' | 'primary' | 'danger' | 'primary danger' | 'link'} [kind]
 */
export const button = (text, onclick, kind = '') => h.button({ type: 'button', class: kind || null, onclick }, text);

/** A link to the page on which the reader can act. @param {string} href @param {Content} text */
export const linkButton = (href, text) => h.a({ class: 'button', href }, text);

let dialogs = 0;

/**
 * Opens a modal dialog and returns it. It is removed when it closes: by close(), by Escape, or by a change of page.
 * @param {Content} title
 * @param {Content} content
 * @param {Content} [buttons]
 */
export function dialog(title, content, buttons) {
  const id = `dialog-title-${++dialogs}`;
  const element = h.dialog(
    { 'aria-labelledby': id },
    h.h2({ id }, title),
    content,
    buttons ? h.footer({ class: 'row' }, buttons) : null,
  );
  const close = () => element.close();
  addEventListener('hashchange', close);
  whenClosed(element, () => {
    removeEventListener('hashchange', close);
    element.remove();
  });
  document.body.append(element);
  element.showModal();
  return element;
}
