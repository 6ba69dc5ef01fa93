// The layout. A lane has a band, and below it a strip for each kind of fault. Arrows use the space between lanes.

const names = 18 + Math.min(120, Math.max(16, ...run.lanes.map(name => widthOf(name, '600 13px'))));
const axis = 24, bandHeight = 24, stripHeight = 16;
const stripsOf = lane => [...new Set(inLane(run.spans, lane).map(span => span.what))].filter(what => what !== 'down');
const world = {top: axis, bottom: axis, strips: stripsOf(-1)};
let height = axis + world.strips.length * stripHeight + 14;
const lanes = run.lanes.map((name, lane) => {
  const top = height, strips = stripsOf(lane), states = inLane(run.states, lane);
  // Operations get a row of their own where they would hide the states.
  const operationsTop = top + (states.length && inLane(run.operations, lane).length ? bandHeight : 0);
  height = operationsTop + bandHeight + strips.length * stripHeight + (run.lanes.length > 8 ? 18 : 26);
  return {name, top, operationsTop, bottom: operationsTop + bandHeight, strips, bands: bandsOf(states)};
});
height -= 8;

// The picture. Arrows lie behind the bands, and a label appears only if it fits, so all text stays readable.

function draw() {
  const width = svg.clientWidth || 1000, scale = (width - names) / (to - from);
  const x = at => names + (at - from) * scale;
  const isInView = at => at >= from && at <= to;
  const parts = [], labels = [], taken = new Map();
  const add = (name, attributes, ...text) => parts[parts.push(shape(name, attributes, ...text)) - 1];
  const classOf = (name, event) => name + (event === chosen ? ' chosen' : '');

  // Adds a box from time a to time b, with the first of the texts that fits into a free part of it.
  function box(a, b, y, h, name, event, texts, textClass = '') {
    if (b < from || a > to) return;
    const left = Math.max(x(a), names), right = Math.max(Math.min(x(b), width), left + 3);
    add('rect', {class: classOf(name, event), x: left, y, width: right - left, height: h, rx: 2}).event = event;
    // Boxes are added from the front to the back, so earlier ones hide parts of this one.
    const row = taken.get(y) ?? taken.set(y, []).get(y);
    let free = [[left, right]];
    for (const [l, r] of right - left > 12 ? row : [])
      free = free.flatMap(([p, q]) => [[p, Math.min(q, l)], [Math.max(p, r), q]]).filter(([p, q]) => q - p > 12);
    row.push([left, right]);
    const [start, end] = free.sort((p, q) => q[1] - q[0] - (p[1] - p[0]))[0] ?? [0, 0];
    const text = end - start > 12 && texts.find(each => widthOf(each) + 8 <= end - start);
    if (text) labels.push(shape('text', {class: `label ${textClass}`, x: start + 4, y: y + h / 2 + 4}, text));
  }

  for (const event of events.filter(each => each.span)) {
    const {lane, what, text, from: a, to: b} = event.span, {top, bottom, strips} = lanes[lane] ?? world;
    if (what === 'down') box(a, b, top, bandHeight, 'span down', event, [what], 'inverse');
    else box(a, b, bottom + strips.indexOf(what) * stripHeight, stripHeight, 'span', event,
      lane < 0 ? [`${what}: ${text}`, what] : [what], 'trouble');
  }
  for (const event of events.filter(each => each.operation).sort((a, b) => b.isWrong - a.isWrong)) {
    const o = event.operation, words = o.text.split(' ');
    const texts = [o.text, o.text.replace(/, called at .*/, ''), words.slice(1, 3).join(' '), words[1] ?? '']
      .filter(text => text === o.text || text.split('"').length % 2);
    box(o.from, o.to, lanes[o.lane].operationsTop, bandHeight,
      `operation${o.isWrong ? ' wrong' : ''}${o.outcome === 'done' ? '' : ' lost'}`, event, texts,
      o.isWrong ? 'wrong' : '');
  }
  for (const {name, top, bands} of lanes) {
    bands.forEach(({at, role, term}, i) => {
      const until = bands[i + 1]?.at ?? run.end, said = roles.get(role) ?? role;
      const texts = [roleText({role, term}), ...hasTerms ? [`${said} ${term}`, `term ${term}`, `${term}`] : []];
      box(at, until, top, bandHeight, bandClass(role, term),
        {at, isBand: true, text: `${name}  ${texts[0]}, from ${seconds(at)} until ${seconds(until)}`}, texts,
        role === 'Leader' ? 'inverse' : '');
    });
  }
  const boxes = parts.splice(0).reverse();

  const step = [...Array(12).keys()].flatMap(power => [1, 2, 5].map(n => n * 10 ** power)).find(n => n * scale > 84);
  for (let at = Math.max(0, Math.ceil(from / step)) * step; at <= to; at += step) {
    const text = (at / 1e6).toFixed(Math.max(0, 6 - Math.floor(Math.log10(step)))) + ' s';
    add('line', {class: 'grid', x1: x(at), x2: x(at), y1: 6, y2: height});
    if (x(at) + widthOf(text) + 4 < (run.violation && at <= run.end ? Math.min(width, x(run.end)) : width))
      add('text', {class: 'time', x: x(at) + 4, y: 16}, text);
  }
  if (run.detailsFrom > Math.max(from, 0))
    add('rect', {class: 'outline', x: 0, y: axis - 4, width: x(Math.min(run.detailsFrom, to)), height});
  for (const {top} of lanes)
    add('line', {class: 'grid', x1: names, x2: width, y1: top + bandHeight / 2, y2: top + bandHeight / 2});
  for (const event of events) {
    const m = event.message;
    if (!m || m.arrived < from || m.sent > to || !isDrawn(event)) continue;
    const [sender, receiver] = [lanes[m.from], lanes[m.to]], isDownward = m.from < m.to;
    const ends = {x1: x(m.sent), y1: isDownward ? edge(m.from, m.sent) : sender.top,
      x2: x(m.arrived), y2: isDownward ? receiver.top : edge(m.to, m.arrived)};
    // A message that does not arrive ends in the gap before its receiver, where no band hides its tip.
    if (fates[m.kind]) ends.y2 += isDownward ? -9 : 9;
    const name = `message ${event.kind}${isDecisive(event) ? ' decisive' : ''}`;
    add('line', {class: classOf(name, event), ...arrowOf(event.kind), ...ends});
    add('line', {class: 'hit', ...ends}).event = event;
  }
  if (isInView(chosen.at) && chosen.kind !== 'failure')
    add('line', {class: 'moment', x1: x(chosen.at), x2: x(chosen.at), y1: axis - 4, y2: height});
  parts.push(...boxes);
  for (const event of events) {
    if (event.lane === undefined || !isInView(event.at) || !isDrawn(event)) continue;
    const [name, attributes] = marks[event.kind](x(event.at), lanes[event.lane]?.top ?? axis);
    add(name, {class: classOf(event.kind, event), ...attributes}).event = event;
  }
  if (run.violation && isInView(run.end))
    add('line', {class: 'end', x1: x(run.end), x2: x(run.end), y1: 0, y2: height}).event = events.at(-1);
  add('rect', {class: 'margin', x: 0, y: 0, width: names - 1, height});
  for (const {name, top} of lanes) {
    const isLong = widthOf(name, '600 13px') > names - 17;
    const squeezed = isLong ? {textLength: names - 18, lengthAdjust: 'spacingAndGlyphs'} : {};
    add('text', {class: 'name', x: 10, y: top + 17, ...squeezed}, name);
  }
  svg.setAttribute('height', height);
  svg.classList.toggle('crowded', parts.filter(part => part.event?.message).length > width / 2);
  svg.replaceChildren(markers, ...parts, ...labels);
}

// The lower edge of a lane at a time: that of its band, or of its lowest fault.
function edge(lane, at) {
  const {bottom, strips} = lanes[lane];
  const active = strips.length ? run.spans.filter(span => span.lane === lane && span.from <= at && at <= span.to) : [];
  return bottom + stripHeight * Math.max(0, ...active.map(span => strips.indexOf(span.what) + 1));
}

// The shapes of events without a duration. They sit on the upper edge of a band.
const marks = {
  flush: (x, y) => ['rect', {x: x - 1, y, width: 2, height: 4}],
  note: (x, y) => ['circle', {cx: x, cy: y - 1, r: 2.5}],
  fault: (x, y) => ['path', {d: `M${x} ${y - 7}l5 5l-5 5l-5 -5z`}],
};
const arrowOf = kind => ({'marker-start': 'url(#tail)', 'marker-end': kind === 'lost' ? 'url(#cross)' : 'url(#head)'});
const marker = (id, refX, content) => shape('marker',
  {id, refX, refY: 4, markerWidth: 8, markerHeight: 8, markerUnits: 'userSpaceOnUse', orient: 'auto'}, content);
const markers = shape('defs', {},
  marker('head', 8, shape('path', {d: 'M1 1L8 4L1 7z', fill: 'context-stroke'})),
  marker('cross', 4, shape('path', {d: 'M0 0L8 8M8 0L0 8', stroke: 'context-stroke', 'stroke-width': 2})),
  marker('tail', 2, shape('circle', {cx: 4, cy: 4, r: 2, fill: 'context-stroke'})));

// The legend. It names only what this run has. A checkbox hides a kind of event.

function legend() {
  const sample = made => shape('svg', {width: 24, height: 14, 'aria-hidden': true}, made);
  const block = name => sample(shape('rect', {class: name, x: 1, y: 1, width: 22, height: 12, rx: 2}));
  const line = kind =>
    sample(shape('line', {class: `message ${kind}`, x1: 1, x2: 20, y1: 7, y2: 7, ...arrowOf(kind)}));
  const mark = kind => {
    const [name, attributes] = marks[kind](12, kind === 'flush' ? 5 : 9);
    return sample(shape(name, {class: kind, ...attributes}));
  };
  const hasRole = (...some) => run.states.some(state => some.includes(state.role));
  const faults = [...new Set(run.spans.map(span => span.what))].filter(what => what !== 'down');
  const fixed = [
    [hasRole('Leader'), block('band Leader term'), 'leader'],
    [hasRole('Candidate', 'PreCandidate'), block('band Candidate term'), 'candidate'],
    [hasRole('Follower'), block('band term'), 'follower (each term has a colour)'],
    ...ownRoles.slice(0, 6).map(role => [!hasTerms, block(bandClass(role, 0)), role]),
    [faults.length, block('span'), faults.join(', ')],
    [run.spans.some(span => span.what === 'down'), block('span down'), 'down'],
    [run.operations.some(o => o.outcome === 'done'), block('operation'), 'operation'],
    [run.operations.some(o => o.outcome !== 'done'), block('operation lost'), 'operation without a result'],
    [run.operations.some(o => o.isWrong), block('operation wrong'), 'operations that contradict each other'],
    [run.detailsFrom, block('outline'), 'details are left out'],
    [run.violation, sample(shape('line', {class: 'end', x1: 18, x2: 18, y1: 0, y2: 14})), 'failure'],
  ].filter(([isUsed]) => isUsed).map(([, picture, text]) => html('span', {}, picture, text));
  const kinds = new Set(events.map(event => event.kind));
  const switches = [
    ...run.legend.map(({kind, name}) => [kind, kind, line(kind), name]),
    ['client', 'clients', line('client'), 'client messages'],
    ['beat', 'heartbeats', line('beat'), 'heartbeats'],
    ['lost', 'losses', line('lost'), 'lost messages'],
    ['underway', 'underway', line('underway'), 'in flight at the failure'],
    ['flush', 'flushes', mark('flush'), 'disk flushes'], ['fault', 'faults', mark('fault'), 'other faults'],
    ['note', 'notes', mark('note'), 'log lines'],
  ].filter(([kind]) => kinds.has(kind)).map(([kind, id, picture, text]) => {
    const box = html('input', {type: 'checkbox', id});
    box.checked = !hiddenKinds.has(kind);
    box.onchange = () => { hiddenKinds[box.checked ? 'delete' : 'add'](kind); draw(); list(); };
    return html('label', {}, box, picture, text);
  });
  byId('legend').replaceChildren(...fixed, ...switches);
}
