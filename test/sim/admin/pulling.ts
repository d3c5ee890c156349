/** Takes messages from consumers and treats them as a plan says; what comes to a push consumer is acknowledged. */
import type { Act, Treatment } from './act.ts';
import { pushSubject } from './assets.ts';
import type { ConsumerLedger } from './consumer-ledger.ts';
import { idOf } from './payloads.ts';
import type { Peer, Received } from './peer.ts';
import type { Player } from './player.ts';

type Pull = Extract<Act, { readonly do: 'pull' }>;

const expiresMs = 500;
const answerMsMax = 10_000;
const acknowledgements: Readonly<Record<Treatment, string>> = {
  confirm: '+ACK',
  ack: '+ACK',
  nak: '-NAK',
  term: '+TERM',
  keep: '',
};

export class Pulling {
  private readonly player: Player;
  private next = 0;

  constructor(player: Player) {
    this.player = player;
  }

  /** Takes what push consumers of all streams deliver. */
  listen(peer: Peer): void {
    peer.subscribe(pushSubject, (message) => {
      const [, , stream, consumer] = message.reply.split('.');
      if (stream === undefined || consumer === undefined) return;
      const ledger = this.player.books.consumer(peer.account, stream, consumer);
      this.take(peer, ledger, message, 'confirm');
    });
  }

  /** Ends with the last message, or with a status. */
  pull(peer: Peer, { stream, consumer, batch, treat }: Pull): Promise<void> {
    const { dues, books } = this.player;
    const ledger = books.consumer(peer.account, stream, consumer);
    const subject = `$JS.API.CONSUMER.MSG.NEXT.${stream}.${consumer}`;
    const due = dues.expect(`${peer.name}: ${subject} ${batch}`, expiresMs + answerMsMax);
    return new Promise((resolve) => {
      let left = batch;
      const reply = `pulled.${peer.name}.${this.next++}`;
      const end = (): void => {
        dues.came(due);
        peer.forget(reply);
        leave();
        resolve();
      };
      // Messages come with the subjects that they are stored with.
      const leave = peer.subscribe(reply, (message) => {
        if (message.header.startsWith('NATS/1.0 ')) {
          books.count(`pull ${message.header.slice(9, 12)}`);
          end();
          return;
        }
        this.take(peer, ledger, message, treat);
        if (--left === 0) end();
      });
      peer.onLost(reply, () => {
        dues.drop(due);
        resolve();
      });
      const request = { batch, expires: expiresMs * 1e6 };
      peer.publish(subject, reply, JSON.stringify(request));
    });
  }

  private take(peer: Peer, ledger: ConsumerLedger, message: Received, treat: Treatment): void {
    const { player } = this;
    player.books.count(`delivered, ${treat}`);
    const id = idOf(message.payload);
    const known = id === undefined ? undefined : player.books.message(id);
    if (known === undefined) {
      player.problems.push(`${ledger.name} of ${ledger.stream.name} delivered broken bytes`);
      return;
    }
    const sequence = Number(message.reply.split('.')[5]);
    if (ledger.isRepeated(sequence)) {
      const { name, stream } = ledger;
      player.problems.push(`${name} of ${stream.name} delivered ${sequence} again, which was done`);
    }
    if (treat === 'keep') return;
    if (treat !== 'nak') known.worked = true;
    if (treat !== 'confirm') peer.publish(message.reply, '', acknowledgements[treat]);
    else void this.confirm(peer, ledger, message.reply, sequence);
  }

  private async confirm(
    peer: Peer,
    ledger: ConsumerLedger,
    reply: string,
    sequence: number,
  ): Promise<void> {
    const { identity } = ledger;
    const answer = await peer.request(reply, acknowledgements.confirm);
    if (answer !== undefined && answer.header === '') ledger.confirm(sequence, identity);
  }
}
