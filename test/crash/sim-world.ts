/** A server on a simulated machine, and a client that speaks the protocol by hand. */
import assert from 'node:assert/strict';
import type { Disk } from '../../src/platform/disk.ts';
import { diskOfProcess } from '../../src/platform/files/disk-of-process.ts';
import type { Stream, StreamHandler } from '../../src/platform/network.ts';
import type { SimStream } from '../../src/platform/sim/sim-stream.ts';
import {
  type SimServer,
  type SimServerParts,
  serverAddress,
  simMachineOf,
  startSimServerOn,
} from '../sim/sim-server.ts';
import { watchDurable } from './disks.ts';

const sizes = { headroom: 4096, capacity: 65_536 };
const headMax = 4096;
/** After so long the files were synced and the journal was made void, while others go on. */
export const beyondCheckpointMs = 5500;

/** Speaks the protocol by hand; keeps the payload of each message by its subject. */
export class Peer implements StreamHandler {
  readonly got = new Map<string, string>();
  /** Acknowledgement subjects of messages that a consumer delivered, with their stream sequences. */
  readonly delivered = new Map<string, number>();
  private readonly stream: SimStream;
  private readonly world: SimWorld;
  private text = '';
  private readonly requests = new Map<string, (payload: string) => void>();
  private nextRequest = 0;

  constructor(world: SimWorld) {
    this.world = world;
    this.stream = world.parts.platform.network.dial('10.0.1.1', serverAddress);
    this.stream.handler = this;
    this.send('CONNECT {"verbose":false,"headers":true}\r\nSUB r.> 1\r\n');
  }

  send(text: string): void {
    const bytes = Buffer.from(text, 'latin1');
    this.stream.write(bytes, 0, bytes.length);
  }

  /** Resolves with the answer; never when the server goes first. */
  request(subject: string, payload: string, header = ''): Promise<string> {
    const reply = `r.request.${this.nextRequest++}`;
    if (header === '') this.publish(subject, reply, payload);
    else {
      const head = `NATS/1.0\r\n${header}\r\n\r\n`;
      this.send(`HPUB ${subject} ${reply} ${head.length} ${head.length + payload.length}\r\n`);
      this.send(`${head}${payload}\r\n`);
    }
    return new Promise((resolve) => this.requests.set(reply, resolve));
  }

  publish(subject: string, reply: string, payload: string): void {
    this.send(`PUB ${subject} ${reply} ${payload.length}\r\n${payload}\r\n`);
  }

  onBytes(count: number): void {
    const { buffer, headroom } = this.world.parts.platform.network.target;
    this.text += buffer.latin1Slice(headroom, headroom + count);
    for (;;) {
      const found = /^MSG (\S+) 1 (?:(\S+) )?(\d+)\r\n/.exec(this.text.slice(0, headMax));
      const end = found === null ? this.text.indexOf('\r\n') : found[0].length + Number(found[3]);
      if (end < 0 || this.text.length < end + 2) return;
      if (found !== null)
        this.take(found[1] as string, found[2], this.text.slice(found[0].length, end));
      else if (this.text.startsWith('PING')) this.send('PONG\r\n');
      this.text = this.text.slice(end + 2);
    }
  }

  private take(subject: string, reply: string | undefined, payload: string): void {
    // `$JS.ACK.<stream>.<consumer>.<delivered>.<stream sequence>.…`
    if (reply?.startsWith('$JS.ACK.') === true)
      this.delivered.set(reply, Number(reply.split('.')[5]));
    else this.got.set(subject, payload);
    this.requests.get(subject)?.(payload);
  }

  onDrain(): void {}
  onClose(): void {}
}

/** A server on a simulated machine, that is killed and started again. */
export class SimWorld {
  readonly parts: SimServerParts;
  /** Of the present server. */
  log: readonly string[] = [];
  private readonly changeDisk: (disk: Disk) => Disk;
  private kill = (): void => {};
  private server: SimServer | undefined;
  /** Who works in a loop waits for it. */
  resting: Promise<void> | undefined;

  /** `changeDisk` puts something between server and disk. */
  constructor(seed: number, changeDisk: (disk: Disk) => Disk = (disk) => disk) {
    this.parts = simMachineOf(seed, sizes);
    this.parts.platform.time.settleByTurns();
    this.changeDisk = changeDisk;
  }

  /** Bytes became durable. */
  protected onDurable(_bytes: Buffer): void {}

  /** The server gives bytes to a socket. */
  protected onWrite(_text: string): void {}

  async start(): Promise<Peer> {
    const watched = watchDurable(this.parts.platform.disk, (bytes) => this.onDurable(bytes));
    const { disk, kill } = diskOfProcess(this.changeDisk(watched));
    this.kill = kill;
    const server = await startSimServerOn({
      ...this.parts,
      disk,
      wrapStream: (stream) => this.watchStream(stream),
      change(options) {
        options.jetstream.enabled = true;
        options.storeDir = '/data';
      },
    });
    this.log = server.log;
    this.server = server;
    return new Peer(this);
  }

  private watchStream(stream: Stream): Stream {
    return new Proxy(stream, {
      get: (real, key) => {
        const value: unknown = Reflect.get(real, key);
        if (typeof value !== 'function') return value;
        if (key !== 'write') return value.bind(real);
        return (buffer: Buffer, start: number, end: number): boolean => {
          this.onWrite(buffer.latin1Slice(start, end));
          return real.write(buffer, start, end);
        };
      },
      set: (real, key, value) => Reflect.set(real, key, value),
    });
  }

  /** The power goes. */
  crash(): void {
    const { platform } = this.parts;
    this.kill();
    platform.network.kill(serverAddress.address);
    platform.disk.crash();
  }

  /** Ends the server in order. */
  async stop(): Promise<void> {
    const { platform } = this.parts;
    if (this.server !== undefined) await platform.time.runUntil(this.server.program.shutdown());
    this.kill();
    platform.network.kill(serverAddress.address);
  }

  run(ms: number): Promise<void> {
    return this.parts.platform.time.run(ms);
  }

  /** Time goes by while nobody begins anything new. */
  async rest(ms: number): Promise<void> {
    let wake = (): void => {};
    this.resting = new Promise((resolve) => {
      wake = resolve;
    });
    await this.run(ms);
    this.resting = undefined;
    wake();
  }

  /** The answer to a request; fails when none comes. */
  async ask(peer: Peer, subject: string, payload: string): Promise<string> {
    let answer: string | undefined;
    void peer.request(subject, payload).then((text) => {
      answer = text;
    });
    for (let i = 0; i < 3000 && answer === undefined; i++) await this.run(1);
    return answer ?? assert.fail(`no answer to ${subject}\n${this.log.join('\n')}`);
  }
}
