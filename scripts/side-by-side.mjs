// Decides how many test files run at once. Some compute all the time and others mostly wait, so a fixed number either leaves
// the processors idle or makes the steps of tests late.
import { availableParallelism, cpus, getPriority } from 'node:os';

const processors = availableParallelism();
/** A container may see the times of processors that it cannot use. */
const isMeasurable = cpus().length === processors;
const always = isMeasurable ? Math.max(3, processors + 1) : Math.max(4, processors + 2);
const extraMax = 3;
const lookEveryMs = 700;
/** Another file is started when this part of the processors' time was to spare since the last look. */
const spareMin = 0.35;

/** Time that went to processes with a low priority is to spare too, unless the tests are among them. */
function machineTimes() {
  let [spare, all] = [0, 0];
  for (const { times } of cpus()) {
    spare += times.idle + (getPriority() > 0 ? 0 : times.nice);
    all += times.idle + times.nice + times.user + times.sys + times.irq;
  }
  return { spare, all };
}

/** Calls `run` for each item, in their order. With `atOnce`, exactly so many run side by side. */
export async function sideBySide(items, run, atOnce) {
  const left = [...items];
  const extra = new Set();
  let before = machineTimes();
  const look = () => {
    const now = machineTimes();
    const hasTime = now.spare - before.spare > spareMin * (now.all - before.all);
    before = now;
    if (!hasTime || extra.size >= extraMax || left.length === 0) return;
    const running = run(left.shift()).finally(() => extra.delete(running));
    extra.add(running);
  };
  const timer = atOnce === undefined && isMeasurable ? setInterval(look, lookEveryMs) : undefined;
  const work = async () => {
    while (left.length > 0) await run(left.shift());
  };
  await Promise.all(Array.from({ length: atOnce ?? always }, work));
  clearInterval(timer);
  await Promise.all(extra);
}
