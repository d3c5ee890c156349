/**
 * What JetStream tells about itself in an account, under `$JS.EVENT.`: built only when somebody listens.
 */

import { Buffer } from 'node:buffer';
import type { Account } from '../../account/account.ts';
import { goJson } from '../../base/go-json.ts';
import { InternalClient } from '../../deliver/internal-client.ts';
import { wireSubject } from '../../subject/tokens.ts';
import type { JetStreamContext } from './jetstream-context.ts';

const prefix = 'io.nats.jetstream.advisory.v1.';

export const advisoryTypes = {
  apiAudit: `${prefix}api_audit`,
  apiLimitReached: `${prefix}api_limit_reached`,
  streamAction: `${prefix}stream_action`,
  snapshotCreate: `${prefix}snapshot_create`,
  snapshotComplete: `${prefix}snapshot_complete`,
  restoreCreate: `${prefix}restore_create`,
  restoreComplete: `${prefix}restore_complete`,
} as const;

export class Advisories {
  private readonly js: JetStreamContext;
  private readonly client: InternalClient;

  constructor(js: JetStreamContext, account: Account) {
    this.js = js;
    this.client = new InternalClient(js.host.deliverer, account);
  }

  /** `members` stand behind type, id and timestamp; the domain comes last. */
  publish(subject: string, type: string, members: () => object): void {
    const wire = wireSubject(subject);
    if (!this.client.hasInterest(wire) && !this.js.host.deliverer.isTapped) return;
    const { domain } = this.js;
    const event = {
      ...this.js.typed(type),
      ...members(),
      domain: domain === '' ? undefined : domain,
    };
    this.client.publish(wire, Buffer.from(goJson(event), 'utf8'));
  }

  stream(event: 'CREATED' | 'UPDATED' | 'DELETED', stream: string): void {
    const action = { CREATED: 'create', UPDATED: 'modify', DELETED: 'delete' }[event];
    const subject = `$JS.EVENT.ADVISORY.STREAM.${event}.${stream}`;
    this.publish(subject, advisoryTypes.streamAction, () => ({ stream, action }));
  }
}
