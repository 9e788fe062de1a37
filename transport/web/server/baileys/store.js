// What Baileys needs from its user: a store for keys, here in memory, and a logger, here silent.

/** @type {import('@whiskeysockets/baileys').SocketConfig['logger']} */
export const logger = {
  level: 'silent',
  child: () => logger,
  trace() {},
  debug() {},
  info() {},
  warn() {},
  error() {},
};

/** @returns {import('@whiskeysockets/baileys').SignalKeyStore} */
export function memoryStore() {
  const values = new Map();
  return {
    get(kind, ids) {
      const entries = ids.map((id) => [id, values.get(`${kind}/${id}`)]);
      return Object.fromEntries(entries.filter(([, value]) => value));
    },
    set(changes) {
      for (const [kind, entries] of Object.entries(changes)) {
        for (const [id, value] of Object.entries(entries)) values.set(`${kind}/${id}`, value);
      }
    },
  };
}
