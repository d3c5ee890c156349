/** Cuts the routes between the servers of a test cluster. Each route was dialled by one of them, so it is enough to control dialling. */
import type { Dialled } from '../../connection/server-network.ts';
import type { Stream } from '../../platform/network.ts';
import type { DialRule } from './server-sockets.ts';

interface Route {
  readonly ends: readonly [number, number];
  readonly stream: WeakRef<Stream>;
  isSilenced: boolean;
}

/** Servers are known by their index. */
export class Partitions {
  private readonly routePorts: readonly number[];
  /** For each isolated server, whether it is silent. */
  private readonly isolated = new Map<number, boolean>();
  private readonly routes = new Set<Route>();

  constructor(routePorts: readonly number[]) {
    this.routePorts = routePorts;
  }

  has(index: number): boolean {
    return this.isolated.has(index);
  }

  dialRuleOf(from: number): DialRule {
    return async ({ host, port }, connect) => {
      const to = this.routePorts.indexOf(port);
      if (to < 0 || to === from) return connect();
      const refuseIfCut = (dialled?: Dialled): void => {
        const cut = this.cutOf([from, to]);
        if (cut === undefined) return;
        dialled?.stream.destroy();
        const reason = cut === 'silent' ? 'i/o timeout' : 'connect: connection refused';
        throw new Error(`dial tcp ${host}:${port}: ${reason}`);
      };
      refuseIfCut();
      const dialled = await connect();
      refuseIfCut(dialled);
      for (const route of this.routes) if (!route.stream.deref()) this.routes.delete(route);
      this.routes.add({ ends: [from, to], stream: new WeakRef(dialled.stream), isSilenced: false });
      return dialled;
    };
  }

  isolate(index: number, isSilent: boolean): void {
    this.isolated.set(index, isSilent);
    for (const route of [...this.routes]) {
      const cut = this.cutOf(route.ends);
      if (cut === 'closed') this.close(route);
      else if (cut === 'silent') silence(route);
    }
  }

  /** A route that has lost bytes cannot be used again. */
  heal(): void {
    this.isolated.clear();
    for (const route of [...this.routes]) if (route.isSilenced) this.close(route);
  }

  private cutOf(ends: Route['ends']): 'closed' | 'silent' | undefined {
    const states = ends.map((index) => this.isolated.get(index));
    if (states.includes(false)) return 'closed';
    return states.includes(true) ? 'silent' : undefined;
  }

  private close(route: Route): void {
    this.routes.delete(route);
    const stream = route.stream.deref();
    const handler = stream?.handler;
    stream?.destroy();
    handler?.onClose(new Error('connection reset by peer'));
  }
}

/** Nothing is read from its stream any more, and what is written to it disappears. */
function silence(route: Route): void {
  const stream = route.stream.deref();
  if (stream === undefined || route.isSilenced) return;
  route.isSilenced = true;
  stream.pause();
  stream.resume = () => {};
  stream.write = () => true;
}
