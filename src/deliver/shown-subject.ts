/** The subject under which a subscription gets a message. */

import type { Subscription } from '../subject/subscription.ts';
import type { InboundMsg } from '../wire/inbound-msg.ts';

/** An import renames where a message goes. One that goes elsewhere than its subject, as those of consumers do, keeps that. */
export function shownSubject({ imported }: Subscription, msg: InboundMsg): string {
  const subject = msg.subject();
  return imported === null || msg.toEnd > msg.toStart ? subject : imported.localSubject(subject);
}
