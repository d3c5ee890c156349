// Turns the records of trace.c into events with a time and a sentence, such as "leader writes to follower 1".
import { readFileSync } from 'node:fs';

const recordBytes = 32;

/** By the kinds of trace.c: what begins, and what ends. */
const sentences = [
  undefined,
  (peer) => [undefined, `has read from ${peer}`],
  (peer) => [`writes to ${peer}`],
  () => ['wakes its main thread'],
  () => ['begins a synced write', 'ends a synced write'],
  () => ['begins a plain write', 'ends a plain write'],
  () => ['begins to sync a file', 'has synced a file'],
];

function readRecords({ path, role }) {
  const bytes = readFileSync(path);
  const records = [];
  for (let at = 0; at < bytes.length && bytes.readUInt16LE(at + 16) !== 0; at += recordBytes) {
    records.push({
      role,
      times: [at, at + 8].map((field) => Number(bytes.readBigUInt64LE(field)) / 1000),
      kind: bytes.readUInt16LE(at + 16),
      ownPort: bytes.readUInt16LE(at + 18),
      peerPort: bytes.readUInt16LE(at + 20),
    });
  }
  return records;
}

/** `traces` has the file and the role of each server. The result is in the order of time, which is in microseconds. */
export function readEvents(traces) {
  const records = traces.flatMap(readRecords);
  const owners = new Map(records.map((one) => [`${one.ownPort} ${one.peerPort}`, one.role]));
  return records
    .flatMap(({ role, times, kind, ownPort, peerPort }) =>
      sentences[kind](owners.get(`${peerPort} ${ownPort}`) ?? 'a client').flatMap((text, i) =>
        text === undefined ? [] : { us: times[i], text: `${role} ${text}` },
      ),
    )
    .sort((a, b) => a.us - b.us);
}
