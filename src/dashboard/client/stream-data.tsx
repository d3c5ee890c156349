/** One stream, bucket or object store: what is in it, and what can be done with it. */
import { bytes, count } from '../format.ts';
import { Action, reload } from '../parts/dialog.tsx';
import { Field, type Values } from '../parts/form.tsx';
import { Button, Card, Facts, Note, Problem } from '../parts/layout.tsx';
import { linkTo } from '../state/route.ts';
import { EditConfig } from './config-form.tsx';
import { api, checkedName, type StreamInfo } from './jetstream-api.ts';
import { Keys } from './keys.tsx';
import { Loading } from './loading.tsx';
import { checkedSubject } from './message.ts';
import { Objects } from './objects.tsx';
import { session } from './session.ts';
import { StoredMessages } from './stored-messages.tsx';
import { StreamConsumers } from './stream-consumers.tsx';
import { keyBucket, kindOf, objectStore, plainStream } from './stream-kinds.ts';
import { useAnswer } from './use-answer.ts';

export function StreamData({ stream, start }: { stream: string; start: number | undefined }) {
  const { value: info, error } = useAnswer(stream, async () =>
    api<StreamInfo>(`STREAM.INFO.${checkedName(stream)}`),
  );
  const kind = kindOf(stream);
  const name = stream.slice(kind.prefix.length);
  const tools = (
    <div class="actions">
      <Button onClick={reload}>Refresh</Button>
      {info && <StreamActions info={info} label={`${kind.noun} ${name}`} />}
    </div>
  );
  return (
    <>
      <Card title={name} tools={tools}>
        <Problem text={error} />
        <Loading when={!info && !error} />
        {info && <Facts of={factsOf(info)} />}
      </Card>
      {info && kind === keyBucket && <Keys bucket={name} />}
      {info && kind === objectStore && <Objects bucket={name} />}
      {info && kind === plainStream && <StreamConsumers stream={stream} />}
      {info && kind !== objectStore && (
        <StoredMessages info={info} hasActions={kind === plainStream} start={start} />
      )}
    </>
  );
}

function factsOf({ config, state }: StreamInfo) {
  return {
    Account: session.value.account,
    Subjects: config.subjects?.join(', '),
    Storage: `${config.storage}, R${config.num_replicas}`,
    Messages: count(state.messages),
    Size: bytes(state.bytes),
  };
}

function StreamActions({ info: { config, state }, label }: { info: StreamInfo; label: string }) {
  const { name } = config;
  function purge(values: Values) {
    const filter = values('Only this subject');
    return api(`STREAM.PURGE.${name}`, filter ? { filter: checkedSubject(filter) } : undefined);
  }
  async function remove(): Promise<void> {
    await api(`STREAM.DELETE.${name}`);
    location.replace(linkTo('data', { kind: kindOf(name).noun }));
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
