// In the saved verifier the modules lie as text. Each gets an address, by which those behind it find it.
const addresses = {};
for (const part of document.querySelectorAll('script[type="text/plain"]')) {
  const folder = part.id.replace(/[^/]*$/, '');
  const text = part.textContent.replace(/from '\.\/([^']+)'/g, (_, name) => `from '${addresses[folder + name]}'`);
  addresses[part.id] = URL.createObjectURL(new Blob([text], { type: 'text/javascript' }));
}
import(addresses['verifier.js']);
