// Finds elements, and updates them in place, so that focus, typed text and open dialogs stay.

/**
 * @param {string} selector
 * @param {ParentNode} within
 */
export function all(selector, within = document) {
  return /** @type {HTMLElement[]} */ ([...within.querySelectorAll(selector)]);
}

/**
 * Listens for an event on all elements that match, present and future.
 * @param {string} type
 * @param {string} selector
 * @param {(element: HTMLElement, event: Event) => void} handle
 */
export function on(type, selector, handle) {
  document.addEventListener(type, (event) => {
    const element = event.target instanceof Element && event.target.closest(selector);
    if (element instanceof HTMLElement) handle(element, event);
  });
}

/**
 * Gives each element of the page the content of the fresh one with its id.
 * @param {HTMLElement[]} parts
 */
export function update(parts) {
  for (const fresh of parts) {
    const present = document.getElementById(fresh.id);
    // New nodes move out of the fresh part, and a part within it still needs them.
    if (present) morph(present, fresh.cloneNode(true));
  }
}

/** @param {string} id */
export function fromTemplate(id) {
  const template = /** @type {HTMLTemplateElement} */ (document.getElementById(id));
  return all("*", document.importNode(template.content, true))[0];
}

/** Attributes that the user or a script has set. */
const OWN = ["open", "hidden", "selected", "aria-busy", "aria-invalid", "aria-describedby"];

/**
 * @param {Node} present
 * @param {Node} fresh
 */
function morph(present, fresh) {
  if (!(present instanceof Element && fresh instanceof Element)) {
    if (present.nodeValue !== fresh.nodeValue) present.nodeValue = fresh.nodeValue;
    return;
  }
  if (present.matches(".result, output, [name=key], [data-counted], .field:has(.error)")) return;
  for (const name of new Set([...present.getAttributeNames(), ...fresh.getAttributeNames()])) {
    const value = fresh.getAttribute(name);
    if (OWN.includes(name) || value === present.getAttribute(name)) continue;
    if (value === null) present.removeAttribute(name);
    else present.setAttribute(name, value);
  }
  const left = [...present.childNodes];
  for (const child of [...fresh.childNodes]) {
    const candidates = child instanceof Element ? left : left.slice(0, 1);
    const index = candidates.findIndex((node) => identity(node) === identity(child));
    if (index < 0) {
      present.insertBefore(child, left[0] ?? null);
      continue;
    }
    morph(left[index], child);
    for (const skipped of left.splice(0, index + 1).slice(0, -1)) skipped.remove();
  }
  for (const rest of left) rest.remove();
}

/** @param {Node} node */
function identity(node) {
  if (node instanceof HTMLOptionElement) return `option ${node.value}`;
  if (!(node instanceof Element)) return node.nodeName;
  return [
    node.nodeName,
    ...["id", "class", "action", "data-key"].map((name) => node.getAttribute(name)),
  ].join();
}
