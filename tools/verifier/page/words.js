// Names, times and lists in English. None depends on the computer's language or time zone.

/** @type {(words: string[]) => string} */
export const listOf = (words) => new Intl.ListFormat('en-GB').format(words);
/** @type {(count: number, noun: string) => string} */
export const counted = (count, noun) => `${count} ${noun}${count === 1 ? '' : 's'}`;
/** @type {(text: string) => string} */
export const capital = (text) => text.charAt(0).toUpperCase() + text.slice(1);

/** @type {(time: string | number) => string} */
export function timeOf(time) {
  const date = new Date(time);
  return `${date.toLocaleDateString('en-GB', { dateStyle: 'long', timeZone: 'UTC' })}, ${date.toISOString().slice(11, 16)} UTC`;
}

/** @type {(subject: string) => string} */
export const personOf = (subject) => subject.replace(/^principal\//, '');

/** @type {(subject: string) => string} */
export function nameOf(subject) {
  const [kind, name, part, number] = subject.split('/');
  const noun = { base: 'base model', dataset: 'data set', principal: 'user' }[kind] ?? kind;
  if (!name) return subject === '' ? 'this artifact' : `the ${noun}`;
  return part && number ? `${part} ${number} of the ${noun} ${name}` : `the ${noun} ${name}`;
}

/**
 * Marks the control, invisible and bidirectional characters of a file's name, which could disguise it.
 * @type {(name: string) => string}
 */
export const visible = (name) =>
  name.replace(
    /[\p{C}\p{Zl}\p{Zp}\p{Default_Ignorable_Code_Point}]/gu,
    (character) => `[U+${character.codePointAt(0)?.toString(16).toUpperCase().padStart(4, '0')}]`,
  );
