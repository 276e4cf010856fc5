// The list of clusters: counts, filter and search. Only the visible rows are in the document.
import {h, say, mark, keyed, plain, HEALTH, keyFor, nameOf} from './dom.js';
import {describe} from './engines.js';

const ROW = 54;
const SPARE = 6;  // rows above and below what can be seen
const ORDER = ['no_leader', 'degraded', 'unknown', 'ok'];  // most urgent first

const rows = document.getElementById('rows');
const canvas = document.getElementById('canvas');
const search = document.getElementById('search');
const counts = document.getElementById('counts');

export const clusters = new Map();
let shown = [];
let only = '';
let chosen = '';
let choose = () => {};
let due = false;

export function start(onChoose) {
  choose = onChoose;
  rows.addEventListener('scroll', draw, {passive: true});
  new ResizeObserver(draw).observe(rows);
  search.addEventListener('input', refresh);
  search.addEventListener('keydown', (e) => {
    if (e.key === 'Enter' && shown.length) choose(shown[0].key);
    if (e.key === 'ArrowDown') {
      rows.focus();
      e.preventDefault();
    }
  });
  rows.addEventListener('keydown', (e) => {
    const step = {ArrowDown: 1, ArrowUp: -1, j: 1, k: -1, PageDown: 8, PageUp: -8, Home: -1e9, End: 1e9}[e.key];
    if (!step || e.ctrlKey || e.metaKey || e.altKey) return;
    e.preventDefault();
    move(step);
  });
  canvas.addEventListener('click', (e) => {
    const row = e.target.closest('.row');
    if (row) choose(row.dataset.key);
  });
}

export function move(step) {
  if (!shown.length) return;
  const at = shown.findIndex((c) => c.key === chosen);
  const to = at < 0 ? 0 : Math.max(0, Math.min(shown.length - 1, at + step));
  choose(shown[to].key);
}

export function select(key) {
  chosen = key;
  const at = shown.findIndex((c) => c.key === key);
  if (at >= 0) {
    if (at * ROW < rows.scrollTop) rows.scrollTop = at * ROW;
    if ((at + 1) * ROW > rows.scrollTop + rows.clientHeight) rows.scrollTop = (at + 1) * ROW - rows.clientHeight;
  }
  draw();
}

// Applies an update. `seen` collects the keys of the initial sync; when that ends, other clusters are
// removed.
export function take(part, seen) {
  for (const c of part.clusters) {
    c.key = keyFor(c);
    c.text = `${nameOf(c.key)} ${c.engine} ${c.problem} ${c.follows ? `follows ${c.follows}` : ''} ${c.members.map((m) => m.name).join(' ')}`.toLowerCase();
    clusters.set(c.key, c);
    if (seen) seen.add(c.key);
  }
  for (const key of part.gone) clusters.delete(key);
  if (part.synced && seen) {
    for (const key of [...clusters.keys()]) {
      if (!seen.has(key)) clusters.delete(key);
    }
  }
  refresh();
}

export const worstFirst = (a, b) => ORDER.indexOf(a.health) - ORDER.indexOf(b.health) || (a.key < b.key ? -1 : 1);

export function refresh() {
  if (due) return;
  due = true;
  requestAnimationFrame(() => {
    due = false;
    const words = search.value.toLowerCase().split(' ').filter(Boolean);
    shown = [...clusters.values()].filter((c) => (!only || c.health === only) && words.every((w) => c.text.includes(w)));
    shown.sort(worstFirst);
    drawCounts();
    draw();
  });
}

function drawCounts() {
  const all = {};
  for (const c of clusters.values()) all[c.health] = (all[c.health] || 0) + 1;
  const kinds = ORDER.filter((k) => all[k] || k === only);
  keyed(counts, kinds, (k) => k, (k) => h('button', {
    class: 'count',
    onclick: () => {
      only = only === k ? '' : k;
      rows.scrollTop = 0;
      refresh();
    },
  }, h('i', {class: `health ${k}`}), h('b'), h('span')), (node, k) => {
    node.setAttribute('aria-pressed', String(only === k));
    say(node.children[1], String(all[k] || 0));
    say(node.children[2], HEALTH[k]);
  });
}

function lineOf(c) {
  if (c.plan) return 'A plan is under way';
  if (c.problem) return plain(c.problem);
  if (c.follows) return `follows ${c.follows}${c.paused ? ', paused' : ''}`;
  const role = describe(c.engine).hasPrimary ? 'primary' : 'maintenance leader';
  return `${c.leader ? `${c.leader} is ${role}` : 'in service'}${c.paused ? ', paused' : ''}`;
}

function draw() {
  const height = `${shown.length * ROW}px`;
  if (canvas.style.height !== height) canvas.style.height = height;
  const first = Math.max(0, Math.floor(rows.scrollTop / ROW) - SPARE);
  const last = Math.min(shown.length, Math.ceil((rows.scrollTop + rows.clientHeight) / ROW) + SPARE);
  const seen = shown.slice(first, last).map((c, i) => ({c, at: first + i}));
  keyed(canvas, seen, ({c}) => c.key, () => h('div', {class: 'row', role: 'option'},
    h('i', {class: 'health'}), h('span', {class: 'name'}, h('small'), ''), h('span', {class: 'dots', 'aria-hidden': 'true'}), h('span', {class: 'line'})),
  (node, {c, at}) => {
    mark(node, c.key === chosen ? 'row chosen' : 'row');
    node.id = `row-${at}`;
    node.style.top = `${at * ROW}px`;
    node.setAttribute('aria-selected', String(c.key === chosen));
    node.setAttribute('aria-setsize', String(shown.length));
    node.setAttribute('aria-posinset', String(at + 1));
    node.setAttribute('aria-label', `${nameOf(c.key)}, ${HEALTH[c.health]}. ${lineOf(c)}`);
    const [health, name, dots, line] = node.children;
    mark(health, `health ${c.health}`);
    say(name.firstChild, c.namespace ? `${c.namespace}/` : '');
    if (name.lastChild.nodeValue !== c.name) name.lastChild.nodeValue = c.name;
    say(line, c.problem || c.plan ? lineOf(c) : `${c.engine} · ${lineOf(c)}`);
    mark(line, c.problem || c.plan ? 'line trouble' : 'line');
    keyed(dots, c.members, (m) => m.name, () => h('i'), (dot, m) => {
      mark(dot, `dot${m.name === c.leader ? ' leads' : ''}${m.up ? '' : ' lost'}${m.role === 'fenced' ? ' fenced' : ''}`);
    });
  });
  const at = shown.findIndex((c) => c.key === chosen);
  if (at >= first && at < last) rows.setAttribute('aria-activedescendant', `row-${at}`);
  else rows.removeAttribute('aria-activedescendant');
  let none = rows.querySelector('.none');
  if (!none) rows.append(none = h('p', {class: 'none'}));
  none.hidden = shown.length > 0;
  if (!shown.length) say(none, clusters.size ? 'No cluster matches.' : 'No cluster is known yet.');
}
