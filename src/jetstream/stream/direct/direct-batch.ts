/**
 * Direct gets of many messages: a batch from a sequence or time on, or the last message of each of many
 * subjects. They read piece by piece and yield, so that a large one delays nobody; the end is `204 EOB`. They read from a
 * snapshot, so a key that is overwritten meanwhile is not missing.
 */

import { Buffer } from 'node:buffer';
import { setNanosFromBigInt } from '../../../base/nanos.ts';
import { turnsOfAccount } from '../../../platform/work-turns.ts';
import { StoredMsg } from '../../../store/stored-msg.ts';
import {
  everything,
  type ReadResult,
  type StoreSnapshot,
  TooManySubjectsError,
} from '../../../store/stream-store.ts';
import { type DirectGet, directStatus } from './direct-get.ts';
import type { DirectGetRequest } from './direct-request.ts';

/** Subjects that one request may name. */
export const multiLastMax = 1024;
/** The number of messages that are sent without yielding. */
const pieceMsgs = 256;

export class DirectBatch {
  private readonly direct: DirectGet;
  private readonly request: DirectGetRequest;
  private readonly reply: string;
  private readonly msg = new StoredMsg();
  private readonly bytesMax: number;
  private readonly isWanted: () => boolean;
  private snapshot!: StoreSnapshot;
  private sentBytes = 0;
  private lastSequence = 0;
  private inPiece = 0;

  constructor(direct: DirectGet, request: DirectGetRequest, reply: string) {
    this.direct = direct;
    this.request = request;
    this.reply = reply;
    this.isWanted = direct.stream.account.client.watchInterest(reply);
    const { options } = direct.stream.host;
    this.bytesMax = request.maxBytes === 0 ? Number(options.maxPending) : request.maxBytes;
  }

  async run(): Promise<void> {
    const { request, store } = this;
    const isMulti = request.multiLast.length > 0;
    const batchFilters = request.nextBySubject === '' ? everything : [request.nextBySubject];
    const filters = isMulti ? request.multiLast : batchFilters;
    const { lastSequence } = store.state();
    this.snapshot = store.snapshot(filters, lastSequence);
    try {
      await (isMulti ? this.runMulti(lastSequence) : this.runBatch(filters, lastSequence));
    } finally {
      this.snapshot.close();
    }
  }

  // ---- a batch ----

  private async runBatch(filters: readonly string[], through: number): Promise<void> {
    const { request, store } = this;
    const start = request.startTimeNs;
    let from = start === undefined ? request.seq : await this.sequenceAt(start);
    const isBatch = request.batch !== 0;
    const most = isBatch ? request.batch : 1;
    let pending = 0;
    const count = (at: number): Promise<void> =>
      store.numPending(at, filters, false, (counted) => {
        pending = counted.total;
      });
    if (isBatch) await count(from);
    for (let i = 0; i < most; i++) {
      const plain = i === 0 && !isBatch && request.nextBySubject === '';
      const found = await this.next(from, plain);
      if (this.direct.stream.closed) return this.direct.respond(this.reply, directStatus.gone);
      if (found !== 'ok') {
        if (most > 1 && i > 0) break;
        return this.direct.respond(this.reply, directStatus.notFound);
      }
      // nats-server counts only where it reports the count.
      if (pending > 0 && !request.noHeaders) pending--;
      from = this.msg.sequence + 1;
      this.send(isBatch, pending);
      if (this.sentBytes >= this.bytesMax) break;
      await this.pause();
    }
    if (!isBatch) return;
    if (store.state().lastSequence > through) await count(from);
    this.end(`Nats-Num-Pending: ${pending}\r\nNats-Last-Sequence: ${this.lastSequence}\r\n`);
  }

  private async next(from: number, plain: boolean): Promise<ReadResult> {
    const { snapshot, msg, isWanted } = this;
    while (!this.direct.stream.closed) {
      const result = plain ? snapshot.read(from, msg) : snapshot.readNext(from, msg);
      if (result !== 'cold') return result;
      await snapshot.warm(isWanted);
      if (!isWanted()) break;
    }
    return 'none';
  }

  // ---- last of many ----

  private async runMulti(lastSequence: number): Promise<void> {
    const { request, store, direct, reply } = this;
    let upTo = request.upToSequence;
    if (request.upToTimeNs !== undefined) {
      upTo = await this.sequenceAt(request.upToTimeNs);
      if (upTo <= store.state().firstSequence) return direct.respond(reply, directStatus.noResults);
      upTo--;
    }
    if (upTo === 0) upTo = lastSequence;
    let sequences: Float64Array;
    try {
      sequences = await this.snapshot.lasts(upTo, multiLastMax);
    } catch (error) {
      if (!(error instanceof TooManySubjectsError)) throw error;
      return direct.respond(reply, directStatus.tooMany);
    }
    if (sequences.length === 0) return direct.respond(reply, directStatus.noResults);
    let pending = sequences.length;
    let sent = 0;
    for (const sequence of sequences) {
      pending--;
      if (sequence < request.seq) continue;
      const found = await this.next(sequence, true);
      // It was erased meanwhile.
      if (found === 'none' && this.isWanted() && !direct.stream.closed) continue;
      if (found !== 'ok') return direct.respond(reply, directStatus.notFound);
      this.send(true, pending);
      sent++;
      if (this.sentBytes >= this.bytesMax || (request.batch > 0 && sent >= request.batch)) break;
      await this.pause();
    }
    this.end(
      `Nats-Num-Pending: ${pending}\r\nNats-Last-Sequence: ${this.lastSequence}\r\n` +
        `Nats-UpTo-Sequence: ${upTo}\r\n`,
    );
  }

  // ---- both ----

  private get store() {
    return this.direct.stream.store;
  }

  private sequenceAt(ns: bigint): Promise<number> {
    const time = { hi: 0, lo: 0 };
    setNanosFromBigInt(time, ns < 0n ? 0n : ns);
    return this.store.sequenceFromTime(time.hi, time.lo);
  }

  private send(counted: boolean, pending: number): void {
    const { msg } = this;
    const counts = `Nats-Num-Pending: ${pending}\r\nNats-Last-Sequence: ${this.lastSequence}\r\n`;
    // A request for many subjects gets headers in any case, as in nats-server.
    const without = this.request.noHeaders && this.request.multiLast.length === 0;
    this.direct.respondWith(this.reply, msg, without, counted ? counts : '');
    this.lastSequence = msg.sequence;
    this.sentBytes += msg.subjectEnd - msg.subjectStart + msg.headerSize + msg.payloadSize;
  }

  private end(lines: string): void {
    this.direct.respond(this.reply, Buffer.from(`NATS/1.0 204 EOB\r\n${lines}\r\n`, 'latin1'));
  }

  /** Yields to other work after a number of messages, and gives a receiver that is behind time to catch up. */
  private async pause(): Promise<void> {
    const { account } = this.direct.stream;
    if (++this.inPiece < pieceMsgs && !account.delivery.hasBackPressure) return;
    this.inPiece = 0;
    if (!account.delivery.hasBackPressure) return turnsOfAccount(account).next();
    await new Promise<void>((resolve) => account.host.timers.after(backPressureWaitMs, resolve));
  }
}

const backPressureWaitMs = 1;
