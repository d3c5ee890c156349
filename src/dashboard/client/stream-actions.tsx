/** The buttons that change a stream, bucket or object store as a whole. */
import { count, counted } from '../format.ts';
import { Action, type Answer } from '../parts/action.tsx';
import { Field, type Values } from '../parts/form.tsx';
import { Note } from '../parts/layout.tsx';
import type { Warning } from '../parts/submission.ts';
import { linkTo } from '../state/route.ts';
import type { Config } from './config-fields.ts';
import { EditConfig, NewConfig } from './config-form.tsx';
import { api, messagesFrom, type StreamInfo, streamInfo } from './jetstream-api.ts';
import { keyPrefixOf } from './key-entries.ts';
import { lossUnder } from './limit-loss.ts';
import { checkedSubject } from './message.ts';
import { PublishToStream } from './publish.tsx';
import { keyBucket, kindOf, plainStream, type StreamKind } from './stream-kinds.ts';
import { streamTarget } from './targets.ts';

function labelOf(stream: string): string {
  const { noun, prefix } = kindOf(stream);
  return `${noun} ${stream.slice(prefix.length)}`;
}

export function NewStream({ kind }: { kind: StreamKind }) {
  function create(own: string, config: Config) {
    const name = kind.prefix + own;
    return api(`STREAM.CREATE.${name}`, { name, ...config, ...kind.configOf(own) });
  }
  const label = `New ${kind.noun}`;
  return <NewConfig label={label} title={label} fields={kind.fields} create={create} />;
}

export function StreamActions({ info }: { info: StreamInfo }) {
  const stream = info.config.name;
  return (
    <>
      {kindOf(stream) === plainStream && <PublishToStream {...info} />}
      <EditConfig
        title={`Change the ${labelOf(stream)}?`}
        target={streamTarget(stream)}
        fields={kindOf(stream).fields}
        save={update}
      />
      <Purge {...info} />
      <Delete stream={stream} />
    </>
  );
}

async function update(next: Config, { current, confirm, signal }: Answer<StreamInfo>) {
  const { config, state } = current;
  const amount = await lossUnder(next, current);
  const measure = next.retention === config.retention ? 'about' : 'up to';
  const text = `This change permanently removes ${measure} ${count(amount)} of ${counted(state.messages, 'message')}.`;
  if (amount > 0) confirm({ topic: 'loss', amount, text });
  signal.throwIfAborted();
  await api(`STREAM.UPDATE.${config.name}`, next);
}

function Purge({ config }: StreamInfo) {
  const stream = config.name;
  const isBucket = kindOf(stream) === keyBucket;
  const field = isBucket ? 'Only this key' : 'Only this subject';
  const prefix = isBucket ? keyPrefixOf(config) : '';
  function run(values: Values, answer: Answer<StreamInfo>) {
    const text = values(field).trim();
    return purge(text && checkedSubject(text.startsWith(prefix) ? text : prefix + text), answer);
  }
  const body = ({ state }: StreamInfo) => (
    <Note>
      If you leave the field empty, all messages ({count(state.messages)}) are removed permanently.
      Messages that arrive from now on are kept.
    </Note>
  );
  const title = `Purge the ${labelOf(stream)}?`;
  return (
    <Action
      dangerous
      verb="Purge"
      title={title}
      target={streamTarget(stream)}
      body={body}
      run={run}
    >
      <Field name={field} optional />
    </Action>
  );
}

async function purge(filter: string, { seen, confirm, signal }: Answer<StreamInfo>): Promise<void> {
  const stream = seen.config.name;
  if (filter !== '') {
    confirm(await lossOnSubject(seen, filter));
    signal.throwIfAborted();
  }
  const request = { ...(filter && { filter }), seq: seen.state.last_seq + 1 };
  const { purged } = await api<{ purged: number }>(`STREAM.PURGE.${stream}`, request);
  if (purged === 0) throw new Error(onlyNewer);
}

const onlyNewer = 'Nothing was removed. To include newer messages, cancel and purge again.';
/** So many messages that have arrived since the dialog opened are counted one by one. */
const newerMax = 1000;

async function lossOnSubject(seen: StreamInfo, filter: string): Promise<Warning> {
  const stream = seen.config.name;
  const { state, total = 0 } = await streamInfo(stream, filter);
  const counts = Object.values(state.subjects ?? {});
  const present = counts.reduce((sum, one) => sum + one, 0);
  if (present === 0) throw new Error(`There are no messages on ${filter}`);
  let newer = 0;
  for await (const { sequence } of messagesFrom(stream, seen.state.last_seq + 1, filter, 0)) {
    if (sequence > state.last_seq || ++newer === newerMax) break;
  }
  const isPartial = total > counts.length;
  const amount = present - newer;
  if (amount <= 0 && !isPartial) throw new Error(onlyNewer);
  const measure = isPartial ? 'more than ' : newer === newerMax ? 'up to ' : '';
  const kept = newer > 0 ? ' Those that have arrived since this dialog opened are kept.' : '';
  const text = `This permanently removes ${measure}${counted(amount, 'message')} on ${filter}.${kept}`;
  return { topic: 'loss', amount, text };
}

const contentOf = ({ state }: StreamInfo): string =>
  `${counted(state.messages, 'message')} and ${counted(state.consumer_count, 'consumer')}`;

function Delete({ stream }: { stream: string }) {
  async function run(_: Values, { seen, current, confirm }: Answer<StreamInfo>): Promise<void> {
    const { messages, consumer_count: consumers } = current.state;
    if (messages > seen.state.messages || consumers > seen.state.consumer_count)
      confirm({ topic: 'loss', amount: messages, text: `It now has ${contentOf(current)}.` });
    await api(`STREAM.DELETE.${stream}`);
    location.replace(linkTo('data', { kind: kindOf(stream).noun }));
  }
  return (
    <Action
      dangerous
      verb="Delete"
      title={`Delete the ${labelOf(stream)}?`}
      target={streamTarget(stream)}
      body={(info) => <Note>Its {contentOf(info)} are removed permanently.</Note>}
      run={run}
    />
  );
}
