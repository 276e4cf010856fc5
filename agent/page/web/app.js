// The page's entry point: the event stream of all clusters, routing and keyboard shortcuts.
import {h, say, mark} from './dom.js';
import {get, stream, whenTokenIsNeeded} from './net.js';
import * as list from './list.js';
import * as detail from './detail.js';
import * as actions from './actions.js';

const main = document.getElementById('main');
const live = document.getElementById('live');
const dialog = document.getElementById('dialog');
let synced = false;
let seen = new Set();

const hashKey = () => {
  const parts = location.hash.slice(2).split('/').map(decodeURIComponent);
  return parts.length === 2 && parts[1] ? parts.join('/') : '';
};

// Routes by the URL's fragment, so that clusters can be linked to. A single cluster is shown without the
// list.
function route() {
  const alone = synced && list.clusters.size === 1;
  const key = hashKey() || (alone ? [...list.clusters.keys()][0] : '');
  main.classList.toggle('alone', alone);
  main.classList.toggle('one', key !== '');
  document.title = key ? `${key.replace(/^\//, '')} · Mainstay` : 'Mainstay';
  if (key) detail.openCluster(key);
  else detail.openOverview();
  list.select(key);
}

async function introduce() {
  try {
    const me = await get('me');
    say(document.getElementById('replica'), me.coordinator);
    say(document.getElementById('me'), `${me.name}, ${me.role}`);
    document.getElementById('me').title = `Mainstay ${me.version}`;
    actions.allow(me.role);
  } catch (error) {
    say(document.getElementById('me'), error.message);
  }
}

// Discovered agents that have never reported belong to no cluster yet.
async function tellUnheard() {
  const box = document.getElementById('unheard');
  try {
    const {unheard, incomplete} = await get('clusters', {limit: 1});
    box.hidden = !unheard.length && !incomplete;
    say(box, unheard.length ? `${unheard.length}${unheard.length === 100 ? ' or more' : ''} agents have never reported` : 'Still connecting to agents');
    box.title = unheard.slice(0, 5).map((a) => `${a.address}: ${a.problem}`).join('\n');
  } catch {
    box.hidden = true;
  }
}

function keys(e) {
  const typing = e.target.matches('input') || dialog.open;
  if (e.key === 'Escape' && !dialog.open) {
    const menu = document.querySelector('.menu[open]');
    if (menu) {
      menu.open = false;
      menu.firstChild.focus();
    } else if (typing) e.target.blur();
    else if (hashKey()) location.hash = '#/';
    return;
  }
  if (typing || e.ctrlKey || e.metaKey || e.altKey) return;
  if (e.key === '/') {
    document.getElementById('search').focus();
    e.preventDefault();
  } else if ((e.key === 'j' || e.key === 'k') && e.target.id !== 'rows') {
    list.move(e.key === 'j' ? 1 : -1);
  } else if (e.key === '?') help();
}

function help() {
  const row = (key, what) => [h('dt', {}, key.map((k) => h('kbd', {}, k))), h('dd', {}, what)];
  dialog.replaceChildren(h('form', {method: 'dialog'}, h('h2', {id: 'dialog-title'}, 'Keys'),
    h('dl', {}, row(['/'], 'find a cluster'), row(['j', 'k'], 'next, previous cluster'), row(['Tab', 'Enter'], 'select and open a decision'),
      row(['Esc'], 'close, or back to all clusters'), row(['?'], 'show this help')),
    h('div', {class: 'end'}, h('button', {class: 'first'}, 'Close'))));
  dialog.showModal();
}

whenTokenIsNeeded(actions.askToken);
actions.start(detail.planBegun);
list.start((key) => { location.hash = detail.linkTo(key); });
window.addEventListener('hashchange', route);
document.addEventListener('keydown', keys);
document.addEventListener('click', (e) => {
  for (const menu of document.querySelectorAll('.menu[open]')) {
    if (!menu.contains(e.target)) menu.open = false;
  }
});
document.getElementById('help').addEventListener('click', help);
document.querySelector('.skip').addEventListener('click', (e) => {  // keep the URL: it selects the cluster
  e.preventDefault();
  document.getElementById('detail').focus();
});

introduce().then(() => {
  route();
  stream('/api/events', {
    open() {
      seen = new Set();
      mark(live, 'live on');
      say(live, 'live');
    },
    down(why) {
      mark(live, 'live off');
      say(live, why);
    },
    clusters(part) {
      list.take(part, seen);
      if (part.synced) {
        seen = null;
        if (!synced) document.body.dataset.ready = 'yes';
        synced = true;
      }
      if (synced) requestAnimationFrame(() => {
        if ((list.clusters.size === 1) !== main.classList.contains('alone')) route();
        detail.drawOverview();
      });
    },
  });
  tellUnheard();
  setInterval(tellUnheard, 10000);
});
