// The download of a version's evidence pack.
import { askJson } from '../api.js';
import { download } from '../ui/download.js';
import { button, h } from '../ui/ui.js';

/** What a reader must know about a downloaded pack. @param {import('../ui/download.js').Prepared} pack @param {string} name */
export const packNotes = (pack, name) => [
  h.p(
    'Drop the zip file on ',
    h.a({ href: '#/verifier' }, 'the verifier for browsers'),
    ', which verifies it and shows its report, or run ',
    h.code(`tally verify --trust=ledger.trust ${name}`),
    '.',
  ),
  h.p(
    pack.documents
      ? 'The pack includes documents, comments and names, so share it with care.'
      : 'The pack has no documents, because this console does not serve them.',
  ),
  pack.out_of_scope > 0 &&
    h.p(
      `${pack.out_of_scope} of its documents are outside your scope, so the report lists them as absent. `,
      'For a complete pack, ask for a link with a wider scope.',
    ),
  h.p({ class: 'quiet' }, 'To read it without verification, extract it and open evidence.html.'),
];

/** @param {string} subject */
function downloadPack(subject) {
  const name = `evidence-${subject.replace(/^model\/([^/]+)\/version\//, '$1-').replaceAll('/', '-')}.zip`;
  return download({
    title: 'Evidence pack',
    about: 'The pack is a zip file with a printable report on this version and a proof of every record in it.',
    start: () => askJson('pack/start', { subject }),
    name: () => name,
    notes: (pack) => packNotes(pack, name),
  });
}

/**
 * A button that prepares and downloads the evidence pack of a version, with its progress in a dialog.
 * @param {string} version As model/MODEL/version/VERSION or MODEL/VERSION.
 */
export const packButton = (version) => button('Download evidence pack', () => downloadPack(version));
