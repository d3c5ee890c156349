/**
 * What the fuzzer says to the ports for other servers: routes, gateways and leaf nodes, before and after they
 * have authenticated. No stream names an address: a server must never be led to dial somebody.
 */
import type { Below } from '../conformance/chunking.ts';
import { freePort } from '../free-port.ts';
import { mutate } from './mutate.ts';

export const linkKinds = ['route', 'gateway', 'leafnode'] as const;
export type LinkKind = (typeof linkKinds)[number];

/** Listeners on free ports, each with a user of its own. */
export async function linkPorts(): Promise<Record<LinkKind, number>> {
  const [route, gateway, leafnode] = await Promise.all([freePort(), freePort(), freePort()]);
  return { route: route!, gateway: gateway!, leafnode: leafnode! };
}

export function linksConfig(ports: Record<LinkKind, number>): string {
  const user = 'authorization { user: s, password: p, timeout: 1 }';
  return `accounts { A { users: [{user: healthy, password: h}] }, SYS { users: [{user: sys, password: s}] } }
    system_account: SYS
    cluster { name: C, listen: "127.0.0.1:${ports.route}", no_advertise: true, ${user} }
    gateway { name: C, listen: "127.0.0.1:${ports.gateway}", reject_unknown_cluster: true, ${user}
      gateways: [{name: G, url: "nats://127.0.0.1:1"}] }
    leafnodes { listen: "127.0.0.1:${ports.leafnode}", no_advertise: true
      authorization { timeout: 1, users: [{user: s, password: p, account: A}] } }\n`;
}

const login = '"user":"s","pass":"p"';
const common =
  '"version":"2.15.2","proto":3,"go":"","host":"","port":0,"headers":true,"max_payload":1048576';
const hellos: Record<LinkKind, readonly string[]> = {
  route: [
    `CONNECT {"echo":true,"verbose":false,"pedantic":false,${login},"tls_required":false,"headers":true,"name":"@ID@","cluster":"C","lnoc":true,"ln":true}`,
    `INFO {"server_id":"@ID@","server_name":"@ID@",${common},"cluster":"C","lnoc":true,"lnocu":true,"ln":true}`,
  ],
  gateway: [
    `CONNECT {"echo":false,"verbose":false,"pedantic":false,${login},"tls_required":false,"headers":true,"name":"@ID@","cluster":"","gateway":"G"}`,
    `INFO {"server_id":"@ID@","server_name":"@ID@",${common},"gateway":"G","gateway_nrp":true,"gateway_iom":true}`,
  ],
  leafnode: [
    `CONNECT {"version":"2.15.2",${login},"server_id":"@ID@","name":"@ID@","cluster":"@ID@","headers":true,"compress_mode":"not supported","protocol":3}`,
    'PING',
  ],
};

const header = 'NATS/1.0\r\nA: b\r\n\r\n';
const lines: Record<LinkKind, readonly string[]> = {
  route: [
    'RS+ A foo.*',
    'RS+ A bar q 3',
    'RS+ A bar q 1',
    'RS- A bar q',
    'LS+ leafs A x.>',
    'LS- leafs A x.>',
    'RMSG A foo.1 5\r\nhello',
    'RMSG A foo.1 reply 5\r\nhello',
    'RMSG A bar + reply q 5\r\nhello',
    'RMSG A bar | q r 5\r\nhello',
    `HMSG A foo.1 reply ${header.length} ${header.length + 2}\r\n${header}hi`,
    'LMSG leafs A foo.1 0 2\r\nhi',
    'RMSG A _INBOX.x $JS.ACK.S.C.1.2.3.4.5@foo 2\r\nhi',
    'RMSG SYS $SYS.REQ.SERVER.PING _INBOX.x 0\r\n',
    'INFO {"server_id":"@ID@","ldm":true}',
  ],
  gateway: [
    'RMSG A foo 2\r\nhi',
    'RMSG A foo _GR_.aaaaaa.bbbbbb._INBOX.x 2\r\nhi',
    'RMSG A foo | q 2\r\nhi',
    'A- A',
    'A+ A',
    'RS- A foo',
    'INFO {"server_id":"@ID@","gateway":"G","gateway_cmd":2,"gateway_cmd_payload":"QQ=="}',
  ],
  leafnode: [
    'LS+ foo.*',
    'LS+ bar q 2',
    'LS- bar q',
    'LS+ $LDS.@ID@',
    'LMSG foo 2\r\nhi',
    'LMSG foo reply 2\r\nhi',
    'LMSG bar + reply q 2\r\nhi',
    `HMSG foo ${header.length} ${header.length + 2}\r\n${header}hi`,
    'LMSG $JS.API.INFO r 0\r\n',
    'INFO {"server_id":"@ID@"}',
  ],
};

/** Half of the streams say who they are as they should, so that what follows gets somewhere. */
export function linkStream(kind: LinkKind, below: Below): Buffer {
  const id = `N${Array.from({ length: 8 }, () => below(36).toString(36)).join('')}`.toUpperCase();
  const bytes = (text: string): Buffer =>
    Buffer.from(`${text}\r\n`.replaceAll('@ID@', id), 'latin1');
  const others = linkKinds.flatMap((one) => [...hellos[one], ...lines[one]]);
  const corpus = below(4) === 0 ? others : [...hellos[kind], ...lines[kind], ...lines[kind]];
  const stream = mutate([...corpus, 'PING', 'PONG', '+OK', "-ERR 'x'"].map(bytes), below);
  const hello = hellos[kind].map(bytes);
  return below(2) === 0 ? stream : Buffer.concat([...hello, stream]);
}

/** The text is latin1, in which `\S` would exclude the byte 0xa0. In the protocol, that byte is an ordinary part of a name. */
const legal =
  /^(?:INFO \{.*\} ?|CONNECT \{.*\}|PING|PONG|\+OK|-ERR '.*'|[RL]S[+-] [\S\xa0].*|A[+-] [\S\xa0]+|[RLH]MSG [\S\xa0].* \d+)$/;

/** The first thing that no server may say to another; payloads may hold anything, so the look ends at a message. */
export function illegalLink(received: string): string | undefined {
  const all = received.split('\r\n');
  // The last one may be cut.
  for (const line of all.slice(0, -1)) {
    if (/^[RLH]MSG /.test(line)) return legal.test(line) ? undefined : shown(line);
    if (!legal.test(line)) return shown(line);
  }
  return undefined;
}

const shown = (line: string): string => `illegal line: ${JSON.stringify(line.slice(0, 300))}`;
