/** How many publishes in a row a stream has refused for lack of room, or because it cannot be written. Findings read it. */
import type { ApiError } from '../errors/api-error.ts';
import { publishErrors, refusalTexts } from './publish-errors.ts';
import type { StreamContext } from './stream-context.ts';

type StreamView = Pick<StreamContext, 'host' | 'config' | 'store'>;

export interface Refusals {
  count: number;
  lastMs: number;
  error: string;
  readonly firstMs: number;
}

const { sealed, insufficient, accountLimit, closed } = publishErrors;
/** `closed` has the code of all errors of the store. */
const codes: readonly number[] = [sealed, insufficient, accountLimit, closed].map(
  ({ errCode }) => errCode,
);

export class RefusalStreak {
  private readonly stream: StreamView;
  private streak:
    | { refusals: Refusals; config: object; lastSequence: number; msgs: number }
    | undefined = undefined;

  constructor(stream: StreamView) {
    this.stream = stream;
  }

  /** Undefined once a message was stored or removed, or the stream was changed. */
  get current(): Readonly<Refusals> | undefined {
    const { streak } = this;
    if (streak === undefined) return undefined;
    const { config, store } = this.stream;
    const { lastSequence, msgs } = store.state();
    if (config !== streak.config || lastSequence !== streak.lastSequence || msgs < streak.msgs)
      this.streak = undefined;
    return this.streak?.refusals;
  }

  note({ errCode, message }: ApiError): void {
    // A message that is too large says nothing about the next one.
    if (!codes.includes(errCode) || message === refusalTexts.tooLarge) return;
    const { host, config, store } = this.stream;
    const nowMs = host.clock.nowMs();
    if (this.current === undefined) {
      const { lastSequence, msgs } = store.state();
      const refusals = { count: 0, firstMs: nowMs, lastMs: nowMs, error: '' };
      this.streak = { refusals, config, lastSequence, msgs };
    }
    const { refusals } = this.streak!;
    refusals.count++;
    refusals.lastMs = nowMs;
    refusals.error = message;
  }
}
