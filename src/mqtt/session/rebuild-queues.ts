/**
 * Creates a stream of queues again while sessions exist, as after a restore that was killed. It has a subject that nobody uses
 * until it has the consumers of all sessions. A server that finds it in that state finishes the work.
 */

import { mapConcurrently } from '../../base/concurrently.ts';
import { type Json, listOf, objectOf } from '../../base/foreign-json.ts';
import { sleep } from '../../platform/waits.ts';
import { ConsumerRequests } from '../stored/consumer-requests.ts';
import type { JsClient } from '../stored/js-client.ts';
import { errorCodes, tolerate } from '../stored/js-error.ts';
import { sessionSubject, streams, unfinishedSubject } from '../stored/names.ts';
import { createReplicated } from '../stored/replicas.ts';
import { RecordedConsumers } from './recorded-consumers.ts';

/** A restore that has deleted a stream takes its name within this time. */
const restoreWaitMs = 3000;
const requestsAtOnce = 8;

export async function rebuildQueues(js: JsClient, name: string, config: Json): Promise<void> {
  const ask = (): Promise<Json | undefined> =>
    js.api('STREAM.INFO', name).catch(tolerate(errorCodes.streamNotFound));
  if ((await ask()) === undefined) await sleep(js.host.timers, restoreWaitMs);
  const requests = new ConsumerRequests(js);
  const recorded = new RecordedConsumers(name, (...names) => requests.newConfig(...names));
  for (let from = 1; ;) {
    const next = await js.loadNext(streams.sessions, sessionSubject(js.domain, '*'), from);
    if (next === undefined) break;
    recorded.add(next.payload);
    from = next.sequence + 1;
  }
  const subjects = [unfinishedSubject(name)];
  const first_seq = recorded.lastSequence > 0 ? recorded.lastSequence + 1 : undefined;
  if ((await ask()) === undefined)
    await createReplicated(js, name, { ...config, subjects, first_seq });
  const found = objectOf((await js.api('STREAM.INFO', name)).config);
  if (!listOf(found.subjects).includes(subjects[0])) return;
  await mapConcurrently(recorded.configs, requestsAtOnce, async (consumer) => {
    if ((await requests.info(consumer)) === undefined) await requests.put(consumer);
  });
  const now = objectOf((await js.api('STREAM.INFO', name)).config);
  await js.api('STREAM.UPDATE', name, { ...now, subjects: config.subjects });
}
