/** One request of the API; api-table.ts has them all. */
import type { ApiCall, ApiResponse, Handled } from './api-call.ts';
import type { Catalog } from './catalog.ts';

export interface ApiHandler {
  /** Below `$JS.API.`, with wildcards; more than one where old clients use another. */
  readonly subjects: readonly string[];
  /** `type` of the answer, without `io.nats.jetstream.api.v1.`. */
  readonly type: string;
  /** In a cluster: whose leader; the subject ends with the names of stream and consumer. Default: the meta leader. */
  readonly responder?: 'meta' | 'stream' | 'consumer';
  /** Reads only: need not wait for changes that were asked for before. */
  readonly reads?: boolean;
  /** What stands behind the error when the request fails: Go prints empty fields that are not omitted. */
  readonly whenFailed?: ApiResponse;
  /**
   * A change that may be under way beside others of other keys (change-queue.ts); undefined: beside no other. `tokens`:
   * of the subject, as in `subjects`.
   */
  alongside?(tokens: readonly string[], body: Buffer): string | undefined;
  /** What nats-server refuses before it looks at the API level and the account. */
  before?(call: ApiCall): void;
  handle(call: ApiCall, catalog: Catalog): Handled;
}
