/**
 * The part of a stream that takes dead letters. While the stream leads here, consumers on this server call it, and those on
 * other servers reach it in the system account. A letter is never published in its own account.
 */
import { nameHash } from '../../../base/name-hash.ts';
import { InternalClient } from '../../../deliver/internal-client.ts';
import { wireSubject } from '../../../subject/tokens.ts';
import { storesDeadLetters } from '../../config/check-feature-keys.ts';
import type { AccountContext } from '../../context/account-context.ts';
import type { LetterCopy, LetterTarget } from '../../context/letter-targets.ts';
import type { StreamIngest } from '../../stream/ingest.ts';
import type { StreamContext, StreamPart } from '../../stream/stream-context.ts';
import { subjectOfLetter } from './letter-copy.ts';

interface StreamView
  extends Pick<StreamContext, 'account' | 'host' | 'name' | 'config' | 'leads' | 'closed'> {
  readonly ingest: Pick<StreamIngest, 'writeOwn'>;
}

/** In the system account. It names the domain, because leaf nodes with another one may share that account. */
export function letterSubject({ js, account }: AccountContext, stream: string): string {
  return `$JSC.TNATSD.LETTER.${nameHash(js.domain)}.${account.wireName}.${wireSubject(stream)}`;
}

export class StreamLetterTarget implements StreamPart, LetterTarget {
  private readonly stream: StreamView;
  private isOpen = false;
  private system: InternalClient | undefined;

  constructor(stream: StreamView) {
    this.stream = stream;
  }

  write(letter: LetterCopy, onResponse: (body: Buffer) => void): void {
    this.stream.ingest.writeOwn(letter, onResponse);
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
    system.subscribe(letterSubject(account, name), (_subject, reply, header, payload) => {
      const subject = header && subjectOfLetter(header);
      if (header === undefined || subject === undefined || reply === '') return;
      this.write({ subject, header, payload }, (body) => system.publish(reply, body));
    });
  }
}
