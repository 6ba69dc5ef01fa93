// The address keeps the run, so that a reload loses nothing:
// #LESSON?hash=TRACE_HASH&origin=RUN&at=TIME&server=NAME&duration=TIME&actions=JSON
// The run of the command line has no name. Its origin is a run that any `play` can open, and its actions do the rest.

const hashOf = run => run.traceHash.slice(0, 12);

// The address of the run in view. Any other one is a link that is yet to be opened, or cannot be, and must stay.
let ownHash = null;

// Returns the lesson's name, the other parts that the address has, and a test for its run.
export function readAddress(hash) {
  const [lesson, query] = hash.slice(1).split('?');
  const parts = new URLSearchParams(query);
  const damaged = new Error('The address is damaged or incomplete, so its run cannot be opened.');
  const [at, duration] = ['at', 'duration'].map(name => parts.has(name) ? Number(parts.get(name)) : null);
  let actions;
  try {
    actions = JSON.parse(parts.get('actions'));
  } catch {
    throw damaged;
  }
  if (query && !parts.has('hash')) throw damaged;
  if ([at, duration].some(time => time !== null && !(Number.isSafeInteger(time) && time >= 0))) throw damaged;
  if (actions !== null && !(Array.isArray(actions) && actions.every(each => each?.at >= 0))) throw damaged;
  const names = run => !query || parts.get('hash') === hashOf(run);
  return {lesson, origin: parts.get('origin'), server: parts.get('server'), at, duration, actions, names};
}

export const ownsAddress = () => location.hash === ownHash;

export function takeAddress(hash) {
  ownHash = hash;
}

// The browser's Back then returns to the address before.
export function beginAddress() {
  history.pushState(null, '');
  ownHash = location.hash;
}

export function writeAddress({lesson, now, run, hasActed}, {chosen, hasChosen}) {
  if (!ownsAddress()) return;
  const parts = new URLSearchParams({hash: hashOf(run)});
  if (run.origin) parts.set('origin', run.origin);
  parts.set('at', Math.floor(now));
  if (hasChosen) parts.set('server', chosen);
  if (run.isOpenEnded) parts.set('duration', run.duration);
  if (hasActed || (run.origin && run.actions.length)) parts.set('actions', JSON.stringify(run.actions));
  const hash = `#${lesson ?? ''}?${parts}`;
  if (hash !== location.hash) history.replaceState(null, '', hash);
  ownHash = location.hash;
}
