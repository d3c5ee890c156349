/** The parts of the page of a stream, bucket or object store that need a login to show what is in it. */
import { bytes, count, visible } from '../format.ts';
import { Card } from '../parts/layout.tsx';
import type { StreamInfo } from './jetstream-api.ts';
import { Keys } from './keys.tsx';
import { Objects } from './objects.tsx';
import { session } from './session.ts';
import { StoredMessages } from './stored-messages.tsx';
import { keyBucket, kindOf, objectStore, plainStream } from './stream-kinds.ts';

export function StreamContent({ info, args }: { info: StreamInfo; args: URLSearchParams }) {
  const kind = kindOf(info.config.name);
  const name = info.config.name.slice(kind.prefix.length);
  // The objects take the place of the messages, unless a link leads to one.
  const showsMessages = kind !== objectStore || args.has('seq');
  return (
    <>
      {kind === objectStore && <Objects bucket={name} />}
      {kind === keyBucket && <Keys bucket={name} config={info.config} />}
      {showsMessages && (
        <StoredMessages info={info} hasActions={kind === plainStream} args={args} />
      )}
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
