// The list, and moving around.

// The position of the chosen event, or of the last one before the chosen moment.
function position(visible) {
  return visible.includes(chosen) ? visible.indexOf(chosen) : visible.findLastIndex(event => event.at <= chosen.at);
}

// A window of the list around the chosen event: tens of thousands of lines would be slow.
function list() {
  const visible = events.filter(isListed), now = position(visible), box = byId('events');
  const first = Math.max(0, Math.min(now - 40, visible.length - 81));
  box.replaceChildren(...visible.slice(first, first + 81).map(event => {
    const line = html('li', {class: (event === chosen ? 'chosen ' : '') + (event.isWrong ? 'wrong' : '')},
      `${seconds(event.at).padStart(12)}  ${event.text}`);
    line.onclick = () => choose(event);
    return line;
  }));
  box.scrollTop = (box.children[now - first]?.offsetTop ?? 0) - box.clientHeight / 2;
}

function look(a, b) {
  const span = Math.min(Math.max(b - a, 200), run.end * 4 + 200);
  from = Math.min(Math.max(a, -span * 0.05), run.end);
  to = from + span;
  draw();
}

function zoom(factor, at = chosen.at >= from && chosen.at <= to ? chosen.at : (from + to) / 2) {
  look(at - (at - from) * factor, at + (to - at) * factor);
}

function choose(event) {
  if (!event) return;
  chosen = event;
  showText(byId('detail'), `${seconds(event.at)}  ${event.text}`);
  if (event.at < from || event.at > to) look(event.at - (to - from) / 2, event.at + (to - from) / 2);
  else draw();
  showLogs();
  list();
}

function step(direction) {
  const visible = events.filter(isListed);
  choose(visible[position(visible) + (direction < 0 && !visible.includes(chosen) ? 0 : direction)]);
}

function lookToEnd(start) {
  const span = Math.max(run.end - start, 200);
  look(start - span * 0.03, run.end + span * 0.02);
}

// The failure, together with the decisive events and the operations that contradict each other.
const opening = Math.min(run.opensAt ?? Math.max(0, run.end - run.end / 12 - 3e4),
  ...run.operations.filter(operation => operation.isWrong).map(operation => operation.from));
const actions = {
  failure: () => { lookToEnd(opening); choose(events.at(-1)); },
  all: () => lookToEnd(0),
  in: () => zoom(0.6),
  out: () => zoom(1.6),
  previous: () => step(-1),
  next: () => step(1),
};

for (const button of document.querySelectorAll('[data-do]')) button.onclick = actions[button.dataset.do];
document.addEventListener('keydown', event => {
  if (event.ctrlKey || event.altKey || event.metaKey) return;
  const pan = sign => look(from + sign * (to - from) / 4, to + sign * (to - from) / 4);
  const move = sign => () => event.shiftKey ? pan(sign) : step(sign);
  const keys = {ArrowRight: move(1), ArrowLeft: move(-1), '+': actions.in, '=': actions.in, '-': actions.out,
    f: actions.failure, a: actions.all, End: actions.failure, Home: actions.all};
  if (keys[event.key]) { keys[event.key](); event.preventDefault(); }
});

const timeAt = pointer =>
  from + (pointer.clientX - svg.getBoundingClientRect().left - names) / (svg.clientWidth - names) * (to - from);
svg.addEventListener('wheel', event => {
  if (event.ctrlKey || event.metaKey) zoom(event.deltaY < 0 ? 0.8 : 1.25, timeAt(event));
  else if (event.shiftKey || Math.abs(event.deltaX) > Math.abs(event.deltaY)) {
    const by = (event.deltaX || event.deltaY) / svg.clientWidth * (to - from);
    look(from + by, to + by);
  } else return;
  event.preventDefault();
}, {passive: false});

let pressed = null;
svg.addEventListener('pointerdown', pointer => {
  if (pointer.button !== 0) return;
  pressed = {x: pointer.clientX, from, to, event: pointer.target.event};
  // Each move draws new shapes, so the pointer must belong to the picture itself.
  svg.setPointerCapture(pointer.pointerId);
});
svg.addEventListener('pointermove', pointer => {
  if (!pressed || !(pressed.isDrag ||= Math.abs(pointer.clientX - pressed.x) > 4)) return;
  const by = (pressed.x - pointer.clientX) / (svg.clientWidth - names) * (pressed.to - pressed.from);
  look(pressed.from + by, pressed.to + by);
});
svg.addEventListener('pointerup', pointer => {
  if (pressed && !pressed.isDrag) {
    const {event} = pressed, at = Math.round(Math.min(Math.max(timeAt(pointer), 0), run.end));
    // A click on a long shape means the moment under the pointer.
    choose(event && !event.isBand && !event.span ? event : {at, text: event?.text ?? ''});
  }
  pressed = null;
});
svg.addEventListener('pointercancel', () => { pressed = null; });
document.addEventListener('pointerover', ({target, clientX, clientY}) => {
  const text = target.event ? `${seconds(target.event.at)}  ${target.event.text}` : target.tip;
  tip.hidden = !text;
  if (!text) return;
  showText(tip, text);
  tip.style.left = '0';
  tip.style.left = `${Math.max(0, Math.min(clientX + 10, innerWidth - tip.offsetWidth - 20))}px`;
  tip.style.top = `${clientY + 16 + tip.offsetHeight > innerHeight ? clientY - tip.offsetHeight - 8 : clientY + 16}px`;
});
addEventListener('resize', () => { draw(); showLogs(); });

if (!run.violation) {
  byId('violation').className = 'held';
  document.querySelector('[data-do=failure]').textContent = 'End';
}
legend();
actions.failure();
