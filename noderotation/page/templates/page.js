"use strict";
// The page is complete without this script. The script adds zooming, filters, keyboard navigation, tooltips and live updates.
const all = (selector, within = document) => [...within.querySelectorAll(selector)];
const byId = (id) => document.getElementById(id);
const rowOf = (event) => event.target.closest?.(".nodes tbody tr");
const control = (pool, name) => pool.querySelector(`[name=${name}]`);
const tip = byId("tip");
let told = null;

function arrange(pool) {
  const zoom = control(pool, "zoom");
  if (!zoom) return;
  pool.querySelector(".controls").hidden = false;
  zoom.selectedIndex = Math.max(zoom.selectedIndex, 0);
  all("thead svg", pool).forEach((axis, at) => axis.toggleAttribute("hidden", at !== zoom.selectedIndex));
  const box = zoom.selectedOptions[0].dataset.box;
  const wanted = control(pool, "show").value;
  const sought = control(pool, "find").value.trim().toLowerCase();
  const rows = all(".nodes tbody tr", pool);
  let shown = 0;
  for (const row of rows) {
    row.hidden = !row.matches(wanted) || !(row.textContent + row.dataset.story).toLowerCase().includes(sought);
    // Only one row is focusable with the Tab key, so that the key does not stop at every row.
    row.tabIndex = !row.hidden && shown++ === 0 ? 0 : -1;
    row.querySelector("svg").setAttribute("viewBox", box);
  }
  pool.querySelector("output").textContent = `Showing ${shown} of ${rows.length} nodes`;
}

function chosen({ target }) {
  const pool = target.closest(".pool");
  // Zoom out when future nodes are shown, because the first zoom level ends before them.
  if (target.name === "show" && target.value === "*") control(pool, "zoom").selectedIndex ||= 1;
  arrange(pool);
}

function tell(row) {
  told?.removeAttribute("aria-describedby");
  told = row;
  tip.hidden = !row;
  if (!row) return;
  row.setAttribute("aria-describedby", tip.id);
  tip.textContent = row.dataset.story;
  const { top, bottom } = row.getBoundingClientRect();
  const fits = bottom + tip.offsetHeight + 4 < innerHeight;
  tip.style.top = `${scrollY + (fits ? bottom + 4 : top - tip.offsetHeight - 4)}px`;
}

function step(event) {
  if (event.key === "Escape") tell(null);
  const row = rowOf(event);
  const by = { ArrowDown: 1, ArrowUp: -1, PageDown: 20, PageUp: -20, End: Infinity, Home: -Infinity }[event.key];
  if (!row || !by) return;
  event.preventDefault();
  const rows = all("tr:not([hidden])", row.parentNode);
  const next = rows[Math.min(Math.max(rows.indexOf(row) + by, 0), rows.length - 1)];
  row.tabIndex = -1;
  next.tabIndex = 0;
  next.focus();
  tell(next);
}

// A link can lead to a row that a filter hides, or into a folded NodePool.
function reveal(event) {
  const link = event.target.closest("a");
  const target = link && byId(link.hash.slice(1));
  if (!target) return;
  target.hidden = false;
  target.closest("details")?.setAttribute("open", "");
}

// Update only the DOM nodes that differ, to preserve the focus, the selection, the scroll position and open menus.
function morph(old, fresh) {
  if (old.isEqualNode(fresh)) return;
  if (old.nodeName !== fresh.nodeName || old.id !== fresh.id || !old.attributes) return old.replaceWith(fresh);
  for (const { name } of [...old.attributes]) if (!fresh.hasAttribute(name)) old.removeAttribute(name);
  for (const { name, value } of fresh.attributes) if (old.getAttribute(name) !== value) old.setAttribute(name, value);
  const [had, has] = [[...old.childNodes], [...fresh.childNodes]];
  has.forEach((child, at) => (had[at] ? morph(had[at], child) : old.append(child)));
  had.slice(has.length).forEach((child) => child.remove());
}

function renew(html) {
  const fresh = new DOMParser().parseFromString(html, "text/html");
  const [focused, tipped] = [document.activeElement.id, told?.id];
  const place = scrollY > 0 && all("article, .pool").findLast((each) => each.checkVisibility() && each.getBoundingClientRect().top <= 1);
  const top = place && place.getBoundingClientRect().top;
  const choices = all("select, input, details").map((each) => [each.id, each.matches("details") ? { open: each.open } : { value: each.value }]);
  const choose = (page) => {
    for (const [id, choice] of choices) Object.assign(page.getElementById(id) ?? {}, choice);
    all(".pool", page).forEach(arrange);
  };
  choose(fresh);
  document.title = fresh.title;
  morph(document.querySelector("nav"), fresh.querySelector("nav"));
  morph(document.querySelector("main"), fresh.querySelector("main"));
  choose(document);
  // Findings and NodePools can appear or change places, so keep what the user is reading where it was.
  if (place && byId(place.id)?.checkVisibility()) scrollBy(0, byId(place.id).getBoundingClientRect().top - top);
  if (focused) byId(focused)?.focus({ preventScroll: true });
  tell(tipped && byId(tipped));
}

async function ask(path) {
  const answer = await fetch(path, { signal: AbortSignal.timeout(20000) });
  if (!answer.ok) throw new Error(answer.statusText);
  return answer;
}

async function follow(known) {
  let trouble;
  try {
    const state = await (await ask("state")).json();
    if (state.version !== known?.version) renew(await (await ask(".")).text());
    known = state;
    trouble = state.error;
  } catch {
    trouble = "The `noderotation page` command is not responding. Check that it is still running.";
  }
  if (known) {
    const at = new Date(known.heard * 1000);
    const ago = Math.max(Math.round((Date.now() - at) / 1000), 0);
    byId("heard").textContent = `Last read from ${known.source} at ${at.toLocaleTimeString()}, ${ago} s ago`;
  }
  const alert = trouble ? `This page is out of date. ${trouble}` : "";
  if (byId("trouble").textContent !== alert) byId("trouble").textContent = alert;
  setTimeout(follow, 1000, known);
}

document.addEventListener("input", chosen);
document.addEventListener("mousemove", (event) => rowOf(event) !== told && tell(rowOf(event)));
document.addEventListener("focusin", (event) => tell(rowOf(event)));
document.addEventListener("keydown", step);
document.addEventListener("click", reveal);
all(".pool").forEach(arrange);
// On a narrow screen, the rows of many nodes would make the page too long to scroll through.
if (matchMedia("screen and (max-width: 66rem)").matches && all(".nodes tbody tr").length > 60) {
  for (const pool of all(".pool")) pool.open = pool.contains(byId(location.hash.slice(1)));
}
if (byId("heard")) follow(null);
