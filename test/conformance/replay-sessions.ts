/**
 * The differential test: every recorded session must get the same bytes from our server as it got
 * from the real one, apart from the masks; and the same again when the client's bytes arrive one
 * by one or in random pieces.
 *
 * Environment: CONFORMANCE_TARGET=nats-server replays against the real server (do the recordings
 * still hold?), CONFORMANCE_ONLY=text narrows to sessions with that in their name,
 * CONFORMANCE_REPORT=file appends every difference.
 */

import assert from 'node:assert/strict';
import { appendFileSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { projectRoot } from '../../src/base/test-support/project-root.ts';
import { sample } from '../../src/base/test-support/sample.ts';
import { firstSeed } from '../../src/base/test-support/seeds.ts';
import { byteByByte, type Cut, randomCut, seededBelow, whole } from './chunking.ts';
import { withDeliberate } from './deliberate.ts';
import { pending } from './pending.ts';
import { visitSessions } from './pool.ts';
import { type Difference, replaySession } from './run.ts';
import type { RecordedGroup, Session } from './session.ts';
import type { TargetKind } from './target.ts';

const kind: TargetKind =
  process.env.CONFORMANCE_TARGET === 'nats-server' ? 'nats-server' : 'tnatsd';
const only = process.env.CONFORMANCE_ONLY ?? '';
const recordedDir = join(projectRoot, 'test/conformance/recorded');
const shownDifferences = 12;

function readGroup(file: string): RecordedGroup {
  return JSON.parse(readFileSync(join(recordedDir, file), 'utf8')) as RecordedGroup;
}

function describe(session: Session, d: Difference): string {
  return [
    `${session.name} [${session.config}] step ${d.step}: ${d.action}`,
    `    expected ${JSON.stringify(d.expected)}`,
    `    got      ${JSON.stringify(d.got)}`,
  ].join('\n');
}

/** What is known to be missing gets little time to appear, and only in whole writes. */
const pendingPatienceMs = 300;
const pendingReason = ({ name }: Session) => (kind === 'tnatsd' ? pending[name] : undefined);

async function replayGroup(
  group: RecordedGroup,
  sessions: Session[],
  cutFor: (session: Session) => Cut,
  tell: (text: string) => void,
): Promise<string[]> {
  const differences: string[] = [];
  await visitSessions(kind, group.configs, sessions, {
    visit: async (target, session, renew) => {
      const reason = pendingReason(session);
      const patience = reason === undefined ? {} : { patienceMs: pendingPatienceMs };
      const onRepeat = (first: Difference) => tell(`once: ${describe(session, first)}`);
      const options = { cut: cutFor(session), onRepeat, renew, ...patience };
      const difference = await replaySession(target, session, options);
      if (reason !== undefined && !difference)
        differences.push(`${session.name} passes now: remove it from pending.json (${reason})`);
      if (reason === undefined && difference) differences.push(describe(session, difference));
    },
    onStartFailure: (config, left, error) => {
      if (left.every((session) => pendingReason(session) !== undefined)) return;
      differences.push(`${left.length} sessions in [${config}]: ${error.message}`);
    },
  });
  return differences;
}

function check(label: string, differences: string[]): void {
  if (process.env.CONFORMANCE_REPORT && differences.length > 0)
    appendFileSync(process.env.CONFORMANCE_REPORT, `## ${label}\n${differences.join('\n')}\n`);
  const shown = differences.slice(0, shownDifferences).join('\n');
  assert.equal(differences.length, 0, `${label}: ${differences.length} differences\n${shown}`);
}

/** A way to cut, made anew for each session so that a seed gives the same cuts in any order. */
type Way = [name: string, cutFor: (session: Session) => Cut];

const seedOf = (session: Session) => {
  let hash = firstSeed;
  for (const char of session.name) hash = (Math.imul(hash, 31) + char.charCodeAt(0)) >>> 0;
  return hash;
};
const randomFor = (session: Session) => randomCut(seededBelow(seedOf(session)));
const eitherFor = (session: Session) =>
  seedOf(session) % 2 === 0 ? byteByByte : randomFor(session);

const wholeWrites = 'whole writes';
const ways: Way[] = [
  [wholeWrites, () => whole],
  [`in pieces, seed ${firstSeed}`, eitherFor],
];

/** The sample is these groups in whole writes: they show much on few servers. */
const sampled = ['auth', 'connect', 'control-lines', 'messages', 'permissions', 'subjects'];

/** Every session is played in whole writes, and a sample of each group also in pieces. */
function inPieces(sessions: Session[]): Session[] {
  const able = sessions.filter((session) => !session.whole && pendingReason(session) === undefined);
  return only === '' ? sample(able, { oneIn: 5, nameOf: ({ name }) => name }) : able;
}

function playsOf(file: string) {
  const [group, name] = [readGroup(file), file.slice(0, -5)];
  const named = group.sessions
    .filter((session) => session.name.includes(only))
    .map((session) => (kind === 'tnatsd' ? withDeliberate(session) : session));
  return ways.map(([way, cutFor]) => {
    const sessions = way === wholeWrites ? named : inPieces(named);
    const label = `${name}: ${sessions.length} recorded sessions, ${way}`;
    const part = way === wholeWrites && sampled.includes(name) ? 'sample' : 'rest';
    return { group, sessions, cutFor, label, part };
  });
}

/** Registers the tests of one part. */
export function replaySessions(wanted: 'sample' | 'rest'): void {
  const all = readdirSync(recordedDir)
    .filter((name) => name.endsWith('.json'))
    .flatMap(playsOf)
    .filter(({ sessions }) => sessions.length > 0);
  assert.ok(all.length > 0, `no session has "${only}" in its name`);
  const plays = all.filter(({ part }) => part === wanted);
  if (plays.length === 0) void test.skip('the chosen sessions are in the other part');
  for (const { group, sessions, cutFor, label } of plays) {
    test(label, async (t) => {
      check(label, await replayGroup(group, sessions, cutFor, (text) => t.diagnostic(text)));
    });
  }
}
