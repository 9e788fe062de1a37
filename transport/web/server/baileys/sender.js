// The program that links Baileys to the test server, sends texts and reports their cost.

import { EventEmitter, once } from 'node:events';
import {
  generateMessageIDV2,
  initAuthCreds,
  makeWASocket,
  WA_CERT_DETAILS,
} from '@whiskeysockets/baileys';
import { serve } from './lines.js';
import { logger, memoryStore } from './store.js';

/** @import { BinaryNode, WASocket } from '@whiskeysockets/baileys' */

/** Messages under way at once, so that round trips do not set the pace. */
const WINDOW = 16;
/** Long enough for a debug build of the server on a busy machine. */
const WAIT_LIMIT_MS = 60_000;

const auth = { creds: initAuthCreds(), keys: memoryStore() };
/** Emits `qr`, `open`, and the id of each message that has its ack. */
const events = new EventEmitter().setMaxListeners(WINDOW);
/** @type {WASocket} */
let socket;
let isOpen = false;

await serve({
  /** @param {{ url: string, root: number[] }} request */
  async connect({ url, root }) {
    if (new URL(url).hostname !== '127.0.0.1') throw new Error(`${url} is not on loopback`);
    WA_CERT_DETAILS.PUBLIC_KEY = Buffer.from(root);
    connect(url);
    return next('qr');
  },

  async online() {
    if (!isOpen) await next('open');
  },

  /** @param {{ recipients: string[], text: string }} request */
  async send({ recipients, text }) {
    const [usage, start] = [process.cpuUsage(), performance.now()];
    const waiting = recipients.values();
    const work = async () => {
      for (const number of waiting) await sendText(number, text);
    };
    await Promise.all(Array.from({ length: WINDOW }, work));
    const { user, system } = process.cpuUsage(usage);
    return { cpu: user + system, elapsed: Math.round((performance.now() - start) * 1000) };
  },
});

/** @param {string} url */
function connect(url) {
  let hasPaired = false;
  socket = makeWASocket({
    waWebSocketUrl: url,
    auth,
    logger,
    shouldSyncHistoryMessage: () => false,
    syncFullHistory: false,
    markOnlineOnConnect: false,
    fireInitQueries: false,
    emitOwnEvents: false,
  });
  socket.ws.on('CB:ack,class:message', (/** @type {BinaryNode} */ { attrs }) => {
    events.emit(attrs.id, attrs.error);
  });
  socket.ev.on('connection.update', ({ qr, connection, isNewLogin }) => {
    if (qr) events.emit('qr', qr);
    if (isNewLogin) hasPaired = true;
    if (connection) isOpen = connection === 'open';
    if (connection === 'open') events.emit('open');
    if (connection === 'close' && hasPaired) connect(url);
  });
}

/** @param {string} number @param {string} text */
async function sendText(number, text) {
  const messageId = generateMessageIDV2();
  // For a preview, Baileys would fetch the links in the text.
  const content = { text, linkPreview: null };
  const sent = socket.sendMessage(`${number}@s.whatsapp.net`, content, { messageId });
  const [error] = await Promise.all([next(messageId), sent]);
  if (error) throw new Error(`the server refuses the text to ${number} with ${error}`);
}

/** @param {string} event */
async function next(event) {
  const [value] = await once(events, event, { signal: AbortSignal.timeout(WAIT_LIMIT_MS) });
  return value;
}
