// Finds an exported log among the paths of a folder or a zip file, and states how large it may be.

// The replay needs about 1.6 KiB for each record, and the module has 2 GiB.
export const LOG_LIMITS = { records: 1000000, size: 1 << 30, files: 100000 };

const TILE = String.raw`tile/(?:entries|\d+)/(?:x\d{3}/)*\d{3}(?:\.p/\d+)?`;
const DOCUMENT = String.raw`documents/(?:sha256|salted)/[0-9a-f]{2}/[0-9a-f]+(?:\.salt)?`;
const BELOW_ROOT = new RegExp(String.raw`^(?:checkpoint|chain/\d+\.tlog-proof|${TILE}|${DOCUMENT})$`);
const ROOT_AND_TILE = new RegExp(`^(.*/|)${TILE}$`);

/**
 * Returns the folders that have tiles. Each is empty or ends with a slash.
 * @type {(paths: string[]) => string[]}
 */
export const logRootsOf = (paths) => [...new Set(paths.flatMap((path) => ROOT_AND_TILE.exec(path)?.[1] ?? []))];

/**
 * The module sees only these files, so nothing else in the folder, such as a trust file, can affect a statement.
 * @type {(root: string, path: string) => boolean}
 */
export const isOfLog = (root, path) => path.startsWith(root) && BELOW_ROOT.test(path.slice(root.length));
