// Runs in a page of the console, and plays a compromised one for test_passkeys.py. It gets assertions from the browser
// without checking them, changes what hostile.submit() is told to, and posts the result.
(async () => {
  const load = (/** @type {string} */ name) => /** @type {any} */ (globalThis).loaded(`${name}.js`);
  const { hex, sha256, toBase64, unhex } = await load('verify/bytes');
  const { askJson } = await load('api');
  const { passkeyHistory } = await load('sign/identity');
  const { fromDer } = await load('sign/passkey');
  const { buildEvent, newEventId } = await load('sign/pending');
  const { nodeHash, signedMessage } = await load('verify/proof');
  const { schemaNow } = await load('receipts');
  const { post } = await load('sign/submit');

  const key = (await passkeyHistory('officer')).at(-1);
  const ledger = unhex((await askJson('record', { index: 0 })).leaf_hash, 32);
  const version = 'model/scorer/version/1';
  const { manifest_root: root, head } = await askJson('subject', { subject: version });
  const quarantine = {
    subject: version,
    version_quarantined: { manifest_root: unhex(root, 32), cause: 'QUARANTINE_CAUSE_SECURITY' },
  };
  const rotation = {
    subject: 'principal/officer',
    key_rotated: { old_key_id: key.keyId, public_key: unhex(head, 32) },
  };

  /** @param {object} fields */
  const eventOf = (fields) =>
    buildEvent(schemaNow(), ledger, {
      ...fields,
      event_id: newEventId(Date.now()),
      actor: 'principal/officer',
      required_signers: [{ key_id: key.keyId, meaning: 'MEANING_AUTHOR' }],
    });

  /** @param {string} name */
  async function submit(name) {
    const events = [await eventOf(name === 'rotation' ? rotation : quarantine)];
    if (name === 'two events') events.push(await eventOf(quarantine));
    const batch = events.length === 1 ? events[0].hash : await nodeHash(events[0].hash, events[1].hash);
    const meaning = name === 'other challenge' ? 'MEANING_REVIEW' : 'MEANING_AUTHOR';
    const challenge = await sha256(signedMessage(ledger, meaning, events.length, batch));
    /** @type {any} */
    const { response } = await navigator.credentials.get({
      publicKey: {
        challenge,
        allowCredentials: [{ type: 'public-key', id: key.credentialId }],
        userVerification: 'required',
      },
    });
    const signature = new Uint8Array(response.signature);
    /** @type {Record<string, Uint8Array>} */
    const parts = {
      signature: key.publicKey[0] === 2 ? fromDer(signature) : signature,
      authenticator_data: new Uint8Array(response.authenticatorData),
      client_data: new Uint8Array(response.clientDataJSON),
      event: events[0].bytes,
    };
    const changed = parts[name.replace('changed ', '')];
    if (changed) changed[changed.length - 1] ^= 1;
    return post('batches', {
      events: events.map(({ bytes }) => toBase64(bytes)),
      signatures: [
        {
          public_key: hex(key.publicKey),
          signature: hex(parts.signature),
          authenticator_data: toBase64(parts.authenticator_data),
          client_data: toBase64(parts.client_data),
        },
      ],
    });
  }
  Object.assign(window, { hostile: { submit } });
})();
