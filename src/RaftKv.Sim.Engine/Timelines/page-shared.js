// What the timeline and the page of `play` both draw: the colours of terms and roles, and the table of logs.

export const byId = id => document.getElementById(id);

export const roles = new Map([
  ['Leader', 'leader'], ['Candidate', 'candidate'], ['PreCandidate', 'pre-candidate'], ['Follower', 'follower']]);

export const termClass = term => `term term${term && (term - 1) % 6 + 1}`;

// Children that are strings become text, never markup.
export function html(name, attributes, ...children) {
  return fill(document.createElement(name), attributes, children);
}

export function shape(name, attributes, ...children) {
  return fill(document.createElementNS('http://www.w3.org/2000/svg', name), attributes, children);
}

export function fill(made, attributes, children = []) {
  for (const key in attributes) made.setAttribute(key, attributes[key]);
  made.append(...children.flatMap(child => typeof child === 'string' ? exactly(child, made) : child));
  return made;
}

export const showText = (element, text) => element.replaceChildren(...exactly(text, element));

// Users' keys and values appear exactly as they are, by the rules of PageText.cs. Line breaks stay.
const blank = /[\p{Zs}\u034F\u115F\u1160\u17B4\u17B5\u2800\u3164\uFFA0\u{E0000}-\u{E007F}]/v.source;
const attached = /(?<![^ -~])[\u200C\u200D\uFE00-\uFE0F](?![^ -~])/v.source;
const invisible = new RegExp(
  String.raw`[[[[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]--[\u{10000}-\u{10FFFF}]]${blank}]--[ \n\u200C\u200D]]|${attached}`, 'gv');
const rightToLeft = /[\u0590-\u08FF\uFB1D-\uFDFF\uFE70-\uFEFC\u{10800}-\u{10FFF}\u{1E800}-\u{1EFFF}]/v.source;
const rightToLeftWords = new RegExp(`(${rightToLeft}(?:[^A-Za-z"=→\\n]*${rightToLeft})?)`, 'v');

export const withEscapes = text => text.replace(invisible, character => {
  const code = character.codePointAt(0).toString(16).toUpperCase();
  if (code.length > 4) return `\\U${code.padStart(8, '0')}`;
  return code.length <= 2 ? `\\x${code.padStart(2, '0')}` : `\\u${code.padStart(4, '0')}`;
});

const likeLatin = /(\p{L}[\u0300-\u036F]+|(?:[\u0400-\u052F]+|[\u0370-\u03FF\u1F00-\u1FFF]+)(?![\u0300-\u036F]))/v;
const kindOf = letters =>
  /[\u0300-\u036F]$/.test(letters) ? 'decomposed' : /[\u0400-\u052F]/.test(letters) ? 'cyrillic' : 'greek';

function exactly(text, parent) {
  const wrap = (part, name, kind) => Object.assign(
    parent instanceof SVGElement ? shape('tspan', {class: kind}) : html(name, {class: kind}), {textContent: part});
  const underlined = part =>
    part.split(likeLatin).map((letters, position) => position % 2 ? wrap(letters, 'u', kindOf(letters)) : letters);
  return withEscapes(text).split(rightToLeftWords)
    .flatMap((part, position) => position % 2 ? wrap(part, 'bdi', 'isolated') : underlined(part));
}

// The states that begin a band. A band lasts while the role and the term stay the same.
export const bandsOf = states =>
  states.filter((state, i) => !i || state.role !== states[i - 1].role || state.term !== states[i - 1].term);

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

// A table with a row for each log, and at most `most` columns for indexes. A row has a name, the indexes first, last
// and commit, and its entries by index. boxOf(entry, row) makes the cell of an entry, and endOf(row) the last cell.
export function logTable(rows, most, boxOf, endOf) {
  const columns = columnsOf(rows, most);
  function cell(row, index) {
    const entry = row.entries.get(index);
    if (index === null || index > row.last) return html('td', {});
    if (index < row.first || !entry) {
      const compacted = html('td', {class: 'entry compacted'}, '·');
      compacted.tip = `entry ${index} is in a snapshot, or too far back`;
      return compacted;
    }
    const box = boxOf(entry, row);
    box.className += ` entry ${termClass(entry.term)}${index <= row.commit ? ' committed' : ''}`;
    return box;
  }
  return html('table', {},
    html('tr', {}, html('th', {}, 'index'), ...columns.map(index => html('th', {scope: 'col'}, index ?? '…'))),
    ...rows.map(row => html('tr', {}, html('th', {scope: 'row'}, row.name),
      ...columns.map(index => cell(row, index)), endOf(row))));
}
