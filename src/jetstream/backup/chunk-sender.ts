/**
 * Sends a backup in chunks. Each full chunk has a reply subject, `$JS.SNAPSHOT.ACK.<stream>.<id>.<bytes>.<index>`,
 * which the receiver answers; so many bytes may be unanswered at a time. The rest comes without one, then an
 * empty message: with status 204, with an error, or with nothing when there never was a full chunk.
 */
import { Buffer } from 'node:buffer';
import { errorText } from '../../base/error-text.ts';
import type { Subscription } from '../../subject/subscription.ts';
import { wireSubject } from '../../subject/tokens.ts';
import type { JsAccount } from '../local/js-account.ts';

const interestWaitMs = 2000;
const responseWaitMs = 5000;

/** Its message is what follows the code of the status. */
export class ChunkError extends Error {
  readonly status: string;

  constructor(status: string, message: string) {
    super(message);
    this.status = status;
  }
}

export interface ChunkRules {
  readonly stream: string;
  /** A wire subject. */
  readonly deliverSubject: string;
  /** 0: 128 KiB; clamped to 1 KiB … 1 MiB. */
  readonly chunkSize: number;
  /** 0: 8 MiB; clamped to 1 KiB … 32 MiB. */
  readonly windowSize: number;
}

export class ChunkSender {
  private readonly account: JsAccount;
  private readonly deliverSubject: string;
  private readonly chunkSize: number;
  private readonly responseSubject: string;
  private readonly responses: Subscription;
  /** Chunks that may still be sent unanswered. */
  private slots: number;
  private index = 1;
  private waiting: Buffer[] = [];
  private waitingBytes = 0;
  private interest: boolean;
  private error: ChunkError | undefined;
  private wake: () => void = () => {};
  private readonly onInterest = (interest: boolean): void => {
    this.interest = interest;
    this.wake();
  };

  constructor(account: JsAccount, rules: ChunkRules) {
    this.account = account;
    this.deliverSubject = rules.deliverSubject;
    this.chunkSize = clamp(rules.chunkSize || 128 * 1024, 1024 * 1024);
    const window = clamp(rules.windowSize || 8 * 1024 * 1024, 32 * 1024 * 1024);
    this.slots = Math.floor(Math.max(window, this.chunkSize) / this.chunkSize);
    this.responseSubject = `$JS.SNAPSHOT.ACK.${wireSubject(rules.stream)}.${account.ids.next()}`;
    this.responses = account.client.subscribe(`${this.responseSubject}.>`, () => {
      this.slots++;
      this.wake();
    });
    this.interest = account.interest.watch(this.deliverSubject, this.onInterest);
  }

  /** Opens, lets `work` send, and closes. Resolves with undefined, or with the error, which the receiver was sent too. */
  async transfer(work: () => Promise<void>): Promise<string | undefined> {
    try {
      await this.open();
      await work();
      this.close();
      return undefined;
    } catch (error) {
      // It goes into a status line.
      const text = errorText(error).replace(/\s+/g, ' ');
      this.close(error instanceof ChunkError ? error : new ChunkError(`500 ${text}`, text));
      return text;
    }
  }

  /** Whoever asked may subscribe a moment later. */
  private async open(): Promise<void> {
    if (!this.interest) await this.wait(interestWaitMs);
  }

  /** Resolves when there is room for more. Throws ChunkError when the receiver is gone or silent. */
  async send(bytes: Buffer): Promise<void> {
    if (bytes.length === 0) return;
    this.waiting.push(bytes);
    this.waitingBytes += bytes.length;
    while (this.waitingBytes >= this.chunkSize) await this.sendChunk();
  }

  private async sendChunk(): Promise<void> {
    while (this.slots === 0 && this.error === undefined) {
      if (!(await this.wait(responseWaitMs)))
        throw new ChunkError('408 No Flow Response', 'no flow response');
      this.checkOpen();
    }
    this.checkOpen();
    this.slots--;
    const chunk = this.take(this.chunkSize);
    const reply = `${this.responseSubject}.${chunk.length}.${this.index++}`;
    this.account.publish(this.deliverSubject, chunk, undefined, reply);
  }

  checkOpen(): void {
    if (this.error !== undefined) throw this.error;
    if (!this.interest) throw new ChunkError('408 No Interest', 'no interest');
  }

  /** Sends the rest and the end; `error` instead of an end that is well. */
  close(error?: ChunkError): void {
    const { account, deliverSubject } = this;
    if (this.error !== undefined) return;
    this.error = error;
    this.wake();
    if (error === undefined && this.waitingBytes > 0) {
      account.publish(deliverSubject, this.take(this.waitingBytes));
    }
    const status = error?.status ?? (this.index > 1 ? '204' : undefined);
    const header = status === undefined ? undefined : Buffer.from(`NATS/1.0 ${status}\r\n\r\n`);
    account.publish(deliverSubject, Buffer.alloc(0), header);
    account.client.unsubscribe(this.responses);
    account.interest.unwatch(deliverSubject, this.onInterest);
    this.waiting = [];
  }

  private take(size: number): Buffer {
    const all = Buffer.concat(this.waiting);
    this.waiting = size === all.length ? [] : [all.subarray(size)];
    this.waitingBytes -= size;
    return all.subarray(0, size);
  }

  /** False: nothing happened for so long. */
  private wait(ms: number): Promise<boolean> {
    return new Promise((resolve) => {
      const timer = this.account.host.timers.after(ms, () => resolve(false));
      this.wake = () => {
        timer.clear();
        this.wake = () => {};
        resolve(true);
      };
    });
  }
}

function clamp(size: number, most: number): number {
  return Math.min(Math.max(1024, size), most);
}
