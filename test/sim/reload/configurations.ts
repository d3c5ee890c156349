/**
 * Pairs of configurations for four servers: `hub` and `peer` are a cluster, `far` is behind a gateway, and `edge` is a leaf node
 * of `hub`. A configuration is a number of choices. The second of a pair makes some of them again.
 */
import { SimRandom } from '../../../src/platform/sim/sim-random.ts';

export const serverNames = ['hub', 'far', 'peer', 'edge'] as const;
export type ServerName = (typeof serverNames)[number];
export type Configurations = Record<ServerName, string>;

export const ports = { nats: 4222, websocket: 8080, http: 8081, mqtt: 1883 } as const;
export const userNames = ['ann', 'bob', 'cat'] as const;
export const subjects = ['a.x', 'a.y', 'b.x', 'b.y'] as const;
export const filters = [...subjects, 'a.*', 'b.>', '*.x', '*.*', '>'] as const;
/** Between the two values of every `max_payload`. */
export const largePayloadBytes = 3000;

type Choose = (name: string, texts: readonly string[]) => string;

/** A device needs `b` for a new filter `b/#`. One that it has already goes on for the subjects that stay allowed. */
const rules = filters.flatMap((one) => [
  `{ deny: ["${one}"] }`,
  `{ allow: ["${one}", "b.y", "b"] }`,
]);
const often = (usual: string, others: readonly string[], times = others.length): string[] => [
  ...Array<string>(times).fill(usual),
  ...others,
];

function ruleLines(choose: Choose, keys: readonly string[], owner: string): string {
  const lineOf = (key: string): string =>
    choose(
      `${owner} ${key}`,
      often(
        '',
        rules.map((rule) => `${key}: ${rule}\n`),
      ),
    );
  const lines = keys.map(lineOf).join('');
  return lines === '' ? '' : `permissions {\n${lines}}\n`;
}

function usersOf(choose: Choose, account: string): string {
  const users = [...userNames, 'leaf'].flatMap((user) => {
    if (choose(`${user} account`, often('X', ['Y', 'Y', 'Y', 'none'], 10)) !== account) return [];
    const password = choose(`${user} password`, often('p', ['other'], 12));
    const permissions = ruleLines(choose, ['publish', 'subscribe'], user);
    const types = ['STANDARD, LEAFNODE', 'MQTT, HTTP, WEBSOCKET'].map(
      (list) => `allowed_connection_types: [${list}]`,
    );
    const ways = choose(`${user} types`, often('', types, 20));
    return [`{ user: ${user}, password: ${password}\n${permissions}${ways}\n}`];
  });
  return `jetstream: enabled, users: [{ user: of${account}, password: p }\n${users.join('\n')}]`;
}

function accountsOf(choose: Choose): string {
  const mappings = ['a.x: b.x', '"b.*": "a.{{wildcard(1)}}"'].map((one) => `mappings { ${one} }`);
  const imports = [
    '{ stream: { account: X, subject: "a.*" } }',
    '{ stream: { account: X, subject: "a.*" }, to: "b.*" }',
    '{ service: { account: X, subject: b.y } }',
    '{ service: { account: X, subject: b.y }, to: a.y }',
  ];
  const importer = `Y { ${usersOf(choose, 'Y')}
imports: [${choose('imports', ['', ...imports])}]
}`;
  return `accounts {
X { ${usersOf(choose, 'X')}
exports: [{ stream: "a.*" }, { service: b.y }]
${ruleLines(choose, ['publish', 'subscribe'], 'default').replace('permissions', 'default_permissions')}
${choose('mappings', often('', mappings))}
${choose('limits', often('', ['limits { max_payload: 2000 }'], 3))}
}
${choose('has Y', often('yes', [''], 5)) && importer}
SYS {}
}
system_account: SYS`;
}

function linksOf(choose: Choose, server: ServerName): string {
  const permissions = ruleLines(choose, ['import', 'export'], 'route');
  const gateway = (name: string, other: string, host: number): string =>
    `gateway { name: ${name}, port: 7222, gateways: [{ name: ${other}, url: "nats://10.0.0.${host}:7222" }] }`;
  const password = choose('route password', often('p', ['other'], 12));
  const routes = choose('routes', often('"nats://r:p@10.0.0.1:6222"', [''], 12));
  const disabled = choose('remote disabled', often('false', ['true'], 12));
  const links = {
    hub: `cluster { name: A, port: 6222, authorization { user: r, password: ${password} }\n${permissions}}
${gateway('A', 'B', 2)}\nleafnodes { port: 7422 }`,
    far: gateway('B', 'A', 1),
    peer: `cluster { name: A, port: 6222, routes: [${routes}]\n${permissions}}\n${gateway('A', 'B', 2)}`,
    edge: `leafnodes { remotes: [{ account: X, url: "nats://leaf:p@10.0.0.1:7422", disabled: ${disabled} }] }
jetstream { store_dir: "/edge" }\nmqtt { port: ${ports.mqtt} }`,
  };
  return links[server];
}

function configurationOf(choose: Choose, server: ServerName): string {
  return `${accountsOf(choose)}
${linksOf(choose, server)}
websocket { port: ${ports.websocket}, no_tls: true }
http_api { port: ${ports.http}, no_tls: true }
${choose('sender', ['', 'sender_header: ["a.*"]', 'sender_header: ["*.x"]'])}
${choose('payload', often('', ['max_payload: 2500'], 3))}
`;
}

/**
 * The names of the choices that a pair is about; seeds take turns. With all choices at once, few messages would get as far as any
 * one rule. So the other choices mostly keep their first text.
 */
const topics = [
  /^route (im|ex)port/,
  /^leaf /,
  /./,
  /^(mappings|imports|has Y|sender|limits|payload)/,
];

export function generatePair(seed: number): [before: Configurations, after: Configurations] {
  const random = new SimRandom(seed).fork('configurations');
  const topic = topics[seed % topics.length]!;
  const chosen = new Map<string, string>();
  const generate = (): Configurations => {
    const decided = new Set<string>();
    const entries = serverNames.map((server) => {
      const choose: Choose = (name, texts) => {
        const key = `${server} ${name}`;
        // A server that has lost `sender_header` differs on purpose from one that never had it.
        const allowed = name === 'sender' && chosen.get(key) ? texts.slice(1) : texts;
        const isChosen = !decided.has(key) && random.chance(topic.test(name) ? 0.7 : 0.1);
        chosen.set(key, isChosen ? random.pick(allowed) : (chosen.get(key) ?? texts[0]!));
        decided.add(key);
        return chosen.get(key)!;
      };
      return [server, configurationOf(choose, server)];
    });
    return Object.fromEntries(entries) as Configurations;
  };
  return [generate(), generate()];
}
