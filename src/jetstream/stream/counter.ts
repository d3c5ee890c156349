/**
 * Counters: a message adds `Nats-Incr` to the value in the last message of its subject; what is stored is
 * `{"val":"<sum>"}`. A message from another stream brings that stream's value instead: `Nats-Counter-Sources`
 * remembers the value of each source, and the difference to the last one is what is added.
 */
import { parseObject } from '../../base/foreign-json.ts';
import { goJson, utf8FromLatin1 } from '../../base/go-json.ts';
import type { ApiError } from '../errors/api-error.ts';
import type { Candidate } from './candidate.ts';
import { withHeaderSet } from './header-edit.ts';
import { HeaderScan, headerNames, headers } from './header-scan.ts';
import type { LastMessage } from './publish-checks.ts';
import { publishErrors } from './publish-errors.ts';

/** Stream → subject → value in decimal. */
type CounterSources = Map<string, Map<string, string>>;

const scan = new HeaderScan();

/** Sets payload, header and `counter` of the candidate, whose increment is known. */
export function applyCounter(c: Candidate, last: LastMessage | undefined): ApiError | undefined {
  const before = last === undefined ? 0n : counterValue(last.payload);
  const sources = sourcesOf(last);
  if (before === undefined || sources === undefined) return publishErrors.counterBroken;
  const origin = c.scan.text(headers.streamSource);
  if (origin !== '' && !applyOrigin(c, origin, sources)) return publishErrors.counterBroken;
  c.counter = before + c.increment!;
  c.payload = Buffer.from(`{"val":"${c.counter}"}`, 'latin1');
  if (sources.size > 0) {
    const json = Buffer.from(goJson(sources), 'utf8').latin1Slice();
    c.setHeader(withHeaderSet(c.header, headerNames[headers.counterSources]!, json));
  }
  return undefined;
}

/** The increment is what the source's value grew by. */
function applyOrigin(c: Candidate, origin: string, sources: CounterSources): boolean {
  const value = counterValue(c.payload);
  if (value === undefined) return false;
  const fields = utf8FromLatin1(origin).split(' ');
  const stream = fields[0]!;
  const subject = fields[4] ?? utf8FromLatin1(c.subject);
  let known = sources.get(stream);
  if (known === undefined) sources.set(stream, (known = new Map()));
  c.increment = value - (decimal(known.get(subject) ?? '') ?? 0n);
  known.set(subject, String(value));
  c.setHeader(withHeaderSet(c.header, headerNames[headers.incr]!, String(c.increment)));
  return true;
}

/** Undefined: the payload is no counter. A value that is no number counts as 0, as in nats-server. */
export function counterValue(payload: Buffer): bigint | undefined {
  const document = parseObject(payload.toString('utf8'));
  if (document === undefined) return undefined;
  const value = document['val'] ?? '';
  return typeof value === 'string' ? (decimal(value) ?? 0n) : undefined;
}

function decimal(text: string): bigint | undefined {
  return /^[+-]?[0-9]+$/.test(text) ? BigInt(text) : undefined;
}

function sourcesOf(last: LastMessage | undefined): CounterSources | undefined {
  const sources: CounterSources = new Map();
  if (last?.header === undefined) return sources;
  scan.scan(last.header, 0, last.header.length);
  const length = scan.length(headers.counterSources);
  if (length === 0) return sources;
  const start = scan.start(headers.counterSources);
  const document = parseObject(last.header.toString('utf8', start, start + length));
  if (document === undefined) return undefined;
  for (const [stream, values] of Object.entries(document)) {
    if (typeof values !== 'object' || values === null) return undefined;
    const entries = Object.entries(values as Record<string, unknown>);
    if (entries.some(([, value]) => typeof value !== 'string')) return undefined;
    sources.set(stream, new Map(entries as [string, string][]));
  }
  return sources;
}
