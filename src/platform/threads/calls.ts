/**
 * Function calls between two threads. They travel through the same channel as the data, so both keep one order. Arguments and
 * results are copied by the structured clone algorithm. A called function starts as soon as its frame is read.
 */
import { deserialize, serialize } from 'node:v8';
import type { Channel } from './channel.ts';

/** The type of the frames that carry calls. The users of a channel choose other numbers for theirs. */
export const callFrame = 1;
/** The id of such a frame says whether it is the last of its call. */
const part = { last: 0, more: 1 } as const;

type Functions<T> = { [Name in keyof T]: (...args: never[]) => unknown };

/** The structured clone of an error loses its class and its fields. */
export interface ErrorCodec {
  encode(error: unknown): unknown;
  decode(value: unknown): Error;
}

type Message =
  | { readonly name: string; readonly args: unknown[]; readonly call: number | undefined }
  | { readonly call: number; readonly value: unknown }
  | { readonly call: number; readonly error: unknown };

interface Caller {
  resolve(value: never): void;
  reject(error: Error): void;
}

/** `Other` declares the functions of the other thread. */
export class Calls<Other extends Functions<Other>> {
  private readonly channel: Channel;
  private readonly own: Record<string, (...args: unknown[]) => unknown>;
  private readonly errors: ErrorCodec;
  private readonly callers = new Map<number, Caller>();
  private lastCall = 0;
  private readonly parts: Buffer[] = [];

  constructor(channel: Channel, own: object, errors: ErrorCodec) {
    this.channel = channel;
    this.own = own as typeof this.own;
    this.errors = errors;
  }

  call<Name extends keyof Other & string>(
    name: Name,
    ...args: Parameters<Other[Name]>
  ): Promise<Awaited<ReturnType<Other[Name]>>> {
    const call = ++this.lastCall;
    this.send({ name, args, call });
    return new Promise((resolve, reject) => this.callers.set(call, { resolve, reject }));
  }

  /** Calls a function without waiting for its result. What it throws ends the other thread. */
  notify<Name extends keyof Other & string>(name: Name, ...args: Parameters<Other[Name]>): void {
    this.send({ name, args, call: undefined });
  }

  onFrame(id: number, bytes: Buffer, start: number, end: number): void {
    // Both `from` and `concat` copy the bytes out of the ring.
    const piece = bytes.subarray(start, end);
    if (id === part.more) this.parts.push(Buffer.from(piece));
    else this.onMessage(deserialize(Buffer.concat([...this.parts.splice(0), piece])) as Message);
  }

  private send(message: Message): void {
    const bytes = serialize(message);
    const { frameBytesMax } = this.channel.sizes;
    for (let at = 0; at < bytes.length; at += frameBytesMax) {
      const end = Math.min(bytes.length, at + frameBytesMax);
      this.channel.send(callFrame, end < bytes.length ? part.more : part.last, bytes, at, end);
    }
  }

  private onMessage(message: Message): void {
    if ('name' in message) {
      const { name, args, call } = message;
      if (call === undefined) this.own[name]!(...args);
      else void this.respond(call, () => this.own[name]!(...args));
      return;
    }
    const caller = this.callers.get(message.call)!;
    this.callers.delete(message.call);
    if ('error' in message) caller.reject(this.errors.decode(message.error));
    else caller.resolve(message.value as never);
  }

  private async respond(call: number, run: () => unknown): Promise<void> {
    try {
      this.send({ call, value: await run() });
    } catch (error) {
      this.send({ call, error: this.errors.encode(error) });
    }
  }
}
