/** A work queue whose messages move to another stream while a backup is taken. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import type { Rig } from './recovery-rig.ts';

const total = 20_000;

/** ARCHIVE has the work queue S as its source. Resolves with the name of the consumer between them. */
export async function startHandover(rig: Rig): Promise<string> {
  await rig.client.api('STREAM.CREATE.S', { name: 'S', retention: 'workqueue' });
  await rig.client.api('STREAM.CREATE.ARCHIVE', { name: 'ARCHIVE', sources: [{ name: 'S' }] });
  return rig.cluster.until(
    'the consumer of the source',
    async () => (await rig.client.api('CONSUMER.NAMES.S')).consumers?.[0],
  );
}

/** Takes the backup `b`. The backlog begins to move when the command lists the streams. Resolves with the name of the consumer. */
export async function backUpMovingBacklog(rig: Rig): Promise<string> {
  const { client, nodes } = rig;
  const consumer = await startHandover(rig);
  await client.api(`CONSUMER.PAUSE.S.${consumer}`, { pause_until: '2200-01-01T00:00:00Z' });
  for (let n = 1; n <= total; n++)
    if (n % 1000 === 0) await client.store('S', randomBytes(500));
    else client.publish('S', randomBytes(500));
  const stop = client.subscribe('$JS.API.STREAM.NAMES', () => {
    stop();
    client.publish(`$JS.API.CONSUMER.PAUSE.S.${consumer}`, '', {}, 'resumed');
  });
  await client.flush();
  await rig.run(`backup create b ${nodes[0]!.url}`, /is complete\.\nexit 0$/);
  return consumer;
}

export async function assertBacklogArrives(rig: Rig): Promise<void> {
  const isDrained = async (): Promise<boolean> => (await rig.info()).state.messages === 0;
  await rig.cluster.until('an empty queue', isDrained, 60_000);
  assert.equal((await rig.info('ARCHIVE')).state.messages, total);
}
