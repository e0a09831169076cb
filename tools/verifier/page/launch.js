// Starts the worker (worker.js) where it can read the user's files.
//
// In WebKit, a worker of a page from file:// can read no File or Blob. The page cannot read for it, because the module
// reads synchronously and a model need not fit into memory. A worker of a sandboxed frame can read them, so the page
// then starts it through such a frame (relay.js). Other browsers do without: Chromium has no Web Crypto in that frame.
import { startWorker } from './start.js';

/**
 * @typedef {Omit<import('./worker.js').Job, 'module'>} Request
 * @typedef {(message: any) => void} Receiver
 */

const PROBE = `try {
  postMessage(new FileReaderSync().readAsText(new Blob(['x'])) === 'x');
} catch {
  postMessage(false);
}`;

/** @type {Promise<boolean> | undefined} */
let probed;
/** @type {Uint8Array<ArrayBuffer> | undefined} */
let decoded;
/** @type {Promise<WebAssembly.Module> | undefined} */
let compiled;

/** @type {(id: string) => string} */
const embedded = (id) => document.getElementById(id)?.textContent ?? '';

const moduleBytes = () => (decoded ??= Uint8Array.from(atob(embedded('module')), (each) => each.charCodeAt(0)));

/** @returns {Promise<boolean>} */
const workersCanRead = () =>
  new Promise((done) => {
    const worker = startWorker(PROBE, (answer) => {
      worker.terminate();
      done(answer !== false);
    });
  });

/** @type {(request: Request, receive: Receiver, signal: AbortSignal) => Promise<void>} */
async function launchHere(request, receive, signal) {
  const module = await (compiled ??= WebAssembly.compile(moduleBytes()));
  if (signal.aborted) return;
  const worker = startWorker(embedded('worker'), receive);
  signal.addEventListener('abort', () => worker.terminate());
  worker.postMessage({ module, ...request });
}

/** @type {(request: Request, receive: Receiver, signal: AbortSignal) => void} */
function launchInFrame(request, receive, signal) {
  if (signal.aborted) return;
  const frame = document.createElement('iframe');
  frame.hidden = true;
  frame.setAttribute('sandbox', 'allow-scripts');
  frame.srcdoc = Object.assign(document.createElement('script'), { text: embedded('relay') }).outerHTML;
  // A compiled module cannot be sent to another origin.
  const message = { program: embedded('worker'), job: { module: moduleBytes(), ...request } };
  frame.addEventListener('load', () => frame.contentWindow?.postMessage(message, '*'), { once: true });
  addEventListener('message', ({ source, data }) => source === frame.contentWindow && receive(data), { signal });
  signal.addEventListener('abort', () => frame.remove());
  document.body.append(frame);
}

/**
 * Runs one job. `receive` gets the worker's messages, or {error}, until `signal` ends the worker.
 * @type {(request: Request, receive: Receiver, signal: AbortSignal) => Promise<void>}
 */
export async function launch(request, receive, signal) {
  /** @type {Receiver} */
  const receiveIfWanted = (message) => {
    if (!signal.aborted) receive(message);
  };
  try {
    if (await (probed ??= workersCanRead())) await launchHere(request, receiveIfWanted, signal);
    else launchInFrame(request, receiveIfWanted, signal);
  } catch (error) {
    receiveIfWanted({ error: String(error) });
  }
}
