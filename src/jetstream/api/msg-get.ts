/**
 * STREAM.MSG.GET.<stream>: one message, by sequence, `last_by_subj`, `next_by_subj` (with `seq` or `start_time`) or
 * `start_time` → `{"message":{"subject","seq","hdrs","data","time"}}`, header and payload in base64.
 */

import { utf8FromLatin1 } from '../../base/go-json.ts';
import { nanosWithin, secondsOf } from '../../base/nanos.ts';
import { rfc3339Of } from '../../base/rfc3339.ts';
import { StoredMsg } from '../../store/stored-msg.ts';
import type { ReadResult, StreamStore } from '../../store/stream-store.ts';
import { wireSubject } from '../../subject/tokens.ts';
import { sequenceFromTime } from '../consumer/state/start-position.ts';
import { apiError } from '../errors/error-table.ts';
import type { ApiHandler } from './api-handler.ts';
import { type MsgGetBody, shapes } from './request-shapes.ts';

export const msgGet: ApiHandler = {
  subjects: ['STREAM.MSG.GET.*'],
  type: 'stream_msg_get_response',
  responder: 'stream',
  reads: true,
  async handle(call) {
    if (call.isEmpty) throw apiError('JSBadRequest');
    const asked = call.decode(shapes.msgGet) as MsgGetBody;
    if ((asked.batch ?? 0) > 0 || (asked.max_bytes ?? 0) > 0 || isContradictory(asked)) {
      throw apiError('JSBadRequest');
    }
    const { strongReads, replica } = call.stream(call.token(3));
    const mayRead = strongReads.isOn
      ? await new Promise<boolean>((read) => strongReads.pass(read))
      : replica?.isTooStale !== true;
    if (!mayRead) throw apiError('JSClusterNotAvail');
    const { store, account } = await call.caughtUpStream(call.token(3));
    const isWanted = account.client.watchInterest(call.request.reply);
    const msg = new StoredMsg();
    if (!(await find(store, asked, msg, isWanted))) throw apiError('JSNoMessageFound');
    call.unseen = true;
    return { message: reportedMsg(msg, asked.no_hdr === true) };
  },
};

function isContradictory(asked: MsgGetBody): boolean {
  const { seq = 0n, last_by_subj: last = '', next_by_subj: next = '', start_time: start } = asked;
  const nothing = seq === 0n && last === '' && next === '' && start === undefined;
  return (
    nothing ||
    (seq > 0n && (last !== '' || start !== undefined)) ||
    (last !== '' && (next !== '' || start !== undefined))
  );
}

/** Fills `msg`; false: there is none, or nobody waits for it any more. */
async function find(
  store: StreamStore,
  asked: MsgGetBody,
  msg: StoredMsg,
  isWanted: () => boolean,
): Promise<boolean> {
  const sequence = asked.start_time
    ? await sequenceFromTime(store, asked.start_time)
    : Number(asked.seq ?? 0n);
  const next = wireSubject(asked.next_by_subj ?? '');
  const last = wireSubject(asked.last_by_subj ?? '');
  if (next !== '') {
    return await warmed(
      () => store.readNext(sequence, [next], msg),
      () => store.warmNext(sequence, [next], isWanted),
      isWanted,
    );
  }
  if (sequence > 0) return await readOne(store, sequence, msg);
  // As in nats-server, the last message of all subjects is the one with the last sequence, or none if that is gone.
  if (last === '>') return await readOne(store, store.state().lastSequence, msg);
  return await warmed(
    () => store.readLast(last, msg),
    () => store.warmLast(last, isWanted),
    isWanted,
  );
}

function readOne(store: StreamStore, sequence: number, msg: StoredMsg): Promise<boolean> {
  return warmed(
    () => store.read(sequence, msg),
    () => store.warm(sequence),
  );
}

async function warmed(
  read: () => ReadResult,
  warm: () => Promise<void>,
  isWanted = (): boolean => true,
): Promise<boolean> {
  for (;;) {
    const result = read();
    if (result !== 'cold') return result === 'ok';
    await warm();
    if (!isWanted()) return false;
  }
}

function reportedMsg(msg: StoredMsg, withoutHeader: boolean): object {
  const { timeHi: hi, timeLo: lo } = msg;
  const payload = msg.payload();
  return {
    subject: utf8FromLatin1(msg.subject()),
    seq: msg.sequence,
    hdrs: withoutHeader ? undefined : msg.header()?.toString('base64'),
    data: payload.length === 0 ? undefined : payload.toString('base64'),
    time: rfc3339Of(secondsOf(hi, lo), nanosWithin(hi, lo)),
  };
}
