/**
 * What JetStream tells about itself in an account, under `$JS.EVENT.`: built only when somebody listens.
 */

import { Buffer } from 'node:buffer';
import type { Account } from '../../account/account.ts';
import { goJson } from '../../base/go-json.ts';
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
  private readonly account: Account;

  constructor(js: JetStreamContext, account: Account) {
    this.js = js;
    this.account = account;
  }

  /** `members` stand behind type, id and timestamp; the domain comes last. */
  publish(subject: string, type: string, members: () => object): void {
    const wire = wireSubject(subject);
    const { deliverer } = this.js.host;
    if (!this.account.sublist.hasInterest(wire) && !deliverer.isTapped) return;
    const { domain } = this.js;
    const event = {
      ...this.js.typed(type),
      ...members(),
      domain: domain === '' ? undefined : domain,
    };
    deliverer.publish(this.account, wire, '', Buffer.from(goJson(event)), undefined);
  }

  stream(event: 'CREATED' | 'UPDATED' | 'DELETED', stream: string): void {
    const action = { CREATED: 'create', UPDATED: 'modify', DELETED: 'delete' }[event];
    const subject = `$JS.EVENT.ADVISORY.STREAM.${event}.${stream}`;
    this.publish(subject, advisoryTypes.streamAction, () => ({ stream, action }));
  }
}
