/**
 * The origin's side of a planned change. A mirror or source would take ten seconds to miss the heartbeats of a consumer that has
 * ended with its server's replica. So it gets a last heartbeat with one more header, and asks for a new consumer at once. That
 * takes the way of the messages, so it passes leaf nodes and imports. nats-server and older versions see an ordinary heartbeat.
 */

import { leavingHeader } from '../context/upstreams.ts';
import { emptyPayload } from '../stream/candidate.ts';
import { withHeaderAdded } from '../stream/header-edit.ts';
import type { StreamContext, StreamPart } from '../stream/stream-context.ts';
import type { Consumer } from './consumer.ts';
import { heartbeatHeader } from './leader/heartbeat.ts';

type StreamView = Pick<StreamContext, 'account'> & { readonly consumers: Iterable<Consumer> };

export class LeavingOrigin implements StreamPart {
  private readonly stream: StreamView;

  constructor(stream: StreamView) {
    this.stream = stream;
  }

  /** A follower could go on delivering, but it may be removed from its group without hearing of that. */
  onLeader(leads: boolean): void {
    if (leads) return;
    for (const consumer of this.stream.consumers) if (consumer.config.direct) this.notify(consumer);
  }

  /** In a cluster, a replica that has moved away is deleted. */
  stop(deleted: boolean): void {
    if (deleted && !this.stream.account.js.isClustered) return;
    for (const consumer of this.stream.consumers) {
      const { direct, sourcing } = consumer.config;
      if (direct || (sourcing && consumer.replica === undefined)) this.notify(consumer);
    }
  }

  private notify(consumer: Consumer): void {
    const { deliverSubject, heartbeatMs } = consumer.settings;
    if (consumer.leader?.push?.active !== true || heartbeatMs === 0) return;
    const header = withHeaderAdded(heartbeatHeader(consumer, ''), leavingHeader, '1');
    this.stream.account.publish(deliverSubject, emptyPayload, header);
  }
}
