// A cluster's timeline, newest first: the members' decisions, takeovers, lost writes and plans.
import {h, say, keyed, bytes, clock, day, span} from './dom.js';
import {get} from './net.js';

const STEP = 40;  // lines at a time
const list = h('ol', {class: 'timeline'});
const more = h('button', {class: 'quiet', hidden: true, onclick: () => {
  limit += STEP;
  draw();
}}, 'Show older');
const trouble = h('p', {class: 'muted'});
export const timeline = h('div', {}, trouble, list, more);

let cluster = '';
let limit = STEP;
let decisions = [];
let plans = [];
let rest = [];  // terms and losses
let asked = '';

export function open(key) {
  cluster = key;
  limit = STEP;
  decisions = plans = rest = [];
  asked = '';
  list.replaceChildren();
  say(trouble, 'Loading decisions');
}

// Called for each update of the cluster. Queries the members only if a decision or the plan has changed.
export async function update(reply) {
  const newest = reply.members.map((m) => (m.last_decision ? `${m.member}${m.last_decision.time}${m.last_decision.row}` : m.link)).join();
  const mark = `${cluster} ${newest} ${reply.summary.plan_id}`;
  rest = pastOf(reply);
  if (mark === asked) return;
  asked = mark;
  const mine = cluster;
  const [why, done] = await Promise.allSettled([get('why', {cluster: mine, limit: 100}), get('plans', {cluster: mine})]);
  if (mine !== cluster) return;
  if (why.status === 'fulfilled') {
    decisions = why.value.members.flatMap((m) => m.decisions.map((d) => ({...d, member: m.member})));
    say(trouble, why.value.members.filter((m) => m.problem).map((m) => `${m.member} could not be queried: ${m.problem}`).join(' · '));
  } else {
    say(trouble, why.reason.message);
  }
  plans = done.status === 'fulfilled' ? done.value.plans : [];
  draw();
}

function pastOf(reply) {
  const out = [];
  const teller = reply.statuses.find((s) => s.member === reply.summary.leader) || reply.statuses[0];
  for (const r of teller ? teller.history : []) {
    if (r.time) out.push({kind: 'term', time: r.time, who: r.holder, text: `${r.holder} took over`, facts: {Why: r.reason, Epoch: r.epoch}});
  }
  for (const s of reply.statuses) {
    for (const l of s.losses) {
      const size = l.bytes === undefined ? 'An unknown part' : `${l.at_least ? 'At least ' : ''}${bytes(l.bytes)}`;
      out.push({kind: 'loss', time: l.time, who: s.member, text: `${size} of ${l.from}'s log was lost in the failover`,
        facts: {'New primary': l.leader, 'Kept until': l.since, 'Nothing after': l.until, 'Found by': l.found}});
    }
  }
  return out;
}

// Folds a member's repeated decisions into one line.
function fold(items) {
  const out = [];
  const last = new Map();
  for (const d of items) {
    const before = last.get(d.member);
    if (before && before.row === d.row && before.text === d.sentence) {
      before.times += 1;
      before.facts['First at'] = clock(new Date(d.time));
      before.facts['Occurred'] = `${before.times} times`;
      continue;
    }
    const item = {kind: 'decision', time: d.time, who: d.member, text: d.sentence, row: d.row, times: 1, facts: {Because: d.facts, Rule: d.row, Epoch: d.epoch}};
    last.set(d.member, item);
    out.push(item);
  }
  return out;
}

const newestFirst = (a, b) => (a.time < b.time ? 1 : a.time > b.time ? -1 : 0);

function draw() {
  const asPlans = plans.map((p) => ({kind: 'plan-mark', time: p.created, who: p.actor, text: `${p.verb}${p.target ? ` to ${p.target}` : ''}: ${p.state.replace('_', ' ')}`,
    facts: {Result: p.message, Reason: p.reason, Took: spent(p), Plan: p.id}}));
  const all = [...fold([...decisions].sort(newestFirst)), ...rest, ...asPlans].sort(newestFirst);
  more.hidden = all.length <= limit;
  const lines = [];
  let today = day(new Date());
  for (const item of all.slice(0, limit)) {
    const on = day(new Date(item.time));
    if (on !== today) lines.push({kind: 'day', text: today = on, time: on, who: ''});
    lines.push(item);
  }
  keyed(list, lines, (i) => `${i.kind} ${i.time} ${i.who} ${i.text}`, make);
}

const spent = (plan) => span(plan.steps.reduce((sum, s) => sum + (s.elapsed || 0), 0));

function make(item) {
  if (item.kind === 'day') return h('li', {class: 'day'}, item.text);
  const when = new Date(item.time);
  const facts = Object.entries(item.facts).filter(([, v]) => v !== undefined && v !== '' && v !== 0);
  return h('li', {class: item.kind}, h('details', {},
    h('summary', {}, h('span', {class: 'muted num', title: when.toString()}, clock(when)), h('span', {class: 'muted', title: item.who}, item.who), h('span', {class: 'what'}, item.text)),
    h('dl', {}, facts.map(([k, v]) => [h('dt', {}, k), h('dd', {}, k === 'Rule' || k === 'Plan' ? h('code', {}, v) : String(v))]))));
}
