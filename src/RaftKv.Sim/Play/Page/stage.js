// The moving picture: servers in a ring, clients at the left, and messages between them.

import {byId, fill, roles, shape, showText, termClass} from './page-shared.js';
import {hasTimer, isDown, isSentWith} from './film.js';

const stageHeight = 300;
const ringRadiusY = 92;
const serverRadius = 28;
const timerRadius = serverRadius + 6;
const clientsX = 58;
const longestCall = 17;
const mostMessages = 150;

const conditions = {Starting: 'starting', Paused: 'paused', Crashed: 'crashed', WithoutPower: 'no power'};

// Draws a scene. `user` has the chosen server and message, and the functions choose, inspect and act.
export function drawStage(scene, user) {
  // On a narrow screen the hosts move closer, so that their words stay readable.
  const stage = byId('stage');
  const width = Math.round(Math.max(470, Math.min(stageHeight * stage.clientWidth / stage.clientHeight, 720)));
  fill(stage, {viewBox: `0 0 ${width} ${stageHeight}`});
  const places = placesOf(scene, width);
  const hosts = [...scene.servers, ...scene.clients];
  const messages = scene.messages.filter(message => places.has(message.from) && places.has(message.to));
  keep(byId('links'), linksOf(scene), link => `${link.host} ${link.other}`, makeLink,
    (group, link) => drawLink(group, link, places, user));
  keep(byId('messages'), messages.slice(-mostMessages), message => `${message.number} ${message.at}`, makeMessage,
    (group, message) => drawMessage(group, message, scene, places, user));
  keep(byId('hosts'), hosts, host => host.name, host => host.isClient ? makeClient(host) : makeServer(host),
    (group, host) => {
      const {x, y} = places.get(host.name);
      fill(group, {transform: `translate(${x} ${y})`});
      if (host.isClient) drawClient(group, host, scene);
      else drawServer(group, host, scene, places, user);
    });
}

// Gives each item an element that lives as long as the item does. A new one would lose the focus, and clicks.
function keep(parent, items, keyOf, make, draw) {
  const unused = new Map([...parent.children].map(child => [child.dataset.key, child]));
  for (const item of items) {
    const key = keyOf(item);
    const element = unused.get(key) ?? parent.appendChild(fill(make(item), {'data-key': key}));
    unused.delete(key);
    draw(element, item);
  }
  for (const element of unused.values()) element.remove();
}

function button(...children) {
  const group = shape('g', {role: 'button', tabindex: 0}, ...children);
  group.onkeydown = event => {
    if (event.key !== 'Enter' && event.key !== ' ') return;
    event.preventDefault();
    event.stopPropagation();
    group.press();
  };
  // A message has moved on when the mouse button is released.
  group.onpointerdown = event => event.pointerType === 'mouse' && event.button === 0 && group.press();
  // A finger stays with the element that it has touched. If it swipes, the browser scrolls and sends no pointerup.
  group.onpointerup = event => event.pointerType !== 'mouse' && group.press();
  return group;
}

function describe(group, text) {
  group.tip = text;
  group.setAttribute('aria-label', text);
}

function placesOf({servers, clients}, width) {
  const places = new Map();
  // One or two servers stand where they will when there are three.
  const count = Math.max(3, servers.length);
  // The ring is turned so that its bottom is flat, and stretched to fill its space.
  const turn = count % 2 ? 0 : -0.5;
  const angles = Array.from({length: count}, (_, position) => 2 * Math.PI * (position + turn) / count);
  const xs = stretched(angles.map(Math.sin), width * (count === 3 ? 0.3 : 0.37), width - (count === 3 ? 66 : 100));
  const ys = stretched(angles.map(angle => -Math.cos(angle)), -ringRadiusY, ringRadiusY);
  servers.forEach(({name}, position) => places.set(name, {x: xs[position], y: stageHeight / 2 + ys[position]}));
  const spacing = Math.min(44, (stageHeight - 30) / clients.length);
  const middle = clients.length === 1 ? stageHeight * (count === 5 ? 0.62 : 0.36) : stageHeight / 2;
  clients.forEach(({name}, position) => places.set(name, {
    x: clientsX,
    y: middle + (position - (clients.length - 1) / 2) * spacing,
  }));
  return places;
}

function stretched(values, low, high) {
  const least = Math.min(...values);
  const spread = Math.max(...values) - least;
  return values.map(value => low + (high - low) * (value - least) / spread);
}

// All links between servers. Those of clients appear only while they are cut, unless there is just one client.
function linksOf({servers, clients, isCut}) {
  const names = servers.map(server => server.name);
  const link = (host, other, isOfClient) =>
    ({host, other, isOfClient, isCut: isCut(host, other) || isCut(other, host)});
  return [
    ...clients.flatMap(client => names.map(name => link(client.name, name, true)))
      .filter(each => each.isCut || clients.length === 1),
    ...names.flatMap((name, position) => names.slice(position + 1).map(other => link(name, other, false))),
  ];
}

function makeLink() {
  return button(shape('line', {class: 'hit'}), shape('line', {class: 'wire'}),
    shape('path', {class: 'cross', d: 'M-6 -6 6 6M-6 6 6 -6'}));
}

function drawLink(group, {host, other, isOfClient, isCut}, places, user) {
  const [hit, wire, cross] = group.children;
  const from = places.get(host);
  const to = places.get(other);
  const ends = {x1: from.x, y1: from.y, x2: to.x, y2: to.y};
  fill(group, {class: `link${isCut ? ' cut' : ''}${isOfClient ? ' of-client' : ''}`});
  fill(hit, ends);
  fill(wire, ends);
  fill(cross, {transform: `translate(${(from.x + to.x) / 2} ${(from.y + to.y) / 2})`});
  describe(group, `${isCut ? 'Restore' : 'Cut'} the link between ${host} and ${other}`);
  group.press = () => user.act({kind: isCut ? 'MendLink' : 'CutLink', host, other});
}

function makeMessage() {
  return button(shape('circle', {class: 'reach', r: 15}), shape('path', {d: 'M10 0 -7 7 -3 0 -7 -7Z'}),
    shape('text', {}));
}

function drawMessage(group, message, scene, places, user) {
  const [, arrow, words] = group.children;
  const {kind, name, label, isReply} = message.content;
  const from = places.get(message.from);
  const to = places.get(message.to);
  const length = Math.hypot(to.x - from.x, to.y - from.y) || 1;
  const direction = {x: (to.x - from.x) / length, y: (to.y - from.y) / length};
  const progress = (scene.now - message.at) / (message.due - message.at);
  const margin = timerRadius + 8;
  const along = margin + (length - 2 * margin) * progress;
  // Each direction has its own side of the link, and the label stands further out on that side.
  const x = from.x + direction.x * along - direction.y * 8;
  const y = from.y + direction.y * along + direction.x * 8;
  const isBlocked = message.isLost && scene.isCut(message.from, message.to);
  fill(group, {
    class: `flight ${kind}`,
    'aria-pressed': isSentWith(message, user.message),
    transform: `translate(${x} ${y})`,
    visibility: isBlocked && progress > 0.5 ? 'hidden' : 'visible',
  });
  const anchor = Math.abs(direction.y) < 0.3 ? 'middle' : direction.y > 0 ? 'end' : 'start';
  fill(words, {x: -direction.y * 13, y: direction.x * 17 + 4, 'text-anchor': anchor});
  showText(words, labelledNear(message, scene) === message ? shortened(label) : '');
  const degrees = Math.atan2(direction.y, direction.x) * 180 / Math.PI;
  fill(arrow, {class: `dot ${kind}${isReply ? ' reply' : ''}`, transform: `rotate(${degrees})`});
  describe(group, `${name}${isReply ? ': reply' : ''} from ${message.from} to ${message.to}`);
  group.press = () => user.inspect(message);
}

// Messages that follow each other closely have room for one label, and a heartbeat yields it.
function labelledNear({from, to, at, due}, scene) {
  const near = scene.messages.filter(each =>
    each.from === from && each.to === to && each.content.label && Math.abs(each.at - at) < (due - at) / 3);
  return near.find(each => each.content.kind !== 'beat') ?? near[0];
}

const shortened = text => [...text].length > longestCall ? `${[...text].slice(0, longestCall - 1).join('')}…` : text;

function makeClient({name}) {
  return shape('g', {class: 'caller'}, shape('rect', {x: -36, y: -14, width: 72, height: 28, rx: 14}),
    shape('text', {y: 4}, /^c\d+$/.test(name) ? `client ${name}` : name),
    shape('text', {class: 'call', y: -38}), shape('text', {class: 'outcome', y: -21}));
}

// Several clients have no room for their calls, so the pointer shows those.
function drawClient(group, client, {clients}) {
  const [, , call, outcome] = group.children;
  const state = client.outcome ?? 'waiting…';
  const isShown = client.call && clients.length === 1;
  showText(call, isShown ? shortened(client.call) : '');
  showText(outcome, isShown ? shortened(state) : '');
  outcome.classList.toggle('waiting', !client.outcome);
  outcome.classList.toggle('answered', state.startsWith('answer'));
  group.tip = client.call && `${client.call}, ${state}`;
}

function makeServer({name}) {
  return button(
    shape('circle', {class: 'halo', r: timerRadius + 6}),
    shape('circle', {class: 'timer', r: timerRadius, pathLength: 1, transform: 'rotate(-90)'}),
    shape('circle', {class: 'body', r: serverRadius}),
    shape('text', {class: 'host', y: -1}, name),
    shape('text', {class: 'its-term', y: 14}),
    shape('text', {class: 'standing'}, shape('tspan', {class: 'role'}), shape('tspan', {class: 'remark'})));
}

function drawServer(group, server, scene, places, user) {
  const [, timer, , , term, standing] = group.children;
  const [role, remark] = standing.children;
  const isDeposed = server.role === 'Leader' && scene.servers.some(other => other.leader && other.term > server.term);
  const isChosen = server.name === user.chosen;
  fill(group, {
    class: `server ${server.role} ${server.condition} ${termClass(isDown(server) ? 0 : server.term)}`,
    'aria-pressed': isChosen,
  });
  group.classList.toggle('deposed', isDeposed);
  fill(timer, {'stroke-dasharray': `${timeLeft(server, scene.now)} 1`});
  term.textContent = `term ${server.term}`;
  role.textContent = roleOf(server);
  remark.textContent = isDeposed ? ', deposed' : remarkOn(server);
  // The words stand on the outside of the ring.
  fill(standing, {y: places.get(server.name).y < stageHeight / 2 ? -timerRadius - 10 : timerRadius + 20});
  const aboutLeader = isDeposed ? ' A later term has a leader, but this server does not know that.' : '';
  const more = timeLeft(server, scene.now) > 0 ? ' The ring is the rest of its election timeout.' : aboutLeader;
  describe(group, `${server.name}: ${role.textContent} in term ${server.term}.${more}`);
  group.press = () => user.choose(server.name);
}

// The share of its election timer that a server has left.
function timeLeft(server, now) {
  const {timer} = server;
  if (!timer || !hasTimer(server)) return 0;
  return Math.max(0, (timer.ends - now) / Math.max(1, timer.ends - timer.at));
}

export function roleOf({condition, role, membership}) {
  if (condition !== 'Running') return conditions[condition];
  if (role === 'Follower' && membership === 'Learner') return 'non-voting';
  if (role === 'Follower' && membership === '') return 'not a member';
  return roles.get(role);
}

function remarkOn({condition, role, membership, votes, leader}) {
  if (condition === 'Paused') return ` ${roles.get(role) ?? ''}`;
  if (role === 'Candidate') return `, ${votes} ${votes === 1 ? 'vote' : 'votes'}`;
  return role === 'Follower' && leader && !['', 'Learner'].includes(membership) ? ` of ${leader}` : '';
}
