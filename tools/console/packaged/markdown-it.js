// The Markdown parser. tools/console.cmake bundles this module with Debian's node-markdown-it.
// @ts-expect-error Only the build finds the package.
export { default as MarkdownIt } from 'markdown-it';
