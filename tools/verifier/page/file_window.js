// Reads the user's files on demand, in a worker, so that they need not fit into memory.

const WINDOW_SIZE = 4 << 20; // bytes; each read from the browser has a fixed cost
const PRESSURE_SIZE = 64 << 20; // bytes

/** It holds one part of one file. */
export class FileWindow {
  constructor() {
    /** @type {{file: File | null, at: number, bytes: Uint8Array}} */
    this.held = { file: null, at: 0, bytes: new Uint8Array() };
    this.reader = new (Reflect.get(globalThis, 'FileReaderSync'))();
    this.pressure = new ArrayBuffer(0);
    this.sincePressure = 0;
  }

  /**
   * Throws if the file has changed or is gone.
   * @type {(file: File, at: number, size: number) => Uint8Array}
   */
  read(file, at, size) {
    const old = this.held;
    if (old.file !== file || at < old.at || at >= old.at + old.bytes.length) {
      const bytes = new Uint8Array(this.reader.readAsArrayBuffer(file.slice(at, at + WINDOW_SIZE)));
      this.held = { file, at, bytes };
      this.sincePressure += bytes.length;
    }
    // Chromium keeps every read until it collects garbage, which it delays by 700 MiB in a worker that never waits.
    // An untouched buffer uses no memory, but counts towards the next collection.
    if (this.sincePressure >= WINDOW_SIZE) {
      this.pressure = new ArrayBuffer(PRESSURE_SIZE);
      this.sincePressure = 0;
    }
    return this.held.bytes.subarray(at - this.held.at, at - this.held.at + size);
  }
}
