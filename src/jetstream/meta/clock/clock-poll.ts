/** Asks the other members of the meta group for the time, and answers them. */
import type { PeerId } from '../../../raft/words.ts';
import { scopes } from '../../../subject/subscription.ts';
import type { ClusterContext } from '../cluster-context.ts';
import { type ClockReading, decodeReading, encodeReading } from './clock-reading.ts';

type ClusterView = Pick<ClusterContext, 'js' | 'system' | 'questions'>;

export interface PollListener {
  ownReading(): ClockReading;
  /** Another server has a reason to think that a clock has changed. */
  onNews(): void;
}

const subject = '$JSC.TNATSD.TIME';
const news = Buffer.from('news');
const routine = Buffer.alloc(0);
/** A reading is uncertain by half of its round trip, so slower answers are not used. */
const roundTripMsMax = 2000;

export class ClockPoll {
  private readonly cluster: ClusterView;

  constructor(cluster: ClusterView, listener: PollListener) {
    const { system, js } = cluster;
    this.cluster = cluster;
    system.subscribe(
      subject,
      (_subject, reply, _header, payload) => {
        if (reply === '') return;
        if (payload.equals(news)) listener.onNews();
        system.publish(reply, encodeReading(listener.ownReading(), js.host.clock.monotonicMs()));
      },
      '',
      scopes.others,
    );
  }

  /** Resolves when all `peers` have answered, or the time is over. `onAnswer` gets all readings that have come so far. */
  async ask(
    peers: readonly PeerId[],
    isNews: boolean,
    onAnswer: (readings: readonly ClockReading[]) => void,
  ): Promise<ClockReading[]> {
    const { questions, js } = this.cluster;
    const { clock } = js.host;
    const readings = new Map<PeerId, ClockReading>();
    if (peers.length === 0) return [];
    const askedMs = clock.monotonicMs();
    await questions.ask(subject, isNews ? news : routine, roundTripMsMax, (payload) => {
      const roundTripMs = clock.monotonicMs() - askedMs;
      const reading = decodeReading(payload, askedMs + roundTripMs / 2);
      if (reading === undefined || roundTripMs > roundTripMsMax || !peers.includes(reading.peer))
        return false;
      readings.set(reading.peer, reading);
      if (readings.size === peers.length) return true;
      onAnswer([...readings.values()]);
      return false;
    });
    return [...readings.values()];
  }
}
