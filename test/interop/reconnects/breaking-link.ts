/** Passes the connections of one client on to a server, and breaks the first of them. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';

const delivery = /H?MSG \S+ \S+ \$JS\.ACK\S+(?: \d+)? (\d+)\r\n/g;
/** Requests of the client that are under way get their responses. */
const breakAfterMs = 1000;

export class BreakingLink {
  /** The connections on which the client has got as far as its first PONG. */
  connections = 0;
  /** The client's requests to create a consumer. */
  creations = 0;
  /** After so many more deliveries the rest are lost, and a moment later the connection. */
  deliveriesLeft = Number.POSITIVE_INFINITY;
  private readonly sockets = new Set<Socket>();
  private readonly listener = createServer((near) => this.pass(near));
  private readonly port: number;

  constructor(port: number) {
    this.port = port;
  }

  /** Resolves with the URL for the client. */
  async open(): Promise<string> {
    await once(this.listener.listen(0, '127.0.0.1'), 'listening');
    return `nats://127.0.0.1:${(this.listener.address() as AddressInfo).port}`;
  }

  private pass(near: Socket): void {
    const far = connect(this.port, '127.0.0.1');
    let hasPong = false;
    for (const socket of [near, far]) this.sockets.add(socket.setNoDelay().on('error', () => {}));
    near.on('close', () => far.destroy()).pipe(far);
    near.on('data', (bytes) => {
      this.creations += String(bytes).split('$JS.API.CONSUMER.CREATE').length - 1;
    });
    far.on('data', (bytes: Buffer) => {
      const text = bytes.toString('latin1');
      if (!hasPong && text.includes('PONG'))
        [hasPong, this.connections] = [true, this.connections + 1];
      let kept = '';
      let from = 0;
      for (const { 0: line, 1: size, index } of text.matchAll(delivery)) {
        if (this.deliveriesLeft-- > 0) continue;
        if (this.deliveriesLeft === -1) setTimeout(() => this.break(), breakAfterMs);
        kept += text.slice(from, index);
        from = index + line.length + Number(size) + 2;
      }
      kept += text.slice(from);
      // A PONG would be a proof that nothing was lost.
      near.write(this.deliveriesLeft < 0 ? kept.replaceAll('PING\r\n', '') : kept, 'latin1');
    });
  }

  break(): void {
    this.deliveriesLeft = Number.POSITIVE_INFINITY;
    for (const socket of this.sockets) socket.destroy();
  }

  close(): void {
    this.listener.close();
    this.break();
  }
}
