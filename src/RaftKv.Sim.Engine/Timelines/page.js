const run = JSON.parse(document.getElementById('data').textContent);
const svg = document.getElementById('view'), detail = document.getElementById('detail');
const names = 64, top = 26, laneHeight = 46;
const height = top + run.lanes.length * laneHeight + 8;
const seconds = micros => (micros / 1e6).toFixed(micros % 1000 ? 6 : 3) + ' s';
const middle = lane => top + lane * laneHeight + laneHeight / 2;

// Every event once, in order: the arrow keys and the list below the picture step through them.
const events = [
  ...run.messages.map(m => ({at: m.arrived, kind: m.kind, message: m,
    text: `${run.lanes[m.from]} → ${run.lanes[m.to]}  ${m.text}  (sent at ${seconds(m.sent)})`})),
  ...run.states.map(s => ({at: s.at, kind: 'state', lane: s.lane, text: `${run.lanes[s.lane]}  ${s.text}`})),
  ...run.operations.map(o => ({at: o.from, kind: 'operation', operation: o, isWrong: o.isWrong,
    text: `${o.text}  (${o.outcome} at ${seconds(o.to)})`})),
  ...run.spans.map(s => ({at: s.from, kind: 'span', span: s,
    text: `${s.lane < 0 ? '' : run.lanes[s.lane] + '  '}${s.what}: ${s.text}, until ${seconds(s.to)}`})),
  ...run.notes.map(n => ({at: n.at, kind: 'note', lane: n.lane, text: n.text})),
  ...run.flushes.map(f => ({at: f.at, kind: 'flush', lane: f.lane, text: f.text})),
].sort((a, b) => a.at - b.at);
if (run.violation) events.push({at: run.end, kind: 'failure', isWrong: true, text: run.violation});

let from = 0, to = Math.max(run.end, 1), chosen = null;
const shows = event => (event.kind !== 'beat' || document.getElementById('heartbeats').checked)
  && (event.kind !== 'flush' || document.getElementById('flushes').checked)
  && (event.kind !== 'client' || document.getElementById('clients').checked);

function element(name, attributes, text) {
  const made = document.createElementNS('http://www.w3.org/2000/svg', name);
  for (const key in attributes) made.setAttribute(key, attributes[key]);
  if (text !== undefined) made.textContent = text;
  return made;
}

function draw() {
  const width = svg.clientWidth || 1000, scale = (width - names) / (to - from);
  const x = at => names + (at - from) * scale;
  const parts = [];
  const add = (name, attributes, text) => parts[parts.push(element(name, attributes, text)) - 1];
  const pick = (shape, event) => { shape.onclick = () => choose(event); return shape; };
  // The part of [a, b] that is in view, or nothing.
  const clip = (a, b) => b < from || a > to ? null : [Math.max(x(a), names), Math.min(x(b), width)];
  svg.setAttribute('height', height);

  const steps = [1, 2, 5].flatMap(n => [1, 10, 100, 1e3, 1e4, 1e5, 1e6, 1e7].map(power => n * power)).sort((a, b) => a - b);
  const step = steps.find(each => each * scale > 90) ?? 1e8;
  for (let at = Math.ceil(from / step) * step; at <= to; at += step) {
    add('line', {class: 'grid', x1: x(at), x2: x(at), y1: top - 6, y2: height});
    add('text', {x: x(at) + 3, y: 12}, step < 1e3 ? (at / 1e6).toFixed(6) + ' s' : (at / 1e6).toFixed(3) + ' s');
  }
  run.lanes.forEach((name, lane) => {
    const states = run.states.filter(state => state.lane === lane);
    states.forEach((state, i) => {
      const place = clip(state.at, states[i + 1]?.at ?? run.end);
      if (!place) return;
      add('rect', {class: state.role, x: place[0], width: Math.max(place[1] - place[0], 0.5), y: middle(lane) - 14, height: 28});
      const isNew = i === 0 || states[i - 1].term !== state.term || states[i - 1].role !== state.role;
      const room = place[1] - place[0];
      if (room > 44) add('text', {x: place[0] + 3, y: middle(lane) - 3},
        (isNew || state.at < from ? `${state.role === 'Leader' ? 'leads ' : ''}term ${state.term}` : '').slice(0, room / 6));
      if (room > 60) add('text', {x: place[0] + 3, y: middle(lane) + 10}, state.text.replace(/^.*?(commit)/, '$1').slice(0, room / 5.6));
    });
  });
  for (const event of events) {
    if (event.kind !== 'span') continue;
    const {lane, what, from: a, to: b} = event.span, place = clip(a, b);
    if (!place) continue;
    const [y, h] = lane < 0 ? [top, height - top] : [middle(lane) - 17, 34];
    pick(add('rect', {class: what.split(' ')[0], x: place[0], width: Math.max(place[1] - place[0], 2), y, height: h}), event);
    if (lane >= 0 && place[1] - place[0] > 40) add('text', {x: place[0] + 4, y: middle(lane) + 22}, what);
  }
  for (const event of events) {
    if (event.kind !== 'operation') continue;
    const o = event.operation, place = clip(o.from, o.to);
    if (!place) continue;
    const state = (o.isWrong ? ' wrong' : '') + (o.outcome === 'done' ? '' : ' lost') + (event === chosen ? ' chosen' : '');
    pick(add('rect', {class: 'operation' + state, rx: 3, x: place[0], width: Math.max(place[1] - place[0], 3),
      y: middle(o.lane) - 11, height: 22}), event);
    const label = add('text', {class: o.isWrong ? 'wrong' : '', x: place[0] + 4, y: middle(o.lane) + 4, 'pointer-events': 'none'},
      o.text.slice(0, Math.max(0, (place[1] - place[0] - 6) / 6)));
    if (o.isWrong && place[1] - place[0] < 60) { label.textContent = o.text; label.setAttribute('class', ''); label.setAttribute('y', middle(o.lane) + 22); }
  }
  for (const event of events) {
    const m = event.message;
    if (!m || m.arrived < from || m.sent > to || m.from < 0 || !shows(event)) continue;
    const ends = {x1: x(m.sent), y1: middle(m.from), x2: x(m.arrived), y2: middle(m.to)};
    add('line', {class: `message ${event.kind}${event === chosen ? ' chosen' : ''}`, 'marker-end': 'url(#tip)', ...ends});
    pick(add('line', {class: 'hit', ...ends}), event);
  }
  for (const event of events) {
    if (event.kind !== 'note' || event.at < from || event.at > to) continue;
    const y = event.lane < 0 ? top - 4 : middle(event.lane) - 18;
    pick(add('circle', {class: 'note' + (event === chosen ? ' chosen' : ''), cx: x(event.at), cy: y, r: 3}), event);
  }
  for (const event of events) {
    if (event.kind !== 'flush' || event.at < from || event.at > to || !shows(event)) continue;
    pick(add('rect', {class: 'flush' + (event === chosen ? ' chosen' : ''), x: x(event.at) - 1.5, width: 3,
      y: middle(event.lane) + 12, height: 6}), event);
  }
  if (run.violation && run.end >= from && run.end <= to)
    add('line', {class: 'end', x1: x(run.end), x2: x(run.end), y1: 0, y2: height});
  if (chosen && chosen.at >= from && chosen.at <= to)
    add('line', {class: 'grid', x1: x(chosen.at), x2: x(chosen.at), y1: top, y2: height, 'stroke-dasharray': '2 3'});
  add('rect', {x: 0, y: 0, width: names, height, fill: 'var(--paper)'});
  run.lanes.forEach((name, lane) => add('text', {class: 'name', x: 10, y: middle(lane) + 4}, name));
  const tip = element('marker', {id: 'tip', viewBox: '0 0 8 8', refX: 7, refY: 4, markerWidth: 6, markerHeight: 6, orient: 'auto'});
  tip.append(element('path', {d: 'M0 0L8 4L0 8z', fill: 'context-stroke'}));
  svg.replaceChildren(tip, ...parts);
}

function look(a, b) {
  const least = 200, span = Math.max(b - a, least);
  from = Math.max(a, -span * 0.05);
  to = from + span;
  draw();
}

function zoom(factor, at = chosen && chosen.at >= from && chosen.at <= to ? chosen.at : (from + to) / 2) {
  look(at - (at - from) * factor, at + (to - at) * factor);
}

const actions = {
  failure: () => { look(run.end - run.end / 12 - 3e4, run.end + run.end / 100 + 3e3); choose(events.at(-1)); },
  all: () => look(-run.end * 0.01, run.end * 1.02),
  in: () => zoom(0.6),
  out: () => zoom(1.6),
};

function choose(event) {
  if (!event) return;
  chosen = event;
  detail.textContent = `${seconds(event.at)}  ${event.text}`;
  if (event.at < from || event.at > to) look(event.at - (to - from) / 2, event.at + (to - from) / 2);
  else draw();
  list();
}

function step(direction) {
  const visible = events.filter(shows);
  const now = visible.indexOf(chosen);
  choose(visible[Math.min(Math.max(now < 0 ? visible.findIndex(event => event.at >= from) : now + direction, 0), visible.length - 1)]);
}

// A window of the list around the chosen event: tens of thousands of lines would be slow.
function list() {
  const visible = events.filter(shows), now = Math.max(visible.indexOf(chosen), 0);
  document.getElementById('events').replaceChildren(...visible.slice(Math.max(0, now - 12), now + 13).map(event => {
    const line = document.createElement('li');
    line.textContent = `${seconds(event.at).padStart(13)}  ${event.text}`;
    line.className = (event === chosen ? 'chosen ' : '') + (event.isWrong ? 'wrong' : '');
    line.onclick = () => choose(event);
    return line;
  }));
}

document.getElementById('legend').innerHTML = [...run.legend.map(each => [each.kind, each.name]), ['client', 'clients']]
  .map(([kind, text]) => `<b style="color:var(--${kind})">→</b> ${text}`).join(' &nbsp;') + ' &nbsp;<b style="color:var(--ink)">▮</b> flush';
for (const button of document.querySelectorAll('[data-do]')) button.onclick = actions[button.dataset.do];
for (const box of document.querySelectorAll('input')) box.onchange = () => { draw(); list(); };
document.addEventListener('keydown', event => {
  if (event.ctrlKey || event.altKey || event.metaKey) return;
  const pan = sign => look(from + sign * (to - from) / 4, to + sign * (to - from) / 4);
  const keys = {ArrowRight: () => event.shiftKey ? pan(1) : step(1), ArrowLeft: () => event.shiftKey ? pan(-1) : step(-1),
    '+': actions.in, '=': actions.in, '-': actions.out, f: actions.failure, a: actions.all, End: actions.failure, Home: actions.all};
  if (keys[event.key]) { keys[event.key](); event.preventDefault(); }
});
svg.addEventListener('wheel', event => {
  event.preventDefault();
  const at = from + (event.offsetX - names) / (svg.clientWidth - names) * (to - from);
  if (event.shiftKey || Math.abs(event.deltaX) > Math.abs(event.deltaY)) {
    const by = (event.deltaX || event.deltaY) / svg.clientWidth * (to - from);
    look(from + by, to + by);
  } else zoom(event.deltaY < 0 ? 0.8 : 1.25, at);
}, {passive: false});
let dragged = null;
svg.addEventListener('pointerdown', event => { dragged = {x: event.clientX, from, to}; });
addEventListener('pointerup', () => { dragged = null; });
svg.addEventListener('pointermove', event => {
  if (!dragged || Math.abs(event.clientX - dragged.x) < 4) return;
  const by = (dragged.x - event.clientX) / (svg.clientWidth - names) * (dragged.to - dragged.from);
  look(dragged.from + by, dragged.to + by);
});
addEventListener('resize', draw);
actions.failure();
