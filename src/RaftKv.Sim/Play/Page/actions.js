// The buttons with which the user acts on the cluster.

import {byId} from './page-shared.js';
import {hasTimer, isDown} from './film.js';
import {setText} from './panels.js';

const isCount = text => /^\d{1,9}$/.test(text);

// Gives each button its words and its action for the chosen server. A button without an action is disabled.
export function drawActions(scene, user) {
  const server = scene.servers.find(each => each.name === user.chosen);
  const host = server.name;
  const others = scene.servers.filter(each => each !== server);
  const isCutOff = others.length > 0 && others.every(other => scene.isCut(host, other.name));
  const isPaused = server.condition === 'Paused';
  const isMember = server.membership !== '';

  function offer(id, words, kind, details = {host}) {
    const button = byId(id);
    setText(id, words);
    // A disabled button would lose the focus.
    button.setAttribute('aria-disabled', !kind);
    button.onclick = () => kind && user.act({kind, ...details});
  }

  setText('chosen', `Server ${host}`);
  offer('cut-off', isCutOff ? 'Reconnect' : 'Cut off', isCutOff ? 'Reconnect' : 'CutOff');
  offer('crash', isDown(server) ? 'Start' : 'Crash', isDown(server) ? 'Start' : 'Crash');
  offer('cut-power', 'Cut power', !isDown(server) && 'CutPower');
  offer('pause', isPaused ? 'Resume' : 'Pause', !isDown(server) && (isPaused ? 'Resume' : 'Pause'));
  offer('time-out', 'Time out', server.condition === 'Running' && hasTimer(server) && 'TimeOut');
  if (isMember) offer('membership', 'Promote', scene.leader && server.membership === 'Learner' && 'Promote');
  else offer('membership', 'Add', scene.leader && 'Add');
  offer('remove', 'Remove', scene.leader && isMember && 'Remove');
  offer('add', 'Add a server', scene.leader && 'Add', {});
  offer('heal', 'Restore all links', scene.hasCutLinks && 'Heal', {});
  setText('read-there', `Read from ${host}`);
}

// A write of a value that the run already has would look like a stale read.
export function offerNewValue(actions) {
  const numbers = actions.filter(action => isCount(action.value)).map(action => Number(action.value));
  byId('value').value = Math.max(0, ...numbers) + 1;
}

export function connectClient(user) {
  const key = byId('key');
  const value = byId('value');
  byId('client').onsubmit = event => {
    event.preventDefault();
    const written = value.value;
    user.act({kind: 'Write', key: key.value, value: written}, () => value.value = written);
    // Different values show which write a server has.
    if (isCount(written)) value.value = Number(written) + 1;
  };
  byId('read').onclick = () => user.act({kind: 'Read', key: key.value});
  byId('read-there').onclick = () => user.act({kind: 'Read', key: key.value, host: user.chosen});
}
