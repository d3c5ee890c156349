/**
 * In a cluster, every server hears every request of the JetStream API. JetStream may take a request of one of this server's own
 * clients before it enters the system account, if no other server has anything to do with it.
 */
import type { Connection } from '../connection/connection.ts';

/** As it would be published in the system account. The buffers are valid only during the call. */
export interface ImportedRequest {
  readonly subject: string;
  readonly reply: string;
  readonly header: Buffer | undefined;
  readonly payload: Buffer;
}

/** Returns whether it has taken the request. It runs in the middle of a delivery, so it must not publish. */
export type LocalResponder = (request: ImportedRequest, from: Connection) => boolean;

/** By the `Deliverer` of their server. */
export const localResponders = new WeakMap<object, LocalResponder>();
