/**
 * A consumer's files say which Raft log may be ahead of them, in an owner file like that of its stream. A start needs it
 * when the consumer has lost its group meanwhile.
 */

import { storeNames } from '../../../store/format/meta-files.ts';
import type { Consumer } from '../../consumer/consumer.ts';
import { encodedState, restoreState } from '../../consumer/state/recovered-state.ts';
import { ownerFile } from '../../context/owner-file.ts';
import type { Stream } from '../../local/stream.ts';
import type { FormerLog } from '../driver/former-log.ts';
import { ConsumerMachine } from './consumer-machine.ts';
import { LoggedSettings } from './logged-settings.ts';

/** The name of the group. Undefined: its files have all of its state. */
export async function recordedLogOf(stream: Stream, name: string): Promise<string | undefined> {
  const { disk, directory } = stream.account.storeParts(stream.name);
  return (await ownerFile.read(disk, `${directory}/${storeNames.consumers}/${name}`)).logName;
}

/**
 * Writes the state and the name of its log together; without a name no log counts any more. Rejects with the error of the
 * disk, and is then repeated with the next state.
 */
export async function recordLog(consumer: Consumer, group: string | undefined): Promise<void> {
  const { createdNs, store } = consumer;
  const owner = { createdNs, group: group ?? '', sync: '', isReplicated: group !== undefined };
  await store?.flushWith(ownerFile.name, ownerFile.encode({ owner }));
}

/**
 * Brings all of a former log into the state of a consumer that serves nobody. `recordLog` makes it durable. A state that is
 * further than the log ever was stays: a server that knows no owner file has gone on with it.
 */
export async function replayConsumerLog(consumer: Consumer, log: FormerLog): Promise<void> {
  const { committed } = consumer;
  const found = encodedState(committed);
  const machine = new ConsumerMachine(consumer, new LoggedSettings(consumer, () => undefined));
  // A reset counts deliveries anew.
  let deliveriesMax = 0;
  const note = (): void =>
    void (deliveriesMax = Math.max(deliveriesMax, committed.deliveredConsumer));
  await log.replay(
    {
      apply(entry) {
        machine.apply(entry, () => {});
        note();
      },
      restoreSnapshot(state, _index, annex) {
        machine.restore(state, annex);
        note();
      },
    },
    consumer.host.scheduler,
  );
  const hasMoreAcks =
    found.deliveredConsumer === committed.deliveredConsumer &&
    found.pending.size < committed.pending.count;
  if (found.deliveredConsumer > deliveriesMax || hasMoreAcks) restoreState(committed, found);
  if (machine.isAgreed) consumer.skipList.clear();
  await consumer.count.recount();
}
