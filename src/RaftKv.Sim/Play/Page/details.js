// Figure 2 of the Raft paper, live: the variables of the chosen server, or the fields of the chosen message.

import {html} from './page-shared.js';
import {isDown, isSentWith} from './film.js';
import {whenChanged} from './panels.js';
import {roleOf} from './stage.js';

const meanings = {
  currentTerm: 'The highest term that this server knows.',
  votedFor: 'Who has this server\'s vote in that term.',
  commitIndex: 'This server knows that all entries up to this index are committed.',
  lastApplied: 'Its keys are the result of all entries up to this index.',
  nextIndex: 'Where the next AppendEntries to that server begins. Once their logs match, this leader raises it when it '
    + 'sends. The paper\'s leader waits for the reply.',
  matchIndex: 'That server has confirmed that it stores the leader\'s log up to this index.',
  term: 'The sender\'s currentTerm.',
  lastLogIndex: 'Where the candidate\'s log ends.',
  lastLogTerm: 'The term of its last entry. Voters compare this first.',
  prevLogIndex: 'The entries follow this index.',
  prevLogTerm: 'The receiver accepts them only if its entry at prevLogIndex has this term.',
  leaderCommit: 'The leader\'s commitIndex.',
  lastIncludedIndex: 'The snapshot stands for the log up to this index.',
};

const beyondThePaper = {
  PreVote: 'Not in the paper: a trial election that changes no term (Ongaro\'s dissertation, §9.6).',
  ReadIndex: 'Not in the paper: it lets a follower answer a read (Ongaro\'s dissertation, §6.4). After its start, '
    + 'a server also reads the store\'s settings this way.',
  TimeoutNow: 'Not in the paper: the leader hands over (Ongaro\'s dissertation, §3.10).',
};

export function drawDetails(scene, user) {
  const messages = scene.messages.filter(message => isSentWith(message, user.message));
  if (messages.length) {
    whenChanged('details', messages, panel => panel.replaceChildren(...messageDetails(messages, user)));
    return;
  }
  const server = scene.servers.find(each => each.name === user.chosen);
  // Each frame has its own array of terms.
  whenChanged('details', [server.terms], panel => panel.replaceChildren(...serverDetails(server)));
}

function variable(name, ...values) {
  const row = html('tr', {}, html('th', {scope: 'row'}, name), ...values.map(value => html('td', {}, `${value}`)));
  row.tip = meanings[name];
  return row;
}

const variables = (caption, ...rows) => html('table', {}, html('caption', {}, caption), ...rows);

function serverDetails(server) {
  const {name, term, votedFor, commit, applied, followers} = server;
  const volatile = value => isDown(server) ? 'lost' : value;
  const parts = [
    html('h2', {}, `${name}: ${roleOf(server)}`),
    variables('Persistent, like its log', variable('currentTerm', term), variable('votedFor', votedFor ?? 'null')),
    variables('Volatile', variable('commitIndex', volatile(commit)), variable('lastApplied', volatile(applied))),
  ];
  if (!followers.length) {
    return [...parts, html('p', {}, 'A leader also has nextIndex and matchIndex for each other server.')];
  }
  return [...parts, variables('Volatile, on a leader',
    html('tr', {}, html('td', {}), ...followers.map(each => html('th', {scope: 'col'}, each.name))),
    variable('nextIndex', ...followers.map(each => each.next)),
    variable('matchIndex', ...followers.map(each => each.match)))];
}

// Messages that leave together share an arrow.
function messageDetails(messages, user) {
  const {from, to, at, isLostAtOnce} = messages[0];
  const drop = html('button', {id: 'drop'}, messages.length > 1 ? 'Drop these messages' : 'Drop this message');
  drop.onclick = () => user.act({kind: 'Drop', host: from, other: to, sent: at});
  const parts = messages.flatMap(({content: {name, isReply, fields}}) => [
    html('h2', {}, isReply ? `${name}: reply` : name),
    variables(`${isReply ? 'Results' : 'Arguments'}, from ${from} to ${to}`,
      ...Object.entries(fields).map(([field, value]) => variable(field, value))),
    ...name in beyondThePaper ? [html('p', {}, beyondThePaper[name])] : [],
  ]);
  return [...parts, isLostAtOnce ? html('p', {}, 'The network has lost this already.') : drop];
}
