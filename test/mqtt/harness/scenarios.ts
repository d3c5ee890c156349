/**
 * Registers scenarios as tests. Those of a suite run side by side on one server, each in an account of its own.
 *
 * They are played on tnatsd, or on what MQTT_SERVER names: nats-server plays those of MQTT 3.1.1, mosquitto those of
 * MQTT 5. So the expectations themselves are tested (test/mqtt/others.interop.test.ts). With MQTT_CLUSTER, those that
 * need no server or limits of their own are played on three tnatsd, each connection on the next one (across-servers.slow.test.ts).
 */

import assert from 'node:assert/strict';
import { after, describe, test } from 'node:test';
import { sample } from '../../../src/base/test-support/sample.ts';
import type { Cleanup } from '../../conformance/spawned-server.ts';
import { Broker, type BrokerKind, type BrokerSetup } from './broker.ts';
import type { Version } from './packets.ts';
import { isClustered, World } from './world.ts';

interface Needs {
  /** A server of its own. */
  readonly server?: BrokerSetup;
  /** Of the user `limited`. */
  readonly permissions?: string;
  /** Lines of the account, instead of `jetstream: enabled`. */
  readonly account?: string;
}

type Play = (world: World) => Promise<void>;
type Register = (title: string, ...rest: [Play] | [Needs, Play]) => void;
/** `ours`: only tnatsd behaves so. */
type It = Register & { ours: Register };

interface Scenario extends Needs {
  readonly title: string;
  readonly play: Play;
  readonly version: Version;
  readonly accountName: string;
}

const spoken: Record<BrokerKind, Version[]> = {
  tnatsd: [4, 5],
  'nats-server': [4],
  mosquitto: [5],
};
/** In a cluster the first login of each scenario's account waits for five replicated streams, so few may begin together. */
const scenariosAtOnce = (): number => (isClustered() ? 2 : 8);

function playedOn(): BrokerKind[] {
  const kinds = (process.env.MQTT_SERVER ?? 'tnatsd').split(',');
  for (const kind of kinds)
    assert.ok(
      kind in spoken,
      `MQTT_SERVER has "${kind}": name ${Object.keys(spoken).join(' or ')}`,
    );
  return kinds as BrokerKind[];
}

export const userLine = (name: string, more = ''): string =>
  `{ user: "${name}", password: "${name}"\n${more}\n}`;

/** Who gives no credentials is `guest`. */
function loginsOf(list: readonly Scenario[]): string {
  const accounts = list.map(
    ({ accountName: name, account = 'jetstream: enabled', permissions = '' }) =>
      `${name} { users: [${userLine(name)}, ${userLine(`${name}-limited`, `permissions { ${permissions} }`)}]\n${account}\n}`,
  );
  return `accounts {
    ${accounts.join('\n')}
    guest { jetstream: enabled, users: [${userLine('guest')}] }
    sys { users: [${userLine('sys')}] }
  }
  system_account: sys, no_auth_user: guest, authorization { timeout: 60 }`;
}

function collect(kind: BrokerKind, versions: Version[], define: (it: It) => void): Scenario[] {
  const list: Scenario[] = [];
  const register: Register = (name, ...rest) => {
    const [needs, play]: [Needs, Play] = rest.length === 1 ? [{}, rest[0]] : rest;
    if ((needs.server ?? needs.account) !== undefined && isClustered()) return;
    for (const version of versions.filter((one) => spoken[kind].includes(one))) {
      const title = versions.length > 1 ? `${name} (level ${version})` : name;
      list.push({ ...needs, title, play, version, accountName: `a${list.length}` });
    }
  };
  define(Object.assign(register, { ours: kind === 'tnatsd' ? register : () => {} }));
  return list;
}

function playAll(kind: BrokerKind, list: readonly Scenario[], setup: BrokerSetup): void {
  const atEnd: Parameters<Cleanup['after']>[0][] = [];
  after(async () => {
    for (const step of atEnd) await step();
  });
  let shared: Promise<Broker> | undefined;
  const brokerFor = (t: Cleanup, one: Scenario): Promise<Broker> => {
    if (one.server || kind === 'mosquitto')
      return Broker.start(t, kind, { logins: loginsOf([one]), ...one.server });
    const ofSuite: Cleanup = { after: (step) => atEnd.push(step) };
    const whole = { logins: loginsOf(list), ...setup };
    return (shared ??= isClustered()
      ? Broker.startCluster(ofSuite, whole)
      : Broker.start(ofSuite, kind, whole));
  };
  for (const one of list) {
    const account = one.server?.logins === undefined ? one.accountName : '';
    test(one.title, async (t) =>
      one.play(new World(t, await brokerFor(t, one), one.version, account)),
    );
  }
}

let addSuite = (suite: () => void): void => suite();

/** The suites of the files that `load` imports run some at a time. */
export async function sideBySide(
  name: string,
  load: () => Promise<unknown>,
  concurrency = 3,
): Promise<void> {
  const suites: (() => void)[] = [];
  addSuite = (suite) => void suites.push(suite);
  await load();
  describe(name, { concurrency }, () => {
    for (const suite of suites) suite();
  });
}

export function scenarios(
  name: string,
  { versions = [4], ...setup }: BrokerSetup & { versions?: Version[] },
  define: (it: It) => void,
): void {
  for (const kind of playedOn()) {
    const all = collect(kind, versions, define);
    // A single tnatsd plays all scenarios, and the others play a sample of each suite.
    const isRepetition = kind !== 'tnatsd' || isClustered();
    const list = isRepetition ? sample(all, { oneIn: 5, nameOf: ({ title }) => title }) : all;
    if (list.length > 0)
      addSuite(
        () =>
          void describe(`${kind}: ${name}`, { concurrency: scenariosAtOnce() }, () =>
            playAll(kind, list, setup),
          ),
      );
  }
}

/** Tries all cases side by side, and names every one that ends otherwise. */
export async function eachEnds<T>(
  expected: string | RegExp,
  cases: Record<string, T>,
  attempt: (input: T) => Promise<string>,
): Promise<void> {
  const wrong: string[] = [];
  const judge = async ([name, input]: [string, T]) => {
    const got = await attempt(input).catch((error: Error) => error.message);
    if (typeof expected === 'string' ? got !== expected : !expected.test(got))
      wrong.push(`${JSON.stringify(name)}: ${got}`);
  };
  await Promise.all(Object.entries(cases).map(judge));
  assert.ok(wrong.length === 0, `expected ${expected}, but\n${wrong.join('\n')}`);
}

/** Cases that are their own names. */
export const named = (texts: readonly string[]): Record<string, string> =>
  Object.fromEntries(texts.map((text) => [text, text]));
