// The replication topology: a card for the primary and each replica, with state, lag and remaining lease.
import {h, say, mark, keyed, bytes, span} from './dom.js';
import {describe} from './engines.js';
import {memberVerbs} from './actions.js';

const leaderSide = h('div', {class: 'leader-side'});
const followers = h('div', {class: 'followers'});
const stub = h('div', {class: 'stub'});
const tree = h('div', {class: 'topology'}, leaderSide, stub, followers);
const peers = h('div', {class: 'peers'});
export const topology = h('div', {}, tree, peers);
const longest = new Map();  // longest lease margin seen per primary: the bar's full length

const lsn = (n) => `${Math.floor(n / 2 ** 32).toString(16).toUpperCase()}/${(n % 2 ** 32).toString(16).toUpperCase()}`;

function standbyLeaderState(source) {
  if (source.handed_over) return ['has handed over to the source', false];
  if (!source.streaming) return ['is not streaming from the source', false];
  return [`streams from the source${source.lag_bytes === undefined ? '' : `, ${bytes(source.lag_bytes)} behind`}`, true];
}

// Returns the member's state as text, and whether that state is healthy.
function stateOf(m) {
  const {view, status, leads} = m;
  if (view.link !== 'up') {
    const since = view.age === undefined ? 'has never reported' : `no report for ${span(view.age)}`;
    return [view.link === 'unknown' ? 'only other members report it' : since, false];
  }
  if (view.fenced) return ['fenced: its database is kept stopped', false];
  if (view.held) return ['held: keeps the data from before the upgrade', true];
  const db = status.database || {};
  if (status.broker) return [status.broker.sentence || status.broker.state, status.broker.ready];
  if (db.activity) return [db.activity, true];
  if (db.verdict === 'hung') return ['its database hangs', false];
  if (db.state !== 'running') return [`its database is ${db.state === 'unknown' ? 'not known yet' : db.state}`, false];
  if (view.role === 'standby_leader') return standbyLeaderState(status.source || {});
  if (leads) return [db.writable ? 'accepts writes' : 'does not accept writes', db.writable];
  return db.streaming_from ? [`streams from ${db.streaming_from}`, true] : ['is not streaming', false];
}

function detailsOf(m, engine) {
  const {view, status} = m;
  const out = [];
  if (view.database_version) out.push(`${engine} ${view.database_version.split(' ')[0]}`);
  if (view.position && view.position.offset) {
    out.push(describe(engine).hasTimelines ? `${lsn(view.position.offset)} on timeline ${view.position.timeline}` : `offset ${view.position.offset}`);
  }
  const disk = status && status.disk;
  if (disk && disk.total_bytes) out.push(`disk ${Math.round(100 - (100 * disk.free_bytes) / disk.total_bytes)} % full`);
  return out.join(' · ');
}

function card() {
  return h('article', {class: 'member'},
    h('div', {class: 'top'}, h('b'), h('span', {class: 'role'})), h('p', {class: 'state'}), h('p', {class: 'link more'}), h('p', {class: 'more'}),
    h('div', {class: 'lease'}, h('div', {}, h('span', {}, 'Lease valid for'), h('b', {class: 'num'})), h('div', {class: 'track'}, h('i'))),
    h('p', {class: 'warn'}));
}

function drawLease(box, margin, key) {
  box.hidden = margin === undefined;
  if (box.hidden) return;
  const full = Math.max(longest.get(key) || 0, margin, 0.1);
  longest.set(key, full);
  const part = Math.max(0, margin / full);
  mark(box, part < 0.25 ? 'lease short' : 'lease');
  say(box.querySelector('b'), margin > 0 ? span(margin) : 'expired');
  const bar = box.querySelector('i');
  bar.style.transition = 'none';
  bar.style.transform = `scaleX(${part})`;
  if (!bar.isConnected) return;  // first draw: the animation starts with the next update
  bar.getBoundingClientRect();  // forces a reflow, so that the two transforms are not merged
  bar.style.transition = `transform ${Math.max(0, margin)}s linear`;
  bar.style.transform = 'scaleX(0)';
}

function update(node, m, context) {
  const {view, leads} = m;
  const [top, state, link, more, lease, warn] = node.children;
  say(top.children[0], view.member);
  say(top.children[1], leads ? (context.hasPrimary ? context.word : 'maintenance leader') : view.fenced ? 'fenced' : context.hasPrimary ? 'replica' : 'node');
  const [text, good] = stateOf(m);
  say(state, text);
  mark(state, good ? 'state' : 'state wrong');
  say(link, leads || !context.hasPrimary ? '' : edgeOf(m, context).slice(0, 2).filter(Boolean).join(', '));
  say(more, view.link === 'up' ? detailsOf(m, context.engine) : view.problem);
  drawLease(lease, leads && view.link === 'up' ? view.lease_margin : undefined, `${context.key} ${view.member}`);
  const pending = view.pending_restart.length;
  const warnings = [...view.warnings, pending ? `${pending} setting${pending > 1 ? 's wait' : ' waits'} for a restart` : ''].filter(Boolean);
  say(warn, warnings.join(' · '));
  warn.hidden = !warnings.length;
  drawMenu(top, m, context);
}

// Keeps the menu while its entries are unchanged, because it may be open.
function drawMenu(top, m, context) {
  const verbs = memberVerbs(m, context);
  const offers = verbs.map((v) => v.label).join('|');
  const old = top.querySelector('.menu');
  if ((old ? old.dataset.offers : '') === offers) return;
  if (old) old.remove();
  if (!verbs.length) return;
  const menu = h('details', {class: 'menu', 'data-offers': offers},
    h('summary', {'aria-label': `Actions for ${m.view.member}`, title: 'Actions'}, '\u22ef'),
    h('div', {}, verbs.map((v) => h('button', {onclick: () => {
      menu.open = false;
      v.run();
    }}, v.label))));
  top.append(menu);
}

// A replica's replication mode, its lag, and the style of its line.
function edgeOf(m, context) {
  const {view, status} = m;
  const known = context.leader && view.link === 'up';  // lag needs a primary and a current report
  const lag = !known ? '' : view.lag_bytes === undefined ? 'lag not known' : `${bytes(view.lag_bytes)} behind`;
  if (view.held) return ['no stream', '', 'cut'];
  if (view.link !== 'up' || view.fenced || !status.database || !status.database.streaming_from) return ['no stream', lag, 'cut'];
  return context.sync.includes(view.member) ? ['writes wait for it', lag, 'sync'] : ['asynchronous', lag, ''];
}

const follower = () => h('div', {class: 'follower'}, h('div', {class: 'edge'}, h('span', {class: 'how'}), h('span', {class: 'lag'})), card());

export function draw(reply, context) {
  const statuses = new Map(reply.statuses.map((s) => [s.member, s]));
  const {leader, engine, following} = reply.summary;
  const members = reply.members.map((view) => ({view, status: statuses.get(view.member) || {}, leads: view.member === leader}));
  const own = (statuses.get(leader) || {}).durability;
  const all = {...context, engine, hasPrimary: describe(engine).hasPrimary, sync: own ? own.sync_names : [], leader, members, following,
    word: following ? 'standby leader' : 'primary'};
  tree.hidden = !all.hasPrimary;
  peers.hidden = all.hasPrimary;
  const keyOf = (m) => m.view.member;
  if (!all.hasPrimary) return keyed(peers, members, keyOf, card, (node, m) => update(node, m, all));
  const leads = members.filter((m) => m.leads);
  const rest = members.filter((m) => !m.leads);
  keyed(leaderSide, leads.length ? leads : [null], (m) => (m ? keyOf(m) : ` no ${all.word}`), (m) => (m ? card() : vacant(all)), (node, m) => m && update(node, m, all));
  keyed(followers, rest, keyOf, follower, (node, m) => {
    const [how, lag, kind] = edgeOf(m, all);
    mark(node.children[0], `edge ${kind}`);
    say(node.querySelector('.how'), how);
    say(node.querySelector('.lag'), lag);
    update(node.children[1], m, all);
  });
  stub.hidden = followers.hidden = !rest.length;
}

const vacant = ({word, following}) => h('article', {class: 'member vacant'}, h('div', {class: 'top'}, h('b', {}, `No ${word}`)),
  h('p', {class: 'more'}, `${following ? 'Nothing is received from the source' : 'Writes are blocked'}. The latest decisions below say why.`));
