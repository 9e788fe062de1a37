// The steps of a new campaign. All but the last are one form, whose answer fills the last.

import { all, on } from "./dom.js";
import { refresh, submit } from "./forms.js";

const [form] = all("[data-steps]");
const steps = all("[data-step]");
let current = 0;

export function enhanceSteps() {
  if (!form) return;
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    advance();
  });
  form.addEventListener("input", followSource);
  followSource();
  on("click", "[data-back]", () => show(current - 1));
  on("click", "[data-turns]", (button) => {
    const samples = all("[data-sample]");
    const shown = samples.findIndex((sample) => !sample.hidden);
    samples[shown].hidden = true;
    samples.at((shown + Number(button.dataset.turns)) % samples.length)?.removeAttribute("hidden");
  });
}

async function advance() {
  const from = current;
  const [invalid] = /** @type {HTMLInputElement[]} */ (all("[name]:invalid", steps[from]));
  if (invalid) return void invalid.reportValidity();
  const isLast = !form.contains(steps[from + 1]);
  if (await (isLast ? submit(form) : refresh(steps[from]))) {
    show(from + 1);
    refresh(steps[current]);
    return;
  }
  const [refused] = all("[aria-invalid]", form);
  if (!refused) return;
  show(steps.findIndex((step) => step.contains(refused)));
  refused.focus();
}

/** A group needs no file. */
function followSource() {
  const hasGroup = all("[name=group_id] :checked:not([value=''])").length > 0;
  const [list, file] = all("#list, #list [name=file]");
  list.hidden = list.toggleAttribute("disabled", hasGroup);
  file.toggleAttribute("required", !hasGroup);
}

/** @param {number} index */
function show(index) {
  current = index;
  for (const [at, label] of all(".steps li").entries()) {
    steps[at].hidden = at !== index;
    label.ariaCurrent = at === index ? "step" : null;
  }
  form.hidden = !form.contains(steps[index]);
  all("[data-back]", form)[0].hidden = index === 0;
  steps[index].focus({ preventScroll: true });
  scrollTo(0, 0);
}
