/** Limits the API requests that a server keeps while they wait for something. A request beyond the limit gets no response from this server. */
import type { ApiRequest } from '../local/api-listener.ts';

const countMax = 10_000;
const bytesMax = 16 << 20;

export class WaitingRequests {
  private count = 0;
  private bytes = 0;

  /** Returns what to call when the request waits no longer, or undefined if too many wait already. */
  add({ payload, header }: ApiRequest): (() => void) | undefined {
    if (this.count >= countMax || this.bytes >= bytesMax) return undefined;
    const bytes = payload.length + (header?.length ?? 0);
    this.count++;
    this.bytes += bytes;
    return () => {
      this.count--;
      this.bytes -= bytes;
    };
  }
}
