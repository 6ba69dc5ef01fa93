// The run that the page shows. The scripts of the page are joined into one module.

const run = JSON.parse(byId('data').textContent);
const svg = byId('view'), tip = byId('tip');
const seconds = micros => (micros / 1e6).toFixed(6) + ' s';
const hasTerms = run.states.some(state => state.term > 0);
const ofTerm = term => hasTerms ? ` of term ${term}` : '';
// The roles of a scenario are any words. Without terms, each role has a colour.
const ownRoles = [...new Set(run.states.map(state => state.role))].filter(role => !roles.has(role));
const bandClass = (role, term) =>
  `band ${roles.has(role) ? role : ''} ${termClass(hasTerms ? term : ownRoles.indexOf(role) + 1)}`;
const roleText = ({role, term}) => (roles.get(role) ?? role) + (hasTerms ? `, term ${term}` : '');
const inLane = (items, lane) => items.filter(item => item.lane === lane);

const ruler = document.createElement('canvas').getContext('2d');
function widthOf(text, font = '12px') {
  ruler.font = `${font} system-ui, sans-serif`;
  return ruler.measureText(withEscapes(text)).width;
}

// The events, each once and in order. The arrow keys and the list step through them.

const fates = {lost: 'lost', underway: 'in flight at the failure'};
const events = [
  ...[...run.messages, ...run.undelivered].map(m => ({at: fates[m.kind] ? m.sent : m.arrived, kind: m.kind, message: m,
    text: `${run.lanes[m.from]} → ${run.lanes[m.to]}  ${m.text}  (${fates[m.kind] ?? `sent at ${seconds(m.sent)}`})`})),
  ...run.logs.filter(change => change.entries.length).map(c => ({at: c.at, kind: 'log', text: describeChange(c)})),
  ...run.states.map(s => ({at: s.at, kind: 'state', text: `${run.lanes[s.lane]}  ${s.text}`})),
  ...run.operations.map(o => ({at: o.from, kind: 'operation', operation: o, isWrong: o.isWrong,
    text: `${o.text}  (${o.outcome} at ${seconds(o.to)})`})),
  ...run.spans.map(s => ({at: s.from, kind: 'span', span: s,
    text: `${s.lane < 0 ? '' : run.lanes[s.lane] + '  '}${s.what}: ${s.text}, until ${seconds(s.to)}`})),
  ...run.notes.map(n => ({at: n.at, kind: n.kind, lane: n.lane, text: n.text})),
  ...run.flushes.map(f => ({at: f.at, kind: 'flush', lane: f.lane, text: f.text})),
].sort((a, b) => a.at - b.at);
events.push(run.violation ? {at: run.end, kind: 'failure', isWrong: true, text: run.violation}
  : {at: run.end, kind: 'end', text: 'The run ends.'});

function describeChange({lane, entries}) {
  const {index, term, text} = entries.at(-1);
  return `${run.lanes[lane]}  has ${entries.length > 1 ? `${entries.length} new entries, up to ` : ''}`
    + `entry ${index}${ofTerm(term)}: ${text}`;
}

const isCluster = run.states.some(state => roles.has(state.role));
const hiddenKinds = new Set(['beat', ...isCluster ? ['note'] : []]);
const decisiveTimes = new Set(run.decisiveTimes);
const isDecisive = ({message: m}) => Boolean(m) && (decisiveTimes.has(m.sent) || decisiveTimes.has(m.arrived));
const isDrawn = event => !hiddenKinds.has(event.kind) || (event.kind === 'beat' && isDecisive(event));
// Log lines crowd the picture, but they explain the list.
const isListed = event => event.kind === 'note' || isDrawn(event);
let from = 0, to = 1, chosen = events.at(-1);
