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

// The last indexes of every log, and those around its commit index. A null stands for indexes that are left out.
function columnsOf(rows, most) {
  let indexes = [];
  for (let back = 0; back < most; back++) {
    const more = new Set(rows.flatMap(row => [row.last - back, row.commit - back]).filter(index => index > 0));
    const all = [...new Set([...indexes, ...more])];
    if (back && all.length > most) break;
    indexes = all;
  }
  indexes.sort((a, b) => a - b);
  return indexes.flatMap((index, i) => index > (indexes[i - 1] ?? 0) + 1 ? [null, index] : [index]);
}

// Joins neighbouring entries with the same term and text.
function runsOf(entries) {
  const runs = [];
  for (const entry of entries.sort((a, b) => a.index - b.index || a.term - b.term)) {
    const same = runs.find(r => r.last === entry.index - 1 && r.term === entry.term && r.text === entry.text);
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
  const columns = columnsOf(rows, Math.max(6, Math.min(16, Math.floor((panel.clientWidth - 180) / 32))));
  const contents = new Map();
  const box = (name, text, tip) => Object.assign(html('td', {class: `entry ${name}`}, text), {tip});
  function cell(row, index) {
    const entry = row.entries.get(index);
    if (index === null || index > row.last) return html('td', {});
    if (index < row.first || !entry) return box('compacted', '·', `entry ${index} is in a snapshot, or too far back`);
    const text = `entry ${index}${ofTerm(entry.term)}: ${entry.text}`;
    contents.set(text, entry);
    return box(termClass(entry.term) + (index <= row.commit ? ' committed' : ''), hasTerms ? entry.term : '', text);
  }
  const status = row => row.faults.includes('down') ? 'down'
    : [roleText(row), ...row.faults].join(', ');
  const table = html('table', {},
    html('tr', {}, html('th', {}, 'index'), ...columns.map(index => html('th', {scope: 'col'}, index ?? '…'))),
    ...rows.map(row => html('tr', {}, html('th', {scope: 'row'}, row.name),
      ...columns.map(index => cell(row, index)), html('td', {class: 'status'}, status(row)))));
  const key = (name, text) => html('span', {}, html('i', {class: `entry term ${name}`}), text);
  panel.replaceChildren(
    html('h2', {}, `The logs at ${seconds(chosen.at)}`),
    html('div', {class: 'key'}, html('span', {}, `A box is an entry${hasTerms ? ' with its term' : ''}.`),
      key('committed', 'committed'), key('', 'not committed, as far as this server knows'),
      ...table.querySelector('.compacted') ? [key('compacted', 'in a snapshot, or too far back')] : []),
    html('div', {class: 'both'}, html('div', {class: 'rows'}, table), html('ul', {id: 'contents'},
      ...runsOf([...contents.values()]).map(({index, last, term, text}) => html('li', {},
        html('i', {class: `entry committed ${termClass(term)}`}),
        `${last > index ? `entries ${index} to ${last}` : `entry ${index}`}${ofTerm(term)}: ${text}`)))));
  markNamedEntry(table);
}

// Marks the column of the entry that the violation names.
function markNamedEntry(table) {
  const column = [...table.rows[0].cells].findIndex(cell => cell.textContent === `${run.namedEntry}`);
  if (column < 0) return;
  for (const row of table.rows) row.cells[column].classList.add('named');
}
