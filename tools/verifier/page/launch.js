// Starts a worker (worker.js or audit_worker.js) where it can read the user's files.
//
// In WebKit, a worker of a page from file:// can read no File or Blob. The page cannot read for it, because the module
// reads synchronously and a model need not fit into memory. A worker of a sandboxed frame can read them, so the page
// then starts it through such a frame (relay.js). Other browsers do without: Chromium has no Web Crypto in that frame.
import { startWorker } from './start.js';

/**
 * @typedef {'verify' | 'audit'} Program A worker and its module.
 * @typedef {Omit<import('./worker.js').Job, 'module'> | Omit<import('./audit_worker.js').AuditJob, 'module'>} Request
 * @typedef {(message: any) => void} Receiver
 */

const PROBE = `try {
  postMessage(new FileReaderSync().readAsText(new Blob(['x'])) === 'x');
} catch {
  postMessage(false);
}`;

/** @type {Promise<boolean> | undefined} */
let probed;
/** @type {Partial<Record<Program, Uint8Array<ArrayBuffer>>>} */
const decoded = {};
/** @type {Partial<Record<Program, Promise<WebAssembly.Module>>>} */
const compiled = {};

/** @type {(id: string) => string} */
const embedded = (id) => document.getElementById(id)?.textContent ?? '';

/** @type {(program: Program) => Uint8Array<ArrayBuffer>} */
const moduleBytes = (program) =>
  (decoded[program] ??= Uint8Array.from(atob(embedded(`${program}-module`)), (each) => each.charCodeAt(0)));

/** @returns {Promise<boolean>} */
const workersCanRead = () =>
  new Promise((done) => {
    const worker = startWorker(PROBE, (answer) => {
      worker.terminate();
      done(answer !== false);
    });
  });

/** @type {(program: Program, request: Request, receive: Receiver, signal: AbortSignal) => Promise<void>} */
async function launchHere(program, request, receive, signal) {
  const module = await (compiled[program] ??= WebAssembly.compile(moduleBytes(program)));
  if (signal.aborted) return;
  const worker = startWorker(embedded(`${program}-worker`), receive);
  signal.addEventListener('abort', () => worker.terminate());
  worker.postMessage({ module, ...request });
}

/** @type {(program: Program, request: Request, receive: Receiver, signal: AbortSignal) => void} */
function launchInFrame(program, request, receive, signal) {
  if (signal.aborted) return;
  const frame = document.createElement('iframe');
  frame.hidden = true;
  frame.setAttribute('sandbox', 'allow-scripts');
  frame.srcdoc = Object.assign(document.createElement('script'), { text: embedded('relay') }).outerHTML;
  // A compiled module cannot be sent to another origin.
  const message = { program: embedded(`${program}-worker`), job: { module: moduleBytes(program), ...request } };
  frame.addEventListener('load', () => frame.contentWindow?.postMessage(message, '*'), { once: true });
  addEventListener('message', ({ source, data }) => source === frame.contentWindow && receive(data), { signal });
  signal.addEventListener('abort', () => frame.remove());
  document.body.append(frame);
}

/**
 * Runs one job. `receive` gets the worker's messages, or {error}, until `signal` ends the worker.
 * @type {(program: Program, request: Request, receive: Receiver, signal: AbortSignal) => Promise<void>}
 */
export async function launch(program, request, receive, signal) {
  /** @type {Receiver} */
  const receiveIfWanted = (message) => {
    if (!signal.aborted) receive(message);
  };
  try {
    if (await (probed ??= workersCanRead())) await launchHere(program, request, receiveIfWanted, signal);
    else launchInFrame(program, request, receiveIfWanted, signal);
  } catch (error) {
    receiveIfWanted({ error: String(error) });
  }
}
