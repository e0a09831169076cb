(() => {
  // The part of verifier_page.py that runs in the page. It is one expression.
  const byId = (id) => document.getElementById(id);
  const verdict = () => document.querySelector('#verdict .verdict');
  const until = async (condition) => {
    while (!condition()) await new Promise((done) => setTimeout(done, 4));
  };
  const faults = [];
  let changes = 0;
  let spare = null;
  let former = null;

  // It runs after the page's own listeners.
  function changed({ type, target }) {
    if (type === 'change' && target.type !== 'file') return;
    changes++;
    if (former?.isConnected || !byId('pack').hidden || !byId('statement').hidden)
      faults.push(`a former result is still shown after a ${type}`);
  }
  for (const type of ['change', 'drop']) {
    addEventListener(type, () => (former = verdict()), { capture: true });
    addEventListener(type, changed);
  }
  addEventListener('securitypolicyviolation', ({ blockedURI }) => faults.push(`a request for ${blockedURI}`));
  addEventListener('error', ({ message }) => faults.push(message));
  addEventListener('unhandledrejection', ({ reason }) => faults.push(String(reason)));

  function give(id, files, paths) {
    paths.forEach((value, i) => Object.defineProperty(files[i], 'webkitRelativePath', { value }));
    Object.defineProperty(byId(id), 'files', { value: files, configurable: true });
    byId(id).dispatchEvent(new Event('change', { bubbles: true }));
    delete byId(id).files;
  }

  window.probe = {
    faults: () => [
      ...faults,
      ...performance.getEntriesByType('resource').flatMap(({ name }) => (/^(blob|data):/.test(name) ? [] : name)),
    ],

    /** Waits until the page has received the files that were chosen or dropped. */
    async taken() {
      await until(() => changes > 0);
      changes = 0;
    },

    /** An input that takes the files of a folder, which passOn() gives to the page with their paths. */
    spareInput() {
      spare = Object.assign(document.createElement('input'), { type: 'file', multiple: true });
      spare.addEventListener('change', (event) => event.stopPropagation());
      return document.body.appendChild(spare);
    },

    filled: () => until(() => spare.files.length > 0),

    passOn(id, paths) {
      give(id, [...spare.files], paths);
      spare.remove();
    },

    giveEmptyFiles(id, count) {
      const files = Array.from({ length: count }, (_, i) => ({ name: `${i}`, size: 0 })); // a File is slow to make
      const paths = files.map(({ name }) => `many/receipts/${name}.tlog-proof`);
      give(id, files, paths);
    },

    drop() {
      const dataTransfer = new DataTransfer();
      for (const file of spare.files) dataTransfer.items.add(file);
      spare.remove();
      document.body.dispatchEvent(new DragEvent('drop', { dataTransfer, bubbles: true, cancelable: true }));
    },

    ask(question) {
      for (const [name, value] of Object.entries(question))
        byId('question').elements[name][value === true ? 'checked' : 'value'] = value;
      byId('question').requestSubmit();
    },

    /** Waits until the page asks for a period or has a verdict, and returns whether it asks. */
    async asksForPeriod() {
      await until(() => verdict() || !byId('log').hidden);
      return !byId('log').hidden;
    },

    /** Changes these fields of the period, and starts the audit. */
    audit(fields) {
      for (const [name, value] of Object.entries(fields)) {
        byId('period').elements[name].value = value;
        byId('period').elements[name].dispatchEvent(new Event('change'));
      }
      byId('period').requestSubmit();
    },

    /** What each download of a statement would save, in base64. Chromium saves at most ten files a second. */
    async offered() {
      const addresses = new Map();
      const blobs = {};
      const { createObjectURL } = URL;
      URL.createObjectURL = (blob) => {
        const address = createObjectURL(blob);
        addresses.set(address, blob);
        return address;
      };
      HTMLAnchorElement.prototype.click = function () {
        blobs[this.download] = addresses.get(this.href);
      };
      for (const button of byId('downloads').children) button.click();
      delete HTMLAnchorElement.prototype.click;
      URL.createObjectURL = createObjectURL;
      for (const [name, blob] of Object.entries(blobs))
        blobs[name] = btoa(Array.from(new Uint8Array(await blob.arrayBuffer()), (b) => String.fromCharCode(b)).join(''));
      return blobs;
    },

    async verdict() {
      await until(verdict);
      return {
        status: 'status' in verdict().dataset ? Number(verdict().dataset.status) : null,
        tone: ['good', 'plain', 'warn', 'bad'].filter((tone) => verdict().classList.contains(tone)).join(),
        text: byId('verdict').textContent,
        pack: !byId('pack').hidden,
        statement: !byId('statement').hidden,
        fingerprint: byId('fingerprint').textContent,
      };
    },
  };
})();
