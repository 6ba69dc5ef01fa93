// The moving picture: servers in a ring, clients at the left, and messages between them.

import {byId, fill, roles, shape, termClass} from './page-shared.js';
import {isDown} from './film.js';

const ring = {x: 450, y: 170, radiusX: 200, radiusY: 120};
const serverRadius = 34;
const timerRadius = serverRadius + 6;
const clientsX = 44;
const mostMessages = 150;

const conditions = {Starting: 'starting', Paused: 'paused', Crashed: 'crashed', WithoutPower: 'no power'};

// The first pattern that matches a message gives its label.
const labels = [
  [/would you vote/, 'would you vote?'],
  [/would not vote|refuses its vote/, 'no'],
  [/would vote| votes$/, 'yes'],
  [/vote for me/, 'vote for me'],
  [/append (entr\w+ \d+(?: to \d+)?)/, '$1'],
  [/has entries up to (\d+)/, 'have $1'],
  [/refuses: /, 'refused'],
  [/has installed/, 'installed'],
  [/snapshot/, 'snapshot'],
  [/^Put /, 'write'],
  [/^Get /, 'read'],
  [/^(OpenSession|Ok|NotLeader)/, '$1'],
];

// Draws a scene. `user` has the name of the chosen server, and the functions choose(name) and act(action).
export function drawStage(scene, user) {
  const places = placesOf(scene);
  const hosts = [...scene.servers, ...scene.clients.map(name => ({name, isClient: true}))];
  const messages = scene.messages.filter(message => places.has(message.from) && places.has(message.to));
  keep(byId('links'), linksOf(scene), link => `${link.host} ${link.other}`, makeLink,
    (group, link) => drawLink(group, link, places, user));
  keep(byId('messages'), messages.slice(-mostMessages), message => `${message.number} ${message.at}`, makeMessage,
    (group, message) => drawMessage(group, message, scene, places, user));
  keep(byId('hosts'), hosts, host => host.name, host => host.isClient ? makeClient(host) : makeServer(host),
    (group, host) => {
      const {x, y} = places.get(host.name);
      fill(group, {transform: `translate(${x} ${y})`});
      if (!host.isClient) drawServer(group, host, scene, places, user);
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
  group.onpointerdown = event => event.button === 0 && group.press();
  return group;
}

function describe(group, text) {
  group.tip = text;
  group.setAttribute('aria-label', text);
}

function placesOf({servers, clients}) {
  const places = new Map();
  // The ring is turned so that its bottom is flat, and stretched to fill the height.
  const turn = servers.length % 2 ? 0 : -0.5;
  const angles = servers.map((_, position) => 2 * Math.PI * (position + turn) / servers.length);
  const heights = angles.map(angle => -Math.cos(angle));
  const top = Math.min(...heights);
  const spread = Math.max(...heights) - top;
  servers.forEach(({name}, position) => places.set(name, {
    x: ring.x + ring.radiusX * Math.sin(angles[position]),
    y: ring.y + (spread > 0.1 ? ring.radiusY * (2 * (heights[position] - top) / spread - 1) : 0),
  }));
  const spacing = Math.min(44, 300 / clients.length);
  clients.forEach((name, position) => places.set(name, {
    x: clientsX,
    y: ring.y + (position - (clients.length - 1) / 2) * spacing,
  }));
  return places;
}

// All links between servers. Those of clients appear only while they are cut, unless there is just one client.
function linksOf({servers, clients, isCut}) {
  const names = servers.map(server => server.name);
  const link = (host, other, isOfClient) =>
    ({host, other, isOfClient, isCut: isCut(host, other) || isCut(other, host)});
  return [
    ...clients.flatMap(client => names.map(name => link(client, name, true)))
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
  describe(group, `${isCut ? 'Mend' : 'Cut'} the link between ${host} and ${other}`);
  group.press = () => user.act({kind: isCut ? 'MendLink' : 'CutLink', host, other});
}

function makeMessage({kind, text}) {
  const [pattern, label] = kind === 'beat' ? [] : labels.find(([each]) => each.test(text)) ?? [];
  const words = pattern ? text.match(pattern)[0].replace(pattern, label) : '';
  const isPlain = kind === 'beat' || (kind === 'client' && !words);
  return button(shape('circle', {class: 'reach', r: 13}),
    shape('circle', {class: `dot ${isPlain ? 'beat' : kind}`, r: isPlain ? 4.5 : 7.5}),
    shape('text', {}, words));
}

function drawMessage(group, message, scene, places, user) {
  const from = places.get(message.from);
  const to = places.get(message.to);
  const length = Math.hypot(to.x - from.x, to.y - from.y) || 1;
  const direction = {x: (to.x - from.x) / length, y: (to.y - from.y) / length};
  const progress = (scene.now - message.at) / (message.due - message.at);
  const margin = timerRadius + 12;
  const along = margin + (length - 2 * margin) * progress;
  // Each direction has its own side of the link, and the label stands further out on that side.
  const x = from.x + direction.x * along - direction.y * 8;
  const y = from.y + direction.y * along + direction.x * 8;
  const isBlocked = message.isLost && scene.isCut(message.from, message.to);
  fill(group, {
    class: 'flight',
    transform: `translate(${x} ${y})`,
    visibility: isBlocked && progress > 0.5 ? 'hidden' : 'visible',
  });
  const anchor = Math.abs(direction.y) < 0.3 ? 'middle' : direction.y > 0 ? 'end' : 'start';
  fill(group.lastChild, {x: -direction.y * 13, y: direction.x * 17 + 4, 'text-anchor': anchor});
  describe(group, `${message.from} → ${message.to}: ${message.text}. Click to drop it.`);
  group.press = () => user.act({kind: 'Drop', host: message.from, other: message.to, sent: message.at});
}

function makeClient({name}) {
  return shape('g', {class: 'caller'}, shape('rect', {x: -36, y: -14, width: 72, height: 28, rx: 14}),
    shape('text', {y: 4}, /^c\d+$/.test(name) ? `client ${name}` : name));
}

function makeServer({name}) {
  return button(
    shape('circle', {class: 'halo', r: timerRadius + 7}),
    shape('circle', {class: 'timer', r: timerRadius, pathLength: 1, transform: 'rotate(-90)'}),
    shape('circle', {class: 'body', r: serverRadius}),
    shape('text', {class: 'host', y: 0}, name),
    shape('text', {class: 'its-term', y: 16}),
    shape('text', {class: 'role'}),
    shape('text', {class: 'remark'}));
}

function drawServer(group, server, scene, places, user) {
  const [, timer, , , term, role, remark] = group.children;
  const isChosen = server.name === user.chosen;
  fill(group, {
    class: `server ${server.role} ${server.condition} ${termClass(isDown(server) ? 0 : server.term)}`,
    'aria-pressed': isChosen,
  });
  fill(timer, {'stroke-dasharray': `${timeLeft(server, scene.now)} 1`});
  term.textContent = `term ${server.term}`;
  role.textContent = roleOf(server);
  remark.textContent = remarkOn(server, scene);
  // The words stand on the outside of the ring.
  const side = places.get(server.name).x < ring.x - 1 ? -1 : 1;
  const words = {x: side * (timerRadius + 14), 'text-anchor': side < 0 ? 'end' : 'start'};
  fill(role, {...words, y: remark.textContent ? -2 : 5});
  fill(remark, {...words, y: 14});
  const ringText = server.role === 'Leader' ? '' : ' The ring is its election timer.';
  describe(group, `${server.name}: ${role.textContent} in term ${server.term}.${ringText}`);
  group.press = () => user.choose(server.name);
}

// The share of its election timer that a server has left.
function timeLeft({role, membership, timer}, now) {
  if (!timer || ['', 'Leader'].includes(role) || ['', 'Learner'].includes(membership)) return 0;
  return Math.max(0, (timer.ends - now) / Math.max(1, timer.ends - timer.at));
}

function roleOf({condition, role, membership}) {
  if (condition !== 'Running') return conditions[condition];
  if (role === 'Follower' && membership === 'Learner') return 'learner';
  if (role === 'Follower' && membership === '') return 'no member';
  return roles.get(role);
}

function remarkOn(server, {servers}) {
  if (server.condition === 'Paused') return `as ${roles.get(server.role) ?? 'it starts'}`;
  if (server.role === 'Candidate') {
    const votes = servers.filter(other => other.term === server.term && other.votedFor === server.name).length;
    return `${votes} ${votes === 1 ? 'vote' : 'votes'}`;
  }
  if (server.role !== 'Follower') return '';
  if (server.leader) return `of ${server.leader}`;
  return server.votedFor ? `voted for ${server.votedFor}` : '';
}
