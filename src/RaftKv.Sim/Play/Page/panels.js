// The parts around the stage: the logs, the sentences, the checks, and the bands of the slider.

import {bandsOf, byId, fill, html, logTable, shape, showText, termClass} from './page-shared.js';
import {countUntil, entriesOf, isDown, seconds} from './film.js';

const shownSentences = 40;
const boxWidth = 58;

// Each check has a name, an explanation, and a pattern for the properties of the simulator that belong to it.
const checks = [
  ['One leader per term', 'Election Safety (figure 3): no term has two leaders.', /election safety|vote/],
  ['Logs match', 'Log Matching (figure 3): the same index and term mean the same log up to there.', /log (matching|terms)|append-only|view of its leader/],
  ['Commits stay', 'Leader Completeness (figure 3): every later leader has a committed entry.', /completeness|immutable|lacks a committed/],
  ['Disk first', 'Persistent state (figure 2) is on disk before a reply or a commit relies on it.', /durable|on the disks|match index|recovered/],
  ['Same state', 'State Machine Safety (figure 3): all servers apply the same entry at an index.', /state machine|equal states/],
  ['Linearizable', '§8: each call appears to take effect once, between its start and its answer.', /lineariz|a read (sees|is)|model|one result/],
];

const drawn = new Map();

// Draws a panel only if one of the values that it depends on has changed. The page draws 60 times a second.
export function whenChanged(panel, values, draw) {
  const before = drawn.get(panel);
  if (before?.length === values.length && before.every((value, position) => value === values[position])) return;
  drawn.set(panel, values);
  draw(byId(panel));
}

// A click is lost if the text of its button is replaced meanwhile.
export function setText(id, text) {
  whenChanged(id, [text], element => element.textContent = text);
}

const isFolded = () => !byId('unfold').checked;

export function drawLogs(run, {servers}) {
  const versions = servers.flatMap(server => [server.terms, server.keys, server.condition]);
  whenChanged('table', [byId('table').clientWidth, isFolded(), ...versions], panel => {
    const rows = servers.map(server => ({...server, entries: entriesOf(run.film, server)}));
    // Boxes and keys differ in width, so the oldest columns go until the rest fits.
    for (let most = Math.ceil(panel.clientWidth / boxWidth) + 2; most >= 2; most--) {
      panel.replaceChildren(logTable(rows, most, boxOf, keysOf));
      panel.querySelector('tr').append(html('th', {class: 'keys', scope: 'col'}, 'keys'));
      if (panel.scrollWidth <= panel.clientWidth) break;
    }
  });
}

function boxOf({index, term, label, text, isInternal}, server) {
  const box = isInternal && isFolded()
    ? html('td', {class: 'folded'})
    : html('td', {}, html('span', {}, label), html('small', {}, `term ${term}`));
  box.classList.toggle('volatile', index > server.durable);
  box.classList.toggle('write', label.includes(' = '));
  box.tip = `entry ${index} of term ${term}: ${text}`;
  return box;
}

function keysOf(server) {
  const keys = server.keys.map(text => Object.assign(html('code', {}, text), {tip: text}));
  return html('td', {class: 'keys'}, ...keys.length ? keys : [isDown(server) ? 'down' : 'none']);
}

// The newest sentence is at the top. A click on a sentence goes back to its time.
export function drawStory(run, now, goTo) {
  const {sentences} = run.film;
  const count = countUntil(sentences, now);
  whenChanged('story', [run, count, isFolded()], panel => {
    const shown = sentences.slice(0, count).filter(({topic}) => topic !== 'Internal' || !isFolded())
      .slice(-shownSentences).reverse();
    panel.replaceChildren(...shown.map(({at, topic, text}) => {
      const line = html('li', {class: at === shown[0].at ? 'newest' : ''},
        html('i', {class: `dot ${topic.toLowerCase()}`}), html('span', {}, text), html('time', {}, seconds(at)));
      line.onclick = () => goTo(at);
      return line;
    }));
    if (!count) panel.append(html('li', {class: 'newest'}, 'Each server waits for a leader until its timeout ends.'));
  });
}

// The simulator has checked the whole run. So all checks hold until its failure, if it has one.
export function drawChecks(run, now) {
  const hasFailed = run.verdict === 'Failed' && now >= run.end;
  whenChanged('checks', [run, hasFailed], panel => {
    const broken = hasFailed ? checks.find(([, , pattern]) => pattern.test(run.property)) : null;
    const verdictOn = check => {
      if (check === broken) return 'broken';
      return check === checks.at(-1) && run.verdict === 'Undecided' ? 'undecided' : 'holds';
    };
    panel.replaceChildren(...checks.map(check => chip(check[0], check[1], verdictOn(check))));
    if (hasFailed && !broken) panel.append(chip(run.property, run.rule, 'broken'));
    byId('failure').hidden = !hasFailed;
    byId('failure').replaceChildren(html('b', {}, `Violated: ${run.violation}`), html('p', {}, run.rule ?? ''));
  });
}

function chip(name, explanation, verdict) {
  const mark = {holds: '✓', broken: '✗', undecided: '?'}[verdict];
  const made = html('li', {class: verdict, tabindex: 0, 'aria-label': `${name}: ${verdict}. ${explanation}`},
    `${mark} ${name}`);
  made.tip = explanation;
  return made;
}

// The track of the slider has a band for each server, as the timeline has, and a mark for each action.
export function drawBands(run) {
  whenChanged('bands', [run], panel => {
    const lanes = Object.values(run.film.servers);
    const share = at => 1000 * Math.min(at, run.end) / run.end;
    const bands = lanes.flatMap((frames, lane) => bandsOf(frames).map(({at, role, term}, position, all) => {
      const width = share(all[position + 1]?.at ?? run.end) - share(at);
      const name = role ? `band ${role} ${termClass(term)}` : 'absent';
      return shape('rect', {class: name, x: share(at), y: lane + 0.08, width, height: 0.84});
    }));
    const marks = run.actions.map(({at}) =>
      shape('line', {class: 'action', x1: share(at), x2: share(at), y1: 0, y2: lanes.length}));
    fill(panel, {viewBox: `0 0 1000 ${lanes.length}`}).replaceChildren(...bands, ...marks);
  });
}

// Shows the explanation of an element while the pointer or the focus is on it.
export function showTips() {
  const tip = byId('tip');
  function show({target}) {
    let owner = target;
    while (owner && !owner.tip) owner = owner.parentElement;
    tip.hidden = !owner;
    if (!owner) return;
    const box = owner.getBoundingClientRect();
    showText(tip, owner.tip);
    tip.style.left = '0';
    const left = box.left + box.width / 2 - tip.offsetWidth / 2;
    tip.style.left = `${Math.max(4, Math.min(left, innerWidth - tip.offsetWidth - 20))}px`;
    tip.style.top = `${box.top + box.height / 2 + Math.min(box.height / 2, 50) + 6}px`;
  }
  document.addEventListener('pointerover', show);
  document.addEventListener('focusin', event => event.target.matches(':focus-visible') && show(event));
  document.addEventListener('pointerdown', () => tip.hidden = true);
}
