/** How the copies of one consumer reach the leader of their target, and its responses come back. */
import { InternalClient } from '../../../deliver/internal-client.ts';
import { takesDeadLetters } from '../../config/check-feature-keys.ts';
import type { LetterCopy } from '../../context/letter-targets.ts';
import type { ConsumerContext } from '../consumer-context.ts';
import { letterSubject } from './letter-target.ts';

type ConsumerView = Pick<ConsumerContext, 'host' | 'account' | 'stream' | 'name'>;
/** `sequence` is that of the failed message. */
type OnResponse = (sequence: number, body: Buffer) => void;

export class TargetLink {
  private readonly consumer: ConsumerView;
  private readonly onResponse: OnResponse;
  private lastTarget = '';
  /** From the first copy for another server on. */
  private remote: { readonly system: InternalClient; readonly inbox: string } | undefined;

  constructor(consumer: ConsumerView, onResponse: OnResponse) {
    this.consumer = consumer;
    this.onResponse = onResponse;
  }

  /** The name of the stream that takes them; there is one at most, as subjects of streams do not overlap. */
  findTarget(): string | undefined {
    const { account, stream, name } = this.consumer;
    const last = account.configOf(this.lastTarget);
    if (last !== undefined && takesDeadLetters(last, stream.name, name)) return last.name;
    for (const config of account.configs()) {
      if (!takesDeadLetters(config, stream.name, name)) continue;
      this.lastTarget = config.name;
      return config.name;
    }
    return undefined;
  }

  /** False: no leader of the target listens. */
  send(target: string, sequence: number, letter: LetterCopy): boolean {
    const { account, host } = this.consumer;
    // The target may be handing over, and only a published letter waits for its next leader.
    const mayBeHeld = account.js.isClustered && host.deliverer.holds?.isActive === true;
    const here = mayBeHeld ? undefined : account.letterTargets.get(target);
    here?.write(letter, (body) => this.onResponse(sequence, body));
    if (here !== undefined || !account.js.isClustered) return here !== undefined;
    const { system, inbox } = (this.remote ??= this.listen());
    const rest = { header: letter.header, reply: `${inbox}${sequence}` };
    return (
      system.publish(letterSubject(account.js.domain, account.name, target), letter.payload, rest) >
      0
    );
  }

  close(): void {
    this.remote?.system.close();
  }

  private listen(): { system: InternalClient; inbox: string } {
    const { host, account } = this.consumer;
    const system = new InternalClient(host.deliverer, host.systemAccount);
    const inbox = `$JSC.DL.${account.ids.next()}.`;
    system.subscribe(`${inbox}*`, (subject, _reply, _header, body) =>
      this.onResponse(Number(subject.slice(inbox.length)), body),
    );
    return { system, inbox };
  }
}
