// Plays the film of a run. Each action of the user asks the server for the film of the run with that action.

import {byId, html} from './page-shared.js';
import {countUntil, latest, prepare, sceneAt, seconds} from './film.js';
import {drawStage} from './stage.js';
import {drawBands, drawChecks, drawLogs, drawStory, setText, showTips} from './panels.js';
import {connectClient, drawActions, offerNewValue} from './actions.js';
import {drawGuide} from './guide.js';

const second = 1e6;
const freeSpeed = '0.1';
const lessonSpeed = '0.04';
const idleStep = 0.1 * second;

const player = {
  run: null,
  // Whether the run is still the lesson, seed or file that was opened.
  isOriginal: true,
  now: 0,
  isPlaying: false,
  lesson: null,
  captions: [],
  hasLeftLesson: false,
  // An exercise may ask the user to go back, so it stays in view once it has appeared.
  showsExercise: false,
  open,
  play,
  goTo,
};

// Until the user has chosen a server or acted on one, the buttons are for the leader.
const user = {chosen: null, hasChosen: false, choose, act};

// Requests run in turn, and time stands still until all have ended.
let lastRequest = Promise.resolve();
let openRequests = 0;

function inTurn(request) {
  openRequests++;
  document.body.ariaBusy = true;
  lastRequest = lastRequest.then(request).catch(problem => {
    player.isPlaying = false;
    notify(problem.message, 'problem');
  }).finally(() => {
    openRequests--;
    draw();
    document.body.ariaBusy = openRequests > 0;
  });
}

async function post(command, request) {
  const response = await fetch(command, {method: 'POST', body: JSON.stringify(request)}).catch(() => {
    throw new Error('The simulator does not answer. Start raftkv-sim play again, and open its new address.');
  });
  if (!response.ok) throw new Error(await response.text());
  return response;
}

async function load(request) {
  const response = await post('run', request);
  player.run = prepare(await response.json());
  player.isOriginal = !request.actions;
}

function notify(text, className = '') {
  Object.assign(byId('notice'), {textContent: text, className, hidden: !text});
}

// Opens a lesson by its name, or the run of the command line.
function open(lesson) {
  inTurn(async () => {
    await load({lesson: lesson || null});
    const {actions, captions, end, lessons, title, whyWatchOnly} = player.run;
    // A saved run opens at its last action, because acting before that would discard it.
    const now = Math.min(captions[0]?.at ?? actions.at(-1)?.at ?? 0, end);
    Object.assign(player, {lesson: lesson || null, captions, hasLeftLesson: false, showsExercise: false, now});
    player.isPlaying = now === 0 && !matchMedia('(prefers-reduced-motion: reduce)').matches;
    user.hasChosen = false;
    offerNewValue(actions);
    history.replaceState(null, '', `#${lesson}`);
    byId('runs').replaceChildren(html('option', {value: ''}, title),
      ...lessons.map((each, number) => html('option', {value: each.name}, `Lesson ${number + 1}: ${each.title}`)));
    byId('runs').value = lesson;
    byId('speed').value = lesson ? lessonSpeed : freeSpeed;
    byId('actions').disabled = Boolean(whyWatchOnly);
    notify('');
  });
}

function choose(name) {
  user.chosen = name;
  user.hasChosen = true;
  draw();
}

// Adds an action to the past of this moment. All later actions belong to the old future.
function act(action) {
  if (action.host === user.chosen) user.hasChosen = true;
  inTurn(async () => {
    const {run, lesson} = player;
    if (run.verdict === 'Failed' && player.now >= run.end) throw new Error('The run has failed. Go back to act.');
    const at = Math.floor(player.now) + 1;
    const earlier = run.actions.filter(each => each.at < at);
    const duration = Math.min(at + 4 * second, run.longestDuration);
    await load({lesson, actions: [...earlier, {...action, at}], duration});
    player.now = at;
    player.hasLeftLesson = true;
    player.captions = [];
    notify('');
  });
}

// An open-ended run grows before its end is reached.
function extendIfNeeded() {
  const {run, lesson, now} = player;
  if (openRequests || run.verdict === 'Failed' || run.duration >= run.longestDuration || now < run.end - second) return;
  const duration = Math.min(Math.round(run.duration * 1.5) + 2 * second, run.longestDuration);
  inTurn(() => load({lesson, actions: run.actions, duration}));
}

function save() {
  inTurn(async () => {
    const {run, lesson, isOriginal} = player;
    const changes = isOriginal ? {} : {actions: run.actions, duration: run.duration};
    const response = await post('schedule', {lesson, ...changes});
    const link = html('a', {href: URL.createObjectURL(await response.blob()), download: 'play.json'});
    link.click();
    URL.revokeObjectURL(link.href);
    notify(`Saved as play.json. ${run.command} replay play.json repeats it, with the trace hash ${run.traceHash}.`);
  });
}

function play() {
  player.isPlaying = player.now < player.run.end;
  draw();
}

function goTo(time) {
  if (openRequests) return;
  player.isPlaying = false;
  player.now = Math.max(0, Math.min(time, player.run.end));
  draw();
}

function togglePlaying() {
  if (!player.isPlaying) return play();
  player.isPlaying = false;
  draw();
}

// A step goes to the next sentence or arrival. If nothing but heartbeats follows, it has a fixed length.
function step() {
  const {run, now} = player;
  const next = run.stops[countUntil(run.stops, now)]?.at ?? run.end;
  goTo(next < run.end ? next : now + idleStep);
  extendIfNeeded();
}

function stepBack() {
  goTo(latest(player.run.stops, Math.ceil(player.now) - 1)?.at ?? 0);
}

function changeSpeed(by) {
  const speeds = byId('speed');
  speeds.selectedIndex = Math.max(0, Math.min(speeds.selectedIndex + by, speeds.length - 1));
}

// Lets time pass. It stops at each text of a lesson, and at the end.
function advance(realMs) {
  const {run, captions, now} = player;
  const stop = Math.min(captions[countUntil(captions, now)]?.at ?? Infinity, run.end);
  const wanted = now + realMs * 1000 * Number(byId('speed').value);
  player.now = Math.min(wanted, stop);
  extendIfNeeded();
  player.isPlaying = wanted < stop || (stop === run.end && openRequests > 0);
  draw();
}

function draw() {
  const {run, now, isPlaying} = player;
  if (!run) return;
  const scene = sceneAt(run, now);
  if (!scene.servers.some(server => server.name === user.chosen)) user.chosen = scene.servers[0].name;
  if (!user.hasChosen && scene.leader) user.chosen = scene.leader.name;
  drawStage(scene, user);
  drawActions(scene, user);
  drawLogs(run, scene);
  drawStory(run, now, goTo);
  drawChecks(run, now);
  drawBands(run);
  drawGuide(player);
  setText('play', isPlaying ? 'Stop' : 'Play');
  byId('clock').textContent = seconds(now);
  Object.assign(byId('slider'), {max: run.end, value: now, ariaValueText: seconds(now)});
  byId('track').style.setProperty('--past', `${100 * now / run.end}%`);
}

function onKey(event) {
  const {target, key} = event;
  const isTyping = target.matches('select, input:not([type=range])');
  const pressesButton = key === ' ' && target.matches('button');
  if (!player.run || isTyping || pressesButton || event.ctrlKey || event.altKey || event.metaKey) return;
  const commands = {
    ' ': togglePlaying,
    ArrowRight: step,
    ArrowLeft: stepBack,
    '+': () => changeSpeed(1),
    '=': () => changeSpeed(1),
    '-': () => changeSpeed(-1),
  };
  const command = /^[1-9]$/.test(key) ? () => choose(`n${key}`) : commands[key];
  if (!command) return;
  event.preventDefault();
  command();
}

let lastFrameMs = 0;
function onFrame(frameMs) {
  // A hidden page gets no frames. The run should not jump when the user returns.
  if (player.isPlaying && !openRequests) advance(Math.min(frameMs - lastFrameMs, 200));
  lastFrameMs = frameMs;
  requestAnimationFrame(onFrame);
}

byId('runs').onchange = () => open(byId('runs').value);
byId('restart').onclick = () => open(player.lesson ?? '');
byId('play').onclick = togglePlaying;
byId('step').onclick = step;
byId('back').onclick = stepBack;
byId('save').onclick = save;
byId('slider').oninput = () => goTo(Number(byId('slider').value));
document.addEventListener('keydown', onKey);
addEventListener('resize', draw);
addEventListener('hashchange', () => open(location.hash.slice(1)));
connectClient(user);
showTips();
// If the address names a lesson that cannot be opened, the page stays usable with the run of the command line.
open('');
if (location.hash.length > 1) open(location.hash.slice(1));
requestAnimationFrame(onFrame);
