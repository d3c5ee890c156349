/** The command's part in the gap of jetstream/stream/sequence-gap.ts. */
import { countOf, type Json, objectOf } from '../../base/foreign-json.ts';
import { gapEndMin } from '../../jetstream/stream/sequence-gap.ts';
import { streams as mqttStreams } from '../../mqtt/stored/names.ts';
import { askLeader } from '../backup/restored-stream.ts';
import { SilenceError } from '../client/client-errors.ts';
import { labelOf, type NamedStream, serversOf } from '../client/named-stream.ts';
import { say } from '../terminal.ts';

/**
 * A nats-server handles each sequence of a gap by itself in a stream in memory and in a replicated mirror, until its memory or disk is
 * full. The cluster can put such a stream on it at any later time. The streams of MQTT need no gap.
 */
export async function mayHaveGap(named: NamedStream): Promise<boolean> {
  if (isOfMqtt(named)) return false;
  const servers = await serversOf(named).catch((error: unknown) => {
    if (error instanceof SilenceError) throw error;
    return undefined;
  });
  return servers?.every(({ isForeign }) => !isForeign) === true;
}

const isOfMqtt = ({ stream }: NamedStream): boolean =>
  Object.values<string>(mqttStreams).includes(stream);

/** For a stream that was created again: the added messages must not get sequences that the lost stream has used. */
export async function leaveGapIn(named: NamedStream, info: Json): Promise<void> {
  if (await mayHaveGap(named)) await askLeader(named, info, { action: 'leave_gap' });
  await warnOfReusedSequences(named);
}

export async function warnOfReusedSequences(named: NamedStream): Promise<void> {
  const { config, state } = await named.login.insist(`STREAM.INFO.${named.stream}`);
  const { mirror, sealed } = objectOf(config);
  if (mirror || sealed || isOfMqtt(named) || countOf(objectOf(state).last_seq) >= gapEndMin) return;
  say(
    `Warning: ${labelOf(named)} uses the sequences of lost messages again, because a server is a nats-server or an older tnatsd. Restart its clients.`,
  );
}
