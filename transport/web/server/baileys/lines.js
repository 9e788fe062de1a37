// Answers each line `[name, argument]` on stdin with `{"Ok": …}` or `{"Err": "…"}`, in order.

import { createInterface } from 'node:readline';

/** @param {Record<string, (argument: any) => Promise<unknown>>} handlers */
export async function serve(handlers) {
  // libsignal prints whole sessions, which would mix with the answers.
  console.log = console.info = console.warn = () => {};
  answer('ready');
  for await (const line of createInterface({ input: process.stdin })) {
    try {
      const [name, argument] = JSON.parse(line);
      answer({ Ok: (await handlers[name](argument)) ?? null });
    } catch (error) {
      answer({ Err: String(error) });
    }
  }
  process.exit();
}

/** @param {unknown} value */
function answer(value) {
  process.stdout.write(`${JSON.stringify(value)}\n`);
}
