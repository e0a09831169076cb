// Node.js 18, which Debian 12 ships, does not have the global `crypto` that browsers and later releases have.
globalThis.crypto ??= require('node:crypto').webcrypto;
