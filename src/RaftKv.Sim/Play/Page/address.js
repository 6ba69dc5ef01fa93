// The address keeps the run, so that a reload loses nothing: #LESSON?at=TIME&actions=JSON.

// Returns the lesson's name, and the time and the actions if the address has them.
export function readAddress() {
  const [lesson, query] = location.hash.slice(1).split('?');
  const parts = new URLSearchParams(query);
  const damaged = new Error('The address is damaged or incomplete, so its run cannot be opened.');
  const at = parts.has('at') ? Number(parts.get('at')) : null;
  let actions;
  try {
    actions = JSON.parse(parts.get('actions'));
  } catch {
    throw damaged;
  }
  if (at !== null && !(Number.isSafeInteger(at) && at >= 0)) throw damaged;
  if (actions !== null && !(Array.isArray(actions) && actions.every(each => each?.at >= 0))) throw damaged;
  return {lesson, at, actions};
}

export function writeAddress({lesson, now, run, hasActed}) {
  const parts = new URLSearchParams({at: Math.floor(now)});
  if (hasActed) parts.set('actions', JSON.stringify(run.actions));
  const hash = `#${lesson ?? ''}?${parts}`;
  if (hash !== location.hash) history.replaceState(null, '', hash);
}
