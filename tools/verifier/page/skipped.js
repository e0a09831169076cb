// Lists the chosen files that a verdict does not cover, so that nobody takes them for verified ones.
import { isFolder } from './choice.js';
import { resultOf } from './examine.js';

/**
 * @typedef {import('./choice.js').Item} Item
 * @typedef {import('./command.js').Command} Command
 * @typedef {import('./examine.js').Findings} Findings
 */

/**
 * `ignored` has paths below the chosen folder. Those of folders end in a slash, and stand for all their files.
 * @type {(evidence: Item, ignored: string[]) => string[]}
 */
function skippedOfPack({ name, files }, ignored) {
  const paths = files.map(({ path }) => path);
  return ignored.flatMap((entry) => {
    const whole = `${name}/${entry}`;
    const below = entry.endsWith('/') ? paths.filter((path) => path.startsWith(whole)) : [];
    return below.length > 0 ? below : [whole];
  });
}

/** @type {(command: Command, model: Item, compared: Findings['model']) => Promise<string[]>} */
async function skippedOfModel(command, model, compared) {
  const paths = model.files.map(({ path }) => path);
  if (!compared) return paths;
  if (!compared.matches || !isFolder(model)) return []; // the verdict is about the whole model
  const isOlder = compared.cause === 'whole_folder';
  const { json, notes } = resultOf(await command(['files', isOlder ? 'whole' : 'model', `model/${model.name}`]));
  if (!json) throw new Error(notes.join('; '));
  const covered = new Set(json.files);
  return paths.filter((path) => !covered.has(path.slice(model.name.length + 1)));
}

/**
 * Returns their paths. If the evidence is not accepted, the verdict covers no file, and the list is empty.
 * @type {(command: Command, choice: import('./choice.js').Choice, findings: Findings) => Promise<string[]>}
 */
export async function skippedFiles(command, { evidence, list, model }, findings) {
  if (!evidence || ['rejected', 'unasked', 'unanswered'].includes(findings.kind)) return [];
  return [
    ...(findings.kind === 'pack' ? skippedOfPack(evidence, findings.evidence.json.ignored) : []),
    ...(list && findings.model?.matches !== false ? [list.name] : []), // it is read only to explain a mismatch
    ...(model ? await skippedOfModel(command, model, findings.model) : []),
  ];
}
