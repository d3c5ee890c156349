/** Who has asked for a change, and where the answer goes in the system account. */
import type { ClientInfo } from '../../connection/client-info.ts';

export interface Requester {
  /** Also says whose it is. */
  readonly client: ClientInfo;
  readonly subject?: string | undefined;
  /** Without one nobody is answered. */
  readonly reply?: string | undefined;
}
