/**
 * The steps of a JetStream scenario. In every text `@x*4096@` stands for a repeated character, `@i@` for
 * the number of a repetition, `@name@` for what a step saved. What came of a step is one text, masked;
 * a step that is `silent` prepares or clears up and is not compared.
 */
interface Common {
  /** The connection that acts; `main` when none is named. */
  by?: string;
  silent?: true;
  /** Parts of the outcome to remember, by name: the first group of the pattern. */
  save?: Record<string, string>;
}

export type Step = Common &
  (
    | { do: 'connect'; as: string; options: object }
    | { do: 'close'; as: string }
    /** One answer is awaited; with `until` asked again until an answer matches. */
    | { do: 'ask'; to: string; body?: string; header?: string; until?: string }
    /** All answers, until it is quiet; at least for `ms`. */
    | { do: 'gather'; to: string; body?: string; header?: string; ms?: number }
    | { do: 'publish'; to: string; body?: string; header?: string; reply?: string }
    /** The same request many times, all under way at once; the outcome is the last answer. */
    | { do: 'fill'; to: string; count: number; body?: string; header?: string }
    | { do: 'subscribe'; as: string; to: string; queue?: string }
    | { do: 'unsubscribe'; as: string }
    /** What came to a subscription since; at least `ms` are waited. Sorted, if the order means nothing. */
    | { do: 'take'; as: string; ms?: number; sorted?: true }
    /** Answers a message that was gathered or taken last (number `at`, from the end when negative). */
    | { do: 'ack'; at: number; body: string; ask?: true }
    | { do: 'wait'; ms: number }
    /** A monitoring document. */
    | { do: 'get'; path: string }
    /** The server ends, in order or killed, and starts again on the same store. */
    | { do: 'restart'; killed?: true }
  );

export interface Scenario {
  name: string;
  /** Configuration; `@STORE@` stands for the store's folder. */
  config: string;
  steps: Step[];
  /** Three servers play it; clients connect to the first. */
  isClustered?: boolean;
}

/** Two texts per line of the file: what was done, and what came of it (nothing when not compared). */
export interface RecordedScenario extends Scenario {
  reference: string;
  outcomes: (string | undefined)[];
  /** Of a cluster's scenario: what a single server did. */
  singleOutcomes?: (string | undefined)[];
}

export interface Message {
  subject: string;
  reply: string;
  header: string;
  payload: string;
}
