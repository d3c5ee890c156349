/** The streams and consumers of a server's options, one by one. */
import { globalAccountName } from '../../account/account.ts';
import type { Definition, Options } from '../../options/types.ts';

export interface Declaration {
  readonly account: string;
  readonly stream: string;
  /** Undefined: it declares the stream. */
  readonly consumer: string | undefined;
  readonly config: Definition;
  /** Fields of `config` that were left out, and count only when it is created. */
  readonly implied?: readonly string[] | undefined;
  /** A consumer has that of its stream. 0: it has none, and updates nothing. */
  readonly revision: number;
  /** What was found wrong with it when it was read. */
  readonly error?: string | undefined;
}

export const wrongStream = 'the declaration of its stream is invalid';

export function declarationsOf({ jetstream, accounts }: Options): Declaration[] {
  const owners = [{ name: globalAccountName, declared: jetstream.declared }, ...accounts];
  return owners.flatMap(({ name: account, declared = [] }) =>
    declared.flatMap(({ name: stream, config, implied, consumers, revision = 0, error }) => [
      { account, stream, consumer: undefined, config, implied, revision, error },
      ...consumers.map(({ name, config, implied, error: own }) => ({
        account,
        stream,
        consumer: name,
        config,
        implied,
        revision,
        error: error === undefined ? own : wrongStream,
      })),
    ]),
  );
}

/** Only what the author wrote: for what exists already. */
export function asStated(one: Declaration): Declaration {
  const stated = Object.entries(one.config).filter(([key]) => one.implied?.includes(key) !== true);
  return { ...one, config: Object.fromEntries(stated) };
}

/** In the order in which they are created: a mirror is checked against its origin, a consumer against all streams. */
export function inStages(all: readonly Declaration[]): Declaration[][] {
  const stageOf = ({ consumer, config }: Declaration): number =>
    consumer === undefined ? Number(config.mirror !== undefined) : 2;
  return [0, 1, 2].map((stage) => all.filter((one) => stageOf(one) === stage));
}

/** For the log. */
export function labelOf({ account, stream, consumer }: Declaration): string {
  return consumer === undefined
    ? `stream '${account} > ${stream}'`
    : `consumer '${account} > ${stream} > ${consumer}'`;
}

export function failureText(one: Declaration, error: string): string {
  return `declared ${labelOf(one)}: ${error}`;
}
