// Where runs come from: the server of `play`, or the recordings in a page that `lessons` has written.

const recordings = new Map([...document.querySelectorAll('script[data-lesson]')]
  .map(script => [script.dataset.lesson, script]));

export const isRecorded = recordings.size > 0;

// The name of what an empty address opens.
export const firstRun = isRecorded ? [...recordings.keys()][0] : '';

export const commandFor = lesson => `dotnet run --project src/RaftKv.Sim -- play --lesson ${lesson}`;

export async function post(command, request) {
  const response = await fetch(command, {method: 'POST', body: JSON.stringify(request)}).catch(() => {
    throw new Error('The simulator does not answer. Start raftkv-sim play again, and open its new address.');
  });
  if (!response.ok) throw new Error(await response.text());
  return response;
}

export async function fetchRun(request) {
  if (!isRecorded) return (await post('run', request)).json();
  const {lesson, actions} = request;
  if (!recordings.has(lesson)) throw new Error(`There is no lesson '${lesson}'.`);
  if (actions) throw new Error(`This is a recording. To act, run this in a clone of RaftKv: ${commandFor(lesson)}`);
  return {...JSON.parse(recordings.get(lesson).textContent), longestDuration: 0};
}
