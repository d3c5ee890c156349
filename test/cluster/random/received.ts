/** Messages as a client gets them. */

export interface Message {
  readonly sid: number;
  readonly subject: string;
  readonly reply: string;
  readonly header: string;
  readonly payload: string;
}

/** Without ids and times, and without the order in which gateways were connected. */
export function mask(text: string): string {
  return text
    .replace(/_R_\.[\w.]+/g, '_R_')
    .replace(/"alts":\[[^\]]*\]/, '"alts":[]')
    .replace(/"(id|rtt|cid|start|timestamp|service|system|total)":("[^"]*"|\d+)/g, '"$1":0');
}

/** `text` ends where a line ends. `onError` hears what else a server says. */
export function* messagesIn(text: string, onError: (line: string) => void): Generator<Message> {
  for (let at = 0; at < text.length;) {
    const end = text.indexOf('\r\n', at);
    const line = text.slice(at, end);
    at = end + 2;
    const [kind = '', ...words] = line.split(/ +/);
    if (kind === '-ERR') onError(line);
    if (!kind.endsWith('MSG')) continue;
    const size = Number(words.pop());
    const headerSize = kind === 'HMSG' ? Number(words.pop()) : 0;
    const [subject = '', sid, reply = ''] = words;
    const header = text.slice(at, at + headerSize);
    const payload = text.slice(at + headerSize, at + size);
    at += size + 2;
    yield { sid: Number(sid), subject, reply, header, payload };
  }
}
