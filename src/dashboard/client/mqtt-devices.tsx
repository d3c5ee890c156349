/** The MQTT sessions of the user's account by their client ids, and its retained messages by their topics. */
import type { ComponentChildren } from 'preact';
import { useMemo } from 'preact/hooks';
import { count, duration, time } from '../format.ts';
import { dialog } from '../parts/dialog.tsx';
import { Badge, Button, Card, Facts, Note, Problem, Text } from '../parts/layout.tsx';
import { type Column, numberColumn, Pager, Search, Table, textColumn } from '../parts/table.tsx';
import { fetchDocument } from '../state/use-document.ts';
import { consumerInfo } from './jetstream-api.ts';
import { LastMessages } from './last-messages.tsx';
import { Loading } from './loading.tsx';
import type { Message } from './message.ts';
import { contentColumns, Opener } from './message-parts.tsx';
import {
  type Device,
  deviceOf,
  queuesStream,
  retainedPrefix,
  retainedStream,
  sessionsStream,
  topicOf,
} from './mqtt-records.ts';
import { connected, session, timeoutMs } from './session.ts';
import { useEach, useNames } from './use-answer.ts';
import { useScan } from './use-scan.ts';

const devicesMax = 100_000;
/** Of one device. nats-server makes one for each filter. */
const consumersMax = 20;

interface Presence {
  state: string;
  /** Undefined: it has too many consumers to ask them all. */
  queued: number | undefined;
  unacknowledged: number | undefined;
}

type Row = Device & { presence: Presence | undefined; error: string | undefined };

const sessionOf = ({ isClean, expirySeconds }: Device): string => {
  if (isClean) return 'clean';
  return expirySeconds > 0 ? `kept for ${duration(expirySeconds * 1000)}` : 'kept';
};

const deviceColumns: Column<Row>[] = [
  textColumn('Client id', (row) => (
    <Button class="link" onClick={() => showDevice(row)}>
      <Text of={row.id} />
    </Button>
  )),
  textColumn('State', ({ presence, error }) =>
    presence ? (
      <Badge tone={presence.state === 'connected' ? 'good' : 'plain'}>{presence.state}</Badge>
    ) : (
      (error ?? '…')
    ),
  ),
  textColumn('Session', sessionOf),
  textColumn('Subscribed to', ({ filters }) => filters.map(({ topic }) => topic).join(', ')),
  numberColumn('Queued', ({ presence }) => count(presence?.queued)),
  numberColumn('Unacked', ({ presence }) => count(presence?.unacknowledged)),
];

const filterColumns: Column<Device['filters'][number]>[] = [
  textColumn('Topic filter', ({ topic }) => topic),
  numberColumn('QoS', ({ qos }) => qos),
];

function showDevice(row: Row): void {
  const facts = {
    State: row.presence?.state,
    Session: sessionOf(row),
    Consumers: row.consumers.join(', '),
  };
  const body = (
    <>
      <Facts of={facts} />
      <Table label="Topic filters" columns={filterColumns} rows={row.filters} empty="No filters." />
    </>
  );
  dialog.set({ title: `Device ${row.id}`, body });
}

/** Sessions are stored under hashes of their ids, so all are read. */
export function MqttDevices({ tools }: { tools: ComponentChildren }) {
  const bounds = { foundMax: devicesMax, readMax: devicesMax };
  const scan = useScan('', {
    stream: sessionsStream,
    course: () => ({ from: 1, filter: '>' }),
    pick: deviceOf,
    ...bounds,
  });
  const isRunning = scan.state === 'running';
  const byId = useMemo(() => new Map(scan.found.map((one) => [one.id, one])), [scan.found]);
  const { shown, search, pager } = useNames(useMemo(() => [...byId.keys()].sort(), [byId]));
  const presences = useEach(isRunning ? [] : shown, (id) => presenceOf(byId.get(id)!), 2);
  const rows = shown.map((id) => {
    const { value: presence, error } = presences.get(id) ?? {};
    return { ...byId.get(id)!, presence, error };
  });
  const isUnused = scan.error === 'stream not found';
  return (
    <Card
      title="MQTT devices"
      tools={
        <>
          <Search label="Devices" {...search} />
          {tools}
        </>
      }
    >
      <Problem text={isUnused ? undefined : scan.error} />
      <Loading when={isRunning} />
      <Table
        label="Devices"
        columns={deviceColumns}
        rows={rows.length > 0 || scan.state === 'ended' || isUnused ? rows : undefined}
        empty="No devices were found."
      />
      <Pager {...pager} />
      {!isRunning && scan.state !== 'ended' && scan.read > 0 && (
        <Note>Showing the first {count(scan.read)} sessions.</Note>
      )}
    </Card>
  );
}

/** Its consumers know of the whole cluster; without any, only this server can be asked. */
async function presenceOf(device: Device): Promise<Presence> {
  const { consumers, leftMs } = device;
  const asked = consumers.slice(0, consumersMax);
  const infos = await Promise.all(asked.map((name) => consumerInfo(queuesStream, name)));
  const sum = (key: 'num_pending' | 'num_ack_pending') =>
    asked.length < consumers.length ? undefined : infos.reduce((all, one) => all + one[key], 0);
  const isConnected =
    infos.length > 0 ? infos.some((info) => info.push_bound) : await isConnectedHere(device.id);
  const isKnown = infos.length > 0 || leftMs > 0 || !connected().info?.cluster;
  const away = leftMs > 0 ? `offline since ${time(leftMs)}` : 'offline';
  const state = isConnected ? 'connected' : isKnown ? away : 'offline or on another server';
  return { state, queued: sum('num_pending'), unacknowledged: sum('num_ack_pending') };
}

/** The list searches a text with a line for each fact, the name before the account. */
async function isConnectedHere(id: string): Promise<boolean> {
  const own = session.value.account ?? '';
  const args = { search: `\n${id.slice(0, 1024)}${id.length > 1024 ? '' : `\n${own}`}` };
  const { rows } = await fetchDocument('connections', args, AbortSignal.timeout(timeoutMs));
  return rows.some(({ info, account }) => info.mqtt_client === id && account === own);
}

const retainedTopicOf = (subject: string): string => topicOf(subject.slice(retainedPrefix.length));

const retainedColumns: Column<Message>[] = [
  textColumn('Topic', (message) => (
    <Opener message={message} text={retainedTopicOf(message.subject)} />
  )),
  ...contentColumns,
];

export function RetainedTopics() {
  return (
    <LastMessages
      label="Retained topics"
      stream={retainedStream}
      prefix={retainedPrefix}
      nameOf={retainedTopicOf}
      columns={retainedColumns}
      tools={null}
      isOptional
    />
  );
}
