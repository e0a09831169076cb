// The script of the sandboxed frame of launch.js. It starts the worker, and passes its messages to the page.
import { startWorker } from './start.js';

addEventListener('message', ({ source, data }) => {
  if (source !== parent) return;
  const worker = startWorker(data.program, (message) => parent.postMessage(message, '*'));
  addEventListener('pagehide', () => worker.terminate());
  worker.postMessage(data.job);
});
