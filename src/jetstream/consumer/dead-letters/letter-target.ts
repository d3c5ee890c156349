/**
 * The part of a stream that takes dead letters. While the stream leads here, consumers on this server call it, and those on
 * other servers reach it in the system account. A letter is never published in its own account.
 *
 * Any publisher can give a message the id of a letter, also by way of a source or a batch. So the stream's "duplicate" confirms
 * a letter only if the stored message is that letter. Otherwise the letter is stored without an id.
 */
import { nameHash } from '../../../base/name-hash.ts';
import { InternalClient } from '../../../deliver/internal-client.ts';
import { StoredMsg } from '../../../store/stored-msg.ts';
import { wireSubject } from '../../../subject/tokens.ts';
import { storesDeadLetters } from '../../config/check-feature-keys.ts';
import type { LetterCopy, LetterTarget } from '../../context/letter-targets.ts';
import type { OnResponse } from '../../context/own-writes.ts';
import { withoutHeader } from '../../stream/header-edit.ts';
import type { StreamIngest } from '../../stream/ingest.ts';
import { transformed } from '../../stream/ingest-rules.ts';
import type { StreamContext, StreamPart } from '../../stream/stream-context.ts';
import { subjectOfLetter } from './letter-copy.ts';
import { duplicatedSequence } from './target-response.ts';

interface StreamView
  extends Pick<
    StreamContext,
    'account' | 'host' | 'name' | 'config' | 'store' | 'leads' | 'closed'
  > {
  readonly ingest: Pick<StreamIngest, 'writeOwn' | 'rules'>;
}

/** In the system account. It names the domain, because leaf nodes with another one may share that account. */
export function letterSubject(domain: string, account: string, stream: string): string {
  return `$JSC.TNATSD.LETTER.${nameHash(domain)}.${wireSubject(account)}.${wireSubject(stream)}`;
}

export class StreamLetterTarget implements StreamPart, LetterTarget {
  private readonly stream: StreamView;
  private isOpen = false;
  private system: InternalClient | undefined;

  constructor(stream: StreamView) {
    this.stream = stream;
  }

  write({ subject, header, payload }: LetterCopy, onResponse: OnResponse): void {
    // The payload is needed again when the response has come.
    const letter = { subject, header, payload: Buffer.from(payload) };
    this.stream.ingest.writeOwn(letter, (body) => {
      const sequence = duplicatedSequence(body);
      if (sequence === 0) onResponse(body);
      else {
        void this.isStoredAt(sequence, letter).then((isStored) => {
          if (isStored) onResponse(body);
          else this.writeWithoutId(letter, onResponse);
        });
      }
    });
  }

  /** False also for a message that is gone or cannot be read: a second copy is better than none. */
  private async isStoredAt(sequence: number, letter: LetterCopy): Promise<boolean> {
    const { stream } = this;
    const msg = new StoredMsg();
    if (this.isOpen && stream.store.read(sequence, msg) === 'cold')
      await stream.store.warm(sequence).catch(() => {});
    if (!this.isOpen || stream.store.read(sequence, msg) !== 'ok') return false;
    const { transform } = stream.ingest.rules;
    const subject = (transform && transformed(transform, letter.subject)) ?? letter.subject;
    return (
      msg.subject() === subject &&
      msg.header()?.equals(letter.header) === true &&
      msg.payload().equals(letter.payload)
    );
  }

  private writeWithoutId({ subject, header, payload }: LetterCopy, onResponse: OnResponse): void {
    const letter = { subject, header: withoutHeader(header, 'Nats-Msg-Id')!, payload };
    if (this.isOpen) this.stream.ingest.writeOwn(letter, onResponse);
  }

  onLeader(): void {
    this.update();
  }

  onConfig(): void {
    this.update();
  }

  stop(): void {
    this.update();
  }

  private update(): void {
    const { account, name, config, leads, closed } = this.stream;
    const isOpen = leads && !closed && storesDeadLetters(config);
    if (isOpen === this.isOpen) return;
    this.isOpen = isOpen;
    if (isOpen) {
      account.letterTargets.set(name, this);
      if (account.js.isClustered) this.listen();
    } else {
      if (account.letterTargets.get(name) === this) account.letterTargets.delete(name);
      this.system?.close();
    }
  }

  private listen(): void {
    const { account, host, name } = this.stream;
    const system = new InternalClient(host.deliverer, host.systemAccount);
    this.system = system;
    const address = letterSubject(account.js.domain, account.name, name);
    system.subscribe(address, (_subject, reply, header, payload) => {
      const subject = header && subjectOfLetter(header);
      if (header === undefined || subject === undefined || reply === '') return;
      this.write({ subject, header, payload }, (body) => system.publish(reply, body));
    });
  }
}
