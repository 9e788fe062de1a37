// The Signal sessions of one person's phone.

import { proto, unpadRandomMax16, writeRandomPadMax16 } from '@whiskeysockets/baileys';
import { makeLibSignalRepository } from '@whiskeysockets/baileys/lib/Signal/libsignal.js';
import { logger, memoryStore } from './store.js';

/**
 * @typedef {{ public: number[], private: number[] }} Pair
 * @typedef {{ number: string, registration: number, identity: Pair, signed: Pair }} Secrets
 * @typedef {{ id: number, value: number[], signature: number[] | null }} Prekey
 * @typedef {{ registration: number, identity: number[], signed: Prekey, prekey: Prekey? }} Bundle
 * @typedef {{ kind: 'pkmsg' | 'msg' | 'skmsg', data: string }} Part
 */

const CURVE_25519 = 5;

export class Phone {
  #store = memoryStore();
  #signal;
  #address;

  /** @param {Secrets} secrets */
  constructor({ number, registration, identity, signed }) {
    const creds = {
      registrationId: registration,
      signedIdentityKey: keyPair(identity),
      signedPreKey: { keyId: 1, keyPair: keyPair(signed), signature: Buffer.alloc(0) },
    };
    // Requests run one at a time and need no transactions. Those of Baileys take one
    // AsyncLocalStorage for each phone, and each of these slows down every promise.
    /** @type {import('@whiskeysockets/baileys').SignalKeyStoreWithTransaction} */
    const keys = { ...this.#store, isInTransaction: () => false, transaction: (work) => work() };
    this.#signal = makeLibSignalRepository({ creds, keys }, logger);
    this.#address = `${number}@s.whatsapp.net`;
  }

  /** @param {number} id @param {Pair} pair */
  async addPrekey(id, pair) {
    await this.#store.set({ 'pre-key': { [id]: keyPair(pair) } });
  }

  /** @param {string} device */
  async hasSession(device) {
    return (await this.#signal.validateSession(device)).exists;
  }

  /** @param {string} device @param {Bundle} bundle */
  async startSession(device, { registration, identity, signed, prekey }) {
    const signature = Buffer.from(signed.signature ?? []);
    const session = {
      registrationId: registration,
      identityKey: publicKey(identity),
      signedPreKey: { keyId: signed.id, publicKey: publicKey(signed.value), signature },
      preKey: prekey ? { keyId: prekey.id, publicKey: publicKey(prekey.value) } : undefined,
    };
    await this.#signal.injectE2ESession({ jid: device, session });
  }

  /**
   * Returns the last part's message. An earlier part has the sender's key for a group.
   * @param {string} device @param {string?} group @param {Part[]} parts
   */
  async decrypt(device, group, parts) {
    let message = proto.Message.create();
    for (const { kind, data } of parts) {
      const msg = Buffer.from(data, 'base64');
      const padded = await (kind === 'skmsg'
        ? this.#signal.decryptGroupMessage({ group: group ?? '', authorJid: device, msg })
        : this.#signal.decryptMessage({ jid: device, type: kind, ciphertext: msg }));
      message = proto.Message.decode(unpadRandomMax16(padded));
      const item = message.senderKeyDistributionMessage;
      if (item) await this.#signal.processSenderKeyDistributionMessage({ item, authorJid: device });
    }
    return message;
  }

  /**
   * @param {string} device @param {string?} group @param {proto.IMessage} message
   * @returns {Promise<Part[]>}
   */
  async encrypt(device, group, message) {
    const data = writeRandomPadMax16(proto.Message.encode(message).finish());
    if (!group) {
      const { type, ciphertext } = await this.#signal.encryptMessage({ jid: device, data });
      return [part(type, ciphertext)];
    }
    const common = await this.#signal.encryptGroupMessage({ group, meId: this.#address, data });
    const senderKey = await this.encrypt(device, null, {
      senderKeyDistributionMessage: {
        groupId: group,
        axolotlSenderKeyDistributionMessage: common.senderKeyDistributionMessage,
      },
    });
    return [...senderKey, part('skmsg', common.ciphertext)];
  }
}

/** @param {Part['kind']} kind @param {Uint8Array} bytes */
function part(kind, bytes) {
  return { kind, data: Buffer.from(bytes).toString('base64') };
}

/** @param {Pair} pair */
function keyPair(pair) {
  return { public: Buffer.from(pair.public), private: Buffer.from(pair.private) };
}

/** @param {number[]} bytes */
function publicKey(bytes) {
  return Buffer.from([CURVE_25519, ...bytes]);
}
