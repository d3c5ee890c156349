import type { SimCluster } from '../cluster/sim-cluster.ts';

type Platform = SimCluster['platform'];
export type PeerStream = ReturnType<Platform['network']['dial']>;

/** The other end of a connection of the server. Its times are milliseconds since it was made. */
export class TimedPeer {
  readonly stream: PeerStream;
  /** Everything that came, as latin1. */
  text = '';
  /** When the server gave up its end; known also while this one does not read. */
  closedMs: number | undefined;
  onLine: (line: string) => void = () => {};
  private readonly lines: string[] = [];
  private unfinished = '';
  private readonly platform: Platform;
  private readonly log: readonly string[];
  private readonly beganMs: number;

  constructor({ platform, log }: Pick<SimCluster, 'platform' | 'log'>, stream: PeerStream) {
    this.platform = platform;
    this.log = log;
    this.stream = stream;
    this.beganMs = platform.time.monotonicMs();
    stream.handler = { onBytes: (count) => this.onBytes(count), onDrain() {}, onClose() {} };
  }

  get ageMs(): number {
    return Math.round((this.platform.time.monotonicMs() - this.beganMs) * 1000) / 1000;
  }

  /** For protocols of lines: `0 INFO`, `2000 -ERR 'Authentication Timeout'`, `2000 closed`. */
  get story(): string[] {
    return this.closedMs === undefined ? this.lines : [...this.lines, `${this.closedMs} closed`];
  }

  /** When it was closed, and the reason in the log if there is one: `2000 Authentication Timeout`. */
  get end(): string {
    if (this.closedMs === undefined) return 'open';
    const label = `${this.stream.localAddress}:${this.stream.localPort} - `;
    const line = this.log.find((one) => one.includes(label) && one.includes('connection closed'));
    const reason = /connection closed: (.*?)(?: - Remote.*)?$/.exec(line ?? '')?.[1];
    return reason === undefined ? `${this.closedMs}` : `${this.closedMs} ${reason}`;
  }

  send(...parts: (string | Buffer)[]): this {
    const bytes = Buffer.concat(parts.map(bytesOf));
    this.stream.write(bytes, 0, bytes.length);
    return this;
  }

  /** So many milliseconds from now. */
  sendIn(ms: number, ...parts: (string | Buffer)[]): this {
    this.platform.time.after(ms, () => this.send(...parts));
    return this;
  }

  /** Byte by byte, the first one after `everyMs`. */
  trickle(everyMs: number, text: string | Buffer): this {
    for (const [i, byte] of bytesOf(text).entries())
      this.sendIn((i + 1) * everyMs, Buffer.of(byte));
    return this;
  }

  /** Called after each turn. */
  look(): void {
    if (this.stream.peer?.isClosed) this.closedMs ??= this.ageMs;
  }

  private onBytes(count: number): void {
    const { buffer, headroom } = this.platform.network.target;
    const text = buffer.toString('latin1', headroom, headroom + count);
    this.text += text;
    const lines = (this.unfinished + text).split('\r\n');
    this.unfinished = lines.pop()!;
    for (const line of lines) {
      this.lines.push(`${this.ageMs} ${line.replace(/ \{.*/, '')}`);
      this.onLine(line);
    }
  }
}

const bytesOf = (part: string | Buffer): Buffer =>
  typeof part === 'string' ? Buffer.from(part, 'latin1') : part;
