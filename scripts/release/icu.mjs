// A quarter of Node is ICU's data about the languages of the world, which a server that speaks English does not read. The data is
// one package: a header, a count, for each item the offsets of its name and of its bytes (from the count), the names, the bytes.

/** Unicode's properties, time zones, and English. Node has no API for the rules of line breaking, or for transliteration. */
function isNeeded(name) {
  if (name.includes('/translit/')) return false;
  const file = name.split('/').at(-1);
  const isLanguage = /^[a-z]{2,3}(_\w*)?\.res$/.test(file);
  return isLanguage
    ? /^(en|en_US|en_US_POSIX|res_index)\.res$/.test(file)
    : !/\.(cnv|dict)$|^line\w*\.brk$/.test(file);
}

const padded = (bytes) => Buffer.concat([bytes], Math.ceil(bytes.length / 16) * 16);

function itemsOf(table) {
  const count = table.readUInt32LE(0);
  const startOf = (index) => (index < count ? table.readUInt32LE(8 + index * 8) : table.length);
  return Array.from({ length: count }, (_, index) => {
    const at = table.readUInt32LE(4 + index * 8);
    const name = table.latin1Slice(at, table.indexOf(0, at));
    return { name, bytes: table.subarray(startOf(index), startOf(index + 1)) };
  });
}

function encodeItems(items) {
  let nameAt = 4 + items.length * 8;
  const names = Buffer.from(items.map(({ name }) => `${name}\0`).join(''));
  const table = padded(Buffer.concat([Buffer.alloc(nameAt), names]));
  let bytesAt = table.length;
  table.writeUInt32LE(items.length);
  for (const [index, { name, bytes }] of items.entries()) {
    table.writeUInt32LE(nameAt, 4 + index * 8);
    table.writeUInt32LE(bytesAt, 8 + index * 8);
    nameAt += name.length + 1;
    bytesAt += bytes.length;
  }
  return [table, ...items.map(({ bytes }) => bytes)];
}

/** A package with the needed items only; its length is a multiple of 16. */
export function trimIcu(data) {
  const header = data.subarray(0, data.readUInt16LE(0));
  const items = itemsOf(data.subarray(header.length)).filter(({ name }) => isNeeded(name));
  return padded(Buffer.concat([header, ...encodeItems(items)]));
}
