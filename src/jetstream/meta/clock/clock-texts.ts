/** What the log and /healthz say about clocks. docs/CLOCKS.md lists these texts. */
import { formatDuration, second } from '../../../base/duration.ts';

const durationText = (ms: number): string =>
  formatDuration(BigInt(Math.round(Math.abs(ms) / 1000)) * second);

const differenceText = (aheadMs: number): string =>
  `${durationText(aheadMs)} ${aheadMs > 0 ? 'ahead of' : 'behind'}`;

export const uncheckedText =
  'JetStream is waiting for another server to confirm the time. Until then nothing expires and no schedule runs on this server';

export const rightAgainText =
  'JetStream found that the clock of this server agrees with the cluster again';

export function wrongText(aheadMs: number): string {
  return (
    `JetStream found that the clock of this server is ${differenceText(aheadMs)} the time of the cluster. ` +
    'This server uses the time of the cluster and leaves leadership to other servers. Correct the clock of this machine; no restart is needed'
  );
}

export function disputedText(aheadMs: number, other: string, isWaiting: boolean): string {
  const meanwhile = isWaiting
    ? 'this server does not start its streams'
    : 'messages may expire late and schedules may run late';
  return (
    `JetStream cannot determine the correct time: this server is ${differenceText(aheadMs)} ${JSON.stringify(other)}, ` +
    `and no other server responds. Correct the wrong clock or start another server of the cluster. Until then ${meanwhile}`
  );
}
