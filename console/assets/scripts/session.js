// Lets the user sign in again without leaving the page, so that nothing typed is lost.

import { all, fromTemplate, on } from "./dom.js";

/** @type {Promise<boolean> | undefined} */
let asking;

export function enhanceSession() {
  on("click", "[data-signs-in]", () => signInAgain());
}

/**
 * Shows or hides the hint that the session has ended. A poll must not open the dialog, because that
 * would move the focus while somebody types.
 * @param {boolean} hasEnded
 */
export function showEnded(hasEnded) {
  all("#expired")[0].hidden = !hasEnded;
}

/** Asks for the password. Resolves to whether the user has signed in, or has closed the dialog. */
export function signInAgain() {
  if (!document.getElementById("sign-in")) return Promise.resolve(false);
  asking ??= new Promise((resolve) => {
    const dialog = /** @type {HTMLDialogElement} */ (fromTemplate("sign-in"));
    const [form] = /** @type {HTMLFormElement[]} */ (all("form", dialog));
    form.addEventListener("submit", async (event) => {
      event.preventDefault();
      const error = await signIn(form);
      if (error) all(".result", form)[0].replaceChildren(error);
      else dialog.close("signed-in");
    });
    dialog.addEventListener("close", () => {
      asking = undefined;
      dialog.remove();
      showEnded(!dialog.returnValue);
      resolve(Boolean(dialog.returnValue));
    });
    document.body.append(dialog);
    dialog.showModal();
  });
  return asking;
}

/**
 * Returns the error to show, if any.
 * @param {HTMLFormElement} form
 */
async function signIn(form) {
  const fields = [...new FormData(form)].map(([name, value]) => [name, String(value)]);
  const options = { method: "POST", headers: { "X-Console": "form" } };
  try {
    const response = await fetch("/console/login", {
      ...options,
      body: new URLSearchParams(fields),
    });
    if (response.ok) return null;
    const page = new DOMParser().parseFromString(await response.text(), "text/html");
    return page.getElementById("result") ?? fromTemplate("unreachable");
  } catch {
    return fromTemplate("unreachable");
  }
}
