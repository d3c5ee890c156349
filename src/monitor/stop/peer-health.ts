/** Reads the state of each replica of another server from its detailed /healthz. nats-server sends it without `disk_error`. */
import { type Json, listOf, objectOf, textOf } from '../../base/foreign-json.ts';
import { decodePermits, type ReportedPermit } from './stop-permits.ts';
import type { GroupName } from './stop-verdict.ts';

const keyOf = (account: string, stream = '', consumer = ''): string =>
  JSON.stringify([account, stream, consumer]);

export class PeerHealth {
  readonly permits: readonly ReportedPermit[];
  private serverError: string | undefined;
  private readonly assetErrors = new Set<string>();

  /** `healthz` is undefined if the server did not respond. */
  constructor(healthz: Json | undefined) {
    this.permits = decodePermits(healthz?.stop_permits);
    if (healthz === undefined) this.serverError = 'it is offline or does not respond';
    else if (textOf(healthz.disk_error) !== '')
      this.serverError = textOf(healthz.disk_error).slice(0, 200);
    else if (healthz.status !== 'ok') this.addErrors(listOf(healthz.errors).map(objectOf));
  }

  /** Undefined: its replica of this group is ready. */
  errorOf({ kind, account = '', stream, consumer }: GroupName): string | undefined {
    if (this.serverError !== undefined || kind === 'meta') return this.serverError;
    // A server does not list the consumers of a stream that is unhealthy itself.
    const keys = [keyOf(account), keyOf(account, stream), keyOf(account, stream, consumer)];
    return keys.some((key) => this.assetErrors.has(key))
      ? 'its replica has not caught up'
      : undefined;
  }

  private addErrors(errors: readonly Json[]): void {
    if (errors.length === 0) this.serverError = 'it is not healthy';
    for (const { type, account, stream, consumer, error } of errors) {
      if (textOf(account) !== '')
        this.assetErrors.add(keyOf(textOf(account), textOf(stream), textOf(consumer)));
      else if (type === 'CONNECTION') this.serverError ??= 'it is starting or shutting down';
      else this.serverError ??= `it is not healthy: ${textOf(error).slice(0, 200)}`;
    }
  }
}
