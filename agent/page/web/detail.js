// The detail view of one cluster, refreshed every second, and the overview shown when none is selected.
import {h, say, mark, keyed, span, plain, HEALTH, nameOf} from './dom.js';
import {describe} from './engines.js';
import {get, stream} from './net.js';
import {clusters, worstFirst} from './list.js';
import {clusterVerbs, cancelPlan, mayCancel} from './actions.js';
import {topology, draw as drawTopology} from './topology.js';
import * as time from './timeline.js';

const WORTH_NAMING = 12;
const pane = document.getElementById('detail');
let key = '';
let feed = null;
let plan = null;  // the running or just ended plan
let offered = '';

// ---- one cluster ----

const title = h('h1');
const badge = h('span', {class: 'badge'}, h('i'), h('span'));
const paused = h('span', {class: 'badge paused'}, 'No automatic failover');
const facts = h('p', {class: 'facts'});
const problem = h('p', {class: 'problem'});
const upgrade = h('p', {class: 'muted upgrade'});
const verbs = h('div', {class: 'verbs'});
const planBox = h('div');
const one = h('div', {}, h('div', {class: 'head'}, h('a', {class: 'back button', href: '#/'}, 'All clusters'), title, badge, paused), facts, problem, upgrade, verbs, planBox,
  h('h2', {class: 'part'}, 'Members'), topology, h('h2', {class: 'part'}, 'What happened, and why'), time.timeline);

export function openCluster(next) {
  if (next === key && feed) return;
  close();
  key = next;
  plan = null;
  offered = '';
  verbs.replaceChildren();
  planBox.replaceChildren();
  say(title, nameOf(key));
  say(facts, '');
  problem.hidden = upgrade.hidden = paused.hidden = true;
  time.open(key);
  pane.replaceChildren(one);
  one.classList.add('fresh');
  feed = stream(`/api/events?${new URLSearchParams({cluster: key})}`, {
    open() {},
    down() {},
    cluster: draw,
    missing({error}) {
      problem.hidden = false;
      mark(problem, 'problem no_leader');
      say(problem, error);
    },
  });
}

export function close() {
  if (feed) feed.close();
  feed = null;
  key = '';
}

function draw(reply) {
  const s = reply.summary;
  say(title, nameOf(key));
  mark(badge, `badge ${s.health}`);
  mark(badge.firstChild, `health ${s.health}`);
  say(badge.lastChild, HEALTH[s.health]);
  paused.hidden = !s.paused;
  const own = reply.statuses.find((o) => o.member === s.leader);
  const told = [s.engine, `epoch ${s.epoch}`, `${s.members_up} of ${s.members} members reachable`,
    s.following ? `follows ${s.source || 'a source'} and accepts no writes` : own && describe(s.engine).hasPrimary ? durability(own.durability) : ''];
  keyed(facts, told.filter(Boolean), (t) => t.replace(/\d+/g, '#'), () => h('span'), say);
  problem.hidden = !s.problem;
  mark(problem, `problem ${s.health}`);
  say(problem, plain(s.problem));
  upgrade.hidden = !s.upgrade;
  say(upgrade, s.upgrade ? `The upgrade ${plain(s.upgrade.sentence)}.` : '');
  drawVerbs(reply);
  drawTopology(reply, {key});
  followPlan(reply);
  time.update(reply);
}

function durability(d) {
  if (!d || d.in_force === 'async') return 'durability async: the primary acknowledges alone';
  return `durability ${d.in_force}: ${d.sync_k} of ${d.sync_names.length} replicas acknowledge each write`;
}

function drawVerbs(reply) {
  const {leader, paused: held, epoch, health, plan_id: busy} = reply.summary;
  const now = `${leader} ${held} ${epoch} ${health} ${busy} ${(reply.summary.upgrade || {}).state}`;
  if (now === offered) return;
  offered = now;
  const all = clusterVerbs(reply, {key});
  verbs.hidden = !all.length;
  keyed(verbs, all, (v) => `${v.label} ${now}`, (v) => h('button', {disabled: busy !== '', title: busy ? 'A plan is under way' : null, onclick: v.run}, v.label));
}

// ---- a plan ----

export function planBegun(of, begun) {
  if (of !== key) return;
  plan = begun;
  drawPlan();
  if (ended(plan)) return;
  const mine = key;
  const look = async () => {  // the stream is slower and omits ended plans
    if (mine !== key || !plan || plan.id !== begun.id || ended(plan)) return;
    await findPlan(begun.id);
    setTimeout(look, 400);
  };
  setTimeout(look, 200);
}

const ended = (p) => !['waiting', 'running', 'unknown'].includes(p.state);

async function findPlan(id) {
  const mine = key;
  try {
    const found = (await get('plans', {cluster: mine})).plans.find((p) => p.id === id);
    if (mine !== key || !found) return;
    plan = found;
    drawPlan();
  } catch {
    // the next poll or the stream updates it
  }
}

function followPlan(reply) {
  const running = reply.plans[0];
  if (running) {
    plan = running;
    drawPlan();
  } else if (plan && !ended(plan)) {
    findPlan(plan.id);
  }
}

function drawPlan() {
  const over = ended(plan);
  const done = plan.steps.filter((s) => ended(s)).length;
  const of = plan.id;
  const button = over ? h('button', {class: 'quiet', onclick: () => planBox.replaceChildren()}, 'Hide')
    : mayCancel() && h('button', {class: 'quiet', onclick: async (e) => {
      e.target.disabled = true;
      try {
        plan = await cancelPlan(key, of);
        drawPlan();
      } catch (error) {
        e.target.replaceWith(h('span', {class: 'muted'}, error.message));
      }
    }}, 'Cancel plan');
  const now = JSON.stringify([plan.state, plan.steps.map((s) => [s.state, s.message])]);
  const old = planBox.firstChild;
  if (old && old.dataset.now === now && old.dataset.id === of) {  // update only the times
    plan.steps.forEach((s, i) => say(old.querySelectorAll('li .num')[i], s.elapsed ? span(s.elapsed) : ''));
    return;
  }
  planBox.replaceChildren(h('section', {class: `plan ${plan.state}`, 'data-now': now, 'data-id': of, role: 'status'},
    h('div', {class: 'top'}, h('b', {}, plan.verb), h('span', {class: 'muted'}, over ? plan.state.replace('_', ' ') : `step ${Math.min(done + 1, plan.steps.length)} of ${plan.steps.length}`), h('span', {class: 'space'}), button),
    h('ol', {}, plan.steps.map((s) => h('li', {class: s.state}, h('span', {}, s.message), h('span', {class: 'num'}, s.elapsed ? span(s.elapsed) : '')))),
    plan.message ? h('p', {class: 'message'}, plan.message) : null));
}

// ---- overview ----

const headline = h('h1');
const attentionTitle = h('h2', {class: 'part'}, 'Needs attention');
const attention = h('div', {class: 'attention'});
const others = h('p', {class: 'others muted'});
const map = h('div', {class: 'map', 'aria-hidden': 'true'});
const overview = h('div', {}, h('div', {class: 'head'}, headline), attentionTitle, attention, others, h('h2', {class: 'part'}, 'All clusters'), map);
map.addEventListener('click', (e) => {
  if (e.target.dataset.key) location.hash = linkTo(e.target.dataset.key);
});

export const linkTo = (k) => `#/${k.split('/').map(encodeURIComponent).join('/')}`;

export function openOverview() {
  close();
  pane.replaceChildren(overview);
  drawOverview();
}

export function drawOverview() {
  if (overview.parentNode !== pane) return;
  const all = [...clusters.values()];
  const bad = all.filter((c) => c.health !== 'ok').sort(worstFirst);
  say(headline, all.length === 0 ? 'No cluster is known yet' : bad.length === 0 ? `All ${all.length} clusters are healthy` : `${bad.length} of ${all.length} clusters need attention`);
  attentionTitle.hidden = attention.hidden = !bad.length;
  keyed(attention, bad.slice(0, WORTH_NAMING), (c) => c.key, (c) => h('a', {href: linkTo(c.key)}, h('i'), h('b', {}, nameOf(c.key)), h('span')), (node, c) => {
    mark(node.children[0], `health ${c.health}`);
    say(node.children[2], plain(c.problem));
  });
  others.hidden = bad.length <= WORTH_NAMING;
  say(others, `and ${bad.length - WORTH_NAMING} more, first in the list`);
  all.sort((a, b) => (a.key < b.key ? -1 : 1));
  keyed(map, all, (c) => c.key, (c) => h('i', {title: nameOf(c.key)}), (node, c) => mark(node, c.health));
}
