/** Servers of one cluster, ours and real ones as asked for, each a process, and clients by hand on them. */
import { connect } from 'node:net';
import type { TestContext } from 'node:test';
import { Peer } from '../accounts/peer.ts';
import { startTarget, type Target, type TargetKind } from '../conformance/target.ts';
import { freePort } from '../free-port.ts';

export { until } from '../patience.ts';

export interface ClusterNode {
  readonly target: Target;
  readonly routePort: number;
  /** A client that has logged in; the password is `p`. */
  connect(user: string): Promise<Peer>;
}

/** `text` is the same for all but for what `own` adds; the names are n1, n2, … */
export async function startCluster(
  t: TestContext,
  kinds: readonly TargetKind[],
  text: string,
  own: (index: number) => string = () => '',
): Promise<ClusterNode[]> {
  const ports = await Promise.all(kinds.map(freePort));
  const urls = ports.map((port) => `nats-route://127.0.0.1:${port}`);
  const nodes: ClusterNode[] = [];
  for (const [i, kind] of kinds.entries()) {
    const routes = JSON.stringify(urls.slice(0, i));
    const cluster = `cluster { name: C, listen: "127.0.0.1:${ports[i]}", routes: ${routes} }`;
    const target = await startTarget(kind, {
      text: `server_name: n${i + 1}\n${cluster}\n${text}\n${own(i)}`,
    });
    t.after(() => target.stop());
    nodes.push({
      target,
      routePort: ports[i]!,
      connect: async (user) => {
        const peer = new Peer(connect(target.clientPort, '127.0.0.1'), user);
        await peer.send('');
        return peer;
      },
    });
  }
  return nodes;
}

export interface SeenMessage {
  readonly subject: string;
  readonly reply: string;
  readonly header: string;
  readonly payload: string;
}

/** Messages of a transcript. */
export function messagesIn(text: string): SeenMessage[] {
  const found: SeenMessage[] = [];
  const line = /(H?)MSG ([^\r]+)\r\n/y;
  for (let at = 0; at < text.length;) {
    line.lastIndex = at;
    const match = line.exec(text);
    if (match === null) {
      const next = text.indexOf('\r\n', at);
      if (next < 0) break;
      at = next + 2;
      continue;
    }
    const words = match[2]!.split(/ +/);
    const start = at + match[0].length;
    const header = match[1] === 'H' ? Number(words.at(-2)) : 0;
    const end = start + Number(words.at(-1));
    found.push({
      subject: words[0]!,
      reply: words.length > (match[1] === 'H' ? 4 : 3) ? words[2]! : '',
      header: text.slice(start, start + header),
      payload: text.slice(start + header, end),
    });
    at = end + 2;
  }
  return found;
}
