/** What a form gives to the work that its button starts. */

export interface Progress {
  text: string;
  part: number;
  of: number;
}

/** A consequence that the user has not seen yet. */
export interface Warning {
  text: string;
  /** Tells warnings apart whose texts contain changing numbers. By default it is the text. */
  topic?: string;
  /** How much will be lost. */
  amount?: number;
}

export interface Submission {
  data: FormData;
  /** It is aborted when the form goes away, as by Cancel. */
  signal: AbortSignal;
  report: (progress: Progress) => void;
  /**
   * Returns if the user has accepted the warning. Otherwise it throws, and the form shows the warning. Continue starts the
   * work again from its beginning, so nothing that was read before the wait is acted on.
   */
  confirm: (warning: Warning) => void;
}

export class Unconfirmed extends Error {
  readonly warning: Warning;

  constructor(warning: Warning) {
    super(warning.text);
    this.warning = warning;
  }
}

/** A busy stream grows while the user reads. The question is repeated only if the loss has grown by more than this factor. */
const growthMax = 2;

export function checkAccepted(warning: Warning, accepted: readonly Warning[]): void {
  const covers = ({ text, topic = text, amount = 0 }: Warning): boolean =>
    topic === (warning.topic ?? warning.text) && (warning.amount ?? 0) <= amount * growthMax;
  if (!accepted.some(covers)) throw new Unconfirmed(warning);
}
