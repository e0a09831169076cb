// Renders Markdown as inert DOM nodes. Only the parser of markdown-it is used, so no HTML text is ever built or parsed.
// Raw HTML is shown as text, images are not loaded, and only http and https addresses become links.
import { MarkdownIt } from '../packaged/markdown-it.js';
import { inert } from './inert.js';
import { h } from './ui.js';

/** @typedef {any} Token A token of markdown-it. After nest(), `children` has all that it encloses. */

const DEPTH_MAX = 50; // markdown-it silently omits blocks below its own limit of 100
const BLOCK_TOKENS_MAX = 1 << 17; // a table's short rows are filled with cells, so a small text can need millions
const READ_MAX = 1 << 23; // characters; each link definition reads all that follow it
const ADDRESS_MAX = 4096; // characters; without a limit, unclosed links take quadratic time

/** A parser that keeps addresses as they were written, and throws if a document exceeds the limits. */
function newParser() {
  const parser = new MarkdownIt({ html: true, linkify: true });
  parser.linkify.set({ fuzzyLink: false, fuzzyEmail: false });
  parser.validateLink = () => true; // link() decides
  parser.normalizeLink = parser.normalizeLinkText = String;
  const { parseLinkDestination } = parser.helpers;
  parser.helpers.parseLinkDestination = (/** @type {string} */ text, /** @type {number} */ from, to = Infinity) =>
    parseLinkDestination(text, from, Math.min(to, from + ADDRESS_MAX));
  /** @type {new () => any} */
  const State = parser.block.State;
  parser.block.State = class extends State {
    #read = 0;

    /** @param {unknown[]} range */
    getLines(...range) {
      const lines = super.getLines(...range);
      if ((this.#read += lines.length) > READ_MAX) throw new RangeError('too complex');
      return lines;
    }

    /** @param {unknown[]} token */
    push(...token) {
      if (this.level > DEPTH_MAX || this.tokens.length > BLOCK_TOKENS_MAX) throw new RangeError('too complex');
      return super.push(...token);
    }
  };
  return parser;
}

const parser = newParser();

/** Turns a sequence with opening and closing tokens into a tree. @param {Token[]} tokens @returns {Token[]} */
function nest(tokens) {
  /** @type {Token[][]} */
  const open = [[]];
  for (const token of tokens) {
    if (token.nesting < 0) {
      open.pop();
      continue;
    }
    open[open.length - 1].push(token);
    token.children = nest(token.children ?? []);
    if (token.nesting > 0) open.push(token.children);
  }
  return open[0];
}

/** @param {Token} token @returns {string} */
const textOf = (token) => (token.children.length > 0 ? token.children.map(textOf).join('') : token.content);

/** The host is shown beside a link, so that its text cannot disguise where it leads. @param {Token} token */
function link(token) {
  const address = token.attrGet('href');
  const url = /^https?:\/\//i.test(address) && URL.canParse(address) ? new URL(address) : null;
  if (url === null || url.username)
    return token.info === 'auto' ? inside(token) : ['[', inside(token), `](${inert(address)})`];
  const text = textOf(token);
  return [
    h.a({ href: url.href, target: '_blank', rel: 'noopener noreferrer' }, inside(token)),
    !text.startsWith(`${url.origin}/`) && text !== url.origin && h.span({ class: 'quiet' }, ` (${url.host})`),
  ];
}

/** @param {Token} cell */
const align = (cell) => ({ class: cell.attrGet('style')?.replace('text-align:', 'align-') });

/** @param {string} text */
const code = (text) => h.pre({ tabindex: 0 }, h.code(text));

/** @param {Token} token */
const codeBlock = (token) => code(token.content.replace(/\n$/, ''));

/** @type {Record<string, (token: Token) => any>} */
const RENDERERS = {
  blockquote_open: (token) => h.blockquote(inside(token)),
  bullet_list_open: (token) => h.ul(inside(token)),
  code_block: codeBlock,
  code_inline: (token) => h.code(token.content),
  em_open: (token) => h.em(inside(token)),
  fence: codeBlock,
  hardbreak: () => h.br(),
  // The page's own headings have the levels 1 and 2.
  heading_open: (token) => ([h.h3, h.h4, h.h5][token.tag[1] - 1] ?? h.h6)(inside(token)),
  hr: () => h.hr(),
  html_block: codeBlock,
  image: (token) => h.span({ class: 'quiet' }, `[image, not loaded: ${inert(token.content || token.attrGet('src'))}]`),
  inline: (token) => inside(token),
  link_open: link,
  list_item_open: (token) => h.li(inside(token)),
  ordered_list_open: (token) => h.ol({ start: token.attrGet('start') ?? 1 }, inside(token)),
  paragraph_open: (token) => (token.hidden ? inside(token) : h.p(inside(token))),
  s_open: (token) => h.del(inside(token)),
  softbreak: () => '\n',
  strong_open: (token) => h.strong(inside(token)),
  table_open: (token) => h.div({ class: 'scrolls', tabindex: 0 }, h.table({ class: 'small' }, inside(token))),
  tbody_open: (token) => h.tbody(inside(token)),
  td_open: (token) => h.td(align(token), inside(token)),
  th_open: (token) => h.th({ scope: 'col', ...align(token) }, inside(token)),
  thead_open: (token) => h.thead(inside(token)),
  tr_open: (token) => h.tr(inside(token)),
};

/**
 * Other tokens are text. It is made inert again, because a character reference can name a control character.
 * @param {Token} token
 * @returns {any}
 */
const render = (token) => (token.type in RENDERERS ? RENDERERS[token.type](token) : inert(textOf(token)));

/** @param {Token} token @returns {any[]} */
const inside = (token) => token.children.map(render);

/** Splits a document into its YAML front matter, as in a Hugging Face model card, and its blocks. @param {string} text */
function parse(text) {
  const [head = '', metadata] = /^---\n([^]*?)\n---\n/.exec(text) ?? [];
  return { metadata, blocks: nest(parser.parse(text.slice(head.length), {})) };
}

/** @param {string} text @returns {HTMLElement} */
export function markdown(text) {
  try {
    const { metadata, blocks } = parse(inert(text));
    const details = metadata && h.details(h.summary('Metadata'), code(metadata));
    return h.div({ class: 'markdown' }, blocks.map(render), details);
  } catch {
    return h.div({ class: 'markdown' }, code(inert(text))); // too complex
  }
}

/**
 * The paragraph of a model card that states the model's purpose: the first one below a heading such as "Intended use",
 * or else the first one of all. Returns null if there is none.
 * @param {string} text
 */
export function purposeOf(text) {
  try {
    const { blocks } = parse(inert(text));
    const at = blocks.findIndex(
      (block) => block.type === 'heading_open' && /^(purpose|intended uses?|uses|direct use)\b/i.test(textOf(block)),
    );
    const paragraph = blocks.slice(at + 1).find((block) => block.type === 'paragraph_open');
    return paragraph ? inside(paragraph) : null;
  } catch {
    return null;
  }
}
