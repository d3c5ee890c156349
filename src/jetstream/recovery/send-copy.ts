/**
 * Sends a stream of the quarantine as a backup, and leaves it where it is. `tnatsd restore` then adds its messages to the stream that has
 * its name now, or restores it under another one. The response has the configuration, and the archive has the state.
 */
import { everything } from '../../store/stream-store.ts';
import type { ApiCall, ApiResponse } from '../api/api-call.ts';
import { checkSnapshotCount, snapshotRequestOf } from '../api/stream-snapshot.ts';
import { ChunkSender } from '../backup/chunk-sender.ts';
import { consumerEntry, sendEntries } from '../backup/send-snapshot.ts';
import { withOffloadId } from '../config/asset-metadata.ts';
import type { JsAccount } from '../local/js-account.ts';
import { addFirstTime, streamState } from '../local/stream-info.ts';
import { type OpenCopy, withOpenCopy } from './open-copy.ts';
import { checkEntry, partsOf, readDefinition } from './quarantined-copies.ts';

/** A large stream takes long to open, and the receiver gives up on a silent server. */
const heartbeatMs = 500;
const heartbeat = Buffer.from('NATS/1.0 100 Idle Heartbeat\r\n\r\n');

export async function sendCopy(
  call: ApiCall,
  entry: string,
  deliverSubject: string,
): Promise<ApiResponse> {
  const { account } = call;
  const name = call.token(2);
  const rules = { ...snapshotRequestOf({ deliver_subject: deliverSubject }), stream: name };
  await checkEntry(account, name, entry);
  const { config } = await readDefinition(partsOf(account, name, entry));
  checkSnapshotCount(account);
  account.snapshots++;
  const transfer = async (): Promise<void> => {
    const { host } = account;
    const label = `'${account.name} > ${name}'`;
    const sender = new ChunkSender(account, rules);
    const beating = host.timers.every(heartbeatMs, () =>
      account.publish(rules.deliverSubject, Buffer.alloc(0), heartbeat),
    );
    try {
      const error = await sender.transfer(() => {
        sender.checkOpen();
        return withOpenCopy(account, name, entry, (copy) => send(account, copy, sender));
      });
      if (error === undefined)
        host.logger.notice(`Sent the stream ${label} from ${entry} in quarantine`);
      else host.logger.warn(`Sending the stream ${label} from ${entry} has failed: ${error}`);
    } finally {
      beating.clear();
      account.snapshots--;
    }
  };
  call.afterwards = () => void transfer();
  return { config: withOffloadId(config, undefined) };
}

async function send(account: JsAccount, copy: OpenCopy, sender: ChunkSender): Promise<void> {
  const { store, consumers } = copy;
  const state = streamState({ store, beginsGiven: false, consumers: { listed: () => consumers } });
  await addFirstTime(copy, state);
  const messages = store.snapshot(everything, state.last_seq);
  const origin = {
    account,
    host: account.host,
    get closed() {
      return account.life.isClosed;
    },
  };
  const entries = consumers.map((one): [string, object] => [
    one.name,
    consumerEntry(one, state.last_seq),
  ]);
  try {
    await sendEntries(origin, entries, { state, messages }, sender);
  } finally {
    messages.close();
  }
}
