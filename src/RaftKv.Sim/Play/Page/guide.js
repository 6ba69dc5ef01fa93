// The card with the text of a lesson, or with first steps.

import {byId, html} from './page-shared.js';
import {countUntil, latest} from './film.js';
import {whenChanged} from './panels.js';
import {isRecorded} from './simulator.js';

const firstSteps = 'Wait for a leader, and press *Write*. Then press *Cut off*, and *Write* again. When the others '
  + 'have a new leader, press *Reconnect*, and watch the logs.';
const anotherFuture = 'The slider goes back. If you act there, another future begins.';

// A text has *emphasis*, `variables` and _subscripts_.
function paragraph(text) {
  const elements = {'*': 'b', '`': 'code', _: 'sub'};
  const parts = text.split(/(\*.*?\*|`.*?`|_.*?_)/)
    .map((part, position) => position % 2 ? html(elements[part[0]], {}, part.slice(1, -1)) : part);
  return html('p', {}, ...parts);
}

function drawExercise(lesson) {
  whenChanged('exercise', [lesson?.name], panel => {
    panel.hidden = !lesson;
    if (!lesson) return;
    panel.replaceChildren(paragraph(`*${isRecorded ? 'Think it through' : 'Try it'}.* ${lesson.exercise}`),
      html('details', {}, html('summary', {}, 'Show the answer'), paragraph(lesson.answer)));
  });
}

// `player` has the run, the time, the lesson's name and captions, and the functions open, play and goTo.
export function drawGuide(player) {
  const {run, now, captions, isPlaying} = player;
  const number = run.lessons.findIndex(each => each.name === player.lesson);
  const reached = countUntil(captions, now);
  const previous = latest(captions, now - 1);
  byId('previous').hidden = !previous;
  byId('previous').onclick = () => player.goTo(previous.at);
  whenChanged('lesson-text', [run, captions, reached, isPlaying], panel => {
    const lesson = run.lessons[number];
    const hasMore = reached < captions.length;
    const next = run.lessons[number + 1];
    const texts = [];
    if (!lesson) {
      texts.push(paragraph(run.isOpenEnded ? firstSteps : 'This run has its own clients and faults.'));
      texts.push(paragraph(run.whyWatchOnly ? `${run.whyWatchOnly} So you can only watch.` : anotherFuture));
    } else if (player.hasActed) {
      texts.push(paragraph('You have acted, so the run is your own now. *Begin again* returns to the lesson.'));
    } else if (captions.length) {
      texts.push(paragraph(captions[Math.max(0, reached - 1)].text));
    }
    player.showsExercise ||= !hasMore;
    // An exercise and its answer are about correct servers.
    drawExercise(player.showsExercise && run.verdict !== 'Failed' ? lesson : null);
    panel.replaceChildren(...texts);

    byId('lesson-title').textContent = lesson ? `${number + 1}. ${lesson.title}` : byId('runs').selectedOptions[0].text;
    byId('paper').textContent = lesson ? `Paper: ${lesson.paper}` : '';
    byId('progress').textContent = captions.length ? `${Math.max(1, reached)} of ${captions.length}` : '';
    // Continue keeps its place at the last text, so that one click too many does not leave the lesson.
    Object.assign(byId('continue'), {
      hidden: !captions.length, ariaDisabled: !hasMore || isPlaying, onclick: () => hasMore && player.play(),
    });
    Object.assign(byId('next-lesson'), {
      hidden: hasMore || !next, textContent: lesson ? 'Next lesson' : 'First lesson',
      onclick: () => player.open(next.name),
    });
  });
}
