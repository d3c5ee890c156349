/** Runs sessions: to record what a server answers, or to compare with what was recorded. */
import { setTimeout as sleep } from 'node:timers/promises';
import { patienceMs as usualPatienceMs } from '../patience.ts';
import type { Cut } from './chunking.ts';
import {
  type Action,
  maskOptionsOf,
  type Session,
  SessionRun,
  type Step,
  withOpens,
} from './session.ts';
import type { Target } from './target.ts';

const quietMs = 45;
const sameText = (a: unknown, b: unknown) => JSON.stringify(a) === JSON.stringify(b);

/** A new connection is greeted, a login judged; on a busy machine that takes longer than an answer. */
const greetingMs = 2_000;
const verdictMs = 500;
function firstAnswerMs([verb, bytes]: Action): number {
  if (verb.startsWith('!open')) return greetingMs;
  return /@ANSWER\(|^CONNECT/.test(String(bytes)) ? verdictMs : quietMs;
}

/** Until nothing came for a while; `firstMs` is how long the first answer may take. */
async function untilQuiet(run: SessionRun, firstMs: number): Promise<void> {
  const deadline = run.lastActivity + firstMs;
  while (run.arrivals === 0 && Date.now() < deadline) await sleep(5);
  while (Date.now() - run.lastActivity < quietMs) await sleep(10);
}

function observed(run: SessionRun, session: Session, before: Set<string>): Omit<Step, 'do'> {
  const out = run.peek(maskOptionsOf(session));
  const closed = run.closedNames().filter((name) => !before.has(name));
  return {
    ...(Object.keys(out).length > 0 ? { out } : {}),
    ...(closed.length > 0 ? { closed } : {}),
  };
}

/** Performs a session's actions and returns its steps with the answers of this server. */
export async function recordSession(target: Target, session: Session): Promise<Step[]> {
  const run = new SessionRun(target);
  const steps: Step[] = [];
  try {
    for (const action of withOpens(session.steps.map((step) => step.do))) {
      const before = new Set(run.closedNames());
      await run.act(action);
      await untilQuiet(run, firstAnswerMs(action));
      steps.push({ do: action, ...observed(run, session, before) });
      run.take();
    }
  } finally {
    run.end();
  }
  return steps;
}

/** The first difference between expectation and answer. */
export interface Difference {
  step: number;
  action: string;
  expected: unknown;
  got: unknown;
}

export interface ReplayOptions {
  cut?: Cut;
  /** How long a missing answer is waited for. */
  patienceMs?: number;
  /** Told when a session that may have met a timer differs and is played again. */
  onRepeat?: (difference: Difference) => void;
  /** Replaces the server. Without it a session that changes its server is played only once. */
  renew?: () => Promise<Target>;
}

/** Waits until the answers equal the step's; false when they do not within the patience. */
async function waitFor(run: SessionRun, matches: () => boolean, patienceMs: number) {
  if (matches()) return true;
  return await new Promise<boolean>((resolve) => {
    const finish = (result: boolean) => {
      clearTimeout(timer);
      run.onActivity = () => {};
      resolve(result);
    };
    const timer = setTimeout(() => finish(matches()), patienceMs);
    run.onActivity = () => {
      if (matches()) finish(true);
    };
  });
}

/** A step without an answer, and the end of a session, wait this long for one that should not come. */
const silenceMs = 15;

async function replayStep(run: SessionRun, session: Session, step: Step, patienceMs: number) {
  const before = new Set(run.closedNames());
  await run.act(step.do);
  const expected = {
    ...(step.out ? { out: step.out } : {}),
    ...(step.closed ? { closed: step.closed } : {}),
  };
  const matches = () => sameText(observed(run, session, before), expected);
  const silent = !step.out && !step.closed;
  if (silent) await sleep(silenceMs);
  if (await waitFor(run, matches, patienceMs)) {
    run.take();
    return undefined;
  }
  return { expected, got: observed(run, session, before) };
}

interface Outcome {
  difference: Difference | undefined;
  /** A JWT that ends with the present second was answered in the next. */
  isLate: boolean;
  /** How much longer than its waits the session took until the answer that differs. */
  delayMs: number;
}

const secondNow = (): number => Math.floor(Date.now() / 1_000);
const endsThisSecond = (step: Step): boolean => String(step.do[1]).includes('+0)@');

/** In a session that depends on time, an answer that comes much too late is wrong. */
const timedPatienceMs = 4_000;

async function replayOnce(
  target: Target,
  session: Session,
  options: ReplayOptions,
): Promise<Outcome> {
  if (session.steps.some(endsThisSecond)) await sleep(1_005 - (Date.now() % 1_000));
  const run = new SessionRun(target, options.cut);
  const patienceMs = options.patienceMs ?? (session.whole ? timedPatienceMs : usualPatienceMs);
  let dueMs = Date.now();
  const delayMs = () => run.lastActivity - dueMs;
  try {
    for (const [i, step] of session.steps.entries()) {
      const second = secondNow();
      if (step.do[0] === '!wait') dueMs += Number(step.do[1]);
      if (!step.out && !step.closed) dueMs += silenceMs;
      const found = await replayStep(run, session, step, patienceMs);
      if (!found) continue;
      const action = JSON.stringify(step.do).slice(0, 200);
      const isLate = endsThisSecond(step) && run.lastActivity >= (second + 1) * 1_000;
      const difference = { step: i, action, ...found };
      return { difference, isLate, delayMs: delayMs() };
    }
    await sleep(silenceMs);
    const extra = run.peek(maskOptionsOf(session));
    const silent = Object.keys(extra).length === 0;
    const last = { step: session.steps.length, action: 'end', expected: {}, got: { out: extra } };
    return {
      difference: silent ? undefined : last,
      isLate: false,
      delayMs: delayMs(),
    };
  } finally {
    run.end();
  }
}

/** Half of the shortest timer that a session can meet: of those that depend on time, and the limit for a login. */
const delayMsMax = { timed: 100, other: 1_000 };

/**
 * Replays a recorded session; undefined when the server answered exactly as recorded.
 *
 * On a busy machine a timer of the server may fire a step too early for the script. So a session is played a second time if it
 * was held up, or if it has waits, during which a delay does not show. That is reported, and the second play counts.
 */
export async function replaySession(
  target: Target,
  session: Session,
  options: ReplayOptions = {},
): Promise<Difference | undefined> {
  const { renew, onRepeat, patienceMs } = options;
  const { difference, isLate, delayMs } = await replayOnce(target, session, options);
  if (!difference || patienceMs !== undefined || (session.fresh && !renew)) return difference;
  const hasWaits = session.steps.some((step) => step.do[0] === '!wait');
  const wasHeldUp = isLate || delayMs > (session.whole ? delayMsMax.timed : delayMsMax.other);
  if (!wasHeldUp && !hasWaits) return difference;
  onRepeat?.(difference);
  const next = session.fresh && renew ? await renew() : target;
  return (await replayOnce(next, session, options)).difference;
}
