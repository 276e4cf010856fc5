// DOM and formatting helpers. Strings are always inserted as text, never as markup.

// h('button', {class: 'first', onclick: f}, 'Do it')
export function h(tag, attributes, ...children) {
  const node = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes || {})) {
    if (value === undefined || value === null || value === false) continue;
    if (name.startsWith('on')) node.addEventListener(name.slice(2), value);
    else node.setAttribute(name, value === true ? '' : value);
  }
  node.append(...children.flat(Infinity).filter((c) => c !== null && c !== undefined && c !== false));
  return node;
}

// Changes only what differs: a reader's selection and focus stay.
export function say(node, text) {
  if (node.textContent !== text) node.textContent = text;
}

export function mark(node, classes) {
  if (node.className !== classes) node.className = classes;
}

// Makes the children of `parent` match `items`, in order, reusing nodes by key.
export function keyed(parent, items, keyOf, make, update) {
  const old = new Map();
  for (const child of parent.children) old.set(child.dataset.key, child);
  let at = parent.firstElementChild;
  for (const item of items) {
    const key = keyOf(item);
    let node = old.get(key);
    if (node === undefined) {
      node = make(item);
      node.dataset.key = key;
    }
    old.delete(key);
    if (update) update(node, item);
    if (node === at) at = at.nextElementSibling;
    else parent.insertBefore(node, at);
  }
  for (const node of old.values()) node.remove();
}

export function bytes(n) {
  if (n < 1024) return `${n} B`;
  const units = ['kB', 'MB', 'GB', 'TB', 'PB'];
  let unit = -1;
  do {
    n /= 1024;
    unit += 1;
  } while (n >= 1024 && unit < units.length - 1);
  return `${n < 10 ? n.toFixed(1) : Math.round(n)} ${units[unit]}`;
}

export function span(seconds) {
  if (seconds < 10) return `${Math.max(0, seconds).toFixed(1)} s`;
  if (seconds < 60) return `${Math.floor(seconds)} s`;
  if (seconds < 3600) return `${Math.floor(seconds / 60)} min`;
  if (seconds < 86400) return `${Math.floor(seconds / 3600)} h ${Math.floor((seconds % 3600) / 60)} min`;
  return `${Math.floor(seconds / 86400)} d ${Math.floor((seconds % 86400) / 3600)} h`;
}

export const clock = (date) => date.toLocaleTimeString([], {hour: '2-digit', minute: '2-digit', second: '2-digit', hour12: false});
export const day = (date) => date.toLocaleDateString([], {weekday: 'long', day: 'numeric', month: 'long', year: 'numeric'});

export const HEALTH = {ok: 'healthy', degraded: 'degraded', no_leader: 'no primary', unknown: 'unreachable'};
// Removes a trailing hint to run a `mainstay` command: the page shows that information itself.
export const plain = (problem) => problem.replace(/; `mainstay [^`]*`[^;]*$/, '');
export const keyFor = (ref) => `${ref.namespace}/${ref.name}`;
export const nameOf = (key) => (key.startsWith('/') ? key.slice(1) : key);
