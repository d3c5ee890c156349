/** What the bucket of a soak does wrong during one round. The first of them is nothing. */
import type { SimRandom } from '../../src/platform/sim/sim-random.ts';
import { pause } from '../patience.ts';
import { type FaultProxy, withFlippedByte } from './fault-proxy.ts';
import { s3Error } from './loopback.ts';

export const bucketFaultsOf = (random: SimRandom): FaultProxy['faultOf'][] => [
  () => undefined,
  () => undefined,
  () => ({ respond: s3Error(503, 'SlowDown') }),
  () => ({ holdUntil: pause(random.below(5000)) }),
  () => (random.chance(0.5) ? { drop: 'close' } : undefined),
  () => (random.chance(0.5) ? { truncateAt: 100 } : undefined),
  ({ method }) => (method === 'PUT' ? { respond: { status: 200 } } : undefined),
  ({ headers }) => (headers.range ? { respond: s3Error(404, 'NoSuchKey') } : undefined),
  ({ headers }) => (headers.range && random.chance(0.5) ? { alter: withFlippedByte } : undefined),
];
