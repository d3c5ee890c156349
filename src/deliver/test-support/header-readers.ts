/**
 * Models of how the official clients find the names and values in a header block. Where a client would refuse the whole block, its
 * model goes on, so it finds at least what the client finds.
 */

export type Field = [name: string, value: string];

const utf8 = (block: string): string => Buffer.from(block, 'latin1').toString();
const same = (text: string): string => text;
const trimAscii = (text: string): string => text.replace(/^[\t-\r ]+|[\t-\r ]+$/g, '');
const trimControls = (text: string): string => text.replace(/^[\0- ]+|[\0- ]+$/g, '');
const trimUnicode = (text: string): string =>
  text.replace(/^[\s\x1c-\x1f\x85]+|[\s\x1c-\x1f\x85]+$/g, '');

function fieldsOf(lines: readonly string[], trimName = same, continues?: RegExp): Field[] {
  const fields: Field[] = [];
  let last: Field | undefined;
  for (const line of lines) {
    const colon = line.indexOf(':');
    if (last !== undefined && continues?.test(line)) last[1] += line;
    else if (colon < 0) last = undefined;
    else fields.push((last = [trimName(line.slice(0, colon)), line.slice(colon + 1)]));
  }
  return fields;
}

/** A name ends only at a colon, even if that is in a later line. */
function java(block: string): Field[] {
  const rest = block.slice(block.indexOf('\r\n') + 2);
  return [...rest.matchAll(/([^:]*):([^\r]*)\r\n/g)].map(([, name, value]) => [
    trimControls(name!),
    value!,
  ]);
}

export const headerReaders: Record<string, (block: string) => Field[]> = {
  Go: (block) => fieldsOf(block.split(/\r?\n/).slice(1)),
  JavaScript: (block) => fieldsOf(utf8(block).split('\r\n').slice(1)),
  '.NET': (block) => fieldsOf(block.split('\r\n').slice(1)),
  'Python, nats-py': (block) => fieldsOf(block.slice(10).split('\r\n'), trimAscii),
  'Python, nats-py with a parser for mail': (block) =>
    fieldsOf(block.slice(10).split(/\r\n|\r|\n/), trimAscii, /^[ \t]/),
  'Python, nats-core': (block) => fieldsOf(utf8(block).split('\r\n').slice(1), trimUnicode),
  Java: java,
  Rust: (block) => fieldsOf(utf8(block).split(/\r?\n/).slice(1), same, /^[\s\x85]/),
  C: (block) => fieldsOf(block.split(/\r?\n/).slice(1), same, /^[\t\v\f ]/),
};
