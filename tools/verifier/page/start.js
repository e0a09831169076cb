// Starts a worker from its source text, because a page from file:// cannot load one from a file.

/**
 * `receive` gets each message of the worker, or {error} if the worker fails.
 * @type {(program: string, receive: (message: any) => void) => Worker}
 */
export function startWorker(program, receive) {
  const address = URL.createObjectURL(new Blob([program], { type: 'text/javascript' }));
  const worker = new Worker(address);
  worker.addEventListener('message', () => URL.revokeObjectURL(address), { once: true });
  worker.addEventListener('message', ({ data }) => receive(data));
  worker.addEventListener('error', ({ message }) => receive({ error: message || 'the worker did not start' }));
  return worker;
}
