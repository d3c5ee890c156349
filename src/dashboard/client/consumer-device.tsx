/** The client id behind the name of a consumer of MQTT, which has only its hash. */
import { Badge, Text } from '../parts/layout.tsx';
import { useShared } from '../state/shared.ts';
import { getMessage } from './jetstream-api.ts';
import { deviceOf, queuesStream, releasesStream, sessionsStream } from './mqtt-records.ts';
import { session } from './session.ts';
import { useAnswer } from './use-answer.ts';

interface Named {
  account: string | undefined;
  stream: string;
  name: string;
}

export const isOfMqtt = (stream: string): boolean =>
  stream === queuesStream || stream === releasesStream;

/** It is read from the stored session, so only a user of that account learns it. */
export function useDeviceId({ account, stream, name }: Named): string | undefined {
  const { client, account: own } = useShared(session);
  const mayRead = client !== undefined && own === account && isOfMqtt(stream);
  return useAnswer(`${mayRead} ${name}`, async () => (mayRead ? idOf(name) : undefined)).value;
}

async function idOf(name: string): Promise<string | undefined> {
  const [, queue, releases] = /^([a-z\d]{8})_|^\$MQTT_PUBREL_([a-z\d]{8})$/i.exec(name) ?? [];
  const hash = queue ?? releases;
  if (hash === undefined) return undefined;
  const last = (subject: string) =>
    getMessage(sessionsStream, { last_by_subj: subject }, Number.POSITIVE_INFINITY);
  // In a JetStream domain its name stands before the hash.
  const record = (await last(`$MQTT.sess.${hash}`)) ?? (await last(`$MQTT.sess.*.${hash}`));
  const device = record && deviceOf(record);
  return releases !== undefined || device?.consumers.includes(name) ? device?.id : undefined;
}

export function DeviceOfConsumer(named: Named) {
  const id = useDeviceId(named);
  return id === undefined ? null : (
    <Badge>
      <Text of={id} />
    </Badge>
  );
}
