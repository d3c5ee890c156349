/** What actions change, and how each kind is recognized again. */
import type { Target } from '../parts/action.tsx';
import {
  type ConsumerInfo,
  consumerInfo,
  getMessage,
  readAgain,
  type StreamInfo,
  streamInfo,
} from './jetstream-api.ts';
import type { Message } from './message.ts';
import { changedError } from './write-over.ts';

function targetOf<State>(
  read: () => Promise<State>,
  identityOf: (state: State) => unknown,
  change: string,
): Target<State> {
  return {
    read,
    async readAgain(seen) {
      const current = await read();
      if (identityOf(current) === identityOf(seen)) return current;
      throw changedError(change);
    },
  };
}

const createdOf = ({ created }: { created: string }): number => Date.parse(created);

export const streamTarget = (stream: string): Target<StreamInfo> =>
  targetOf(() => streamInfo(stream), createdOf, `${stream} was deleted and created again`);

export const consumerTarget = (stream: string, name: string): Target<ConsumerInfo> =>
  targetOf(() => consumerInfo(stream, name), createdOf, `${name} was deleted and created again`);

/** A stored message never changes, but it can be removed. The action gets all of it. */
export const messageTarget = (message: Message): Target<Message> => ({
  read: async () => message,
  readAgain: async (seen) => (seen.stream === undefined ? seen : readAgain(seen)),
});

/** The last message on the subject of this one: the value of a key, or the description of an object. */
export function entryTarget({ stream = '', subject }: Message, noun: string): Target<Message> {
  async function read(): Promise<Message> {
    const last = await getMessage(stream, { last_by_subj: subject });
    if (last === undefined) throw new Error(`This ${noun} no longer exists`);
    return last;
  }
  return targetOf(read, ({ sequence, time }) => `${sequence} ${time}`, `This ${noun} was changed`);
}
