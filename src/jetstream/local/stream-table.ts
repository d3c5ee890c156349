/** The streams of one account on this server, by name. It keeps track of the subjects and bytes that they take. */

import { ClaimedSubjects } from '../../subject/claimed-subjects.ts';
import type { StreamConfig } from '../config/stream-config.ts';
import type { Reservations } from './server-reservations.ts';

export class StreamTable<Stream extends { readonly config: StreamConfig }> extends Map<
  string,
  Stream
> {
  readonly subjects = new ClaimedSubjects();
  private readonly reservations: Reservations;

  constructor(reservations: Reservations) {
    super();
    this.reservations = reservations;
  }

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
    this.reservations.set(`stream ${name}`, config === undefined ? [] : [config]);
    this.subjects.set(name, config?.subjects);
  }
}
