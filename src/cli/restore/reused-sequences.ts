/** The command's part in the gap of jetstream/stream/sequence-gap.ts. */
import { countOf, type Json, objectOf } from '../../base/foreign-json.ts';
import { gapEndMin } from '../../jetstream/stream/sequence-gap.ts';
import { streams as mqttStreams } from '../../mqtt/stored/names.ts';
import { askLeader } from '../backup/restored-stream.ts';
import { labelOf, type NamedStream, serversOf } from '../client/named-stream.ts';
import { say } from '../terminal.ts';

/** A nats-server notes each missing sequence of a stream in memory, so a replica there would run out of memory. */
export async function mayHaveGap(named: NamedStream, config: Json): Promise<boolean> {
  if (config.storage !== 'memory') return true;
  const servers = await serversOf(named).catch(() => undefined);
  return servers?.every(({ isForeign }) => !isForeign) === true;
}

/** For a stream that was created again: the added messages must not get sequences that the lost stream has used. */
export async function leaveGapIn(named: NamedStream, info: Json): Promise<void> {
  if (Object.values<string>(mqttStreams).includes(named.stream)) return;
  if (await mayHaveGap(named, objectOf(info.config)))
    await askLeader(named, info, { action: 'leave_gap' });
  await warnOfReusedSequences(named);
}

export async function warnOfReusedSequences(named: NamedStream): Promise<void> {
  const { config, state } = await named.login.insist(`STREAM.INFO.${named.stream}`);
  const { mirror, sealed } = objectOf(config);
  if (mirror || sealed || countOf(objectOf(state).last_seq) >= gapEndMin) return;
  say(
    `Warning: ${labelOf(named)} uses the sequences of lost messages again, because a server is a nats-server or an older tnatsd. Restart its clients.`,
  );
}
