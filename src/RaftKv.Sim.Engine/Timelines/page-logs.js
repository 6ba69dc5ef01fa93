// The logs at the chosen moment: a row for each server, a column for each index.

function logAt(lane, at) {
  const entries = new Map(), changes = inLane(run.logs, lane).filter(change => change.at <= at);
  const state = run.states.findLast(each => each.lane === lane && each.at <= at);
  if (!changes.length) return null;
  for (const entry of changes.flatMap(change => change.entries)) entries.set(entry.index, entry);
  const {first, last} = changes.at(-1);
  const faults = run.spans.filter(s => s.lane === lane && s.from <= at && (at < s.to || s.to === run.end));
  return {...state, name: run.lanes[lane], entries, first, last, faults: faults.map(span => span.what)};
}

// Joins neighbouring entries with the same term and text, unless only one is committed.
function runsOf(entries) {
  const runs = [];
  for (const entry of entries.sort((a, b) => a.index - b.index || a.term - b.term)) {
    const same = runs.find(r => r.last === entry.index - 1 && r.term === entry.term && r.text === entry.text
      && r.isCommitted === entry.isCommitted);
    if (same) same.last++;
    else runs.push({...entry, last: entry.index});
  }
  return runs;
}

function showLogs() {
  const panel = byId('logs'), rows = run.lanes.map((_, lane) => logAt(lane, chosen.at)).filter(Boolean);
  panel.hidden = !run.logs.length;
  if (chosen.at < run.detailsFrom)
    return panel.replaceChildren(html('h2', {}, `This page has no logs before ${seconds(run.detailsFrom)}`));
  const most = Math.max(6, Math.min(16, Math.floor((panel.clientWidth - 180) / 32)));
  const contents = new Map();
  function box(entry, row) {
    const text = `entry ${entry.index}${ofTerm(entry.term)}: ${entry.text}`;
    contents.set(text, {...entry, isCommitted: contents.get(text)?.isCommitted || entry.index <= row.commit});
    return Object.assign(html('td', {}, hasTerms ? entry.term : ''), {tip: text});
  }
  const status = row => row.faults.includes('down') ? 'down'
    : [roleText(row), ...row.faults].join(', ');
  const table = logTable(rows, most, box, row => html('td', {class: 'status'}, status(row)));
  const key = (name, text) => html('span', {}, html('i', {class: `entry term ${name}`}), text);
  panel.replaceChildren(
    html('h2', {}, `The logs at ${seconds(chosen.at)}`),
    html('div', {class: 'key'}, html('span', {}, `A box is an entry${hasTerms ? ' with its term' : ''}.`),
      key('committed', 'committed'), key('', 'not committed, as far as this server knows'),
      ...table.querySelector('.compacted') ? [key('compacted', 'in a snapshot, or too far back')] : []),
    html('div', {class: 'both'}, html('div', {class: 'rows'}, table), html('ul', {id: 'contents'},
      ...runsOf([...contents.values()]).map(({index, last, term, text, isCommitted}) => html('li', {},
        html('i', {class: `entry ${termClass(term)}${isCommitted ? ' committed' : ''}`}),
        `${last > index ? `entries ${index} to ${last}` : `entry ${index}`}${ofTerm(term)}: ${text}`)))));
  markNamedEntry(table);
}

// Marks the column of the entry that the violation names.
function markNamedEntry(table) {
  const column = [...table.rows[0].cells].findIndex(cell => cell.textContent === `${run.namedEntry}`);
  if (column < 0) return;
  for (const row of table.rows) row.cells[column].classList.add('named');
}
