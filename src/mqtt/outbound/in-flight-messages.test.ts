import assert from 'node:assert/strict';
import { test } from 'node:test';
import { InFlightMessages } from './in-flight-messages.ts';
import { ParkedMessages } from './parked-messages.ts';

/** 0: it has to wait. */
function idOf(flights: InFlightMessages, sequence: number, qos: number, taken = new Map()): number {
  const flight = Object.assign(flights.add('c', sequence), { qos });
  flights.identify(flight, true, taken);
  return flight.packetId;
}

test('identifiers count up, wrap, and skip those in use', () => {
  const flights = new InFlightMessages();
  for (let n = 1; n <= 0xffff; n++) assert.equal(idOf(flights, n, 1), n);
  assert.equal(idOf(flights, 70_000, 1), 0);
  for (const id of [7, 9]) flights.remove(flights.byId.get(id)!);
  assert.equal(idOf(flights, 70_001, 1, new Map([[7, 'released']])), 9);
});

test('a QoS 2 message has the same identifier on every server, and waits rather than take another', () => {
  const flights = new InFlightMessages();
  idOf(flights, 4, 2);
  const id = idOf(flights, 5, 2);
  assert.equal(idOf(new InFlightMessages(), 5, 2), id);
  assert.equal(idOf(flights, 5 + 0x8000, 2), 0);
});

test('parked identifiers are forgotten when there are too many, or the session was elsewhere', () => {
  const parked = new ParkedMessages();
  for (let n = 0; n < 20_000; n++) {
    const flights = new InFlightMessages();
    idOf(flights, 1, 1);
    parked.park(`s${n}`, 3, flights);
  }
  const found = [parked.take('s0', 3), parked.take('s19998', 4), parked.take('s19999', 3)];
  assert.deepEqual(
    found.map(({ byId }) => byId.size),
    [0, 0, 1],
  );
});
