/**
 * What happens in a cluster of two servers beyond messages: stories that end in what was seen, the same whichever
 * server is a real one. `system-stories.json` has what two real servers tell.
 */
import { connect } from 'node:net';
import { Peer } from '../accounts/peer.ts';
import { messagesIn, type SeenMessage, until } from './mixed.ts';

export const config = `accounts {
  SYS { users: [ { user: sys, password: p } ], exports: [ { service: "$SYS.DEBUG.SUBSCRIBERS" } ] }
  A { users: [ { user: a, password: p } ],
      imports: [ { service: { account: SYS, subject: "$SYS.DEBUG.SUBSCRIBERS" }, to: count } ],
      mappings: { "m.here": [ { destination: m.mapped, weight: 100%, cluster: C } ]
                  "m.away": [ { destination: m.never, weight: 100%, cluster: D } ] },
      exports: [ { service: "q.>", allow_trace: true }
                 { service: "r.>", latency: { sampling: 100, subject: latency } }
                 { service: "many.>", response: stream }
                 { stream: "s.>" } ] }
  B { users: [ { user: b, password: p } ],
      imports: [ { service: { account: A, subject: "q.>" } }
                 { service: { account: A, subject: "r.>" } }
                 { service: { account: A, subject: "many.>" } }
                 { stream: { account: A, subject: "s.>" }, prefix: from.a } ],
      exports: [ { service: "q.>" } ] }
  C { users: [ { user: c, password: p } ],
      imports: [ { service: { account: B, subject: "q.>" }, to: "chained.>" } ] }
  L { users: [ { user: l, password: p } ], limits: { max_connections: 2 } } }
system_account: SYS`;

/** A server of the cluster; the second one knows the first. */
export interface StoryServer {
  readonly clientPort: number;
  /** Ends it in good order. */
  stop(): void;
}

/** Documents of a kind, without what differs from run to run. */
function shape(value: unknown, key = ''): unknown {
  const volatile =
    /^(id|ts|time|timestamp|start|host|port|cid|rtt|seq|server_id|service|system|total|mem|cpu|go|ver|msgsize)$/;
  if (volatile.test(key)) return typeof value;
  if (Array.isArray(value)) return value.map((one) => shape(one));
  if (typeof value === 'string') {
    return value.replace(/_R_\.\w+\.\w+/g, '<reply>').replace(/"rtt":\d+/g, '"rtt":0');
  }
  if (value === null || typeof value !== 'object') return value;
  const members = Object.entries(value).filter(([name]) => name !== 'feature_flags');
  return Object.fromEntries(members.map(([name, member]) => [name, shape(member, name)]));
}

const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

/** What has come once `count` messages are there. */
export async function gather(peer: Peer, count: number, lines = ''): Promise<SeenMessage[]> {
  let text = await peer.send(lines);
  for (let i = 0; i < 100 && messagesIn(text).length < count; i++) {
    await pause(10);
    text += await peer.send('');
  }
  return messagesIn(text);
}

const documentsAsTheyAre = (messages: readonly SeenMessage[]): unknown[] =>
  messages.map(({ payload }) => JSON.parse(payload));

/** Documents in an order that does not depend on who was faster. */
export const documents = (messages: readonly SeenMessage[]): unknown[] =>
  messages
    .filter(({ payload }) => payload.startsWith('{'))
    .map(({ payload }) => shape(JSON.parse(payload)))
    .sort(byText);
const byText = (a: unknown, b: unknown): number => (JSON.stringify(a) < JSON.stringify(b) ? -1 : 1);

export function traced(subject: string, header = ''): string {
  const block = `NATS/1.0\r\nNats-Trace-Dest: traces\r\n${header}\r\n`;
  return `HPUB ${subject} ${block.length} ${block.length + 2}\r\n${block}hi\r\n`;
}

export const publish = (subject: string, reply: string, payload = ''): string =>
  `PUB ${subject} ${reply} ${payload.length}\r\n${payload}\r\n`;

export interface Scene {
  readonly sys: Peer;
  /** A new client of either server that subscribes; others know of it when this resolves. */
  readonly join: (server: 0 | 1, user: string, ...subjects: string[]) => Promise<Peer>;
  /** What a client hears that is not let in. */
  readonly refusal: (server: 0 | 1, user: string) => Promise<string>;
  /** The server ends in good order. */
  readonly stop: (server: 0 | 1) => void;
}

export type Story = (scene: Scene) => Promise<unknown>;

/** Each tells the same in every cluster. The last one ends it. */
export const stories: Record<string, Story> = {
  'a trace goes on at every server': async ({ join }) => {
    const far = await join(1, 'a', 'foo', 'foo q', 'far');
    const a = await join(0, 'a', 'traces', 'foo');
    return [
      documents(await gather(a, 2, traced('far'))),
      documents(await gather(a, 2, traced('far', 'Nats-Trace-Only: true\r\n'))),
      documents(await gather(a, 3, traced('foo'))),
      documents(await gather(a, 1, traced('nobody'))),
      (await gather(far, 3)).length,
    ];
  },

  'traces come back over the border of an account': async ({ join }) => {
    await join(1, 'a', 'q.x');
    const b = await join(0, 'b', 'traces');
    return [
      documents(await gather(b, 2, traced('q.x'))),
      documents(await gather(b, 2, traced('q.x'))),
    ];
  },

  'the latency of a service is measured by both servers': async ({ join }) => {
    const a = await join(0, 'a', 'latency');
    const responder = await join(1, 'a', 'r.x');
    const b = await join(0, 'b', 'inbox');
    await b.send(publish('r.x', 'inbox', 'hi'));
    const reply = await replyOf(responder);
    await responder.send(publish(reply, '', 'answer'));
    const marked = /^_R_\.\w{6}\.\w{6}\.\w{8}\.T$/.test(reply);
    return [marked, (await gather(b, 1)).length, documents(await gather(a, 1))];
  },

  'a chain of services leads to another server and back': async ({ join }) => {
    const responder = await join(1, 'a', 'q.z');
    const c = await join(0, 'c', 'inbox');
    await c.send(publish('chained.z', 'inbox', 'hi'));
    const [request] = await gather(responder, 1);
    return request && shape(request.header);
  },

  'a reply finds its way to a third place': async ({ join }) => {
    const responder = await join(1, 'a', 'q.y');
    const inbox = await join(1, 'b', 'elsewhere');
    const b = await join(0, 'b');
    await b.send(publish('q.y', 'elsewhere', 'hi'));
    await responder.send(publish(await replyOf(responder), '', 'answer'));
    return gather(inbox, 1);
  },

  'many responders give many answers': async ({ join }) => {
    const responders = [await join(1, 'a', 'many.x'), await join(0, 'a', 'many.x')];
    const b = await join(0, 'b', 'inbox');
    await b.send(publish('many.x', 'inbox', 'hi'));
    for (const responder of responders) {
      const reply = await replyOf(responder);
      await responder.send(publish(reply, '', 'one') + publish(reply, '', 'two'));
    }
    const answers = (await gather(b, 4)).map(({ payload }) => payload);
    return answers.sort();
  },

  'an imported stream comes from another server': async ({ join }) => {
    const b = await join(1, 'b', 'from.a.s.*');
    const a = await join(0, 'a');
    await a.send('PUB s.x 2\r\nhi\r\n');
    return gather(b, 1);
  },

  'mappings of a cluster hold once': async ({ join }) => {
    const a = await join(1, 'a', 'm.*');
    const publisher = await join(0, 'a');
    await publisher.send('PUB m.here 2\r\nhi\r\nPUB m.away 2\r\nho\r\n');
    return gather(a, 1);
  },

  'subscribers are counted everywhere': async ({ join }) => {
    await join(1, 'a', 'n.x', 'n.x w', 'n.*');
    const a = await join(0, 'a', 'n.x', 'inbox');
    const count = async (body: string) => {
      const [answer] = await gather(a, 1, publish('count', 'inbox', body));
      return answer?.payload;
    };
    return [await count('n.x'), await count('n.x w'), await count('n.*')];
  },

  'an account asks all servers about itself': async ({ join }) => {
    await join(1, 'a');
    const a = await join(0, 'a', 'inbox');
    const ask = async (subject: string, count: number) =>
      documents(await gather(a, count, publish(subject, 'inbox'))).map(namesOf);
    return [
      await ask('$SYS.REQ.ACCOUNT.PING.CONNZ', 2),
      await ask('$SYS.REQ.ACCOUNT.PING.STATZ', 2),
      await ask('$SYS.REQ.USER.INFO', 1),
    ];
  },

  'the limit of connections holds for the cluster': async ({ join, refusal }) => {
    await join(0, 'l');
    await join(1, 'l');
    return [await refusal(0, 'l'), await refusal(1, 'l')];
  },

  'servers are asked together and by their id': async ({ sys }) => {
    const ask = async (subject: string, count: number, body = '') =>
      (await gather(sys, count, publish(subject, 'inbox', body))).map(({ payload }) =>
        JSON.parse(payload),
      );
    const found = (await ask('$SYS.REQ.SERVER.PING', 2)) as { server: { id: string } }[];
    const answers: unknown[] = [found.map(namesOf).sort(byText)];
    for (const { server } of found) {
      for (const name of ['STATSZ', 'ACCOUNTZ', 'HEALTHZ', 'IDZ', 'KICK', 'LDM']) {
        const body = name === 'KICK' || name === 'LDM' ? '{"cid":999}' : '';
        const [answer] = await ask(`$SYS.REQ.SERVER.${server.id}.${name}`, 1, body);
        answers.push([name, answer && namesOf(answer)]);
      }
    }
    answers.push((await ask('$SYS.REQ.SERVER.PING.VARZ', 1, '{"server_name":"n2"}')).length);
    return answers;
  },

  'servers show their routes': async ({ sys }) => {
    const found = await gather(sys, 2, publish('$SYS.REQ.SERVER.PING.ROUTEZ', 'inbox'));
    return documentsAsTheyAre(found)
      .map((page) => {
        const { data } = page as { data: { routes: Record<string, unknown>[] } };
        const [route] = data.routes;
        return [
          Object.keys(data),
          namesOf(route),
          ['remote_name', 'did_solicit', 'is_configured'].map((name) => route?.[name]),
        ];
      })
      .sort(byText);
  },

  'a client is dismissed by the word of another server': async ({ sys, join }) => {
    const a = await join(1, 'a', 'x');
    const ask = async (subject: string, count: number, body: string) =>
      documentsAsTheyAre(await gather(sys, count, publish(subject, 'inbox', body)));
    const filter = '{"server_name":"n2","acc":"A","filter_subject":"x"}';
    const [page] = await ask('$SYS.REQ.SERVER.PING.CONNZ', 1, filter);
    const { server, data } = page as {
      server: { id: string };
      data: { connections: { cid: number }[] };
    };
    const cid = data.connections[0]?.cid;
    const warned = await ask(`$SYS.REQ.SERVER.${server.id}.LDM`, 1, `{"cid":${cid}}`);
    const kicked = await ask(`$SYS.REQ.SERVER.${server.id}.KICK`, 1, `{"cid":${cid}}`);
    return [shape(warned), shape(kicked), await a.closed('')];
  },

  'a server that goes is told and forgotten': async ({ sys, stop }) => {
    await sys.send('SUB $SYS.SERVER.*.SHUTDOWN 2\r\n');
    stop(1);
    const gone = documents(await gather(sys, 1));
    const [answer] = await gather(sys, 1, publish('$SYS.REQ.SERVER.PING', 'inbox'));
    const { statsz } = JSON.parse(answer!.payload) as { statsz: Record<string, unknown> };
    return [gone, statsz.active_servers];
  },
};

/** The members of a document, and the text that does not change. */
function namesOf(value: unknown): unknown {
  if (Array.isArray(value)) return value.length === 0 ? [] : [namesOf(value[0])];
  if (value === null || typeof value !== 'object') return typeof value;
  const members = Object.entries(value).filter(
    ([name]) => !/^(feature_flags|gomemlimit)$/.test(name),
  );
  return Object.fromEntries(members.map(([name, member]) => [name, namesOf(member)]));
}

export async function replyOf(responder: Peer): Promise<string> {
  const request = await until(
    () => responder.send(''),
    (text) => text.includes('_R_.'),
  );
  return /_R_\.\S+/.exec(request)![0];
}

async function login(server: StoryServer, user: string): Promise<Peer> {
  const peer = new Peer(connect(server.clientPort, '127.0.0.1'), user);
  await peer.send('');
  return peer;
}

/** The system's user at the first server, once both servers answer to it. */
export async function enter(servers: readonly StoryServer[]): Promise<Peer> {
  const sys = await login(servers[0]!, 'sys');
  // A late response to these requests must not reach a story.
  await sys.send('SUB inbox 1\r\nSUB probe probe\r\n');
  await until(
    async () => {
      const text = await sys.send(publish('$SYS.REQ.SERVER.PING.IDZ', 'probe'));
      await pause(50);
      return messagesIn(text + (await sys.send('')));
    },
    (answers) => answers.length >= servers.length,
  );
  await sys.send('UNSUB probe\r\n');
  return sys;
}

/** Lets a story happen, and returns what it tells. */
export async function play(
  tell: Story,
  servers: readonly StoryServer[],
  sys: Peer,
): Promise<unknown> {
  const peers: Peer[] = [];
  const story = await tell({
    sys,
    join: async (server, user, ...subjects) => {
      const peer = await login(servers[server]!, user);
      peers.push(peer);
      await peer.send(subjects.map((subject, i) => `SUB ${subject} ${i + 1}\r\n`).join(''));
      await pause(60);
      return peer;
    },
    refusal: (server, user) =>
      new Peer(connect(servers[server]!.clientPort, '127.0.0.1'), user).send(''),
    stop: (server) => servers[server]!.stop(),
  });
  for (const peer of peers) peer.end();
  // As it is in a file.
  return JSON.parse(JSON.stringify(story)) as unknown;
}
