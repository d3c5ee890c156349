/**
 * Limits what all clients that have not logged in hold together: a control line each, and what arrives while a
 * password is compared. Above the limit, those that have waited longest are refused, as if their time were over.
 * Honest clients hold nothing for long.
 */
import type { AnyClient } from '../../client/any-client.ts';
import { closeReasons } from '../../connection/close-reason.ts';
import { protocolErrors } from '../../wire/protocol-errors.ts';

/** Bytes of all clients together. */
const heldBytesMax = 32 * 1024 * 1024;
/** Clients between two looks. */
const lookEvery = 64;

export class Unauthenticated {
  heldBytesMax = heldBytesMax;
  lookEvery = lookEvery;
  private readonly waiting = new Set<AnyClient>();
  private sinceLook = 0;
  private bytesSinceLook = 0;

  add(client: AnyClient): void {
    this.waiting.add(client);
    if (++this.sinceLook < this.lookEvery) return;
    this.sinceLook = 0;
    this.look();
  }

  /** For those who may hold more than a control line: an MQTT CONNECT can be as long as `max_payload`. */
  onBytes(count: number): void {
    this.bytesSinceLook += count;
    if (this.bytesSinceLook < this.heldBytesMax / 8) return;
    this.bytesSinceLook = 0;
    this.look();
  }

  delete(client: AnyClient | undefined): void {
    if (client !== undefined) this.waiting.delete(client);
  }

  private look(): void {
    let held = 0;
    for (const client of this.waiting) {
      if (client.awaitingAuth) held += client.bufferedBytes;
      else this.waiting.delete(client);
    }
    for (const client of this.waiting) {
      if (held <= this.heldBytesMax) return;
      if (client.bufferedBytes === 0) continue;
      held -= client.bufferedBytes;
      this.refuse(client);
    }
  }

  private refuse(client: AnyClient): void {
    this.waiting.delete(client);
    const { connection } = client;
    connection.logDebug('Too many bytes are buffered for connections that have not authenticated');
    connection.fail(protocolErrors.authenticationTimeout.text, closeReasons.authenticationTimeout);
  }
}
