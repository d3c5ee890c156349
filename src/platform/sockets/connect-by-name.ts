/**
 * Connects to a host. A name may have several addresses, some of them slow, others leading nowhere. As in Go, the next one is tried beside
 * the last when that has not answered for a moment, and the first that answers wins; none is given up before the time is over. Node's own
 * way (`autoSelectFamily`) gives an address up after 250 ms, which is too early for a busy server or a link over satellite.
 */
import * as net from 'node:net';
import type { Timer } from '../clock.ts';
import { nodeTimers } from '../node/node-timers.ts';
import { lookUp } from './look-up.ts';

/** How long an address has for itself, as in Go. */
const aloneMs = 300;
/** Addresses of one name that are tried. */
const addressesMax = 16;

export interface NamedTarget {
  /** A name or an address. */
  readonly host: string;
  readonly port: number;
  readonly timeoutMs: number;
  /** Begins to connect to one of the addresses; for sockets with settings of their own. */
  readonly open?: (address: string) => net.Socket;
}

/** Rejects with the error of the lookup, the first one of the addresses, or code ETIMEDOUT. */
export function connectByName(target: NamedTarget): Promise<net.Socket> {
  return new Promise((resolve, reject) => {
    new Attempts(target, resolve, reject).start();
  });
}

class Attempts {
  private readonly target: NamedTarget;
  private readonly resolve: (socket: net.Socket) => void;
  private readonly reject: (error: Error) => void;
  private addresses: string[] = [];
  private readonly trying = new Set<net.Socket>();
  private firstError: Error | undefined;
  private settled = false;
  private deadline: Timer | undefined;
  private nextTurn: Timer | undefined;

  constructor(
    target: NamedTarget,
    resolve: (socket: net.Socket) => void,
    reject: (error: Error) => void,
  ) {
    this.target = target;
    this.resolve = resolve;
    this.reject = reject;
  }

  start(): void {
    const { host, timeoutMs } = this.target;
    const late = (): void => this.fail(Object.assign(new Error('i/o timeout'), timedOut));
    this.deadline = nodeTimers.after(timeoutMs, late);
    if (net.isIP(host) !== 0) {
      this.begin([host]);
      return;
    }
    lookUp(host).then(
      (found) => this.begin(inTurns(found)),
      (error: Error) => this.fail(error),
    );
  }

  private begin(addresses: string[]): void {
    this.addresses = addresses.slice(0, addressesMax);
    this.tryNext();
  }

  private tryNext(): void {
    if (this.settled) return;
    this.nextTurn?.clear();
    const address = this.addresses.shift();
    if (address === undefined) {
      if (this.trying.size === 0) this.fail(this.firstError ?? new Error('no such host'));
      return;
    }
    const { port, open } = this.target;
    const socket = open?.(address) ?? net.connect({ host: address, port, noDelay: true });
    this.trying.add(socket);
    socket.once('connect', () => this.succeed(socket));
    socket.on('error', (error) => {
      this.firstError ??= error;
      this.trying.delete(socket);
      this.tryNext();
    });
    this.nextTurn = nodeTimers.after(aloneMs, () => this.tryNext());
  }

  private succeed(winner: net.Socket): void {
    this.trying.delete(winner);
    this.end();
    this.resolve(winner);
  }

  private fail(error: Error): void {
    this.end();
    this.reject(error);
  }

  private end(): void {
    this.settled = true;
    this.deadline?.clear();
    this.nextTurn?.clear();
    for (const socket of this.trying) socket.destroy();
  }
}

const timedOut = { code: 'ETIMEDOUT', syscall: 'connect' };

/** The families by turns, so that one that leads nowhere holds up nothing; the first address stays the first. */
function inTurns(found: readonly { address: string; family: number }[]): string[] {
  const [first] = found;
  const same = found.filter(({ family }) => family === first?.family);
  const others = found.filter(({ family }) => family !== first?.family);
  const pairs = found.flatMap((_, i) => [same[i], others[i]]);
  return pairs.flatMap((one) => (one === undefined ? [] : [one.address]));
}
