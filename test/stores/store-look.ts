/**
 * All there is to see of a store: every message with its time, headers and payload, every stream and consumer; and, of a server that has
 * stopped, what it wrote of its consumers. As lines by name, so that two looks can be compared.
 */
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { nodePlatform } from '../../src/platform/node/node.ts';
import { keyContexts } from '../../src/store/format/cipher.ts';
import { decodeConsumerState } from '../../src/store/format/consumer-state.ts';
import { openDefinitionKey } from '../../src/store/keys/definition-key.ts';
import { isStatus, type StoreClient } from './store-client.ts';

export type Look = Map<string, string>;
export type CipherOfStore = 'aes' | 'chacha' | undefined;
export const keyOfStore = 'a key for tests';

const batch = 1000;
const shown = 12;
/** So often 50 ms without a change. */
const restTries = 10;

interface StreamInfo {
  readonly config: { readonly name: string; readonly allow_direct: boolean };
  readonly state: {
    readonly first_seq: number;
    readonly last_seq: number;
    readonly messages: number;
    readonly deleted?: readonly number[];
  };
  readonly mirror?: { readonly name: string };
  readonly sources?: readonly { readonly lag: number; readonly active: number }[];
}

/** Times that a start sets anew, who is connected, and what a source met while its stream was not open yet. */
const volatile = new Set([
  'ts',
  'last_active',
  'num_waiting',
  'push_bound',
  'active',
  'pause_remaining',
  'error',
]);

function textOf(value: unknown): string {
  return JSON.stringify(value, (key, own: unknown) => {
    if (volatile.has(key)) return undefined;
    // Their order is that of a Go map.
    if (key !== 'sources' || !Array.isArray(own)) return own;
    return own.map((one) => textOf(one)).sort();
  });
}

/**
 * Without what a restart changes in nats-server too: of a consumer of last messages it counts otherwise what is to come, and it
 * does not write when an ephemeral consumer was created.
 */
function consumerText(info: object): string {
  const { config } = info as { config: { deliver_policy: string; durable_name?: string } };
  const counts = config.deliver_policy === 'last_per_subject' ? { num_pending: 0 } : {};
  const created = config.durable_name === undefined ? { created: '' } : {};
  return textOf({ ...info, ...counts, ...created });
}

async function namesOf(client: StoreClient): Promise<string[]> {
  return ((await client.api('STREAM.NAMES')).streams as string[] | null) ?? [];
}

/** Waits until mirrors and sources have everything: they say so, and nothing comes any more. */
async function settled(client: StoreClient): Promise<void> {
  const names = await namesOf(client);
  let known = '';
  let said = '';
  for (let tries = 0, same = 0; tries < 600; tries++, await sleep(50)) {
    const infos = (await Promise.all(
      names.map((name) => client.api(`STREAM.INFO.${name}`)),
    )) as unknown as StreamInfo[];
    const lastOf = (name: string) =>
      infos.find(({ config }) => config.name === name)?.state.last_seq ?? 0;
    const late = infos.some(
      ({ mirror, sources = [], state }) =>
        (mirror !== undefined && lastOf(mirror.name) > state.last_seq) ||
        sources.some(({ lag, active }) => lag > 0 || active < 0),
    );
    const now = JSON.stringify(infos.map(({ state }) => state));
    same = now === known && !late ? same + 1 : 0;
    if (same === restTries) return;
    known = now;
    said = JSON.stringify(infos.map(({ sources }) => sources));
  }
  throw new Error(`mirrors and sources do not come to an end: ${known} ${said}`);
}

export async function lookAt(client: StoreClient): Promise<Look> {
  await settled(client);
  const look: Look = new Map();
  for (const name of await namesOf(client)) {
    const request = { deleted_details: true, subjects_filter: '>' };
    const info = await client.api(`STREAM.INFO.${name}`, request);
    look.set(`stream ${name}`, textOf(info));
    const { consumers } = (await client.api(`CONSUMER.LIST.${name}`)) as {
      consumers: { name: string }[] | null;
    };
    for (const one of consumers ?? []) look.set(`consumer ${name} ${one.name}`, consumerText(one));
    const { state, config } = info as unknown as StreamInfo;
    const found = config.allow_direct
      ? await readMessages(client, name, look)
      : await readOneByOne(client, name, state, look);
    const { messages } = state;
    if (found !== messages) look.set(`count ${name}`, `${found} messages instead of ${messages}`);
  }
  return look;
}

async function readMessages(client: StoreClient, stream: string, look: Look): Promise<number> {
  let found = 0;
  for (let next = 1; ;) {
    const body = JSON.stringify({ seq: next, batch });
    const got = await client.gather(`$JS.API.DIRECT.GET.${stream}`, body, isStatus);
    for (const { header, payload } of got) {
      const sequence = /Nats-Sequence: (\d+)/.exec(header)?.[1];
      if (sequence === undefined) continue;
      const digest = createHash('sha1').update(payload, 'latin1').digest('base64');
      look.set(`message ${stream} ${sequence}`, `${header} ${payload.length} ${digest}`);
      next = Number(sequence) + 1;
      found++;
    }
    if (got.length === 1) return found;
  }
}

/** Where direct gets are not allowed. */
async function readOneByOne(
  client: StoreClient,
  stream: string,
  state: StreamInfo['state'],
  look: Look,
): Promise<number> {
  const gone = new Set(state.deleted);
  let found = 0;
  const read = async (seq: number): Promise<void> => {
    const { message } = await client.api(`STREAM.MSG.GET.${stream}`, { seq });
    if (message === undefined) return;
    const digest = createHash('sha1').update(JSON.stringify(message)).digest('base64');
    look.set(`message ${stream} ${seq}`, digest);
    found++;
  };
  for (let at = state.first_seq; at <= state.last_seq;) {
    const some: Promise<void>[] = [];
    for (; some.length < batch && at <= state.last_seq; at++)
      if (!gone.has(at)) some.push(read(at));
    await Promise.all(some);
  }
  return found;
}

/** What o.dat says of each consumer, whoever wrote it. */
export async function lookAtConsumers(store: string, cipher: CipherOfStore): Promise<Look> {
  const { disk, random } = nodePlatform();
  const encryption = cipher === undefined ? undefined : { key: keyOfStore, cipher, account: '$G' };
  const look: Look = new Map();
  const streams = join(store, 'jetstream/$G/streams');
  for (const stream of readdirSync(streams)) {
    const consumers = join(streams, stream, 'obs');
    for (const consumer of existsSync(consumers) ? readdirSync(consumers) : []) {
      const directory = join(consumers, consumer);
      const context = keyContexts.consumer(stream, consumer);
      const key = await openDefinitionKey({ disk, random, encryption }, directory, context);
      const bytes = readFileSync(join(directory, 'o.dat'));
      const state = decodeConsumerState(key === undefined ? bytes : key.open(bytes));
      const pending = [...state.pending].map(([at, { consumerSequence }]) => [
        at,
        consumerSequence,
      ]);
      const sorted = (list: number[][]) => list.sort(([a = 0], [b = 0]) => a - b);
      const rest = { pending: sorted(pending), redelivered: sorted([...state.redelivered]) };
      look.set(`state ${stream} ${consumer}`, JSON.stringify({ ...state, ...rest }));
    }
  }
  return look;
}

/** The first differences, one a line; '' when there is none. */
export function difference(expected: Look, got: Look): string {
  const lines: string[] = [];
  let count = 0;
  for (const name of new Set([...expected.keys(), ...got.keys()])) {
    const [a, b] = [expected.get(name), got.get(name)];
    if (a === b) continue;
    if (++count <= shown) lines.push(`${name}\n  - ${around(a, b)}\n  + ${around(b, a)}`);
  }
  return count === 0 ? '' : `${count} differences\n${lines.join('\n')}`;
}

/** A text from a little before where it differs from the other. */
function around(text: string | undefined, other: string | undefined): string {
  if (text === undefined) return 'nothing';
  let at = 0;
  while (at < text.length && text[at] === other?.[at]) at++;
  return JSON.stringify(text.slice(Math.max(0, at - 60), at + 140));
}
