// Operator actions (switchover, failover, restart, ...). Each is previewed by a dry run and then confirmed.
import {h, nameOf} from './dom.js';
import {describe} from './engines.js';
import {post, newId} from './net.js';

const RIGHTS = ['viewer', 'operator', 'admin'];
const dialog = document.getElementById('dialog');
let right = 0;
let begun = () => {};

export function start(onBegun) {
  begun = onBegun;
}
export function allow(role) {
  right = RIGHTS.indexOf(role);
}

// Actions on the whole cluster.
export function clusterVerbs(reply, context) {
  if (right < 1) return [];
  const {engine, leader, paused, following, members_up: up, members, upgrade} = reply.summary;
  const {hasPrimary} = describe(engine);
  const out = [];
  const add = (label, spec) => out.push({label, run: () => confirm({...spec, ...context, epoch: reply.summary.epoch})});
  if (hasPrimary && leader && members > 1) {
    add('Switch over', {verb: 'switchover', title: 'Switch over to the best replica', button: 'Switch over',
      text: `No acknowledged write is lost. Connections to ${leader} will be closed.`});
  }
  if (hasPrimary && !leader && up > 0 && right > 1) add('Fail over', failover(''));
  add('Restart all', {verb: 'restart', title: 'Restart all databases, one after the other', button: 'Restart',
    text: `Replicas first, the ${following ? 'standby leader' : 'primary'} last, after a switchover.`, options: [['pending_only', 'Only those with settings that wait for a restart']]});
  add('Reload', {verb: 'reload', title: 'Reload the configuration', button: 'Reload', text: 'Every member reads its files again. Nothing is restarted.'});
  if (!hasPrimary) return out;
  if (paused) add('Resume', {verb: 'resume', title: 'Resume automatic failover', button: 'Resume', text: 'A failed primary is replaced automatically again.'});
  else add('Pause', {verb: 'pause', title: 'No automatic failover until you resume', button: 'Pause', text: 'A primary that dies is not replaced meanwhile.'});
  if (upgrade) addUpgradeVerbs(upgrade, add);
  return out;
}

function addUpgradeVerbs({state, from, to, held}, add) {
  if (['waiting', 'refused', 'failed', 'undone'].includes(state)) {
    add('Rehearse upgrade', {verb: 'check-upgrade', title: `Rehearse the upgrade from ${from} to ${to}`, button: 'Rehearse', text: 'No data are changed, and writes go on.'});
    if (right > 1) add('Upgrade', {verb: 'upgrade', title: `Upgrade from ${from} to ${to}`, button: 'Upgrade', text: 'Connections will be closed, and writes stop meanwhile.'});
  }
  if (state !== 'holding' || right < 2) return;
  add('Finish upgrade', {verb: 'finish-upgrade', title: `Let ${held} upgrade too`, button: 'Finish', text: 'The upgrade cannot be undone afterwards.'});
  add('Undo upgrade', {verb: 'undo-upgrade', title: `Go back to version ${from}`, button: 'Undo', text: `${held} takes over with the data from before the upgrade.`,
    options: [['accept_loss', 'Discard every write since the upgrade']], danger: (o) => o.accept_loss});
}

const failover = (target) => ({verb: 'failover', target, title: target ? `Fail over to ${target}` : 'Fail over to the best replica', button: 'Fail over',
  text: 'Without the consent of the former primary.', options: [['accept_loss', 'Continue even though acknowledged writes may be lost']], danger: (o) => o.accept_loss});

// Actions on one member.
export function memberVerbs(m, context) {
  if (right < 1 || m.view.held) return [];
  const name = m.view.member;
  const out = [];
  const epoch = Math.max(...context.members.map((o) => o.view.epoch));
  const add = (label, spec) => out.push({label, run: () => confirm({...spec, key: context.key, epoch})});
  if (!m.leads && context.leader && context.hasPrimary) {
    add(`Make it the ${context.word}`, {verb: 'switchover', target: name, title: `Switch over to ${name}`, button: 'Switch over',
      text: `No acknowledged write is lost. Connections to ${context.leader} will be closed.`});
  }
  if (!context.leader && context.hasPrimary && right > 1) add('Fail over to it', failover(name));
  if (m.view.fenced) {
    add('Unfence', {verb: 'unfence', members: [name], title: `Start ${name} again`, button: 'Unfence', text: 'Its database is started and joins the cluster.'});
    return out;
  }
  add('Restart', {verb: 'restart', members: [name], title: `Restart ${name}`, button: 'Restart',
    text: m.leads ? 'Another member takes over from it first.' : 'It comes back in its role.', options: m.leads ? [['in_place', 'In place, without a switchover: writes stop meanwhile']] : []});
  add('Fence', {verb: 'fence', members: [name], title: `Stop ${name} and keep it stopped`, button: 'Fence', text: 'Its database stays stopped until you unfence it.'});
  if (!m.leads && right > 1) {
    add('Reinitialize', {verb: 'reinit', members: [name], title: `Delete the data of ${name} and clone again`, button: 'Reinitialize',
      text: 'It has no data until the clone is complete.', danger: () => true});
  }
  return out;
}

// Shows what would happen, then does it.
function confirm(spec) {
  const name = nameOf(spec.key);
  const preview = h('div', {class: 'preview'});
  const reason = h('input', {type: 'text', maxlength: '200', placeholder: 'for the audit log'});
  const typed = h('input', {type: 'text', autocomplete: 'off', spellcheck: 'false'});
  const warning = h('div', {}, h('p', {class: 'warning'}, 'This can lose data.'), h('label', {}, `Type ${name} to confirm`, typed));
  const boxes = (spec.options || []).map(([option, label]) => {
    const box = h('input', {type: 'checkbox', name: option});
    box.addEventListener('change', look);
    return h('label', {class: 'check'}, box, label);
  });
  const go = h('button', {class: 'first'}, spec.button);
  const form = h('form', {method: 'dialog'}, h('h2', {id: 'dialog-title'}, spec.title), h('p', {class: 'muted'}, `${name}. ${spec.text}`), boxes, preview,
    h('label', {}, 'Reason', reason), warning, h('div', {class: 'end'}, h('button', {type: 'button', onclick: () => dialog.close()}, 'Cancel'), go));
  let round = 0;
  let possible = false;

  const options = () => Object.fromEntries(boxes.map((b) => [b.firstChild.name, b.firstChild.checked]));
  const request = (more) => ({cluster: spec.key, verb: spec.verb, id: newId(), target: spec.target || '', members: spec.members || [],
    expected_epoch: spec.epoch, reason: reason.value, ...options(), ...more});
  function settle() {
    const danger = spec.danger && spec.danger(options());
    warning.hidden = !danger;
    go.disabled = !possible || (danger && typed.value !== name);
    go.className = danger ? 'danger' : 'first';
  }
  async function look() {
    const mine = round += 1;
    possible = false;
    settle();
    preview.replaceChildren(h('h3', {}, 'Loading the preview'));
    try {
      const plan = await post('change', request({dry_run: true}));
      if (mine !== round) return;
      preview.replaceChildren(h('h3', {}, 'What will happen'), h('ol', {}, plan.steps.map((s) => h('li', {}, s.message))));
      possible = true;
    } catch (error) {
      if (mine !== round) return;
      preview.replaceChildren(h('h3', {}, 'This would be refused'), h('p', {class: 'refused'}, error.message));
    }
    settle();
  }
  typed.addEventListener('input', settle);
  form.addEventListener('submit', async (e) => {
    e.preventDefault();
    if (go.disabled) return;
    go.disabled = true;
    try {
      begun(spec.key, await post('change', request({})));
      dialog.close();
    } catch (error) {
      preview.replaceChildren(h('h3', {}, 'Nothing was done'), h('p', {class: 'refused'}, error.message));
    }
  });
  dialog.replaceChildren(form);
  dialog.showModal();
  reason.focus();
  look();
}

export async function cancelPlan(key, id) {
  return (await post('cancel', {cluster: key, id, reason: 'from the page'})).plan;
}
export const mayCancel = () => right >= 1;

export function askToken(why) {
  return new Promise((resolve) => {
    const token = h('input', {type: 'password', autocomplete: 'off'});
    const form = h('form', {method: 'dialog'}, h('h2', {id: 'dialog-title'}, 'Sign in'),
      h('p', {class: 'muted'}, `Access was refused: ${why}. Enter a token, which is kept only in this tab, or install a client certificate in your browser.`),
      h('label', {}, 'Token', token), h('div', {class: 'end'}, h('button', {class: 'first'}, 'Sign in')));
    dialog.replaceChildren(form);
    dialog.addEventListener('close', () => resolve(token.value.trim()), {once: true});
    dialog.showModal();
  });
}
