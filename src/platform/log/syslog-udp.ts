/**
 * Syslog over UDP. A line is on its way when `send` returns: lines keep their order, and the last one of a process that ends is not lost.
 * So the name of the collector is looked up before, and again now and then, because its address may change.
 */

import * as dgram from 'node:dgram';
import { once } from 'node:events';
import { performance } from '../node/real-time.ts';
import { lookUp, preferredAddress } from '../sockets/look-up.ts';

const lookAgainMs = 30_000;
const lookAgainSoonMs = 1000;

export class UdpCarrier {
  private readonly socket: dgram.Socket;
  private readonly host: string;
  private readonly port: number;
  private readonly family: number;
  /** Empty until it is resolved. */
  private address: string;
  private lookAtMs = performance.now() + lookAgainMs;

  private constructor(socket: dgram.Socket, host: string, port: number, found: Found) {
    this.socket = socket;
    this.host = host;
    this.port = port;
    this.family = found.family;
    this.address = found.address;
    socket.on('error', () => {});
    socket.unref();
  }

  static async open(host: string, port: number): Promise<UdpCarrier> {
    const found = await addressOf(host, 0);
    const type = found.family === 6 ? 'udp6' : 'udp4';
    const socket = dgram.createSocket({ type, lookup: sayAtOnce });
    // It may listen before `bind` returns.
    const listening = once(socket, 'listening');
    socket.bind(0);
    await listening;
    return new UdpCarrier(socket, host, port, found);
  }

  send(line: string): boolean {
    if (performance.now() >= this.lookAtMs) void this.lookAgain();
    if (this.address === '') return false;
    this.socket.send(line, this.port, this.address, () => {});
    return true;
  }

  private async lookAgain(): Promise<void> {
    this.lookAtMs = Number.POSITIVE_INFINITY;
    const { address } = await addressOf(this.host, this.family);
    // If the lookup fails, keep the old address.
    if (address !== '') this.address = address;
    const againMs = this.address === '' ? lookAgainSoonMs : lookAgainMs;
    this.lookAtMs = performance.now() + againMs;
  }

  close(): void {
    this.socket.close();
  }
}

interface Found {
  readonly address: string;
  readonly family: number;
}

/** `family` 0: any. */
async function addressOf(host: string, family: number): Promise<Found> {
  const all = await lookUp(host).catch(() => []);
  const found = all.filter((one) => family === 0 || one.family === family);
  return preferredAddress(found) ?? { address: '', family: 4 };
}

/** The socket is only given IP addresses, so no lookup is needed. */
function sayAtOnce(
  address: string,
  family: unknown,
  done: (error: null, address: string, family: number) => void,
): void {
  done(null, address, family === 6 ? 6 : 4);
}
