// The part of WASI (preview 1) that the module calls: its arguments, the clock, two output streams and a file system.
// The module can read the given files, and can write only to a temporary folder, which is in memory.

/**
 * A file that is read on demand. `read` gives at least one byte before the end, and at most `size`; or it throws.
 * @typedef {{size: number, read: (at: number, size: number) => Uint8Array}} Source
 * @typedef {Map<string, Entry>} Folder
 * @typedef {Source | Folder} Entry
 */

const ERRNO = { BADF: 8, EXIST: 20, INVAL: 28, IO: 29, ISDIR: 31, NOENT: 44, NOSYS: 52, NOTDIR: 54, ROFS: 69 };
const OPEN = { CREATE: 1, DIRECTORY: 2, EXCLUSIVE: 4 };
const TYPE = { DIRECTORY: 3, FILE: 4 };
const ROOT_FD = 3;
const DIRENT_SIZE = 24;

class SystemError extends Error {
  /** @param {number} errno */
  constructor(errno) {
    super(`error ${errno} of WASI`);
    this.errno = errno;
  }
}

class Exit extends Error {
  /** @param {number} status */
  constructor(status) {
    super(`exit status ${status}`);
    this.status = status;
  }
}

/** A Source in memory, which can be written. */
export class MemoryFile {
  /** @param {Uint8Array} [bytes] */
  constructor(bytes = new Uint8Array()) {
    this.buffer = bytes;
    this.size = bytes.length;
  }

  /** @type {Source['read']} */
  read(at, size) {
    return this.buffer.subarray(at, Math.min(at + size, this.size));
  }

  /** @type {(at: number, bytes: Uint8Array) => void} */
  write(at, bytes) {
    const end = at + bytes.length;
    if (end > this.buffer.length) {
      const larger = new Uint8Array(Math.max(end, 2 * this.buffer.length));
      larger.set(this.buffer);
      this.buffer = larger;
    }
    this.buffer.set(bytes, at);
    this.size = Math.max(this.size, end);
  }

  text() {
    return new TextDecoder().decode(this.read(0, this.size));
  }
}

/**
 * Builds a tree from files and their paths.
 * @param {Iterable<[string, Source]>} files
 * @returns {Folder}
 */
export function folderOf(files) {
  /** @type {Folder} */
  const root = new Map();
  for (const [path, file] of files) {
    const names = path.split('/').filter(Boolean);
    let folder = root;
    for (const name of names.slice(0, -1)) {
      if (!folder.has(name)) folder.set(name, new Map());
      folder = /** @type {Folder} */ (folder.get(name));
    }
    folder.set(names[names.length - 1], file);
  }
  return root;
}

/** One run of the module. Its methods with the names of WASI's functions throw SystemError instead of returning it. */
export class System {
  /**
   * @param {string[]} words The command line.
   * @param {Folder} files The root folder. It is not changed.
   */
  constructor(words, files) {
    this.words = words.map((word) => new TextEncoder().encode(`${word}\0`));
    /** @type {Folder} Nothing is deleted from it, so the files of an archive can be read after the run. */
    this.scratch = new Map();
    this.writable = new Set([this.scratch]);
    this.out = new MemoryFile();
    this.err = new MemoryFile();
    const root = new Map([...files, ['.scratch', this.scratch]]);
    /** @type {({entry: Entry, at: number, writes: boolean, names?: string[]} | null)[]} */
    this.open = [new MemoryFile(), this.out, this.err, root].map((entry) => ({ entry, at: 0, writes: true }));
    this.variables = [new TextEncoder().encode('TMPDIR=/.scratch\0')];
    /** @type {Map<Entry, bigint>} */
    this.inodes = new Map();
    this.memory = new WebAssembly.Memory({ initial: 0 });
  }

  /**
   * Runs the module, and returns its exit status. Throws if the module traps.
   * @param {WebAssembly.Module} module
   * @param {WebAssembly.ModuleImports} tally The functions that it imports beside those of WASI.
   * @returns {Promise<number>}
   */
  async run(module, tally) {
    const names = WebAssembly.Module.imports(module).map(({ name }) => name);
    const wasi = Object.fromEntries(names.map((name) => [name, this.callOf(name)]));
    const { exports } = await WebAssembly.instantiate(module, { wasi_snapshot_preview1: wasi, tally });
    this.memory = /** @type {WebAssembly.Memory} */ (exports.memory);
    try {
      /** @type {() => void} */ (exports._start)();
      return 0;
    } catch (error) {
      if (error instanceof Exit) return error.status;
      throw error;
    }
  }

  /** @param {string} name */
  callOf(name) {
    const method = /** @type {Function | undefined} */ (Reflect.get(this, name));
    return (/** @type {unknown[]} */ ...values) => {
      if (!method) return ERRNO.NOSYS;
      try {
        method.apply(this, values);
        return 0;
      } catch (error) {
        if (error instanceof SystemError) return error.errno;
        throw error;
      }
    };
  }

  // ---- the module's memory, whose buffer is replaced when it grows ----

  get view() {
    return new DataView(this.memory.buffer);
  }

  /** @type {(at: number, size: number) => Uint8Array} */
  bytes(at, size) {
    return new Uint8Array(this.memory.buffer, at, size);
  }

  /** @type {(list: number, count: number) => Uint8Array[]} */
  buffers(list, count) {
    const { view } = this;
    const at = (/** @type {number} */ word) => view.getUint32(list + 4 * word, true);
    return Array.from({ length: count }, (_, i) => this.bytes(at(2 * i), at(2 * i + 1)));
  }

  /** @type {(strings: Uint8Array[], retCount: number, retSize: number) => void} */
  putSizes(strings, retCount, retSize) {
    const size = strings.reduce((sum, string) => sum + string.length, 0);
    this.view.setUint32(retCount, strings.length, true);
    this.view.setUint32(retSize, size, true);
  }

  /** @type {(strings: Uint8Array[], pointers: number, at: number) => void} */
  putStrings(strings, pointers, at) {
    strings.forEach((string, i) => {
      this.view.setUint32(pointers + 4 * i, at, true);
      this.bytes(at, string.length).set(string);
      at += string.length;
    });
  }

  // ---- the process ----

  /** @type {(retCount: number, retSize: number) => void} */
  args_sizes_get(retCount, retSize) {
    this.putSizes(this.words, retCount, retSize);
  }

  /** @type {(pointers: number, at: number) => void} */
  args_get(pointers, at) {
    this.putStrings(this.words, pointers, at);
  }

  /** @type {(retCount: number, retSize: number) => void} */
  environ_sizes_get(retCount, retSize) {
    this.putSizes(this.variables, retCount, retSize);
  }

  /** @type {(pointers: number, at: number) => void} */
  environ_get(pointers, at) {
    this.putStrings(this.variables, pointers, at);
  }

  /** @type {(clock: number, precision: bigint, retTime: number) => void} */
  clock_time_get(_clock, _precision, retTime) {
    this.view.setBigUint64(retTime, BigInt(Date.now()) * 1000000n, true);
  }

  /** @type {(at: number, size: number) => void} */
  random_get(at, size) {
    this.bytes(at, size).set(crypto.getRandomValues(new Uint8Array(size)));
  }

  /** @param {number} status */
  proc_exit(status) {
    throw new Exit(status);
  }

  // ---- paths ----

  /** @param {number} fd */
  opened(fd) {
    const opened = this.open[fd];
    if (!opened) throw new SystemError(ERRNO.BADF);
    return opened;
  }

  /**
   * Finds the folder of a path, and its entry if it has one. No folder has an entry "..".
   * @type {(fd: number, at: number, size: number) => {folder: Folder, name: string, entry: Entry | undefined}}
   */
  resolve(fd, at, size) {
    const path = new TextDecoder('utf-8', { ignoreBOM: true }).decode(this.bytes(at, size));
    /** @type {{folder: Folder, name: string, entry: Entry | undefined}} */
    let found = { folder: new Map(), name: '', entry: this.opened(fd).entry };
    for (const name of path.split('/')) {
      const folder = found.entry;
      if (!(folder instanceof Map)) throw new SystemError(folder ? ERRNO.NOTDIR : ERRNO.NOENT);
      if (name !== '' && name !== '.') found = { folder, name, entry: folder.get(name) };
    }
    return found;
  }

  /** @type {(fd: number, at: number, size: number) => Entry} */
  existing(fd, at, size) {
    const { entry } = this.resolve(fd, at, size);
    if (!entry) throw new SystemError(ERRNO.NOENT);
    return entry;
  }

  /** @type {(place: {folder: Folder, name: string}, entry: Entry) => void} */
  put({ folder, name }, entry) {
    if (!this.writable.has(folder)) throw new SystemError(ERRNO.ROFS);
    if (entry instanceof Map) this.writable.add(entry);
    folder.set(name, entry);
  }

  /** @type {(fd: number, retPrestat: number) => void} */
  fd_prestat_get(fd, retPrestat) {
    if (fd !== ROOT_FD) throw new SystemError(ERRNO.BADF);
    this.bytes(retPrestat, 8).set([0, 0, 0, 0, '/'.length, 0, 0, 0]);
  }

  /** @type {(fd: number, at: number) => void} */
  fd_prestat_dir_name(_fd, at) {
    this.view.setUint8(at, '/'.charCodeAt(0));
  }

  /**
   * @type {(fd: number, lookup: number, at: number, size: number, how: number, rights: bigint, inherited: bigint,
   *   flags: number, retFd: number) => void}
   */
  path_open(fd, _lookup, at, size, how, _rights, _inherited, _flags, retFd) {
    const place = this.resolve(fd, at, size);
    const writes = (how & OPEN.CREATE) !== 0;
    if (writes && place.entry && how & OPEN.EXCLUSIVE) throw new SystemError(ERRNO.EXIST);
    const entry = writes ? new MemoryFile() : this.existing(fd, at, size);
    if (writes) this.put(place, entry);
    if (how & OPEN.DIRECTORY && !(entry instanceof Map)) throw new SystemError(ERRNO.NOTDIR);
    const free = this.open.includes(null) ? this.open.indexOf(null) : this.open.length;
    this.open[free] = { entry, at: 0, writes };
    this.view.setUint32(retFd, free, true);
  }

  /** @type {(fd: number, at: number, size: number) => void} */
  path_create_directory(fd, at, size) {
    const place = this.resolve(fd, at, size);
    if (place.entry) throw new SystemError(ERRNO.EXIST);
    this.put(place, new Map());
  }

  /** @type {(fd: number, at: number, size: number, toFd: number, toAt: number, toSize: number) => void} */
  path_rename(fd, at, size, toFd, toAt, toSize) {
    const { folder, name } = this.resolve(fd, at, size);
    if (!this.writable.has(folder)) throw new SystemError(ERRNO.ROFS);
    this.put(this.resolve(toFd, toAt, toSize), this.existing(fd, at, size));
    folder.delete(name);
  }

  path_unlink_file() {}

  path_remove_directory() {}

  // ---- the properties of files ----

  /** @param {Entry} entry */
  inodeOf(entry) {
    const inode = this.inodes.get(entry) ?? BigInt(this.inodes.size + 1);
    this.inodes.set(entry, inode);
    return inode;
  }

  /** @type {(entry: Entry, retStatus: number) => void} */
  putStatus(entry, retStatus) {
    const { view } = this;
    this.bytes(retStatus, 64).fill(0);
    view.setBigUint64(retStatus + 8, this.inodeOf(entry), true);
    view.setUint8(retStatus + 16, entry instanceof Map ? TYPE.DIRECTORY : TYPE.FILE);
    view.setBigUint64(retStatus + 24, 1n, true);
    view.setBigUint64(retStatus + 32, BigInt(entry.size), true);
  }

  /** @type {(fd: number, lookup: number, at: number, size: number, retStatus: number) => void} */
  path_filestat_get(fd, _lookup, at, size, retStatus) {
    this.putStatus(this.existing(fd, at, size), retStatus);
  }

  /** @type {(fd: number, retStatus: number) => void} */
  fd_filestat_get(fd, retStatus) {
    this.putStatus(this.opened(fd).entry, retStatus);
  }

  /** @type {(fd: number, retStatus: number) => void} */
  fd_fdstat_get(fd, retStatus) {
    this.bytes(retStatus, 24).fill(0, 0, 8).fill(0xff, 8); // no flags, and all rights
    this.view.setUint8(retStatus, this.opened(fd).entry instanceof Map ? TYPE.DIRECTORY : TYPE.FILE);
  }

  /** @type {(fd: number, at: number, size: number, first: bigint, retUsed: number) => void} */
  fd_readdir(fd, at, size, first, retUsed) {
    const opened = this.opened(fd);
    const folder = opened.entry;
    if (!(folder instanceof Map)) throw new SystemError(ERRNO.NOTDIR);
    const names = (opened.names ??= [...folder.keys()]);
    let used = 0;
    for (let i = Number(first); i < names.length && used < size; i++) {
      const entry = /** @type {Entry} */ (folder.get(names[i]));
      const name = new TextEncoder().encode(names[i]);
      const dirent = new Uint8Array(DIRENT_SIZE + name.length);
      const view = new DataView(dirent.buffer);
      view.setBigUint64(0, BigInt(i + 1), true);
      view.setBigUint64(8, this.inodeOf(entry), true);
      view.setUint32(16, name.length, true);
      view.setUint8(20, entry instanceof Map ? TYPE.DIRECTORY : TYPE.FILE);
      dirent.set(name, DIRENT_SIZE);
      const fitting = dirent.subarray(0, size - used); // a full buffer tells the caller to ask again
      this.bytes(at + used, fitting.length).set(fitting);
      used += fitting.length;
    }
    this.view.setUint32(retUsed, used, true);
  }

  // ---- their contents ----

  /** @type {(fd: number, list: number, count: number, from: bigint, retDone: number) => void} */
  fd_pread(fd, list, count, from, retDone) {
    const { entry } = this.opened(fd);
    if (entry instanceof Map) throw new SystemError(ERRNO.ISDIR);
    let at = Number(BigInt.asUintN(64, from));
    const start = at;
    for (let buffer of this.buffers(list, count)) {
      while (buffer.length > 0 && at < entry.size) {
        const part = readOrNothing(entry, at, buffer.length);
        if (part.length === 0) throw new SystemError(ERRNO.IO);
        buffer.set(part);
        buffer = buffer.subarray(part.length);
        at += part.length;
      }
    }
    this.view.setUint32(retDone, at - start, true);
  }

  /** @type {(fd: number, list: number, count: number, retDone: number) => void} */
  fd_read(fd, list, count, retDone) {
    const opened = this.opened(fd);
    this.fd_pread(fd, list, count, BigInt(opened.at), retDone);
    opened.at += this.view.getUint32(retDone, true);
  }

  /** @type {(fd: number, list: number, count: number, retDone: number) => void} */
  fd_write(fd, list, count, retDone) {
    const opened = this.opened(fd);
    if (fd < ROOT_FD) opened.at = opened.entry.size; // a stream has no position
    const { entry, writes, at: start } = opened;
    if (!writes || !(entry instanceof MemoryFile)) throw new SystemError(ERRNO.BADF);
    for (const buffer of this.buffers(list, count)) {
      entry.write(opened.at, buffer);
      opened.at += buffer.length;
    }
    this.view.setUint32(retDone, opened.at - start, true);
  }

  /** @type {(fd: number, offset: bigint, whence: number, retAt: number) => void} */
  fd_seek(fd, offset, whence, retAt) {
    const opened = this.opened(fd);
    const at = [0, opened.at, opened.entry.size][whence] + Number(offset);
    if (!(at >= 0)) throw new SystemError(ERRNO.INVAL);
    opened.at = at;
    this.view.setBigUint64(retAt, BigInt(at), true);
  }

  /** @type {(fd: number, retAt: number) => void} */
  fd_tell(fd, retAt) {
    this.view.setBigUint64(retAt, BigInt(this.opened(fd).at), true);
  }

  /** @param {number} fd */
  fd_close(fd) {
    this.opened(fd);
    this.open[fd] = null;
  }
}

/** @type {(source: Source, at: number, size: number) => Uint8Array} */
function readOrNothing(source, at, size) {
  try {
    return source.read(at, size);
  } catch {
    return new Uint8Array(); // the file has changed, or is gone
  }
}
