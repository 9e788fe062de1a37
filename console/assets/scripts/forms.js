// Sends forms without leaving the page, and shows the answer.
//
// In an answer, elements with `data-part` update their namesakes, and `#result` goes to the form.

import { all, on, update } from "./dom.js";
import { request } from "./request.js";

/** The API's limit for a list. */
const MAX_LIST_BYTES = 64 << 20;

/** A pause in typing after which the preview follows. */
const TYPING_PAUSE_MS = 250;

/**
 * The usual limit of a double click. A form stays locked and in its place for so long: otherwise
 * the second click would send it again, or hit the button of the next page.
 */
const DOUBLE_CLICK_MS = 500;

/** Requests of a page go out in turn, so that each sees the fields that the last one has added. */
let queue = Promise.resolve(true);
let typing = 0;

export function enhanceForms() {
  on("submit", "form[method=post]:not([data-download], [data-steps])", (form, event) => {
    event.preventDefault();
    submit(form, /** @type {SubmitEvent} */ (event).submitter);
  });
  on("input", "[data-refresh]", (scope, { target }) => {
    clearTimeout(typing);
    const isTyped =
      target instanceof Element && !target.matches("select, [type=file], [type=checkbox]");
    if (isTyped) typing = setTimeout(() => refresh(scope), TYPING_PAUSE_MS);
    else refresh(scope);
  });
  for (const form of all("form[data-at-once]")) submit(form);
}

/**
 * Sends a form once, however often it is clicked. Returns whether it has succeeded.
 * @param {HTMLElement} form
 * @param {HTMLElement | null} submitter
 */
export async function submit(form, submitter = null) {
  if (form.ariaBusy === "true") return false;
  form.ariaBusy = "true";
  const pause = new Promise((resolve) => setTimeout(resolve, DOUBLE_CLICK_MS));
  const succeeded = await inTurn(async () => {
    const status = await post(form.getAttribute("action") ?? "", form, submitter, pause);
    // While the outcome is unknown, a repetition must have the same key.
    if (status === 200 || status === 422)
      all("[name=key]", form)[0]?.setAttribute(
        "value",
        crypto.getRandomValues(new Uint32Array(4)).join("-"),
      );
    return status === 200;
  });
  form.ariaBusy = "false";
  all("[aria-invalid]", form)[0]?.focus();
  return succeeded;
}

/**
 * Updates what depends on the fields in a part of a form. Returns whether they are valid.
 * @param {HTMLElement} scope
 */
export function refresh(scope) {
  const url = scope.dataset.refresh;
  return inTurn(async () => !url || (await post(url, scope, null)) === 200);
}

/**
 * Shows an error below its field.
 * @param {HTMLElement} control
 * @param {HTMLElement} error
 */
function markInvalid(control, error) {
  // The API's name for the field is not its label.
  for (const text of all("bdi", error))
    text.textContent = text.textContent?.replace(/^The .+? field /, "This ") ?? "";
  error.className = "error bad";
  error.id = `error-${all(".error").length}`;
  control.ariaInvalid = "true";
  control.setAttribute("aria-describedby", error.id);
  control.closest("details")?.setAttribute("open", "");
  control.after(error);
}

/** @param {() => Promise<boolean>} work */
function inTurn(work) {
  clearTimeout(typing);
  queue = queue.then(work, work);
  return queue;
}

/**
 * Posts all fields of a form, and the file in `scope`, as `form.rs` reads them.
 * @param {string} url
 * @param {HTMLElement} scope
 * @param {HTMLElement | null} submitter
 * @param {Promise<unknown>} [pause]
 */
async function post(url, scope, submitter, pause) {
  const form = scope.closest("form");
  if (!form) return 0;
  const fields = new URLSearchParams();
  for (const [name, value] of new FormData(form, submitter)) {
    if (typeof value === "string") fields.append(name, value);
  }
  const [input] = all("[name=file]:enabled, :scope > [type=file]", scope);
  const file = input instanceof HTMLInputElement ? input.files?.[0] : undefined;
  if (file && input.dataset.command && file.size > MAX_LIST_BYTES) {
    const note = fromTemplate("oversized");
    all("code", note)[0].textContent = input.dataset.command;
    show(form, note);
    return 413;
  }
  if (file) fields.set("filename", file.name);
  const { status, page } = await request(
    url,
    new Blob(file ? [`${fields}\n`, file] : [`${fields}`]),
    pause,
  );
  show(
    form,
    page?.getElementById("result") ?? (status === 200 ? null : fromTemplate("unreachable")),
  );
  if (page) update(all("[data-part]", page));
  return status;
}

/**
 * @param {HTMLFormElement} form
 * @param {HTMLElement | null} result
 */
function show(form, result) {
  const [place] = all(".result", form);
  place?.replaceChildren();
  for (const error of all(".error", form)) error.remove();
  for (const control of all("[aria-invalid]", form)) {
    control.removeAttribute("aria-invalid");
    control.removeAttribute("aria-describedby");
  }
  if (!result) return;
  result.removeAttribute("id");
  for (const error of all("[data-field]", result)) {
    // The API names a field with its path, such as `secrets.access_token`.
    const control = all(".field [name]", form).findLast((it) =>
      `.${error.dataset.field}.`.includes(`.${it.getAttribute("name")}.`),
    );
    if (control) markInvalid(control, error);
  }
  const next = result.dataset.next;
  if (place && !next) return place.append(result);
  const notice = /** @type {HTMLDialogElement} */ (document.getElementById("notice"));
  all(".result", notice)[0].replaceChildren(result);
  if (next) notice.addEventListener("close", () => location.assign(next));
  form.closest("dialog")?.close();
  notice.showModal();
}

/** @param {string} id */
function fromTemplate(id) {
  const template = /** @type {HTMLTemplateElement} */ (document.getElementById(id));
  return all("*", document.importNode(template.content, true))[0];
}
