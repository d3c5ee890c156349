/** The streams of one account on this server, by name. It keeps the sums that every new stream is checked against. */
import { ClaimedSubjects } from '../../subject/claimed-subjects.ts';
import type { StreamConfig } from '../config/stream-config.ts';

export class StreamTable<Stream extends { readonly config: StreamConfig }> extends Map<
  string,
  Stream
> {
  readonly subjects = new ClaimedSubjects();
  /** The sum of `max_bytes`. */
  readonly reserved = { file: 0n, memory: 0n };
  private readonly counted = new Map<string, StreamConfig>();

  override set(name: string, stream: Stream): this {
    super.set(name, stream);
    this.recount(name);
    return this;
  }

  override delete(name: string): boolean {
    const wasThere = super.delete(name);
    this.recount(name);
    return wasThere;
  }

  /** The stream of this name has another configuration. */
  recount(name: string): void {
    const config = this.get(name)?.config;
    this.reserve(this.counted.get(name), -1n);
    this.reserve(config, 1n);
    if (config === undefined) this.counted.delete(name);
    else this.counted.set(name, config);
    this.subjects.set(name, config?.subjects);
  }

  private reserve(config: StreamConfig | undefined, sign: bigint): void {
    if (config !== undefined && config.max_bytes > 0n)
      this.reserved[config.storage] += sign * config.max_bytes;
  }
}
