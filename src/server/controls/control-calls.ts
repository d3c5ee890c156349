/** The controls as calls with JSON in and out, for `tnatsd demo --control`. The methods check the values of their arguments. */
import { checkOptions, wrongArgument } from './arguments.ts';
import type { Rig } from './rig.ts';
import type {
  ClientFilter,
  Duration,
  Loss,
  LossOptions,
  RecordedMessage,
  Recorder,
  RecordOptions,
  TestServer,
} from './test-api.ts';
import { indexOfServer, testClusterOf } from './test-handles.ts';

export type ControlCall = (args: unknown) => Promise<object>;

/** All that any call takes. */
interface Arguments extends Required<LossOptions & ClientFilter & RecordOptions> {
  by: Duration;
  subject: string;
  stream: string;
  consumer: string;
  server: string;
  silent: boolean;
  id: number;
}

const handlesMax = 1000;

function call<Name extends keyof Arguments>(
  names: readonly Name[],
  run: (args: Pick<Arguments, Name>) => unknown,
): ControlCall {
  return async (args) => (await run(checkOptions(args as Pick<Arguments, Name>, ...names))) ?? {};
}

/** Recorders and losses, by the numbers that the test knows them by. */
class Handles<Handle extends { stop(): void }> {
  private readonly all = new Map<number, Handle>();
  private lastId = 0;

  add(start: () => Handle): { id: number } {
    if (this.all.size === handlesMax)
      throw new Error(`there are ${handlesMax} already. Stop some, or reset`);
    this.all.set(++this.lastId, start());
    return { id: this.lastId };
  }

  get(id: number): Handle {
    const handle = this.all.get(id);
    if (handle === undefined)
      throw wrongArgument('the id', 'that of a recorder or loss that was not stopped', id);
    return handle;
  }

  stop(id: number): void {
    this.get(id).stop();
    this.all.delete(id);
  }

  clear(): void {
    this.all.clear();
  }
}

export function controlCalls(rig: Rig): Map<string, ControlCall> {
  const cluster = testClusterOf(rig);
  const { clock, servers } = cluster;
  const recorders = new Handles<Recorder>();
  const losses = new Handles<Loss>();
  const serverOf = (name: string | undefined): TestServer =>
    servers[indexOfServer(servers, name ?? (servers.length === 1 ? servers[0] : undefined))]!;
  const now = (): object => ({ now: clock.now().toISOString() });
  const leaderCall = (method: 'leaderOf' | 'stepDown'): ControlCall =>
    call(['stream', 'consumer', 'account', 'timeout'], async ({ stream, consumer, ...options }) => {
      const { name, url } = await cluster[method](stream, consumer, options);
      return { server: name, url };
    });
  const ofCluster = {
    leaderOf: leaderCall('leaderOf'),
    stepDown: leaderCall('stepDown'),
    isolate: call(['server', 'silent'], ({ server, ...options }) =>
      cluster.isolate(server, options),
    ),
    heal: call([], () => cluster.heal()),
    ready: call([], () => cluster.ready()),
  };
  const calls = {
    'clock/now': call([], now),
    'clock/advance': call(['by', 'timeout'], ({ by, ...options }) =>
      clock.advance(by, options).then(now),
    ),
    subscribed: call(['subject', 'account', 'timeout'], ({ subject, ...options }) =>
      cluster.subscribed(subject, options),
    ),
    drained: call(
      ['stream', 'consumer', 'account', 'timeout'],
      ({ stream, consumer, ...options }) => cluster.drained(stream, consumer, options),
    ),
    pulling: call(
      ['stream', 'consumer', 'account', 'timeout'],
      ({ stream, consumer, ...options }) => cluster.pulling(stream, consumer, options),
    ),
    listeners: call(['server'], ({ server }) => {
      const { url, websocketUrl, mqttUrl, httpApiUrl, monitoringUrl } = serverOf(server);
      return { url, websocketUrl, mqttUrl, httpApiUrl, monitoringUrl };
    }),
    log: call(['server'], ({ server }) => ({ lines: serverOf(server).log })),
    record: call(['subject', 'account', 'from'], ({ subject, ...options }) =>
      recorders.add(() => cluster.record(subject, options)),
    ),
    'record/messages': call(['id'], ({ id }) => messagesOf(recorders.get(id).messages)),
    'record/waitFor': call(['id', 'count', 'timeout'], ({ id, count, ...options }) =>
      recorders.get(id).waitFor(count, options).then(messagesOf),
    ),
    'record/stop': call(['id'], ({ id }) => recorders.stop(id)),
    loseAcks: call(
      ['stream', 'consumer', 'count', 'account', 'timeout'],
      ({ stream, consumer, ...options }) =>
        losses.add(() => cluster.loseAcks(stream, consumer, options)),
    ),
    loseReplies: call(['subject', 'count', 'account', 'timeout'], ({ subject, ...options }) =>
      losses.add(() => cluster.loseReplies(subject, options)),
    ),
    'loss/done': call(['id'], ({ id }) => losses.get(id).done),
    'loss/stop': call(['id'], ({ id }) => losses.stop(id)),
    disconnect: call(['server', 'name', 'user', 'account'], ({ server, ...filter }) => ({
      count: (server === undefined ? cluster : serverOf(server)).disconnect(filter),
    })),
    kill: call(['server'], ({ server }) => serverOf(server).kill()),
    stop: call(['server'], ({ server }) => serverOf(server).stop()),
    restart: call(['server'], ({ server }) => serverOf(server).restart()),
    ...(servers.length > 1 && ofCluster),
    reset: call([], () => {
      recorders.clear();
      losses.clear();
      return rig.reset();
    }),
  };
  return new Map(Object.entries(calls));
}

function messagesOf(messages: readonly RecordedMessage[]): object {
  return {
    messages: messages.map((message) => {
      const { account, subject, reply, headers, data } = message;
      return {
        account,
        subject,
        reply,
        headers,
        text: message.string(),
        base64: Buffer.from(data).toString('base64'),
      };
    }),
  };
}
