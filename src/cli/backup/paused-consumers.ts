/**
 * A worker may need any other stream of the backup for its jobs, and would use up their deliveries while that is missing. So consumers
 * that have work are restored paused, and go on when all streams are back. The pause has no end, because a restore may take any time.
 * Its date tells it from that of an operator, so a repeated command ends it too.
 */
import { mapConcurrently } from '../../base/concurrently.ts';
import { countOf, type Json, objectOf, textOf } from '../../base/foreign-json.ts';
import { restorePausesUntil } from '../../jetstream/recovery/recovery-protocol.ts';
import { type Conversion, readHead } from '../restore/converted-archive.ts';
import type { Target } from './restored-stream.ts';
import { readDescription } from './saved-contents.ts';

const requestsAtOnce = 32;

export const pauseNote =
  'Note: restored consumers that have work stay paused until this command ends. If it is interrupted, repeat it.';

/** Undefined: no consumer has to wait, or the archive has the older format, which cannot be changed. */
export async function pausingConversion({ folder }: Target): Promise<Conversion | undefined> {
  const { state } = await readDescription(folder);
  if (countOf(state.messages) === 0) return undefined;
  const mustWait = (consumer: Json): boolean => hasWork(consumer, countOf(state.last_seq));
  if (!(await readHead(folder)).slice(1).some(mustWait)) return undefined;
  return {
    config: (saved) => saved,
    keepsConsumer: () => true,
    consumer: (saved) =>
      mustWait(saved)
        ? { ...saved, config: { ...objectOf(saved.config), pause_until: restorePausesUntil } }
        : undefined,
    message: (saved) => saved,
  };
}

/** The consumers of mirrors and sources need nothing but their own stream. */
function hasWork({ config, state }: Json, lastSequence: number): boolean {
  const { durable_name, direct, sourcing, ack_policy, pause_until } = objectOf(config);
  if (!durable_name || direct || sourcing || ack_policy === 'flow_control') return false;
  // The backup was taken during another restore.
  if (pause_until === restorePausesUntil) return true;
  if (Date.parse(textOf(pause_until)) > Date.now()) return false;
  const { delivered, pending } = objectOf(state);
  return (
    countOf(objectOf(delivered).stream_seq) < lastSequence ||
    Object.keys(objectOf(pending)).length > 0
  );
}

/** It goes by the date alone, because the pause may come from another command or another backup. */
export async function resumeConsumers({ login, stream }: Target): Promise<void> {
  const infos = await login.whenAvailable(() => login.consumerInfos(stream));
  const paused = infos.filter(({ config }) => objectOf(config).pause_until === restorePausesUntil);
  await mapConcurrently(paused, requestsAtOnce, ({ name }) =>
    login.insist(`CONSUMER.PAUSE.${stream}.${textOf(name)}`),
  );
}
