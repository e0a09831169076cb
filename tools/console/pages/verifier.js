// The page that offers tally-verify.html. It shows no hash, because this server is the subject of the audit.
import { askJson } from '../api.js';
import { callout, card, h, pageHeader } from '../ui/ui.js';

const NAME = 'tally-verify.html';

const offer = () => [
  callout(
    'warning',
    'This server’s copy is a convenience',
    h.p('A server that falsifies evidence could also alter the verifier. Check the file before you rely on it.'),
  ),
  h.p(h.a({ class: 'button primary', href: 'api/verifier/file', download: NAME }, `Download ${NAME}`)),
];

const noCopy = () =>
  callout(
    'info',
    'This server has no copy',
    h.p(
      'Its copy would only be a convenience. Take ',
      h.code(NAME),
      ' from Tally’s Debian package, or build it from Tally’s source with ',
      h.code('cluster/verifier'),
      '.',
    ),
  );

export async function verifierPage() {
  const { available } = await askJson('verifier');
  return [
    pageHeader('Verify evidence', {
      subtitle: 'The verifier is one file that checks an exported log, a pack or a proof without a network.',
    }),
    card('1. Get the verifier', available ? offer() : noCopy()),
    card(
      '2. Check its SHA-256 hash',
      h.p(
        h.strong('The expected hash must come from your own build or from a signed release.'),
        ' Never take it from the audited server, which includes this console, or from an evidence pack.',
      ),
      h.ul(
        h.li('On Windows, run ', h.code(`Get-FileHash ${NAME}`), '.'),
        h.li('On macOS or Linux, run ', h.code(`shasum -a 256 ${NAME}`), '.'),
      ),
    ),
    card(
      '3. Open it from your disk',
      h.p(
        'Drop the ledger’s trust file and the evidence on the page. ',
        'Confirm the trust file’s fingerprint with the ledger’s operator, for example by telephone.',
      ),
    ),
  ];
}
