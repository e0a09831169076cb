// Runs in a page of the console that has a virtual authenticator. Returns the algorithms that the page offers at the
// feature levels 4 and 5, and the type of each key that it finds in all the ways in which browsers return one.
(async () => {
  const load = (/** @type {string} */ name) => /** @type {any} */ (globalThis).loaded(`${name}.js`);
  const { create } = await load('sign/passkey');
  const { publicKeyOf } = await load('sign/attestation');
  /** @type {Record<string, number[]>} */
  const found = { types: [] };
  /** @type {(publicKey: any) => Promise<any>} */
  const make = (publicKey) => CredentialsContainer.prototype.create.call(navigator.credentials, { publicKey });
  /** @type {any} */
  let options;
  for (const level of [4, 5]) {
    navigator.credentials.create = (asked) => make((options = asked?.publicKey));
    await create('somebody', { name: 'test', level }, []);
    found[level] = options.pubKeyCredParams.map((/** @type {{alg: number}} */ { alg }) => alg);
  }
  for (const one of options.pubKeyCredParams) {
    const authenticatorSelection = { userVerification: 'required', residentKey: 'discouraged' };
    const { response } = await make({ ...options, authenticatorSelection, pubKeyCredParams: [one] });
    const { attestationObject } = response;
    const key = publicKeyOf({ getPublicKey: () => response.getPublicKey() });
    const others = [{ attestationObject }, { attestationObject, getPublicKey: () => null }].map(publicKeyOf);
    const truncated = publicKeyOf({ attestationObject: attestationObject.slice(0, -1) });
    if (truncated === null && others.every((other) => String(other) === String(key))) found.types.push(key[0]);
  }
  return found;
})();
