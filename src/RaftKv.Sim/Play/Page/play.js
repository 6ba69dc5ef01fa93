// Plays the film of a run. Each action of the user asks the server for the film of the run with that action.

import {byId, html} from './page-shared.js';
import {countUntil, latest, prepare, sceneAt, seconds} from './film.js';
import {drawStage} from './stage.js';
import {drawBands, drawChecks, drawLogs, drawStory, setText, showTips} from './panels.js';
import {connectClient, drawActions, offerNewValue} from './actions.js';
import {drawGuide} from './guide.js';
import {drawDetails} from './details.js';
import {beginAddress, ownsAddress, readAddress, takeAddress, writeAddress} from './address.js';
import {commandFor, fetchRun, firstRun, isRecorded, post} from './simulator.js';
import {listenToKeys} from './keyboard.js';

const second = 1e6;
const freeSpeed = '0.1';
const lessonSpeed = '0.04';
const longestWait = 12 * second;
const idleStep = 0.1 * second;
// Browsers limit how often a page may change its address.
const addressEveryMs = 500;

const mayMoveByItself = () => !matchMedia('(prefers-reduced-motion: reduce)').matches;

const player = {
  run: null,
  // Whether the run is still the lesson, seed or file that was opened.
  isOriginal: true,
  now: 0,
  isPlaying: false,
  lesson: null,
  captions: [],
  hasActed: false,
  // An exercise may ask the user to go back, so it stays in view once it has appeared.
  showsExercise: false,
  hasChosenSpeed: false,
  open,
  play,
  goTo,
};

// Until the user has chosen a server or acted on one, the lesson chooses, or else it is the leader.
const user = {chosen: null, hasChosen: false, message: null, choose, inspect, act};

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
    keepAddress();
    document.body.ariaBusy = openRequests > 0;
  });
}

function keepAddress() {
  if (player.run && !openRequests) writeAddress(player, user);
}

async function load(request) {
  player.run = prepare(await fetchRun(request));
  player.isOriginal = !request.actions;
}

function notify(text, className = '') {
  Object.assign(byId('notice'), {textContent: text, className, hidden: !text});
}

// Opens a lesson by its name, or the run of the command line.
function open(lesson) {
  keepAddress();
  inTurn(() => begin(lesson).then(beginAddress));
}

async function begin(name) {
  const lesson = name || null;
  await load({lesson});
  const {actions, captions, end, whyWatchOnly} = player.run;
  // A saved run opens at its last action, because acting before that would discard it.
  const now = Math.min(captions[0]?.at ?? actions.at(-1)?.at ?? 0, end);
  Object.assign(player, {lesson, captions, hasActed: false, showsExercise: false, now});
  player.isPlaying = now === 0 && mayMoveByItself();
  Object.assign(user, {hasChosen: false, message: null});
  offerNewValue(actions);
  offerRuns(name);
  suggestSpeed(captions.length ? lessonSpeed : freeSpeed);
  byId('actions').disabled = Boolean(whyWatchOnly);
  byId('command').textContent = commandFor(name);
  document.querySelector('main').scrollTop = 0;
  notify('');
}

function offerRuns(chosen) {
  const {lessons, openedTitle, title} = player.run;
  const free = isRecorded ? [] : [['', openedTitle], ['five-servers', 'Free play with five servers']];
  const runs = [...free, ...lessons.map((each, number) => [each.name, `Lesson ${number + 1}: ${each.title}`])];
  if (!runs.some(([name]) => name === chosen)) runs.unshift([chosen, title]);
  byId('runs').replaceChildren(...runs.map(([value, text]) => html('option', {value}, text)));
  byId('runs').value = chosen;
}

async function openAddress() {
  const {hash} = location;
  takeAddress(null);
  const {lesson, origin, server, at, duration, actions, names} = readAddress(hash);
  await begin(lesson || firstRun);
  if (origin && (origin !== player.run.origin || (!actions && player.run.actions.length))) await begin(origin);
  const {run} = player;
  if (actions || (duration && duration !== run.duration && !isRecorded))
    await load({lesson: player.lesson, actions: actions ?? run.actions, duration: duration ?? run.duration});
  if (actions) {
    leaveLesson();
    offerNewValue(actions);
  }
  if (at) Object.assign(player, {now: Math.min(at, player.run.end), isPlaying: false});
  if (!names(player.run)) {
    throw new Error('This is not the run that the address names. Open the address in raftkv-sim play of the same '
      + 'build, with the same file.');
  }
  choose(server);
  takeAddress(hash);
}

const durationAfter = time => Math.min(time + 4 * second, player.run.longestDuration);

function leaveLesson() {
  suggestSpeed(freeSpeed);
  Object.assign(player, {hasActed: true, captions: []});
}

function choose(name) {
  if (!sceneAt(player.run, player.now).servers.some(server => server.name === name)) return;
  Object.assign(user, {chosen: name, hasChosen: true, message: null});
  draw();
}

// Time stops, or the message would be gone before anybody has read it.
function inspect(message) {
  user.message = message;
  player.isPlaying = false;
  draw();
}

// Adds an action to the past of this moment. All later actions belong to the old future.
function act(action, onRefusal) {
  if (action.host === user.chosen) user.hasChosen = true;
  inTurn(() => add(action).catch(problem => {
    onRefusal?.();
    throw problem;
  }));
}

async function add(action) {
  const {run, lesson} = player;
  if (run.verdict === 'Failed' && player.now >= run.end) throw new Error('The run has failed. Go back to act.');
  const at = Math.floor(player.now) + 1;
  const earlier = run.actions.filter(each => each.at < at);
  await load({lesson, actions: [...earlier, {...action, at}], duration: durationAfter(at)});
  if (!ownsAddress()) beginAddress();
  player.now = at;
  player.isPlaying ||= mayMoveByItself();
  leaveLesson();
  notify('');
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

function suggestSpeed(speed) {
  if (!player.hasChosenSpeed) byId('speed').value = speed;
}

function play() {
  const {captions, now} = player;
  const next = captions[countUntil(captions, now)];
  if (next) suggestSpeed((next.at - now) / Number(lessonSpeed) > longestWait ? freeSpeed : lessonSpeed);
  extendIfNeeded();
  player.isPlaying = now < player.run.end || openRequests > 0;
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
  player.hasChosenSpeed = true;
  speeds.selectedIndex = Math.max(0, Math.min(speeds.selectedIndex + by, speeds.length - 1));
}

// Lets time pass. It stops at each text of a lesson, and at the end.
function advance(realMs) {
  const {run, captions, now} = player;
  const stop = Math.min(captions[countUntil(captions, now)]?.at ?? Infinity, run.end);
  const wanted = now + realMs * 1000 * Number(byId('speed').value);
  player.now = Math.min(wanted, stop);
  // The next text may speak about the variables of another server.
  if (wanted >= stop && stop < run.end) Object.assign(user, {hasChosen: false, message: null});
  extendIfNeeded();
  player.isPlaying = wanted < stop || (stop === run.end && openRequests > 0);
  draw();
}

const suggestedServer = scene => latest(player.captions, player.now)?.chooses ?? scene.leader?.name;

function draw() {
  const {run, now, isPlaying} = player;
  if (!run) return;
  const scene = sceneAt(run, now);
  const focused = document.activeElement;
  if (!scene.servers.some(server => server.name === user.chosen)) user.chosen = scene.servers[0].name;
  if (!user.hasChosen) user.chosen = suggestedServer(scene) ?? user.chosen;
  drawActions(scene, user);
  drawLogs(run, scene);
  drawStory(run, now, goTo);
  drawChecks(run, now);
  drawBands(run);
  drawGuide(player);
  drawDetails(scene, user);
  // The stage gets the room that the others leave.
  drawStage(scene, user);
  setText('play', isPlaying ? 'Stop' : 'Play');
  byId('clock').textContent = seconds(now);
  Object.assign(byId('slider'), {max: run.end, value: now, ariaValueText: seconds(now)});
  byId('track').style.setProperty('--past', `${100 * now / run.end}%`);
  // A message or a button that disappears would take the focus with it.
  if (!focused.checkVisibility()) byId('play').focus({preventScroll: true});
}

function commandOfKey(key) {
  if (!player.run) return null;
  const commands = {
    ' ': togglePlaying,
    ArrowRight: step,
    ArrowLeft: stepBack,
    '+': () => changeSpeed(1),
    '=': () => changeSpeed(1),
    '-': () => changeSpeed(-1),
  };
  return /^[1-9]$/.test(key) ? () => choose(`n${key}`) : commands[key];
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
byId('speed').onchange = () => player.hasChosenSpeed = true;
byId('unfold').onchange = draw;
// On a phone, the details are below the logs. A chosen server stays in view, because an action on it follows.
byId('stage').onclick = ({target}) => target.closest('.flight') && byId('details').scrollIntoView({block: 'nearest'});
byId('actions').hidden = isRecorded;
byId('save').hidden = isRecorded;
byId('recorded').hidden = !isRecorded;
listenToKeys(commandOfKey);
setInterval(keepAddress, addressEveryMs);
addEventListener('resize', draw);
addEventListener('hashchange', () => inTurn(openAddress));
connectClient(user);
showTips();
// If the address names a run that cannot be opened, the page stays usable with the first one.
inTurn(() => openAddress().catch(async problem => {
  if (!player.run) await begin(firstRun);
  throw problem;
}));
requestAnimationFrame(onFrame);
