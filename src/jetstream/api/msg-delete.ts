/**
 * STREAM.MSG.DELETE.<stream>: `{"seq":n,"no_erase":true}` → `{"success":true}`. Without `no_erase` the bytes of
 * the message are overwritten.
 */

import { errorText } from '../../base/error-text.ts';
import type { StreamStore } from '../../store/stream-store.ts';
import type { ApiError } from '../errors/api-error.ts';
import { apiError } from '../errors/error-table.ts';
import { eraseMsgId } from '../stream/recover-msg-ids.ts';
import { afterLongChanges } from '../stream/settled-soon.ts';
import type { ApiHandler } from './api-handler.ts';
import { giveUp } from './offload-requests.ts';
import { type MsgDeleteBody, shapes } from './request-shapes.ts';

export const msgDelete: ApiHandler = {
  subjects: ['STREAM.MSG.DELETE.*'],
  type: 'stream_msg_delete_response',
  responder: 'stream',
  alongside: besideOtherDeletes,
  async handle(call) {
    if (call.isEmpty) throw apiError('JSBadRequest');
    const {
      seq = 0n,
      no_erase = false,
      tnatsd_give_up,
    } = call.decode(shapes.msgDelete) as MsgDeleteBody;
    const stream = call.stream(call.token(3));
    if (stream.store.isLagging) await afterLongChanges(stream);
    if (tnatsd_give_up) return giveUp(stream, tnatsd_give_up);
    const { config, store } = stream;
    if (config.sealed) throw apiError('JSStreamSealed');
    if (config.deny_delete) {
      throw apiError('JSStreamMsgDeleteFailed', 'message delete not permitted');
    }
    if (!no_erase && stream.offload !== undefined) {
      throw apiError(
        'JSStreamMsgDeleteFailed',
        'a message of an offloaded stream cannot be erased, because objects in the bucket never change: delete it with no_erase',
      );
    }
    if (!store.stageRemove(Number(seq), 'delete', !no_erase)) {
      return { error: notThere(store, seq).body() };
    }
    const erasesId = !no_erase && stream.replica === undefined;
    await (erasesId
      ? Promise.all([store.settled(), eraseMsgId(stream.ingest, Number(seq))])
      : store.settled());
    const error = store.erasureError?.(Number(seq));
    if (error === undefined) return { success: true };
    const text =
      'the message is deleted, but its content is still on disk, and will be erased when that is possible';
    throw apiError('JSStreamMsgDeleteFailed', `${text}: ${errorText(error)}`);
  },
};

/** Deletions that erase nothing share a sync: MQTT has one for each QoS 2 message. No consumer's name has a dot. */
function besideOtherDeletes(tokens: readonly string[], body: Buffer): string | undefined {
  const sequence = /^\{"seq":(\d+),"no_erase":true\}$/.exec(body.toString('latin1', 0, 64))?.[1];
  return sequence === undefined ? tokens[3] : `${tokens[3]} .${sequence}`;
}

/** A file store tells what lies outside of it in words of its own. */
function notThere(store: StreamStore, seq: bigint): ApiError {
  const { msgs, firstSequence, lastSequence } = store.state();
  if (store.storage === 'file') {
    if (seq > BigInt(lastSequence)) return apiError('JSStreamMsgDeleteFailed', 'stream store EOF');
    if (msgs === 0 || seq < BigInt(firstSequence)) {
      return apiError('JSStreamMsgDeleteFailed', 'no message found');
    }
  }
  return apiError('JSSequenceNotFound', seq);
}
