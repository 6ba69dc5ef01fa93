// The card with the text of a lesson, or with first steps.

import {byId, html} from './page-shared.js';
import {countUntil, latest} from './film.js';
import {whenChanged} from './panels.js';

const firstSteps = 'Wait for a leader, and press *Write*. Then press *Cut off*, and *Write* again. When the others '
  + 'have a new leader, press *Reconnect*, and watch the logs.';
const anotherFuture = 'The slider goes back. If you act there, another future begins.';

// Words between stars are emphasized.
function paragraph(text, className = '') {
  const parts = text.split('*').map((part, position) => position % 2 ? html('b', {}, part) : part);
  return html('p', {class: className}, ...parts);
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
      texts.push(paragraph(run.title === 'Free play' ? firstSteps : 'This run has its own clients and faults.'));
      texts.push(paragraph(run.whyWatchOnly ? `${run.whyWatchOnly} So you can only watch.` : anotherFuture));
    } else if (player.hasLeftLesson) {
      texts.push(paragraph('This is your own future now. *Begin again* returns to the lesson.'));
    } else if (captions.length) {
      texts.push(paragraph(captions[Math.max(0, reached - 1)].text));
    }
    player.showsExercise ||= !hasMore;
    if (lesson && player.showsExercise) texts.push(paragraph(`*Try it.* ${lesson.exercise}`, 'exercise'));
    panel.replaceChildren(...texts);

    byId('lesson-title').textContent = lesson ? `${number + 1}. ${lesson.title}` : run.title;
    byId('progress').textContent = hasMore ? `${Math.max(1, reached)} of ${captions.length}` : '';
    const button = byId('continue');
    button.hidden = !hasMore && !next;
    button.classList.toggle('primary', hasMore);
    button.textContent = hasMore ? 'Continue' : `Lesson ${number + 2}: ${next?.title}`;
    button.setAttribute('aria-disabled', hasMore && isPlaying);
    button.onclick = () => hasMore ? player.play() : player.open(next.name);
  });
}
