/** The parts of the page of a stream, bucket or object store that need a login: what is in it, and what can be done with it. */
import { bytes, count, visible } from '../format.ts';
import { Action } from '../parts/dialog.tsx';
import { Field, type Values } from '../parts/form.tsx';
import { Card, Note } from '../parts/layout.tsx';
import { linkTo } from '../state/route.ts';
import { EditConfig } from './config-form.tsx';
import { api, type StreamInfo } from './jetstream-api.ts';
import { Keys } from './keys.tsx';
import { checkedSubject } from './message.ts';
import { Objects } from './objects.tsx';
import { session } from './session.ts';
import { StoredMessages } from './stored-messages.tsx';
import { keyBucket, kindOf, objectStore, plainStream } from './stream-kinds.ts';

export function StreamContent({ info, start }: { info: StreamInfo; start: number | undefined }) {
  const kind = kindOf(info.config.name);
  const name = info.config.name.slice(kind.prefix.length);
  if (kind === objectStore) return <Objects bucket={name} />;
  return (
    <>
      {kind === keyBucket && <Keys bucket={name} />}
      <StoredMessages info={info} hasActions={kind === plainStream} start={start} />
    </>
  );
}

export function StreamConfiguration({ info }: { info: StreamInfo }) {
  return (
    <Card title="Configuration" tools={<small>Durations are in nanoseconds.</small>}>
      <pre>{visible(JSON.stringify(info.config, null, 2))}</pre>
    </Card>
  );
}

export function briefFactsOf({ config, state }: StreamInfo) {
  return {
    Account: session.value.account,
    Subjects: config.subjects?.join(', '),
    Storage: `${config.storage}, R${config.num_replicas}`,
    Messages: count(state.messages),
    Size: bytes(state.bytes),
  };
}

export function StreamActions({ info: { config, state } }: { info: StreamInfo }) {
  const { name } = config;
  const { noun, prefix } = kindOf(name);
  const label = `${noun} ${name.slice(prefix.length)}`;
  function purge(values: Values) {
    const filter = values('Only this subject');
    return api(`STREAM.PURGE.${name}`, filter ? { filter: checkedSubject(filter) } : undefined);
  }
  async function remove(): Promise<void> {
    await api(`STREAM.DELETE.${name}`);
    location.replace(linkTo('data', { kind: noun }));
  }
  return (
    <>
      <EditConfig
        title={`Change the ${label}?`}
        config={config}
        fields={kindOf(name).fields}
        save={(next) => api(`STREAM.UPDATE.${name}`, next)}
      />
      <Action dangerous verb="Purge" title={`Purge the ${label}?`} run={purge}>
        <Note>
          If you enter no subject, all messages ({count(state.messages)}) are removed permanently.
        </Note>
        <Field name="Only this subject" optional />
      </Action>
      <Action dangerous verb="Delete" title={`Delete the ${label}?`} run={remove}>
        <Note>
          Its messages ({count(state.messages)}) and its consumers are removed permanently.
        </Note>
      </Action>
    </>
  );
}
