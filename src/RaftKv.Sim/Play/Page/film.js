// Looks up what a film shows at a moment. All times are microseconds since the start of the run.

// The number of items that are not later than a time. The items are ordered by their time `at`.
export function countUntil(items, time) {
  let low = 0;
  let high = items.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (items[middle].at <= time) low = middle + 1;
    else high = middle;
  }
  return low;
}

export const latest = (items, time) => items[countUntil(items, time) - 1];

export const seconds = micros => `${(micros / 1e6).toFixed(3)} s`;

export const isDown = server => server.condition === 'Crashed' || server.condition === 'WithoutPower';

// Only a voter that is not the leader waits for an election timeout.
export const hasTimer = ({role, membership}) => !['', 'Leader'].includes(role) && !['', 'Learner'].includes(membership);

export const isSentWith = (message, other) =>
  message.at === other?.at && message.from === other.from && message.to === other.to;

// Prepares a run that the server has sent for the lookups below.
export function prepare(run) {
  const {messages, sentences} = run.film;
  messages.forEach((message, number) => message.number = number);
  run.longestFlight = messages.reduce((longest, message) => Math.max(longest, message.due - message.at), 0);
  const arrivals = messages.filter(message => message.content.kind !== 'beat' && !message.isLost)
    .map(message => ({at: message.due}));
  run.stops = [...sentences, ...arrivals, ...run.captions].sort((a, b) => a.at - b.at);
  return run;
}

// The cluster at a moment.
export function sceneAt(run, now) {
  const {film} = run;
  const down = new Set(latest(film.links, now)?.down);
  const servers = Object.entries(film.servers)
    .filter(([, frames]) => frames[0].at <= now)
    .map(([name, frames]) => ({name, ...latest(frames, now), timer: latest(film.timers[name], now)}));
  const leaders = servers.filter(server => server.role === 'Leader').sort((a, b) => b.term - a.term);
  return {
    now,
    servers,
    leader: leaders[0],
    clients: Object.entries(film.clients).filter(([, frames]) => frames[0].at <= now)
      .map(([name, frames]) => ({name, isClient: true, ...latest(frames, now)})),
    messages: messagesAt(run, now),
    hasCutLinks: down.size > 0,
    isCut: (from, to) => down.has(`${from} ${to}`),
  };
}

function messagesAt(run, now) {
  const {messages} = run.film;
  const drops = run.actions.filter(action => action.kind === 'Drop' && action.at <= now);
  const isDropped = message => drops.some(drop => drop.host === message.from && drop.other === message.to
    && message.at < drop.at && (drop.sent ?? message.at) === message.at);
  return messages.slice(countUntil(messages, now - run.longestFlight - 1), countUntil(messages, now))
    .filter(message => now < message.due && !isDropped(message));
}

// The entries in the log of a server, by index.
export function entriesOf(film, server) {
  return new Map(server.terms.map((term, position) => {
    const index = server.first + position;
    return [index, {index, term, ...film.entries[`${index}@${term}`]}];
  }));
}
