import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CheckExchange, type PollMessage } from './check-exchange.ts';
import { copyReport } from './copy-report.ts';

const peer = 'S1Nunr6R';

/** The state of a replica, what a poll of the previous release says about it, and the state that the receiver takes from that. */
const states = [
  ['sound', { mayLead: true, isUnverified: false }, 'sound'],
  ['ahead', { mayLead: true, isUnverified: false }, 'sound'],
  ['unverified', { mayLead: false, isUnverified: true }, 'unverified'],
  ['fetching', { mayLead: false, isUnverified: false }, 'lacking'],
  ['damaged', { mayLead: false, isUnverified: false }, 'lacking'],
] as const;

for (const [state, flags, received] of states) {
  test(`a poll about a replica that is ${state} is sent and read in the form of the previous release`, () => {
    const sent: Buffer[] = [];
    let deliver = (..._args: unknown[]): void => {};
    const system = {
      subscribe: (_subject: string, handler: typeof deliver) => (deliver = handler),
      publish: (_subject: string, body: Buffer) => sent.push(body),
    };
    const timers = { after: () => ({ clear() {} }), every: () => ({ clear() {} }) };
    const exchange = new CheckExchange('yrzKKRBu', system as never, timers as never);
    const heard: PollMessage[] = [];
    exchange.listenToPoll('G', (message) => heard.push(message));
    const pollOf = (one: string): PollMessage => ({
      group: 'G',
      asks: true,
      copy: copyReport(peer, { state: one, lastSequence: 9, messages: 5 }),
    });

    exchange.notify([peer], pollOf(state));
    const copy = { peer, ...flags, last: 9, msgs: 5 };
    assert.deepEqual(JSON.parse(`${sent[0]}`), { group: 'G', asks: true, copy });
    deliver('', '', undefined, sent[0]);
    assert.deepEqual(heard, [pollOf(received)]);
  });
}
