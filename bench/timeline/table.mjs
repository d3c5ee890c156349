// What happens between a publish and its delivery: the usual steps, and where the slowest messages lose their time.

const median = (values) => values.toSorted((a, b) => a - b)[values.length >> 1];
const percent = (part, whole) => `${Math.round((100 * part) / whole)} %`;
const arrival = 'the worker has the message';

/** Gives each trip its `steps`: the events within it, by their time since the publish. A repeated event gets a number. */
function withSteps(trips, events) {
  let next = 0;
  return trips.map(({ fromUs, toUs }) => {
    const steps = new Map();
    const counts = new Map();
    for (; next < events.length && events[next].us <= toUs; next++) {
      const { us, text } = events[next];
      if (us < fromUs) continue;
      const count = (counts.get(text) ?? 0) + 1;
      counts.set(text, count);
      steps.set(count === 1 ? text : `${text} (${count})`, us - fromUs);
    }
    return { us: toUs - fromUs, steps: steps.set(arrival, toUs - fromUs) };
  });
}

function grouped(pairs) {
  const groups = new Map();
  for (const [key, value] of pairs) {
    if (!groups.has(key)) groups.set(key, []);
    groups.get(key).push(value);
  }
  return [...groups];
}

function usualSteps(trips) {
  const rows = grouped(trips.flatMap(({ steps }) => [...steps]))
    .filter(([, times]) => times.length >= trips.length / 3)
    .map(([text, times]) => ({
      text,
      us: median(times),
      share: percent(times.length, trips.length),
    }))
    .sort((a, b) => a.us - b.us);
  return [
    '| µs since the publish, median | step | of the messages |',
    '| ---: | --- | ---: |',
    ...rows.map(({ us, text, share }) => `| ${us.toFixed(0)} | ${text} | ${share} |`),
  ];
}

/** The longest time in which no server read, wrote or synced, named by the step that ended it. */
function longestGap({ steps }) {
  const all = [...steps];
  const gaps = all.map(([text, us], i) => [
    text.replace(/ \(\d+\)$/, ''),
    us - (all[i - 1]?.[1] ?? 0),
  ]);
  return gaps.reduce((a, b) => (b[1] > a[1] ? b : a));
}

function besideSyncs(trips) {
  const isBeside = ({ steps }) => [...steps.keys()].some((text) => text.includes('a file'));
  return percent(trips.filter(isBeside).length, trips.length);
}

function slowSteps(slowest, all) {
  const rows = grouped(slowest.map(longestGap)).sort((a, b) => b[1].length - a[1].length);
  return [
    `A checkpoint or a state file was synced beside ${besideSyncs(slowest)} of the slowest 1 %, and ${besideSyncs(all)} of all.`,
    '',
    '| their longest wait ends when | of them | µs, median |',
    '| --- | ---: | ---: |',
    ...rows.map(
      ([text, gaps]) =>
        `| ${text} | ${percent(gaps.length, slowest.length)} | ${median(gaps).toFixed(0)} |`,
    ),
  ];
}

/** `trips` has the time of each publish and of its delivery. They do not overlap. */
export function renderTimeline(trips, events) {
  const all = withSteps(trips, events).sort((a, b) => a.us - b.us);
  const slowest = all.slice(Math.floor(all.length * 0.99));
  const [middle, tail] = [all[all.length >> 1], slowest[0]].map(({ us }) => us.toFixed(0));
  const head = `${all.length} messages: median ${middle} µs, p99 ${tail} µs`;
  return [head, '', ...usualSteps(all), '', ...slowSteps(slowest, all)].join('\n');
}
