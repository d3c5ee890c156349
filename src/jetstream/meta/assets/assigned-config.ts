/** What the meta group wants of a stream or consumer, read at the moment at which its replica asks. */

import type { ConsumerConfig } from '../../config/consumer-config.ts';
import { streamConfigOf } from '../../config/decode-config.ts';
import type { StreamConfig } from '../../config/stream-config.ts';
import type { Condition } from '../../context/condition.ts';
import type { Assigned } from '../../replication/replica.ts';
import type { ConfigSource } from '../../replication/stream/applied-config.ts';
import type { Assignment, StreamAssignment } from '../group/assignment.ts';
import { isSameAsset } from '../group/assignments.ts';
import type { MetaGroup } from '../group/meta-group.ts';
import { mayFollow } from '../group/meta-state.ts';

type Meta = Pick<MetaGroup, 'applied' | 'position' | 'group' | 'state'>;

/** While its consumers are being moved, a stream whose retention changes keeps everything. */
export function runningConfig({ config, group }: StreamAssignment): StreamConfig {
  const origin = group.desired?.origin;
  if (origin === undefined) return config;
  const retention = origin.retention === undefined ? config.retention : 'limits';
  return streamConfigOf({ ...config, placement: origin.placement, retention });
}

/** `followed`: the assignment that the asset has followed last. */
function assignedNow(meta: Meta, followed: Assignment): Assigned<Assignment> | undefined {
  const now = mayFollow(meta.state) ? meta.applied.current(followed) : undefined;
  if (now === undefined || now.unsupported !== undefined || !isSameAsset(now, followed))
    return undefined;
  return { config: now, position: meta.position };
}

export function streamConfigSource(
  { meta, changes }: { readonly meta: Meta; readonly changes: Pick<Condition, 'notify'> },
  followed: () => Assignment,
): ConfigSource {
  return {
    assigned() {
      const now = assignedNow(meta, followed());
      return now?.config.kind === 'stream'
        ? { ...now, config: runningConfig(now.config) }
        : undefined;
    },
    isBehind: () => meta.state !== 'current',
    catchUp: (withinMs) => meta.group.changes.until(() => meta.state === 'current', withinMs),
    onPosition: () => changes.notify(),
  };
}

export function assignedConsumerConfig(
  meta: Meta,
  followed: Assignment,
): Assigned<ConsumerConfig> | undefined {
  const now = assignedNow(meta, followed);
  return now?.config.kind === 'consumer' ? { ...now, config: now.config.config } : undefined;
}
