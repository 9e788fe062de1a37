// The steps of a draft. Every input is saved, so this only keeps a page until its last one is.

import { all, on, update } from "./dom.js";
import { flush, hasUnsent, refresh } from "./forms.js";
import { load } from "./request.js";

export function enhanceSteps() {
  on("click", "[data-turns]", (button) => {
    const samples = all("[data-sample]");
    const shown = samples.findIndex((sample) => !sample.hidden);
    samples[shown].hidden = true;
    samples.at((shown + Number(button.dataset.turns)) % samples.length)?.removeAttribute("hidden");
  });
  on("input", "#launch [name=start_at]", (field) => {
    const time = /** @type {HTMLInputElement} */ (field).value ? "later" : "now";
    for (const label of all("[data-sends]")) label.hidden = label.dataset.sends !== time;
  });
  all("[data-counting]").forEach(addCounts);
  const form = document.getElementById("draft");
  if (!form) return;
  // The first input gives a draft its address, to which Back and reload must lead.
  const follow = () => history.replaceState(null, "", form.getAttribute("action"));
  new MutationObserver(follow).observe(form, { attributeFilter: ["action"] });
  document.getElementsByName(location.hash.slice(1))[0]?.focus();
  if (location.pathname.includes("/drafts/")) follow();
  on("click", "[data-counts]", () => refresh(form));
  on("click", "[data-leads-to]", (link, event) => {
    event.preventDefault();
    const [control] = document.getElementsByName(link.dataset.leadsTo ?? "");
    control?.focus();
    if (control instanceof HTMLSelectElement) control.showPicker?.();
  });
  on("click", "a[href^='/']", async (link, event) => {
    if (!hasUnsent()) return;
    event.preventDefault();
    await flush();
    location.assign(link.getAttribute("href") ?? "");
  });
  addEventListener("beforeunload", (event) => hasUnsent() && event.preventDefault());
}

/**
 * Counts a long list in the background. Any input outdates the result.
 * @param {HTMLElement} place
 */
async function addCounts(place) {
  const outdated = new Promise((resolve) => on("input", "#draft", () => resolve(null)));
  const page = await Promise.race([load(location.href, place), outdated]);
  if (!page) return;
  update(all("#rows, #filter, #date-order, #review, #preview", page));
  all("#draft .result")[0]?.append(...all("#result", page));
}
